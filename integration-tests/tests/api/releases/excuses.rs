//! Where a later release contradicts an earlier one, so that no build can agree with both.
//!
//! Nothing else belongs here. If today's build differs from a release in another way, mend it.

use super::Release;

/// A fact of a release that no longer holds.
struct Excuse {
    release: &'static str,
    /// The beginning of the name of the step, command or file in which it was observed.
    within: &'static str,
    fact: &'static str,
}

const fn first(within: &'static str, fact: &'static str) -> Excuse {
    Excuse { release: "4857736", within, fact }
}

const EXCUSES: &[Excuse] = &[
    // Terms have 64 bits since a7ca1932, and members come with a level. The old bytes are read, and
    // never written.
    first("layout", "segment header"),
    first("layout", "control entry"),
    // JSON numbers cannot hold such terms, so they are text.
    first("loglog inspect", "json .term"),
    first("loglog inspect", "json .previous_term"),
    first("loglog verify", "json .directories[].term"),
    // Since a7ca1932 the nodes at --endpoints are asked for it. The old default still applies if
    // --endpoints has its default, too.
    first("loglog actors", "default of --admin"),
    first("loglog top", "default of --admin"),
    // The old default also silenced two libraries that the node no longer has.
    first("defaults", "log.level"),
];

pub(super) fn is_excused(release: &Release, within: &str, fact: &str) -> bool {
    EXCUSES
        .iter()
        .any(|it| it.release == release.name && within.starts_with(it.within) && it.fact == fact)
}

/// What a user of this release must add to a command line.
pub(super) fn more_arguments(release: &Release, line: &[&str]) -> &'static [&'static str] {
    // Since a7ca1932 a joining node believes only the members that it is told.
    if release.name == "4857736" && line.contains(&"cluster.join=true") {
        return &[
            "--set",
            "cluster.nodes=[{ id = 1, peer = \"{peer1}\", client = \"{client1}\" }, \
             { id = 2, peer = \"{peer2}\", client = \"{client2}\" }, \
             { id = 3, peer = \"{peer3}\", client = \"{client3}\" }]",
        ];
    }
    &[]
}
