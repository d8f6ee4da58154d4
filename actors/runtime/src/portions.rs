//! Lets an actor do its own work in portions, one in each of its turns.
//!
//! `yield_now` cannot do that: whenever an actor starts or cancels a future, actix polls all its
//! futures again in the same turn, and `yield_now` is ready when it is polled the second time.

use std::pin::Pin;
use std::task::{Context, Poll, ready};

use actix::fut::ActorFuture;
use actix::{Actor, AsyncContext, StreamHandler};
use futures_util::{Stream, StreamExt};

use crate::context::{Ctx, come_back};

/// As `add_stream`, but when the actor's turn is over, the next item waits for the next turn.
pub fn add_stream<A, S>(ctx: &mut Ctx<A>, stream: S)
where
    A: Actor<Context = Ctx<A>> + StreamHandler<S::Item>,
    S: Stream + 'static,
{
    ctx.spawn(Portions { stream: Box::pin(stream), last_turn: 0 });
}

/// Ready in the actor's next turn.
pub fn next_turn<A: Actor<Context = Ctx<A>>>(ctx: &Ctx<A>) -> NextTurn {
    NextTurn { after: ctx.turn() }
}

struct Portions<S> {
    stream: Pin<Box<S>>,
    /// The turn of the last item. The stream gets one item in each turn, however long the actor's
    /// messages took.
    last_turn: u64,
}

pub struct NextTurn {
    after: u64,
}

impl<A, S> ActorFuture<A> for Portions<S>
where
    A: Actor<Context = Ctx<A>> + StreamHandler<S::Item>,
    S: Stream,
{
    type Output = ();

    fn poll(
        mut self: Pin<&mut Self>,
        actor: &mut A,
        ctx: &mut Ctx<A>,
        task: &mut Context<'_>,
    ) -> Poll<()> {
        while !ctx.waiting() {
            if self.last_turn == ctx.turn() && ctx.is_turn_over() {
                return come_back(task);
            }
            let Some(item) = ready!(self.stream.poll_next_unpin(task)) else {
                actor.finished(ctx);
                return Poll::Ready(());
            };
            self.last_turn = ctx.turn();
            StreamHandler::handle(actor, item, ctx);
        }
        Poll::Pending
    }
}

impl<A: Actor<Context = Ctx<A>>> ActorFuture<A> for NextTurn {
    type Output = ();

    fn poll(self: Pin<&mut Self>, _: &mut A, ctx: &mut Ctx<A>, task: &mut Context<'_>) -> Poll<()> {
        if ctx.turn() == self.after { come_back(task) } else { Poll::Ready(()) }
    }
}
