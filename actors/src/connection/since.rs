//! Answers where the entries of a moment begin.

use std::sync::Arc;
use std::time::Duration;

use actix::AsyncContext;
use actix::fut::wrap_future;
use loglog_core::Answer;
use loglog_core::log::retention::CommittedLog;
use loglog_ingress::Owner;
use loglog_proto::Offset;
use loglog_proto::error::{Code, Refusal};
use loglog_proto::manage::Managed;
use loglog_runtime::context::Ctx;

use super::Connection;
use super::services::Services;
use crate::ticket::Ticket;

impl Connection {
    pub(super) fn search(
        &mut self,
        ticket: Ticket,
        time: Duration,
        end: Offset,
        ctx: &mut Ctx<Self>,
    ) {
        let services = Arc::clone(&self.services);
        let searches = self.searches.get_or_insert_default().clone();
        let owner = self.owner;
        ctx.spawn(wrap_future::<_, Self>(async move {
            let searching = searches.run_until_cancelled(search(&services, owner, time, end));
            let ending = || Err(Refusal::new(Code::Unavailable, "the connection is ending"));
            let found = searching.await.unwrap_or_else(ending);
            ticket.answer(found.map_or_else(Answer::Refused, |it| Answer::Managed(Box::new(it))));
        }));
    }
}

async fn search(
    services: &Services,
    owner: Owner,
    time: Duration,
    end: Offset,
) -> Result<Managed, Refusal> {
    let view = &services.state.view;
    view.contradiction().map_or(Ok(()), Err)?;
    if view.committed() < end {
        let message = format!("this node has not committed up to {end} yet: try again");
        return Err(Refusal::new(Code::Unavailable, message));
    }
    let turn = Some((&services.time_searches, owner));
    let searched = Arc::clone(view);
    let search = move |log: CommittedLog| (searched.start(), log.offset_at(time));
    let (start, found) = services.with_log(turn, end, search).await?;
    // The wait for a turn may have been long.
    view.contradiction().map_or(Ok(()), Err)?;
    Ok(Managed { start: start.get(), found: Some(found), ..Managed::default() })
}
