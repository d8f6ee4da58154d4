//! The figures of one part: all rounds as JSON, and their medians as Markdown.

use std::fmt;

use loglog_bench_kit::quantiles::median;
use loglog_bench_many::stats::grouped;
use serde::Serialize;

use crate::parts::Part;

#[derive(Serialize)]
pub(crate) struct Table {
    part: Part,
    title: &'static str,
    rows: Vec<Row>,
}

#[derive(Serialize)]
pub(crate) struct Row {
    name: String,
    cells: Vec<Cell>,
}

#[derive(Serialize)]
struct Cell {
    name: String,
    rounds: Vec<f64>,
    #[serde(skip)]
    shows_range: bool,
}

impl Table {
    pub(crate) fn new(part: Part) -> Self {
        Self { part, title: part.title(), rows: Vec::new() }
    }

    pub(crate) fn row(&mut self, name: &str) -> &mut Row {
        let at = self.rows.iter().position(|row| row.name == name).unwrap_or(self.rows.len());
        if at == self.rows.len() {
            self.rows.push(Row { name: name.to_owned(), cells: Vec::new() });
        }
        &mut self.rows[at]
    }
}

impl Row {
    /// Adds one round's figure to a column.
    pub(crate) fn add(&mut self, column: &str, figure: f64) {
        self.push(column, figure, false);
    }

    /// The same for a column that also shows the least and the most.
    pub(crate) fn add_with_range(&mut self, column: &str, figure: f64) {
        self.push(column, figure, true);
    }

    /// Adds the figures of LogLog, of a Kafka that syncs, and of Kafka with its defaults.
    pub(crate) fn add_beside_kafka(&mut self, [ours, syncing, plain]: [f64; 3]) {
        self.add_with_range("Ratio", ours / syncing);
        self.add_with_range("Ratio to defaults", ours / plain);
        self.add("LogLog", ours);
        self.add("Kafka, syncing", syncing);
        self.add("Kafka's defaults", plain);
    }

    fn push(&mut self, name: &str, figure: f64, shows_range: bool) {
        match self.cells.iter_mut().find(|cell| cell.name == name) {
            Some(cell) => cell.rounds.push(figure),
            None => self.cells.push(Cell { name: name.into(), rounds: vec![figure], shows_range }),
        }
    }
}

impl Cell {
    fn text(&self) -> String {
        let all = || self.rounds.iter().copied();
        let [middle, least, most] = [median(all()), all().reduce(f64::min), all().reduce(f64::max)]
            .map(|figure| match figure.unwrap_or_default() {
                large if large >= 100.0 => grouped(large),
                small if small.abs() < 10.0 => format!("{small:.2}"),
                other => format!("{other:.1}"),
            });
        if self.shows_range { format!("{middle} ({least} to {most})") } else { middle }
    }
}

impl fmt::Display for Table {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Some(first) = self.rows.first() else { return Ok(()) };
        let columns: Vec<&str> = first.cells.iter().map(|cell| cell.name.as_str()).collect();
        writeln!(f, "## {}\n\n| | {} |", self.title, columns.join(" | "))?;
        writeln!(f, "| --- |{}", " --- |".repeat(columns.len()))?;
        for row in &self.rows {
            write!(f, "| {} |", row.name)?;
            for column in &columns {
                let cell = row.cells.iter().find(|cell| cell.name == *column);
                write!(f, " {} |", cell.map(Cell::text).unwrap_or_default())?;
            }
            writeln!(f)?;
        }
        Ok(())
    }
}
