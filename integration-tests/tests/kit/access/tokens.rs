//! What the tests in `access::tokens` share.

use std::time::Instant;

use loglog_integration_tests::{RawClient, until};
use rand::seq::SliceRandom as _;

use crate::kit::access::{Certs, DEADLINE, audited, hello, refusal, text};

/// Sends `each` unknown names and as many wrong tokens. Returns the logarithms of their times.
pub(crate) fn guess(each: usize) -> [Vec<f64>; 2] {
    let (certs, dir) = (Certs::new(), tempfile::tempdir().unwrap());
    // Without TLS no handshake hides a difference.
    let file = format!("access.file={}", certs.rights(&certs.usual_rights()));
    let node = crate::kit::daemon(&dir).set(&file).start();
    let mut wrong = text(&certs.path("reports.token"));
    wrong.replace_range(wrong.len() - 1.., "x");
    let tokens = [wrong.replace("reports", "strange"), wrong];
    let mut order = [0, 1].repeat(each);
    order.shuffle(&mut rand::rng());
    let mut times = [Vec::new(), Vec::new()];
    let began = Instant::now();
    for which in order {
        let mut client = RawClient::silent(node.address());
        let request = hello(Some(&tokens[which]));
        let asked = Instant::now();
        let answer = client.ask(request);
        times[which].push(asked.elapsed().as_secs_f64().ln());
        assert_eq!(refusal(answer).message, "this name and token are not known here");
        assert_eq!(client.receive(), None, "one guess for each connection");
    }
    let records = audited(&node, "are not known here").len() as u64;
    assert!(records <= 10 * (began.elapsed().as_secs() + 1), "{records}");
    // The last of those that were left out are counted by the next refusal, or by "refused more".
    until("a count of each refusal", DEADLINE, || {
        let records = audited(&node, "left_out_before");
        let left_out: u64 = records.iter().filter_map(|it| it["left_out_before"].as_u64()).sum();
        left_out + audited(&node, "are not known here").len() as u64 == 2 * each as u64
    });
    times
}
