//! Troubles: the items of the list that health is. Source: docs/operations/troubleshooting.md.

use std::fmt::{self, Display};

use serde::{Deserialize, Serialize};

use crate::response::Severity;

/// One thing that needs attention. Everybody who may ask for status may read it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct Trouble {
    /// Names the kind of trouble, such as `disk_full`. It stays the same in later releases.
    pub code: String,
    pub severity: Severity,
    /// What has the trouble, such as `node 2` or `topic 'orders'`.
    #[serde(default)]
    pub subject: String,
    /// What is wrong, for people.
    pub problem: String,
    /// What to do, for people.
    #[serde(default)]
    pub cure: String,
}

impl Trouble {
    /// Something is refused or lost, or will be unless somebody acts.
    pub fn error(
        code: &str,
        subject: impl Display,
        problem: impl Display,
        cure: impl Display,
    ) -> Self {
        Self {
            code: code.to_owned(),
            severity: Severity::Error,
            subject: subject.to_string(),
            problem: problem.to_string(),
            cure: cure.to_string(),
        }
    }

    /// Everything still works, or soon will by itself.
    pub fn warning(
        code: &str,
        subject: impl Display,
        problem: impl Display,
        cure: impl Display,
    ) -> Self {
        Self { severity: Severity::Warning, ..Self::error(code, subject, problem, cure) }
    }

    /// All of `troubles` in one text, for readers that know no list. `None` if there is none.
    #[must_use]
    pub fn sentence(troubles: &[Self]) -> Option<String> {
        let each: Vec<_> = troubles.iter().map(Self::to_string).collect();
        (!each.is_empty()).then(|| each.join(". Also, "))
    }
}

/// The problem and its cure.
impl Display for Trouble {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.problem)?;
        if self.cure.is_empty() { Ok(()) } else { write!(f, ": {}", self.cure) }
    }
}
