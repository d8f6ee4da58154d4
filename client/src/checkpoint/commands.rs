//! How the gateways' commands begin, which are older than the common header. The gateways encode
//! with these definitions, so that the trimmer knows every version that they write.

use serde::Deserialize;
use serde::de::IgnoredAny;

use crate::read::Entry;

/// The hold of the Kafka gateways.
pub const KAFKA: &str = "kafka/checkpoint";
/// The hold of the HTTP gateways.
pub const STREAMS: &str = "streams/checkpoint";

/// A Kafka gateway's command is this, a byte with its version, and a MessagePack array.
pub const KAFKA_MAGIC: &[u8] = b"\xffLLkafka";
const STREAMS_LETTERS: [u8; 3] = *b"LLs";

/// An HTTP gateway's command is this, and a MessagePack array. `version` is at most 9.
#[must_use]
pub const fn streams_magic(version: u8) -> [u8; 4] {
    let [one, two, three] = STREAMS_LETTERS;
    [one, two, three, b'0' + version]
}

/// Whether the payload of a service's entry only says that a Kafka gateway lives. Each one appends
/// that every two seconds, and no restore needs it.
#[must_use]
pub fn is_heartbeat(payload: &[u8]) -> bool {
    #[derive(Deserialize)]
    enum Command {
        Alive(IgnoredAny),
    }
    let Some([_version, command @ ..]) = payload.strip_prefix(KAFKA_MAGIC) else { return false };
    let mut decoder = rmp_serde::Deserializer::from_read_ref(command);
    // Deeper nesting is not ours, and could overflow the stack.
    decoder.set_max_depth(16);
    <(u64, IgnoredAny, Command)>::deserialize(&mut decoder).is_ok()
}

/// The hold of the gateways whose command this entry is.
pub(super) fn service_of(entry: &Entry) -> Option<&'static str> {
    // Before their switch, gateways do not mark their commands. Only the exact beginnings of these
    // versions count without the mark, so that no user's entry is taken for one.
    let is_marked = entry.is_service();
    let kafka = match entry.payload.strip_prefix(KAFKA_MAGIC) {
        Some([1 | 2, 0x93, ..]) => true,
        Some([1..=u8::MAX, 0x90..=0x9f, ..]) => is_marked,
        _ => false,
    };
    let streams = match entry.payload.strip_prefix(&STREAMS_LETTERS) {
        Some([b'1', 0x95, 0x92, ..] | [b'2', 0x92, 0x95, 0x92, ..]) => true,
        Some([b'1'..=b'9', 0x90..=0x9f, ..]) => is_marked,
        _ => false,
    };
    kafka.then_some(KAFKA).or(streams.then_some(STREAMS))
}
