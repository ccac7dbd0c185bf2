//! Tells what share groups did with a record, and why they delivered records again or gave up on them.

use trial_node::{Offset, Span, Time};
use trial_run_record::{Mishandling, ShareGroupRecord};
use trial_sorted::{Sort, SortedMap, SortedSet};
use trial_text::format::{count, counted, listed};

use super::facts::{Facts, Found, before, pick};
use super::finding::Finding;
use super::inquiry::Inquiry;
use super::outside::RecordPlace;
use crate::describe::when;
use crate::{Acknowledgement, Event, Fact, PartitionIndex, RequestOutcome, ShareDeed, SharedRecords};

/// The most steps of one record that are listed. The last ones are chosen, after the first.
const STEPS_MAX: usize = 16;
/// The most workers that a sentence names.
const WORKERS_MAX: usize = 3;
const LOCK_DURATION: &str = "group.share.record.lock.duration.ms";

impl<'a> Facts<'a> {
    /// Lists the deliveries and acknowledgements of a record, and what leaders reported about it.
    pub(super) fn share_steps(&self, place: &RecordPlace<'a>) -> Vec<Found<'a, SharedRecords>> {
        let (since, offset) = (place.appended.0.at, place.offset);
        let later = self.lifetime(place.partition, since).filter(|event| event.at >= since);
        pick!(later, Fact::Shared(_, it) if it.offsets.contains(offset) => &**it).collect()
    }

    /// Sums up [`Facts::share_steps`] in one sentence for each group.
    pub(super) fn share_summary(&self, steps: &[Found<'a, SharedRecords>]) -> Vec<String> {
        let summary = |group: &String| {
            let own = || steps.iter().filter(|(_, it)| it.group == *group);
            let deliveries = own().filter(|(_, it)| matches!(it.deed, ShareDeed::Delivered(_)));
            let hosts = Vec::from_iter(deliveries.map(|(event, _)| event.host));
            let workers = self.roster.names(&Vec::from_iter(SortedSet::from_iter(hosts.iter().copied())));
            let got = match hosts.len() {
                0 => "reached no worker".to_owned(),
                1 => format!("was delivered once, to {workers}"),
                times => format!("was delivered {times} times, to {workers}"),
            };

            let endings = own().filter_map(|(event, it)| ending(self.roster.host(event.host), &it.deed));
            let end = endings.max_by_key(|(weight, _)| *weight).map(|(_, clause)| clause);
            format!("In share group {group} it {got}, and {}", end.as_deref().unwrap_or("was not finished"))
        };
        SortedSet::from_iter(steps.iter().map(|(_, it)| &it.group)).into_iter().map(summary).collect()
    }

    /// Tells of the first records that left the log before a share group was done with them.
    pub(super) fn skipped_by_share_group(&'a self) -> Option<Finding> {
        let all = self.during(Time::ZERO, Time::MAX);
        let (event, records) =
            pick!(all, Fact::Shared(_, it) if it.deed == ShareDeed::Skipped => it).next()?;
        let mut inquiry = Inquiry::new(self);
        inquiry.tell(event);
        Some(
            inquiry
                .report(&format!("share group {} skipped records that it may never have got", records.group)),
        )
    }

    fn of_share_group(&self, group: &str) -> Vec<(Found<'a, SharedRecords>, PartitionIndex)> {
        let all = self.during(Time::ZERO, Time::MAX);
        let own = pick!(all, Fact::Shared(partition, it) if it.group == group => (&**it, *partition));
        own.map(|(event, (it, partition))| ((event, it), partition)).collect()
    }
}

/// Describes a deed that may have finished a record. The leader's word weighs most, because Kafka also confirms
/// acknowledgements that come after the end.
fn ending(host: &str, deed: &ShareDeed) -> Option<(u8, String)> {
    Some(match deed {
        ShareDeed::DeadLetter(queue) => (5, format!("went to the dead letter queue {queue}")),
        ShareDeed::DeadLetterLost(_) => (4, "was archived without a dead letter".to_owned()),
        ShareDeed::Exhausted => (3, "reached the delivery limit".to_owned()),
        ShareDeed::Acknowledged(answer, _, outcome) => {
            let verb = match answer {
                Acknowledgement::Accept => "accept",
                Acknowledgement::Reject => "reject",
                Acknowledgement::Release | Acknowledgement::Renew => return None,
            };
            match outcome {
                RequestOutcome::Answered => (2, format!("{host} {verb}ed it")),
                _ => (1, format!("{host} asked to {verb} it but got no confirmation")),
            }
        }
        ShareDeed::Skipped => (0, "left the log".to_owned()),
        ShareDeed::Delivered(_) | ShareDeed::Expired => return None,
    })
}

/// Returns the time at which a step began. An acknowledgement is recorded when its request ends.
fn began((event, records): Found<'_, SharedRecords>) -> Time {
    match records.deed {
        ShareDeed::Acknowledged(_, sent, _) => sent,
        _ => event.at,
    }
}

/// Lists the offsets of records that a broker has named.
fn offsets_of(records: &SharedRecords) -> impl Iterator<Item = Offset> {
    (records.offsets.first.0..records.offsets.end.0).map(Offset)
}

impl<'a> Inquiry<'a> {
    /// Tells [`Facts::share_steps`]. Returns the events that were told.
    pub(super) fn tell_share_steps(&mut self, steps: &[Found<'a, SharedRecords>]) -> Vec<&'a Event> {
        let left_out = steps.len().saturating_sub(STEPS_MAX);
        let told = Vec::from_iter(steps.iter().take(1).chain(steps.iter().skip(1 + left_out)).copied());
        for &step in &told {
            let at = began(step);
            self.say(at, format!("at {}, {}", when(at), self.roster.describe(step.0)));
        }
        if left_out > 0 {
            self.say(began(steps[1]), format!("{} followed", counted(left_out as u64, "more such step")));
        }
        told.into_iter().map(|(event, _)| event).collect()
    }

    /// Blames what ended the deliveries of the records that a group repeated or gave up on. Returns the harm as a
    /// clause.
    pub(super) fn share_mishandling(&mut self, figures: &ShareGroupRecord, how: Mishandling) -> String {
        let steps = self.facts.of_share_group(&figures.group);
        // A release or an expiry matters if it came no later than this.
        let mut harmed_at = SortedMap::new();
        for ((event, records), partition) in &steps {
            let at = match (how, &records.deed) {
                // A worker may release a record in the instant in which it gets it.
                (Mishandling::Repeated, ShareDeed::Delivered(2..)) => before(event.at, Span(1)),
                (Mishandling::Dropped, ShareDeed::Exhausted) => event.at,
                _ => continue,
            };
            harmed_at.extend(offsets_of(records).map(|offset| ((*partition, offset), at)));
        }

        let with_deed = |is_meant: fn(&ShareDeed) -> bool| {
            let meant =
                steps.iter().filter(|((_, it), _)| is_meant(&it.deed) && it.offsets.first < it.offsets.end);
            let weighed = meant.map(|&(step, partition)| {
                let harmed =
                    harmed_at.range((partition, step.1.offsets.first)..(partition, step.1.offsets.end));
                (step.0, harmed.filter(|(_, at)| began(step) <= **at).count() as u64)
            });
            Vec::from_iter(weighed.filter(|(_, records)| *records > 0))
        };
        let expired = with_deed(|it| *it == ShareDeed::Expired);
        let released = with_deed(|it| {
            matches!(it, ShareDeed::Acknowledged(Acknowledgement::Release, _, RequestOutcome::Answered))
        });

        let mut reasons = Vec::from_iter(self.expiries(&expired).into_iter().chain(self.releases(&released)));
        reasons.stable_sort_by_key(|(times, _)| std::cmp::Reverse(*times));
        reasons.into_iter().for_each(|(_, clause)| self.reason(clause));
        if let Some((first, _)) = expired.first() {
            self.tell(first);
        }
        share_harm(figures, how)
    }

    /// Counts and describes expiries of locks.
    fn expiries(&self, events: &[(&Event, u64)]) -> Option<(u64, String)> {
        let (first, _) = events.first()?;
        let times = events.iter().map(|(_, records)| records).sum();
        let mut notes = pick!(self.facts.during(first.at, first.at), Fact::Decided(_, it) if it.setting == LOCK_DURATION => it);
        let value = notes.find(|(note, _)| note.host == first.host).map(|(_, it)| format!("={}", it.value));

        let setting = format!("share.record.lock.duration.ms{}", value.unwrap_or_default());
        Some((
            times,
            format!("{} on them expired before an acknowledgement ({setting})", counted(times, "lock")),
        ))
    }

    /// Counts and describes releases, with the settings that make simulated workers fail.
    fn releases(&self, events: &[(&Event, u64)]) -> Option<(u64, String)> {
        let times = Some(events.iter().map(|(_, records)| records).sum()).filter(|times: &u64| *times > 0)?;
        let hosts = SortedSet::from_iter(events.iter().map(|(event, _)| event.host));
        let settings = hosts.iter().flat_map(|host| {
            ["fail_percent", "poison_percent"]
                .map(|name| self.facts.client_setting(*host, name).map(|value| format!("{name}={value}")))
        });
        let settings = Vec::from_iter(SortedSet::from_iter(settings.flatten())).join(", ");
        let settings = if settings.is_empty() { settings } else { format!(" ({settings})") };

        let workers = Vec::from_iter(hosts.iter().map(|host| self.roster.host(*host).to_owned()));
        Some((
            times,
            format!("{} released them {}{settings}", listed(&workers, WORKERS_MAX), counted(times, "time")),
        ))
    }
}

fn share_harm(figures: &ShareGroupRecord, how: Mishandling) -> String {
    let by = ShareGroupRecord::name_of(&figures.group);
    if how == Mishandling::Repeated {
        return format!("{by} delivered records again {}", counted(figures.redelivered, "time"));
    }

    let letters = match figures.dead_letters {
        0 => String::new(),
        letters if letters >= figures.exhausted + figures.rejected => {
            " (now in its dead letter queue)".to_owned()
        }
        letters => format!(" (its dead letter queue has {})", count(letters)),
    };
    format!("{by} gave up on {} at the delivery limit{letters}", counted(figures.exhausted, "record"))
}
