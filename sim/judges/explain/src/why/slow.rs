//! Explains where the time of a slow write, read or request went.

use trial_node::{Offset, Span, Time};
use trial_run_record::Trouble;
use trial_text::format::span;
use trial_wire::ApiKey;

use super::facts::{Facts, Found, pick};
use super::finding::Damage;
use super::inquiry::Inquiry;
use crate::describe::{api, between, list, when};
use crate::{Append, Attempt, Event, Fact, HostIndex, PartitionIndex, RequestOutcome, SentRequest};

/// An acknowledged write.
#[derive(Clone, Copy)]
pub(super) struct Write<'a> {
    pub(super) partition: PartitionIndex,
    pub(super) offset: Offset,
    /// The time from which its latency counts.
    pub(super) from: Time,
    /// The event in which its client got the acknowledgement.
    pub(super) acked: &'a Event,
}

/// The stages of a write.
#[derive(Clone, Copy)]
enum WriteStage {
    Producer,
    Request,
    Replication,
    Response,
}

/// The time that a write spent in one stage.
struct Wait<'a> {
    stage: WriteStage,
    from: Time,
    to: Time,
    what: &'a str,
}

impl Write<'_> {
    pub(super) fn latency(&self) -> Span {
        self.acked.at.since(self.from)
    }
}

impl<'a> Facts<'a> {
    /// Lists the writes of the workloads, and the batches of external clients from their first attempt on.
    pub(super) fn writes(&self, partition: PartitionIndex) -> impl Iterator<Item = Write<'a>> {
        let mut first_sent = trial_sorted::SortedMap::new();
        self.of(partition, Time::MAX).filter_map(move |acked| match acked.fact {
            Fact::Acked(_, records, offset) => {
                Some(Write { partition, offset, from: records.intended, acked })
            }
            Fact::Produced(_, it) if self.roster.hosts[acked.host.0 as usize].settings.is_empty() => {
                let from = first_sent.remove(&it.batch).unwrap_or(it.sent);
                first_sent.extend((it.outcome != RequestOutcome::Answered).then_some((it.batch, from)));
                (it.outcome == RequestOutcome::Answered).then_some(Write {
                    partition,
                    offset: it.offset,
                    from,
                    acked,
                })
            }
            _ => None,
        })
    }

    /// The attempt with which a write succeeded.
    pub(super) fn attempt_of(&self, write: &Write<'a>) -> Option<&'a Attempt> {
        let own = self.of(write.partition, write.acked.at).filter(|event| event.host == write.acked.host);
        let mut attempts = pick!(own, Fact::Produced(_, it) => it);
        attempts
            .rfind(|(_, it)| {
                (0..it.records.into()).contains(&(write.offset - it.offset)) && !super::retry::has_failed(it)
            })
            .map(|(_, it)| it)
    }

    /// The append that a successful attempt refers to.
    pub(super) fn append_of(&self, write: &Write<'a>, attempt: &Attempt) -> Option<Found<'a, Append>> {
        let mut copies = self.appends(write.partition).filter(|(_, it)| it.batch == attempt.batch);
        let by_offset = || {
            self.appends(write.partition)
                .rfind(|(event, it)| event.at <= write.acked.at && it.offsets.contains(write.offset))
        };
        // A broker that recompresses or stamps a batch changes its checksum.
        copies.rfind(|(_, it)| attempt.acks == 0 || it.offsets.first == attempt.offset).or_else(by_offset)
    }
}

/// The messages that a wait was for.
#[derive(Clone, Copy)]
enum Traffic {
    OneRequest,
    /// Any number of requests, one after the other.
    Backlog,
}

impl<'a> Inquiry<'a> {
    /// Splits a write's latency into stages, and explains the longest.
    pub(super) fn slow_write(&mut self, write: &Write<'a>) -> Option<String> {
        let facts = self.facts;
        let partition = write.partition;
        let client = write.acked.host;
        let done = write.acked.at;
        let attempt = facts.attempt_of(write)?;
        let (event, append) = facts.append_of(write, attempt)?;

        let name = self.roster.partition(partition);
        self.is_about(Trouble::SlowWrite { partition: name, from_ns: write.from.0, to_ns: done.0 });
        self.explains(Damage::SlowWrite(partition, write.offset));
        self.began_by(done);

        let leader = attempt.to;
        let offset = write.offset.max(append.offsets.first);
        let appended = event.at.clamp(attempt.sent, done);
        let committed = facts.log_reaches((partition, leader), event.at, &|log| log.high_watermark > offset);
        let committed = committed.filter(|_| attempt.acks < 0).unwrap_or(appended).clamp(appended, done);

        let in_client = format!("in {} before its last attempt", self.roster.host(client));
        let until_appended = format!("until {} appended it", self.roster.host(leader));
        let waits = [
            Wait { stage: WriteStage::Producer, from: write.from, to: attempt.sent, what: &in_client },
            Wait { stage: WriteStage::Request, from: attempt.sent, to: appended, what: &until_appended },
            Wait { stage: WriteStage::Replication, from: appended, to: committed, what: "for replication" },
            Wait { stage: WriteStage::Response, from: committed, to: done, what: "for the response" },
        ];

        let parts = waits.iter().filter(|wait| wait.from < wait.to);
        let parts = list(parts.map(|wait| format!("{} {}", between(wait.from, wait.to), wait.what)));
        let record = facts.record_name(partition, append, offset);
        self.say(write.from, format!("{record} was due at {}, and waited {parts}", when(write.from)));

        let Wait { stage, from, to, .. } = waits.into_iter().max_by_key(|wait| wait.to.since(wait.from))?;
        match stage {
            WriteStage::Producer => self.in_producer(write, attempt, from, to),
            WriteStage::Replication => self.in_replication((partition, leader), offset, from, to),
            WriteStage::Request | WriteStage::Response => {
                self.in_transit(partition, (leader, client), Traffic::OneRequest, from, to)
            }
        }
        Some(format!("{record} took {} to be acknowledged", span(write.latency().0)))
    }

    fn in_producer(&mut self, write: &Write<'a>, attempt: &Attempt, from: Time, to: Time) {
        let facts = self.facts;
        let client = write.acked.host;
        let name = self.roster.host(write.acked.host);
        let linger = facts.client_setting(client, "linger.ms").and_then(|ms| ms.parse().ok());
        if let Some(linger) = linger.filter(|ms| Span::from_millis(*ms).times(2) >= to.since(from)) {
            return self.blame(format!("linger.ms={linger}"), "held it back to fill a batch");
        }
        if let Some(cause) = self.obstacle(client, client, from, to) {
            return self.because(from, &format!("{name} could not send it"), Some(cause));
        }

        if self.full_buffer(Some(client), Some(write.partition), (from, to)) {
            return;
        }

        self.stall(write.partition, Some(client), from, to);
        let own = facts.during(from, to).filter(|event| event.host == client);
        let calls = pick!(own, Fact::Ended(call, _) if call.api != ApiKey::Fetch as i16 => call);
        let longest = calls.max_by_key(|(event, call)| event.at.since(call.sent));
        if let Some((event, call)) = longest.filter(|_| !self.has_root()) {
            self.say(event.at, format!("at {}, {}", when(event.at), self.roster.describe(event)));
            self.in_transit(write.partition, (call.to, client), Traffic::OneRequest, call.sent, event.at);
        } else if !self.has_root() {
            self.in_transit(write.partition, (attempt.to, client), Traffic::Backlog, from, to);
        }
    }

    fn in_replication(
        &mut self,
        (partition, leader): (PartitionIndex, HostIndex),
        offset: Offset,
        from: Time,
        to: Time,
    ) {
        let facts = self.facts;
        self.unavailability(partition, HostIndex::NONE, from, to);
        let Some((_, assignment)) = facts.assignments(partition, from).pop().filter(|_| !self.has_root())
        else {
            return;
        };

        let copied = |host: &HostIndex| {
            (facts.log_reaches((partition, *host), from, &|log| log.end > offset).unwrap_or(Time::MAX), *host)
        };
        let Some((at, last)) = assignment.isr.iter().map(copied).max() else { return };
        self.say(
            at.min(to),
            format!("acks=all waits for the whole ISR, and {} was the slowest", self.roster.host(last)),
        );
        self.in_transit(partition, (last, leader), Traffic::Backlog, from, to);
    }

    /// Explains the time that two hosts needed for an exchange: a fault, a busy machine or the network.
    fn in_transit(
        &mut self,
        partition: PartitionIndex,
        (host, peer): (HostIndex, HostIndex),
        traffic: Traffic,
        from: Time,
        to: Time,
    ) {
        let facts = self.facts;
        let roster = self.roster;
        let waited = to.since(from);
        let effect = format!(
            "the exchange between {} and {} took {}",
            roster.host(peer),
            roster.host(host),
            span(waited.0)
        );
        let cause = match traffic {
            Traffic::OneRequest => self.obstacle_of_request(host, peer, from, to),
            Traffic::Backlog => self.obstacle_between(host, peer, from, to),
        };
        if cause.is_some() {
            return self.because(from, &effect, cause);
        }

        let mut throttles =
            pick!(facts.rare(to).filter(|it| it.host == host), Fact::Throttled(client_id, _) => client_id);
        let (busy, busiest) = [host, peer]
            .map(|it| (self.busy(it, from, to), it))
            .into_iter()
            .max()
            .unwrap_or((Span::ZERO, host));
        let latency = roster.settings.get("network.latency");
        // Replication takes two trips. Blame the network if they make up half of the wait.
        let is_far =
            |text: &&String| crate::recording::duration(text).is_ok_and(|one_way| one_way.times(4) >= waited);

        if let Some(latency) = latency.filter(is_far) {
            self.blame(format!("network.latency={latency}"), "delays every message");
        } else if busy > Span::ZERO && busy.times(3) >= waited {
            self.say(
                from,
                format!("{effect}; {} spent {} of that on CPU and disk", roster.host(busiest), span(busy.0)),
            );
            let flush =
                Some(facts.number(partition, "flush.messages", to)).filter(|it| *it < i64::MAX as u64);
            let costs = self.settings_under("machine.").chain(flush.map(|it| format!("flush.messages={it}")));
            let clause = format!("{} was busy with CPU and disk ({})", roster.host(busiest), list(costs));
            self.suspect(Some(crate::proof::BUSY_MACHINE.to_owned()), &clause);
        } else if let Some((throttled, _)) =
            throttles.next_back().filter(|(_, client_id)| client_id.contains(roster.host(peer)))
        {
            self.say(throttled.at, format!("at {}, {}", when(throttled.at), roster.describe(throttled)));
            self.reason(format!(
                "{} throttled {} for exceeding its quota",
                roster.host(host),
                roster.host(peer)
            ));
        } else {
            let limits = Some(list(self.settings_under(""))).filter(|it| !it.is_empty());
            let limits = limits.map(|it| format!(" with {it}")).unwrap_or_default();
            self.dead_end(
                from,
                &format!("{effect}{limits} and no fault; queues in networks and machines are not recorded"),
            );
        }
    }

    fn settings_under(&self, prefix: &'static str) -> impl Iterator<Item = String> + use<'a> {
        let settings =
            self.roster.settings.iter().filter(move |(key, _)| key.starts_with(prefix) && key.contains('.'));
        settings.map(|(key, value)| format!("{key}={value}"))
    }

    /// The part of a period that a host spent on long steps.
    fn busy(&self, host: HostIndex, from: Time, to: Time) -> Span {
        let steps =
            pick!(self.facts.during(Time::ZERO, to).filter(|it| it.host == host), Fact::Busy(time) => *time);
        let mut total = Span::ZERO;
        let mut counted_to = from;
        for (event, time) in steps {
            let end = (event.at + time).min(to);
            total += end.since(event.at.max(counted_to));
            counted_to = counted_to.max(end);
        }
        total
    }

    /// Explains a request of any API.
    pub(super) fn slow_request(&mut self, (event, call): Found<'a, SentRequest>) -> String {
        let facts = self.facts;
        self.began_by(event.at);
        let cause = self.obstacle_of_request(call.to, event.host, call.sent, event.at);
        let group = self.roster.group_of(event.host);
        let mut changes = pick!(facts.during(call.sent, event.at), Fact::Group(it) if group.is_none_or(|own| own == it.name) => it);
        let rebalance = changes.rfind(|(it, _)| it.host == call.to && call.api == ApiKey::JoinGroup as i16);

        let effect = format!("sent at {}, {}", when(call.sent), self.roster.describe(event));
        match (cause, rebalance) {
            (None, Some((_, group))) => {
                self.say(call.sent, effect);
                self.reason(format!(
                    "the coordinator was waiting for the members of group {} to join",
                    group.name
                ));
            }
            (cause, _) => self.because(call.sent, &effect, cause),
        }

        self.kafka_faults_at(event.host, call.sent, event.at);
        format!("{} of {} took {}", api(call.api), self.roster.host(event.host), between(call.sent, event.at))
    }
}
