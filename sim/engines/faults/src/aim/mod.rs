//! Faults aimed at a request: the trigger that takes the place of a time, and the faults of a single message.

mod errors;

use std::fmt;

use serde::{Deserialize, Serialize};
use trial_node::Span;
use trial_text::{folded, nearest};
use trial_wire::api::{APIS, Listener};
use trial_wire::{ApiKey, ErrorCode};

pub use errors::{AIMED_APIS, error_in, error_name, possible_errors};
pub(crate) use errors::{DRAWN_APIS, parse_error};

use crate::fault::{Fault, Leadership};
use crate::plan::{FaultPlanError, value};

/// The request of a client at which a fault strikes.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schemars", derive(schemars::JsonSchema))]
#[serde(try_from = "TriggerForm", into = "TriggerForm")]
pub struct Trigger {
    /// The side of the broker's work on which it strikes.
    pub point: Point,
    /// The kind of request.
    pub api: ApiKey,
    /// The number of the matching request that fires it, counted from 1 since it was armed.
    pub nth: u32,
    /// The client's host name or `client.id`.
    pub client: Option<String>,
    /// A topic that the message must name.
    pub topic: Option<String>,
    /// A group that the request must name.
    pub group: Option<String>,
}

/// A point in the life of a request, as seen at the client's host.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Point {
    /// The request is about to leave.
    Before,
    /// The request took effect, and its response is about to reach the client.
    After,
}

/// A fault of one request or its response.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum RequestFault {
    /// The request is lost, and so is everything behind it on its connection.
    DropRequest,
    /// The response is lost, and so are those behind it.
    DropResponse,
    /// The response is late, and holds up those behind it.
    DelayResponse(Span),
    /// The connection is reset.
    CloseConnection,
    /// The client gets this error.
    AnswerError(ErrorCode),
}

impl Trigger {
    /// Aims at the next request of this kind from any client.
    pub fn next(point: Point, api: ApiKey) -> Trigger {
        Trigger { point, api, nth: 1, client: None, topic: None, group: None }
    }

    /// Checks that `fault` can strike here.
    pub(crate) fn admit<T>(&self, fault: &Fault<T>) -> Result<(), FaultPlanError> {
        let Trigger { point, api, .. } = *self;
        let key = fault.kind().name();
        let what = match fault {
            Fault::Request { what, .. } => *what,
            Fault::TransferLeadership(Leadership::Partition(_)) => {
                return Err(value("when", "the operator asks for this election at a fixed time; use at"));
            }
            _ => return Ok(()),
        };

        match (what, point) {
            (RequestFault::DropRequest, Point::After) => {
                Err(value(key, format!("the request has arrived by then; write before = \"{api:?}\"")))
            }
            (RequestFault::DropResponse | RequestFault::DelayResponse(_), Point::Before) => {
                Err(value(key, format!("there is no response yet; write after = \"{api:?}\"")))
            }
            (RequestFault::AnswerError(error), _) => {
                errors::check(point, api, error).map_err(|what| value(key, what))
            }
            _ => Ok(()),
        }
    }
}

impl RequestFault {
    pub(crate) fn describe(self, on: &dyn fmt::Display) -> String {
        match self {
            RequestFault::DropRequest => format!("drop a request of {on}"),
            RequestFault::DropResponse => format!("drop a response to {on}"),
            RequestFault::DelayResponse(delay) => format!("delay a response to {on} by {delay}"),
            RequestFault::CloseConnection => format!("close a connection of {on}"),
            RequestFault::AnswerError(error) => format!("answer {on} with {}", error_name(error)),
        }
    }
}

impl fmt::Display for Point {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(if *self == Point::Before { "before" } else { "after" })
    }
}

/// As in "after EndTxn #5 of app-0".
impl fmt::Display for Trigger {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} {}", self.point, self.api.name())?;
        if self.nth > 1 {
            write!(f, " #{}", self.nth)?;
        }

        for (words, name) in [("of", &self.client), ("for topic", &self.topic), ("in group", &self.group)] {
            if let Some(name) = name {
                write!(f, " {words} {name}")?;
            }
        }
        Ok(())
    }
}

/// The request at which a fault strikes. Give either `before` or `after`.
#[derive(Clone, Serialize, Deserialize)]
#[cfg_attr(feature = "schemars", derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields, expecting = "a table such as { before = \"OffsetCommit\" }")]
struct TriggerForm {
    /// A kind of request, such as `"Produce"`. The fault strikes when it is about to leave the client's host.
    #[serde(skip_serializing_if = "Option::is_none")]
    before: Option<String>,
    /// A kind of request, such as `"EndTxn"`. The fault strikes when the broker has handled it without an
    /// error, and the response is about to reach the client. A Fetch or ShareFetch counts only if it brings
    /// records. A Produce with `acks=0` counts once it has left.
    #[serde(skip_serializing_if = "Option::is_none")]
    after: Option<String>,
    /// The number of the matching request that fires the fault, counted from the fault's `at`. Defaults to `1`.
    #[serde(skip_serializing_if = "Option::is_none")]
    nth: Option<u32>,
    /// Matches only requests from this host, or with this `client.id`.
    #[serde(skip_serializing_if = "Option::is_none")]
    client: Option<String>,
    /// Matches only messages that name this topic, or its id. Within a fetch session, a request names only
    /// the partitions that have changed.
    #[serde(skip_serializing_if = "Option::is_none")]
    topic: Option<String>,
    /// Matches only requests that name this group.
    #[serde(skip_serializing_if = "Option::is_none")]
    group: Option<String>,
}

impl TryFrom<TriggerForm> for Trigger {
    type Error = String;

    fn try_from(form: TriggerForm) -> Result<Trigger, String> {
        let TriggerForm { before, after, nth, client, topic, group } = form;
        let (point, name) = match (before, after) {
            (Some(name), None) => (Point::Before, name),
            (None, Some(name)) => (Point::After, name),
            _ => return Err("give either before or after, as in { before = \"OffsetCommit\" }".to_owned()),
        };
        let api = parse_api(&name)?;
        if nth == Some(0) {
            return Err("nth counts from 1".to_owned());
        }

        let limits: [(&str, bool, &[ApiKey]); 3] = [
            ("after", point == Point::After, &AIMED_APIS),
            ("topic", topic.is_some(), &WITH_TOPICS),
            ("group", group.is_some(), &WITH_GROUPS),
        ];
        for (key, is_given, apis) in limits {
            if is_given && !apis.contains(&api) {
                return Err(format!("{key} does not work with {api:?}, only with {}", api_names(apis)));
            }
        }
        Ok(Trigger { point, api, nth: nth.unwrap_or(1), client, topic, group })
    }
}

impl From<Trigger> for TriggerForm {
    fn from(trigger: Trigger) -> TriggerForm {
        let Trigger { point, api, nth, client, topic, group } = trigger;
        let name = |wanted| (point == wanted).then(|| api.name().to_owned());
        let nth = (nth > 1).then_some(nth);
        TriggerForm { before: name(Point::Before), after: name(Point::After), nth, client, topic, group }
    }
}

const WITH_TOPICS: [ApiKey; 9] = [
    ApiKey::Produce,
    ApiKey::Fetch,
    ApiKey::ShareFetch,
    ApiKey::ListOffsets,
    ApiKey::Metadata,
    ApiKey::OffsetCommit,
    ApiKey::OffsetFetch,
    ApiKey::AddPartitionsToTxn,
    ApiKey::TxnOffsetCommit,
];

const WITH_GROUPS: [ApiKey; 14] = [
    ApiKey::OffsetCommit,
    ApiKey::OffsetFetch,
    ApiKey::FindCoordinator,
    ApiKey::JoinGroup,
    ApiKey::Heartbeat,
    ApiKey::LeaveGroup,
    ApiKey::SyncGroup,
    ApiKey::ConsumerGroupHeartbeat,
    ApiKey::StreamsGroupHeartbeat,
    ApiKey::AddOffsetsToTxn,
    ApiKey::TxnOffsetCommit,
    ApiKey::ShareGroupHeartbeat,
    ApiKey::ShareFetch,
    ApiKey::ShareAcknowledge,
];

fn parse_api(name: &str) -> Result<ApiKey, String> {
    let of_clients = APIS.iter().filter(|api| api.served_on(Listener::Broker));
    let known = Vec::from_iter(of_clients.map(|api| (api.key.name().to_owned(), api.key)));
    if let Some((_, api)) = known.iter().find(|(known, _)| folded(known) == folded(name)) {
        return Ok(*api);
    }

    let advice = match nearest(name, known.iter().map(|(known, _)| known.as_str())) {
        Some(near) => format!("did you mean {near:?}?"),
        None => format!("the usual ones are {}", api_names(DRAWN_APIS)),
    };
    Err(format!("{name:?} is not a request that clients send; {advice}"))
}

fn api_names(apis: &[ApiKey]) -> String {
    Vec::from_iter(apis.iter().map(|api| format!("{api:?}"))).join(", ")
}
