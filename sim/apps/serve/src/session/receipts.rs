//! Follows each write of a session to its answer in a replay. Totals would not do: a recorded retry that is stored twice
//! would make up for a write that is refused.

use std::collections::VecDeque;
use std::fmt;

use serde_json::Value as Json;
use trial_node::{ConnId, Input, Request};
use trial_sorted::SortedMap;
use trial_text::format::{count, counted};
use trial_wire::http::{HttpRequest, HttpResponse};
use trial_wire::{RequestKind, ResponseKind};

use super::contents::{Writes, documents};

/// The fate of the writes in a replay. A request is known by its number in the session, which every replay shares.
#[derive(Debug, Default)]
pub struct Receipts {
    sent: Writes,
    requests: u64,
    /// The requests that got an error, or no answer so far.
    unaccepted: SortedMap<u64, Unaccepted>,
    connections: SortedMap<ConnId, Connection>,
}

#[derive(Debug)]
struct Unaccepted {
    writes: Writes,
    /// True for each partition or record that the answer accepts. It is empty without an answer.
    parts: Vec<bool>,
}

impl Unaccepted {
    fn unanswered(writes: Writes) -> Unaccepted {
        Unaccepted { writes, parts: Vec::new() }
    }

    /// Returns true if it has every part accepted that `other` has.
    fn is_no_worse_than(&self, other: &Unaccepted) -> bool {
        other
            .parts
            .iter()
            .enumerate()
            .all(|(at, was_accepted)| !was_accepted || self.parts.get(at) == Some(&true))
    }
}

#[derive(Debug, Default)]
struct Connection {
    /// The number of each write that awaits its answer, by correlation id.
    awaited: SortedMap<i32, u64>,
    /// The numbers of the HTTP requests that await their answers, which come in order.
    awaited_http: VecDeque<u64>,
    /// The latest write with `acks=0`. A broker has no answer in which to refuse it, so it closes the connection.
    unanswered: Option<(u64, Unaccepted)>,
    is_closed: bool,
}

impl Receipts {
    /// Notes a request. It has no connection if the replay could not open that.
    pub(super) fn send(&mut self, conn: Option<ConnId>, request: &Request) {
        self.requests += 1;
        let writes = Writes::of(&request.body);
        if writes == Writes::default() {
            return;
        }
        self.sent += writes;

        let has_no_answer = matches!(&*request.body, RequestKind::Produce(produce) if produce.acks == 0);
        if let Some(conn) = conn {
            let connection = self.connections.entry(conn).or_default();
            if !has_no_answer {
                connection.awaited.insert(request.correlation_id, self.requests);
            } else if !connection.is_closed {
                connection.unanswered = Some((self.requests, Unaccepted::unanswered(writes)));
                return;
            }
        }
        self.unaccepted.insert(self.requests, Unaccepted::unanswered(writes));
    }

    /// Notes a request to a service.
    pub(super) fn send_http(&mut self, conn: Option<ConnId>, request: &HttpRequest) {
        self.requests += 1;
        if let Some(conn) = conn {
            self.connections.entry(conn).or_default().awaited_http.push_back(self.requests);
        }

        let writes = Writes::of_http(request);
        if writes != Writes::default() {
            self.sent += writes;
            self.unaccepted.insert(self.requests, Unaccepted::unanswered(writes));
        }
    }

    /// Notes what has reached a client.
    pub(super) fn receive(&mut self, input: &Input) {
        match input {
            Input::Response { conn, response } => {
                let Some(connection) = self.connections.get_mut(conn) else { return };
                if let Some(number) = connection.awaited.remove(&response.correlation_id) {
                    self.settle(number, accepted_parts(&response.body));
                }
            }
            Input::HttpResponse { conn, response } => {
                let Some(connection) = self.connections.get_mut(conn) else { return };
                if let Some(number) = connection.awaited_http.pop_front()
                    && self.unaccepted.contains_key(&number)
                {
                    self.settle(number, accepted_http_parts(response));
                }
            }
            Input::Closed { conn, .. } => {
                let connection = self.connections.entry(*conn).or_default();
                connection.is_closed = true;
                self.unaccepted.extend(connection.unanswered.take());
            }
            _ => {}
        }
    }

    fn settle(&mut self, number: u64, parts: Vec<bool>) {
        if !parts.contains(&false) {
            self.unaccepted.remove(&number);
        } else if let Some(request) = self.unaccepted.get_mut(&number) {
            request.parts = parts;
        }
    }

    /// Counts the writes that were not accepted, but for those that `excused` did not accept either. Returns `None` if
    /// there are none.
    pub fn refusals(&self, excused: &Receipts) -> Option<Refusals> {
        let mut refused = Writes::default();
        for (number, request) in self.unaccepted.iter() {
            if !excused.unaccepted.get(number).is_some_and(|before| request.is_no_worse_than(before)) {
                refused += request.writes;
            }
        }
        (refused != Writes::default()).then_some(Refusals { sent: self.sent, refused })
    }
}

fn accepted_parts(response: &ResponseKind) -> Vec<bool> {
    let codes = match response {
        ResponseKind::Produce(produce) => {
            produce.responses.iter().flat_map(|it| &it.partition_responses).map(|it| it.error_code).collect()
        }
        ResponseKind::OffsetCommit(commit) => {
            commit.topics.iter().flat_map(|it| &it.partitions).map(|it| it.error_code).collect()
        }
        ResponseKind::TxnOffsetCommit(commit) => {
            commit.topics.iter().flat_map(|it| &it.partitions).map(|it| it.error_code).collect()
        }
        ResponseKind::EndTxn(end) => vec![end.error_code],
        _ => return vec![false],
    };
    codes.into_iter().map(|code| code == 0).collect()
}

/// A REST proxy reports the errors of single records in an answer whose status is a success.
fn accepted_http_parts(response: &HttpResponse) -> Vec<bool> {
    if !response.status.is_success() {
        return vec![false];
    }

    let is_accepted = |report: &Json| report["error_code"].as_i64().is_none_or(|code| code == 200);
    let mut parts = Vec::new();
    for document in documents(&response.body) {
        let lists =
            ["offsets", "successes", "failures"].into_iter().filter_map(|name| document[name].as_array());
        let count_before = parts.len();
        parts.extend(lists.flatten().map(is_accepted));
        if parts.len() == count_before {
            parts.push(is_accepted(&document));
        }
    }
    parts
}

/// The writes of a session that a replay's brokers did not accept.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Refusals {
    /// All writes in the session.
    pub sent: Writes,
    /// The writes in requests that got an error or no answer.
    pub refused: Writes,
}

impl fmt::Display for Refusals {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Refusals { sent, refused } = self;
        write!(
            f,
            "refused or did not answer {} of {} and {} of {}",
            count(refused.records),
            counted(sent.records, "record"),
            count(refused.commits),
            counted(sent.commits, "commit")
        )
    }
}

#[cfg(test)]
mod tests {
    use trial_node::{CloseReason, Response};
    use trial_wire::messages::produce_request::{PartitionProduceData, TopicProduceData};
    use trial_wire::messages::produce_response::{PartitionProduceResponse, TopicProduceResponse};
    use trial_wire::messages::{EndTxnRequest, EndTxnResponse, ProduceRequest, ProduceResponse};
    use trial_wire::{BatchBuilder, Compression};

    use super::*;

    const CONN: ConnId = ConnId(1);

    fn send(receipts: &mut Receipts, correlation_id: i32, acks: i16) {
        let mut batch = BatchBuilder::new(Compression::None);
        batch.push(0, None, None, &[]);
        let partition = PartitionProduceData::default().with_records(Some(batch.build().bytes().clone()));
        let topic = TopicProduceData::default().with_partition_data(vec![partition]);
        let body = Box::new(RequestKind::Produce(
            ProduceRequest::default().with_acks(acks).with_topic_data(vec![topic]),
        ));
        receipts.send(Some(CONN), &Request { correlation_id, api_version: 9, client_id: "a".into(), body });
    }

    /// Sends one record for each error code, and answers it with that.
    fn answered(error_codes: [i16; 3]) -> Receipts {
        let mut receipts = Receipts::default();
        for (correlation_id, error_code) in (0..).zip(error_codes) {
            send(&mut receipts, correlation_id, 1);

            let partition = PartitionProduceResponse::default().with_error_code(error_code);
            let topic = TopicProduceResponse::default().with_partition_responses(vec![partition]);
            let body =
                Box::new(ResponseKind::Produce(ProduceResponse::default().with_responses(vec![topic])));
            receipts.receive(&Input::Response {
                conn: CONN,
                response: Response { correlation_id, api_version: 9, body },
            });
        }
        receipts
    }

    fn refused(changed: &Receipts, recorded: &Receipts) -> u64 {
        changed.refusals(recorded).map_or(0, |it| it.refused.records)
    }

    #[test]
    fn a_write_that_is_now_stored_does_not_make_up_for_a_refusal() {
        let recorded = answered([6, 0, 0]);

        assert_eq!(refused(&answered([0, 0, 10]), &recorded), 1);
        assert_eq!(refused(&answered([6, 0, 0]), &recorded), 0);
        assert_eq!(refused(&answered([0, 0, 0]), &recorded), 0);
    }

    #[test]
    fn each_record_of_a_rest_proxy_is_followed_on_its_own() {
        let answered = |status: u16, codes: [&str; 2]| {
            let mut receipts = Receipts::default();
            let offsets = codes.map(|code| format!(r#"{{"error_code": {code}}}"#)).join(",");
            for (target, status, body) in [
                ("/subjects/a", 404, String::new()),
                ("/topics/a", status, format!(r#"{{"offsets": [{offsets}]}}"#)),
            ] {
                let request = HttpRequest::new("POST".parse().unwrap(), target, r#"{"records": [{}, {}]}"#);
                receipts.send_http(Some(CONN), &request);
                let response = Box::new(HttpResponse::new(status.try_into().unwrap(), body));
                receipts.receive(&Input::HttpResponse { conn: CONN, response });
            }
            receipts
        };
        let recorded = answered(200, ["50003", "null"]);

        assert_eq!(refused(&answered(200, ["null", "null"]), &Receipts::default()), 0);
        assert_eq!(refused(&answered(200, ["50003", "null"]), &recorded), 0);
        assert_eq!(refused(&answered(200, ["50003", "50003"]), &recorded), 2);
        assert_eq!(refused(&answered(500, ["null", "null"]), &recorded), 2);
    }

    #[test]
    fn a_transaction_that_cannot_commit_is_a_refusal() {
        for (committed, error_code, commits) in [(true, 0, None), (true, 48, Some(1)), (false, 48, None)] {
            let mut receipts = Receipts::default();
            let mut request = EndTxnRequest::default();
            request.committed = committed;
            let body = Box::new(RequestKind::EndTxn(request));
            receipts.send(
                Some(CONN),
                &Request { correlation_id: 0, api_version: 4, client_id: "a".into(), body },
            );

            let mut answer = EndTxnResponse::default();
            answer.error_code = error_code;
            let body = Box::new(ResponseKind::EndTxn(answer));
            let response = Response { correlation_id: 0, api_version: 4, body };
            receipts.receive(&Input::Response { conn: CONN, response });
            assert_eq!(receipts.refusals(&Receipts::default()).map(|it| it.refused.commits), commits);
        }
    }

    #[test]
    fn without_acks_a_closed_connection_is_the_refusal() {
        let mut receipts = Receipts::default();
        send(&mut receipts, 0, 0);
        send(&mut receipts, 1, 0);
        assert_eq!(refused(&receipts, &Receipts::default()), 0);

        receipts.receive(&Input::Closed { conn: CONN, reason: CloseReason::PeerClosed });
        send(&mut receipts, 2, 0);
        assert_eq!(refused(&receipts, &Receipts::default()), 2);
    }
}
