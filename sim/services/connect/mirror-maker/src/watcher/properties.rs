//! The properties of a mirror.

use trial_node::{Property, PropertyInfo, ServiceProperty};

pub(crate) const GAP: Property = Property::Service(&ServiceProperty {
    name: "mirror-gap",
    harm: "a mirror left committed records out of its copy",
    rank: 0,
    caused_like: Property::LostWrite,
});

pub(crate) const OFFSET: Property = Property::Service(&ServiceProperty {
    name: "mirror-offset",
    harm: "a translated offset would make its group skip records",
    rank: 1,
    caused_like: Property::LostWrite,
});

pub(crate) const ABORTED: Property = Property::Service(&ServiceProperty {
    name: "mirror-aborted",
    harm: "a mirror made aborted records visible",
    rank: 2,
    caused_like: Property::AbortedRead,
});

pub(crate) const DUPLICATE: Property = Property::Service(&ServiceProperty {
    name: "mirror-duplicate",
    harm: "an exactly-once mirror copied a record twice",
    rank: 3,
    caused_like: Property::ExactlyOnce,
});

pub(crate) const ORDER: Property = Property::Service(&ServiceProperty {
    name: "mirror-order",
    harm: "a mirror copied records out of order",
    rank: 4,
    caused_like: Property::LostWrite,
});

pub(crate) const ALL: &[PropertyInfo] = &[
    PropertyInfo {
        property: GAP,
        about: "Every committed record of a mirrored topic gets a copy with the same key and value, unless compaction \
                may have removed it, or it was gone before the mirror started.",
        source: "KIP-382",
    },
    PropertyInfo {
        property: OFFSET,
        about: "Once a mirror has caught up, every copied record at or after a checkpoint's offset on the source has \
                a copy at or after its offset on the target.",
        source: "KIP-382; KAFKA-12468",
    },
    PropertyInfo {
        property: ABORTED,
        about: "No record of an aborted transaction has a copy that read_committed consumers of the target get.",
        source: "KIP-618",
    },
    PropertyInfo {
        property: DUPLICATE,
        about: "With exactly.once.source.support=enabled, no record has two committed copies.",
        source: "KIP-618; KIP-656",
    },
    PropertyInfo {
        property: ORDER,
        about: "The first copies of a partition's records have the order of the source.",
        source: "KIP-382",
    },
];
