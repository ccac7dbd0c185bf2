//! Explains what retries did: batches that were written twice or out of order, and records that failed.

use std::collections::BTreeMap;

use trial_node::{Offset, Time};

use super::facts::Found;
use super::inquiry::Inquiry;
use crate::describe::{between, error, when};
use crate::{Attempt, BatchId, Event, HostIndex, Outcome, PartitionIndex, Records};

/// The most attempts of one batch that are described.
const ATTEMPTS_MAX: usize = 2;

impl<'a> Inquiry<'a> {
    /// Explains the first batch that is in the log twice, or the one at `offset`.
    pub(super) fn duplicate(&mut self, partition: PartitionIndex, offset: Option<Offset>) -> Option<String> {
        let (facts, retried) = (self.facts, self.retried(partition));
        let mut seen = BTreeMap::new();
        let copies = facts.appends(partition).filter(|(_, it)| retried.contains_key(&it.batch));
        let mut pairs = copies.filter_map(|again| Some((seen.insert(again.1.batch, again)?, again)));
        let (first, again) = pairs.find(|(first, again)| {
            offset.is_none_or(|offset| first.1.offsets.contains(offset) || again.1.offsets.contains(offset))
                && facts.loss_of(partition, *first, first.1.offsets.first).is_none()
        })?;
        let position = [first, again]
            .iter()
            .find_map(|(_, it)| Some(offset.filter(|o| it.offsets.contains(*o))? - it.offsets.first));
        let record = facts.record_name(partition, first.1, first.1.offsets.first + position.unwrap_or(0));
        self.tell(first.0);
        // Only the attempt that wrote the first copy matters. Later ones that were refused wrote nothing.
        let until_written = |(_, it): &Found<'a, Attempt>| it.batch == first.1.batch && it.sent <= first.0.at;
        match facts.attempts(partition).filter(until_written).filter(|(_, it)| it.to == first.0.host).last() {
            Some(unanswered) if has_failed(unanswered.1) => self.failed_attempt(partition, unanswered),
            _ => self.failed_attempts(partition, first.1.batch),
        }
        let (at, leader) = (again.0.at, self.roster.host(again.0.host));
        self.say(
            at,
            format!(
                "the producer sent the batch again, and {leader} appended it at {} as {}",
                when(at),
                again.1.offsets
            ),
        );
        self.unprotected(at, retried[&first.1.batch].1, "kept the broker from recognizing a retry");
        Some(format!("{record} was written twice"))
    }

    /// Explains the first retried batch that a later batch of the same host overtook.
    pub(super) fn reordering(&mut self, partition: PartitionIndex) -> Option<String> {
        let facts = self.facts;
        let retried = Some(self.retried(partition)).filter(|retried| !retried.is_empty())?;
        let mut first_sent = BTreeMap::new();
        for (event, attempt) in facts.attempts(partition) {
            first_sent.entry(attempt.batch).or_insert((event.host, attempt.sent));
        }
        let mut newest = BTreeMap::new();
        let (late, early) = facts.appends(partition).find_map(|found| {
            let (host, sent) = first_sent.remove(&found.1.batch)?;
            let (newest_sent, overtaker) = newest.entry(host).or_insert((sent, found));
            if sent >= *newest_sent {
                (*newest_sent, *overtaker) = (sent, found);
            }
            (sent < *newest_sent && retried.contains_key(&found.1.batch)).then_some((found, *overtaker))
        })?;
        self.failed_attempts(partition, late.1.batch);
        let order = format!(
            "a later batch was appended first, as {}; the retry followed as {}",
            early.1.offsets, late.1.offsets
        );
        self.say(late.0.at, format!("{order} at {}", when(late.0.at)));
        self.unprotected(late.0.at, retried[&late.1.batch].1, "let a later batch overtake a retry");
        Some(format!(
            "{} was written out of order",
            facts.record_name(partition, late.1, late.1.offsets.first)
        ))
    }

    /// Explains why a producer gave up on records.
    pub(super) fn failure(&mut self, event: &Event, (records, failure): &(Records, String)) -> String {
        let (facts, from, client) = (self.facts, records.intended, self.roster.host(event.host));
        self.say(
            event.at,
            format!(
                "{client} gave up with {failure} at {}, after {}",
                when(event.at),
                between(from, event.at)
            ),
        );
        self.timed_out(event.host, "delivery.timeout.ms", from, event.at);
        if let Some(partition) = event.fact.partition() {
            let mut own = facts
                .attempts(partition)
                .filter(|(it, _)| it.host == event.host && (from..=event.at).contains(&it.at));
            if let Some(failed) = own.find(|(_, it)| it.outcome != Outcome::Answered) {
                self.failed_attempt(partition, failed);
                self.kafka_faults_at(failed.1.to, from, event.at);
            }
            self.unavailability(partition, event.host, from, event.at);
        }
        format!("{records} failed with {failure}")
    }

    /// Explains the first attempts to write a batch that failed.
    pub(super) fn failed_attempts(&mut self, partition: PartitionIndex, batch: BatchId) {
        let facts = self.facts;
        let failed = facts.attempts(partition).filter(|(_, it)| it.batch == batch && has_failed(it));
        failed.take(ATTEMPTS_MAX).for_each(|failed| self.failed_attempt(partition, failed));
    }

    pub(super) fn failed_attempt(&mut self, partition: PartitionIndex, (event, attempt): Found<'a, Attempt>) {
        let (client, broker, sent) =
            (self.roster.host(event.host), self.roster.host(attempt.to), attempt.sent);
        let effect = format!(
            "the request that {client} sent to {broker} at {} {} at {}",
            when(sent),
            attempt.outcome,
            when(event.at)
        );
        match self.obstacle_between(attempt.to, event.host, sent, event.at) {
            cause @ Some(_) => self.because(event.at, &effect, cause),
            None => {
                self.say(event.at, effect);
                self.unavailability(partition, event.host, sent, event.at);
            }
        }
        match attempt.outcome {
            Outcome::Abandoned => self.timed_out(event.host, "request.timeout.ms", sent, event.at),
            Outcome::Refused(code) if error(code) == "MESSAGE_TOO_LARGE" => {
                let limit = self.facts.number(partition, "max.message.bytes", sent);
                self.blame(format!("max.message.bytes={limit}"), "is less than the batch's size");
            }
            Outcome::Refused(code) if error(code) == "NOT_LEADER_OR_FOLLOWER" => {
                self.leader_left(partition, event.at)
            }
            _ => {}
        }
    }

    /// Names a client's timeout if the wait from `from` to `to` used it up.
    fn timed_out(&mut self, client: HostIndex, name: &str, from: Time, to: Time) {
        let limit = self.facts.client_setting(client, name).and_then(|ms| ms.parse::<u64>().ok());
        if let Some(limit) = limit.filter(|limit| to.since(from).as_millis() >= *limit) {
            self.say(to, format!("{} had waited for all of {name}={limit}", self.roster.host(client)));
        }
    }

    fn unprotected(&mut self, at: Time, attempt: &Attempt, effect: &str) {
        if !attempt.idempotent {
            self.blame("enable.idempotence=false".to_owned(), effect);
        } else if !self.blames_kafka {
            self.dead_end(at, "the producer is idempotent, and the broker's memory of it is not recorded");
        }
    }

    /// The batches with a failed attempt.
    fn retried(&self, partition: PartitionIndex) -> BTreeMap<BatchId, Found<'a, Attempt>> {
        self.facts
            .attempts(partition)
            .filter(|(_, it)| has_failed(it))
            .map(|found| (found.1.batch, found))
            .collect()
    }
}

pub(super) fn has_failed(attempt: &Attempt) -> bool {
    !matches!(attempt.outcome, Outcome::Answered | Outcome::OneWay)
}
