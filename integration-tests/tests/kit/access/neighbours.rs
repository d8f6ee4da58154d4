//! What the tests in `access::neighbours` share.

pub(crate) const RIGHTS: &str = "[orders]\nmay = ['append', 'read']\nnames = ['rows', 'jobs/']\n\
    [mallory]\nmay = ['append', 'read']";
