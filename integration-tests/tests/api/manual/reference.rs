//! A generated page: an introduction that is written by hand, a marker, and what a test generates.

use crate::kit::manual::read;
use crate::kit::root;

const COMMAND: &str = "LOGLOG_WRITE_DOCS=1 cargo test --workspace --test api manual";
const COLUMNS: usize = 100;

/// The generated part of a page, in Markdown.
#[derive(Default)]
pub(super) struct Reference(String);

impl Reference {
    pub(super) fn heading(&mut self, level: usize, title: &str) {
        self.0 += &format!("\n{} {title}\n", "#".repeat(level));
    }

    pub(super) fn paragraph(&mut self, text: &str) {
        let mut column = COLUMNS;
        for word in markdown(text).split(' ') {
            let length = word.chars().count();
            let fits = column + length < COLUMNS;
            column = if fits { column + 1 + length } else { length };
            self.0.extend([if fits { " " } else { "\n" }, word]);
        }
        self.0.push('\n');
    }

    pub(super) fn code(&mut self, language: &str, code: &str) {
        self.0 += &format!("\n```{language}\n{code}\n```\n");
    }

    pub(super) fn table(&mut self, columns: &[&str]) {
        self.0.push('\n');
        self.row(columns);
        self.row(&vec!["---"; columns.len()]);
    }

    pub(super) fn row(&mut self, cells: &[&str]) {
        let cells: Vec<String> = cells.iter().map(|it| markdown(it).replace('|', "\\|")).collect();
        self.0 += &format!("| {} |\n", cells.join(" | "));
    }

    /// Fails if the page differs. With `LOGLOG_WRITE_DOCS=1` it rewrites the page instead.
    pub(super) fn check(self, path: &str) {
        let marker = format!("<!-- The rest is generated: {COMMAND} -->\n");
        let page = read(path);
        let (introduction, old) = page.split_once(&marker).expect("the page has the marker");
        if old == self.0 {
            return;
        }
        let may_write = std::env::var("LOGLOG_WRITE_DOCS").is_ok_and(|value| value == "1");
        let difference = old.lines().zip(self.0.lines()).find(|(old, new)| old != new);
        assert!(may_write, "{path} is stale: run `{COMMAND}`\n{difference:#?}");
        std::fs::write(root().join(path), format!("{introduction}{marker}{}", self.0)).unwrap();
    }
}

/// The text on one line, with links to the pages that it names.
fn markdown(text: &str) -> String {
    let linked = |word: &str| {
        let path = word.trim_matches(['(', ')', '.', ',', ':']);
        match path.strip_prefix("docs/") {
            Some(page) => word.replace(path, &format!("[{page}](../{page})")),
            None => word.to_owned(),
        }
    };
    text.split_whitespace().map(linked).collect::<Vec<_>>().join(" ")
}
