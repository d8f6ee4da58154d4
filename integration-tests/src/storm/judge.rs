//! The judge: what converging means, which ends of a node are allowed, and the checker's word
//! at the end.

use std::collections::BTreeMap;

use futures_util::future::join_all;
use loglog_proto::header::SegmentHeader;
use loglog_proto::request::RequestBody;
use loglog_proto::response::{ResponseBody, Status};
use loglog_proto::{Length, NodeId, Offset};
use loglog_storage::Recovered;

use super::asker::ask;
use super::disk::recover;
use super::state::{Storm, id_of, place_of};
use crate::checker::{self, Enough};
use crate::history::{Answer, FinalLog, History};
use crate::storm::Fault;

/// Bytes read at a time.
const READ_BYTES: usize = 1 << 20;

impl Storm {
    /// A node has ended by itself.
    ///
    /// # Errors
    /// Nothing that was done to it explains that.
    pub(super) fn judge_end(&mut self, at: usize, ended: Result<(), String>) -> Result<(), String> {
        let Err(why) = ended else {
            return Err(format!("node {} has ended though nobody stopped it", at + 1));
        };
        // These words come only from the simulated disk where it was told to fail (S2), and from
        // actors that were told to panic again and again.
        let fault = [
            ("panicked too often: injected fault", Fault::Panic),
            ("injected failure of Sync", Fault::FailedSync),
            ("injected failure of Write", Fault::FailedWrite),
            ("injected short write", Fault::FailedWrite),
            ("injected failure of", Fault::FailedCall),
            ("no storage space", Fault::FullDisk),
        ];
        match fault.iter().find(|(words, _)| why.contains(words)) {
            Some((_, fault)) => self.count(*fault, &format!("node {} has ended: {why}", at + 1)),
            None => return Err(format!("node {} has ended: {why}", at + 1)),
        }
        Ok(())
    }

    /// One node leads, and all others have what it had committed.
    pub(super) async fn look_whether_converged(&mut self) -> Result<(), String> {
        let Some(members) = self.members().await else {
            return Err("nobody leads for certain".to_owned());
        };
        let mut all = self.ask_all().await;
        all.retain(|status| members.iter().any(|member| member.node == status.node));
        let Some(leader) = self.find_leader(&all) else {
            return Err(format!("nobody leads: {}", describe(&all)));
        };
        if all.len() < members.len() {
            return Err(format!("not all nodes tell how they are: {}", describe(&all)));
        }
        let are_behind =
            all.iter().any(|status| status.term != leader.term || status.committed < leader.start);
        let ends: Vec<u64> = all.iter().map(|status| status.committed).collect();
        let lag = ends.iter().max().zip(ends.iter().min()).map_or(0, |(most, least)| most - least);
        // Clients append meanwhile, so the ends told at different moments differ by a little.
        if are_behind || lag > 100_000 {
            return Err(format!("not all have the log: {}", describe(&all)));
        }
        if !self.are_all_whole().await {
            return Err(format!(
                "{:?} has not got back what it had lost: {}",
                self.harmed,
                describe(&all)
            ));
        }
        Ok(())
    }

    /// What each node says of itself that answers.
    pub(super) async fn ask_all(&self) -> Vec<Status> {
        let answers = join_all(
            self.cluster.in_service().into_iter().map(|at| ask(id_of(at), RequestBody::Status)),
        )
        .await;
        let told = answers.into_iter().filter_map(|answer| match answer {
            Ok(ResponseBody::Status(status, _)) => Some(*status),
            _ => None,
        });
        told.collect()
    }

    /// Who leads in the newest term, and notes it.
    pub(super) fn find_leader(&mut self, all: &[Status]) -> Option<Status> {
        let leaders = all.iter().filter(|status| status.role == "leader");
        let leader = leaders.max_by_key(|status| status.term)?;
        if self.last_leader != (leader.node, leader.term) {
            self.last_leader = (leader.node, leader.term);
            self.report.leaders += 1;
        }
        Some(leader.clone())
    }

    /// Ends clients and nodes; the checker judges what everybody was told by what the nodes have.
    pub(super) async fn judge(&mut self) -> Result<(), String> {
        let mut history = self.clients.finish().await?;
        history.trims.append(&mut self.operator.trims);
        let members = self.members().await.ok_or("nobody leads in the end")?;
        for node in &mut self.cluster.nodes {
            node.stop().await?;
            node.kill().await;
        }
        let mut segments = BTreeMap::new();
        for member in members {
            let id = member.node;
            let opened = recover(self.cluster.nodes[place_of(&member)].machine().disk())
                .ok_or_else(|| format!("the log of node {id} cannot be opened"))?;
            compare_segments(id, &opened, &mut segments)?;
            history.finals.push(final_log(id, &opened)?);
        }
        self.report.acknowledged =
            history.operations.iter().filter(|it| it.acknowledged().is_some()).count() as u64;
        self.report.operations = operations(&history);
        history.evidence.leader_changes = self.report.leaders;
        for (fault, count) in
            self.report.counts.0.iter().filter(|(fault, _)| fault.group().is_stroke())
        {
            history.evidence.faults.insert(fault.name().to_owned(), *count);
        }
        let verdict = checker::check(&history, &Enough { names: 1, ..Enough::default() });
        if verdict.is_pass() { Ok(()) } else { Err(format!("the checker says: {verdict}")) }
    }
}

/// Questions that were answered.
fn operations(history: &History) -> u64 {
    let is_answered =
        |answer: &Option<(_, Answer)>| answer.is_some_and(|(_, it)| it != Answer::Unknown);
    let attempts = history.operations.iter().flat_map(|it| &it.attempts);
    let appends = attempts.filter(|it| is_answered(&it.answer)).count();
    (appends + history.reads.len() + history.ends.len()) as u64
}

fn describe(all: &[Status]) -> String {
    let words = all.iter().map(|it| {
        format!("node {} {} in term {}, {} committed", it.node, it.role, it.term, it.committed)
    });
    words.collect::<Vec<_>>().join("; ")
}

/// Sealed segments that are committed are the same files on every node (S35).
fn compare_segments(
    id: u32,
    opened: &Recovered,
    known: &mut BTreeMap<Offset, (u32, SegmentHeader, Offset)>,
) -> Result<(), String> {
    let committed = opened.meta.mark().offset;
    for segment in
        opened.reader.segments().into_iter().filter(|it| it.sealed && it.end <= committed)
    {
        let (base, ours) = (segment.header.base_offset, (segment.header, segment.end));
        let (other, header, end) = *known.entry(base).or_insert((id, ours.0, ours.1));
        if (header, end) != ours {
            return Err(format!(
                "the segment at {base} is {ours:?} on node {id}, and {:?} on node {other}",
                (header, end)
            ));
        }
    }
    Ok(())
}

/// What a node that was stopped has on its disk.
fn final_log(id: u32, opened: &Recovered) -> Result<FinalLog, String> {
    let (start, committed) = (opened.reader.start(), opened.meta.mark().offset);
    let (mut log, mut at) = (Vec::new(), start);
    while at < committed {
        let bytes = opened.reader.read(at, READ_BYTES, committed);
        let bytes =
            bytes.map_err(|error| format!("the log of node {id} cannot be read: {error}"))?;
        at += Length::of(bytes.len());
        log.extend_from_slice(&bytes);
    }
    let node = NodeId::new(id).expect("nodes are counted from 1");
    Ok(FinalLog { node, start, log: log.into(), committed })
}
