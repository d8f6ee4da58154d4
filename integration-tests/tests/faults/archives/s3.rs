//! An archive in a real S3 server, and the loss of all nodes.

use crate::kit::archives::s3::lose_all_nodes_and_restore;

#[test]
fn s44_all_nodes_are_lost_and_the_archive_of_dying_archivers_restores_the_log() {
    lose_all_nodes_and_restore();
}
