//! What the tests in `admin_description` share.

use std::collections::BTreeSet;

use jsonschema::Validator;
use loglog_integration_tests::http::{Reply, get_json};
use serde_json::Value;

/// The description, and what was checked against it.
pub(crate) struct Description {
    pub(crate) text: Value,
    pub(crate) seen: BTreeSet<(String, String)>,
}

impl Description {
    pub(crate) fn of(admin: &str) -> Self {
        Self { text: get_json(admin, "/api/openapi.json"), seen: BTreeSet::new() }
    }

    /// The operation's description of this answer is there, and the answer is like that.
    pub(crate) fn check(&mut self, method: &str, path: &str, reply: &Reply) {
        let responses = &self.text["paths"][path][method]["responses"];
        let described = &responses[reply.status.to_string()];
        assert!(
            described.is_object(),
            "{method} {path}: {} is not described: {}",
            reply.status,
            reply.body
        );
        let kind = reply.header("content-type");
        match described["content"].as_object() {
            None => assert_eq!(reply.body, "", "{method} {path}: no content is described"),
            Some(content) => {
                let (described, media) = content.iter().next().unwrap();
                assert!(
                    kind == described || kind == format!("{described}; charset=utf-8"),
                    "{method} {path}: {kind}"
                );
                if described == "application/json" {
                    self.matches(&media["schema"], &reply.json(), &format!("{method} {path}"));
                }
            }
        }
        self.seen.insert((method.to_owned(), path.to_owned()));
    }

    pub(crate) fn matches(&self, schema: &Value, answer: &Value, what: &str) {
        let problems = self.problems(schema, answer);
        assert!(problems.is_empty(), "{what}: {}\nin {answer:#}", problems.join("\n"));
    }

    pub(crate) fn problems(&self, schema: &Value, answer: &Value) -> Vec<String> {
        let mut whole = schema.clone();
        whole["components"] = self.text["components"].clone();
        let validator: Validator =
            jsonschema::draft202012::new(&whole).expect("a schema that can be used");
        let errors = validator.iter_errors(answer);
        errors.map(|error| format!("{error} at {}", error.instance_path())).collect()
    }
}
