//! The properties of a failover, and the stories of their violations.

use trial_node::{Property, PropertyInfo, ServiceProperty, Time};
use trial_run_record::ChainStep;
use trial_text::format::counted;

use super::groups::GroupOutcome;
use super::inquest::Inquest;
use super::topics::TopicOutcome;

pub(crate) const SKIP: Property = Property::Service(&ServiceProperty {
    name: "failover-skip",
    harm: "a group skipped records in a failover",
    rank: 5,
    caused_like: Property::ConsumerSkip,
});

pub(crate) const ORDER: Property = Property::Service(&ServiceProperty {
    name: "move-order",
    harm: "new records overtook old ones in a planned move",
    rank: 6,
    caused_like: Property::LostWrite,
});

pub(crate) const PROPERTIES: &[PropertyInfo] = &[
    PropertyInfo {
        property: SKIP,
        about: "A group that fails over reads every record that it had yet to read and that the new cluster has, \
                unless retention or compaction may have removed it, or `skipped_max` allows for it.",
        source: "KIP-382; KIP-545",
    },
    PropertyInfo {
        property: ORDER,
        about: "In a planned move, no record that was acknowledged with acks=all reaches the new cluster after the \
                first write there, and no moved group reads a new record before an old one.",
        source: "Kafka documentation, Guarantees",
    },
];

/// A violation with the events that led to it.
pub(super) struct Finding {
    pub property: Property,
    pub at: Time,
    pub evidence: Vec<String>,
    pub story: Vec<ChainStep>,
}

fn event(at: Time, what: String) -> ChainStep {
    ChainStep { at_ns: at.0, what: format!("at {}, {what}", at.in_words()) }
}

impl Inquest<'_> {
    pub fn skip(&self, outcome: &GroupOutcome) -> Option<Finding> {
        let skip = outcome.first_skip?;
        let group = &outcome.cost.group;
        let to = self.target_name();
        let partition = &self.ledger.log(skip.by.log).partition;
        let host = &self.ledger.groups[group].hosts[&skip.by.consumer];

        let without = (outcome.cost.had_offsets == Some(false)).then_some(", where it had no offsets");
        let moved = format!("the group {group} was sent to {to}{}", without.unwrap_or_default());
        let jump = format!(
            "{host} went to offset {} of {partition}, past the unread offset {}",
            skip.by.to, skip.offset
        );
        let mut story = Vec::from_iter(self.step.moves().then(|| event(self.step.entry.acts_at(), moved)));
        story.push(event(skip.by.at, jump));

        let skipped = counted(outcome.cost.skipped.value()?, "record");
        let headline = format!("the group {group} never read {skipped} that {to} has");
        let evidence = [headline].into_iter().chain(story.iter().map(|it| it.what.clone())).collect();
        Some(Finding { property: SKIP, at: skip.by.at, evidence, story })
    }

    /// Finds the first way in which a planned move mixed up a topic's records.
    pub fn disorder(&self, outcome: &TopicOutcome) -> Option<Finding> {
        let first_write = outcome.first_write.filter(|_| self.step.entry.planned)?;
        let topic = &outcome.cost.topic;
        let [from, to] = [self.step.from, self.step.to].map(|cluster| self.plan.topology.name(cluster));

        let late = outcome.first_late.map(|at| {
            (
                at,
                format!(
                    "the first of {} from {from} arrived there",
                    counted(outcome.cost.late, "older record")
                ),
            )
        });
        let reads = self.step.groups.keys().filter_map(|group| {
            Some((
                self.overtaken(topic, group)?,
                format!("the group {group} read a record from {from} after a newer one"),
            ))
        });
        let (at, what) = late.into_iter().chain(reads).min()?;

        let story = vec![
            event(
                self.step.entry.acts_at(),
                format!("the directory was to move {topic} from {from} to {to}"),
            ),
            event(first_write, format!("{to} acknowledged the first new record of {topic}")),
            event(at, what),
        ];
        let evidence = story[1..].iter().map(|it| it.what.clone()).collect();
        Some(Finding { property: ORDER, at, evidence, story })
    }

    /// Returns the first time at which a group came upon an old record after a new one.
    fn overtaken(&self, topic: &str, group: &str) -> Option<Time> {
        let mut is_unread = vec![false; self.ledger.records.len()];
        let mut is_new = is_unread.clone();
        for (index, record, _) in self.old_records(topic) {
            is_unread[index] = self.ledger.producers[&record.producer].is_durable;
        }
        self.new_records(topic).for_each(|(index, ..)| is_new[index] = true);

        let mut has_read_new = false;
        self.history(group).moves.iter().find_map(|advance| {
            let record = advance.record? as usize;
            has_read_new |= is_new[record];
            (std::mem::take(&mut is_unread[record]) && has_read_new).then_some(advance.at)
        })
    }
}
