//! `loglog names`: the writers and cursors that the log remembers until they are released.

use clap::Subcommand;
use loglog_cli_common::connect::{Endpoints, stop, stop_change};
use loglog_cli_common::exit::Outcome;
use loglog_cli_common::output::Output;
use loglog_cli_common::table::table;
use loglog_client::{Name, Offset};

#[derive(Subcommand)]
pub(crate) enum Names {
    /// Show all names, with the newest position of each writer and the offset of each cursor
    List {
        /// Print as JSON
        #[arg(long)]
        json: bool,
    },
    /// Set a cursor, from which `loglog tail --cursor` goes on
    Set {
        name: String,
        /// Where its reader is to go on
        offset: u64,
    },
    /// Forget a name. What is appended under it from then on may double what is there
    Release { name: String },
}

pub(crate) async fn run(what: Names, at: &Endpoints) -> Outcome {
    let client = at.connect().await?;
    match what {
        Names::List { json } => {
            let names = client.names().await.map_err(|error| stop(&error))?;
            let mut output = Output::new();
            if json {
                output.json(&names)?;
            } else {
                output.bytes(for_people(&names).as_bytes())?;
            }
            output.flush()
        }
        Names::Set { name, offset } => {
            let set = client.set_cursor(&name, Offset::new(offset)).await;
            set.map_err(|error| stop_change(&error))
        }
        Names::Release { name } => client.release(&name).await.map_err(|error| stop_change(&error)),
    }
}

fn for_people(names: &[Name]) -> String {
    let heading = ["name", "kind", "position", "writer"];
    let mut rows = vec![heading.map(str::to_owned).to_vec()];
    for it in names {
        let kind = if it.offset.is_some() { "cursor" } else { "writer" };
        let position = it.offset.or(it.last).map_or("none".to_owned(), |it| it.to_string());
        let writer = it.writer.map_or("-".to_owned(), |writer| writer.to_string());
        rows.push(vec![it.name.clone(), kind.to_owned(), position, writer]);
    }
    table(&rows)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_are_a_table() {
        let writer = Name { name: "orders".into(), last: Some(7), ..Name::default() };
        let cursor = Name { name: "mailer".into(), offset: Some(40), ..Name::default() };
        assert_eq!(
            for_people(&[writer, cursor]),
            "name    kind    position  writer\norders  writer         7  -\n\
             mailer  cursor        40  -\n"
        );
    }
}
