//! The log under the smallest service that has a port and a topic.

use serde_json::{Value, json};
use trial_client::properties::Properties;
use trial_node::Node;
use trial_unit_test_rig::{BROKER, Rig, json_of, request};
use trial_wire::http::{HttpRequest, HttpResponse, StatusCode};

use super::*;
use crate::http::{Route, Target};

const TOPIC: &str = "words";

/// Keeps a list of words, and answers each request with that list.
#[derive(Clone)]
struct Words {
    words: Vec<String>,
    log: TopicLog,
    waiting: VecDeque<(ConnId, Ticket)>,
}

type Handler = fn(&mut TopicLog, &HttpRequest) -> Ticket;

static ROUTES: &[Route<Handler>] = crate::routes! {
    GET "" => |log, _| log.read_to_end(),
    POST "" => append,
};

fn append(log: &mut TopicLog, request: &HttpRequest) -> Ticket {
    let words: Vec<String> = serde_json::from_slice(&request.body).unwrap();
    log.write(words.iter().map(|word| Entry::new(word.clone(), word)).collect())
}

impl Node for Words {
    type Config = (LogConfig, Vec<Endpoint>);

    fn open((config, bootstrap): Self::Config, _: &mut Io<'_>, _: Now) -> Result<Words, OpenError> {
        let network = NetworkConfig::read(&mut Properties::new(&Default::default()))?;
        let log = TopicLog::new(config, "words", &bootstrap, network)?;
        Ok(Words { words: Vec::new(), log, waiting: VecDeque::new() })
    }

    fn handle(&mut self, now: Now, input: Input, io: &mut Io<'_>) {
        match input {
            Input::HttpRequest { conn, request } => {
                let handler = Target::new(&request.target).route(&request.method, ROUTES).unwrap();
                self.waiting.push_back((conn, handler(&mut self.log, &request)));
            }
            Input::Closed { conn, .. } if !self.log.owns(conn) => {
                self.waiting.retain(|(other, _)| *other != conn);
            }
            input => self.log.handle(now, input, io),
        }

        self.log.replay(now, io, &mut |record| {
            self.words.extend(record.value.map(|word| String::from_utf8_lossy(word).into_owned()));
        });
        while let Some(&(conn, ticket)) = self.waiting.front()
            && let Poll::Ready(result) = self.log.outcome(ticket)
        {
            let body = result.map_or_else(|error| format!("{error:?}"), |()| self.words.join(" "));
            io.http_respond(conn, HttpResponse::new(StatusCode::OK, body));
            self.waiting.pop_front();
        }
        self.log.poll(now, io);
    }

    fn poll_timeout(&self) -> Option<Time> {
        self.log.poll_timeout()
    }
}

fn config() -> LogConfig {
    LogConfig { timeout: Span::from_secs(2), ..LogConfig::compacted(TOPIC, 1) }
}

fn start(config: LogConfig) -> Rig {
    let mut rig = Rig::new();
    rig.start::<Words>("a", &[80], (config, rig.bootstrap()));
    rig
}

fn log(rig: &Rig) -> &TopicLog {
    &rig.node::<Words>("a").log
}

fn post(rig: &mut Rig, words: &[&str]) -> Value {
    rig.json("a", "POST /", json!(words)).1
}

#[test]
fn writes_are_answered_in_order_once_they_are_read_back() {
    let mut rig = start(config());
    let conn = rig.connect("a");
    for words in [json!(["x", "y"]), json!([]), json!(["z"])] {
        rig.send(conn, request("POST /", words));
    }

    for expected in ["x y", "x y", "x y z"] {
        assert_eq!(json_of(&rig.receive(conn).unwrap()).1, expected);
    }
}

#[test]
fn a_read_to_the_end_waits_for_the_records_of_an_earlier_process() {
    let mut rig = start(config());
    post(&mut rig, &["x", "y"]);
    rig.restart("a");

    assert_eq!(rig.json("a", "GET /", Value::Null).1, "x y");
    rig.until("the load", |rig| log(rig).is_loaded());
    assert_eq!(rig.values(TOPIC), ["x", "y"]);
}

#[test]
fn a_marker_takes_the_place_of_a_lookup() {
    let mut rig = start(LogConfig { end_marker: Some(Entry::new(String::new(), "end")), ..config() });
    rig.until("the load", |rig| log(rig).is_loaded());
    assert_eq!(rig.json("a", "GET /", Value::Null).1, "end end");
}

#[test]
fn a_refused_record_drops_only_the_rest_of_its_write() {
    let mut config = config();
    config.topic.configs.insert("max.message.bytes".to_owned(), "200".to_owned());
    let mut rig = start(config);

    assert_eq!(post(&mut rig, &["x", &"long".repeat(100), "y"]), "Failed(MessageTooLarge)");
    assert_eq!(post(&mut rig, &["z"]), "x z");
}

#[test]
fn a_late_acknowledgement_does_not_count_for_the_next_write() {
    let mut rig = start(config());
    post(&mut rig, &["x"]);
    rig.pause(BROKER);
    assert_eq!(post(&mut rig, &["late", "dropped"]), "TimedOut");

    rig.resume(BROKER);
    assert_eq!(post(&mut rig, &["y"]), "x late y");
}

#[test]
fn a_write_goes_on_after_its_caller_has_hung_up() {
    let mut rig = start(config());
    let conn = rig.connect("a");
    rig.send(conn, request("POST /", json!(["x", "y", "z"])));
    rig.until("the request", |rig| !rig.node::<Words>("a").waiting.is_empty());
    rig.hang_up(conn);

    assert_eq!(post(&mut rig, &[]), "x y z");
}

#[test]
fn it_says_why_its_topic_is_missing_and_starts_once_the_topic_exists() {
    let mut rig = start(LogConfig::compacted(TOPIC, 3));
    rig.advance(Span::from_secs(1));
    assert_eq!(log(&rig).refusal(), Some("creating words failed with INVALID_REPLICATION_FACTOR"));

    // Further partitions must not get any of its records.
    rig.create_topic(TOPIC, 4, &[]);
    assert_eq!(post(&mut rig, &["x", "y", "z"]), "x y z");
}
