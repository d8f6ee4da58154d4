//! The forms of the first release (commit 4857736), which later ones changed under the same version
//! number. Source: docs/operations/upgrades.md.
//!
//! | | First release | Since |
//! | --- | --- | --- |
//! | hello | version, cluster, credentials | oldest, newest, cluster, credentials |
//! | append | 7 fields | 8, with `previous crc` |
//! | answer to End | start, end | start, end, term |
//! | term | u32 | u64 |

use bytes::BytesMut;

use crate::error::{Code, Refusal};
use crate::frame::Writer;
use crate::request::kind;
use crate::{Offset, RequestId, Term};

pub(crate) const HELLO_FIELDS: u32 = 3;
pub(crate) const APPEND_FIELDS: u32 = 7;
pub(crate) const PEER_HELLO_FIELDS: u32 = 7;
pub(crate) const ANNOUNCEMENT_FIELDS: u32 = 6;

/// The level of a cluster of the first release.
pub const LEVEL: u32 = 1;

/// Both sides log this, so it does not say which of them is the old one.
pub(crate) const MIXED_CLUSTER: &str = "a node of LogLog's first release cannot work with a later \
    one: stop all nodes, replace the program on each, and start them again \
    (docs/operations/upgrades.md)";

/// A term of 32 bits as one of 64. The order of terms stays, and so does the tag in their entries.
/// Term 1 stands for the cluster's birth, then as now.
#[must_use]
pub const fn widen_term(term: u32) -> Term {
    match term as u64 {
        term @ 0..=1 => Term::new(term),
        term => Term::new(term << 32 | term),
    }
}

/// Appends the frame that answers a question for the log's ends.
pub fn encode_end(out: &mut BytesMut, id: RequestId, start: Offset, end: Offset) {
    let mut to = Writer::begin(out, kind::REPLY | kind::END, id, 2);
    to.uint(start.get());
    to.uint(end.get());
    to.finish();
}

/// Names the cause if a peer of the first release has refused a hello or an announcement. Its own
/// message only counts their fields.
pub(crate) fn explain_peer(refusal: Refusal) -> Refusal {
    let expects = |fields| refusal.message.ends_with(&format!("request id, {fields} wanted"));
    if refusal.code == Code::BadRequest
        && (expects(PEER_HELLO_FIELDS) || expects(ANNOUNCEMENT_FIELDS))
    {
        return Refusal::new(Code::Version, MIXED_CLUSTER);
    }
    refusal
}

#[cfg(test)]
mod tests {
    use bytes::Bytes;
    use proptest::prelude::*;

    use super::*;
    use crate::peer::PeerMessage;
    use crate::request::{Append, Request, RequestBody};
    use crate::versions::PROTOCOL;
    use crate::{ClusterId, Sequence, WriterId};

    /// A frame without its length, from hex as the protocol's page of that release has it.
    fn frame(hex: &str) -> Bytes {
        let digits = hex.replace(' ', "");
        let byte = |at| u8::from_str_radix(&digits[at..at + 2], 16).unwrap();
        (0..digits.len()).step_by(2).map(byte).collect()
    }

    fn is_read_and_written_as(hex: &str, body: RequestBody) {
        let request = Request { id: RequestId::new(9), body };
        assert_eq!(Request::decode(&frame(hex)).as_ref(), Ok(&request));
        let mut out = BytesMut::new();
        request.encode(&mut out);
        assert_eq!(out[4..], frame(hex));
    }

    #[test]
    fn a_hello_names_one_version() {
        let hello = |cluster| RequestBody::Hello {
            versions: PROTOCOL,
            cluster: ClusterId::new(cluster),
            credentials: None,
            is_legacy: true,
        };
        is_read_and_written_as("95 01 09 01 c0 c0", hello(0));
        is_read_and_written_as("95 01 09 01 ccab c0", hello(0xab));
    }

    #[test]
    fn an_append_has_no_previous_crc_and_needs_no_crc_for_an_upload() {
        let append = Append {
            writer: WriterId::new(7),
            previous: None,
            previous_crc: None,
            sequence: Sequence::new(1),
            known_end: Some(Offset::new(300)),
            expect_end: None,
            is_legacy: true,
            crc: Some(0x9a71_bb4c),
            payload: Some(Bytes::from_static(b"hello")),
        };
        let uploaded =
            Append { previous: Some(Sequence::new(0)), crc: None, payload: None, ..append.clone() };
        let with_payload = "99 03 09 07 c0 01 cd012c c0 ce9a71bb4c c405 68656c6c6f";
        is_read_and_written_as(with_payload, RequestBody::Append(append));
        is_read_and_written_as("99 03 09 07 00 01 cd012c c0 c0 c0", RequestBody::Append(uploaded));
    }

    #[test]
    fn the_ends_have_no_term() {
        let mut out = BytesMut::new();
        encode_end(&mut out, RequestId::new(9), Offset::ZERO, Offset::new(200));
        assert_eq!(out, frame("00000006 94 45 09 00 ccc8"));
    }

    #[test]
    fn a_peer_is_recognised_by_what_it_says_and_by_what_it_refuses() {
        let hello = "99 22 00 01 ccab cf0000000700000001 cf0000000700000002 01 06 a3613a31";
        for said in [hello, "98 20 00 01 ccab 02 07 c2 64", "98 21 00 01 ccab 02 07 c2 64"] {
            assert_eq!(PeerMessage::decode(&frame(said)).unwrap_err().to_string(), MIXED_CLUSTER);
        }
        let heard = |message: &str| {
            let mut out = BytesMut::new();
            PeerMessage::Refused(Refusal::new(Code::BadRequest, message)).encode(&mut out);
            let Ok(PeerMessage::Refused(refusal)) = PeerMessage::decode(&out.freeze().slice(4..))
            else {
                panic!("{message}");
            };
            refusal.message
        };
        assert_eq!(heard("11 fields behind the request id, 7 wanted"), MIXED_CLUSTER);
        assert_eq!(heard("7 fields behind the request id, 6 wanted"), MIXED_CLUSTER);
        assert_eq!(heard("node id is zero"), "node id is zero");
    }

    proptest! {
        #[test]
        fn terms_keep_their_order_their_tag_and_their_number(one in 2u32.., other: u32) {
            let wide = widen_term(one);
            prop_assert_eq!(wide.cmp(&widen_term(other)), one.cmp(&other));
            prop_assert_eq!((wide.tag().get(), wide.round()), (one, u64::from(one)));
            prop_assert!(widen_term(1) == Term::new(1) && widen_term(1) < wide);
        }
    }
}
