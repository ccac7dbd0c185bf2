//! Explains what retries did: batches that were written twice or out of order, and records that failed.

use trial_node::{Offset, Time};
use trial_run_record::Trouble;
use trial_sorted::SortedMap;
use trial_wire::ErrorCode;

use super::facts::Found;
use super::finding::Damage;
use super::inquiry::Inquiry;
use crate::describe::{between, when};
use crate::{Append, Attempt, BatchId, Event, HostIndex, PartitionIndex, RecordRange, RequestOutcome};

/// The most attempts of one batch that are described.
const ATTEMPTS_MAX: usize = 2;

impl<'a> Inquiry<'a> {
    /// Explains the first batch that is in the log twice, or the one at `offset`.
    pub(super) fn duplicate(&mut self, partition: PartitionIndex, offset: Option<Offset>) -> Option<String> {
        let facts = self.facts;
        let retried = self.retried(partition);

        let mut seen = SortedMap::new();
        let copies = facts.appends(partition).filter(|(_, it)| retried.contains_key(&it.batch));
        let mut pairs = copies.filter_map(|again @ (_, it)| Some((seen.insert(it.batch, again)?, again)));
        let ((written, first), (rewritten, again)) = pairs.find(|&(found @ (_, first), (_, again))| {
            let is_asked_for =
                offset.is_none_or(|it| first.offsets.contains(it) || again.offsets.contains(it));
            // A deposed leader's copy never counts. If an election dropped the first copy, the retry is the only one.
            is_asked_for
                && again.epoch >= first.epoch
                && facts.loss_of(partition, found, first.offsets.first).is_none()
        })?;

        let position_in =
            |copy: &Append| Some(offset.filter(|it| copy.offsets.contains(*it))? - copy.offsets.first);
        let position = position_in(first).or_else(|| position_in(again)).unwrap_or(0);
        let record = facts.record_name(partition, first, first.offsets.first + position);
        self.is_about(Trouble::Duplicated);
        self.explains(Damage::WrittenTwice(partition, first.offsets.first + position));
        self.began_by(rewritten.at);
        self.tell(written);

        // Only the attempt that wrote the first copy matters. Later ones that were refused wrote nothing.
        let until_written = |(_, it): &Found<'a, Attempt>| it.batch == first.batch && it.sent <= written.at;
        match facts.attempts(partition).filter(until_written).filter(|(_, it)| it.to == written.host).last() {
            Some(unanswered @ (_, attempt)) if has_failed(attempt) => {
                self.failed_attempt(partition, unanswered)
            }
            _ => self.failed_attempts(partition, first.batch),
        }

        let at = rewritten.at;
        let leader = self.roster.host(rewritten.host);
        self.say(
            at,
            format!(
                "the producer sent the batch again, and {leader} appended it at {} as {}",
                when(at),
                again.offsets
            ),
        );
        self.unprotected(at, retried[&first.batch], "kept the broker from recognizing a retry");
        Some(format!("{record} was written twice"))
    }

    /// Explains the first retried batch that a later batch of the same host overtook.
    pub(super) fn reordering(&mut self, partition: PartitionIndex) -> Option<String> {
        let facts = self.facts;
        let retried = Some(self.retried(partition)).filter(|retried| !retried.is_empty())?;

        let mut first_sent = SortedMap::new();
        for (event, attempt) in facts.attempts(partition) {
            first_sent.entry(attempt.batch).or_insert((event.host, attempt.sent));
        }

        let mut newest = SortedMap::new();
        let (appended, late, early) = facts.appends(partition).find_map(|(event, append)| {
            let (host, sent) = first_sent.remove(&append.batch)?;
            let (newest_sent, overtaker) = newest.entry(host).or_insert((sent, append));
            if sent >= *newest_sent {
                *newest_sent = sent;
                *overtaker = append;
            }
            (sent < *newest_sent && retried.contains_key(&append.batch))
                .then_some((event, append, *overtaker))
        })?;

        self.is_about(Trouble::OutOfOrder);
        self.explains(Damage::OutOfOrder(partition, late.offsets.first));
        self.began_by(appended.at);

        let attempts =
            Vec::from_iter(facts.attempts(partition).filter(|(_, attempt)| attempt.batch == late.batch));
        // A request can outlive its sender on the network.
        let latecomer = if let [only] = attempts[..] {
            self.failed_attempt_until(partition, only, appended.at);
            "the delayed request"
        } else {
            self.failed_attempts(partition, late.batch);
            "the retry"
        };
        let order = format!(
            "a later batch was appended first, as {}; {latecomer} followed as {}",
            early.offsets, late.offsets
        );
        self.say(appended.at, format!("{order} at {}", when(appended.at)));
        self.unprotected(appended.at, retried[&late.batch], "let a later batch overtake a retry");
        Some(format!("{} was written out of order", facts.record_name(partition, late, late.offsets.first)))
    }

    /// Explains why a producer gave up on records.
    pub(super) fn failure(&mut self, event: &Event, (records, failure): &(RecordRange, String)) -> String {
        let facts = self.facts;
        let from = records.intended;
        let client = self.roster.host(event.host);
        self.is_about(Trouble::Failed);
        self.explains(Damage::Failed(*records));
        self.began_by(event.at);

        self.say(
            event.at,
            format!(
                "{client} gave up with {failure} at {}, after {}",
                when(event.at),
                between(from, event.at)
            ),
        );
        self.timed_out(event.host, "delivery.timeout.ms", from, event.at);
        let topic = event.fact.partition().map(|it| self.roster.entry(it).topic.as_str());
        self.error_of_send(client, topic, failure, (from, event.at));

        if let Some(partition) = event.fact.partition() {
            let mut own = facts
                .attempts(partition)
                .filter(|(it, _)| it.host == event.host && (from..=event.at).contains(&it.at));
            if let Some(failed @ (_, attempt)) = own.find(|(_, it)| it.outcome != RequestOutcome::Answered) {
                self.failed_attempt(partition, failed);
                self.kafka_faults_at(attempt.to, from, event.at);
            }
            self.unavailability(partition, event.host, from, event.at);
        } else if let Some(reason) = trial_workloads::serializer_failure(failure) {
            self.reason(reason.to_owned());
        } else {
            self.tell_address(Some(event.host), (from, event.at));
            self.full_buffer(Some(event.host), None, (from, event.at));
            self.timed_out(event.host, "max.block.ms", from, event.at);
        }
        format!("{records} failed with {failure}")
    }

    /// Explains the first attempts to write a batch that failed.
    pub(super) fn failed_attempts(&mut self, partition: PartitionIndex, batch: BatchId) {
        let facts = self.facts;
        let failed = facts.attempts(partition).filter(|(_, it)| it.batch == batch && has_failed(it));
        for attempt in failed.take(ATTEMPTS_MAX) {
            self.failed_attempt(partition, attempt);
        }
    }

    pub(super) fn failed_attempt(
        &mut self,
        partition: PartitionIndex,
        failed @ (event, _): Found<'a, Attempt>,
    ) {
        self.failed_attempt_until(partition, failed, event.at);
    }

    /// Explains a failed attempt whose request may have `arrived` only after its sender had given up.
    fn failed_attempt_until(
        &mut self,
        partition: PartitionIndex,
        (event, attempt): Found<'a, Attempt>,
        arrived: Time,
    ) {
        let client = self.roster.host(event.host);
        let broker = self.roster.host(attempt.to);
        let sent = attempt.sent;
        let arrival = if arrived > event.at {
            format!(", and arrived only at {}", when(arrived))
        } else {
            String::new()
        };
        let effect = format!(
            "the request that {client} sent to {broker} at {} {} at {}{arrival}",
            when(sent),
            attempt.outcome,
            when(event.at)
        );

        let end = arrived.max(event.at);
        match self.obstacle_of_request(attempt.to, event.host, sent, end) {
            cause @ Some(_) => self.because(event.at, &effect, cause),
            None => {
                self.say(event.at, effect);
                self.unavailability(partition, event.host, sent, end);
            }
        }

        match attempt.outcome {
            RequestOutcome::Abandoned => self.timed_out(event.host, "request.timeout.ms", sent, event.at),
            RequestOutcome::Refused(code) if code == ErrorCode::MessageTooLarge.code() => {
                // Brokers can differ in their configs, so the word of the one that refused counts first.
                let own = self.facts.decided_value(attempt.to, partition, "max.message.bytes", event.at);
                let limit = own.unwrap_or_else(|| self.facts.number(partition, "max.message.bytes", sent));
                self.blame(format!("max.message.bytes={limit}"), "is less than the batch's size");
            }
            RequestOutcome::Refused(code) if code == ErrorCode::NotLeaderOrFollower.code() => {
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
        } else if !self.blames_kafka() {
            self.dead_end(at, "the producer is idempotent, and the broker's memory of it is not recorded");
        }
    }

    /// The batches with a failed attempt.
    fn retried(&self, partition: PartitionIndex) -> SortedMap<BatchId, &'a Attempt> {
        self.facts
            .attempts(partition)
            .filter(|(_, it)| has_failed(it))
            .map(|(_, it)| (it.batch, it))
            .collect()
    }
}

pub(super) fn has_failed(attempt: &Attempt) -> bool {
    !matches!(attempt.outcome, RequestOutcome::Answered | RequestOutcome::OneWay)
}
