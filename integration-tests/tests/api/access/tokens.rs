//! Clients that say by a token who they are.

use loglog_client::{Client, Code, Error};
use loglog_proto::certificates::CLIENT_PROTOCOL;
use loglog_proto::response::ResponseBody;

use crate::kit::access::tokens::guess;
use crate::kit::access::{Certs, audited, hello, knock, refusal, silent, text, wait_for_record};

#[test]
fn a_client_without_certificate_and_token_is_asked_who_it_is() {
    for has_tokens in [false, true] {
        let certs = Certs::new();
        let node = certs
            .daemon_with(&if has_tokens { certs.usual_rights() } else { String::new() })
            .start();
        let refused = refusal(knock(node.address(), &certs.path("nobody"), None).unwrap());
        assert_eq!(refused.code, Code::Unknown);
        assert_eq!(refused.message, "say who you are: a certificate (--tls) or a token");
        audited(&node, "say who you are");
    }
}

#[test]
fn an_unknown_name_and_a_wrong_token_get_the_same_words() {
    guess(200);
}

#[test]
fn an_empty_token_is_named() {
    let certs = Certs::new();
    let node = certs.daemon_with(&certs.usual_rights()).start();
    let refused = refusal(knock(node.address(), &certs.path("nobody"), Some("")).unwrap());
    assert_eq!(refused.message, "the token is empty: check its file");
}

#[test]
fn a_huge_token_is_refused_and_takes_no_memory() {
    let certs = Certs::new();
    let node = certs.daemon_with(&certs.usual_rights()).start();
    let code = |bytes| {
        let answer = knock(node.address(), &certs.path("nobody"), Some(&"x".repeat(bytes)));
        answer.map(|answer| refusal(answer).code).ok()
    };
    assert_eq!(code(1025), Some(Code::BadRequest));
    // No frame before the welcome has over 4 KiB. A client that is still sending may miss the
    // answer.
    assert_eq!(code(5000), Some(Code::TooLarge));
    let before = node.resident_bytes();
    let mut held = Vec::new();
    for _ in 0..64 {
        let mut client = silent(node.address(), &certs.path("nobody"), CLIENT_PROTOCOL);
        let _ = client.send(hello(Some(&"x".repeat(1 << 20))));
        assert!(client.try_receive().ok().is_none_or(|it| refusal(it.body).code == Code::TooLarge));
        held.push(client);
    }
    assert!(node.resident_bytes() < before + (32 << 20));
}

#[test]
fn certificate_and_token_must_name_one_client() {
    let certs = Certs::new();
    let node = certs.daemon_with(&certs.usual_rights()).start();
    let token = text(&certs.path("reports.token"));
    let refused = refusal(knock(node.address(), &certs.client("orders"), Some(&token)).unwrap());
    assert_eq!(refused.message, "certificate and token name two different clients");
    assert_eq!(audited(&node, &refused.message)[0]["who"], "orders");
    for dir in [certs.client("reports"), certs.path("nobody")] {
        let Ok(ResponseBody::Welcome(welcome)) = knock(node.address(), &dir, Some(&token)) else {
            panic!("{dir:?} is not welcome")
        };
        assert_eq!(welcome.name.unwrap(), "reports");
        assert_eq!(welcome.may.unwrap(), ["read"]);
    }
}

#[tokio::test]
async fn a_token_does_not_leave_the_machine_without_tls() {
    let certs = Certs::new();
    certs.token("reports");
    let listener = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
    listener.set_nonblocking(true).unwrap();
    // To the client this is a name, which may mean any machine.
    let address = format!("127.1:{}", listener.local_addr().unwrap().port());
    let builder = Client::builder().endpoints(address).token_file(certs.path("reports.token"));
    let error = builder.unwrap().connect().await.unwrap_err();
    assert!(matches!(error, Error::Credentials(_)), "{error}");
    assert!(listener.accept().is_err(), "it has not even connected");
}

#[tokio::test]
async fn a_client_goes_on_with_its_new_token() {
    let certs = Certs::new();
    let with_new_token = || format!("[orders]\nmay = ['append']\n{}", certs.token("orders"));
    let node = certs.daemon_with(&with_new_token()).start();
    let builder = Client::builder().endpoints(node.address()).tls(certs.path("nobody")).unwrap();
    let client = builder.token_file(certs.path("orders.token")).unwrap().connect().await.unwrap();
    client.append("before").await.unwrap();
    certs.rights(&with_new_token());
    wait_for_record(&node, "read the access file again");
    client.append("after").await.unwrap();
}
