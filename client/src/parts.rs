//! How gateways and archivers tell the leader that they run, for `loglog status` and the alerts.

use std::convert::Infallible;
use std::time::Duration;

use loglog_proto::parts::{PartReport, PartStatus, PartsRequest, REPORT_INTERVAL};
use loglog_proto::request::{RequestBody, UNKNOWN_KIND};
use loglog_proto::response::ResponseBody;
use tokio::time::{sleep, timeout};

use crate::ask::Answer;
use crate::client::Client;
use crate::error::Error;
use crate::hub::Route;

/// The pause after a refusal, since the node logs each. Its access file may change meanwhile.
const PAUSE_AFTER_REFUSAL: Duration = Duration::from_secs(60);
/// A stop does not wait longer for the leader.
const LAST_REPORT_WAIT: Duration = Duration::from_millis(500);

impl Client {
    /// The gateways and archivers that have reported to the present leader. It is empty if that
    /// runs a release without reports.
    ///
    /// # Errors
    /// [`Error`] if no leader answers.
    pub async fn parts(&self) -> Result<Vec<PartStatus>, Error> {
        self.ask_parts(PartsRequest::List).await
    }

    /// Sends what `report` returns to the leader, again and again.
    #[doc(hidden)]
    pub async fn keep_reporting<F: Future<Output = PartReport>>(
        &self,
        mut report: impl FnMut() -> F,
    ) -> Infallible {
        loop {
            match self.ask_parts(PartsRequest::Report(shortened(report().await))).await {
                Err(Error::Refused(it)) if !it.code.is_retryable() => {
                    sleep(PAUSE_AFTER_REFUSAL).await;
                }
                _ => sleep(REPORT_INTERVAL).await,
            }
        }
    }

    /// Tells the leader that the part stops on purpose, if it answers at once.
    #[doc(hidden)]
    pub async fn report_stop(&self, mut report: PartReport) {
        report.is_last = true;
        let _ = timeout(LAST_REPORT_WAIT, self.ask_parts(PartsRequest::Report(report))).await;
    }

    async fn ask_parts(&self, request: PartsRequest) -> Result<Vec<PartStatus>, Error> {
        match self.ask(Route::Leader, RequestBody::Parts(Box::new(request)), Duration::ZERO).await {
            Ok(Answer { body: ResponseBody::Parts(parts), .. }) => Ok(parts),
            Ok(answer) => Err(answer.unexpected()),
            Err(Error::Refused(it)) if it.message.starts_with(UNKNOWN_KIND) => Ok(Vec::new()),
            Err(error) => Err(error),
        }
    }
}

/// A request has at most 4 KiB, and a store's error can be longer.
fn shortened(mut report: PartReport) -> PartReport {
    for text in report.trouble.iter_mut().chain([&mut report.instance, &mut report.summary]) {
        text.truncate(text.floor_char_boundary(900));
    }
    let mut room = 1800usize;
    report.troubles.retain(|it| {
        let bytes = 64 + it.code.len() + it.subject.len() + it.problem.len() + it.cure.len();
        room.checked_sub(bytes).map(|left| room = left).is_some()
    });
    report
}
