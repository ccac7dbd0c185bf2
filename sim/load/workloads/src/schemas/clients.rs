//! The interfaces through which producers encode their records, and consumers decode them.

use std::any::Any;
use std::sync::Arc;

use dyn_clone::DynClone;
use trial_node::{ConnId, Input, Io, Now, Time, TopicPartition};
use trial_wire::RecordRef;

use super::KeyAndValue;
use crate::{StructuredRecords, conn_of};

/// The part of a client that talks to a schema registry.
pub trait RegistryUser: DynClone + Send + Sync {
    /// Returns true if this connection leads to the registry.
    fn owns(&self, conn: ConnId) -> bool;

    /// Returns the time at which it next has work to do.
    fn poll_timeout(&self) -> Option<Time>;

    /// Takes an input if it is its own, and else gives it back.
    fn offer(&mut self, now: Now, input: Input, io: &mut Io<'_>) -> Option<Input>;

    /// Sends the requests that are due.
    fn poll(&mut self, now: Now, io: &mut Io<'_>);

    /// Returns its dealings with schemas, which only the registry's watcher reads.
    fn log(&self) -> &dyn Any;
}

/// Registers a producer's schemas and encodes its records.
pub trait Serializer: RegistryUser {
    /// Returns true while the next record waits for the registry.
    fn is_waiting(&self) -> bool;

    /// Registers the schemas for a record that is scheduled for `intended`. Returns false if it has to wait.
    fn prepare(&mut self, intended: Time) -> bool;

    /// Returns the description from which the next record must be generated.
    fn records(&self) -> Option<&Arc<StructuredRecords>>;

    /// Encodes the record with this workload-wide number, after [`Serializer::prepare`].
    ///
    /// # Errors
    /// The error with which the record fails.
    fn serialize(&mut self, number: u64, plain: KeyAndValue<Option<&[u8]>>) -> Result<(), SerializerError>;

    /// Returns the key and value of the record encoded last.
    fn record(&self) -> (Option<&[u8]>, Option<&[u8]>);
}

dyn_clone::clone_trait_object!(Serializer);

/// Decodes a consumer's records with their writers' schemas.
pub trait Deserializer: RegistryUser {
    /// Returns true while the consumer must not poll.
    fn is_blocked(&self) -> bool;

    /// Gives up the records that wait, as the application shuts down.
    fn close(&mut self);

    /// Decodes a record, or keeps it until [`Deserializer::fetch`] has its schema.
    fn take(&mut self, tp: &TopicPartition, record: &RecordRef<'_>);

    /// Asks for the schemas that records wait for, and decodes those whose schema has come.
    fn fetch(&mut self, now: Time);
}

dyn_clone::clone_trait_object!(Deserializer);

/// The reason why a record was not encoded. Java throws a `SerializationException` for each.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum SerializerError {
    /// The registry refused its schema.
    Refused,
    /// The registry gave no id for its schema.
    Unavailable,
    /// It did not fit its schema.
    Misfit,
}

const REFUSED: &str = "SCHEMA_REFUSED";
const UNAVAILABLE: &str = "SCHEMA_REGISTRY_UNAVAILABLE";
const MISFIT: &str = "SERIALIZATION_FAILED";

impl SerializerError {
    /// Returns the name under which the record fails in a history.
    pub(crate) fn name(self) -> &'static str {
        match self {
            SerializerError::Refused => REFUSED,
            SerializerError::Unavailable => UNAVAILABLE,
            SerializerError::Misfit => MISFIT,
        }
    }
}

/// Says what an error of a record means, as a clause, if a serializer gave it.
pub fn serializer_failure(error: &str) -> Option<&'static str> {
    match error {
        REFUSED => Some("the schema registry refused its schema"),
        UNAVAILABLE => Some("the schema registry gave no id for its schema"),
        MISFIT => Some("it did not fit its schema"),
        _ => None,
    }
}

/// Lets a client's registry connection, if it has one, take an input or a timeout. Returns what it leaves.
pub(crate) fn past_registry(
    registry: Option<&mut (impl RegistryUser + ?Sized)>,
    now: Now,
    input: Option<Input>,
    io: &mut Io<'_>,
) -> Option<Input> {
    let Some(registry) = registry else { return input };
    registry.offer(now, input.unwrap_or(Input::Timeout), io).filter(|input| conn_of(input).is_some())
}
