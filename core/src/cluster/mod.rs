//! Who the members are: forming a cluster, changing its members, and authenticating peers.

pub mod formation;
pub mod membership;
pub mod peer_auth;
