//! The routes of both versions, and their handlers.
//!
//! To add a route, add a line to the table here, and its handler in a module below this one.
//!
//! - `/brokers`, `/topics`: topics, partitions and their offsets; produce to a topic or a partition.
//! - `/consumers/GROUP`: instances, with `subscription` (topics or a pattern), `assignments`, `records`, `offsets` and
//!   `positions`.
//! - `/v3/clusters/ID/brokers`, `broker-configs`: brokers, their replicas and their configs.
//! - `/v3/clusters/ID/topics`: creating, growing and deleting; configs, partitions, offsets, replicas and
//!   reassignments.
//! - `/v3/clusters/ID/topics/TOPIC/records`, `records:batch`: produce with headers and timestamps; `BINARY`, `JSON` and
//!   `STRING`; a schema by text, id, version or subject.
//! - `/v3/clusters/ID/acls`, `acls:batch`: finding, creating and deleting.
//! - `/v3/clusters/ID/consumer-groups`: groups of both protocols, their consumers and assignments, `lags` and
//!   `lag-summary`.
//!
//! A stream of records gets one answer for each, in order. A topic is created on first use, unless
//! `auto.create.topics.enable` is off.

mod kafka;
mod produce;
mod v2;
mod v3;

use serde_json::json;
use trial_client::admin::AdminCall;
use trial_kit::http::{Route, RouteError, head_as_get};
use trial_kit::routes;

use crate::http::{ApiError, Media, Request};
use crate::node::{Call, Removed, Reply};

/// The longest name in a path, in bytes.
const NAME_MAX: usize = 1_000;

pub(crate) type Handler = fn(&mut Call<'_>) -> Reply;

/// The work that a handler has done and must not repeat when it runs again.
#[derive(Clone, Debug, Default)]
pub(crate) enum Progress {
    #[default]
    None,
    Producing(Box<produce::Production>),
    Reading(v2::records::Reading),
    Committing(AdminCall),
    Closing(Removed),
}

static TOPICS: &[Route<Handler>] = routes! {
    GET "" => |call| call.ok(&json!({})),
    POST "" => |call| call.ok(&json!({})),
    GET "brokers" => v2::topics::brokers,
    GET "topics" => v2::topics::list,
    GET "topics/{topic}" => v2::topics::get,
    POST "topics/{topic}" => produce::v2::produce,
    GET "topics/{topic}/partitions" => v2::topics::partitions,
    GET "topics/{topic}/partitions/{partition}" => v2::topics::partition,
    POST "topics/{topic}/partitions/{partition}" => produce::v2::produce,
    GET "topics/{topic}/partitions/{partition}/offsets" => v2::topics::offsets,
};

static CONSUMERS: &[Route<Handler>] = routes! { under "consumers/{group}":
    POST "" => v2::consumers::create,
    DELETE "/instances/{instance}" => v2::consumers::delete,
    GET "/instances/{instance}/subscription" => v2::consumers::subscription,
    POST "/instances/{instance}/subscription" => v2::consumers::subscribe,
    DELETE "/instances/{instance}/subscription" => v2::consumers::unsubscribe,
    GET "/instances/{instance}/assignments" => v2::consumers::assignment,
    POST "/instances/{instance}/assignments" => v2::consumers::assign,
    GET "/instances/{instance}/records" => v2::records::read,
    GET "/instances/{instance}/offsets" => v2::offsets::committed,
    POST "/instances/{instance}/offsets" => v2::offsets::commit,
    POST "/instances/{instance}/positions" => v2::offsets::seek,
    POST "/instances/{instance}/positions/beginning" => v2::offsets::seek_to_beginning,
    POST "/instances/{instance}/positions/end" => v2::offsets::seek_to_end,
};

static CLUSTERS: &[Route<Handler>] = routes! { under "v3/clusters":
    GET "" => v3::brokers::clusters,
    GET "/{cluster}" => v3::brokers::clusters,
};

// A path with `-` stands before the one that would take it for a name. One handler serves a list and its items.
static IN_CLUSTER: &[Route<Handler>] = routes! { under "v3/clusters/{cluster}/":
    GET "brokers" => v3::brokers::brokers,
    GET "brokers/{broker}" => v3::brokers::brokers,
    GET "brokers/{broker}/partition-replicas" => v3::partitions::replicas_of_broker,

    GET "topics" => v3::topics::topics,
    POST "topics" => v3::topics::create,
    GET "topics/{topic}" => v3::topics::topics,
    PATCH "topics/{topic}" => v3::topics::add_partitions,
    DELETE "topics/{topic}" => v3::topics::delete,
    POST "topics/{topic}/records" => produce::v3::stream,
    POST "topics/{topic}/records:batch" => produce::v3::batch,

    GET "topics/{topic}/partitions" => v3::partitions::partitions,
    GET "topics/{topic}/partitions/{partition}" => v3::partitions::partitions,
    GET "topics/{topic}/partitions/{partition}/offset" => v3::partitions::offsets,
    GET "topics/{topic}/partitions/{partition}/replicas" => v3::partitions::replicas,
    GET "topics/{topic}/partitions/{partition}/replicas/{broker}" => v3::partitions::replicas,
    GET "topics/-/partitions/-/reassignment" => v3::partitions::reassignments,
    GET "topics/{topic}/partitions/-/reassignment" => v3::partitions::reassignments,
    GET "topics/{topic}/partitions/{partition}/reassignment" => v3::partitions::reassignments,

    GET "broker-configs" => v3::configs::get,
    POST "broker-configs:alter" => v3::configs::alter,
    GET "broker-configs/{config}" => v3::configs::get,
    PUT "broker-configs/{config}" => v3::configs::set,
    DELETE "broker-configs/{config}" => v3::configs::reset,
    GET "brokers/-/configs" => v3::configs::of_all_brokers,
    GET "brokers/{broker}/configs" => v3::configs::get,
    POST "brokers/{broker}/configs:alter" => v3::configs::alter,
    GET "brokers/{broker}/configs/{config}" => v3::configs::get,
    PUT "brokers/{broker}/configs/{config}" => v3::configs::set,
    DELETE "brokers/{broker}/configs/{config}" => v3::configs::reset,
    GET "topics/-/configs" => v3::configs::of_all_topics,
    GET "topics/{topic}/configs" => v3::configs::get,
    POST "topics/{topic}/configs:alter" => v3::configs::alter,
    GET "topics/{topic}/configs/{config}" => v3::configs::get,
    PUT "topics/{topic}/configs/{config}" => v3::configs::set,
    DELETE "topics/{topic}/configs/{config}" => v3::configs::reset,

    GET "acls" => v3::acls::search,
    POST "acls" => v3::acls::create,
    DELETE "acls" => v3::acls::delete,
    POST "acls:batch" => v3::acls::create_batch,

    GET "consumer-groups" => v3::groups::groups,
    GET "consumer-groups/{group}" => v3::groups::groups,
    GET "consumer-groups/{group}/consumers" => v3::groups::consumers,
    GET "consumer-groups/{group}/consumers/{consumer}" => v3::groups::consumers,
    GET "consumer-groups/{group}/consumers/{consumer}/assignments" => v3::groups::assignments,
    GET "consumer-groups/{group}/consumers/{consumer}/assignments/{topic}/partitions/{partition}" => v3::groups::assignments,
    GET "consumer-groups/{group}/lags" => v3::lags::lags,
    GET "consumer-groups/{group}/lags/{topic}/partitions/{partition}" => v3::lags::lags,
    GET "consumer-groups/{group}/lag-summary" => v3::lags::summary,
};

/// Finds a request's handler, and tells the request its route.
pub(crate) fn route(request: &mut Request) -> Result<Handler, ApiError> {
    let tables = [
        (Media::Topics, TOPICS),
        (Media::Consumers, CONSUMERS),
        (Media::V3, CLUSTERS),
        (Media::V3, IN_CLUSTER),
    ];
    let method = head_as_get(&request.http.method);
    let found = tables.into_iter().find_map(|(media, routes)| match request.target.route(method, routes) {
        Ok(handler) => Some(Ok((media, handler))),
        Err(RouteError::WrongMethod) => Some(Err(ApiError::WrongMethod)),
        Err(RouteError::NotFound) => None,
    });
    let (media, handler) = found.unwrap_or(Err(ApiError::NoRoute))?;

    if request.target.segments.iter().any(|segment| segment.len() > NAME_MAX) {
        return Err(ApiError::bad(format!("a name in a path can have at most {NAME_MAX} bytes")));
    }
    media.check(request).map(|()| *handler)
}
