//! `loglog archive forget`: lets the log go on without one of its archives.

use loglog_cli_common::connect::Endpoints;
use loglog_cli_common::exit::{Outcome, Stop};
use loglog_cli_common::identity::normal_url;
use loglog_cli_common::output::{Output, after_change};
use loglog_cli_common::tell;
use loglog_proto::archives::is_position;
use loglog_upkeep::forget::Plan;
use loglog_upkeep::needs::Loss;

pub(crate) async fn forget(url: &str, accepts_loss: bool, at: &Endpoints) -> Outcome {
    let log = at.nodes().connect().await?;
    let is_name = is_position(url) && log.look_up_cursor(url).await.is_ok_and(|it| it.is_some());
    let url = if is_name { url.to_owned() } else { normal_url(url)? };
    let plan = Plan::of(&log, &url).await?;
    let is_unknown = plan.names.is_empty() && plan.heirs.is_empty();
    if let Some(error) = plan.unread.first() {
        let message = format!(
            "{error}. If that archive still needs {url}, run this command where it can be read"
        );
        if is_unknown {
            return Err(Stop::failed(message));
        }
        tell!("loglog: {message}");
    }
    if is_unknown {
        tell!("loglog: the log knows no archive {url}: `loglog names list` shows all");
        return Ok(());
    }
    if plan.is_filled {
        return Err(Stop::failed(format!(
            "an archiver fills {url}: first remove it from archive.url, or stop that program"
        )));
    }
    let losses = Loss::lines(&plan.losses).join(", and ");
    if !plan.losses.is_empty() && !accepts_loss {
        let cure = if plan.is_there {
            "Give the log a new archive.url, which copies them, and wait until `loglog archive \
             check` says that the old one may go"
        } else {
            "That archive cannot be read from here: bring it back, or give this command its \
             credentials"
        };
        return Err(Stop::failed(format!(
            "nothing is forgotten: {losses}, which may lie in {url} alone. {cure}. To give them up \
             instead, add --accept-loss"
        )));
    }
    plan.carry_out(&log).await?;
    let mut output = Output::new();
    let done = output.line(format!("{url} is forgotten: no trim waits for it. Its objects stay"));
    after_change(done.and_then(|()| output.flush()))
}
