//! Answers where the entries of a moment begin.
//!
//! Keeps:  a node runs one search at a time, since each may read a whole segment. Owners take
//!         turns, however many searches one of them asks for.

use std::sync::Arc;
use std::time::Duration;

use actix::AsyncContext;
use actix::fut::wrap_future;
use loglog_core::Answer;
use loglog_proto::Offset;
use loglog_proto::error::{Code, Refusal};
use loglog_proto::manage::Managed;

use super::Connection;
use super::services::Services;
use crate::runtime::context::Ctx;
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
        let own_turn = services.searching_owners.of(self.owner());
        ctx.spawn(wrap_future::<_, Self>(async move {
            let searching = searches.run_until_cancelled(async {
                let _own_turn = own_turn.lock().await;
                search(&services, time, end).await
            });
            let ending = || Err(Refusal::new(Code::Unavailable, "the connection is ending"));
            let found = searching.await.unwrap_or_else(ending);
            ticket.answer(found.map_or_else(Answer::Refused, |it| Answer::Managed(Box::new(it))));
        }));
    }
}

async fn search(services: &Services, time: Duration, end: Offset) -> Result<Managed, Refusal> {
    let turn = Arc::clone(&services.search_turn).lock_owned().await;
    let view = &services.state.view;
    if let Some(refusal) = view.contradiction() {
        return Err(refusal);
    }
    if view.committed() < end {
        let message = format!("this node has not committed up to {end} yet: try again");
        return Err(Refusal::new(Code::Unavailable, message));
    }
    let start = view.start();
    let searching = services.with_log(end, move |log| {
        // The search goes on if its client hangs up.
        let _turn = turn;
        log.offset_at(time)
    });
    let found = searching.await?;
    Ok(Managed { start: start.get(), found: Some(found), ..Managed::default() })
}
