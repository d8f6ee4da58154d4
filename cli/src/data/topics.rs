//! `loglog topics`: lists, describes, creates, changes and deletes Kafka's topics.

use loglog::units::about_bytes;
use loglog_cli_common::connect::Endpoints;
use loglog_cli_common::exit::Outcome;
use loglog_cli_common::output::after_change;
use loglog_cli_common::table::{counted, facts, grouped, table};
use loglog_client::PartKind;
use serde_json::Value;

use super::{Asking, Consent, Query, cell, fields, number, pairs, rows};

#[derive(clap::Args)]
pub(crate) struct Args {
    #[command(flatten)]
    asking: Asking,
    #[command(subcommand)]
    what: What,
}

#[derive(clap::Subcommand)]
enum What {
    /// List the topics with their sizes and settings
    List,
    /// Show a topic's partitions and settings
    Describe {
        /// The topic
        name: String,
    },
    /// Create a topic
    Create(Wanted),
    /// Change a topic's settings, or give it more partitions. It asks first if records may go earlier
    Set {
        #[command(flatten)]
        wanted: Wanted,
        #[command(flatten)]
        consent: Consent,
    },
    /// Delete a topic with all its records. It says how many, and asks first
    Delete {
        /// The topic
        name: String,
        #[command(flatten)]
        consent: Consent,
    },
}

#[derive(clap::Args)]
struct Wanted {
    /// The topic
    name: String,

    /// Under Kafka's names, such as retention.ms=86400000. With no value, a setting gets its default
    #[arg(value_name = "SETTING=VALUE")]
    settings: Vec<String>,

    /// The number of its partitions
    #[arg(long, value_name = "NUMBER")]
    partitions: Option<u32>,
}

impl Wanted {
    fn query(&self) -> Query {
        Query::named(&self.name).with("set", &self.settings).with("partitions", self.partitions)
    }
}

pub(crate) async fn run(args: Args, at: &Endpoints) -> Outcome {
    let gateway = args.asking.find(PartKind::Kafka, at).await?;
    match args.what {
        What::List => gateway.print(&gateway.get("/topics", &Query::default()).await?, list),
        What::Describe { name } => {
            gateway.print(&gateway.get("/topic", &Query::named(&name)).await?, describe)
        }
        What::Create(wanted) => after_change(
            gateway.print(&gateway.post("/topics/create", &wanted.query()).await?, describe),
        ),
        What::Set { wanted, consent } => {
            let topic = gateway.post("/topics/set", &wanted.query().dry_run()).await?;
            if topic["shortens"] == true {
                consent
                    .obtain(format_args!("this may delete at once up to {}", content(&topic)))?;
            }
            after_change(
                gateway.print(&gateway.post("/topics/set", &wanted.query()).await?, describe),
            )
        }
        What::Delete { name, consent } => {
            let query = Query::named(&name);
            let topic = gateway.post("/topics/delete", &query.dry_run()).await?;
            consent.obtain(format_args!("this deletes {}", content(&topic)))?;
            let told = |it: &Value| format!("deleted {name} at offset {} of the log", it["offset"]);
            after_change(gateway.print(&gateway.post("/topics/delete", &query).await?, told))
        }
    }
}

fn content(topic: &Value) -> String {
    let records = counted(number(&topic["offsets"]), "record", "records");
    format!(
        "{records} ({}) of topic {}",
        about_bytes(number(&topic["bytes"])),
        cell(&topic["name"])
    )
}

fn settings(topic: &Value) -> String {
    let each = pairs(&topic["settings"]).map(|(name, value)| format!("{name}={}", cell(value)));
    each.collect::<Vec<_>>().join(" ")
}

/// The table for a gateway's list of topics.
#[must_use]
pub fn list(topics: &Value) -> String {
    let heading = ["topic", "partitions", "offsets", "bytes", "log from", "settings"];
    let row = |topic: &Value| {
        let [offsets, bytes] = ["offsets", "bytes"].map(|it| grouped(number(&topic[it])));
        let [name, partitions, oldest] =
            ["name", "partitions", "oldest_log_offset"].map(|it| cell(&topic[it]));
        vec![name, partitions, offsets, bytes, oldest, settings(topic)]
    };
    let all = [heading.map(String::from).to_vec()].into_iter().chain(rows(topics).map(row));
    table(&all.collect::<Vec<_>>())
}

fn describe(topic: &Value) -> String {
    let set = Some(settings(topic)).filter(|it| !it.is_empty());
    let about = facts(&[
        ("topic", cell(&topic["name"])),
        ("size", about_bytes(number(&topic["bytes"]))),
        ("settings", set.unwrap_or_else(|| "all defaults".to_owned())),
    ]);
    format!("{about}\n{}", fields(&topic["ranges"], &["partition", "start", "end"]))
}
