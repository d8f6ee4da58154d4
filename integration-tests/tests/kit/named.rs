//! What the tests in `named` share.

use std::time::Duration;

pub(crate) const DEADLINE: Duration = Duration::from_secs(60);
