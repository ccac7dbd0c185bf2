//! Decides what became of each record, for the drain, the final checks and the report.

use std::ops::ControlFlow;

use trial_node::view::BatchView;
use trial_node::{Offset, Pending, Span, Symptom, Time, TopicIdPartition, TopicPartition};
use trial_wire::{StrBytes, TopicName};

use super::ShareGroups;
use super::group::Group;
use super::ledger::{Ending, Ledger, Record, Stored};
use crate::cause::Scope;
use crate::model::Slot;
use crate::{Checkers, Property, Received};

/// A share group's results. Unless they say otherwise, the numbers count records.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ShareCounts {
    /// The group.
    pub group: String,
    /// Accepted by a member.
    pub accepted: u64,
    /// Rejected by a member.
    pub rejected: u64,
    /// Given up at the delivery limit.
    pub exhausted: u64,
    /// Still available or locked.
    pub unfinished: u64,
    /// Deliveries that were not a record's first.
    pub redelivered: u64,
    /// Those of them that a replaced leader made after the record was finished.
    pub by_deposed_leaders: u64,
    /// Acknowledgements that were refused because the member no longer held the record.
    pub refused: u64,
    /// Written to the dead letter queue.
    pub dead_letters: u64,
    /// Archived after the write to that queue had failed.
    pub dead_letters_lost: u64,
    /// The most members that fetched at one time.
    pub workers: u64,
    /// The average number of members that held records, from the first delivery to the last acknowledgement.
    pub busy_hundredths: u64,
    /// The average number of those that held none.
    pub idle_hundredths: u64,
    /// The time of the first redelivery, and a clause about it.
    pub first_redelivery: Option<(Time, String)>,
    /// The time of the earliest last delivery of an exhausted record, and a clause about it.
    pub first_exhausted: Option<(Time, String)>,
}

/// A period in which new records of a partition waited, and a share group got none of them.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ShareStall {
    /// The group.
    pub group: StrBytes,
    /// The partition's id.
    pub id: TopicIdPartition,
    /// Its name.
    pub tp: TopicPartition,
    /// The start.
    pub from: Time,
    /// The time of the next delivery.
    pub to: Time,
    /// The group's limit on records in flight, if the partition was at it.
    pub full_at: Option<i64>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Fate {
    Accepted,
    Rejected,
    Exhausted,
    Unfinished,
    /// The brokers are done with it, for no reason that was seen.
    Dropped,
    /// It was finished earlier.
    NotOwed,
}

/// One record that a group owes.
struct Owed {
    offset: Offset,
    record: Record,
    fate: Fate,
    /// The brokers will do nothing more about it.
    is_archived: bool,
}

impl Owed {
    fn lacks_letter(&self) -> bool {
        matches!(self.fate, Fate::Rejected | Fate::Exhausted)
            && !self.record.has_letter
            && !self.record.is_letter_lost
    }
}

impl Group {
    fn fate(&self, now: Time, ledger: &Ledger, record: &Record, is_passed: bool) -> Fate {
        let limit = self.settings.delivery_limit;
        let asked = |ending: Ending| record.asked[ending as usize] > 0;
        let stored = record.stored.map(|(state, _)| state);
        // A delivery that nobody saw counts only if a fetch was lost since the last one that was seen.
        let lost = i64::from(self.lost_fetches - ledger.lost_elsewhere - record.lost_fetches);
        let unseen = if record.stored.is_some_and(|(_, count)| count >= limit) { lost } else { 0 };
        let is_used_up = i64::from(record.attempts) + unseen >= i64::from(limit);

        let may_be_acknowledged = stored.map_or(is_passed, |state| state == Stored::Acknowledged);
        let may_be_archived = stored.map_or(is_passed, |state| state != Stored::Acknowledged);
        let is_unlocked = record.lock.is_none_or(|lock| lock.until <= now);
        match record.confirmed.map(|it| it.ending) {
            _ if record.is_inherited => Fate::NotOwed,
            // Kafka confirms any acknowledgement below the start offset, even one that comes too late.
            Some(Ending::Accept) if stored > Some(Stored::Acknowledged) && is_used_up => Fate::Exhausted,
            Some(Ending::Reject) if stored == Some(Stored::Acknowledged) && asked(Ending::Accept) => {
                Fate::Accepted
            }
            Some(Ending::Accept) => Fate::Accepted,
            Some(Ending::Reject) => Fate::Rejected,
            // The offset has a record, so a member that calls it a gap has never seen it.
            Some(Ending::Gap) => Fate::Dropped,
            None if may_be_acknowledged && asked(Ending::Accept) => Fate::Accepted,
            None if may_be_archived && asked(Ending::Reject) => Fate::Rejected,
            None if may_be_archived && is_used_up => Fate::Exhausted,
            None if stored.is_some() || is_passed => Fate::Dropped,
            // A leader does not repeat the write that follows an expiry.
            None if is_used_up && record.last_count >= limit && is_unlocked && record.asked == [0; 3] => {
                Fate::Exhausted
            }
            None => Fate::Unfinished,
        }
    }
}

impl ShareGroups {
    fn needs_letters(&self, group: &Group) -> bool {
        self.has_dead_letter_queues && self.downgrades == 0 && group.settings.dead_letter_topic.is_some()
    }
}

impl Checkers {
    /// Passes the committed records from `from` on that a group owes to `each`. A partition that has lost committed
    /// records has none.
    fn each_owed(
        &self,
        (now, from): (Time, Offset),
        group: &Group,
        (id, ledger): (TopicIdPartition, &Ledger),
        each: &mut dyn FnMut(&TopicPartition, Owed) -> ControlFlow<()>,
    ) {
        let Some((slot, start)) = self.model.slot(id).zip(group.start(ledger)) else { return };
        let Some((name, committed)) = self.model.intact(slot) else { return };
        let from = from.max(start);
        let is_gone = self.model.id_of(name) != Some(id) || self.is_deleted(&name.topic);

        for batch in committed.batches.range(from, committed.end).filter(|batch| !batch.control) {
            if group.settings.reads_committed && batch.transactional && self.may_be_aborted(slot, &batch) {
                continue;
            }
            for offset in (batch.base_offset.max(from).0..=batch.last_offset.0).map(Offset) {
                let record = ledger.get(offset);
                let is_passed = offset < ledger.stored_start;
                let fate = group.fate(now, ledger, &record, is_passed);
                let is_open = matches!(fate, Fate::Unfinished | Fate::Dropped);
                if fate == Fate::NotOwed || (is_open && (is_gone || self.may_be_removed(name, offset))) {
                    continue;
                }
                let is_archived =
                    is_passed || record.stored.is_some_and(|(state, _)| state == Stored::Archived);
                if each(name, Owed { offset, record, fate, is_archived }).is_break() {
                    return;
                }
            }
        }
    }

    pub(crate) fn may_be_aborted(&self, slot: Slot, batch: &BatchView) -> bool {
        let Some(aborted) = self.transactions.aborted(slot) else { return true };
        aborted
            .after(|it| it.last_offset < batch.base_offset)
            .find(|it| it.producer_id == batch.producer_id)
            .is_some_and(|it| it.first_offset <= batch.base_offset)
    }

    /// Lists the partitions of a topic in which a share group has work left.
    pub fn share_group_pending(&self, now: Time, name: &StrBytes, topic: &TopicName) -> Vec<Pending> {
        let Some((share, group)) = self.share.as_ref().and_then(|it| Some((it, it.groups.get(name)?))) else {
            return Vec::new();
        };

        let mut pending = Vec::new();
        let untouched = Ledger::default();
        for id in
            (0..).map_while(|partition| self.model.id_of(&TopicPartition { topic: topic.clone(), partition }))
        {
            let ledger = group.ledgers.get(&id).unwrap_or(&untouched);
            // Without a start the group would owe nothing, however long it gets nothing.
            if group.start(ledger).is_none() && !ledger.is_loaded && !self.is_deleted(topic) {
                let tp = TopicPartition { topic: topic.clone(), partition: id.partition };
                pending.push(behind(name, &tp).because("no leader has loaded its state"));
            }
            self.each_owed((now, ledger.stored_start), group, (id, ledger), &mut |tp, owed| {
                let what = match owed.record.deliveries {
                    _ if share.needs_letters(group) && owed.lacks_letter() && !owed.is_archived => {
                        "is not in the dead letter queue".to_owned()
                    }
                    _ if owed.fate != Fate::Unfinished || ledger.is_resetting => {
                        return ControlFlow::Continue(());
                    }
                    0 => "was never delivered".to_owned(),
                    deliveries => format!("is unfinished after {}", deliveries_in_words(deliveries)),
                };
                pending.push(behind(name, tp).because(format!("offset {} {what}", owed.offset)));
                ControlFlow::Break(())
            });
        }
        pending
    }

    /// Returns the offset below which a share group has finished every record of a partition.
    pub fn share_group_position(&self, now: Time, name: &str, tp: &TopicPartition) -> Option<Offset> {
        let group = self.share.as_ref()?.groups.get(&StrBytes::from_string(name.to_owned()))?;
        let id = self.model.id_of(tp)?;
        let ledger = group.ledgers.get(&id).filter(|ledger| group.start(ledger).is_some())?;

        let mut position = super::committed_end(&self.model, id);
        self.each_owed((now, ledger.stored_start), group, (id, ledger), &mut |_, owed| {
            if owed.fate != Fate::Unfinished {
                return ControlFlow::Continue(());
            }
            position = owed.offset;
            ControlFlow::Break(())
        });
        Some(position)
    }

    /// Reports the aborted batches of which a `read_committed` group got a record.
    fn check_aborted_deliveries(&mut self, at: Time) {
        let mut found = Vec::new();
        for (name, group) in self.share.iter().flat_map(|share| &share.groups) {
            for (id, ledger) in group.all_ledgers().filter(|_| group.settings.reads_committed) {
                let Some(slot) = self.model.slot(id).filter(|it| self.transactions.aborted(*it).is_some())
                else {
                    continue;
                };
                let Some((tp, committed)) = self.model.intact(slot) else { continue };
                let batches = committed.batches.range(Offset::ZERO, committed.end);
                for batch in
                    batches.filter(|it| it.transactional && !it.control && self.may_be_aborted(slot, it))
                {
                    let mut offsets = (batch.base_offset.0..=batch.last_offset.0).map(Offset);
                    let delivered = offsets.find(|offset| ledger.get(*offset).was_read_as_committed);
                    found.extend(delivered.map(|offset| (name, tp, offset)));
                }
            }
        }

        for (name, tp, offset) in found {
            let what =
                format!("share group {} got offset {offset} of {tp}, which was aborted", name.as_str());
            self.findings.of(Property::AbortedRead);
            self.findings.about(tp, Some(offset)).report_in(Scope::Clients(tp), at, vec![what]);
        }
    }

    /// Reports the records that the brokers are done with and should not be.
    pub(crate) fn check_share_groups(&mut self, at: Time) {
        self.check_aborted_deliveries(at);
        let Some(share) = &self.share else { return };
        let mut runs: Vec<(Property, StrBytes, TopicPartition, Owed, Offset)> = Vec::new();
        for (name, group) in &share.groups {
            for ledger in group.all_ledgers() {
                self.each_owed((at, Offset::ZERO), group, ledger, &mut |tp, owed| {
                    let property = match owed.fate {
                        Fate::Dropped if owed.record.deliveries == 0 => Property::ShareSkip,
                        Fate::Dropped => Property::ShareOutcome,
                        _ if share.needs_letters(group)
                            && owed.lacks_letter()
                            && owed.is_archived
                            && !self.may_be_removed(tp, owed.offset) =>
                        {
                            Property::ShareDeadLetter
                        }
                        _ => return ControlFlow::Continue(()),
                    };
                    let offset = owed.offset;
                    match runs.last_mut() {
                        Some((same, of, within, _, last))
                            if (*same, &*of, &*within, *last + 1) == (property, name, tp, offset) =>
                        {
                            *last = offset;
                        }
                        _ => runs.push((property, name.clone(), tp.clone(), owed, offset)),
                    }
                    ControlFlow::Continue(())
                });
            }
        }

        for (property, name, tp, owed, last) in runs {
            let first = owed.offset;
            let offsets =
                if first == last { format!("offset {first}") } else { format!("offsets {first} to {last}") };
            let why = match property {
                Property::ShareSkip => "no member ever got it".to_owned(),
                Property::ShareOutcome => format!(
                    "it had {} of {}, and no acceptance or rejection that could have held",
                    deliveries_in_words(owed.record.deliveries),
                    share.groups[&name].settings.delivery_limit
                ),
                _ if owed.fate == Fate::Rejected => {
                    "it was rejected, and no dead letter was written".to_owned()
                }
                _ => "it reached the delivery limit, and no dead letter was written".to_owned(),
            };
            let done = format!("share group {} is done with {offsets} of {tp}", name.as_str());
            self.findings.of(property);
            self.findings.about(&tp, Some(first)).report_in(
                Scope::Clients(&tp),
                at,
                vec![done, format!("offset {first}: {why}")],
            );
        }
    }

    /// Counts what a share group got of its topics. Unlike the checkers, it owes the records before its start too.
    pub fn received_by_workers(&self, now: Time, name: &str, topics: &[String]) -> Received {
        let mut received = Received::default();
        let group = self.share.as_ref().and_then(|it| it.groups.get(&StrBytes::from_string(name.to_owned())));
        let Some(group) = group else { return received };

        let untouched = Ledger::default();
        for (_, tp, partition) in topics.iter().flat_map(|topic| self.history.partitions_of(topic)) {
            let id = self.model.id_of(tp);
            let ledgers =
                Vec::from_iter(group.all_ledgers().filter_map(|(of, it)| (Some(of) == id).then_some(it)));
            let batches = self.batches_of(tp, false).unwrap_or_default();
            for offset in batches.into_iter().flat_map(|batch| (batch.start.0..batch.end.0).map(Offset)) {
                let ledger =
                    ledgers.iter().rfind(|it| it.get(offset).deliveries > 0).copied().unwrap_or(&untouched);
                let record = ledger.get(offset);
                let count = match group.fate(now, ledger, &record, offset < ledger.stored_start) {
                    Fate::Accepted => &mut received.read,
                    Fate::Rejected | Fate::NotOwed => continue,
                    _ if record.has_letter || partition.removable.superseded.contains(&offset) => continue,
                    Fate::Exhausted => &mut received.given_up,
                    _ if offset < partition.removable.below => &mut received.expired,
                    Fate::Unfinished | Fate::Dropped => &mut received.skipped,
                };
                *count += 1;
            }
        }
        received
    }

    /// Returns true if a partition had records when a share group first came to it.
    pub fn share_group_had_backlog(&self, name: &str) -> bool {
        let group = self.share.as_ref().and_then(|it| it.groups.get(&StrBytes::from_string(name.to_owned())));
        group.is_some_and(|group| group.ledgers.values().any(|ledger| ledger.had_backlog))
    }

    /// Returns the results of each share group whose members have fetched.
    pub fn share_counts(&self, now: Time) -> Vec<ShareCounts> {
        let groups = self.share.iter().flat_map(|share| &share.groups);
        groups
            .filter(|(_, group)| group.members.present_max > 0)
            .map(|(name, group)| self.count(now, name, group))
            .collect()
    }

    fn count(&self, now: Time, name: &str, group: &Group) -> ShareCounts {
        let occupancy = group.members.occupancy;
        let average = |sum: Span| (u128::from(sum.0) * 100 / u128::from(occupancy.length.0.max(1))) as u64;
        let mut counts = ShareCounts {
            group: name.to_owned(),
            by_deposed_leaders: group.by_deposed_leaders,
            refused: group.refused,
            first_redelivery: group.first_redelivery.clone(),
            workers: group.members.present_max,
            busy_hundredths: average(occupancy.busy),
            idle_hundredths: average(occupancy.present - occupancy.busy),
            ..ShareCounts::default()
        };

        for (id, ledger) in group.all_ledgers() {
            let is_current =
                group.ledgers.get(&id).is_some_and(|it| std::ptr::eq(it, ledger) && !it.is_resetting);
            self.each_owed(
                (now, Offset::ZERO),
                group,
                (id, ledger),
                &mut |tp, Owed { offset, record, fate, .. }| {
                    if fate == Fate::Exhausted
                        && counts.first_exhausted.as_ref().is_none_or(|(at, _)| record.delivered_at < *at)
                    {
                        let limit = group.settings.delivery_limit;
                        let what = format!(
                            "offset {offset} of {tp} had its last delivery of {limit}, and was not accepted"
                        );
                        counts.first_exhausted = Some((record.delivered_at, what));
                    }
                    match fate {
                        Fate::Accepted => counts.accepted += 1,
                        Fate::Rejected => counts.rejected += 1,
                        Fate::Exhausted => counts.exhausted += 1,
                        Fate::Unfinished => counts.unfinished += u64::from(is_current),
                        Fate::Dropped | Fate::NotOwed => {}
                    }
                    counts.redelivered += u64::from(record.deliveries.saturating_sub(1));
                    counts.dead_letters += u64::from(record.has_letter);
                    counts.dead_letters_lost += u64::from(record.is_letter_lost && !record.has_letter);
                    ControlFlow::Continue(())
                },
            );
        }
        counts
    }

    /// Lists the periods in which share groups got no new records although some were waiting.
    pub fn share_stalls(&self) -> Vec<ShareStall> {
        let mut all = Vec::new();
        for (name, group) in self.share.iter().flat_map(|share| &share.groups) {
            for (id, ledger) in group.all_ledgers() {
                let Some((tp, _)) = self.model.slot(id).map(|slot| self.model.committed(slot)) else {
                    continue;
                };
                let limit = group.settings.max_locks;
                all.extend(ledger.waits.stalls.iter().map(|&(from, to, in_flight)| {
                    let full_at = (in_flight >= limit).then_some(limit);
                    ShareStall { group: name.clone(), id, tp: tp.clone(), from, to, full_at }
                }));
            }
        }
        all
    }
}

impl Group {
    fn all_ledgers(&self) -> impl Iterator<Item = (TopicIdPartition, &Ledger)> {
        let retired = self.retired.iter().map(|(id, ledger)| (*id, ledger));
        retired.chain(self.ledgers.iter().map(|(id, ledger)| (*id, ledger)))
    }
}

fn behind(group: &str, tp: &TopicPartition) -> Pending {
    let summary = format!("share group {group} is behind in {tp}");
    Pending { partition: Some(tp.clone()), ..Pending::new(Symptom::ShareGroupBehind, summary) }
}

fn deliveries_in_words(deliveries: u16) -> String {
    if deliveries == 1 { "1 delivery".to_owned() } else { format!("{deliveries} deliveries") }
}
