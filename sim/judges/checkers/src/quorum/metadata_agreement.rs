//! Checks that brokers at the same metadata offset have the same metadata image.

use trial_node::view::MetadataView;
use trial_node::{NodeId, Offset, Time};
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
    digests: SortedMap<Offset, (u128, NodeId)>,
}

impl MetadataAgreement {
    pub(crate) fn seen(&mut self, at: Time, node: NodeId, view: MetadataView, out: &mut Findings) {
        let (digest, first) = *self.digests.entry(view.offset).or_insert((view.digest, node));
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
