//! Builds small recordings by hand, and pins the chains of causes that they lead to.

use std::io::Cursor;

use expect_test::expect;
use trial_node::{
    CauseKind, KafkaFault, LeaderEpoch, Offset, Pending, ProducerId, Property, ServiceProperty, Symptom,
};
use trial_run_record::{
    ExpectationId, GivenError, OutageKind, PipelineRecord, Subject, ViolationFacts, ViolationRecord,
};
use trial_wire::{ApiKey, ErrorCode};

use super::*;
use crate::{
    Append, Archive, Assignment, Attempt, BatchId, BatchKind, Event, Harm, Host, HostIndex, Injection, Log,
    Offsets, Partition, PartitionIndex, ProcessState, RequestOutcome, Roster, SentRequest, TextFact,
};

const BROKER_1: HostIndex = HostIndex(0);
const BROKER_2: HostIndex = HostIndex(1);
const PRODUCER: HostIndex = HostIndex(2);
const CONSUMER: HostIndex = HostIndex(3);
const ORDERS: PartitionIndex = PartitionIndex(0);
const BATCH: BatchId = BatchId { crc: 7, timestamp: 0 };

const SCHEMA_IDS: Property = Property::Service(&ServiceProperty {
    name: "schema-ids",
    harm: "two schemas got one id",
    rank: 0,
    caused_like: Property::Duplicate,
});

fn ms(millis: u64) -> Time {
    Time::ZERO + Span::from_millis(millis)
}

fn offsets(first: i64, end: i64) -> Offsets {
    Offsets { first: Offset(first), end: Offset(end) }
}

/// A run of 30 s with two brokers, a producer, a consumer and one partition, which broker-1 leads.
struct BuiltRun {
    recording: Recording,
    record: RunRecord,
}

impl BuiltRun {
    fn new() -> BuiltRun {
        let host = |name: &str, is_server| Host { name: name.to_owned(), is_server, ..Host::default() };
        let consumer = Host {
            group: Some("billing".to_owned()),
            settings: [("enable.auto.commit".to_owned(), "true".to_owned())].into(),
            ..host("consume-0", false)
        };
        let roster = Roster {
            hosts: vec![host("broker-1", true), host("broker-2", true), host("produce-0", false), consumer],
            partitions: vec![Partition { internal: false, topic: "orders".to_owned(), index: 0 }],
            end: ms(30_000),
            ..Roster::default()
        };

        let mut run =
            BuiltRun { recording: Recording { roster, events: Vec::new() }, record: RunRecord::default() };
        run.at(0, BROKER_2, Fact::Controls(Some(LeaderEpoch(1))));
        run.assign(0, BROKER_1, 0, &[BROKER_1, BROKER_2]);
        run
    }

    fn at(&mut self, millis: u64, host: HostIndex, fact: Fact) {
        self.recording.events.push(Event { at: ms(millis), host, fact });
    }

    fn assign(&mut self, millis: u64, leader: HostIndex, epoch: i32, isr: &[HostIndex]) {
        let assignment = Assignment {
            leader: Some(leader),
            epoch: LeaderEpoch(epoch),
            replicas: vec![BROKER_1, BROKER_2],
            isr: isr.to_vec(),
            elr: Vec::new(),
        };
        self.at(millis, HostIndex::NONE, Fact::Assigned(ORDERS, Box::new(assignment)));
    }

    /// Adds a fault that stops a host for five seconds.
    fn stop(&mut self, millis: u64, host: HostIndex, process: ProcessState) {
        let roster = &mut self.recording.roster;
        let span = roster.faults.len();
        roster.faults.push(Injection {
            number: Some(span + 1),
            span,
            erases: false,
            from: ms(millis),
            to: Some(ms(millis + 5_000)),
            what: format!("{} {process}", roster.host(host)),
            harm: Harm::Stops,
            hosts: vec![host],
            links: Vec::new(),
        });
        self.at(millis, host, Fact::Process(process));
    }

    fn append(&mut self, millis: u64, offset: i64) {
        let offsets = offsets(offset, offset + 1);
        let append = Append {
            batch: BATCH,
            offsets,
            epoch: LeaderEpoch(0),
            producer: ProducerId::NONE,
            kind: BatchKind::Plain,
        };
        self.at(millis, BROKER_1, Fact::Appended(ORDERS, append));
        self.at(millis, BROKER_1, Fact::Log(ORDERS, Log { end: offsets.end, ..Log::default() }));
    }

    /// Ends an attempt with `acks=1` and without idempotence.
    fn attempt(&mut self, sent: u64, ended: u64, outcome: RequestOutcome, offset: Offset) {
        let attempt = Attempt {
            batch: BATCH,
            records: 1,
            to: BROKER_1,
            sent: ms(sent),
            acks: 1,
            idempotent: false,
            outcome,
            offset,
        };
        self.at(ended, PRODUCER, Fact::Produced(ORDERS, attempt));
    }

    fn strike(&mut self, millis: u64, fault: KafkaFault) {
        let note = TextFact { kind: fault.name().to_owned(), text: "it forgot a batch".to_owned() };
        self.at(millis, BROKER_1, Fact::KafkaFault(Some(ORDERS), Box::new(note)));
    }

    /// Adds a violation at the end of the run.
    fn violate(
        &mut self,
        property: Property,
        evidence: &str,
        partition: Option<PartitionIndex>,
    ) -> &mut ViolationRecord {
        let note = TextFact { kind: property.to_string(), text: evidence.to_owned() };
        self.at(30_000, HostIndex::NONE, Fact::Violated(partition, None, Box::new(note)));

        self.record.violations.push(ViolationRecord {
            property: property.to_string(),
            at_ns: ms(30_000).0,
            evidence: vec![evidence.to_owned()],
            trace: Vec::new(),
            expected: false,
            cause: None,
            facts: ViolationFacts::new(property, None),
        });
        self.record.violations.last_mut().unwrap()
    }

    fn leave_pending(&mut self, pending: Pending) {
        let violation = self.violate(Property::Liveness, &pending.to_string(), None);
        violation.facts.pending = Some(pending);
    }

    fn missing(mut self, subject: Subject, what: &str) -> BuiltRun {
        let found = "1 record".to_owned();
        let id = ExpectationId::key("made_up").of(self.record.expectations.len());
        self.record.expectations.push(Expectation { id, what: what.to_owned(), met: false, found, subject });
        self
    }

    fn chains(&self) -> Vec<Chain> {
        explain(&self.recording, &self.record).chains
    }

    fn story(&self) -> String {
        let mut story = String::new();
        for chain in self.chains() {
            story += &format!("{}\n", chain.headline);
            for step in &chain.steps {
                story += &format!("  {}\n", step.what);
            }
        }
        story
    }
}

/// The leader acknowledges a record and dies before its follower has fetched it.
fn lost_record() -> BuiltRun {
    let mut run = BuiltRun::new();
    run.append(10_000, 0);
    run.attempt(9_999, 10_001, RequestOutcome::Answered, Offset(0));
    run.stop(10_002, BROKER_1, ProcessState::Killed);
    run.assign(12_000, BROKER_2, 1, &[BROKER_2]);
    run.at(12_000, BROKER_2, Fact::Leads(ORDERS, LeaderEpoch(1), Offset(0)));
    run
}

/// The leader freezes before it answers, and then appends the retry too.
fn retried_record() -> BuiltRun {
    let mut run = BuiltRun::new();
    run.append(10_000, 0);
    run.stop(10_001, BROKER_1, ProcessState::Paused);
    run.attempt(9_999, 14_000, RequestOutcome::Abandoned, Offset::UNKNOWN);
    run.append(15_100, 1);
    run.attempt(14_100, 15_101, RequestOutcome::Answered, Offset(1));
    run
}

/// The consumer dies between a read and its commit.
fn record_read_again() -> BuiltRun {
    let mut run = BuiltRun::new();
    run.at(10_000, CONSUMER, Fact::Read(ORDERS, offsets(0, 3)));
    run.stop(11_000, CONSUMER, ProcessState::Killed);
    run.at(17_000, CONSUMER, Fact::Read(ORDERS, offsets(0, 3)));
    run
}

#[test]
fn a_loss_leads_to_acks_and_the_crash() {
    let run = lost_record().missing(Subject::Lost, "loses nothing");

    expect![[r#"
        orders-0 lost 1 acknowledged record. A guess, not proved: it happened because acks=1 let broker-1 acknowledge records that broker-2 had not copied when it took over as leader, after broker-1 was killed at 10.002 s (fault 1).
          broker-2 never copied offset 0, which broker-1 appended at 10 s, probably because broker-1 was killed at 10.002 s (fault 1).
          The record at orders-0 offset 0 went to broker-1 and counted as written at 10.001 s; acks=1 waits for no follower.
          broker-1 stopped leading orders-0 at 12 s, probably for the same reason.
          At 12 s, broker-2 began to lead orders-0 in epoch 1 at offset 0.
    "#]].assert_eq(&run.story());
    let [chain] = &run.chains()[..] else { panic!("one harm has one chain") };
    assert_eq!(chain.settings, ["acks=1"]);
    assert_eq!(chain.faults, [1]);
    assert!(chain.complete);
}

#[test]
fn a_duplicate_leads_to_the_retry() {
    let mut run = retried_record();
    run.violate(Property::Duplicate, "it is there twice", Some(ORDERS));

    expect![[r#"
        The record at orders-0 offset 0 was written twice. A guess, not proved: it happened because enable.idempotence=false kept the broker from recognizing a retry, after broker-1 was paused at 10.001 s (fault 1).
          At 10 s, broker-1 appended offset 0 to orders-0.
          The request that produce-0 sent to broker-1 at 9.999 s was given up without an answer at 14 s, probably because broker-1 was paused at 10.001 s (fault 1).
          The producer sent the batch again, and broker-1 appended it at 15.1 s as offset 1.
    "#]].assert_eq(&run.story());
}

#[test]
fn a_second_read_leads_to_the_missing_commit() {
    let run = record_read_again()
        .missing(Subject::PipelineDuplicated { group: "billing".to_owned() }, "no repeats");

    expect![[r#"
        Group billing read orders-0 offset 0 twice. A guess, not proved: it happened because enable.auto.commit=true had not committed the first read yet, after consume-0 was killed at 11 s (fault 1).
          consume-0 read orders-0 offset 0 at 10 s.
          Before it was done with the record, consume-0 was killed at 11 s (fault 1).
          consume-0 read it again at 17 s, when the group had no committed offset.
    "#]].assert_eq(&run.story());
}

#[test]
fn the_subject_of_an_expectation_picks_the_chain_whatever_its_words() {
    let story = |subject, what| lost_record().missing(subject, what).story();

    assert_eq!(
        story(Subject::Lost, "duplicates at most 0 records"),
        story(Subject::Lost, "loses at most 0 records")
    );
    expect![[r#"
        The scenario expects "loses at most 0 records", but found: 1 record.
          This kind of expectation depends on no single event, so Trial cannot trace it further.
    "#]]
    .assert_eq(&story(Subject::Other, "loses at most 0 records"));
}

#[test]
fn the_symptom_decides_whether_a_service_gave_up_whatever_its_words() {
    let story = |symptom, summary| {
        let mut run = BuiltRun::new();
        run.leave_pending(Pending::new(symptom, summary).because("no such topic").remarking("; it waits"));
        run.story()
    };

    expect![[r#"
        The registry gave up: for good. A guess, not proved: it happened because it failed with this error: no such topic.
          It stayed down until the run ended.
    "#]]
    .assert_eq(&story(Symptom::ServiceFailed, "the registry gave up: for good"));
    expect![[r#"
        The cluster did not recover (query totals failed on a:b); the recording shows no setting or fault that caused it.
          At 30 s, the check liveness found: query totals failed on a:b: no such topic; it waits.
          Nothing recorded held up the recovery, so Trial cannot trace it further.
    "#]].assert_eq(&story(Symptom::ServiceBehind, "query totals failed on a:b"));
}

#[test]
fn violations_with_one_cause_share_the_gravest_harm() {
    let mut run = BuiltRun::new();
    let fault = KafkaFault::RestartDuplicates;
    run.strike(10_000, fault);
    for property in [Property::ProducerSequence, SCHEMA_IDS] {
        run.violate(property, "something is wrong", None).cause =
            Some(CauseKind::Kafka(fault).name().to_owned());
    }

    expect![[r#"
        Two schemas got one id. A guess, not proved: it happened because Apache Kafka has the known bug restart-duplicates ("A clean restart can duplicate an idempotent producer's records").
          At 10 s, broker-1 hit Kafka's bug restart-duplicates: it forgot a batch.
          At 30 s, the check producer-sequence found: something is wrong.
          At 30 s, the check schema-ids found: something is wrong.
    "#]].assert_eq(&run.story());
    assert_eq!(run.chains()[0].explains, ["producer-sequence", "schema-ids"]);
}

#[test]
fn a_fault_of_kafka_gets_its_own_chain_only_if_no_other_blames_it() {
    let mut run = BuiltRun::new();
    run.strike(10_000, KafkaFault::ClockBehind);
    run.strike(10_001, KafkaFault::SixthBatch);
    run.attempt(9_999, 10_002, RequestOutcome::Disconnected, Offset::UNKNOWN);
    let records = crate::RecordRange { producer: 0, first: 0, count: 1, intended: ms(9_999) };
    run.at(10_003, PRODUCER, Fact::Failed(Some(ORDERS), Box::new((records, "NETWORK_EXCEPTION".to_owned()))));

    let headlines = Vec::from_iter(run.chains().into_iter().map(|chain| chain.headline));
    expect![[r#"
        Record 0 of producer 0 failed with NETWORK_EXCEPTION. A guess, not proved: it happened because Apache Kafka has the known bug clock-behind ("A broker whose clock is an hour slow rejects all records").
        Apache Kafka has the known bug sixth-batch ("A leader change lets an idempotent producer exceed five batches in flight"), which occurred at 10.001 s."#]].assert_eq(&headlines.join("\n"));
}

#[test]
fn an_archive_keeps_the_facts_that_json_leaves_out() {
    let mut run = lost_record().missing(Subject::Lost, "loses nothing");
    run.violate(SCHEMA_IDS, "id 4 is taken", None);
    run.leave_pending(Pending::new(Symptom::ServiceFailed, "the registry gave up").because("no such topic"));

    let mut file = Cursor::new(Vec::new());
    Archive::create(&mut file, &run.recording, &run.record).unwrap();
    let (recording, record) = Archive::open(file).unwrap().load().unwrap();

    assert_eq!(recording, run.recording);
    assert_eq!(record, run.record);
}

#[test]
fn an_untraced_loss_counts_the_records_that_pipelines_dropped_too() {
    let mut run = BuiltRun::new();
    run.record.lost_records = 3;
    run.record.pipelines.push(PipelineRecord { lost: 2, ..PipelineRecord::default() });

    assert!(run.story().starts_with("5 records were lost"), "{}", run.story());
}

#[test]
fn a_duplicate_without_a_retry_leads_to_the_pipeline_that_read_again() {
    let mut run = record_read_again().missing(Subject::Duplicated, "no duplicates");
    let group = "billing".to_owned();
    run.record.pipelines.push(PipelineRecord { group, duplicated: 3, ..PipelineRecord::default() });

    assert_eq!(run.chains()[0].settings, ["enable.auto.commit=true"]);
}

#[test]
fn an_election_without_candidates_is_blamed_on_a_client_only_if_one_asked() {
    let story = |api: ApiKey| {
        let mut run = BuiltRun::new();
        run.append(10_000, 0);
        run.attempt(9_999, 10_001, RequestOutcome::Answered, Offset(0));
        run.stop(10_002, BROKER_1, ProcessState::Killed);
        run.assign(11_000, BROKER_1, 0, &[]);

        let request = SentRequest { number: 0, to: BROKER_2, api: api as i16, sent: ms(11_500) };
        run.at(11_500, CONSUMER, Fact::Sent(request));
        run.at(12_000, BROKER_2, Fact::UncleanElection(ORDERS, LeaderEpoch(1)));
        run.assign(12_000, BROKER_2, 1, &[BROKER_2]);
        run.at(12_000, BROKER_2, Fact::Leads(ORDERS, LeaderEpoch(1), Offset(0)));
        run.missing(Subject::Lost, "loses nothing").story()
    };

    let [unasked, asked] = [ApiKey::Metadata, ApiKey::ElectLeaders].map(story);
    assert!(unasked.contains("as its last known leader"), "{unasked}");
    assert!(asked.contains("a client asked for an election"), "{asked}");
}

/// The producer's only attempt has this outcome, and it gives up with `failure`.
fn failed_record(outcome: RequestOutcome, failure: &str) -> BuiltRun {
    let mut run = BuiltRun::new();
    run.attempt(9_999, 10_002, outcome, Offset::UNKNOWN);
    let records = crate::RecordRange { producer: 0, first: 0, count: 1, intended: ms(9_999) };
    run.at(10_003, PRODUCER, Fact::Failed(Some(ORDERS), Box::new((records, failure.to_owned()))));
    run
}

#[test]
fn a_batch_that_is_too_large_leads_to_the_limit() {
    let run = failed_record(RequestOutcome::Refused(ErrorCode::MessageTooLarge.code()), "MESSAGE_TOO_LARGE");

    assert!(
        run.chains()[0].settings.iter().any(|it| it.starts_with("max.message.bytes=")),
        "{}",
        run.story()
    );
}

#[test]
fn an_earlier_refusal_explains_a_timeout_but_no_other_failure() {
    let tells_refusal = |failure| {
        let mut run = failed_record(RequestOutcome::Disconnected, failure);
        run.record.errors.push(GivenError {
            error: "NOT_ENOUGH_REPLICAS".to_owned(),
            request: Some("Produce".to_owned()),
            topic: Some("orders".to_owned()),
            count: 1,
            first_ns: ms(10_000).0,
            last_ns: ms(10_000).0,
            ..GivenError::default()
        });
        run.story().contains("NOT_ENOUGH_REPLICAS")
    };
    assert_eq!(["REQUEST_TIMED_OUT", "INVALID_RECORD"].map(tells_refusal), [true, false]);
}

#[test]
fn a_noticed_outage_is_explained_unless_another_is_much_longer() {
    let outage = |from, length, unnoticed| Outage {
        kind: OutageKind::Topic,
        name: "orders".to_owned(),
        partitions: vec!["orders-0".to_owned()],
        from_ns: ms(from).0,
        to_ns: Some(ms(from + length).0),
        reasons: Vec::new(),
        faults: Vec::new(),
        unnoticed,
    };
    let explained = |noticed_ms| {
        let mut run = BuiltRun::new().missing(Subject::LongestOutage, "no outage");
        run.record.outages = vec![outage(1_000, noticed_ms, false), outage(15_000, 10_000, true)];
        run.chains().remove(0).headline
    };

    assert!(explained(8_000).contains("8 s from 1 s"), "{}", explained(8_000));
    assert!(explained(5_000).contains("10 s from 15 s"), "{}", explained(5_000));
}

#[test]
fn a_group_stands_still_only_while_it_has_records_to_read() {
    let stands_still = |committed| {
        let mut run = BuiltRun::new();
        run.append(10_000, 0);
        run.at(10_001, BROKER_1, Fact::Log(ORDERS, Log { high_watermark: Offset(1), ..Log::default() }));
        run.at(11_000, BROKER_1, Fact::Committed(ORDERS, "billing".to_owned(), Offset(committed)));
        Facts::new(&run.recording, &run.record).longest_standstill(&["billing"].into()).is_some()
    };
    assert_eq!([0, 1].map(stands_still), [true, false]);
}
