//! Puts events into words.

use std::borrow::Cow;
use std::fmt;

use trial_node::{DecisionEffect, Time};
use trial_text::format::{counted, span};
use trial_wire::{ApiKey, ErrorCode};

use crate::{
    Acknowledgement, Assignment, Event, Fact, HostIndex, Intent, Membership, Offsets, OutsideCall, Ownership,
    ProcessState, RecordRange, RequestOutcome, Roster, ShareDeed, SharedRecords,
};

impl Roster {
    /// Describes an event on one line, with its time and kind.
    pub(crate) fn line(&self, event: &Event) -> String {
        format!("{:>12}  {:<12} {}", event.at.to_string(), event.fact.kind(), self.describe(event))
    }

    /// Describes an event in a clause.
    pub(crate) fn describe(&self, event: &Event) -> String {
        let host = self.host(event.host);
        let tp = event.fact.partition().map(|partition| self.partition(partition)).unwrap_or_default();
        printable(&match &event.fact {
            Fact::Injected(i) => format!("{}{}", self.faults[*i].what, self.faults[*i].tag("")),
            Fact::Healed(i) => match self.faults[*i].number {
                Some(number) => format!("fault {number} ended ({})", self.faults[*i].what),
                None => format!("a stop ended ({})", self.faults[*i].what),
            },
            Fact::Process(process) => format!("{host} {process}"),
            Fact::Busy(time) => format!("{host} needed {} for one input", span(time.0)),
            Fact::Controls(Some(epoch)) => format!("{host} became the controller in epoch {epoch}"),
            Fact::Controls(None) => format!("{host} stopped being the controller"),
            Fact::Fenced(broker) => format!("the controller fenced {}", self.host(*broker)),
            Fact::Unfenced(broker) => format!("the controller unfenced {}", self.host(*broker)),
            Fact::UncleanElection(_, epoch) => format!("{tp} had an unclean election for epoch {epoch}"),
            Fact::Assigned(_, assignment) => format!("{tp} has {}", self.assignment(assignment)),
            Fact::Deleted(_) => format!("{tp} was deleted"),
            Fact::Configured(set) => {
                format!("{} has {}={}", set.topic.as_deref().unwrap_or("the cluster"), set.name, set.value)
            }
            Fact::Leads(_, epoch, end) => {
                format!("{host} began to lead {tp} in epoch {epoch} at offset {end}")
            }
            Fact::Log(_, log) => {
                format!("{tp} on {host} ends at {}, high watermark {}", log.end, log.high_watermark)
            }
            Fact::Cut(_, cut) if cut.at_restart => {
                format!("{host} came back without {} of {tp}", cut.removed)
            }
            Fact::Cut(_, cut) => format!("{host} truncated {} of {tp}", cut.removed),
            Fact::Appended(_, append) => format!("{host} appended {} to {tp}", append.offsets),
            Fact::Sent(call) => format!("{host} sent {} to {}", api(call.api), self.host(call.to)),
            Fact::Ended(call, outcome) => {
                let to = self.host(call.to);
                let took = between(call.sent, event.at);
                format!("{} from {host} to {to} {outcome} after {took}", api(call.api))
            }
            Fact::Produced(_, attempt) => {
                let records = counted(attempt.records.into(), "record");
                format!("a batch of {records} from {host} for {tp} {}", attempt.outcome)
            }
            Fact::Acked(_, records, offset) => {
                format!("{host} had {records} acknowledged at {tp} offset {offset}")
            }
            Fact::Failed(_, failure) => format!("{host} gave up on {} with {}", failure.0, failure.1),
            Fact::Copied(_, inputs, to, offset) => {
                format!(
                    "{host} wrote the output for {tp} {inputs} to {} offset {offset}",
                    self.partition(*to)
                )
            }
            Fact::Read(_, offsets) => format!("{host} read {tp} {offsets}"),
            Fact::Ownership(change, partitions) => {
                format!("{host} {change} {}", list(partitions.iter().map(|p| self.partition(*p))))
            }
            Fact::Group(group) => {
                let state = group.state();
                let members = counted(group.members as u64, "member");
                format!("group {} is {state} in epoch {} with {members}", group.name, group.epoch)
            }
            Fact::OffsetGone(_, group) => format!("group {group} no longer had a committed offset for {tp}"),
            Fact::Committed(_, group, offset) => format!("group {group} committed {tp} offset {offset}"),
            Fact::Transaction(it) => {
                format!("transactional id {} is {} in epoch {}", it.id, it.state, it.producer.1)
            }
            Fact::Shared(_, records) => shared(host, &tp, records),
            Fact::Outside(call) => self.outside_call(event.host, call),
            Fact::Member(member) => format!("{host} {}", self.membership(member)),
            Fact::Decided(partition, it) => {
                let did = match it.effect {
                    DecisionEffect::Waited if it.since == event.at => "had to wait".to_owned(),
                    DecisionEffect::Waited => format!("waited {}", between(it.since, event.at)),
                    DecisionEffect::GaveUp => "gave up".to_owned(),
                    DecisionEffect::Refused => "refused or held back something".to_owned(),
                    DecisionEffect::Removed => "removed data".to_owned(),
                    DecisionEffect::Allowed => "took a risk".to_owned(),
                };
                let place = partition.map(|_| format!(" in {tp}")).unwrap_or_default();
                format!("{host} {did}{place} because of {}={} (try {})", it.setting, it.value, it.other)
            }
            Fact::KafkaFault(_, note) => format!("{host} hit Kafka's bug {}: {}", note.kind, note.text),
            Fact::Traced(_, note) | Fact::Tasks(_, note) | Fact::Throttled(_, note) => {
                format!("{host}: {}", note.text)
            }
            Fact::Violated(.., note) => format!("{} was violated: {}", note.kind, note.text),
        })
        .into_owned()
    }

    /// Names an external client. Several may share a host.
    pub(crate) fn client(&self, host: HostIndex, call: &OutsideCall) -> String {
        match call.client.as_str() {
            "" => self.host(host).to_owned(),
            client => format!("{} (client {client})", self.host(host)),
        }
    }

    pub(crate) fn outside_call(&self, host: HostIndex, call: &OutsideCall) -> String {
        let client = self.client(host, call);
        let tp = call.intent.partition().map(|partition| self.partition(partition)).unwrap_or_default();

        let request = match &call.intent {
            Intent::Fetch { offsets, committed_only, .. } => {
                let level = if *committed_only { "read_committed" } else { "read_uncommitted" };
                return format!("{client} fetched {tp} {offsets} with {level}");
            }
            Intent::Write { records, .. } => {
                format!("write {} to {tp}", counted((*records).into(), "record"))
            }
            Intent::Commit { group, offset, transaction, .. } => {
                let within = transaction
                    .as_ref()
                    .map_or("outside any transaction".to_owned(), |id| format!("in a transaction of {id}"));
                format!("commit {tp} offset {offset} for group {group}, {within}")
            }
            Intent::Init { id, .. } => format!("take over the transactional id {id}"),
            Intent::End { id, commit: true } => format!("commit the transaction of {id}"),
            Intent::End { id, commit: false } => format!("abort the transaction of {id}"),
        };

        format!("{client} asked to {request}; the request {}", ending(call.outcome))
    }

    fn membership(&self, Membership { group, partitions, .. }: &Membership) -> String {
        match partitions.as_deref() {
            None => format!("stopped being a member of group {group}"),
            Some([]) => format!("was assigned nothing in group {group}"),
            Some(all) => {
                format!("was assigned {} in group {group}", list(all.iter().map(|p| self.partition(*p))))
            }
        }
    }

    fn assignment(&self, Assignment { leader, epoch, isr, .. }: &Assignment) -> String {
        let leader = leader.map_or("no leader".to_owned(), |leader| format!("leader {}", self.host(leader)));
        let isr = if isr.is_empty() { "an empty ISR".to_owned() } else { format!("ISR {}", self.names(isr)) };
        format!("{leader} in epoch {epoch}, with {isr}")
    }

    pub(crate) fn names(&self, hosts: &[HostIndex]) -> String {
        list(hosts.iter().map(|host| self.host(*host).to_owned()))
    }
}

fn shared(host: &str, tp: &str, SharedRecords { group, offsets, deed }: &SharedRecords) -> String {
    let records = format!("{tp} {offsets} in share group {group}");
    match deed {
        ShareDeed::Delivered(count) => format!("{host} got {records}, with delivery count {count}"),
        ShareDeed::Acknowledged(answer, _, outcome) => {
            let verb = match answer {
                Acknowledgement::Accept => "accept",
                Acknowledgement::Release => "release",
                Acknowledgement::Reject => "reject",
                Acknowledgement::Renew => "renew its lock on",
            };
            format!("{host} asked to {verb} {records}; the request {}", ending(*outcome))
        }
        ShareDeed::Expired => format!("the lock on {records} expired at {host}"),
        ShareDeed::Exhausted => format!("{host} gave up on {records} at the delivery limit"),
        ShareDeed::Skipped => format!("{host} skipped {records}, because the log's start had moved on"),
        ShareDeed::DeadLetter(queue) => format!("{host} wrote {records} to the dead letter queue {queue}"),
        ShareDeed::DeadLetterLost(why) => format!("{host} archived {records} without a dead letter: {why}"),
    }
}

fn ending(outcome: RequestOutcome) -> String {
    match outcome {
        RequestOutcome::Answered => "succeeded".to_owned(),
        other => other.to_string(),
    }
}

impl Fact {
    /// The word by which the debugger finds such facts.
    pub(crate) fn kind(&self) -> &str {
        match self {
            Fact::Injected(_) => "fault",
            Fact::Healed(_) => "heal",
            Fact::Process(_) => "process",
            Fact::Busy(_) => "busy",
            Fact::Controls(_) => "controller",
            Fact::Fenced(_) => "fenced",
            Fact::Unfenced(_) => "unfenced",
            Fact::UncleanElection(..) => "unclean",
            Fact::Assigned(_, assignment) if assignment.leader.is_none() => "offline",
            Fact::Assigned(..) => "isr",
            Fact::Deleted(_) => "deleted",
            Fact::Configured(_) => "config",
            Fact::Leads(..) => "leader",
            Fact::Log(..) => "log",
            Fact::Cut(..) => "truncation",
            Fact::Appended(..) => "append",
            Fact::Sent(_) => "request",
            Fact::Ended(_, RequestOutcome::Answered | RequestOutcome::OneWay) => "response",
            Fact::Ended(..) => "unanswered",
            Fact::Produced(_, attempt) if matches!(attempt.outcome, RequestOutcome::Refused(_)) => "refused",
            Fact::Produced(..) => "batch",
            Fact::Acked(..) => "ack",
            Fact::Failed(..) => "failed",
            Fact::Copied(..) => "output",
            Fact::Read(..) => "read",
            Fact::Shared(_, records) => match records.deed {
                ShareDeed::Delivered(_) => "read",
                ShareDeed::Acknowledged(..) => "acknowledge",
                _ => "record-state",
            },
            Fact::Outside(call) => match call.intent {
                Intent::Write { .. } => "write",
                Intent::Fetch { .. } => "read",
                Intent::Commit { .. } => "offset-commit",
                Intent::Init { .. } => "init-txn",
                Intent::End { .. } => "end-txn",
            },
            Fact::Ownership(..) | Fact::Member(_) => "assignment",
            Fact::Group(group) => group.state(),
            Fact::Committed(..) | Fact::OffsetGone(..) => "commit",
            Fact::Transaction(_) => "transaction",
            Fact::Decided(..) => "decided",
            Fact::KafkaFault(..) => "kafka-fault",
            Fact::Traced(_, note) | Fact::Tasks(_, note) | Fact::Throttled(_, note) => &note.kind,
            Fact::Violated(..) => "violation",
        }
    }
}

impl crate::Injection {
    /// Describes the fault in a clause, with its time, number and end.
    pub(crate) fn told(&self) -> String {
        let end = match self.to {
            Some(to) if to == self.from => String::new(),
            Some(to) => format!(", until {}", when(to)),
            None => ", never healed".to_owned(),
        };
        format!("at {}, {}{}", when(self.from), self.what, self.tag(&end))
    }
}

impl crate::Group {
    pub(crate) fn state(&self) -> &'static str {
        match (self.rebalancing, self.members) {
            (true, _) => "rebalancing",
            (false, 0) => "empty",
            (false, _) => "stable",
        }
    }
}

impl fmt::Display for ProcessState {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            ProcessState::Started => "started",
            ProcessState::Killed => "was killed",
            ProcessState::PoweredOff => "lost power",
            ProcessState::Paused => "was paused",
            ProcessState::Resumed => "resumed",
            ProcessState::ShutDown => "shut down",
            ProcessState::Failed(why) => return write!(f, "failed ({why})"),
        })
    }
}

impl fmt::Display for Ownership {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Ownership::Assigned => "was assigned",
            Ownership::Revoked => "gave up",
            Ownership::Lost => "learned that it had lost",
        })
    }
}

impl fmt::Display for RequestOutcome {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            RequestOutcome::Answered => "was answered",
            RequestOutcome::Refused(code) => return write!(f, "was answered with {}", error(*code)),
            RequestOutcome::OneWay => "needed no answer",
            RequestOutcome::Disconnected => "lost its connection",
            RequestOutcome::Abandoned => "was given up without an answer",
            RequestOutcome::SenderStopped => "ended with its sender's process",
        })
    }
}

impl fmt::Display for Offsets {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.count() {
            1 => write!(f, "offset {}", self.first),
            _ => write!(f, "offsets {} to {}", self.first, self.end + -1),
        }
    }
}

impl fmt::Display for RecordRange {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let RecordRange { producer, first, count, .. } = *self;
        match count {
            1 => write!(f, "record {first} of producer {producer}"),
            _ => write!(f, "records {first} to {} of producer {producer}", first + u64::from(count) - 1),
        }
    }
}

pub(crate) fn api(key: i16) -> String {
    ApiKey::try_from(key).map_or_else(|_| format!("API {key}"), |api| format!("{api:?}"))
}

pub(crate) fn error(code: i16) -> &'static str {
    trial_client::errors::name(ErrorCode::try_from_code(code).unwrap_or(ErrorCode::UnknownServerError))
}

/// Formats a time for a sentence: `20.1 s`.
pub(crate) fn when(at: Time) -> String {
    at.in_words()
}

pub(crate) fn between(from: Time, to: Time) -> String {
    span(to.since(from).0)
}

/// Joins items as in `a, b and c`.
pub fn list(items: impl IntoIterator<Item = String>) -> String {
    let mut items: Vec<String> = items.into_iter().collect();
    let last = items.pop().unwrap_or_default();
    if items.is_empty() { last } else { format!("{} and {last}", items.join(", ")) }
}

/// Replaces control characters, which a client may put into a group's name.
pub(crate) fn printable(text: &str) -> Cow<'_, str> {
    if text.bytes().all(|byte| matches!(byte, b' '..=b'~')) {
        return text.into();
    }
    text.replace(char::is_control, "\u{fffd}").into()
}
