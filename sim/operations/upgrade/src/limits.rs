//! The differences between versions of Kafka that Trial does not model.
//!
//! A scenario cannot set `cordoned.log.dirs`; a client can, with no effect. `UnregisterController` is not offered.
//! Brokers check their identity for real clients (KIP-1242), but Trial's own clients do not ask for that.

use trial_node::KafkaVersion::{self, *};

/// Holds for every upgrade.
pub(super) const ALWAYS: [&str; 3] = [
    "The upgrade itself: each run starts a new cluster, and its clients have the brokers' version.",
    "Changes in speed, and bugs and fixes other than those of `trial list --kafka-bugs`.",
    "The known bugs that no simulated run can meet. docs/found-in-kafka.md has them, with their versions.",
];

/// Changes, each with the version that brought it.
const CHANGES: [(KafkaVersion, &str); 9] = [
    (
        V4_0,
        "3.9: ZooKeeper, and the old group coordinator. Trial runs the new one, with the classic protocol only.",
    ),
    (
        V4_0,
        "3.9: old clients, which 4.0 refuses (KIP-896). Run yours against `trial serve --kafka 3.9`, which names them.",
    ),
    (V4_0, "3.9: elections without a pre-vote (KIP-996), and clients that never bootstrap again (KIP-899)."),
    (V4_1, "4.1: the bug min-isr-ignored, which came with eligible leader replicas."),
    (
        V4_1,
        "4.1: the previews of share groups and streams groups, and the bug wrong-topic of its 4.1.1 client.",
    ),
    (V4_2, "4.2: controllers that join the quorum by themselves. Trial's voters are fixed."),
    (V4_3, "4.3: cordoned log directories (KIP-1066), and followers that start at the last tiered offset."),
    (V4_4, "4.4: delayed copies to tiered storage, and the clients' check of a broker's identity."),
    (V4_4, "4.4: unregistering a controller, and plugins for the topologies of streams groups (KIP-1331)."),
];

/// Lists what a comparison of two versions cannot show.
pub(super) fn between(from: KafkaVersion, to: KafkaVersion) -> Vec<&'static str> {
    let crossed = CHANGES.iter().filter(|(since, _)| from.min(to) < *since && *since <= from.max(to));
    ALWAYS.into_iter().chain(crossed.map(|(_, change)| *change)).collect()
}
