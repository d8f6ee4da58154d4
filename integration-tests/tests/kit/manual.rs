//! Reads the manual's pages, and runs their examples.

use std::path::Path;
use std::process::Command;

use super::{LOGLOG, root};

/// The text of a file of the repository.
pub(crate) fn read(path: &str) -> String {
    std::fs::read_to_string(root().join(path)).unwrap_or_else(|error| panic!("{path}: {error}"))
}

/// The examples of a page in each release's manual and in today's. Editions with the same examples
/// count once.
pub(crate) fn editions(path: &str) -> Vec<String> {
    let releases = std::fs::read_dir(root().join("integration-tests/releases")).unwrap();
    let mut editions = vec![read(path)];
    for release in releases {
        let recorded = std::fs::read_to_string(release.unwrap().path().join("manual").join(path));
        if let Ok(page) = recorded
            && editions.iter().all(|it| blocks(it) != blocks(&page))
        {
            editions.push(page);
        }
    }
    editions
}

/// The language and the content of each code block.
pub(crate) fn blocks(page: &str) -> Vec<(&str, &str)> {
    let fenced = page.split("\n```").skip(1).step_by(2);
    fenced.map(|block| block.split_once('\n').unwrap_or((block, ""))).collect()
}

/// Whether `printed` is what a page shows, where `…` stands for any text.
pub(crate) fn is_shown(shown: &str, printed: &str) -> bool {
    let tidy = |text: &str| text.trim().lines().map(str::trim_end).collect::<Vec<_>>().join("\n");
    let (shown, printed) = (tidy(shown), tidy(printed));
    let parts: Vec<&str> = shown.split('…').collect();
    let [first, middle @ .., last] = parts.as_slice() else { return shown == printed };
    let Some(rest) = printed.strip_prefix(*first) else { return false };
    let rest = middle.iter().try_fold(rest, |rest, part| Some(rest.split_once(*part)?.1));
    rest.is_some_and(|rest| rest.ends_with(*last))
}

/// The commands of all `console` blocks, each with the output that is shown for it.
fn steps(page: &str) -> Vec<(String, String)> {
    let mut steps: Vec<(String, String)> = Vec::new();
    let sessions = blocks(page).into_iter().filter(|block| block.0 == "console");
    for line in sessions.flat_map(|block| block.1.lines()) {
        if let Some(command) = line.strip_prefix("$ ") {
            steps.push((command.to_owned(), String::new()));
        } else {
            let (command, shown) = steps.last_mut().expect("a session begins with a command");
            let text = if command.ends_with(['\\', '|']) { command } else { shown };
            text.extend(["\n", line]);
        }
    }
    steps
}

/// Runs the `console` blocks of a page in one shell, and compares what each command prints.
pub(crate) fn run_console(page: &str, dir: &Path, node: &str) {
    let steps = steps(&page.replace("127.0.0.1:19194", node));
    assert!(!steps.is_empty(), "the page has no session");
    // A record separator follows each output. `$?` stays that of the page's command.
    let mut script = "exec 2>&1; separate() { printf '\\036'; return $1; }\n".to_owned();
    script.extend(steps.iter().flat_map(|step| [step.0.as_str(), "\nseparate $?\n"]));
    let programs = Path::new(LOGLOG).parent().unwrap().display();
    let output = Command::new("timeout")
        .args(["300", "bash", "-c", &script])
        .current_dir(dir)
        .env_clear()
        .env("PATH", format!("{programs}:{}", std::env::var("PATH").unwrap()))
        .env("LOGLOG_ENDPOINTS", node)
        .output()
        .unwrap();
    let all = String::from_utf8_lossy(&output.stdout);
    let printed: Vec<&str> = all.split('\x1e').collect();
    for ((command, shown), printed) in steps.iter().zip(&printed) {
        assert!(is_shown(shown, printed), "$ {command}\n{printed}\nbut the page shows:{shown}");
    }
    assert_eq!(printed.len(), steps.len() + 1, "the session ended early:\n{all}");
}
