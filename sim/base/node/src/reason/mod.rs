//! Notes on the errors that nodes give, each with its reason.
//!
//! The place that decides on an error makes a [`Reason`] with the facts. Where an error code can mean only one
//! thing, or the response already says why, the reason is [`Reason::Stated`]. Like a `Decision`, a note is not
//! hashed and changes nothing. It is made only when there is an error.
//!
//! To add an error of a broker or a client, add its `Reason` to `facts.rs`. A rule without facts is a line in
//! `sim/kafka/broker/src/reasons/implied.rs`. The broker's tests fail on an error without a reason.
//!
//! Every response is searched for error codes, so a new API needs no code for that. WHY, `trial serve` and symptoms all
//! read the same list, `RunRecord::errors`.

mod facts;
mod meaning;
mod name;

use trial_wire::{ApiKey, ErrorCode, StrBytes, Uuid};

pub use facts::{BatchHoldup, Reason};
pub use name::Name;

/// An error that a client got, or gave itself, or a step of a broker that leads to one.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ErrorNote {
    /// The error's code, if Kafka has one for it.
    pub error: Option<ErrorCode>,
    /// The request that failed, if one was sent.
    pub request: Option<ApiKey>,
    /// The reason.
    pub reason: Reason,
    /// The client's id.
    pub client: Option<StrBytes>,
    /// The group.
    pub group: Option<StrBytes>,
    /// The topic's name.
    pub topic: Option<StrBytes>,
    /// The topic's id, for a response that has no name; otherwise nil.
    pub topic_id: Uuid,
}

impl ErrorNote {
    /// Creates a note with the reason's usual error code, about nothing in particular.
    pub fn new(reason: Reason) -> ErrorNote {
        ErrorNote {
            error: reason.codes().first().copied(),
            request: None,
            reason,
            client: None,
            group: None,
            topic: None,
            topic_id: Uuid::nil(),
        }
    }

    /// Names the request.
    #[must_use]
    pub fn to(self, request: ApiKey) -> ErrorNote {
        ErrorNote { request: Some(request), ..self }
    }

    /// Names the group.
    #[must_use]
    pub fn in_group(self, group: &StrBytes) -> ErrorNote {
        ErrorNote { group: Some(group.clone()), ..self }
    }

    /// Names the topic.
    #[must_use]
    pub fn in_topic(self, topic: &StrBytes) -> ErrorNote {
        ErrorNote { topic: Some(topic.clone()), ..self }
    }

    /// Returns Kafka's name of the error. One that has no code is named after its reason, as in `POLL_TIMEOUT`.
    pub fn error_name(&self) -> String {
        match self.error {
            Some(error) => error.protocol_name(),
            None => self.reason.id().to_ascii_uppercase().replace('-', "_"),
        }
    }

    /// Returns true if healthy clusters give this error too, and clients get over it by themselves.
    pub fn is_routine(&self) -> bool {
        // Admin clients try the newer API first, and then fall back to DescribeGroups.
        let falls_back = self.request == Some(ApiKey::ConsumerGroupDescribe)
            && matches!(self.error, Some(ErrorCode::GroupIdNotFound | ErrorCode::UnsupportedVersion));
        falls_back || self.reason.is_routine()
    }
}

#[cfg(test)]
mod tests;
