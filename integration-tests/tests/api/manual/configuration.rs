//! Generates the reference of keys from the comments in `configs/default.toml`.

use super::reference::Reference;
use crate::kit::manual::read;

#[test]
fn the_page_is_current() {
    let file = read("configs/default.toml");
    let (mut page, mut section, mut comment) = (Reference::default(), "", Vec::new());
    for line in file.lines().skip_while(|line| !line.starts_with('[')) {
        if let Some(example) = line.strip_prefix("#   ") {
            comment.push(format!("`{example}`."));
        } else if let Some(text) = line.strip_prefix('#') {
            comment.push(text.to_owned());
        } else if let Some((key, default)) = line.split_once(" = ") {
            assert!(!comment.is_empty(), "{section}.{key} has no comment");
            let variable = format!("LOGLOGD_{section}__{key}").to_uppercase();
            page.heading(3, &format!("{section}.{key}"));
            page.paragraph(&format!("Default: `{default}`. Variable: `{variable}`."));
            page.paragraph(&comment.join(" "));
            comment.clear();
        } else if line.starts_with('[') {
            section = line.trim_matches(['[', ']']);
            page.heading(2, section);
        }
    }
    page.check("docs/reference/configuration.md");
}
