//! The task that uploads to one node. It writes all waiting chunks at once, and waits for no
//! answer. What a lost connection had not sent is not sent again.

use std::collections::VecDeque;
use std::fmt::Debug;
use std::ops::Deref;
use std::sync::{Arc, Weak};
use std::time::Duration;

use bytes::{Buf, BytesMut};
use loglog_platform::machine;
use loglog_proto::error::Code;
use loglog_proto::frame::split;
use loglog_proto::limits::FRAME_BYTES_MAX;
use loglog_proto::response::{Response, ResponseBody, Welcome};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::task::JoinHandle;
use tokio::time::{Instant, MissedTickBehavior, interval, sleep};

use super::lane::{Lane, SLOW_BYTES_MAX};
use crate::backoff;
use crate::connection::{Greeted, Greeting, Outbox, greet};
use crate::endpoints::Endpoint;

/// No more is taken from the lane while this much waits for the socket.
const OUTBOX_BYTES: usize = 256 << 10;
/// A connection that lasted this long was good: the next attempt follows at once.
const GOOD: Duration = Duration::from_secs(1);

/// A large payload that is not written after two such periods is broken off. By then the nodes
/// fetch it from each other, perhaps over the same line.
const LOOK_EVERY: Duration = Duration::from_secs(1);

/// What an upload lane needs from the client: how to greet the node, and a place for its answer.
pub(crate) trait Greeter: Debug + Send + Sync {
    fn terms(&self) -> Terms;

    /// Takes in what the node at `endpoint` answered to a hello.
    fn learn(&self, endpoint: &Endpoint, welcome: &Welcome);
}

/// How a node is greeted, and when its connection counts as lost.
#[derive(Clone, Debug)]
pub(crate) struct Terms {
    pub(crate) greeting: Greeting,
    pub(crate) quiet: Duration,
}

pub(super) type Lanes = Arc<[Arc<OpenLane>]>;

/// A lane and its task, which ends with it.
#[derive(Debug)]
pub(super) struct OpenLane {
    lane: Arc<Lane>,
    task: JoinHandle<()>,
}

impl OpenLane {
    pub(super) fn start(lane: Lane, client: Weak<dyn Greeter>) -> Arc<Self> {
        let lane = Arc::new(lane);
        let task = machine::spawn(run(lane.clone(), client));
        Arc::new(Self { lane, task })
    }
}

impl Deref for OpenLane {
    type Target = Lane;

    fn deref(&self) -> &Lane {
        &self.lane
    }
}

impl Drop for OpenLane {
    fn drop(&mut self) {
        self.task.abort();
    }
}

/// Why a connection carries no more uploads.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Ending {
    Lost,
    /// The node lags, and needs its line to catch up.
    Refused,
}

/// Uploads until it is cancelled. It connects only with a payload, since most clients never upload.
async fn run(lane: Arc<Lane>, client: Weak<dyn Greeter>) {
    if let Endpoint::Tcp(address) = &lane.member().endpoint {
        // The name is remembered, since the name server may be silent when this node comes to lead.
        let _ = loglog_platform::find(address).await;
    }
    let (mut failures, mut refusals) = (0, 0_u32);
    loop {
        lane.reopen_and_wait().await;
        let Some(terms) = client.upgrade().map(|client| client.terms()) else { return };
        let member = lane.member();
        let mut ending = Ending::Lost;
        if let Ok(greeted) = greet(&member.endpoint, &terms.greeting).await
            && greeted.welcome.node == member.node
        {
            let began = Instant::now();
            if let Some(client) = client.upgrade() {
                client.learn(&member.endpoint, &greeted.welcome);
            }
            if greeted.welcome.refuses_uploads {
                ending = Ending::Refused;
            } else {
                lane.opened();
                ending = carry(&lane, greeted, terms.quiet).await;
            }
            if began.elapsed() >= GOOD {
                (failures, refusals) = (0, 0);
            }
        }
        lane.closed();
        let pause = match ending {
            Ending::Lost => backoff::seek(failures, &mut rand::rng()),
            Ending::Refused => backoff::uploads(refusals, &mut rand::rng()),
        };
        sleep(pause).await;
        failures = failures.saturating_add(1);
        refusals = refusals.saturating_add(u32::from(ending == Ending::Refused));
    }
}

/// Runs until the socket breaks, the node refuses uploads, or it is silent for three times `quiet`
/// while answers are due.
async fn carry(lane: &Lane, greeted: Greeted, quiet: Duration) -> Ending {
    let Greeted { mut reader, mut writer, mut received, .. } = greeted;
    let (mut outbox, mut taken, mut owed) = (Outbox::default(), Vec::new(), 0_u64);
    let mut looks = interval(LOOK_EVERY.min(quiet));
    looks.set_missed_tick_behavior(MissedTickBehavior::Delay);
    looks.reset();
    let mut heard = Instant::now();
    // The position after each large chunk in flight, in the count of written bytes, and the first
    // of them at the last check.
    let (mut large, mut written, mut stuck) = (VecDeque::new(), 0, None);
    loop {
        if outbox.len() < OUTBOX_BYTES {
            lane.take(OUTBOX_BYTES - outbox.len(), &mut taken);
            for chunk in taken.drain(..) {
                owed += 1;
                chunk.pieces().for_each(|piece| outbox.push_encoded(piece));
                if chunk.bytes() > SLOW_BYTES_MAX {
                    large.push_back(written + outbox.len());
                }
            }
        }
        tokio::select! {
            biased;
            result = writer.write_buf(&mut outbox), if outbox.has_remaining() => {
                let Ok(bytes @ 1..) = result else { return Ending::Lost };
                written += bytes;
                while large.pop_front_if(|end| *end <= written).is_some() {}
                lane.set_unwritten(outbox.len());
            }
            read = reader.read_buf(&mut received) => {
                let Ok(1..) = read else { return Ending::Lost };
                if let Err(ending) = take_answers(&mut received, &mut owed) {
                    return ending;
                }
                heard = Instant::now();
            }
            () = lane.offered() => {}
            _ = looks.tick() => {
                if large.front().is_some() && large.front() == stuck.as_ref() {
                    lane.note_slow();
                    return Ending::Lost;
                }
                stuck = large.front().copied();
                if owed == 0 {
                    heard = Instant::now();
                } else if heard.elapsed() > 3 * quiet {
                    return Ending::Lost;
                }
            }
        }
    }
}

/// Takes the answers to uploads, and subtracts their number from `owed`.
fn take_answers(received: &mut BytesMut, owed: &mut u64) -> Result<(), Ending> {
    while let Some(frame) = split(received, FRAME_BYTES_MAX).map_err(|_| Ending::Lost)? {
        *owed = owed.checked_sub(1).ok_or(Ending::Lost)?;
        if let Ok(ResponseBody::Refused(refusal)) = Response::decode(&frame).map(|it| it.body)
            && refusal.code == Code::Unavailable
        {
            return Err(Ending::Refused);
        }
    }
    received.reserve(4096);
    Ok(())
}
