//! `loglog names`: the writers and cursors that the log remembers until they are released.

use clap::Subcommand;
use loglog_cli_common::connect::{Endpoints, stop, stop_change};
use loglog_cli_common::exit::{Exit, Outcome, Stop};
use loglog_cli_common::moment;
use loglog_cli_common::output::Output;
use loglog_cli_common::table::{quoted, table};
use loglog_cli_common::tell;
use loglog_client::{Client, Cursor, Error, Holds, Name, Offset};
use loglog_proto::parts::service_of;
use loglog_proto::urls::shown_cursor;

use crate::append::receipt::is_receipt_of;
use crate::read::{From, explain};

#[derive(Subcommand)]
pub(crate) enum Names {
    /// Show all names, with the newest position of each writer and the offset of each cursor
    List {
        /// Print as JSON
        #[arg(long)]
        json: bool,
    },
    /// Set a cursor, from which `loglog tail --cursor` continues
    #[command(after_help = moment::HELP)]
    Set {
        /// The cursor's name
        name: String,
        /// Where its reader continues: the offset of an entry, `start`, `end`, -N for the last N
        /// entries, or a time, which may begin up to a minute early
        #[arg(allow_hyphen_values = true)]
        offset: From,
    },
    /// Delete a cursor or a writer's name. The log then no longer detects that writer's duplicates
    Release {
        /// The name of the cursor or writer
        name: String,
        /// Also delete a cursor that has a hold, such as a gateway's. The next trim may then destroy
        /// all topics or streams
        #[arg(long)]
        accept_loss: bool,
    },
}

/// A name as `list` shows it.
#[derive(serde::Serialize)]
struct Listed {
    #[serde(flatten)]
    name: Name,
    #[serde(skip_serializing_if = "Option::is_none")]
    hold: Option<Offset>,
}

impl Listed {
    fn new(name: Name, holds: &Holds) -> Self {
        Self { hold: holds.get(&name.name).map(|it| it.hold), name }
    }
}

pub(crate) async fn run(what: Names, at: &Endpoints) -> Outcome {
    let client = at.connect().await?;
    match what {
        Names::List { json } => {
            let names = client.names().await.map_err(|error| stop(&error))?;
            let mut output = Output::new();
            let holds = client.holds().await.map_err(|error| stop(&error))?;
            let listed = names.into_iter().map(|it| Listed::new(it, &holds));
            let mut names: Vec<_> = listed.collect();
            for Listed { name: it, .. } in &mut names {
                it.name = shown_cursor(&it.name).into();
            }
            if json {
                output.json(&names)?;
            } else {
                let start = client.ends().await.map_err(|error| stop(&error))?.start;
                output.bytes(for_people(&names, start.get()).as_bytes())?;
            }
            output.flush()
        }
        Names::Set { name, offset } => set(&client, &name, offset).await,
        Names::Release { name, accept_loss } => {
            let before = client.names().await;
            let listed = before.iter().flatten().find(|it| shown_cursor(&it.name) == name);
            let name = listed.map_or(name, |it| it.name.clone());
            if accept_loss {
                let released = client.release_hold_accepting_loss(&name).await;
                released.map_err(|error| stop_change(&error))?;
            }
            client.release(&name).await.map_err(|error| stop_change(&error))?;
            for receipt in before.iter().flatten().filter(|it| is_receipt_of(&name, &it.name)) {
                client.release(&receipt.name).await.map_err(|error| stop_change(&error))?;
            }
            if before.is_ok_and(|all| all.iter().all(|it| it.name != name)) {
                tell!("loglog: there is no name {name:?}: `loglog names list` shows all");
            }
            Ok(())
        }
    }
}

async fn set(client: &Client, name: &str, to: From) -> Outcome {
    if let Some(service) = service_of(name)
        && client.holds().await.map_err(|error| stop(&error))?.get(name).is_some()
    {
        return Err(Stop::failed(format!(
            "{name:?} marks the newest snapshot of the service {service:?}, and no replica would \
             follow it back: see `loglog services rebuild`"
        )));
    }
    let offset = position(client, to).await?;
    client.set_cursor(name, offset).await.map_err(|error| stop_change(&error))
}

/// Opens a cursor. `start` is looked up only if the name is new, since it may be trimmed by now.
pub(crate) async fn open(client: &Client, name: &str, start: Option<From>) -> Outcome<Cursor> {
    let Some(start) = start else { return client.cursor(name).await.map_err(|error| stop(&error)) };
    if client.find_cursor(name).await.map_err(|error| stop(&error))?.is_some() {
        // Only this tells the leader which entries the cursor's reader needs.
        return client.cursor(name).await.map_err(|error| stop(&error));
    }
    let start = position(client, start).await?;
    client.cursor_or(name, start).await.map_err(|error| stop_change(&error))
}

/// The offset for a cursor that is to stand at `place`.
async fn position(client: &Client, place: From) -> Outcome<Offset> {
    match place {
        From::At(offset) => check_entry_begins(client, offset).await.map(|()| offset),
        _ => place.find(client, client.ends().await.map_err(|error| stop(&error))?).await,
    }
}

/// Refuses only an offset that surely lies inside an entry. The leader judges all others.
async fn check_entry_begins(client: &Client, offset: Offset) -> Outcome {
    let behind = Offset::new(offset.get().saturating_add(1));
    match client.entries(offset..behind).next().await {
        Some(Err(error @ Error::NotAnEntry { .. })) => {
            if let inside @ Stop::Failure(Exit::NotFound, _) = explain(client, &error, None).await {
                return Err(inside);
            }
        }
        Some(Err(Error::Trimmed { start, .. })) => {
            tell!(
                "loglog: the log before offset {start} was trimmed: this reader needs an archive"
            );
        }
        _ => {}
    }
    Ok(())
}

fn for_people(names: &[Listed], start: u64) -> String {
    let heading = ["name", "kind", "position", "writer"];
    let mut rows = vec![heading.map(str::to_owned).to_vec()];
    for Listed { name: it, hold } in names {
        let kind = match (it.offset, hold) {
            (_, Some(hold)) => &format!("cursor, holds the log from {hold}"),
            (Some(offset), _) if offset < start => "cursor, has lost entries",
            (Some(_), _) => "cursor",
            (None, _) => "writer",
        };
        let position = it.offset.or(it.last).map_or("none".to_owned(), |it| it.to_string());
        let writer = it.writer.map_or("-".to_owned(), |writer| writer.to_string());
        rows.push(vec![quoted(&it.name), kind.to_owned(), position, writer]);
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
        let [writer, cursor] = [writer, cursor].map(|name| Listed { name, hold: None });
        assert_eq!(
            for_people(&[writer, cursor], 40),
            "name    kind    position  writer\norders  writer         7  -\n\
             mailer  cursor        40  -\n"
        );
    }

    #[test]
    fn different_names_look_different() {
        for (name, expected) in [
            ("café/1", "café/1"),
            ("mailer\r", r#""mailer\r""#),
            ("mailer ", r#""mailer ""#),
            ("mail\u{200b}er", r#""mail\u{200b}er""#),
            ("\"mailer\"", r#""\"mailer\"""#),
        ] {
            let name = Name { name: name.into(), ..Name::default() };
            let table = for_people(&[Listed { name, hold: None }], 0);
            assert!(table.contains(&format!("\n{expected}  ")), "{table}");
        }
    }
}
