//! Admitting: asks back what a node has to know before it believes a speaker (S22).
//!
//! Owns:   the questions, and when they may be asked again.
//! Never:  decides who is believed: `core::cluster::peer_auth` does.

use std::io;
use std::sync::Arc;
use std::time::{Duration, Instant};

use futures_util::StreamExt as _;
use futures_util::stream::FuturesUnordered;
use loglog_core::cluster::peer_auth::{Confirmation, Verdict};
use loglog_core::log::control::{decode_membership, encode_membership};
use loglog_proto::error::{Code, Refusal};
use loglog_proto::peer::{Confirm, PeerHello, PeerMessage};
use loglog_proto::{Index, LogId, RaftId};
use loglog_runtime::thread::spawn_here;
use loglog_storage::{DataDir, IoFailure, Membership, Note};
use slog::warn;

use super::notes::Notes;
use super::receipts::Receipts;
use super::{PeerIdentity, digest, socket};
use crate::access::Proven;

/// The members are asked who the members are no more often than this: any unidentified connection
/// may be the reason.
const ASK_INTERVAL: Duration = Duration::from_secs(1);

impl PeerIdentity {
    /// Finds out whether the speaker of a hello is to be heard; true if this process was
    /// not heard before. `proven` is what its certificate says.
    ///
    /// # Errors
    /// The refusal to answer with.
    pub(super) async fn admit(&self, hello: &PeerHello, proven: Proven) -> Result<bool, Refusal> {
        let own = self.raft_id();
        let shown = hello.receipts.iter().copied().find(|it| it.issuer == own);
        let mut hello = hello.clone();
        hello.receipts.retain(|it| it.issuer != own);
        hello.receipts.extend(shown.filter(|it| self.receipts.lock().has_issued(it)));
        let checked = self.check_speaker(&hello).await;
        if checked.is_err() {
            self.peer_auth_mut().note_refusal(&hello);
            let is_related = shown.is_some_and(|it| self.receipts.lock().is_from_any_copy(&it));
            if is_related || !proven.is_plain() {
                self.peer_auth_mut().note_proven_claim(&hello);
            }
            let old = shown.filter(|it| self.receipts.lock().has_issued_before_restore(it));
            self.compare_with_unknown(&hello, old.map(|it| it.members)).await;
        }
        let is_new = checked?;
        let others = self.others();
        self.receipts.lock().hold(&hello, &others);
        self.keep_notes().await?;
        Ok(is_new)
    }

    /// `restored` names the members of the speaker's receipt, if that is from before a restore.
    async fn compare_with_unknown(&self, hello: &PeerHello, restored: Option<LogId>) {
        let is_asked = self.peer_auth().should_ask_witness(hello.from)
            || restored.is_some_and(|it| self.peer_auth().has_joined_later(hello, it));
        if is_asked && let Ok((answer, _)) = self.ask(&hello.address, hello.from, 0).await {
            self.peer_auth_mut().note_answer_of_unknown(answer, restored);
        }
    }

    /// Asks the node at `address` whether it waits to be taken in.
    ///
    /// # Errors
    /// It has or is making a log, or does not answer.
    pub(crate) async fn check_waiting(&self, address: &str) -> Result<(), Refusal> {
        let taken_in_by = self.address.clone();
        let question = Confirm { taken_in_by, ..self.question(self.raft_id(), 0) };
        match socket::question(address, self, &PeerMessage::Confirm(question)).await {
            Ok((PeerMessage::Confirmed(_), _)) => Ok(()),
            Ok((PeerMessage::Refused(refusal), _)) => Err(refusal),
            _ => Err(Refusal::new(Code::Unavailable, "it stopped answering: try again")),
        }
    }

    /// Whether a hello seems to come from the process at its member's address. It still has to be
    /// admitted.
    pub(super) fn expects(&self, hello: &PeerHello) -> bool {
        self.hears(hello.from, hello.secret)
            || self.digests.lock().get(&hello.from) == Some(&digest(hello.from, hello.secret))
    }

    /// Reads the notes at the start, once the members of the log are known. Returns the outdated
    /// addresses of the configuration.
    pub(crate) async fn recall(&self, dir: &Arc<DataDir>) -> Result<Vec<String>, IoFailure> {
        let mut notes = self.notes.lock().await;
        notes.dir = Arc::downgrade(dir);
        if self.peer_auth().members().is_none_or(|it| it.voters.is_empty()) {
            match dir.note(Note::Introduction)?.and_then(|bytes| decode_membership(&bytes)) {
                Some(members) => self.peer_auth_mut().learn(&[members]),
                None => notes.lacks_introduction = true,
            }
        }
        let saved = dir.note(Note::Receipts)?.unwrap_or_default();
        if let Some(receipts) = Receipts::decode(&saved) {
            self.peer_auth_mut().recall_former(receipts.former.clone());
            self.peer_auth_mut().recall_unchanged(&receipts.unchanged, &receipts.present);
            *self.receipts.lock() = receipts;
        }
        notes.receipts = Arc::new(saved.into());
        // The key has to be in every snapshot of the volume, also of a node that is alone.
        self.keep_receipts(&notes).await;
        let spent = dir.note(Note::Spent)?.unwrap_or_default();
        notes.spent = String::from_utf8(spent).unwrap_or_default();
        Ok(self.peer_auth_mut().recall_spent(&notes.spent))
    }

    /// Saves what has changed, before a member is heard.
    async fn keep_notes(&self) -> Result<(), Refusal> {
        let mut notes = self.notes.lock().await;
        if notes.lacks_introduction {
            let members = encode_membership(self.peer_auth().members());
            notes.keep(Note::Introduction, members.to_vec()).await?;
            notes.lacks_introduction = false;
        }
        let spent = self.peer_auth().spent();
        // A node with a full disk must still hear its peers. The next hello tries again.
        if spent != notes.spent {
            match notes.keep(Note::Spent, spent.clone().into()).await {
                Ok(()) => notes.spent = spent,
                Err(why) if !std::mem::replace(&mut notes.has_warned, true) => {
                    warn!(self.access.log, "cannot save the file `spent`: remove outdated \
                        addresses from cluster.nodes before a restart"; "why" => why.message);
                }
                Err(_) => {}
            }
        }
        // No hello waits for this: a leader whose disk hangs needs new links to hand over.
        spawn_here(self.keep_receipts(&notes));
        Ok(())
    }

    /// Saves the file `receipts`, also on a node that nobody says hello to.
    pub(super) async fn save_receipts(self: Arc<Self>) {
        let keeping = self.keep_receipts(&*self.notes.lock().await);
        keeping.await;
    }

    /// If this fails, the next hello tries again.
    fn keep_receipts(&self, notes: &Notes) -> impl Future<Output = ()> + use<> {
        self.update_receipts();
        let (receipts, notes) = (Arc::clone(&self.receipts), notes.clone());
        async move {
            // A write that is under way looks for changes when it ends.
            let Ok(mut saved) = notes.receipts.try_lock() else { return };
            loop {
                let bytes = receipts.lock().encode();
                if bytes == *saved || notes.keep(Note::Receipts, bytes.clone()).await.is_err() {
                    return;
                }
                *saved = bytes;
            }
        }
    }

    async fn check_speaker(&self, hello: &PeerHello) -> Result<bool, Refusal> {
        let (mut has_asked, is_new) = (false, !self.hears(hello.from, hello.secret));
        loop {
            let verdict = self.peer_auth_mut().judge(hello, has_asked)?;
            match verdict {
                Verdict::Heard => return Ok(false),
                Verdict::AskMembers => {
                    self.ask_members(hello.membership).await;
                    has_asked = true;
                }
                Verdict::Confirm(addresses) => {
                    let answer = self.ask_speaker(&addresses, hello).await;
                    return self.peer_auth_mut().confirm(hello, answer).map(|()| is_new);
                }
            }
        }
    }

    /// Asks the members that this node knows who the members are, until one of them goes by those
    /// of `until`.
    pub(super) async fn ask_members(&self, until: Index) {
        let mut asked = self.asked.lock().await;
        if self.membership_index() >= until || asked.is_some_and(|at| at.elapsed() < ASK_INTERVAL) {
            return;
        }
        let addresses = self.peer_auth().sources();
        // 0 is nobody's secret: this is about the members only.
        let mut asking: FuturesUnordered<_> =
            addresses.iter().map(|address| self.ask(address, self.raft_id(), 0)).collect();
        let mut answers = Vec::new();
        let gathering = async {
            let mut is_enough = false;
            while let Some(answer) = asking.next().await {
                let Ok((answer, _)) = answer else { continue };
                is_enough |= answer.members.as_ref().is_some_and(|it| it.index >= until)
                    && self.peer_auth().is_sound(&answer);
                answers.push(answer);
                if is_enough && self.peer_auth().needs_no_more(&answers) {
                    // The other voters were not waited for, so they must not count as absent.
                    let peer_auth = self.peer_auth();
                    return answers.retain(|it| {
                        peer_auth.is_member_address(&it.address) || peer_auth.is_sound(it)
                    });
                }
            }
        };
        // Later answers are ignored, since a speaker may wait. But a node that waits to be taken in
        // can do nothing without an answer.
        let wait = self.question_wait() / if self.peer_auth().is_taken() { 2 } else { 1 };
        let _ = tokio::time::timeout(wait, gathering).await;
        *asked = Some(Instant::now());
        self.peer_auth_mut().learn_from_answers(answers);
    }

    /// Asks the node of a hello whether it said that. Another node may answer at the address that
    /// it had before.
    async fn ask_speaker(&self, addresses: &[String], hello: &PeerHello) -> Option<Confirmation> {
        for address in addresses {
            let asked = self.ask(address, hello.from, hello.secret).await;
            let Ok((answer, digest)) = asked else { continue };
            if answer.is_speaker || self.is_at(hello.from, address).await {
                let mut digests = self.digests.lock();
                digests.extend(digest.map(|digest| (hello.from, digest)));
                digests.retain(|id, _| self.member(*id).is_some());
                return Some(answer);
            }
        }
        None
    }

    /// The members that the node at `address` has or plans.
    pub(crate) async fn members_at(&self, address: &str) -> Option<Membership> {
        self.ask(address, self.raft_id(), 0).await.ok()?.0.members
    }

    pub(super) async fn is_at(&self, node: RaftId, address: &str) -> bool {
        matches!(socket::announce(address, self).await, Ok(PeerMessage::Announced(theirs))
            if RaftId::new(theirs.node, theirs.incarnation) == node)
    }

    /// Asks whoever is at `address` whether it said hello as `speaker` with that secret, and who
    /// the members are. Returns its digest, too.
    async fn ask(
        &self,
        address: &str,
        speaker: RaftId,
        secret: u64,
    ) -> io::Result<(Confirmation, Option<u64>)> {
        let question = PeerMessage::Confirm(self.question(speaker, secret));
        let (answer, proven) = socket::question(address, self, &question).await?;
        if proven.node().is_some_and(|it| self.peer_auth().is_impostor(it, address)) {
            return Err(io::Error::other("a removed node answers there"));
        }
        match answer {
            PeerMessage::Confirmed(confirmed) => {
                let is_speaker = confirmed.is_speaker && proven.check(speaker.node()).is_ok();
                let (address, members) =
                    (address.to_owned(), decode_membership(&confirmed.members));
                let history = confirmed.history;
                let is_proven = history.map_or(Ok(()), |it| proven.check(it.node.node()));
                is_proven.map_err(io::Error::other)?;
                Ok((Confirmation { address, is_speaker, members, history }, confirmed.digest))
            }
            other => Err(socket::unexpected(other)),
        }
    }

    fn question(&self, speaker: RaftId, secret: u64) -> Confirm {
        let (levels, cluster) = (self.levels(), self.cluster);
        let committed = self.peer_auth().committed();
        Confirm { levels, cluster, speaker, secret, taken_in_by: String::new(), committed }
    }
}
