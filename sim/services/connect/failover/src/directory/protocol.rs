//! The messages between the directory and its clients.

use serde::{Deserialize, Serialize};
use trial_node::{Endpoint, Span};
use trial_wire::http::{HttpRequest, HttpResponse, Method, StatusCode};

/// The way in which clients reach the directory.
#[derive(Clone, Debug)]
pub(crate) struct DirectoryAddress {
    pub endpoint: Endpoint,
    /// The time between two questions of one client.
    pub refresh: Span,
}

/// A client's question about its topic or group.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Query {
    pub route: usize,
    pub cluster: usize,
    /// Its index in its workload.
    pub client: u32,
    /// The step for which it has stopped writing, once none of its records is under way.
    pub stopped_for: Option<usize>,
}

/// The directory's answer.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Listing {
    /// The index of the route's present stay, which names the cluster.
    pub stay: usize,
    /// The step for which writes have to stop.
    pub frozen_by: Option<usize>,
    /// The offsets at which a group goes on, if the directory has worked them out.
    pub offsets: Vec<StartOffset>,
}

/// The offset in a copy that follows the last record of its source.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct StartOffset {
    pub topic: String,
    pub partition: i32,
    pub offset: i64,
}

impl Query {
    pub fn to_request(self) -> HttpRequest {
        HttpRequest::new(Method::POST, "/lookup", to_json(&self))
    }

    pub fn from_request(request: &HttpRequest) -> Option<Query> {
        serde_json::from_slice(&request.body).ok()
    }
}

impl Listing {
    /// Answers with a listing, or says that there is none.
    pub fn to_response(listing: Option<&Listing>) -> HttpResponse {
        match listing {
            Some(listing) => HttpResponse { body: to_json(listing).into(), ..HttpResponse::default() },
            None => HttpResponse { status: StatusCode::NOT_FOUND, ..HttpResponse::default() },
        }
    }

    pub fn from_response(response: &HttpResponse) -> Option<Listing> {
        serde_json::from_slice(&response.body).ok()
    }
}

pub(super) fn to_json(value: &impl Serialize) -> Vec<u8> {
    serde_json::to_vec(value).expect("the directory's messages are plain data")
}
