//! Checks that brokers at the same metadata offset have the same metadata image.

use bytes::{Buf, BufMut, BytesMut};
use trial_log::{FixedSize, PagedList};
use trial_node::view::MetadataView;
use trial_node::{NodeId, Offset, Swap, Time};
use trial_sorted::SortedMap;

use crate::violation::Findings;
use crate::{Property, PropertyInfo};

pub(crate) const INFO: PropertyInfo = PropertyInfo {
    property: Property::MetadataAgreement,
    about: "Brokers that have applied the metadata log up to the same offset have the same metadata image.",
    source: "KIP-631",
};

/// Remembers the first digest seen at each offset and the node that reported it.
#[derive(Clone, Default)]
pub(crate) struct MetadataAgreement {
    /// In offset order.
    digests: PagedList<Seen>,
    /// The offsets that were first seen after a later one.
    late: SortedMap<Offset, Seen>,
}

#[derive(Clone, Copy)]
struct Seen {
    offset: Offset,
    digest: u128,
    node: NodeId,
}

impl FixedSize for Seen {
    const SIZE: usize = 28;

    fn encode(&self, out: &mut BytesMut) {
        out.put_i64(self.offset.0);
        out.put_u128(self.digest);
        out.put_i32(self.node.0);
    }

    fn decode(mut bytes: &[u8]) -> Option<Self> {
        Some(Seen {
            offset: Offset(bytes.get_i64()),
            digest: bytes.get_u128(),
            node: NodeId(bytes.get_i32()),
        })
    }
}

impl MetadataAgreement {
    pub(crate) fn seen(
        &mut self,
        at: Time,
        node: NodeId,
        view: MetadataView,
        swap: Option<&Swap>,
        out: &mut Findings,
    ) {
        self.digests.swap_to(swap);
        let new = Seen { offset: view.offset, digest: view.digest, node };
        let Seen { digest, node: first, .. } =
            match self.digests.after(|seen| seen.offset < view.offset).next() {
                None => return self.digests.push(new),
                Some(seen) if seen.offset == view.offset => seen,
                Some(_) => *self.late.entry(view.offset).or_insert(new),
            };

        if digest != view.digest {
            out.report(
                at,
                vec![format!(
                    "at metadata offset {} node {first} has digest {digest:032x}, node {node} has {:032x}",
                    view.offset, view.digest
                )],
            );
        }
    }
}
