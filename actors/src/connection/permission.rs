//! Checks each request against the client's rights, and ends a connection that has lost them.

use std::time::Duration;

use actix::{ActorContext, AsyncContext, Handler, Message};
use loglog_proto::WriterId;
use loglog_proto::archives::{ONCE_PREFIX, RECORD_PREFIX, position_name};
use loglog_proto::error::{Code, Refusal};
use loglog_proto::manage::{Change, NameChange};
use loglog_proto::parts::PartsRequest;
use loglog_proto::request::RequestBody;
use loglog_runtime::context::Ctx;

use super::Connection;
use crate::access::{Right, Rights};

/// How long a connection lives on without rights: enough to get its answers, and to be told why.
const LAST_ANSWERS_WAIT: Duration = Duration::from_secs(3);

/// The client may have lost a right.
#[derive(Debug, Message)]
#[rtype(result = "()")]
pub struct RightsChanged;

impl Connection {
    /// Checks that a client with these `rights` may ask for this.
    ///
    /// # Errors
    /// Why not. That is in the audit log.
    pub(super) fn permit(&self, rights: Option<Rights>, body: &RequestBody) -> Result<(), Refusal> {
        let who = &self.caller.who;
        let checked = match rights {
            None => Err(self.services.state.access.dismissal(who)),
            Some(rights) if rights.has(Right::Manage) => rights.check(who, body),
            Some(rights) => rights.check(who, body).and_then(|()| self.check_owner(body)),
        };
        let audit = &self.services.state.access.audit;
        checked.inspect_err(|Refusal { message, .. }| match body {
            RequestBody::Manage(manage) => audit.refused(&self.caller, manage, message),
            RequestBody::OpenCursor(open) => audit.refused(&self.caller, open, message),
            RequestBody::Holds(request) => audit.refused(&self.caller, request, message),
            _ => audit.refused(&self.caller, "a request", message),
        })
    }

    /// Keeps a client to its own writers and cursors (S42).
    fn check_owner(&self, body: &RequestBody) -> Result<(), Refusal> {
        match body {
            RequestBody::Append(append) => self.check_writer(append.writer),
            RequestBody::Upload(upload) => self.check_writer(upload.writer),
            RequestBody::Manage(manage) if let Change::Name(change) = &manage.what => {
                self.check_name(change.name())
            }
            RequestBody::OpenCursor(open) => self.check_name(&open.name),
            RequestBody::Holds(request) => request.name().map_or(Ok(()), |it| self.check_name(it)),
            RequestBody::Parts(request)
                if let PartsRequest::Report(report) = &**request
                    && report.order.is_none() =>
            {
                self.check_name(&report.cursor)
            }
            _ => Ok(()),
        }
    }

    fn check_writer(&self, writer: WriterId) -> Result<(), Refusal> {
        if writer.has_prefix(self.writer_prefix) {
            return Ok(());
        }
        let state = &self.services.state;
        if state.view.name_of(writer).is_some_and(|it| state.access.owns(&self.caller.who, &it)) {
            return Ok(());
        }
        let message = format!(
            "writer {writer} does not belong to '{}': begin ids with the welcome's writer_prefix, \
             or list the writer's name under `names` in the access file",
            self.caller.who
        );
        Err(Refusal::new(Code::Forbidden, message))
    }

    fn check_name(&self, name: &str) -> Result<(), Refusal> {
        let who = &self.caller.who;
        // Whoever may keep an archive's position also gets its record, and a single run's cursor.
        let record = name.strip_prefix(RECORD_PREFIX).and_then(|it| Some(it.split_once('/')?.1));
        let url = record.or(name.strip_prefix(ONCE_PREFIX));
        let owns = |name: &str| self.services.state.access.owns(who, name);
        if owns(name) || url.is_some_and(|url| owns(&position_name(url, None))) {
            return Ok(());
        }
        let message = format!(
            "the name '{name:.128}' does not belong to '{who}': use the name '{who}', or list \
             this one under `names` in the access file"
        );
        Err(Refusal::new(Code::Forbidden, message))
    }

    /// Sets the prefix of a new named writer, so that no client names another's writer. A name that
    /// the access file may give to another client one day gets the prefix of no client.
    pub(super) fn keep_to_own_writers(&self, change: &mut Change) {
        if let Change::Name(NameChange::Writer { name, id }) = change {
            let is_own = *name == self.caller.who.to_string();
            *id = id.with_prefix(self.writer_prefix.map(|own| if is_own { own } else { 0 }));
        }
    }

    /// Ends the connection also if the client takes no answers.
    pub(super) fn close_soon(&self, ctx: &mut Ctx<Self>) {
        ctx.run_later(LAST_ANSWERS_WAIT, |_, ctx| ctx.stop());
    }
}

impl Handler<RightsChanged> for Connection {
    type Result = ();

    fn handle(&mut self, _changed: RightsChanged, ctx: &mut Self::Context) {
        if !self.is_greeted() {
            return;
        }
        let (access, who) = (&self.services.state.access, &self.caller.who);
        let rights = access.rights_of(who);
        let may_read = rights
            .ok_or_else(|| access.dismissal(who))
            .and_then(|it| it.check_right(who, Right::Read));
        let Err(refusal) = may_read else { return };
        for id in self.reads.close_waiting() {
            self.refuse(id, refusal.clone());
        }
        if rights.is_none() || self.reads.len() > 0 {
            self.close_soon(ctx);
        }
        self.go_on(ctx);
    }
}
