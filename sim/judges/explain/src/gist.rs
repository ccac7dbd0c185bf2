//! Reduces the events of two runs to what a reader sees of them, so that they can be compared.
//!
//! Each run numbers its hosts, partitions and faults by itself. A gist has numbers that both runs share, and lacks the
//! fields that no description shows, such as the checksum of a batch.

use trial_faults::FaultKind;
use trial_node::{LeaderEpoch, Offset, ProducerId, Span, Time};

use crate::{
    Append, BatchId, BatchKind, Event, Fact, HostIndex, Intent, Log, Partition, PartitionIndex, Protocol,
    Roster, SentRequest, ShareDeed,
};

const NO_BATCH: BatchId = BatchId { crc: 0, timestamp: 0 };

/// The hosts, partitions and faults of all runs so far.
#[derive(Default)]
pub(crate) struct SharedNames {
    hosts: Vec<String>,
    partitions: Vec<Partition>,
    faults: Vec<Strike>,
}

/// A fault without its time and its number.
#[derive(PartialEq)]
struct Strike {
    kind: FaultKind,
    is_fault: bool,
    delay: Option<Span>,
    /// Only this has the size of a slow disk, a limit or a skew.
    what: String,
    hosts: Vec<HostIndex>,
    links: Vec<(HostIndex, HostIndex)>,
}

/// The shared numbers, by those of one run.
pub(crate) struct Numbering {
    hosts: Vec<HostIndex>,
    partitions: Vec<PartitionIndex>,
    faults: Vec<usize>,
}

/// An event without its time.
#[derive(PartialEq)]
pub(crate) struct Gist {
    host: HostIndex,
    fact: Fact,
}

impl SharedNames {
    /// Adds the names of a run.
    pub(crate) fn of(&mut self, roster: &Roster) -> Numbering {
        let hosts = roster.hosts.iter().map(|host| place_of(&mut self.hosts, host.name.clone()));
        let partitions =
            roster.partitions.iter().map(|partition| place_of(&mut self.partitions, partition.clone()));
        let mut numbering = Numbering {
            hosts: hosts.map(|place| HostIndex(place as u32)).collect(),
            partitions: partitions.map(|place| PartitionIndex(place as u32)).collect(),
            faults: Vec::new(),
        };

        for fault in &roster.faults {
            let strike = Strike {
                kind: fault.kind,
                is_fault: fault.is_fault(),
                delay: fault.delay,
                what: fault.what.clone(),
                hosts: numbering.hosts(&fault.hosts),
                links: fault
                    .links
                    .iter()
                    .map(|(from, to)| (numbering.host(*from), numbering.host(*to)))
                    .collect(),
            };
            numbering.faults.push(place_of(&mut self.faults, strike));
        }
        numbering
    }
}

impl Numbering {
    pub(crate) fn gist(&self, event: &Event) -> Gist {
        let mut fact = event.fact.clone();
        self.renumber(&mut fact);
        blank_unseen(&mut fact);

        // These belong to the cluster, whichever host has noticed them.
        let is_of_cluster = matches!(
            fact,
            Fact::Fenced(_)
                | Fact::Unfenced(_)
                | Fact::UncleanElection(..)
                | Fact::Group(_)
                | Fact::Committed(..)
                | Fact::OffsetGone(..)
                | Fact::Transaction(_)
        );
        Gist { host: if is_of_cluster { HostIndex::NONE } else { self.host(event.host) }, fact }
    }

    fn renumber(&self, fact: &mut Fact) {
        let renumber = |partition: &mut PartitionIndex| *partition = self.partitions[partition.0 as usize];
        match fact {
            Fact::Injected(fault) | Fact::Healed(fault) => *fault = self.faults[*fault],
            Fact::Fenced(broker) | Fact::Unfenced(broker) => *broker = self.host(*broker),
            Fact::Sent(request) | Fact::Ended(request, _) => request.to = self.host(request.to),
            Fact::Assigned(partition, assignment) => {
                renumber(partition);
                assignment.leader = assignment.leader.map(|leader| self.host(leader));
                assignment.isr = self.hosts(&assignment.isr);
            }
            Fact::Copied(from, _, to, _) => {
                renumber(from);
                renumber(to);
            }
            Fact::Ownership(_, partitions) => partitions.iter_mut().for_each(renumber),
            Fact::Member(member) => member.partitions.iter_mut().flatten().for_each(renumber),
            Fact::Outside(call) => match &mut call.intent {
                Intent::Write { partition, .. }
                | Intent::Fetch { partition, .. }
                | Intent::Commit { partition, .. } => renumber(partition),
                Intent::Init { .. } | Intent::End { .. } => {}
            },
            Fact::UncleanElection(partition, _)
            | Fact::Deleted(partition)
            | Fact::Leads(partition, ..)
            | Fact::Log(partition, _)
            | Fact::Cut(partition, _)
            | Fact::Appended(partition, _)
            | Fact::Produced(partition, _)
            | Fact::Acked(partition, ..)
            | Fact::Read(partition, _)
            | Fact::Shared(partition, _)
            | Fact::OffsetGone(partition, _)
            | Fact::Committed(partition, ..) => renumber(partition),
            Fact::Failed(partition, _)
            | Fact::KafkaFault(partition, _)
            | Fact::Decided(partition, _)
            | Fact::Traced(partition, _)
            | Fact::Violated(partition, ..) => partition.iter_mut().for_each(renumber),
            Fact::Process(_)
            | Fact::Busy(_)
            | Fact::Controls(_)
            | Fact::Configured(_)
            | Fact::Group(_)
            | Fact::Transaction(_)
            | Fact::Throttled(..)
            | Fact::Tasks(..) => {}
        }
    }

    fn host(&self, host: HostIndex) -> HostIndex {
        self.hosts.get(host.0 as usize).copied().unwrap_or(HostIndex::NONE)
    }

    fn hosts(&self, hosts: &[HostIndex]) -> Vec<HostIndex> {
        hosts.iter().map(|host| self.host(*host)).collect()
    }
}

/// Runs that parted at one of these fields would be shown with two equal lines.
fn blank_unseen(fact: &mut Fact) {
    match fact {
        Fact::Assigned(_, assignment) => {
            assignment.replicas.clear();
            assignment.elr.clear();
        }
        Fact::Log(_, log) => {
            *log = Log { end: log.end, high_watermark: log.high_watermark, ..Log::default() }
        }
        Fact::Cut(_, cut) => cut.flushed = Offset::ZERO,
        Fact::Appended(_, append) => {
            *append = Append {
                batch: NO_BATCH,
                offsets: append.offsets,
                epoch: LeaderEpoch(0),
                producer: ProducerId(0),
                kind: BatchKind::Plain,
            };
        }
        Fact::Sent(request) | Fact::Ended(request, _) => request.number = 0,
        Fact::Produced(_, attempt) => {
            attempt.batch = NO_BATCH;
            attempt.to = HostIndex::NONE;
            attempt.sent = Time::ZERO;
            attempt.acks = 0;
            attempt.idempotent = false;
            attempt.offset = Offset::ZERO;
        }
        Fact::Acked(_, records, _) => records.intended = Time::ZERO,
        Fact::Group(group) => group.protocol = Protocol::Classic,
        Fact::Transaction(transaction) => {
            transaction.producer.0 = ProducerId(0);
            transaction.partitions.clear();
        }
        Fact::Member(member) => member.member.clear(),
        Fact::Shared(_, records) => {
            if let ShareDeed::Acknowledged(_, sent, _) = &mut records.deed {
                *sent = Time::ZERO;
            }
        }
        Fact::Outside(call) => {
            call.request = SentRequest { number: 0, to: HostIndex::NONE, api: 0, sent: Time::ZERO };
            if let Intent::Write { batch, .. } = &mut call.intent {
                *batch = NO_BATCH;
            }
        }
        _ => {}
    }
}

/// Returns the index of `item`, which is added if it is new.
fn place_of<T: PartialEq>(known: &mut Vec<T>, item: T) -> usize {
    known.iter().position(|other| *other == item).unwrap_or_else(|| {
        known.push(item);
        known.len() - 1
    })
}
