//! Version 3, apart from producing: the cluster as linked resources.

pub(super) mod acls;
pub(super) mod brokers;
pub(super) mod configs;
pub(super) mod groups;
pub(super) mod lags;
pub(super) mod partitions;
pub(super) mod topics;

use serde_json::{Value, json};
use trial_wire::http::{HeaderValue, HttpResponse, header};

use super::kafka;
use crate::http::{ApiError, encode};
use crate::node::{Call, Reply, Step};

/// The cluster of a request, which builds its resources and links.
pub(super) struct Cluster {
    pub id: String,
    url: String,
}

impl Cluster {
    /// Returns the proxy's cluster, unless the path names another.
    pub fn in_path(call: &mut Call<'_>) -> Step<Cluster> {
        let id = match call.backend.cluster_id.clone() {
            Some(id) => id,
            None => kafka::cluster(call)?.cluster_id.unwrap_or_default().to_string(),
        };
        call.backend.cluster_id = Some(id.clone()).filter(|id| !id.is_empty());

        match call.request.segment("{cluster}") {
            Some(named) if named != id => Err(ApiError::NotFound(format!("Cluster {named}")).into()),
            _ => Ok(Cluster { url: format!("{}/v3/clusters/{}", call.request.origin, encode(&id)), id }),
        }
    }

    fn link(&self, path: &str) -> Value {
        json!({ "related": format!("{}/{path}", self.url) })
    }

    /// Adds to `fields` what every resource has. `path` is its place below the cluster.
    fn resource(&self, kind: &str, path: &str, mut fields: Value) -> Value {
        let mut name = format!("crn:///kafka={}", self.id);
        for step in Vec::from_iter(path.split_terminator('/')).chunks(2) {
            name += &match step {
                [collection, item] => format!("/{}={item}", collection.trim_end_matches('s')),
                _ => format!("/{}", step[0]),
            };
        }

        let url = format!("{}/{path}", self.url);
        fields["kind"] = kind.into();
        fields["metadata"] = json!({ "self": url.trim_end_matches('/'), "resource_name": name });
        fields["cluster_id"] = self.id.as_str().into();
        fields
    }
}

/// Responds with resources of one kind.
fn list(call: &Call<'_>, kind: &str, data: impl IntoIterator<Item = Value>) -> Reply {
    let metadata =
        json!({ "self": format!("{}{}", call.request.origin, call.request.http.target), "next": null });
    call.ok(&json!({ "kind": format!("{kind}List"), "metadata": metadata, "data": Value::from_iter(data) }))
}

/// Responds with the item that the path names in the place of `placeholder`, or with all if it names none.
/// `items` has the name of each, and `noun` is for the error.
fn list_or_item(
    call: &Call<'_>,
    kind: &str,
    (noun, placeholder): (&str, &str),
    items: impl IntoIterator<Item = (String, Value)>,
) -> Reply {
    let mut items = items.into_iter();
    let Some(wanted) = call.request.segment(placeholder) else {
        return list(call, kind, items.map(|(_, item)| item));
    };
    let found = items.find(|(name, _)| name == wanted);
    call.ok(&found.ok_or_else(|| ApiError::NotFound(format!("{noun} {wanted}")))?.1)
}

/// Adds the URL of a resource that was just created.
fn located(mut response: HttpResponse, resource: &Value) -> Reply {
    let url = resource["metadata"]["self"].as_str().and_then(|url| HeaderValue::from_str(url).ok());
    response.headers.extend(url.map(|url| (header::LOCATION, url)));
    Ok(response)
}

/// Turns `PreparingRebalance` into `PREPARING_REBALANCE`.
fn constant_name(name: &str) -> String {
    let mut constant = String::new();
    for letter in name.chars() {
        constant.extend((letter.is_ascii_uppercase() && !constant.is_empty()).then_some('_'));
        constant.push(letter.to_ascii_uppercase());
    }
    constant
}
