//! Decodes the keys and values of a dump that have a schema id, and sums up those that it cannot decode.
//!
//! Schemas come from `_schemas-0` in the same log directory, or in any `broker-N` next to it, unless `--registry` names
//! another registry. A record with an unknown id, or one that does not fit its schema, is printed as text. Each such
//! case gets one warning at the end, and does not change the exit code.

use std::path::{Path, PathBuf};

use trial_registry_client::{RegistryError, Schemas};
use trial_remote_cluster::RemoteRegistry;
use trial_schema_formats::{Frame, KEY_SCHEMA_HEADER, Schema, SchemaId, VALUE_SCHEMA_HEADER};
use trial_schema_registry::State;
use trial_sorted::SortedMap;
use trial_text::format::counted;
use trial_wire::RecordRef;

use super::store;

/// Binary data can look like many ids.
const WARNINGS_MAX: usize = 10;

/// Decodes the records of one file after another.
pub struct SchemaDecoder {
    remote: Option<RemoteRegistry>,
    file: PathBuf,
    topic: Option<String>,
    /// The replicas that `local` was read from. They are looked for only once a record of the file has an id.
    replicas: Vec<PathBuf>,
    has_looked: bool,
    local: Option<State>,
    schemas: Schemas,
    /// The ids without a schema, so that each is asked for once.
    missing: SortedMap<(SchemaId, String), String>,
    failures: SortedMap<Case, Failure>,
}

/// A kind of key or value that is printed as text.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
enum Case {
    NoRegistry,
    NoSchema(SchemaId),
    Damaged(SchemaId),
}

struct Failure {
    count: u64,
    /// The place of the first, and the reason.
    first: String,
}

impl SchemaDecoder {
    /// Without a `remote` registry, the schemas come from each file's data folder.
    pub fn new(remote: Option<RemoteRegistry>) -> SchemaDecoder {
        SchemaDecoder {
            remote,
            file: PathBuf::new(),
            topic: None,
            replicas: Vec::new(),
            has_looked: false,
            local: None,
            schemas: Schemas::default(),
            missing: SortedMap::new(),
            failures: SortedMap::new(),
        }
    }

    pub fn turn_to(&mut self, file: &Path) {
        self.file = file.to_owned();
        self.topic = std::path::absolute(file).ok().and_then(|file| {
            let (topic, _partition) = file.parent()?.file_name()?.to_str()?.rsplit_once('-')?;
            Some(topic.to_owned())
        });
        self.has_looked = false;
    }

    /// Turns to a topic's records in a session, where `topic` is empty if the request has only its id.
    pub fn turn_to_topic(&mut self, session: &Path, topic: &str) {
        if self.file != session {
            self.turn_to(session);
        }
        self.topic = (!topic.is_empty()).then(|| topic.to_owned());
    }

    /// Returns the key and the value as JSON, if they have a schema.
    pub fn decode(&mut self, record: &RecordRef<'_>) -> [Option<String>; 2] {
        let parts = [("key", record.key, KEY_SCHEMA_HEADER), ("value", record.value, VALUE_SCHEMA_HEADER)];
        parts.map(|(part, bytes, header)| {
            let header = record.headers.filter(|(name, _)| *name == header.as_bytes()).last();
            // No registry gives out the id 0, and a small number in 8 bytes looks like it.
            let frame = Frame::read(bytes?, header.and_then(|(_, id)| id)).ok();
            let frame = frame.filter(|frame| frame.id != SchemaId::Number(0))?;

            self.json(frame, part == "key")
                .map_err(|(case, why)| self.note(case, part, record.offset, &why))
                .ok()
        })
    }

    /// Describes each kind of failure once.
    pub fn warnings(&self) -> Vec<String> {
        let warning = |Failure { count, first }: &Failure| match count {
            1 => first.clone(),
            _ => format!("{first} ({} like it)", counted(count - 1, "other")),
        };
        let mut warnings = Vec::from_iter(self.failures.values().take(WARNINGS_MAX).map(warning));

        let more: u64 = self.failures.values().skip(WARNINGS_MAX).map(|failure| failure.count).sum();
        warnings.extend(
            (more > 0).then(|| format!("{more} more keys or values with other ids are shown as text")),
        );
        warnings
    }

    fn json(&mut self, frame: Frame<'_>, is_key: bool) -> Result<String, (Case, String)> {
        let id = frame.id;
        let datum = frame.decode(&self.schema(id, self.subject(is_key))?);
        let datum =
            datum.map_err(|error| (Case::Damaged(id), format!("it does not fit schema {id}: {error}")))?;
        Ok(datum.to_json())
    }

    /// Returns the subject by the name of the partition's folder, or nothing for a file that lies elsewhere.
    fn subject(&self, is_key: bool) -> String {
        self.topic.as_ref().map(|topic| trial_registry_client::subject_of(topic, is_key)).unwrap_or_default()
    }

    fn schema(&mut self, id: SchemaId, subject: String) -> Result<Schema, (Case, String)> {
        self.look_for_replicas();
        if let Some(why) = self.missing.get(&(id, subject.clone())) {
            return Err((Case::NoSchema(id), why.clone()));
        }

        let ask = |schemas: &mut Schemas| schemas.by_id(id, &subject);
        let (found, source) = match (&self.remote, &self.local) {
            (Some(remote), _) => (self.schemas.wait(ask, |request| remote.ask(&request)), "the registry"),
            (None, Some(state)) => {
                let answer = |request| Ok(trial_schema_registry::api::decide(state, &request).response);
                (self.schemas.wait(ask, answer), "`_schemas` in the data folder")
            }
            (None, None) => {
                let why =
                    "it seems to have a schema id, but the data folder has no `_schemas`; add --registry URL";
                return Err((Case::NoRegistry, why.to_owned()));
            }
        };

        found.map_err(|error| {
            let why = match error {
                RegistryError::NotFound { .. } => format!("{source} has no schema with the id {id}"),
                error => format!("schema {id}: {error}"),
            };
            self.missing.insert((id, subject), why.clone());
            (Case::NoSchema(id), why)
        })
    }

    fn look_for_replicas(&mut self) {
        if self.remote.is_some() || std::mem::replace(&mut self.has_looked, true) {
            return;
        }

        // In another cluster, an id means another schema.
        let replicas = store::replicas(&self.file);
        if replicas != self.replicas {
            self.local = store::replay(&replicas);
            self.replicas = replicas;
            self.schemas = Schemas::default();
            self.missing.clear();
        }
    }

    fn note(&mut self, case: Case, part: &str, offset: i64, why: &str) {
        let first =
            || format!("{}: the {part} at offset {offset} is shown as text: {why}", self.file.display());
        self.failures.entry(case).or_insert_with(|| Failure { count: 0, first: first() }).count += 1;
    }
}
