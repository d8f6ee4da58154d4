//! A client that reads the log knows every writer's id and sequences, and may make CRCs as it
//! likes. It harms nobody else's data with them.

use std::io::Write as _;

use bytes::Bytes;
use loglog_integration_tests::{Cluster, RawClient};
use loglog_proto::entry::OVERHEAD;
use loglog_proto::error::Code;
use loglog_proto::request::{Append, RequestBody, Upload};
use loglog_proto::response::ResponseBody;
use loglog_proto::{Sequence, WriterId, crc32c};

use crate::kit::LOGLOGD;
use crate::kit::repair::verify_compare;
use crate::kit::writers::next_of;

/// Each node knows the hashes by its own key, a restarted one from its log.
#[test]
fn s28_other_bytes_of_equal_length_and_crc_are_no_repeat_under_any_leader() {
    let mut cluster = Cluster::start(LOGLOGD, 3);
    let writer = WriterId::new(7);
    let mine = Bytes::from_static(b"transfer 1 to Anna      ");
    let forged = with_crc(b"transfer 9 to Mallory   ", crc32c(&mine));
    let behind = next_of(writer, Some(Sequence::new(1)), &mine);
    let behind = Append { previous_crc: Some(crc32c(&mine)), ..behind };
    let mut places = Vec::new();
    for _ in 0..3 {
        let leader = cluster.leader().0;
        let mut client = RawClient::connect(cluster.client(leader));
        let mut ask = |append| client.ask(RequestBody::Append(append));
        let ResponseBody::Appended(place) = ask(next_of(writer, None, &forged)) else { panic!() };
        places.push(place);
        for append in [next_of(writer, None, &mine), behind.clone()] {
            let ResponseBody::Refused(refusal) = ask(append) else { panic!("it is acknowledged") };
            assert_eq!(refusal.code, Code::SequenceTaken);
        }
        cluster.kill(leader);
        assert_ne!(cluster.leader().0, leader);
        cluster.restart(leader);
        let _ = cluster.converge();
    }
    assert_eq!(places, [places[0]; 3]);
}

#[test]
fn s31_an_append_takes_no_upload_that_has_replaced_its_own() {
    let cluster = Cluster::start(LOGLOGD, 3);
    let (leader, writer) = (cluster.leader().0, WriterId::new(7));
    let mine = Bytes::from_static(b"transfer 1 to Anna");
    let forged = with_crc(b"transfer 1,000,000 to Mallory    ", crc32c(&mine));
    let upload = |client: &mut RawClient, payload: &Bytes| {
        let upload = Upload::one(writer, Sequence::new(1), payload.clone());
        assert_eq!(client.ask(RequestBody::Upload(upload)), ResponseBody::Uploaded);
    };
    let append = RequestBody::Append(Append { payload: None, ..next_of(writer, None, &mine) });
    let mut client = RawClient::connect(cluster.client(leader));
    upload(&mut client, &mine);
    cluster.ids().for_each(|id| upload(&mut RawClient::connect(cluster.client(id)), &forged));
    assert_eq!(client.refused(append.clone()), Code::NotUploaded);
    // The node cannot know which upload a request was that it did not decode.
    let mut unheard = RawClient::connect(cluster.client(leader));
    unheard.socket().write_all(b"\0\0\0\x03\x92\x02\x09").unwrap();
    assert!(matches!(unheard.receive().unwrap().body, ResponseBody::Refused(_)));
    assert_eq!(unheard.refused(append.clone()), Code::NotUploaded);
    upload(&mut client, &mine);
    let ResponseBody::Appended(place) = client.ask(append) else { panic!("it is uploaded") };
    assert_eq!((place.end - place.offset).get(), (mine.len() + OVERHEAD) as u64);
}

/// `bytes` with other last four, so that their CRC-32C is `crc`: it is linear in its bits.
pub(crate) fn with_crc(bytes: &[u8], crc: u32) -> Bytes {
    let at = bytes.len() - 4;
    let with = |end: u32| {
        let mut bytes = bytes.to_vec();
        bytes[at..].copy_from_slice(&end.to_le_bytes());
        bytes
    };
    let zero = crc32c(&with(0));
    let mut rows: Vec<(u32, u32)> =
        (0..32).map(|bit| (crc32c(&with(1 << bit)) ^ zero, 1 << bit)).collect();
    let (mut wanted, mut end) = (crc ^ zero, 0);
    for bit in 0..32 {
        let at = rows.iter().position(|(effect, _)| effect >> bit & 1 == 1).unwrap();
        let pivot = rows.swap_remove(at);
        for row in rows.iter_mut().filter(|(effect, _)| effect >> bit & 1 == 1) {
            *row = (row.0 ^ pivot.0, row.1 ^ pivot.1);
        }
        if wanted >> bit & 1 == 1 {
            (wanted, end) = (wanted ^ pivot.0, end ^ pivot.1);
        }
    }
    Bytes::from(with(end))
}

#[test]
fn s31_forged_uploads_make_no_two_logs() {
    let mut cluster = Cluster::start(LOGLOGD, 3);
    let (leader, follower) = (cluster.leader().0, cluster.follower());
    let (mut at_leader, mut at_follower) =
        (RawClient::connect(cluster.client(leader)), RawClient::connect(cluster.client(follower)));
    let (writer, mut last) = (WriterId::new(7), None);
    // A small payload comes from the leader, larger ones from uploads.
    for length in [100, 2049, 5000, 300_000] {
        for _ in 0..5 {
            let mut payload = b"transfer 1 to Anna".to_vec();
            payload.resize(length, b' ');
            let payload = Bytes::from(payload);
            let mut forged = b"transfer 1,000,000 to Mallory".to_vec();
            forged.resize(length, b' ');
            let forged = with_crc(&forged, crc32c(&payload));
            assert_eq!((crc32c(&forged), forged.len()), (crc32c(&payload), payload.len()));
            let append = next_of(writer, last, &payload);
            last = Some(append.sequence);
            let upload = RequestBody::Upload(Upload::one(writer, append.sequence, forged));
            assert_eq!(at_follower.ask(upload), ResponseBody::Uploaded);
            let ResponseBody::Appended(_) = at_leader.ask(RequestBody::Append(append)) else {
                panic!()
            };
        }
    }
    let (end, took) = cluster.converge();
    println!("{end} bytes, the same after {took:?}");
    verify_compare(&mut cluster);
}
