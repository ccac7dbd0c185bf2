//! The client of `trial-registry-client` in a node, on a network without delays.

use std::collections::VecDeque;
use std::task::Poll;

use trial_client::testing::Files;
use trial_node::{CloseReason, ConnId, Effect, Endpoint, Input, Io, Message, Now, Rng, Span, Time};
use trial_registry_client::{RegistryClient, RegistryConfig, RegistryError};
use trial_sorted::SortedMap;
use trial_wire::http::{HttpResponse, StatusCode};

use crate::Registry;
use crate::client::new_order;

/// Each host behaves as its name says: `up`, `down`, `silent` or `leaderless`.
struct Network {
    client: RegistryClient,
    registry: Registry,
    now: Time,
    last_conn: u64,
    open: SortedMap<ConnId, String>,
    /// The hosts of all connections so far.
    tried: Vec<String>,
    inputs: VecDeque<Input>,
}

impl Network {
    fn new(hosts: &[&str]) -> Network {
        let endpoints = hosts.iter().map(|host| Endpoint::new(host.to_string(), 8081)).collect();
        Network {
            client: RegistryClient::new(RegistryConfig::new(endpoints)),
            registry: Registry::new(),
            now: Time::ZERO,
            last_conn: 0,
            open: SortedMap::new(),
            tried: Vec::new(),
            inputs: VecDeque::new(),
        }
    }

    fn register(&mut self, subject: &str) -> Result<u32, RegistryError> {
        let mut rng = Rng::named(1, "client");
        loop {
            if let Poll::Ready(result) = self.client.register(subject, &new_order("a")) {
                return result;
            }
            let input = self.inputs.pop_front().unwrap_or_else(|| {
                self.now = self.now.max(self.client.poll_timeout().unwrap());
                Input::Timeout
            });

            let mut effects = Vec::new();
            let io = &mut Io {
                disk: &mut Files::default(),
                rng: &mut rng,
                effects: &mut effects,
                last_conn: &mut self.last_conn,
            };
            let now = Now { mono: self.now, wall_ms: 0 };
            let is_timeout = input == Input::Timeout;
            assert_eq!(self.client.offer(now, input, io).is_some(), is_timeout);
            self.client.poll(now, io);
            effects.into_iter().for_each(|effect| self.carry_out(effect));
        }
    }

    fn carry_out(&mut self, effect: Effect) {
        let input = match effect {
            Effect::Connect { conn, to, .. } => {
                self.tried.push(to.host.to_string());
                if to.host.as_str() == "down" {
                    Input::Closed { conn, reason: CloseReason::Refused }
                } else {
                    self.open.insert(conn, to.host.to_string());
                    Input::Connected { conn }
                }
            }
            Effect::Send { conn, message: Message::HttpRequest(request) } => {
                let no_leader = r#"{"error_code":50004,"message":"no leader"}"#;
                let answer = |response| Input::HttpResponse { conn, response: Box::new(response) };
                match self.open.get(&conn).map(String::as_str) {
                    Some("up") => answer(self.registry.respond(&request)),
                    Some("leaderless") => {
                        answer(HttpResponse::new(StatusCode::INTERNAL_SERVER_ERROR, no_leader))
                    }
                    Some(_) => return,
                    None => Input::Closed { conn, reason: CloseReason::Reset },
                }
            }
            Effect::Close { conn } => return assert!(self.open.remove(&conn).is_some()),
            other => panic!("{other:?}"),
        };
        self.inputs.push_back(input);
    }
}

#[test]
fn it_finds_the_instance_that_works_and_stays_with_it() {
    let mut network = Network::new(&["down", "silent", "leaderless", "up"]);
    assert_eq!(network.register("a"), Ok(1));
    assert_eq!(network.register("b"), Ok(1));
    assert_eq!(network.tried, ["down", "silent", "leaderless", "up"]);
    assert_eq!((network.now, network.open.len()), (Time::ZERO + Span::from_secs(10), 1));
    assert_eq!(network.client.poll_timeout(), None);

    // The instance has restarted, which only the next request on the idle connection shows.
    network.open.clear();
    assert_eq!(network.register("c"), Ok(1));
    assert_eq!(network.tried[4..], ["up"]);
}

#[test]
fn it_gives_up_after_three_retries_and_starts_anew_when_asked_again() {
    let mut network = Network::new(&["leaderless", "down"]);
    let error = network.register("a").unwrap_err();
    assert_eq!(error.to_string(), "cannot reach the schema registry: down refused the connection");
    assert_eq!(network.tried.len(), 8);
    assert!(network.now > Time::ZERO && network.now < Time::ZERO + Span::from_secs(7));

    assert_eq!(network.register("a"), Err(error));
    assert_eq!((network.tried.len(), network.open.len()), (16, 0));
}

#[test]
fn the_last_error_of_the_registry_reaches_the_caller() {
    let error = Network::new(&["leaderless"]).register("a").unwrap_err();
    assert_eq!(error, RegistryError::Refused { status: 500, code: 50004, message: "no leader".into() });
    assert_eq!(Network::new(&[]).register("a"), Err(RegistryError::NoRegistry));
}
