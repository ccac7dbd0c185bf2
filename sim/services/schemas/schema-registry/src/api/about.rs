//! `/v1/metadata`, which describes the server.

use serde_json::json;

use super::call::Call;
use super::{Reply, reply};
use crate::GROUP;

pub(super) fn id(call: &Call<'_>) -> Reply {
    let clusters = json!({ "kafka-cluster": call.state.cluster_id, "schema-registry-cluster": GROUP });
    reply(json!({ "scope": { "path": [], "clusters": clusters } }))
}

pub(super) fn version(call: &Call<'_>) -> Reply {
    reply(json!({ "version": call.state.release.to_string(), "commitId": "trial" }))
}

pub(super) fn deployment(_: &Call<'_>) -> Reply {
    reply(json!({ "attributes": [] }))
}
