//! The check of answers against the admin endpoint's description finds a mismatch.

use loglog_integration_tests::RawClient;
use loglog_integration_tests::http::get_json;
use serde_json::{Value, json};

use crate::kit::admin::append;
use crate::kit::admin_description::Description;
use crate::kit::daemon;

#[test]
fn an_answer_that_is_not_as_described_is_found() {
    let dir = tempfile::tempdir().unwrap();
    let node = daemon(&dir).start();
    append(&mut RawClient::connect(node.address()), 1);
    let description = Description::of(node.admin());
    let schema = json!({"$ref": "#/components/schemas/Log"});
    let good = get_json(node.admin(), "/api/log");
    assert!(description.problems(&schema, &good).is_empty());
    let broken: [fn(&mut Value); 4] = [
        |it| it["more"] = json!(1),
        |it| it["start"] = json!("0"),
        |it| it["segments"][0]["sealed"] = Value::Null,
        |it| drop(it.as_object_mut().unwrap().remove("repairs")),
    ];
    for change in broken {
        let mut bad = good.clone();
        change(&mut bad);
        assert!(!description.problems(&schema, &bad).is_empty(), "{bad}");
    }
}
