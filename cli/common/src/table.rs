//! Tables for people.

/// Columns are as wide as their widest cell. The first row is the heading.
pub fn table(rows: &[Vec<String>]) -> String {
    let columns = rows.iter().map(Vec::len).max().unwrap_or(0);
    let width = |column: usize| {
        rows.iter()
            .filter_map(|row| row.get(column))
            .map(|cell| cell.chars().count())
            .max()
            .unwrap_or(0)
    };
    // Columns of numbers are aligned to the right, also where a word stands for one.
    let is_right = |column: usize| {
        let cells = || rows.iter().skip(1).filter_map(|row| row.get(column));
        cells().any(|cell| is_number(cell))
            && cells()
                .all(|cell| is_number(cell) || !cell.starts_with(|c: char| c.is_ascii_digit()))
    };
    let layout: Vec<(usize, bool)> =
        (0..columns).map(|column| (width(column), is_right(column))).collect();
    let mut out = String::new();
    for row in rows {
        let mut line = String::new();
        for (cell, (width, is_right)) in row.iter().zip(&layout) {
            let cell = shown(cell);
            if *is_right {
                line.push_str(&format!("{cell:>width$}  "));
            } else {
                line.push_str(&format!("{cell:<width$}  "));
            }
        }
        out.push_str(line.trim_end());
        out.push('\n');
    }
    out
}

/// A number, perhaps with a unit, and neither an address nor an id in hex.
fn is_number(cell: &str) -> bool {
    let number = cell.split(' ').next().unwrap_or_default();
    !number.is_empty() && number.chars().all(|c| c.is_ascii_digit() || ",.%".contains(c))
}

/// Names and values, one pair on each line.
pub fn facts(facts: &[(&str, String)]) -> String {
    let width = facts.iter().map(|(name, _)| name.chars().count()).max().unwrap_or(0);
    facts
        .iter()
        .map(|(name, value)| {
            format!("{name:<width$}  {}", shown(value)).trim_end().to_owned() + "\n"
        })
        .collect()
}

/// Removes control characters, which could move the cursor or change colours.
fn shown(text: &str) -> String {
    text.chars().filter(|c| !c.is_control()).collect()
}

/// A name in quotes and with escapes, if it has blanks or characters that cannot be seen.
pub fn quoted(name: &str) -> String {
    let quoted = format!("{name:?}");
    let is_plain = quoted.len() == name.len() + 2 && !name.contains(' ') && !name.is_empty();
    if is_plain { name.to_owned() } else { quoted }
}

/// A number of things: `1 segment`, `2,000 segments`.
pub fn counted(number: u64, one: &str, many: &str) -> String {
    format!("{} {}", grouped(number), if number == 1 { one } else { many })
}

/// A number with separators: `1,234,567`.
pub fn grouped(number: u64) -> String {
    let digits = number.to_string();
    let mut out = String::with_capacity(digits.len() * 4 / 3);
    for (at, digit) in digits.chars().enumerate() {
        if at > 0 && (digits.len() - at).is_multiple_of(3) {
            out.push(',');
        }
        out.push(digit);
    }
    out
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn columns_line_up() {
        let row = |a: &str, b: &str| vec![a.to_owned(), b.to_owned()];
        assert_eq!(
            table(&[row("name", "n"), row("x", "100"), row("yy", "7")]),
            "name    n\nx     100\nyy      7\n"
        );
        let ids = [row("id", "left"), row("39f", "0 B"), row("e1", "none known")];
        assert_eq!(table(&ids), "id         left\n39f         0 B\ne1   none known\n");
        assert_eq!(table(&[]), "");
        assert_eq!(facts(&[("a", "1".into()), ("long", "2".into())]), "a     1\nlong  2\n");
    }

    #[test]
    fn thousands_stand_apart() {
        for (number, text) in [(0, "0"), (999, "999"), (1000, "1,000"), (1_234_567, "1,234,567")] {
            assert_eq!(grouped(number), text);
        }
    }
}
