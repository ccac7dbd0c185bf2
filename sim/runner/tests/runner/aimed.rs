//! Faults aimed at a request: first at the hand-made requests of an application's host, then at simulated clients.

use serde_json::{Value, json};
use trial_faults::{AIMED_APIS, Point, error_name, possible_errors};
use trial_node::{ConnId, Input, Request, Span, Time};
use trial_reports::{RunRecord, Verdict};
use trial_runner::{OutsideHost, ProcessAction, ReadScenario, Run, RunOptions};
use trial_scenarios::Scenario;
use trial_wire::messages::produce_request::{PartitionProduceData, TopicProduceData};
use trial_wire::messages::{MetadataRequest, ProduceRequest};
use trial_wire::{BatchBuilder, Compression, ErrorCode, RequestKind, ResponseKind, StrBytes, TopicName};

const CLUSTER: &str = r#"
duration = "12s"
cluster.nodes = 1
topic = [
    { name = "a", partitions = 1, replication_factor = 1 },
    { name = "b", partitions = 1, replication_factor = 1 },
]
app = [{ command = ["true"] }]
"#;
const MOMENT: Span = Span::from_millis(100);

fn served(more: &str) -> Run {
    let scenario = Scenario::to_serve("test.toml", &format!("{CLUSTER}{more}")).unwrap();
    Run::new(scenario, RunOptions { outside: Some(0), ..RunOptions::default() }).unwrap()
}

/// One connection to the only broker.
struct Client {
    run: Run,
    conn: ConnId,
    sent: i32,
    /// The version of its Produce requests.
    version: i16,
    acks: i16,
    topic_ids: Vec<(TopicName, trial_wire::Uuid)>,
}

/// Something that the client has seen.
#[derive(Debug, PartialEq)]
enum Seen {
    /// A correlation id, and the error of each topic.
    Answer(i32, Vec<i16>),
    Closed,
}

fn fine(id: i32) -> Seen {
    Seen::Answer(id, vec![0])
}

impl Client {
    fn on(host: OutsideHost) -> Client {
        let mut run = served("");
        run.run_until(run.warm()).unwrap();
        let conn = run.connect(host, &run.bootstrap()[0]).unwrap();

        let mut client = Client { run, conn, sent: 0, version: 9, acks: -1, topic_ids: Vec::new() };
        client.send(12, MetadataRequest::default().with_topics(None).into());
        client.wait(MOMENT);
        client.run.take_app_orders();
        client
    }

    fn with(fault: Value) -> (Client, u64) {
        let mut client = Client::on(OutsideHost::App(0));
        let id = client.inject(&fault);
        (client, id)
    }

    fn inject(&mut self, fault: &Value) -> u64 {
        self.run.inject_by_hand(&fault.to_string()).unwrap()["id"].as_u64().unwrap()
    }

    fn send(&mut self, api_version: i16, body: RequestKind) {
        let client_id = StrBytes::from_static_str("mine");
        let request = Request { correlation_id: self.sent, api_version, client_id, body: Box::new(body) };
        self.sent += 1;
        self.run.request(self.conn, request).unwrap();
    }

    /// Sends one request per entry, with a record for each letter's topic.
    fn produce(&mut self, requests: &[&str]) {
        let mut batch = BatchBuilder::new(Compression::None);
        batch.push(0, None, Some(b"value"), &[]);
        let partition = PartitionProduceData::default().with_records(Some(batch.build().bytes().clone()));

        for topics in requests {
            let wanted = self.topic_ids.iter().filter(|(name, _)| topics.contains(name.as_str()));
            let data = wanted.map(|(name, id)| {
                let topic = TopicProduceData::default().with_partition_data(vec![partition.clone()]);
                if self.version < 13 { topic.with_name(name.clone()) } else { topic.with_topic_id(*id) }
            });
            let request = ProduceRequest::default().with_acks(self.acks).with_timeout_ms(1000);
            self.send(self.version, request.with_topic_data(data.collect()).into());
        }
    }

    fn wait(&mut self, span: Span) -> Vec<Seen> {
        self.run.run_until(self.run.now() + span).unwrap();
        let mut seen = Vec::new();
        for input in self.run.arrivals() {
            match input {
                Input::Closed { .. } => seen.push(Seen::Closed),
                Input::Response { response, .. } => match *response.body {
                    ResponseKind::Produce(produce) => {
                        let errors = produce.responses.iter().map(|it| it.partition_responses[0].error_code);
                        seen.push(Seen::Answer(response.correlation_id, errors.collect()));
                    }
                    ResponseKind::Metadata(metadata) => {
                        self.topic_ids =
                            metadata.topics.into_iter().map(|it| (it.name.unwrap(), it.topic_id)).collect();
                    }
                    _ => {}
                },
                _ => {}
            }
        }
        seen
    }

    /// The number of records in `a` and `b`.
    fn stored(&self) -> Vec<i64> {
        self.run.log_ends().values().map(|ends| ends.log_end_offset.0).collect()
    }

    fn orders(&mut self) -> Vec<ProcessAction> {
        self.run.take_app_orders().iter().map(|order| order.action).collect()
    }
}

#[test]
fn a_kill_strikes_on_its_side_of_the_write() {
    for (point, stored) in [("before", 1), ("after", 2)] {
        let (mut client, id) =
            Client::with(json!({ "when": { point: "Produce", "nth": 2 }, "kill": "sender", "for": "1s" }));
        client.produce(&["a"]);
        assert_eq!((client.wait(MOMENT), client.run.fired(id)), (vec![fine(1)], None));

        client.produce(&["a"]);
        assert_eq!((client.wait(MOMENT), client.stored()), (vec![Seen::Closed], vec![stored, 0]));
        assert_eq!(
            client.run.spans[0].what,
            format!("kill the process of app-0, {point} Produce #2 of app-0")
        );
        assert_eq!(client.orders(), [ProcessAction::Kill]);

        let restart = client.run.fired(id).unwrap() + Span::from_secs(1);
        client.wait(Span::from_secs(2));
        assert_eq!(Vec::from_iter(client.run.take_app_orders().iter().map(|order| order.at)), [restart]);
    }
}

#[test]
fn a_paused_client_sends_or_receives_on_resume() {
    for (point, stored) in [("before", 0), ("after", 2)] {
        let (mut client, id) = Client::with(json!({ "when": { point: "Produce" }, "pause": "sender" }));
        client.produce(&["a", "a"]);
        assert_eq!((client.wait(Span::from_secs(1)), client.stored()), (vec![], vec![stored, 0]));

        client.run.heal_by_hand(id).unwrap();
        assert_eq!((client.wait(MOMENT), client.stored()), (vec![fine(1), fine(2)], vec![2, 0]));
        assert_eq!(client.orders(), [ProcessAction::Pause, ProcessAction::Resume]);
    }
}

#[test]
fn a_fault_on_another_host_lets_the_message_go_on() {
    let (mut client, _) =
        Client::with(json!({ "when": { "after": "Produce" }, "kill": { "leader_of": "a-0" } }));
    client.produce(&["a"]);
    assert_eq!(client.wait(MOMENT), [fine(1), Seen::Closed]);
}

#[test]
fn a_drop_silences_the_connection_until_it_heals() {
    for (point, fault, stored) in [("before", "drop_request", 1), ("after", "drop_response", 3)] {
        let (mut client, _) =
            Client::with(json!({ "when": { point: "Produce", "topic": "b" }, fault: true, "for": "2s" }));
        client.produce(&["a", "b", "a"]);
        assert_eq!(client.wait(Span::from_secs(1)), [fine(1)]);
        assert_eq!(client.stored().iter().sum::<i64>(), stored);
        assert_eq!(client.wait(Span::from_secs(2)), [Seen::Closed]);
    }
}

#[test]
fn a_late_response_holds_up_a_real_and_a_forged_one() {
    let (mut client, _) = Client::with(json!({ "when": { "after": "Produce" }, "delay_response": "2s" }));
    client.inject(&json!({ "when": { "before": "Produce", "nth": 2 }, "answer_error": "INVALID_RECORD" }));
    client.produce(&["a", "a", "a"]);
    assert_eq!((client.wait(Span::from_secs(1)), client.stored()), (vec![], vec![2, 0]));

    let refused = Seen::Answer(2, vec![ErrorCode::InvalidRecord.code()]);
    assert_eq!(client.wait(Span::from_secs(2)), [fine(1), refused, fine(3)]);
}

#[test]
fn an_error_hits_only_its_topic_and_only_for_its_time() {
    for (point, error, stored) in
        [("before", ErrorCode::NotEnoughReplicas, 1), ("after", ErrorCode::RequestTimedOut, 3)]
    {
        let when = json!({ point: "Produce", "topic": "b", "client": "mine" });
        let (mut client, id) =
            Client::with(json!({ "when": when, "answer_error": error_name(error), "for": "1s" }));
        client.version = 13;
        client.produce(&["ab", "b"]);
        let expected = [Seen::Answer(1, vec![0, error.code()]), Seen::Answer(2, vec![error.code()])];
        assert_eq!(client.wait(Span::from_secs(2)), expected);

        client.produce(&["b"]);
        assert_eq!((client.wait(MOMENT), client.stored()), (vec![fine(3)], vec![1, stored]));
        let aimed = &client.run.state()["aimed"][0];
        assert_eq!((&aimed["id"], &aimed["fired"]), (&json!(id), &json!(2)));
    }
}

#[test]
fn a_refused_request_does_not_count_as_handled() {
    let (mut client, id) = Client::with(json!({ "when": { "after": "Produce" }, "close_connection": true }));
    client.acks = 7;
    client.produce(&["a"]);
    assert_eq!(client.wait(MOMENT), [Seen::Answer(1, vec![ErrorCode::InvalidRequiredAcks.code()])]);
    assert_eq!(client.run.fired(id), None);

    client.acks = 0;
    client.produce(&["a"]);
    assert_eq!(client.run.fired(id), Some(client.run.now()));
    assert_eq!((client.wait(MOMENT), client.stored()), (vec![Seen::Closed], vec![1, 0]));
}

#[test]
fn trials_own_clients_and_other_names_are_spared() {
    for (host, name) in [(OutsideHost::Shared, "mine"), (OutsideHost::App(0), "app-1")] {
        let mut client = Client::on(host);
        client.inject(&json!({ "when": { "before": "Produce", "client": name }, "drop_request": true }));
        client.produce(&["a"]);
        assert_eq!(client.wait(MOMENT), [fine(1)]);
    }
}

#[test]
fn healing_disarms() {
    type Disarm = fn(&mut Run, u64) -> Result<Value, String>;
    let ways: [Disarm; 3] =
        [Run::heal_by_hand, |run, _| run.heal_all_by_hand(), |run, _| run.call_off_by_hand()];
    for disarm in ways {
        let (mut client, id) = Client::with(json!({ "when": { "before": "Produce" }, "kill": "sender" }));
        assert_eq!(disarm(&mut client.run, id).unwrap()["healed"][0]["id"], id);

        client.produce(&["a"]);
        assert_eq!(client.wait(MOMENT), [fine(1)]);
        assert!(client.run.spans[0].what.contains("never fired"));
    }
}

#[test]
fn every_error_can_be_encoded_in_every_version() {
    let mut client = Client::on(OutsideHost::App(0));
    for api in AIMED_APIS {
        let Some(versions) = trial_wire::api::served(Default::default(), api).map(|it| it.versions) else {
            continue;
        };
        for version in versions.min..=versions.max {
            // Zeros decode to an empty request, once the lengths of a flexible version are 1.
            let decode =
                |byte| trial_wire::message::decode_request(api, version, vec![byte; 400].into()).ok();
            let Some(body) = decode(0).or_else(|| decode(1)) else { continue };
            let error = error_name(possible_errors(Point::Before, api)[0]);
            let id =
                client.inject(&json!({ "when": { "before": format!("{api:?}") }, "answer_error": error }));

            client.conn = client.run.connect(OutsideHost::App(0), &client.run.bootstrap()[0]).unwrap();
            client.send(version, body);
            client.run.run_until(client.run.now() + Span::from_millis(10)).unwrap();
            client.run.heal_by_hand(id).unwrap();
            for input in client.run.arrivals() {
                if let Input::Response { response, .. } = input {
                    let encoded = trial_wire::message::encode_response(
                        &response.body,
                        version,
                        &mut Default::default(),
                    );
                    assert!(encoded.is_ok(), "{api:?} v{version}: {encoded:?}");
                }
            }
        }
    }
}

#[test]
fn a_nemesis_beside_an_application_does_not_depend_on_the_callers_steps() {
    let end = Time::ZERO + Span::from_secs(12);
    let outcome = |is_stepwise: bool| {
        let mut run =
            served("nemesis = { kinds = ['kill', 'pause'], every = '200ms', lasts_max = '1s', vary = [] }");
        run.run_until(Time::ZERO).unwrap();
        while let Some(next) = run.next_event().filter(|next| is_stepwise && *next < end) {
            run.run_until(next.max(run.now() + Span(1))).unwrap();
        }
        run.run_until(end).unwrap();
        (run.position(), run.take_app_orders())
    };

    let at_once = outcome(false);
    assert!(!at_once.1.is_empty());
    assert_eq!(outcome(true), at_once);
}

const LOAD: &str = r#"
duration = "9s"
cluster = { nodes = 3, config = { "group.initial.rebalance.delay.ms" = 0 } }
topic = [{ name = "orders", partitions = 1, replication_factor = 3 }]
workload = [
    { kind = "produce", topic = "orders", rate = "20/s", config = { "enable.idempotence" = false } },
    { kind = "consume", topic = "orders", group = "billing" },
]
"#;

fn simulated(text: &str) -> RunRecord {
    let scenario = Scenario::from_toml("test.toml", text).unwrap();
    Run::new(scenario, RunOptions { seed: 1, ..RunOptions::default() })
        .unwrap()
        .finish(&mut |_| ())
        .unwrap()
        .record
}

#[test]
fn the_saved_plan_repeats_a_run_with_aimed_faults() {
    let faults = r#"
fault = [
    { when = { after = "Produce", nth = 10 }, close_connection = true },
    { when = { before = "EndTxn" }, kill = "sender" },
    { at = "7s", when = { after = "Fetch", topic = "orders" }, pause = { leader_of = "orders-0" }, for = "3s" },
]"#;
    let record = simulated(&format!("{LOAD}{faults}"));
    assert_eq!((record.verdict, record.duplicated_records), (Verdict::Inconclusive, 1));
    assert_eq!(Vec::from_iter(record.aimed.iter().map(|aimed| aimed.fired)), [1, 0, 1]);

    let pause = &record.timeline.faults[1];
    assert_eq!(pause.to_ns - pause.from_ns, Span::from_secs(3).0, "it outlasts the load");
    assert_eq!(simulated(&format!("{LOAD}{}", record.fault_plan)).trace_hash, record.trace_hash);
}

#[test]
fn a_trigger_that_never_fires_changes_nothing() {
    let idle = "fault = [{ when.before = 'JoinGroup', when.nth = 1000, drop_request = true }]";
    assert_eq!(simulated(&format!("{LOAD}{idle}")).trace_hash, simulated(LOAD).trace_hash);
}

#[test]
fn the_drawn_scenario_repeats_a_nemesis_that_aims() {
    let record = simulated(&format!(
        "{LOAD}nemesis = {{ kinds = 'aimed', every = '200ms', lasts_max = '1s', vary = [] }}"
    ));
    assert!(record.aimed.len() > 2, "{:?}", record.aimed);
    assert_eq!(simulated(&record.drawn_scenario.unwrap()).trace_hash, record.trace_hash);
}

#[test]
fn a_share_consumer_rides_out_forged_errors() {
    let record = simulated(
        r#"
duration = "20s"
cluster = { nodes = 3, kafka = "4.4", config = { "offsets.topic.num.partitions" = 1, "share.coordinator.state.topic.num.partitions" = 1 } }
topic = [{ name = "jobs", partitions = 1, replication_factor = 3 }]
workload = [{ kind = "produce", topic = "jobs", rate = "5/s" }, { kind = "share", topic = "jobs", group = "workers" }]
fault = [
    { when.before = "ShareGroupHeartbeat", answer_error = "NOT_COORDINATOR" },
    { when.before = "ShareFetch", answer_error = "NOT_LEADER_OR_FOLLOWER" },
    { at = "16s", when.before = "ShareFetch", answer_error = "SHARE_SESSION_NOT_FOUND" },
]"#,
    );
    assert_eq!(record.verdict, Verdict::Pass, "{:?}", record.violations);
    assert_eq!(Vec::from_iter(record.aimed.iter().map(|aimed| aimed.fired)), [1, 1, 1]);
}
