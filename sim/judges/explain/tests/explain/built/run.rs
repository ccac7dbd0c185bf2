//! Builds a recording and its run record. All times are in ms.

pub use trial_explain::*;
use trial_faults::FaultKind;
pub use trial_node::{
    CauseKind, DecisionEffect, KafkaFault, LeaderEpoch, Offset, Pending, ProducerEpoch, ProducerId, Property,
    Span, Symptom, Time,
};
pub use trial_run_record::{
    AddressProblem, ClientPeriod, Expectation, ExpectationId, GivenError, GroupFigures, Mishandling, Outage,
    OutageKind, PipelineRecord, Reason, ReasonKind, RunRecord, Subject, ViolationFacts, ViolationRecord,
};
use trial_sorted::Sort;
pub use trial_wire::{ApiKey, ErrorCode};

pub use crate::table::Table;

pub const B1: HostIndex = HostIndex(0);
pub const B2: HostIndex = HostIndex(1);
pub const B3: HostIndex = HostIndex(2);
pub const CONTROLLER: HostIndex = HostIndex(3);
pub const PRODUCER: HostIndex = HostIndex(4);
pub const OTHER_PRODUCER: HostIndex = HostIndex(5);
pub const CONSUMER: HostIndex = HostIndex(6);
pub const OTHER_CONSUMER: HostIndex = HostIndex(7);
/// The consumer of another group.
pub const AUDITOR: HostIndex = HostIndex(8);
pub const APP: HostIndex = HostIndex(9);
pub const OTHER_APP: HostIndex = HostIndex(10);
pub const BROKERS: [HostIndex; 3] = [B1, B2, B3];

pub const ORDERS: PartitionIndex = PartitionIndex(0);
pub const ORDERS_1: PartitionIndex = PartitionIndex(1);
pub const INVOICES: PartitionIndex = PartitionIndex(2);
pub const OFFSETS: PartitionIndex = PartitionIndex(3);

pub const END: u64 = 90_000;
/// The end of a fault that never heals.
pub const NEVER: u64 = u64::MAX;

pub fn ms(millis: u64) -> Time {
    Time::ZERO + Span::from_millis(millis)
}

pub fn ns(millis: u64) -> u64 {
    ms(millis).0
}

pub fn offsets(first: i64, end: i64) -> Offsets {
    Offsets { first: Offset(first), end: Offset(end) }
}

pub fn batch(number: u32) -> BatchId {
    BatchId { crc: number, timestamp: 0 }
}

pub fn note(kind: &str, text: &str) -> Box<TextFact> {
    Box::new(TextFact { kind: kind.to_owned(), text: text.to_owned() })
}

pub fn refused(code: ErrorCode) -> RequestOutcome {
    RequestOutcome::Refused(code.code())
}

pub fn period(host: &str, from: u64, to: u64) -> ClientPeriod {
    ClientPeriod { host: host.to_owned(), from_ns: ns(from), to_ns: ns(to) }
}

pub fn reason(kind: ReasonKind, from: u64, to: u64) -> Reason {
    Reason { kind, what: format!("{kind:?}"), from_ns: ns(from), to_ns: ns(to) }
}

/// A run with three brokers and one controller. Each batch has two records.
#[derive(Clone)]
pub struct BuiltRun {
    pub recording: Recording,
    pub record: RunRecord,
    /// The circumstances of the facts that are added next.
    pub next: Circumstances,
}

#[derive(Clone, Copy)]
pub struct Circumstances {
    pub partition: PartitionIndex,
    pub leader: HostIndex,
    pub epoch: i32,
    pub producer: HostIndex,
    pub acks: i16,
    pub idempotent: bool,
    pub kind: BatchKind,
    pub producer_id: i64,
    pub replicas: &'static [HostIndex],
}

/// Starts a run in which broker-1 leads orders-0, with all three replicas in sync.
pub fn run() -> BuiltRun {
    let host = |name: &str| Host { name: name.to_owned(), ..Host::default() };
    let broker = |name| Host { is_server: true, ..host(name) };
    let member = |name, group: &str| Host { group: Some(group.to_owned()), ..host(name) };
    let partition =
        |topic: &str, index| Partition { internal: topic.starts_with("__"), topic: topic.to_owned(), index };
    let roster = Roster {
        hosts: vec![
            broker("broker-1"),
            broker("broker-2"),
            broker("broker-3"),
            Host { is_voter: true, ..broker("controller-1") },
            host("produce-0"),
            host("produce-1"),
            member("consume-0", "billing"),
            member("consume-1", "billing"),
            member("consume-2", "audit"),
            host("app-0"),
            host("app-1"),
        ],
        partitions: vec![
            partition("orders", 0),
            partition("orders", 1),
            partition("invoices", 0),
            partition("__consumer_offsets", 0),
        ],
        load_end: ms(60_000),
        end: ms(END),
        ..Roster::default()
    };
    let next = Circumstances {
        partition: ORDERS,
        leader: B1,
        epoch: 0,
        producer: PRODUCER,
        acks: -1,
        idempotent: false,
        kind: BatchKind::Plain,
        producer_id: -1,
        replicas: &BROKERS,
    };

    let record = RunRecord { simulated_ns: ns(END), ..RunRecord::default() };
    BuiltRun { recording: Recording { roster, events: Vec::new() }, record, next }
        .setting(PRODUCER, "acks", "all")
        .setting(OTHER_PRODUCER, "acks", "all")
        .at(0, CONTROLLER, Fact::Controls(Some(LeaderEpoch(1))))
        .config(0, None, "broker.session.timeout.ms", "2000")
        .config(0, None, "replica.lag.time.max.ms", "4000")
        .config(0, Some("orders"), "min.insync.replicas", "1")
        .config(0, None, "flush.messages", &i64::MAX.to_string())
        .config(0, Some("invoices"), "min.insync.replicas", "3")
        .isr(0, &BROKERS)
}

impl BuiltRun {
    pub fn at(mut self, at: u64, host: HostIndex, fact: Fact) -> BuiltRun {
        self.recording.events.push(Event { at: ms(at), host, fact });
        self.recording.events.stable_sort_by_key(|event| event.at);
        self
    }

    pub fn with(mut self, edit: impl FnOnce(&mut BuiltRun)) -> BuiltRun {
        edit(&mut self);
        self
    }

    pub fn on(self, partition: PartitionIndex) -> BuiltRun {
        self.with(|run| run.next.partition = partition)
    }

    pub fn by(self, producer: HostIndex) -> BuiltRun {
        self.with(|run| run.next.producer = producer)
    }

    pub fn acks(self, acks: i16) -> BuiltRun {
        self.with(|run| run.next.acks = acks)
    }

    pub fn replicas(self, replicas: &'static [HostIndex]) -> BuiltRun {
        self.with(|run| run.next.replicas = replicas)
    }

    pub fn host(&mut self, host: HostIndex) -> &mut Host {
        &mut self.recording.roster.hosts[host.0 as usize]
    }

    pub fn setting(mut self, host: HostIndex, name: &str, value: &str) -> BuiltRun {
        self.host(host).settings.insert(name.to_owned(), value.to_owned());
        self
    }

    pub fn scenario(mut self, key: &str, value: &str) -> BuiltRun {
        self.recording.roster.settings.insert(key.to_owned(), value.to_owned());
        self
    }

    pub fn config(self, at: u64, topic: Option<&str>, name: &str, value: &str) -> BuiltRun {
        let setting =
            ConfigSetting { topic: topic.map(str::to_owned), name: name.to_owned(), value: value.to_owned() };
        self.at(at, HostIndex::NONE, Fact::Configured(Box::new(setting)))
    }

    pub fn assign(
        self,
        at: u64,
        leader: Option<HostIndex>,
        isr: &[HostIndex],
        elr: &[HostIndex],
    ) -> BuiltRun {
        let Circumstances { partition, epoch, replicas, .. } = self.next;
        let assignment = Assignment {
            leader,
            epoch: LeaderEpoch(epoch),
            replicas: replicas.to_vec(),
            isr: isr.to_vec(),
            elr: elr.to_vec(),
        };
        self.at(at, HostIndex::NONE, Fact::Assigned(partition, Box::new(assignment)))
    }

    pub fn isr(self, at: u64, isr: &[HostIndex]) -> BuiltRun {
        let leader = self.next.leader;
        self.assign(at, Some(leader), isr, &[])
    }

    /// Makes the first of `isr` the leader in the next epoch, with this log end offset.
    pub fn elect(mut self, at: u64, isr: &[HostIndex], end: i64) -> BuiltRun {
        self.next.leader = isr[0];
        self.next.epoch += 1;
        let leads = Fact::Leads(self.next.partition, LeaderEpoch(self.next.epoch), Offset(end));
        self.isr(at, isr).at(at, isr[0], leads)
    }

    pub fn fence(self, at: u64, broker: HostIndex) -> BuiltRun {
        self.at(at, CONTROLLER, Fact::Fenced(broker))
    }

    pub fn unfence(self, at: u64, broker: HostIndex) -> BuiltRun {
        self.at(at, CONTROLLER, Fact::Unfenced(broker))
    }

    pub fn fault(
        mut self,
        (from, to): (u64, u64),
        effect: FaultEffect,
        host: HostIndex,
        deed: &str,
    ) -> BuiltRun {
        let span = self.recording.roster.faults.len();
        let what = format!("{} {deed}", self.host(host).name);
        self.recording.roster.faults.push(Injection {
            number: Some(span + 1),
            span,
            erases: false,
            from: ms(from),
            to: (to != NEVER).then(|| ms(to)),
            what,
            kind: FaultKind::Kill,
            effect,
            delay: None,
            hosts: vec![host],
            links: Vec::new(),
        });
        self.at(from, HostIndex::NONE, Fact::Injected(span))
    }

    pub fn last_fault(mut self, edit: impl FnOnce(&mut Injection)) -> BuiltRun {
        edit(self.recording.roster.faults.last_mut().unwrap());
        self
    }

    fn stop(self, host: HostIndex, (from, to): (u64, u64), down: ProcessState, up: ProcessState) -> BuiltRun {
        let run = self.fault((from, to), FaultEffect::Stops, host, &down.to_string()).at(
            from,
            host,
            Fact::Process(down),
        );
        if to == NEVER { run } else { run.at(to, host, Fact::Process(up)) }
    }

    pub fn kill(self, host: HostIndex, from: u64, to: u64) -> BuiltRun {
        self.stop(host, (from, to), ProcessState::Killed, ProcessState::Started)
    }

    pub fn power_off(self, host: HostIndex, from: u64, to: u64) -> BuiltRun {
        self.stop(host, (from, to), ProcessState::PoweredOff, ProcessState::Started)
    }

    pub fn pause(self, host: HostIndex, from: u64, to: u64) -> BuiltRun {
        self.stop(host, (from, to), ProcessState::Paused, ProcessState::Resumed)
            .last_fault(|fault| fault.kind = FaultKind::Pause)
    }

    pub fn slow(self, host: HostIndex, from: u64, to: u64) -> BuiltRun {
        self.fault((from, to), FaultEffect::Slows, host, "got slow")
    }

    /// Delays each message between two hosts.
    pub fn delay(self, (host, peer): (HostIndex, HostIndex), by: u64, from: u64, to: u64) -> BuiltRun {
        self.fault((from, to), FaultEffect::Slows, host, &format!("had a delay of {by} ms")).last_fault(
            |fault| {
                fault.kind = FaultKind::LinkDelay;
                fault.delay = Some(Span::from_millis(by));
                fault.hosts.clear();
                fault.links = vec![(host, peer)];
            },
        )
    }

    pub fn damage(self, host: HostIndex, at: u64) -> BuiltRun {
        self.fault((at, at), FaultEffect::Damages, host, "had a disk fault")
    }

    pub fn cut_off(mut self, host: HostIndex, peer: HostIndex, from: u64, to: u64) -> BuiltRun {
        let deed = format!("was cut off from {}", self.host(peer).name);
        self.fault((from, to), FaultEffect::Stops, host, &deed).last_fault(|fault| {
            fault.hosts.clear();
            fault.links = vec![(host, peer)];
        })
    }

    pub fn log(self, at: u64, hosts: &[HostIndex], end: i64, high_watermark: i64) -> BuiltRun {
        let log = Log { end: Offset(end), high_watermark: Offset(high_watermark), ..Log::default() };
        let fact = Fact::Log(self.next.partition, log);
        hosts.iter().fold(self, |run, host| run.at(at, *host, fact.clone()))
    }

    /// Appends a batch on the leader, whose high watermark stays where it is.
    pub fn append(self, at: u64, number: u32, first: i64) -> BuiltRun {
        let Circumstances { partition, leader, epoch, kind, producer_id, .. } = self.next;
        let append = Append {
            batch: batch(number),
            offsets: offsets(first, first + 2),
            epoch: LeaderEpoch(epoch),
            producer: ProducerId(producer_id),
            kind,
        };
        let mut own =
            self.recording.events.iter().rev().filter(|event| event.host == leader && event.at <= ms(at));
        let high_watermark = own.find_map(|event| match event.fact {
            Fact::Log(of, log) if of == partition => Some(log.high_watermark.0),
            _ => None,
        });
        self.at(at, leader, Fact::Appended(partition, append)).log(
            at,
            &[leader],
            first + 2,
            high_watermark.unwrap_or(0),
        )
    }

    /// Ends an attempt. A negative offset is unknown.
    pub fn attempt(
        self,
        (sent, ended): (u64, u64),
        number: u32,
        outcome: RequestOutcome,
        offset: i64,
    ) -> BuiltRun {
        let Circumstances { partition, leader, producer, acks, idempotent, .. } = self.next;
        let attempt = Attempt {
            batch: batch(number),
            records: 2,
            to: leader,
            sent: ms(sent),
            acks,
            idempotent,
            outcome,
            offset: Offset(offset),
        };
        self.at(ended, producer, Fact::Produced(partition, attempt))
    }

    /// Answers an attempt, and tells the workload. Batch 3 has the records 30 and 31.
    pub fn answer(self, [due, sent, ended]: [u64; 3], number: u32, first: i64) -> BuiltRun {
        let Circumstances { partition, producer, acks, .. } = self.next;
        let (outcome, first) =
            if acks == 0 { (RequestOutcome::OneWay, -1) } else { (RequestOutcome::Answered, first) };
        let acked = Fact::Acked(partition, self.records(number, due), Offset(first));
        self.attempt((sent, ended), number, outcome, first).at(ended, producer, acked)
    }

    fn records(&self, number: u32, due: u64) -> RecordRange {
        let producer = u32::from(self.next.producer != PRODUCER);
        RecordRange { producer, first: u64::from(number) * 10, count: 2, intended: ms(due) }
    }

    /// Writes a batch that the leader appends at `at`, and answers 4 ms later.
    pub fn write(self, at: u64, number: u32, first: i64) -> BuiltRun {
        match self.next.acks {
            0 => self.answer([at - 2, at - 1, at - 1], number, first).append(at, number, first),
            _ => self.append(at, number, first).answer([at - 2, at - 1, at + 4], number, first),
        }
    }

    /// Like [`BuiltRun::write`], but these replicas have the batch before the answer.
    pub fn replicate(self, at: u64, number: u32, first: i64, hosts: &[HostIndex]) -> BuiltRun {
        self.write(at, number, first).log(at + 2, hosts, first + 2, first + 2)
    }

    /// Gives up on a batch, which may have had no partition yet.
    pub fn fail(self, (due, at): (u64, u64), number: u32, error: &str, has_partition: bool) -> BuiltRun {
        let failure = Box::new((self.records(number, due), error.to_owned()));
        let Circumstances { partition, producer, .. } = self.next;
        self.at(at, producer, Fact::Failed(has_partition.then_some(partition), failure))
    }

    pub fn request(self, (sent, ended): (u64, u64), host: HostIndex, api: ApiKey, to: HostIndex) -> BuiltRun {
        let request = SentRequest { number: sent as u32, to, api: api as i16, sent: ms(sent) };
        self.at(sent, host, Fact::Sent(request)).at(
            ended,
            host,
            Fact::Ended(request, RequestOutcome::Answered),
        )
    }

    pub fn read(self, at: u64, host: HostIndex, first: i64, end: i64) -> BuiltRun {
        let fact = Fact::Read(self.next.partition, offsets(first, end));
        self.at(at, host, fact)
    }

    pub fn commit(self, at: u64, group: &str, offset: i64) -> BuiltRun {
        let fact = Fact::Committed(self.next.partition, group.to_owned(), Offset(offset));
        self.at(at, B3, fact)
    }

    /// Changes a group at its coordinator, which is broker-3.
    pub fn group(self, at: u64, name: &str, members: usize, rebalancing: bool) -> BuiltRun {
        let group =
            Group { name: name.to_owned(), protocol: Protocol::Classic, epoch: 1, members, rebalancing };
        self.at(at, B3, Fact::Group(Box::new(group)))
    }

    /// Gives the run record the figures of a group.
    pub fn figures(mut self, group: &str, edit: impl FnOnce(&mut GroupFigures)) -> BuiltRun {
        let name = GroupFigures::name_of(group);
        let mut figures = GroupFigures { name, group: Some(group.to_owned()), ..GroupFigures::default() };
        edit(&mut figures);
        self.record.groups.push(figures);
        self
    }

    pub fn transaction(self, at: u64, id: &str, producer: i64, state: &str) -> BuiltRun {
        let is_open = state == "Ongoing" || state.starts_with("Prepare");
        let transaction = Transaction {
            id: id.to_owned(),
            producer: (ProducerId(producer), ProducerEpoch(0)),
            state: state.to_owned(),
            partitions: if is_open { vec![ORDERS] } else { Vec::new() },
        };
        self.at(at, B2, Fact::Transaction(Box::new(transaction)))
    }

    pub fn decide(self, at: u64, host: HostIndex, setting: &str, effect: DecisionEffect) -> BuiltRun {
        let (setting, value) = setting.split_once('=').unwrap();
        let decided = Decided {
            setting: setting.to_owned(),
            value: value.to_owned(),
            other: format!("{value}0"),
            effect,
            since: ms(at),
        };
        let fact = Fact::Decided(Some(self.next.partition), Box::new(decided));
        self.at(at, host, fact)
    }

    pub fn strike(self, at: u64, host: HostIndex, bug: KafkaFault) -> BuiltRun {
        let fact = Fact::KafkaFault(Some(self.next.partition), note(bug.name(), "it went wrong"));
        self.at(at, host, fact)
    }

    pub fn violate(
        mut self,
        at: u64,
        property: Property,
        partition: Option<PartitionIndex>,
        offset: Option<i64>,
    ) -> BuiltRun {
        self.record.violations.push(ViolationRecord {
            property: property.to_string(),
            at_ns: ns(at),
            evidence: ["first", "second", "third"].map(|line| format!("{line} evidence")).to_vec(),
            trace: Vec::new(),
            expected: false,
            cause: None,
            facts: ViolationFacts::new(property, None),
        });
        let fact = Fact::Violated(partition, offset.map(Offset), note(property.name(), "first evidence"));
        self.at(at, HostIndex::NONE, fact)
    }

    pub fn last_violation(mut self, edit: impl FnOnce(&mut ViolationRecord)) -> BuiltRun {
        edit(self.record.violations.last_mut().unwrap());
        self
    }

    pub fn caused_by(self, cause: CauseKind) -> BuiltRun {
        self.last_violation(|violation| violation.cause = Some(cause.name().to_owned()))
    }

    /// Adds an expectation that is not met.
    pub fn missing(self, subject: Subject) -> BuiltRun {
        let id = ExpectationId::key("made_up").of(self.record.expectations.len());
        self.missing_as(id, subject)
    }

    pub fn missing_as(mut self, id: ExpectationId, subject: Subject) -> BuiltRun {
        let what = format!("expectation {}", self.record.expectations.len() + 1);
        self.record.expectations.push(Expectation {
            id,
            what,
            met: false,
            found: "too much".to_owned(),
            subject,
        });
        self
    }

    /// Adds an outage of the current partition.
    pub fn outage(mut self, from: u64, to: u64) -> BuiltRun {
        let Partition { topic, index, .. } =
            &self.recording.roster.partitions[self.next.partition.0 as usize];
        self.record.outages.push(Outage {
            kind: OutageKind::Topic,
            name: topic.clone(),
            partitions: vec![format!("{topic}-{index}")],
            from_ns: ns(from),
            to_ns: (to != NEVER).then(|| ns(to)),
            reasons: Vec::new(),
            faults: Vec::new(),
            unnoticed: false,
        });
        self
    }

    pub fn last_outage(mut self, edit: impl FnOnce(&mut Outage)) -> BuiltRun {
        edit(self.record.outages.last_mut().unwrap());
        self
    }

    pub fn group_outage(self, name: &str, from: u64, to: u64) -> BuiltRun {
        self.outage(from, to).last_outage(|outage| {
            outage.kind = OutageKind::Group;
            outage.name = name.to_owned();
        })
    }

    /// Adds an error that Produce requests for orders got in a period.
    pub fn error(
        mut self,
        name: &str,
        (from, to): (u64, u64),
        edit: impl FnOnce(&mut GivenError),
    ) -> BuiltRun {
        let mut error = GivenError {
            error: name.to_owned(),
            request: Some("Produce".to_owned()),
            text: "it has a reason".to_owned(),
            topic: Some("orders".to_owned()),
            count: 1,
            first_ns: ns(from),
            last_ns: ns(to),
            ..GivenError::default()
        };
        edit(&mut error);
        self.record.errors.push(error);
        self
    }

    /// Keeps a host from a peer by a stale address, for which the last fault is to blame.
    pub fn stale_address(mut self, host: &str, peer: &str, from: u64, to: u64) -> BuiltRun {
        self = self
            .fault((from, from), FaultEffect::Disturbs, B1, "got a new address")
            .last_fault(|fault| fault.hosts.clear());
        self.record.address_problems.push(AddressProblem {
            kind: ReasonKind::StaleAddress,
            host: host.to_owned(),
            peer: Some(peer.to_owned()),
            what: format!("dialled an old address of {peer}"),
            from_ns: ns(from),
            to_ns: ns(to),
            faults: vec![self.recording.roster.faults.len() - 1],
        });
        self
    }
}

impl Table {
    pub fn explain(&mut self, title: &str, run: BuiltRun) {
        self.case(title);
        self.answer("run", Ok(explain(&run.recording, &run.record)));
    }

    pub fn ask(&mut self, title: &str, run: BuiltRun, question: WhyQuestion) {
        self.case(title);
        self.answer("asked", answer(&run.recording, &run.record, &question));
    }

    pub fn follow(&mut self, title: &str, run: BuiltRun, records: &[&str]) {
        self.case(title);
        for record in records {
            self.answer(
                record,
                answer(&run.recording, &run.record, &WhyQuestion::Record((*record).to_owned())),
            );
        }
    }
}
