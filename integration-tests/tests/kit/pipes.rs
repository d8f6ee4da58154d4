//! What the tests in `pipes` share.

use std::time::Duration;

pub(crate) const DEADLINE: Duration = Duration::from_secs(20);
