//! The audit log: who changed what, who was refused, and what each connection did.
//!
//! Keeps:  only a client that may trim or manage can cause more than some 20 tagged records a
//!         second, so nobody else can fill their queue.
//! Never:  logs a payload or a token.

use std::fmt::Display;

use loglog_ingress::AUDIT_TAG;
use loglog_ingress::audit::{Asker, Refusals, short};
use loglog_ingress::seldom::Seldom;
use slog::{Logger, info, o};

use super::who::{Caller, Who};

#[derive(Debug)]
pub(crate) struct Audit {
    log: Logger,
    refusals: Refusals,
    /// An open page repeats its requests every second.
    viewers: Seldom,
}

/// A change that is logged once it has its answer.
#[derive(Debug)]
pub(crate) struct AuditedChange(Logger);

/// What a connection has done.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Usage {
    pub(crate) entries_appended: u64,
    pub(crate) bytes_read: u64,
}

impl Audit {
    pub(super) fn new(log: &Logger) -> Self {
        Self {
            log: log.new(o!("audit" => true)),
            refusals: Refusals::new(log),
            viewers: Seldom::default(),
        }
    }

    fn of(&self, Caller { who, from }: &Caller) -> Logger {
        self.log.new(o!("who" => who.to_string(), "by" => who.proof(), "from" => from.clone()))
    }

    pub(crate) fn refused(&self, Caller { who, from }: &Caller, what: impl Display, why: &str) {
        let name = (*who != Who::Unknown).then(|| who.to_string());
        self.refusals.note(Asker { who: name.as_deref(), by: who.proof(), from }, what, why);
    }

    pub(super) fn failed_https(&self, caller: &Caller, why: &str) {
        self.refusals.note_failed_https(&caller.from, why);
    }

    pub(super) fn count_left_out(&self) {
        self.refusals.count_left_out();
    }

    /// A change that takes the right `trim` or `manage`.
    pub(crate) fn change(&self, caller: &Caller, what: impl Display) -> AuditedChange {
        AuditedChange(self.of(caller).new(o!("what" => short(what))))
    }

    /// The admin endpoint shows the newest entries to a client with a name.
    pub(crate) fn showed_entries(&self, caller: &Caller) {
        if self.viewers.may_log(&caller.who.to_string()).is_some() {
            info!(self.of(caller), #AUDIT_TAG, "showed the newest entries");
        }
    }

    /// This record has no tag, since any client may connect at any rate.
    pub(crate) fn ended(&self, caller: &Caller, usage: Usage) {
        info!(self.of(caller), "a connection ended";
            "entries_appended" => usage.entries_appended, "bytes_read" => usage.bytes_read);
    }
}

impl AuditedChange {
    pub(crate) fn answered(&self, answer: impl Display) {
        info!(self.0, #AUDIT_TAG, "a change was asked for"; "answer" => short(answer));
    }
}
