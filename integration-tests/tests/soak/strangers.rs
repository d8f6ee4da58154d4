//! False members cause no election.

use crate::kit::strangers::{pretend_to_be_members, run_a_copy_of_a_member};

#[test]
fn s22_pretenders_disturb_no_leader() {
    assert_eq!(pretend_to_be_members(), 0, "no leader was disturbed");
}

#[test]
fn s22_a_copy_of_a_members_directory_disturbs_no_leader() {
    assert_eq!(run_a_copy_of_a_member(), 0, "it disturbs nobody");
}
