//! Plays scripted clients against a simulated cluster. The adapters' own checks have real ones.

use bytes::Bytes;
use serde_json::{Value as Json, json};
use tokio::sync::oneshot;
use trial_node::{ConnId, Input, Request, Span};
use trial_runner::spec::ScenarioSource;
use trial_runner::{Capture, OutsideHost, Preloaded, PreparedRun, RunSpec};
use trial_scenarios::RemovedFaults;
use trial_wire::messages::fetch_request::{FetchPartition, FetchTopic};
use trial_wire::messages::list_offsets_request::{ListOffsetsPartition, ListOffsetsTopic};
use trial_wire::messages::offset_fetch_request::OffsetFetchRequestTopic;
use trial_wire::messages::produce_request::{PartitionProduceData, TopicProduceData};
use trial_wire::messages::{
    ApiVersionsRequest, FetchRequest, InitProducerIdRequest, ListOffsetsRequest, OffsetFetchRequest,
    ProduceRequest,
};
use trial_wire::{
    BatchBuilder, Batches, Compression, ErrorCode, RequestKind, ResponseKind, StrBytes, TopicName,
};

use super::*;
use crate::{ControlCommand, ServedCluster, ServedRun};

const CLUSTER: &str = r#"
duration = "6s"
cluster.nodes = 1
topic = [
  { name = "in", partitions = 1, replication_factor = 1 },
  { name = "out", partitions = 1, replication_factor = 1 },
  { name = "more", partitions = 1, replication_factor = 1 },
]"#;

const STEPS_MAX: usize = 5_000;

struct Cluster(ServedRun);

/// One connection, which reads and writes partition 0.
struct Client {
    conn: ConnId,
    name: &'static str,
    position: i64,
    /// The producer id and the next sequence number.
    producer: Option<(i64, i32)>,
}

fn topic(name: &'static str) -> TopicName {
    TopicName(StrBytes::from_static_str(name))
}

impl Cluster {
    fn new(strictness: Option<Strictness>) -> Cluster {
        let source = ScenarioSource::Stored {
            path: "a.toml".to_owned(),
            text: CLUSTER.to_owned(),
            removed_faults: RemovedFaults::default(),
        };
        let prepared =
            PreparedRun::new(&RunSpec::new(source, 1), Preloaded::default(), Capture::default()).unwrap();
        let mut served = ServedRun::new(prepared, 0).unwrap();
        match strictness {
            Some(strictness) => served.watch_tests(strictness),
            None => served.watch_resends(),
        }
        served.run_until(served.run.warm()).unwrap();
        Cluster(served)
    }

    fn client(&mut self, name: &'static str) -> Client {
        let conn = self.0.connect(OutsideHost::Shared, &self.0.run.bootstrap()[0]).unwrap();
        let client = Client { conn, name, position: 0, producer: None };
        self.ask(
            &client,
            3,
            ApiVersionsRequest::default()
                .with_client_software_name("librdkafka".into())
                .with_client_software_version("2".into())
                .into(),
        );
        client
    }

    fn consumer(&mut self, name: &'static str, of: &'static str) -> Client {
        let mut client = self.client(name);
        let topics =
            vec![OffsetFetchRequestTopic::default().with_name(topic(of)).with_partition_indexes(vec![0])];
        let group = StrBytes::from_static_str(name).into();
        self.ask(
            &client,
            5,
            OffsetFetchRequest::default().with_group_id(group).with_topics(Some(topics)).into(),
        );
        self.reset(&mut client, of);
        client
    }

    fn make_idempotent(&mut self, client: &mut Client) {
        let request = InitProducerIdRequest::default().with_transactional_id(None);
        while client.producer.is_none() {
            let Some(ResponseKind::InitProducerId(it)) = self.ask(client, 1, request.clone().into()) else {
                panic!()
            };
            client.producer = (it.error_code == 0).then_some((it.producer_id.0, 0));
        }
    }

    /// Returns `None` if the connection closes.
    fn ask(&mut self, client: &Client, api_version: i16, body: RequestKind) -> Option<ResponseKind> {
        let request =
            Request { correlation_id: 1, api_version, client_id: client.name.into(), body: Box::new(body) };
        self.0.request(client.conn, request, Bytes::new()).unwrap();
        for _ in 0..STEPS_MAX {
            self.0.run_until(self.0.now() + Span::from_millis(5)).unwrap();
            match self.0.arrivals().pop() {
                Some(Input::Response { response, .. }) => return Some(*response.body),
                Some(Input::Closed { .. }) => return None,
                _ => {}
            }
        }
        panic!("no response");
    }

    /// Returns the error code and the offset.
    fn try_write(&mut self, client: &Client, to: &'static str, values: &[&str]) -> Option<(i16, i64)> {
        let mut batch = BatchBuilder::new(Compression::None);
        client.producer.inspect(|(id, sequence)| _ = batch.producer(*id, 0, *sequence));
        values.iter().for_each(|value| batch.push(0, None, Some(value.as_bytes()), &[]));

        let data = PartitionProduceData::default().with_records(Some(batch.build().bytes().clone()));
        let data = TopicProduceData::default().with_name(topic(to)).with_partition_data(vec![data]);
        let request =
            ProduceRequest::default().with_acks(-1).with_timeout_ms(1_000).with_topic_data(vec![data]);
        let ResponseKind::Produce(response) = self.ask(client, 9, request.into())? else { panic!() };
        let answer = &response.responses[0].partition_responses[0];
        Some((answer.error_code, answer.base_offset))
    }

    /// Retries a lost response, as a client does.
    fn write(&mut self, client: &mut Client, to: &'static str, value: &str) {
        let mut code = self.try_write(client, to, &[value]).unwrap().0;
        if code == ErrorCode::RequestTimedOut.code() {
            code = self.try_write(client, to, &[value]).unwrap().0;
        }
        assert_eq!(code, 0);
        client.producer.iter_mut().for_each(|(_, sequence)| *sequence += 1);
    }

    fn reset(&mut self, client: &mut Client, of: &'static str) {
        let partitions = vec![ListOffsetsPartition::default().with_timestamp(-2)];
        let topics = vec![ListOffsetsTopic::default().with_name(topic(of)).with_partitions(partitions)];
        let request = ListOffsetsRequest::default().with_replica_id((-1).into()).with_topics(topics);
        let Some(ResponseKind::ListOffsets(it)) = self.ask(client, 5, request.into()) else { panic!() };
        client.position = it.topics[0].partitions[0].offset;
    }

    fn poll(&mut self, client: &mut Client, of: &'static str) -> Vec<String> {
        let wanted =
            FetchPartition::default().with_fetch_offset(client.position).with_partition_max_bytes(1 << 20);
        let topics = vec![FetchTopic::default().with_topic(topic(of)).with_partitions(vec![wanted])];
        let request = FetchRequest::default().with_max_wait_ms(5_000).with_min_bytes(1).with_topics(topics);
        let Some(ResponseKind::Fetch(it)) = self.ask(client, 11, request.into()) else { panic!() };

        let data = &it.responses[0].partitions[0];
        if data.error_code == ErrorCode::OffsetOutOfRange.code() {
            self.reset(client, of);
        }
        let batches = Batches::new(data.records.clone().unwrap_or_default());
        let records = Vec::from_iter(batches.flat_map(|batch| records_of(&batch.unwrap())));
        client.position = records.last().map_or(client.position, |last| last.offset + 1);
        records.into_iter().map(|it| String::from_utf8(it.value.unwrap().into()).unwrap()).collect()
    }

    fn log(&mut self, of: &'static str) -> Vec<String> {
        let mut reader = self.client("reader");
        self.poll(&mut reader, of)
    }

    fn begin(&mut self) {
        self.0.test_call(TestCall::Begin, oneshot::channel().0);
    }

    /// Ends a test, and lets the clients `work` until the answer comes.
    fn end(&mut self, hints: &Json, work: &mut dyn FnMut(&mut Cluster)) -> Json {
        let (reply, mut replied) = oneshot::channel();
        self.0.test_call(TestCall::read("end", &hints.to_string()).unwrap(), reply);
        for _ in 0..STEPS_MAX {
            if let Ok(answer) = replied.try_recv() {
                return serde_json::from_str(&answer.unwrap()).unwrap();
            }
            work(self);
        }
        panic!("no answer");
    }
}

/// Runs two tests of a service that writes `output` for each input, unless that is `None`. Returns their answers.
fn two_tests(strictness: Strictness, output: &mut dyn FnMut(&str) -> Option<String>) -> Vec<Json> {
    let mut cluster = Cluster::new(Some(strictness));
    let (mut sender, mut listener) = (cluster.client("sender"), cluster.consumer("listener", "out"));
    let mut service = cluster.consumer("billing", "in");
    cluster.make_idempotent(&mut service);

    let mut heard = Vec::new();
    let mut work = |cluster: &mut Cluster| {
        for value in cluster.poll(&mut service, "in").iter().filter_map(|input| output(input)) {
            cluster.write(&mut service, "out", &value);
        }
        heard.extend(cluster.poll(&mut listener, "out"));
    };
    let answers = ["first", "second"].map(|name| {
        cluster.begin();
        cluster.write(&mut sender, "in", name);
        work(&mut cluster);
        cluster.end(&json!({ "name": name }), &mut work)
    });

    assert_eq!(heard.len(), 2, "the test's own listener gets each output once");
    assert_eq!((cluster.log("in").len(), cluster.log("out")), (2, heard));
    answers.into()
}

#[test]
fn a_copier_is_named_in_each_test_and_leaves_no_copy() {
    let answers = two_tests(Strictness::Fail, &mut |input| Some(input.to_owned()));

    let lines = [
        "second: in-0@1 was delivered to group `billing` again, and it wrote out-0@1 a second time.",
        "        Deduplicate by key, or use a transaction.",
    ];
    assert_eq!(answers[1], json!({ "lines": lines, "fails": true }));
    assert!(answers[0]["lines"][0].as_str().unwrap().starts_with("first: in-0@0 "));
}

#[test]
fn an_output_with_a_new_id_is_a_duplicate_too() {
    let mut ids = 0..;
    let answers = two_tests(Strictness::Report, &mut |_| ids.next().map(|id| format!("invoice {id}f-abc")));

    assert!(answers[0]["lines"][0].as_str().unwrap().ends_with("wrote a second record like out-0@0."));
    assert_eq!(answers[0]["fails"], false);
}

#[test]
fn a_consumer_that_deduplicates_gets_its_input_again_and_no_report() {
    let mut seen = Vec::new();
    let answers = two_tests(Strictness::Fail, &mut |input| {
        seen.push(input.to_owned());
        (seen.iter().filter(|it| *it == input).count() == 1).then(|| input.to_owned())
    });

    assert_eq!(seen, ["first", "first", "second", "second"]);
    assert!(answers.iter().all(|answer| *answer == json!({ "lines": [], "fails": false })), "{answers:?}");
}

#[test]
fn a_test_that_reads_its_own_record_and_sends_another_gets_nothing_again() {
    let mut cluster = Cluster::new(Some(Strictness::Fail));
    let (mut sender, mut listener) = (cluster.client("sender"), cluster.consumer("listener", "in"));
    cluster.begin();
    cluster.write(&mut sender, "in", "one");
    cluster.poll(&mut listener, "in");
    cluster.write(&mut sender, "more", "two");

    let answer =
        cluster.end(&json!({}), &mut |cluster| assert_eq!(cluster.poll(&mut listener, "in"), [""; 0]));
    assert_eq!(answer["fails"], false);
    assert!(
        answer.to_string().contains("`listener` got no input again, because it may be the test's own"),
        "{answer}"
    );
}

#[test]
fn of_two_groups_only_the_one_that_the_adapter_saw_writing_gets_its_input_again() {
    for (writers, expected, said) in [
        (json!([]), [1, 1], "If that is your application"),
        (json!(["billing"]), [2, 1], "the response to out-0@0 was lost, and group `billing`"),
    ] {
        let mut cluster = Cluster::new(Some(Strictness::Report));
        let mut sender = cluster.client("sender");
        let mut readers = ["billing", "spy"].map(|name| cluster.consumer(name, "in"));
        let mut counts = [0; 2];
        cluster.begin();
        cluster.write(&mut sender, "in", "one");
        for (reader, count) in readers.iter_mut().zip(&mut counts) {
            *count += cluster.poll(reader, "in").len();
        }
        cluster.write(&mut readers[0], "out", "one");

        let answer = cluster.end(&json!({ "writers": writers, "writer_topics": ["out"] }), &mut |cluster| {
            for (reader, count) in readers.iter_mut().zip(&mut counts) {
                *count += cluster.poll(reader, "in").len();
            }
        });
        assert_eq!(counts, expected);
        assert!(answer["lines"][0].as_str().unwrap().contains(said), "{answer}");
    }
}

/// Runs one test of `billing`, which answers its input once, and calls `again` if that comes again. Returns the answer.
fn one_test(
    cluster: &mut Cluster,
    mut billing: Client,
    hints: &Json,
    again: &dyn Fn(&mut Cluster, &mut Client),
) -> String {
    let mut sender = cluster.client("sender");
    cluster.make_idempotent(&mut billing);
    cluster.begin();
    cluster.write(&mut sender, "in", "one");
    cluster.poll(&mut billing, "in");
    cluster.write(&mut billing, "out", "accepted 1");

    let mut work = |cluster: &mut Cluster| {
        if !cluster.poll(&mut billing, "in").is_empty() {
            again(cluster, &mut billing);
        }
    };
    cluster.end(hints, &mut work).to_string()
}

#[test]
fn what_repeats_no_output_reaches_the_log_during_a_redelivery() {
    let mut cluster = Cluster::new(Some(Strictness::Fail));
    let billing = cluster.consumer("billing", "in");
    let answer = one_test(&mut cluster, billing, &json!({}), &|cluster, billing| {
        cluster.write(billing, "out", "shipped 1");
        let mut job = cluster.client("job");
        cluster.write(&mut job, "more", "accepted 1");
    });

    assert!(answer.contains("unlike the earlier ones") && answer.contains(r#""fails":false"#), "{answer}");
    assert_eq!(cluster.log("out"), ["accepted 1", "shipped 1"]);
    assert_eq!(cluster.log("more"), ["accepted 1"]);
}

#[test]
fn a_consumer_that_sleeps_between_its_polls_is_waited_for() {
    let mut cluster = Cluster::new(Some(Strictness::Fail));
    let billing = cluster.consumer("billing", "in");
    let answer = one_test(&mut cluster, billing, &json!({}), &|cluster, billing| {
        idle(cluster, billing, 10);
        cluster.write(billing, "out", "accepted 1");
    });

    assert!(answer.contains("wrote out-0@0 a second time"), "{answer}");
}

/// Lets about 100 ms pass for each poll.
fn idle(cluster: &mut Cluster, consumer: &mut Client, polls: usize) {
    (0..polls).for_each(|_| assert_eq!(cluster.poll(consumer, "in"), [""; 0]));
}

#[test]
fn an_error_handler_that_seeks_back_is_waited_for() {
    let mut cluster = Cluster::new(Some(Strictness::Fail));
    let billing = cluster.consumer("billing", "in");
    let answer = one_test(&mut cluster, billing, &json!({}), &|cluster, billing| {
        for _ in 0..4 {
            idle(cluster, billing, 6);
            billing.position = 0;
            cluster.poll(billing, "in");
        }
        cluster.write(billing, "out", "accepted 1");
    });

    assert!(answer.contains("wrote out-0@0 a second time"), "{answer}");
}

#[test]
fn a_copy_during_the_next_test_is_named_unless_that_has_the_same_input() {
    for (next, log, is_named) in [("b", ["a"].as_slice(), true), ("a", &["a", "a"], false)] {
        let mut cluster = Cluster::new(Some(Strictness::Report));
        let (mut sender, mut billing) = (cluster.client("sender"), cluster.consumer("billing", "in"));
        cluster.make_idempotent(&mut billing);
        cluster.begin();
        cluster.write(&mut sender, "in", "a");
        cluster.poll(&mut billing, "in");
        idle(&mut cluster, &mut billing, 2);
        cluster.write(&mut billing, "out", "a");
        cluster.end(&json!({ "name": "first" }), &mut |cluster| _ = cluster.poll(&mut billing, "in"));

        cluster.begin();
        cluster.write(&mut sender, "in", next);
        cluster.write(&mut billing, "out", "a");
        let answer = cluster.end(&json!({}), &mut |cluster| _ = cluster.log("more"));
        assert_eq!(answer.to_string().contains("first: in-0@0 was delivered"), is_named, "{answer}");
        assert_eq!(cluster.log("out"), log);
    }
}

#[test]
fn a_consumer_that_a_rewind_could_harm_gets_nothing_again() {
    let refuse = |_: &mut Cluster, _: &mut Client| panic!("it got its input again");
    let mut cluster = Cluster::new(Some(Strictness::Fail));
    let billing = cluster.consumer("billing", "in");
    let answer = one_test(&mut cluster, billing, &json!({ "polled_topics": ["in"] }), &refuse);
    assert!(answer.contains("polled only by the test"), "{answer}");

    let mut cluster = Cluster::new(Some(Strictness::Fail));
    let mut seeker = cluster.client("seeker");
    cluster.reset(&mut seeker, "in");
    let answer = one_test(&mut cluster, seeker, &json!({}), &refuse);
    assert!(answer.contains("no auto.offset.reset"), "{answer}");

    let mut cluster = Cluster::new(Some(Strictness::Fail));
    let streams = cluster.consumer("app-StreamThread-1", "in");
    let answer = one_test(&mut cluster, streams, &json!({}), &refuse);
    assert!(answer.contains("may keep state"), "{answer}");
}

#[test]
fn a_lost_response_without_a_retry_is_owned_up_to_once() {
    let mut cluster = Cluster::new(Some(Strictness::Fail));
    let codes_and_notes = [0, 1].map(|_| {
        let sender = cluster.client("sender");
        cluster.begin();
        let (code, _) = cluster.try_write(&sender, "in", &[&format!("{:?}", sender.conn)]).unwrap();
        let answer = cluster.end(&json!({}), &mut |cluster| _ = cluster.log("out"));
        (code, answer.to_string().contains("has not retried"))
    });

    assert_eq!(codes_and_notes, [(ErrorCode::RequestTimedOut.code(), true), (0, false)]);
}

#[test]
fn an_idempotent_producer_keeps_its_responses() {
    let mut cluster = Cluster::new(Some(Strictness::Fail));
    let mut sender = cluster.client("sender");
    cluster.make_idempotent(&mut sender);
    cluster.begin();

    assert_eq!(cluster.try_write(&sender, "in", &["a"]), Some((0, 0)));
}

#[test]
fn a_retry_that_has_newer_records_writes_only_those() {
    let mut cluster = Cluster::new(Some(Strictness::Report));
    let (sender, spared) = (cluster.client("sender"), cluster.client("spared"));
    cluster.0.test_call(
        TestCall::Producer { client_id: "spared".to_owned(), retries: false },
        oneshot::channel().0,
    );
    cluster.begin();

    assert_eq!(cluster.try_write(&spared, "in", &["a"]), Some((0, 0)));
    assert_eq!(cluster.try_write(&sender, "in", &["b"]), Some((ErrorCode::RequestTimedOut.code(), -1)));
    assert_eq!(cluster.try_write(&sender, "in", &["b", "c"]), Some((0, 1)));
    assert_eq!(cluster.try_write(&sender, "in", &["b"]), Some((0, 3)));
    assert_eq!(cluster.log("in"), ["a", "b", "c", "b"]);
}

#[test]
fn a_consumer_that_resets_too_late_keeps_its_position() {
    let mut rewinds = rewind::Rewinds::default();
    let key = (ConnId(1), trial_node::TopicPartition::new("in".to_owned(), 0));
    rewinds.begin("billing", &[(key.1.clone(), story::Input { conn: key.0, offsets: 3..5 })].into());
    let mut data = Default::default();
    rewinds.fetched(&key, &mut data, None);
    assert_eq!((data.error_code, data.log_start_offset), (ErrorCode::OffsetOutOfRange.code(), 3));
    assert_eq!(["billing", "other"].map(|client| rewinds.offset_for(client, &key.1)), [Some(3), None]);

    rewinds.cancel();
    assert_eq!(rewinds.offset_for("billing", &key.1), Some(5));
    rewinds.fetching(&key, 5);
    assert_eq!(rewinds.offset_for("billing", &key.1), None);
}

#[test]
fn a_session_names_a_retry_only_if_the_first_attempt_was_written() {
    for (side, expected) in [
        ("before", None),
        (
            "after",
            Some(
                "wrote 2 records twice, because it retried without idempotence: in-0@3 is a copy of offset 1",
            ),
        ),
    ] {
        let mut cluster = Cluster::new(None);
        let first = cluster.client("sender");
        cluster.try_write(&first, "in", &["a"]);
        let fault = json!({ "when": { side: "Produce" }, "close_connection": true });
        cluster.0.execute(&ControlCommand::Fault(fault.to_string())).unwrap();
        assert_eq!(cluster.try_write(&first, "in", &["a", "b"]), None);

        let second = cluster.client("sender");
        cluster.try_write(&second, "in", &["a", "b", "c"]);
        let said = cluster.0.duplicates();
        assert_eq!(said.len(), expected.iter().len(), "{said:?}");
        assert!(expected.is_none_or(|words| said[0].contains(words)), "{said:?}");
    }
}
