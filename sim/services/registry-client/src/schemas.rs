//! Questions to a registry, and the cache of its answers.

use std::collections::VecDeque;
use std::sync::Arc;
use std::task::{Poll, ready};

use trial_schema_formats::{Checks, Limit, Schema, SchemaId};
use trial_sorted::{SortedMap, SortedSet};
use trial_wire::http::{HttpRequest, HttpResponse};

use crate::call::{Call, Reply, needed};
use crate::{Answer, NewSchema, Registered, RegistryError};

/// The longest chain of references.
const MAX_DEPTH: usize = 100;

/// Takes questions to a registry, and remembers the answers.
///
/// A method returns `Pending` until its answer is there. Asking again meanwhile sends nothing more.
///
/// | answer | kept |
/// |---|---|
/// | a schema, an id, a numbered version | until the subject is deleted through this client |
/// | the latest version, a deletion, a refusal | until [`Schemas::refresh`] |
/// | a [transient](RegistryError::is_transient) error, an unknown id | until it has been returned once |
#[derive(Clone, Debug, Default)]
pub struct Schemas {
    calls: SortedMap<Call, Progress>,
    unsent: VecDeque<Call>,
    /// Set if there is no registry to ask.
    is_absent: bool,
}

/// Identifies a request until it has its answer.
#[derive(Clone, Debug)]
pub struct Ticket(Call);

#[derive(Clone, Debug)]
enum Progress {
    Asked,
    Answered {
        outcome: Result<Arc<Reply>, RegistryError>,
        /// The schema in the reply, once its references have arrived.
        parsed: Option<Result<Schema, RegistryError>>,
        was_returned: bool,
    },
}

/// The references that one question has followed.
#[derive(Default)]
struct Trail {
    path: Vec<Call>,
    seen: SortedSet<Call>,
}

impl Schemas {
    /// Creates one that answers everything with [`RegistryError::NoRegistry`].
    pub fn without_registry() -> Schemas {
        Schemas { is_absent: true, ..Schemas::default() }
    }

    /// Returns the schema that a record of `subject` names. With an empty subject, only the default context is searched.
    pub fn by_id(&mut self, id: SchemaId, subject: &str) -> Answer<Schema> {
        self.schema(&Call::ById(id, subject.to_owned()), &mut Trail::default())
    }

    /// Returns the newest version of a subject.
    pub fn latest(&mut self, subject: &str) -> Answer<Registered> {
        self.registered(&Call::Latest(subject.to_owned()))
    }

    /// Returns a version of a subject.
    pub fn version(&mut self, subject: &str, version: u32) -> Answer<Registered> {
        self.registered(&Call::Version(subject.to_owned(), version))
    }

    /// Registers a schema, unless the subject has it already, and returns its id.
    pub fn register(&mut self, subject: &str, schema: &NewSchema) -> Answer<u32> {
        self.reply(&Call::Register(subject.to_owned(), schema.clone())).map(|reply| needed(reply?.id, "id"))
    }

    /// Finds the version of a subject that has this schema.
    pub fn look_up(&mut self, subject: &str, schema: &NewSchema) -> Answer<Registered> {
        self.registered(&Call::LookUp(subject.to_owned(), schema.clone()))
    }

    /// Deletes all versions of a subject. A permanent deletion must follow a soft one.
    pub fn delete_subject(&mut self, subject: &str, is_permanent: bool) -> Answer<()> {
        self.reply(&Call::Delete(subject.to_owned(), is_permanent)).map_ok(drop)
    }

    /// Forgets the answers that may have changed. Those that nobody has seen yet stay.
    pub fn refresh(&mut self) {
        self.calls.retain(|call, progress| match progress {
            Progress::Answered { outcome, parsed, was_returned: true } => {
                call.is_lasting() && outcome.is_ok() && !matches!(parsed, Some(Err(_)))
            }
            _ => true,
        });
    }

    /// Asks a question, and carries out its requests with `send` until it is answered. It does not retry.
    ///
    /// # Panics
    /// If `ask` returns `Pending` although it has asked nothing.
    pub fn wait<T>(
        &mut self,
        mut ask: impl FnMut(&mut Schemas) -> Answer<T>,
        mut send: impl FnMut(HttpRequest) -> Result<HttpResponse, String>,
    ) -> Result<T, RegistryError> {
        loop {
            if let Poll::Ready(result) = ask(self) {
                return result;
            }
            let (ticket, request) = self.next_request().expect("a pending question has a request");
            let response = send(request);
            self.answer(
                ticket,
                response.as_ref().map_err(|reason| RegistryError::Unreachable { reason: reason.clone() }),
            );
        }
    }

    /// Hands out a request to send. Its outcome must be given to [`Schemas::answer`].
    pub fn next_request(&mut self) -> Option<(Ticket, HttpRequest)> {
        let call = self.unsent.pop_front()?;
        let request = call.request();
        Some((Ticket(call), request))
    }

    /// Takes the outcome of a request.
    pub fn answer(&mut self, Ticket(call): Ticket, response: Result<&HttpResponse, RegistryError>) {
        let outcome = response.and_then(|response| call.read(response));
        if let Call::Delete(subject, _) = &call {
            let is_outdated =
                |other: &Call| other.subject() == Some(subject) && !matches!(other, Call::Delete(..));
            self.calls.retain(|other, progress| !is_outdated(other) || matches!(progress, Progress::Asked));
        }
        self.calls.insert(call, Progress::Answered { outcome, parsed: None, was_returned: false });
    }

    pub(crate) fn has_unsent(&self) -> bool {
        !self.unsent.is_empty()
    }

    fn reply(&mut self, call: &Call) -> Answer<Arc<Reply>> {
        let outcome = match self.calls.get_mut(call) {
            Some(Progress::Asked) => return Poll::Pending,
            Some(Progress::Answered { outcome, was_returned, .. }) => {
                *was_returned = true;
                outcome.clone()
            }
            None if self.is_absent => return Poll::Ready(Err(RegistryError::NoRegistry)),
            None => {
                self.calls.insert(call.clone(), Progress::Asked);
                self.unsent.push_back(call.clone());
                return Poll::Pending;
            }
        };

        // A follower may not have read a new schema yet.
        if outcome
            .as_ref()
            .is_err_and(|error| error.is_transient() || matches!(call, Call::ById(..) | Call::Referenced(..)))
        {
            self.calls.remove(call);
        }
        Poll::Ready(outcome)
    }

    fn registered(&mut self, call: &Call) -> Answer<Registered> {
        let schema = ready!(self.schema(call, &mut Trail::default()))?;
        let reply = ready!(self.reply(call))?;

        let subject = call.subject().unwrap_or_default().to_owned();
        Poll::Ready(Ok(Registered {
            subject,
            version: needed(reply.version, "version")?,
            id: needed(reply.id, "id")?,
            schema,
        }))
    }

    fn schema(&mut self, call: &Call, trail: &mut Trail) -> Answer<Schema> {
        if let Some(Progress::Answered { parsed: Some(parsed), .. }) = self.calls.get(call) {
            return Poll::Ready(parsed.clone());
        }
        let reply = ready!(self.reply(call))?;
        let Poll::Ready(references) = self.references(&reply, trail) else {
            // The caller has not seen this reply yet, so a refresh must keep it.
            if let Some(Progress::Answered { was_returned, .. }) = self.calls.get_mut(call) {
                *was_returned = false;
            }
            return Poll::Pending;
        };

        let text = needed(reply.schema.as_deref(), "schema")?;
        let schema = Schema::parse_with(Checks::STORED, reply.schema_type()?, text, &references?)
            .map_err(RegistryError::BadSchema);
        if let Some(Progress::Answered { parsed, .. }) = self.calls.get_mut(call) {
            *parsed = Some(schema.clone());
        }
        Poll::Ready(schema)
    }

    fn references(&mut self, reply: &Reply, trail: &mut Trail) -> Answer<Vec<(String, Schema)>> {
        let refusal = |reason| Poll::Ready(Err(RegistryError::References { reason }));
        let mut schemas = Vec::new();

        for reference in reply.references() {
            let subject = reference.subject.clone();
            let call = match u32::try_from(reference.version) {
                Ok(version) => Call::Referenced(subject, version),
                Err(_) => Call::Latest(subject),
            };
            if trail.path.contains(&call) {
                return refusal(format!("they lead in a circle through the subject `{}`", reference.subject));
            }
            trail.seen.insert(call.clone());
            if trail.path.len() >= MAX_DEPTH || trail.seen.len() > Limit::References.max() {
                return refusal(format!(
                    "there are more than {}, or more than {MAX_DEPTH} in a chain",
                    Limit::References.max()
                ));
            }

            trail.path.push(call.clone());
            let schema = self.schema(&call, trail);
            trail.path.pop();
            match ready!(schema) {
                Err(RegistryError::NotFound { message, .. }) => {
                    return refusal(format!("`{}`: {message}", reference.name));
                }
                schema => schemas.push((reference.name.clone(), schema?)),
            }
        }
        Poll::Ready(Ok(schemas))
    }
}
