//! Works out what a step cost a topic and its producers.

use std::ops::Range;

use trial_node::Time;
use trial_sorted::{Sort, SortedSet};

use super::inquest::{Inquest, Served};
use super::ledger::{Ack, Record};
use crate::plan::Step;
use crate::record::{Figure, TopicCost};

/// A topic's figures, and the facts that the properties need.
pub(super) struct TopicOutcome {
    pub cost: TopicCost,
    /// The first acknowledgement of a moved producer in its new cluster.
    pub first_write: Option<Time>,
    /// The first time at which a record with `acks=all` arrived after that.
    pub first_late: Option<Time>,
}

impl Inquest<'_> {
    /// Returns `None` for a topic that nobody wrote to in the old cluster, such as a copy.
    pub fn topic(&self, topic: &str) -> Option<TopicOutcome> {
        let old = Vec::from_iter(self.old_records(topic));
        let moved = self.step.producers.get(topic);
        if old.is_empty() && moved.is_none() {
            return None;
        }

        let lost = Vec::from_iter(
            old.iter().filter(|(index, ..)| self.arrivals[*index].is_none()).map(|(.., ack)| ack.at),
        );
        let lost_span = lost
            .iter()
            .min()
            .zip(lost.iter().max())
            .map(|(first, last)| (*last).max(self.lost_at()).since(*first));
        let measured = |value| self.unreadable(topic).map_or(Figure::Measured(value), Figure::missing);

        let first_write = self.new_records(topic).map(|(.., ack)| ack.at).min().filter(|_| self.step.moves());
        let arrived_late =
            |index: usize| self.arrivals[index].filter(|at| first_write.is_some_and(|first| *at >= first));
        let late =
            Vec::from_iter(old.iter().filter_map(|(index, record, _)| Some((arrived_late(*index)?, record))));
        let durable = late.iter().filter(|(_, record)| self.ledger.producers[&record.producer].is_durable);

        let before = old.iter().filter(|(.., ack)| ack.at < self.lost_at());
        let mut latencies = Vec::from_iter(before.map(|(_, record, ack)| ack.at.since(record.intended).0));
        latencies.stable_sort();
        let percentile = |percent: usize| latencies.get(latencies.len() * percent / 100).copied();

        let cost = TopicCost {
            topic: topic.to_owned(),
            acked: old.len() as u64,
            lost: measured(lost.len() as u64),
            rpo_ns: measured(lost_span.unwrap_or_default().0),
            late: late.len() as u64,
            failed: self.failed(topic),
            producers_away_ns: moved.map(|_| self.producers_away(topic, &old)),
            latency_p50_ns: percentile(50),
            latency_p99_ns: percentile(99),
        };
        Some(TopicOutcome { cost, first_write, first_late: durable.map(|(at, _)| *at).min() })
    }

    /// Lists the records that the old cluster acknowledged while it was the topic's place.
    pub fn old_records<'s>(&'s self, topic: &'s str) -> impl Iterator<Item = (usize, &'s Record, Ack)> {
        let tenure = self.tenure(topic);
        self.acked().filter(move |(.., ack)| {
            let log = self.ledger.log(ack.log);
            log.cluster == self.step.from && log.topic() == topic && tenure.contains(&ack.at)
        })
    }

    /// Lists the records that the step's producers sent after the loss, and that the new cluster acknowledged.
    pub fn new_records<'s>(
        &'s self,
        topic: &str,
    ) -> impl Iterator<Item = (usize, &'s Record, Ack)> + use<'s> {
        let hosts = self.step.producers.get(topic).map_or(&[][..], Vec::as_slice);
        let producers = self.ledger.producers.iter().filter(|(_, producer)| hosts.contains(&producer.host));
        let numbers = SortedSet::from_iter(producers.map(|(number, _)| *number));
        let period = self.lost_at()..self.until(|step| step.producers.contains_key(topic));
        self.acked().filter(move |(_, it, _)| numbers.contains(&it.producer) && period.contains(&it.intended))
    }

    /// Returns the time between the steps that bring the topic's producers to the old cluster.
    fn tenure(&self, topic: &str) -> Range<Time> {
        // A step that only measures says nothing about the records that a later move leaves behind.
        let counts = |step: &Step| step.moves() || !self.step.moves();
        let arrives =
            |step: &&Step| counts(step) && step.to == self.step.from && step.producers.contains_key(topic);
        let since = self.plan.steps[..self.index].iter().rfind(arrives).map(|step| step.entry.acts_at());
        let next = self.plan.steps[self.index + 1..].iter().find(arrives);
        // Two losses that one cluster rides out share no records.
        let until = next.map(|step| if self.step.moves() { step.entry.acts_at() } else { self.lost_at() });
        since.unwrap_or(Time::ZERO)..until.unwrap_or(Time::MAX)
    }

    /// Says why a cluster that rode out a loss cannot show which of a topic's records it has kept.
    pub fn unreadable(&self, topic: &str) -> Option<String> {
        let ends = (!self.step.moves()).then(|| self.target.log_ends())?;
        let mut logs = self.ledger.logs.iter().filter(|it| it.cluster == self.step.to && it.topic() == topic);
        logs.find_map(|log| match ends.get(&log.partition) {
            None => Some(format!("{} had no leader at the end", log.partition)),
            Some(ends) => (ends.high_watermark < ends.log_end_offset)
                .then(|| format!("{} had uncommitted records at the end", log.partition)),
        })
    }

    fn failed(&self, topic: &str) -> u64 {
        let period = self.lost_at()..self.until(|step| step.producers.contains_key(topic));
        let failures =
            self.ledger.producers.values().filter(|it| it.topic == topic).flat_map(|it| &it.failures);
        let own = failures
            .filter(|it| [self.step.from, self.step.to].contains(&it.cluster) && period.contains(&it.at));
        own.map(|failure| failure.records).sum()
    }

    fn producers_away(&self, topic: &str, old: &[(usize, &Record, Ack)]) -> Figure {
        let served = || {
            self.new_records(topic).map(|(_, it, ack)| Served {
                log: ack.log,
                unit: ack.log,
                due: it.intended,
                at: ack.at,
            })
        };
        let Some(back) = Inquest::back_at(served()) else {
            return Figure::missing(format!(
                "{} acknowledged none of their records afterwards",
                self.target_name()
            ));
        };

        let written = SortedSet::from_iter(served().map(|it| it.log));
        let hosts = &self.step.producers[topic];
        let failures =
            self.ledger.producers.values().filter(|it| hosts.contains(&it.host)).flat_map(|it| &it.failures);
        let mut refusing = failures.filter(|it| it.at >= self.lost_at()).filter_map(|it| it.log);
        if let Some(log) = refusing.find(|log| !written.contains(log)) {
            return Figure::missing(format!("{} took no record afterwards", self.ledger.log(log).partition));
        }
        Figure::Measured(self.away(back, old.iter().map(|(.., ack)| ack.at)).0)
    }
}
