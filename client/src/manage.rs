//! Trims the log, changes its members, moves the lead. The leader decides what is safe. A change is
//! repeated until it is done, refused for good, or out of time; repeating it has no further effect.

use std::time::Duration;

use loglog_proto::manage::{Change, Manage, Managed, NewMember};
use loglog_proto::request::RequestBody;
use loglog_proto::response::ResponseBody;
use loglog_proto::{NodeId, Offset};

use crate::ask::Answer;
use crate::client::Client;
use crate::error::Error;
use crate::hub::Route;

/// Extra time for changes that involve a new node, which the leader must ask first.
const NEWCOMER: Duration = Duration::from_secs(5);

impl Client {
    /// Lets the leader make a change. A change that is already made counts as done.
    ///
    /// # Errors
    /// [`Error::Refused`] if the leader refuses the change. After any other error, and after a
    /// refusal that can be retried, it may have been made or may still be: repeat it, or ask for
    /// [`Client::members`].
    pub async fn manage(&self, change: Change) -> Result<Managed, Error> {
        self.ask_leader(change, false).await
    }

    /// What [`Client::manage`] would answer, without a change.
    ///
    /// # Errors
    /// As [`Client::manage`].
    pub async fn dry_run(&self, change: Change) -> Result<Managed, Error> {
        self.ask_leader(change, true).await
    }

    /// The members. The leader also knows how far each one is. If there is no leader, any node
    /// tells what it knows.
    ///
    /// # Errors
    /// [`Error`] if no node answers.
    pub async fn members(&self) -> Result<Managed, Error> {
        let hub = self.hub();
        // The first one asked may no longer lead, and then answers like any other node.
        for _ in 0..2 {
            if hub.runtime().within(hub.connection(Route::Leader)).await.is_err() {
                break;
            }
            let Ok(answer) = self.ask(Route::Leader, list(), Duration::ZERO).await else { break };
            let from = answer.connection().clone();
            let managed = managed(answer)?;
            if managed.members.iter().any(|member| member.active.is_some()) {
                return Ok(managed);
            }
            let leads = managed.members.iter().find(|member| member.leads);
            hub.leave(&from, leads.map(|member| member.client.as_str()));
        }
        managed(self.ask(Route::Any, list(), Duration::ZERO).await?)
    }

    /// Drops the segments that end at or before `before`. The answer's `start` is the new start
    /// of the log. A trim stops at a hold and at what an archive lacks, and its `message` says so.
    ///
    /// # Errors
    /// As [`Client::manage`].
    pub async fn trim(&self, before: Offset) -> Result<Managed, Error> {
        self.manage(Change::Trim(before)).await
    }

    /// Takes in a node as a learner. It must run, in an empty directory, with `cluster.join`
    /// and living members in `cluster.nodes`.
    ///
    /// # Errors
    /// As [`Client::manage`].
    pub async fn add_member(&self, member: NewMember) -> Result<Managed, Error> {
        self.manage(Change::Add(member)).await
    }

    /// Makes a learner that has caught up a voter.
    ///
    /// # Errors
    /// As [`Client::manage`].
    pub async fn promote(&self, node: NodeId) -> Result<Managed, Error> {
        self.manage(Change::Promote(node)).await
    }

    /// Removes a member. A leader hands over first.
    ///
    /// # Errors
    /// As [`Client::manage`].
    pub async fn remove(&self, node: NodeId) -> Result<Managed, Error> {
        self.manage(Change::Remove(node)).await
    }

    /// Removes a dead member, and takes in an empty node with the same id as a learner,
    /// in one step.
    ///
    /// # Errors
    /// As [`Client::manage`].
    pub async fn replace(&self, member: NewMember) -> Result<Managed, Error> {
        self.manage(Change::Replace(member)).await
    }

    /// Asks a voter to lead. [`Client::members`] tells whether it does. If this client cannot reach
    /// the leader, another node passes the request on.
    ///
    /// # Errors
    /// As [`Client::manage`].
    pub async fn move_leader(&self, node: NodeId) -> Result<Managed, Error> {
        match self.manage(Change::Lead(node)).await {
            Err(Error::NoLeader { .. } | Error::Lost { .. } | Error::TimedOut { .. }) => {
                let body = RequestBody::Manage(Box::new(Manage {
                    what: Change::Lead(node),
                    dry_run: false,
                }));
                managed(self.ask(Route::Any, body, Duration::ZERO).await?)
            }
            answer => answer,
        }
    }

    async fn ask_leader(&self, what: Change, dry_run: bool) -> Result<Managed, Error> {
        let wait = match what {
            Change::Add(_) | Change::Replace(_) => NEWCOMER,
            _ => Duration::ZERO,
        };
        let body = RequestBody::Manage(Box::new(Manage { what, dry_run }));
        managed(self.ask(Route::Leader, body, wait).await?)
    }
}

fn list() -> RequestBody {
    RequestBody::Manage(Box::new(Manage { what: Change::List, dry_run: false }))
}

pub(crate) fn managed(answer: Answer) -> Result<Managed, Error> {
    match answer {
        Answer { body: ResponseBody::Managed(managed), .. } => Ok(*managed),
        answer => Err(answer.unexpected()),
    }
}
