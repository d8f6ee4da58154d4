//! `loglog streams`: lists and deletes the streams of the HTTP gateway.

use loglog::units::about_bytes;
use loglog_cli_common::connect::Endpoints;
use loglog_cli_common::exit::Outcome;
use loglog_cli_common::output::after_change;
use loglog_cli_common::table::{grouped, table};
use loglog_client::PartKind;
use serde_json::Value;

use super::{Asking, Consent, Gateway, Query, WAIT, cell, number, rows};

#[derive(clap::Args)]
pub(crate) struct Args {
    #[command(flatten)]
    asking: Asking,
    #[command(subcommand)]
    what: What,
}

#[derive(clap::Subcommand)]
enum What {
    /// List the streams with their sizes. Names are escaped as in their URLs
    List {
        /// Only those whose names begin so
        prefix: Option<String>,
    },
    /// Delete a stream with all its messages. It says how much, and asks first
    Delete {
        /// What follows /v1/stream/ in its URL
        name: String,
        #[command(flatten)]
        consent: Consent,
    },
    /// Erase deleted records and streams from the nodes now, but no entry of another program
    Clean(super::clean::Args),
}

pub(crate) async fn run(args: Args, at: &Endpoints) -> Outcome {
    let gateway = args.asking.find(PartKind::Streams, at).await?;
    match args.what {
        What::Clean(clean) => super::clean::run(clean, &gateway, PartKind::Streams, at).await,
        What::List { prefix } => gateway.print(&all(&gateway, prefix).await?, list),
        What::Delete { name, consent } => {
            let stream = gateway.get("/stream", &Query::named(&name)).await?;
            let (name, size) = (cell(&stream["name"]), about_bytes(number(&stream["bytes"])));
            consent.obtain(format_args!("this deletes stream {name}, which has {size}"))?;
            let path = format!("/v1/stream/{}", stream["name"].as_str().unwrap_or_default());
            gateway.at.ask("DELETE", &path, WAIT).await?;
            after_change(gateway.print(&stream, |_| format!("deleted {name}")))
        }
    }
}

async fn all(gateway: &Gateway, prefix: Option<String>) -> Outcome<Value> {
    let mut all = Vec::<Value>::new();
    loop {
        let after = all.last().and_then(|it| it["name"].as_str());
        let query = Query::default().with("prefix", &prefix).with("after", after);
        match gateway.get("/streams", &query).await? {
            Value::Array(page) if !page.is_empty() => all.extend(page),
            _ => return Ok(all.into()),
        }
    }
}

fn list(streams: &Value) -> String {
    let heading =
        ["stream", "bytes", "type", "state", "fork of", "held bytes"].map(String::from).to_vec();
    let row = |it: &Value| {
        let state = if it["is_closed"] == true { "closed" } else { "open" };
        let state = if it["has_lost_data"] == true { "has lost data" } else { state };
        vec![
            cell(&it["name"]),
            grouped(number(&it["bytes"])),
            cell(&it["content_type"]),
            state.into(),
            cell(&it["forked_from"]),
            grouped(number(&it["held_bytes"])),
        ]
    };
    let mut all: Vec<_> = [heading].into_iter().chain(rows(streams).map(row)).collect();
    if !rows(streams).any(|it| it["forked_from"].is_string() || number(&it["held_bytes"]) > 0) {
        all.iter_mut().for_each(|row| row.truncate(4));
    }
    table(&all)
}
