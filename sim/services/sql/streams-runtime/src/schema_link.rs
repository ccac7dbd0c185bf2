//! Asks a schema registry for statements and for running queries, and waits out its failures.

use std::task::{Poll, ready};

use trial_node::{ConnId, Endpoint, Input, Io, Now, Span, Time};
use trial_registry_client::{NewSchema, RegistryClient, RegistryConfig, RegistryError, subject_of};
use trial_schema_formats::SchemaId;
use trial_sorted::SortedMap;
use trial_sql_compiler::{SchemaAnswer, SchemaRequest, StoredSchema};
use trial_streams_operators::{KnownSchemas, Subject};

/// The wait after all instances have failed.
const PAUSE: Span = Span::from_millis(500);
/// Past this many, the unknown ids are forgotten.
const UNKNOWN_MAX: usize = 10_000;

/// A node's way to a schema registry. It connects only once it has a question.
///
/// Architecture invariant: only the registry's word makes an id unknown, never a failure to reach it. That word must
/// come from every instance, since a follower can lag, and must be later than the record, since ids get registered.
#[derive(Clone, Debug)]
pub struct SchemaLink {
    /// The first tries any instance. If there are several, one client for each follows.
    clients: Vec<RegistryClient>,
    schemas: KnownSchemas,
    requests: Vec<(SchemaRequest, Option<SchemaAnswer>)>,
    lookups: SortedMap<IdInTopic, Lookup>,
    /// The ids that the registry did not have, each with the time of the question.
    unknown: SortedMap<IdInTopic, Time>,
    /// The time to ask again, or to ask something new.
    wake_at: Option<Time>,
    trouble: Option<String>,
}

/// An id in the keys or values of a topic, whose subject decides in which context it counts.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
struct IdInTopic {
    id: SchemaId,
    topic: String,
    is_key: bool,
}

/// The search for an id.
#[derive(Clone, Copy, Debug, Default)]
struct Lookup {
    since: Option<Time>,
    /// The index of the client to ask next.
    client: usize,
    /// True if an instance has not answered.
    is_doubtful: bool,
}

impl SchemaLink {
    /// Creates a link. Without endpoints, every request is answered with [`SchemaAnswer::NoRegistry`].
    pub fn new(endpoints: Vec<Endpoint>) -> SchemaLink {
        let configs = RegistryConfig::any_then_each(endpoints);
        SchemaLink {
            clients: configs
                .map(|config| RegistryClient::new(RegistryConfig { retries: 0, ..config }))
                .collect(),
            schemas: KnownSchemas::default(),
            requests: Vec::new(),
            lookups: SortedMap::new(),
            unknown: SortedMap::new(),
            wake_at: None,
            trouble: None,
        }
    }

    /// Returns the schemas that have been resolved or registered.
    pub fn schemas(&self) -> &KnownSchemas {
        &self.schemas
    }

    /// Returns the last failure, as long as a question is open.
    pub fn trouble(&self) -> Option<&str> {
        let silence = "the schema registry has not answered yet";
        self.is_waiting().then(|| self.trouble.as_deref().unwrap_or(silence))
    }

    /// Starts a request, unless it is under way. It is repeated while the registry is down.
    pub fn ask(&mut self, request: SchemaRequest) {
        if self.requests.iter().all(|(asked, _)| *asked != request) {
            self.clients[0].refresh();
            self.requests.push((request, None));
            self.wake_at = Some(Time::ZERO);
        }
    }

    /// Takes the answer to a request, once there is one.
    pub fn take_answer(&mut self, request: &SchemaRequest) -> Option<SchemaAnswer> {
        self.requests.extract_if(.., |(asked, answer)| answer.is_some() && asked == request).next()?.1
    }

    /// Gives up on a request.
    pub fn cancel(&mut self, request: &SchemaRequest) {
        self.requests.retain(|(asked, _)| asked != request);
    }

    /// Returns true if a record with these ids can be processed: each is known, or known to be unknown. Otherwise
    /// it looks them up.
    pub fn resolve(
        &mut self,
        topic: &str,
        ids: impl IntoIterator<Item = (SchemaId, bool)>,
        fetched_at: Time,
    ) -> bool {
        let mut is_settled = true;
        for (id, is_key) in ids {
            if self.schemas.looked_up(topic, is_key).is_some_and(|known| known.contains(id)) {
                continue;
            }
            let id = IdInTopic { id, topic: topic.to_owned(), is_key };
            if self.unknown.get(&id).is_some_and(|asked| *asked >= fetched_at) {
                continue;
            }
            is_settled = false;
            self.lookups.entry(id).or_insert_with(|| {
                self.wake_at = Some(Time::ZERO);
                Lookup::default()
            });
        }
        is_settled
    }

    /// Returns true once each subject's schema has an id in [`schemas`](Self::schemas). Otherwise it registers them.
    ///
    /// # Errors
    /// The registry's refusal.
    pub fn register<'a>(&mut self, subjects: impl IntoIterator<Item = &'a Subject>) -> Result<bool, String> {
        for subject in subjects {
            let Some(id) =
                self.schemas.id_of(subject).map_or_else(|| self.new_id(subject), |id| Ok(Some(id)))?
            else {
                return Ok(false);
            };
            if subject.id.is_none() && self.schemas.id_of(subject).is_none()
                || !self.schemas.contains(id.into())
            {
                self.schemas.register(subject, id);
            }
        }
        Ok(true)
    }

    /// Tells whether a connection is one of its own.
    pub fn owns(&self, conn: ConnId) -> bool {
        self.clients.iter().any(|client| client.owns(conn))
    }

    /// Returns the time by which [`step`](Self::step) must be called.
    pub fn poll_timeout(&self) -> Option<Time> {
        self.clients.iter().filter_map(RegistryClient::poll_timeout).chain(self.wake_at).min()
    }

    /// Handles an input of one of its connections, or else its timers.
    pub fn step(&mut self, now: Now, input: Option<Input>, io: &mut Io<'_>) {
        let mut input = Some(input.unwrap_or(Input::Timeout));
        for client in &mut self.clients {
            input = input.and_then(|input| client.offer(now, input, io));
        }

        if self.wake_at.is_none_or(|at| at <= now.mono) {
            self.wake_at = None;
            self.advance_requests(now.mono);
            self.advance_lookups(now.mono);
        }
        if !self.is_waiting() {
            self.trouble = None;
        }
        for client in &mut self.clients {
            client.poll(now, io);
        }
    }

    /// Closes its connections.
    pub fn close(&mut self, io: &mut Io<'_>) {
        self.clients.iter_mut().for_each(|client| client.close(io));
    }

    fn is_waiting(&self) -> bool {
        !self.lookups.is_empty() || self.requests.iter().any(|(_, answer)| answer.is_none())
    }

    fn new_id(&mut self, subject: &Subject) -> Result<Option<u32>, String> {
        let name = &subject.name;
        let request =
            SchemaRequest::Register { subject: name.clone(), schema: StoredSchema(subject.schema().clone()) };
        match self.take_answer(&request) {
            None => self.ask(request),
            Some(SchemaAnswer::Registered { id }) => return Ok(Some(id)),
            Some(SchemaAnswer::Refused(why)) => {
                return Err(format!("cannot register a schema for `{name}`: {why}"));
            }
            Some(_) => return Err(format!("there is no schema registry for `{name}`")),
        }
        Ok(None)
    }

    fn advance_requests(&mut self, now: Time) {
        for (request, answer) in self.requests.iter_mut().filter(|(_, answer)| answer.is_none()) {
            let Poll::Ready(result) = send(&mut self.clients[0], request) else { continue };
            *answer = match result {
                Ok(answer) => Some(answer),
                Err(error) if error.is_transient() => {
                    (self.trouble, self.wake_at) = (Some(error.to_string()), Some(now + PAUSE));
                    None
                }
                Err(error) => Some(refusal(request, &error)),
            };
        }
    }

    fn advance_lookups(&mut self, now: Time) {
        for (id, mut lookup) in std::mem::take(&mut self.lookups) {
            if !self.advance_lookup(&id, &mut lookup, now) {
                self.lookups.insert(id, lookup);
            }
        }
    }

    /// Returns true once the id is settled.
    fn advance_lookup(&mut self, wanted: &IdInTopic, lookup: &mut Lookup, now: Time) -> bool {
        let IdInTopic { id, ref topic, is_key } = *wanted;
        let since = *lookup.since.get_or_insert(now);
        let last = self.clients.len() - 1;
        while let Some(client) = self.clients.get_mut(lookup.client) {
            let Poll::Ready(result) = client.by_id(id, &subject_of(topic, is_key)) else { return false };
            match result {
                Err(RegistryError::NotFound { .. }) => {}
                Err(RegistryError::NoRegistry) => {
                    self.schemas.looked_up_mut(topic, is_key).insert(
                        id,
                        Err("there is no schema registry; give its URL with --registry".to_owned()),
                    );
                    return true;
                }
                Err(RegistryError::References { .. }) if lookup.client < last || lookup.is_doubtful => {}
                Ok(_) | Err(RegistryError::BadSchema(_) | RegistryError::References { .. }) => {
                    self.schemas
                        .looked_up_mut(topic, is_key)
                        .insert(id, result.map_err(|error| error.to_string()));
                    return true;
                }
                // A refused login says as little about the id as an outage does.
                Err(error) => {
                    client.refresh();
                    self.trouble = Some(error.to_string());
                    lookup.is_doubtful = true;
                }
            }
            lookup.client += 1;
        }

        if lookup.is_doubtful {
            *lookup = Lookup::default();
            self.wake_at = Some(now + PAUSE);
            return false;
        }
        if self.unknown.len() >= UNKNOWN_MAX {
            self.unknown.clear();
        }
        self.unknown.insert(wanted.clone(), since);
        true
    }
}

fn send(client: &mut RegistryClient, request: &SchemaRequest) -> Poll<Result<SchemaAnswer, RegistryError>> {
    Poll::Ready(Ok(match request {
        SchemaRequest::Latest { subject } => {
            let latest = ready!(client.latest(subject))?;
            SchemaAnswer::Found { id: Some(latest.id), schema: StoredSchema(latest.schema) }
        }
        &SchemaRequest::ById { id, ref subject } => SchemaAnswer::Found {
            id: Some(id),
            schema: StoredSchema(ready!(client.by_id(id.into(), subject))?),
        },
        SchemaRequest::Register { subject, schema } => {
            SchemaAnswer::Registered { id: ready!(client.register(subject, &NewSchema::from(&schema.0)))? }
        }
        SchemaRequest::LookUp { subject, schema } => {
            let found = ready!(client.look_up(subject, &NewSchema::from(&schema.0)))?;
            SchemaAnswer::Found { id: Some(found.id), schema: StoredSchema(found.schema) }
        }
        SchemaRequest::Delete { subject } => {
            ready!(client.delete_subject(subject, false))?;
            SchemaAnswer::Deleted
        }
    }))
}

fn refusal(request: &SchemaRequest, error: &RegistryError) -> SchemaAnswer {
    match (error, request) {
        (RegistryError::NoRegistry, _) => SchemaAnswer::NoRegistry("give its URL with --registry".into()),
        (RegistryError::Incompatible { .. }, _) => SchemaAnswer::Refused(format!(
            "{error}; write to another topic, or make the columns and VALUE_SCHEMA_FULL_NAME match the subject's schema"
        )),
        (RegistryError::NotFound { .. }, request) if !matches!(request, SchemaRequest::Register { .. }) => {
            SchemaAnswer::Missing
        }
        _ => SchemaAnswer::Refused(error.to_string()),
    }
}
