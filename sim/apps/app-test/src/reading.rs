//! Tells how far the applications have read their topics. It does no I/O; `Rig::reading` supplies the offsets.

#[cfg(test)]
mod tests;

use trial_promises::{Entry, Place};
use trial_sorted::SortedSet;

use crate::TestPlan;
use crate::baseline::Baseline;
use crate::conduct::{Conduct, Offsets, Partition};
use crate::rig::Seen;

/// The offsets of the applications and the ends of their topics, at one moment.
pub(crate) struct Reading<'a> {
    pub plan: &'a TestPlan,
    /// By application.
    pub conducts: &'a [Conduct],
    /// Their conduct in the run without faults, if that is over.
    pub usual: &'a [Conduct],
    /// The committed offsets, by application.
    pub commits: Vec<Offsets>,
    /// True if all input so far is written or answered.
    pub is_fed: bool,
    /// The last offsets that Trial has written to the streams.
    pub last_fed: &'a Offsets,
    /// The last offsets that Trial has read itself.
    pub last_read: &'a Offsets,
    /// See [`given_up`].
    pub given_up: SortedSet<String>,
}

impl Reading<'_> {
    /// Returns true if all requests are answered, and the readers of each stream have asked for what comes after its end.
    pub fn has_fetched_all(&self) -> bool {
        self.is_fed && has_fetched(self.conducts, self.last_fed)
    }

    /// Returns true if all streams are committed. Outside a share group, the last record of each partition may be left.
    pub fn has_committed_all(&self) -> bool {
        self.is_at_end(&self.committed())
    }

    /// Returns true if these offsets are those of an application that is done with all streams.
    pub fn is_at_end(&self, offsets: &Offsets) -> bool {
        let may_be_left = if self.has_share_group() { 0 } else { 1 };
        let mut ends = self.last_fed.iter();
        self.is_fed && ends.all(|(partition, last)| is_past(offsets, partition, last - may_be_left))
    }

    /// Returns the offsets before which the application will not read again: those that it has committed, or has jumped to.
    pub fn passed(&self) -> Offsets {
        let mut passed = self.committed();
        for (partition, jump) in self.conducts.iter().flat_map(|it| it.resumptions.jumps()) {
            let offset = passed.entry(partition).or_insert(jump);
            *offset = jump.max(*offset);
        }
        passed
    }

    pub fn has_share_group(&self) -> bool {
        self.conducts.iter().any(Conduct::is_in_share_group)
    }

    /// Returns the committed offsets in the streams. Where several applications read one, the slowest counts.
    pub fn committed(&self) -> Offsets {
        let in_streams = self.commits.iter().flatten().filter(|((topic, _), _)| self.plan.is_stream(topic));
        let mut slowest = Offsets::new();
        for (partition, &offset) in in_streams {
            let known = slowest.entry(partition.clone()).or_insert(offset);
            *known = offset.min(*known);
        }
        slowest.retain(|partition, _| !(0..self.conducts.len()).any(|app| self.owes_commit(app, partition)));
        slowest
    }

    /// Returns true if an application is known to commit what it reads here, and its group has no offset yet.
    fn owes_commit(&self, app: usize, partition @ (topic, _): &Partition) -> bool {
        let mut known = self.conducts.get(app).into_iter().chain(self.usual.get(app));
        let commits = |it: &Conduct| it.is_in_share_group() || it.committed_topics.contains(topic);
        let reader = known.find(|it| commits(it) && it.positions.contains_key(partition));
        let Some(group) = reader.and_then(|it| it.groups.get(topic)) else { return false };

        let is_member =
            |other: &usize| *other == app || self.conducts[*other].groups.get(topic) == Some(group);
        !(0..self.conducts.len()).filter(is_member).any(|it| self.commits[it].contains_key(partition))
    }

    /// Lists those of the inner sources in which records wait, as far as Trial has read them itself. A consumer fetches a
    /// record long before it is due, so only a commit shows that it is done.
    pub fn backlog(&self) -> SortedSet<String> {
        let mut topics = SortedSet::new();
        for (conduct, committed) in self.conducts.iter().zip(&self.commits) {
            let sources = SortedSet::from_iter(inner_sources(self.plan, conduct, &self.given_up));
            let done = if conduct.commit().is_some() { committed } else { &conduct.positions };

            for (partition @ (topic, _), last) in self.last_read {
                if sources.contains(&topic) && !is_past(done, partition, *last) {
                    topics.insert(topic.clone());
                }
            }
        }
        topics
    }

    /// Lists the partitions of the streams, each with the position of its slowest reader and the one that is needed.
    pub fn queues(&self, may_leave_one: bool) -> Vec<(Partition, i64, i64)> {
        let position = |partition: &Partition| {
            let readers = self.conducts.iter().zip(&self.commits).filter(|(it, _)| it.fetches(&partition.0));
            let done =
                readers.map(|(it, committed)| if it.commit().is_some() { committed } else { &it.positions });
            done.map(|offsets| offsets.get(partition).copied().unwrap_or(0)).min().unwrap_or(0)
        };
        self.last_fed
            .iter()
            .map(|(it, last)| (it.clone(), position(it), last + i64::from(!may_leave_one)))
            .collect()
    }

    /// Lists the ids of the inputs that are not committed. If no application commits in Kafka, there are none.
    pub fn unsettled(&self, inputs: &[Entry]) -> SortedSet<String> {
        if self.conducts.iter().all(|conduct| conduct.commit().is_none()) {
            return SortedSet::new();
        }

        let committed = self.committed();
        let is_unsettled =
            |input: &&Entry| input.place.as_ref().is_some_and(|place| !is_committed(&committed, place));
        inputs.iter().filter(is_unsettled).filter_map(|input| input.id.clone()).collect()
    }
}

/// Returns true if each of these partitions has readers, and all of them are past its last offset.
pub(crate) fn has_fetched(conducts: &[Conduct], last_offsets: &Offsets) -> bool {
    last_offsets.iter().all(|(partition, last)| {
        let slowest = conducts.iter().filter_map(|conduct| conduct.positions.get(partition)).min();
        slowest.is_some_and(|position| position > last)
    })
}

/// Returns true if the committed offsets are past the record in this place.
pub(crate) fn is_committed(committed: &Offsets, place: &Place) -> bool {
    is_past(committed, &(place.topic.clone(), place.partition), place.offset)
}

/// Lists the topics whose end no try waits for, since the application never gets there.
pub(crate) fn given_up(seen: &Seen, baseline: Option<&Baseline>) -> SortedSet<String> {
    let known = baseline.into_iter().flat_map(|baseline| baseline.endless.iter().chain(&baseline.unfinished));
    seen.endless.iter().chain(known).cloned().collect()
}

/// Lists the topics that bring an application work which Trial has not written: links, and its own topics for retries.
pub(crate) fn inner_sources<'a>(
    plan: &'a TestPlan,
    conduct: &'a Conduct,
    given_up: &'a SortedSet<String>,
) -> impl Iterator<Item = &'a String> {
    let in_groups = conduct.groups.keys().filter(|topic| conduct.fetches(topic));
    let sources = conduct.sources.iter().chain(in_groups);
    sources.filter(|topic| !plan.is_stream(topic) && !given_up.contains(*topic))
}

/// Lists the topics that an application reads and that have no record, and those that it asks for in vain.
pub(crate) fn unfed(conducts: &[Conduct], log_ends: &Offsets) -> SortedSet<String> {
    let is_unfed = |conduct: &Conduct, topic: &str| {
        let own = log_ends.iter().filter(|((name, _), _)| name == topic);
        own.map(|(_, end)| *end).max().is_none_or(|end| end == 0 && conduct.fetches(topic))
    };
    let all = conducts.iter().flat_map(|it| it.named_topics.iter().filter(move |topic| is_unfed(it, topic)));
    all.filter(|topic| !topic.is_empty()).cloned().collect()
}

fn is_past(offsets: &Offsets, partition: &Partition, record: i64) -> bool {
    offsets.get(partition).is_some_and(|next| *next > record)
}
