//! One connection to a peer port, by a program that is no node.

use loglog_integration_tests::cluster::CLUSTER;
use loglog_proto::Index;
use loglog_proto::error::Code;
use loglog_proto::peer::{PeerHello, PeerMessage};
use loglog_proto::versions::LEVELS;

use crate::kit::cluster::start;
use crate::kit::stranger::{Stranger, raft_id};

#[test]
fn hellos_in_the_name_of_a_member_that_hangs_take_no_place_from_other_members() {
    let cluster = start();
    let [own, hung, other] = [1, 2, 3].map(|id| raft_id(&cluster, id));
    cluster.freeze(hung.node().get());
    let say_hello_as = |from| {
        let mut stranger = Stranger::at(&cluster, 1);
        stranger.say(&PeerMessage::Hello(PeerHello {
            levels: LEVELS,
            cluster: CLUSTER.parse().unwrap(),
            from,
            to: own,
            membership: Index::ZERO,
            life: 1,
            secret: 7,
            address: String::new(),
            admin_address: String::new(),
            receipts: Vec::new(),
            free_min: None,
            settings: Vec::new(),
        }));
        stranger
    };
    // Node 1 asks the hung one about each, and waits for an answer for two seconds.
    let waiting: Vec<Stranger> = (0..40).map(|_| say_hello_as(hung)).collect();
    for _ in 0..10 {
        assert_eq!(say_hello_as(other).refusal().code, Code::Forbidden, "node 3 was asked");
    }
    drop(waiting);
    cluster.thaw(hung.node().get());
}
