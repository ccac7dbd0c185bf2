//! Interactive queries over the network (KIP-67, KIP-535).
//!
//! Kafka Streams leaves the transport to the application, which is usually HTTP. So it is here; the bodies are
//! in a private encoding, since only instances and their clients read them.

mod client;

use serde::de::Error as _;
use serde::{Deserialize, Deserializer, Serialize, Serializer};
use trial_streams_operators::{Context, Record, StoreId, Task, Value, Window};
use trial_wire::http::{HttpRequest, HttpResponse, Method, StatusCode};

use crate::Instance;
use crate::encoding::{decode, encode};

pub(crate) use client::{ActiveAnswer, PullClient};
pub use client::{PullConfig, PullStats};

const PATH: &str = "/query";

/// The body of a request.
#[derive(Serialize, Deserialize)]
struct Lookup {
    application: String,
    store: String,
    /// `None` for all.
    keys: Option<Vec<WireValue>>,
}

/// One instance's answer for one partition of a store.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct PartitionAnswer {
    pub partition: i32,
    #[serde(serialize_with = "write_rows", deserialize_with = "read_rows")]
    pub rows: Option<Vec<Record>>,
    /// The rows come from a running active task.
    pub is_current: bool,
    /// The next offset of each input, by `TopicId`, if these alone decide an active task's rows.
    pub positions: Option<Vec<(usize, i64)>>,
    pub active: Option<String>,
    pub standbys: Vec<String>,
}

/// Reads some keys of a task's store, or all.
pub(crate) fn rows(task: &Task, store: StoreId, keys: Option<&[Value]>) -> Vec<Record> {
    match keys {
        Some(keys) => keys.iter().flat_map(|key| task.get(store, key)).collect(),
        None => task.scan(store),
    }
}

fn request(config: &PullConfig) -> HttpRequest {
    let keys = config.keys.as_ref().map(|keys| keys.iter().cloned().map(WireValue).collect());
    let lookup = Lookup { application: config.application.clone(), store: config.store.clone(), keys };
    HttpRequest::new(Method::POST, PATH, encode(&lookup))
}

pub(crate) fn respond(instances: &[Instance], request: &HttpRequest) -> HttpResponse {
    let is_lookup = request.method == Method::POST && request.target == PATH;
    let Some(Lookup { application, store, keys }) = decode(&request.body).filter(|_| is_lookup) else {
        return HttpResponse::new(StatusCode::BAD_REQUEST, "");
    };

    let keys = keys.map(|keys| Vec::from_iter(keys.into_iter().map(|key| key.0)));
    let instance = instances.iter().find(|instance| instance.config.plan.application_id() == application);
    match instance.and_then(|instance| instance.answer(&store, keys.as_deref())) {
        Some(answers) => HttpResponse::new(StatusCode::OK, encode(&answers)),
        None => HttpResponse::new(StatusCode::SERVICE_UNAVAILABLE, ""),
    }
}

fn answers(response: &HttpResponse) -> Option<Vec<PartitionAnswer>> {
    decode(&response.body).filter(|_| response.status == StatusCode::OK)
}

struct WireValue(Value);

impl Serialize for WireValue {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        let mut bytes = Vec::new();
        self.0.encode(&mut bytes);
        serializer.serialize_bytes(&bytes)
    }
}

impl<'de> Deserialize<'de> for WireValue {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<WireValue, D::Error> {
        Value::decode(&mut <&[u8]>::deserialize(deserializer)?).map(WireValue).map_err(D::Error::custom)
    }
}

type WireRow = (WireValue, Option<(i64, i64)>, WireValue, i64);

fn write_rows<S: Serializer>(rows: &Option<Vec<Record>>, serializer: S) -> Result<S::Ok, S::Error> {
    let row = |Record { key, window, value, timestamp, .. }| -> WireRow {
        (WireValue(key), window.map(|it| (it.start, it.end)), WireValue(value), timestamp)
    };
    rows.as_ref().map(|rows| Vec::from_iter(rows.iter().cloned().map(row))).serialize(serializer)
}

fn read_rows<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Option<Vec<Record>>, D::Error> {
    let record = |(key, window, value, timestamp): WireRow| Record {
        key: key.0,
        window: window.map(|(start, end)| Window { start, end }),
        value: value.0,
        timestamp,
        context: Context::default(),
    };
    Ok(Option::<Vec<WireRow>>::deserialize(deserializer)?.map(|rows| rows.into_iter().map(record).collect()))
}
