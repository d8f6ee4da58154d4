//! `loglog top`: a live view of a cluster and its actors.
//!
//! ```text
//!     node's admin endpoint ──a sample a second──► View ──lines──► Screen
//! ```
//!
//! A node that answers late, or not at all, does not delay the others.

mod frame;
mod sample;
mod screen;
mod spark;
mod view;

use std::io::IsTerminal;
use std::time::Duration;

use serde_json::json;
use tokio::signal::unix::{SignalKind, signal};
use tokio::sync::mpsc;
use tokio::time::{MissedTickBehavior, interval, sleep};

use loglog_cli_common::admin::AdminAt;
use loglog_cli_common::connect::Endpoints;
use loglog_cli_common::exit::{Exit, Outcome, Stop};
use loglog_cli_common::notices::wait_for_log;
use loglog_cli_common::output::Output;
use loglog_cli_common::signals;
use sample::Sample;
use screen::{Key, Screen};
use view::View;

/// Time between two samples of a node.
const INTERVAL: Duration = Duration::from_secs(1);

#[derive(clap::Args)]
pub struct Args {
    #[command(flatten)]
    admin: AdminAt,

    /// Print the screen once and exit. This is the default if standard output is not a terminal
    #[arg(long)]
    once: bool,

    /// Print one sample of each node as JSON and exit
    #[arg(long)]
    json: bool,
}

pub async fn run(args: Args, at: &Endpoints) -> Outcome {
    let is_live = !args.json && !args.once && std::io::stdout().is_terminal();
    let admins = match args.admin.all(at).await {
        Err(Stop::Failure(Exit::Unavailable, _)) if is_live => {
            signals::listen();
            let Some(_) = wait_for_log(async || at.connect().await).await? else { return Ok(()) };
            args.admin.all(at).await?
        }
        found => found?,
    };
    if args.json {
        return print_json(&admins).await;
    }
    if is_live { watch(admins).await } else { print_once(&admins).await }
}

/// Asks all nodes at the same time.
async fn ask_all(admins: &[String]) -> Vec<Result<Sample, String>> {
    futures_util::future::join_all(admins.iter().map(|admin| sample::ask(admin.clone()))).await
}

async fn print_json(admins: &[String]) -> Outcome {
    let answers = ask_all(admins).await;
    let nodes: Vec<_> = admins
        .iter()
        .zip(&answers)
        .map(|(admin, answer)| match answer {
            Ok(sample) => json!({ "admin": admin, "answers": sample.raw, "error": null }),
            Err(error) => json!({ "admin": admin, "answers": null, "error": error }),
        })
        .collect();
    let mut output = Output::new();
    output.json(&json!({ "nodes": nodes }))?;
    output.flush()?;
    some_answer(&answers)
}

/// Takes two samples, which rates need.
async fn print_once(admins: &[String]) -> Outcome {
    let mut view = View::new(admins);
    let first = ask_all(admins).await;
    some_answer(&first)?;
    for (at, answer) in first.into_iter().enumerate() {
        view.take(at, answer);
    }
    sleep(INTERVAL).await;
    for (at, answer) in ask_all(admins).await.into_iter().enumerate() {
        view.take(at, answer);
    }
    let mut output = Output::new();
    for line in frame::draw(&view, None) {
        output.line(line.plain().trim_end())?;
    }
    output.flush()
}

/// Fails if no node answers.
fn some_answer(answers: &[Result<Sample, String>]) -> Outcome {
    match answers.iter().find_map(|answer| answer.as_ref().err()) {
        Some(error) if answers.iter().all(Result::is_err) => {
            Err(Stop::new(Exit::Unavailable, error.clone()))
        }
        _ => Ok(()),
    }
}

async fn watch(admins: Vec<String>) -> Outcome {
    let mut view = View::new(&admins);
    let (tell, mut told) = mpsc::channel(admins.len() * 2);
    for (at, admin) in admins.into_iter().enumerate() {
        let tell = tell.clone();
        tokio::spawn(async move {
            let mut ticks = interval(INTERVAL);
            ticks.set_missed_tick_behavior(MissedTickBehavior::Delay);
            loop {
                ticks.tick().await;
                if tell.send((at, sample::ask(admin.clone()).await)).await.is_err() {
                    break;
                }
            }
        });
    }
    let cannot = |error: std::io::Error| Stop::failed(format!("cannot watch for signals: {error}"));
    let mut resized = signal(SignalKind::window_change()).map_err(cannot)?;
    signals::listen();
    let mut redraw = interval(INTERVAL);
    let mut screen = Screen::enter()?;
    let mut keys = screen::keys();
    loop {
        tokio::select! {
            Some((at, answer)) = told.recv() => {
                view.take(at, answer);
                // Answers that arrive at about the same time are drawn together.
                while let Ok((at, answer)) = told.try_recv() {
                    view.take(at, answer);
                }
            }
            Some(key) = keys.recv() => match key {
                Key::Quit => break,
                Key::Next => view.next(),
                Key::Previous => view.previous(),
                Key::Other => continue,
            },
            _ = resized.recv() => {}
            _ = redraw.tick() => {}
            () = signals::asked() => break,
        }
        let size = screen.size();
        screen.show(&frame::draw(&view, Some(size)), size)?;
    }
    Ok(())
}
