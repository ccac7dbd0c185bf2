//! Follows each request to a group coordinator until it is answered, and holds the answer against the model's.

use trial_coordinator::CoordinatorCallId;
use trial_node::{ConnId, Request, Response};
use trial_sorted::{Sort, SortedMap};
use trial_wire::message::request_api;
use trial_wire::{ApiKey, ErrorCode, RequestKind};

use super::answer::{self, Item, Subject};
use super::difference::shortened;
use super::model::{Reply, client_error};
use crate::Breaches;

/// The first version of OffsetCommit and OffsetFetch with topic ids, which no probe sends.
const TOPIC_IDS: i16 = 10;
/// The same for TxnOffsetCommit.
const TRANSACTIONAL_TOPIC_IDS: i16 = 6;

/// A connection and a correlation id.
pub(super) type Key = (ConnId, i32);

/// The unanswered requests of one broker.
#[derive(Clone, Default)]
pub(super) struct Requests(SortedMap<Key, Open>);

#[derive(Clone)]
struct Open {
    request: Request,
    /// One for each coordinator that the request has reached.
    parts: Vec<Part>,
    /// False if the model has lost track of the request.
    is_judged: bool,
    /// True if topics were created or deleted while it waited.
    has_seen_other_topics: bool,
}

#[derive(Clone)]
struct Part {
    partition: i32,
    call: CoordinatorCallId,
    /// Set once the answer is due.
    due: Option<Vec<Item>>,
}

impl Requests {
    pub fn arrived(&mut self, conn: ConnId, request: &Request) {
        use ApiKey::*;
        let is_followed = match request_api(&request.body) {
            key if trial_wire::api::was_dropped(key, request.api_version) => false,
            OffsetCommit | OffsetFetch => request.api_version < TOPIC_IDS,
            JoinGroup | SyncGroup | Heartbeat | LeaveGroup | ConsumerGroupHeartbeat => true,
            TxnOffsetCommit => request.api_version < TRANSACTIONAL_TOPIC_IDS,
            OffsetDelete => true,
            DescribeGroups | ConsumerGroupDescribe | ListGroups | DeleteGroups => true,
            _ => false,
        };
        if is_followed {
            let open = Open {
                request: request.clone(),
                parts: Vec::new(),
                is_judged: true,
                has_seen_other_topics: false,
            };
            self.0.insert((conn, request.correlation_id), open);
        }
    }

    pub fn closed(&mut self, conn: ConnId) {
        self.0.retain(|(of, _), _| *of != conn);
    }

    pub fn topics_changed(&mut self) {
        self.0.values_mut().for_each(|open| open.has_seen_other_topics = true);
    }

    /// Returns a request, if it is known what a coordinator will see of it.
    pub fn get(&self, key: Key) -> Option<&Request> {
        // This one loses its unknown partitions before it waits for the transaction coordinator.
        let is_filtered_early = |open: &Open| matches!(*open.request.body, RequestKind::TxnOffsetCommit(_));
        let open =
            self.0.get(&key).filter(|open| !(open.has_seen_other_topics && is_filtered_early(open)))?;
        Some(&open.request)
    }

    pub fn reached(&mut self, key: Key, partition: i32, call: CoordinatorCallId) {
        if let Some(open) = self.0.get_mut(&key) {
            open.parts.push(Part { partition, call, due: None });
        }
    }

    /// Gives up on the requests that have reached a coordinator.
    pub fn lose_track(&mut self, partition: i32) {
        for open in self.0.values_mut() {
            open.is_judged &= open.parts.iter().all(|part| part.partition != partition);
        }
    }

    /// Notes that an answer is due in this step.
    pub fn expect(&mut self, reply: Reply) {
        for open in self.0.values_mut() {
            if let Some(part) = open.parts.iter_mut().find(|part| part.call == reply.call) {
                part.due = Some(match reply.failure {
                    Some(error) => failed(request_api(&open.request.body), reply.items, error),
                    None => reply.items,
                });
                return;
            }
        }
    }

    pub fn answered(&mut self, conn: ConnId, response: &Response, out: &mut Breaches) {
        let Some(Open { request, parts, is_judged: true, .. }) =
            self.0.remove(&(conn, response.correlation_id))
        else {
            return;
        };
        if parts.is_empty() {
            return;
        }

        let given = answer::items(&response.body, response.api_version);
        let due: Option<Vec<_>> = parts.into_iter().map(|part| part.due).collect();
        let wrong = match due {
            Some(due) => compare(request_api(&request.body), given, due.concat()),
            None => Some(format!("got {}, but had to wait", shortened(&given))),
        };
        out.extend(wrong.map(|wrong| format!("{} {wrong}", in_words(&request))));
    }

    /// Reports the answers that were due in this step and did not come.
    pub fn overdue(&mut self, out: &mut Breaches) {
        for open in self.0.values_mut().filter(|open| open.is_judged && !open.parts.is_empty()) {
            if open.parts.iter().all(|part| part.due.is_some()) {
                let due = shortened(&open.parts[0].due);
                out.push(format!("{} got no answer, but {due} was due", in_words(&open.request)));
                open.is_judged = false;
            }
        }
    }
}

pub(super) fn in_words(request: &Request) -> String {
    format!("{} in version {}", shortened(&request.body), request.api_version)
}

/// Returns the answer that replaces `items` if the log fails to commit.
fn failed(api: ApiKey, mut items: Vec<Item>, error: ErrorCode) -> Vec<Item> {
    let error = match client_error(error) {
        // Old consumers give up on any other error of this API.
        ErrorCode::CoordinatorNotAvailable if api == ApiKey::OffsetFetch => ErrorCode::NotCoordinator,
        error => error,
    };

    match api {
        ApiKey::OffsetCommit | ApiKey::TxnOffsetCommit | ApiKey::DeleteGroups => {
            items.iter_mut().filter(|item| item.error == 0).for_each(|item| item.error = error.code());
            items
        }
        ApiKey::OffsetFetch | ApiKey::DescribeGroups | ApiKey::ConsumerGroupDescribe => {
            let groups = items.into_iter().filter(|item| matches!(item.subject, Subject::Group(_)));
            groups.map(|item| item.subject.result(Some(error))).collect()
        }
        _ => answer::refusal(error),
    }
}

/// Describes the first difference, apart from what the broker says for coordinators that it could not ask.
fn compare(api: ApiKey, mut given: Vec<Item>, mut due: Vec<Item>) -> Option<String> {
    let is_unasked = |item: &Item| {
        [ErrorCode::NotCoordinator, ErrorCode::CoordinatorLoadInProgress]
            .iter()
            .any(|it| it.code() == item.error)
    };
    if api == ApiKey::ListGroups && (given.iter().any(is_unasked) || due.iter().any(|item| item.error != 0)) {
        let is_refused = given.iter().any(|item| item.error != 0);
        return (!is_refused).then(|| "got a list, but a coordinator had failed".to_owned());
    }
    given.retain(|item| {
        let is_group = matches!(item.subject, Subject::Group(_));
        !(is_group && is_unasked(item)) || due.iter().any(|due| due.subject == item.subject)
    });

    given.stable_sort();
    due.stable_sort();
    let same = given.iter().zip(&due).take_while(|(given, due)| given == due).count();
    let in_words = |item: Option<&Item>| item.map_or("nothing more".to_owned(), shortened);
    (given != due)
        .then(|| format!("got {}, but {} was due", in_words(given.get(same)), in_words(due.get(same))))
}
