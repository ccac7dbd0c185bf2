//! Checks that bank transfers neither create nor destroy money.

use trial_node::{Content, RecordId, Time};
use trial_sorted::{SortedMap, SortedSet};

use crate::cause::Scope;
use crate::client::{EventKinds, History, harm};
use crate::violation::Findings;
use crate::{ClientProperty, Property, PropertyInfo};

pub(crate) const INFO: PropertyInfo = PropertyInfo {
    property: Property::Conservation,
    about: "At the end of the run, the debits and credits of all bank transfers visible with read_committed \
            sum to zero.",
    source: "Jepsen's bank workload",
};

#[derive(Clone, Default)]
pub(crate) struct Conservation;

impl ClientProperty for Conservation {
    fn concerns(&self) -> EventKinds {
        EventKinds::NONE
    }

    fn finish(&mut self, at: Time, history: &History, out: &mut Findings) {
        let transfers = history.contents().iter().filter(|(_, c)| matches!(c, Content::Transfer { .. }));

        // Retention or compaction may take one side of a transfer and leave the other.
        let removable = |(slot, offset)| history.partition(slot).1.removable.has(offset);
        let sent = transfers.clone().filter_map(|(id, _)| history.sent(id));
        let removed = sent.filter(|sent| sent.audited().is_none() && sent.acked().is_some_and(removable));
        let halved: SortedSet<u32> = removed.filter_map(|sent| sent.transaction()).collect();
        let is_whole = |id: &RecordId| {
            history.sent(*id).and_then(|sent| sent.transaction()).is_none_or(|t| !halved.contains(&t))
        };

        let topics = transfers.filter_map(|(id, _)| history.sent(id)?.acked());
        let topics: SortedSet<&str> =
            topics.map(|(slot, _)| history.partition(slot).0.topic.as_str()).collect();

        for topic in topics {
            if !history.is_topic_audited(topic) {
                let what = format!("{topic} could not be read to the end, so its balance cannot be checked");
                out.cannot_judge(what);
                continue;
            }

            // A debit or credit that appears twice in the log counts twice.
            let partitions = Vec::from_iter(history.partitions_of(topic));
            let there = partitions.iter().flat_map(|(_, _, known)| known.audited.iter());
            let amounts =
                there.filter_map(|(_, id)| match history.contents().get(&id.filter(is_whole)?)? {
                    Content::Transfer { amount, .. } => Some((history.sent((*id)?)?.transaction(), *amount)),
                    _ => None,
                });
            let mut sum = 0;
            let mut sides = 0;
            for (_, amount) in amounts.clone() {
                sum += amount;
                sides += 1;
            }

            if sum != 0 {
                // The first transfer that does not add up decides the cause.
                let mut sums = SortedMap::new();
                for (transaction, amount) in amounts {
                    *sums.entry(transaction).or_insert(0) += amount;
                }
                let first = sums.into_iter().find_map(|(transaction, sum)| transaction.filter(|_| sum != 0));
                let records = first.map_or(&[][..], |index| &history.transactions().get(index).sent);
                let (parts, done_by) = harm::of_records(records, history, &out.causes);
                out.done_by(done_by).report_in(
                    Scope::Work(&parts),
                    at,
                    vec![format!("the {sides} debits and credits in {topic} sum to {sum}, expected 0")],
                );
            }
        }
    }
}
