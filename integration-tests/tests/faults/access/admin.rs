//! The admin endpoint and its page, over HTTPS.

use loglog_integration_tests::browser::{Browser, ENTER};
use loglog_integration_tests::until;

use crate::kit::access::{Certs, DEADLINE, audited, loglog_as, printed, run, text};

#[test]
fn the_page_asks_for_a_token_and_keeps_it_in_memory_only() {
    let browser = match Browser::start() {
        Ok(browser) => browser,
        Err(why) => return println!("skipped: {why}"),
    };
    let certs = Certs::new();
    let node = certs.daemon_with(&certs.usual_rights()).start();
    printed(&run(loglog_as(node.address(), &certs.client("orders")).arg("append")));
    let shows = |selector: &str, words: &str| {
        until(words, DEADLINE, || browser.text(selector).is_some_and(|it| it.contains(words)));
    };
    browser.open(&format!("https://{}/", node.admin()));
    shows("#verdict", "Sign in");
    browser.type_keys(&format!("guessed{ENTER}"));
    shows("#verdict", "are not known here");
    browser.type_keys(&(text(&certs.path("reports.token")) + ENTER));
    shows("#entries", "a line");
    assert_eq!(audited(&node, "showed the newest entries")[0]["who"], "reports");
    let kept =
        "return [document.cookie, localStorage.length, sessionStorage.length, location.search]";
    assert_eq!(browser.run(kept), serde_json::json!(["", 0, 0, ""]));
}
