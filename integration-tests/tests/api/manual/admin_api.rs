//! Generates the reference of admin routes from the OpenAPI description that nodes serve.

use std::collections::BTreeMap;

use serde_json::Value;

use super::reference::Reference;
use crate::kit::manual::read;

/// The members of an object, sorted by name whichever features serde_json has.
fn members(object: &Value) -> BTreeMap<&String, &Value> {
    object.as_object().into_iter().flatten().collect()
}

fn description(of: &Value) -> &str {
    of["description"].as_str().unwrap_or_default()
}

fn type_of(schema: &Value) -> String {
    let either = |all: &[Value], name: fn(&Value) -> String| {
        all.iter().map(name).collect::<Vec<_>>().join(" or ")
    };
    if let Some(path) = schema["$ref"].as_str() {
        let name = path.rsplit('/').next().unwrap();
        format!("[{name}](#{})", name.to_lowercase())
    } else if let Some(values) = schema["enum"].as_array() {
        either(values, |value| format!("`{value}`"))
    } else if let Some(schemas) = schema["oneOf"].as_array().or(schema["anyOf"].as_array()) {
        either(schemas, type_of)
    } else if let Some(names) = schema["type"].as_array() {
        either(names, |name| name.as_str().unwrap().to_owned())
    } else if let Some(item) = schema.get("items") {
        format!("array of {}", type_of(item))
    } else {
        schema["type"].as_str().unwrap_or_default().to_owned()
    }
}

fn body_of(message: &Value) -> String {
    type_of(&message["content"]["application/json"]["schema"])
}

fn add_route(page: &mut Reference, route: &Value) {
    page.paragraph(&format!("{}.", route["summary"].as_str().unwrap()));
    for parameter in route["parameters"].as_array().into_iter().flatten() {
        if parameter["in"] == "query" {
            let name = parameter["name"].as_str().unwrap();
            page.paragraph(&format!("Query parameter `{name}`: {}", description(parameter)));
        }
    }
    if let Some(request) = route.get("requestBody") {
        page.paragraph(&format!("Request body: {}.", body_of(request)));
    }
    page.table(&["Status", "JSON body", "Meaning"]);
    for (status, response) in members(&route["responses"]) {
        page.row(&[status, &body_of(response), description(response)]);
    }
}

fn add_fields(page: &mut Reference, prefix: &str, schema: &Value) {
    for (name, field) in members(&schema["properties"]) {
        page.row(&[&format!("`{prefix}{name}`"), &type_of(field), description(field)]);
        add_fields(page, &format!("{prefix}{name}."), field);
        add_fields(page, &format!("{prefix}{name}[]."), &field["items"]);
    }
}

#[test]
fn the_page_is_current() {
    let api: Value = serde_json::from_str(&read("actors/src/admin/openapi.json")).unwrap();
    let mut page = Reference::default();
    page.heading(2, "Routes");
    for (path, methods) in members(&api["paths"]) {
        for (method, route) in members(methods) {
            page.heading(3, &format!("{} {path}", method.to_uppercase()));
            add_route(&mut page, route);
        }
    }
    page.heading(2, "JSON objects");
    for (name, schema) in members(&api["components"]["schemas"]) {
        page.heading(3, name);
        page.table(&["Field", "Type", "Meaning"]);
        add_fields(&mut page, "", schema);
    }
    page.check("docs/reference/admin-api.md");
}
