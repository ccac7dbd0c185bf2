//! Decodes the records of a try that have a schema id.

use std::collections::VecDeque;
use std::task::{Poll, ready};

use bytes::Bytes;
use trial_promises::{Entry, IdSource, Place};
use trial_registry_client::{Answer, RegistryClient, RegistryError, subject_of};
use trial_schema_formats::{Frame, KEY_SCHEMA_HEADER, Schema, SchemaId, VALUE_SCHEMA_HEADER};
use trial_sorted::SortedMap;

use crate::encoding::plain;

/// The size of a `Long` or a `Double`, which may start like a schema id.
const NUMBER_SIZE: usize = 8;

/// A record as it was read.
pub(super) struct RawRecord {
    pub key: Option<Bytes>,
    pub value: Option<Bytes>,
    pub headers: Vec<(Bytes, Bytes)>,
    pub place: Place,
}

/// Turns records into entries, in their order. What cannot be decoded stays as it is.
#[derive(Default)]
pub(super) struct Decoder {
    pub waiting: VecDeque<RawRecord>,
    /// The number of registry clients that have denied an id. A follower may not have read its schema yet.
    denials: SortedMap<(SchemaId, String), usize>,
    /// The ids without a schema, so that each is asked for once.
    missing: SortedMap<(SchemaId, String), String>,
    topics: SortedMap<String, Values>,
}

/// The values that were seen in one topic.
#[derive(Default)]
struct Values {
    has_decoded: bool,
    /// True if one is neither text nor like a record with a schema. Such data may start like an id by chance.
    has_binary: bool,
    /// The first that starts like a schema id and cannot be decoded, in words.
    unreadable: Option<String>,
}

impl Decoder {
    /// Returns the next entry, once the registry has answered for it.
    pub fn next(&mut self, registries: &mut [RegistryClient], id: &IdSource) -> Option<Entry> {
        let mut record = self.waiting.pop_front()?;
        if !registries.is_empty() && self.decode(&mut record, registries).is_pending() {
            self.waiting.push_front(record);
            return None;
        }

        let RawRecord { key, value, mut headers, place } = record;
        // The id of a schema depends on the order of registration, which a fault may change.
        headers.retain(|(name, _)| name != KEY_SCHEMA_HEADER && name != VALUE_SCHEMA_HEADER);

        let borrowed = Vec::from_iter(headers.iter().map(|(name, value)| (&name[..], &value[..])));
        let id = id.find(key.as_deref(), value.as_deref(), &borrowed);
        Some(Entry { id, key, value, headers, place: Some(place) })
    }

    /// Describes a value that should have been decoded and was not.
    pub fn unreadable(&self) -> Option<&str> {
        let mut with_schemas = self.topics.values().filter(|values| values.has_decoded || !values.has_binary);
        with_schemas.find_map(|values| values.unreadable.as_deref())
    }

    fn decode(&mut self, record: &mut RawRecord, registries: &mut [RegistryClient]) -> Poll<()> {
        let [of_key, of_value] = [true, false].map(|is_key| subject_of(&record.place.topic, is_key));
        let key =
            ready!(self.part(of_key, record.key.as_deref(), record.header(KEY_SCHEMA_HEADER), registries));
        let header = record.header(VALUE_SCHEMA_HEADER);
        let value = ready!(self.part(of_value, record.value.as_deref(), header, registries));

        let values = self.topics.entry(record.place.topic.clone()).or_default();
        values.has_binary |= record.value.as_deref().is_some_and(|bytes| is_binary(bytes, header));

        // The key of a window has more bytes behind it. Such a key is compared byte by byte, which misses nothing.
        if let Some(Ok(key)) = key {
            record.key = Some(key);
        }
        match value {
            Some(Ok(value)) => {
                record.value = Some(value);
                values.has_decoded = true;
            }
            Some(Err(why)) => {
                let what = || format!("the value of {} cannot be decoded: {why}", record.place);
                values.unreadable.get_or_insert_with(what);
            }
            None => {}
        }
        Poll::Ready(())
    }

    /// Returns `None` for bytes that do not start like a schema id.
    fn part(
        &mut self,
        subject: String,
        bytes: Option<&[u8]>,
        header: Option<&[u8]>,
        registries: &mut [RegistryClient],
    ) -> Poll<Option<Result<Bytes, String>>> {
        let starts_so =
            |bytes: &&[u8]| header.is_some() || bytes.starts_with(&[0]) || Frame::read(bytes, None).is_ok();
        let Some(bytes) = bytes.filter(starts_so) else {
            return Poll::Ready(None);
        };
        self.framed(subject, bytes, header, registries).map(Some)
    }

    fn framed(
        &mut self,
        subject: String,
        bytes: &[u8],
        header: Option<&[u8]>,
        registries: &mut [RegistryClient],
    ) -> Poll<Result<Bytes, String>> {
        let frame = Frame::read(bytes, header).map_err(|error| error.to_string())?;
        let id = frame.id;
        let wanted = (id, subject);
        if let Some(why) = self.missing.get(&wanted) {
            return Poll::Ready(Err(why.clone()));
        }

        let why = match ready!(self.schema(&wanted, registries)) {
            Ok(schema) => {
                let datum =
                    frame.decode(&schema).map_err(|error| format!("it does not fit schema {id}: {error}"));
                return Poll::Ready(datum.map(plain));
            }
            Err(RegistryError::NotFound { .. }) => format!("the registry has no schema with the id {id}"),
            Err(error) => format!("schema {id}: {error}"),
        };
        self.missing.insert(wanted, why.clone());
        Poll::Ready(Err(why))
    }

    /// Asks one client after the other, until one has the schema or all have denied it.
    fn schema(
        &mut self,
        (id, subject): &(SchemaId, String),
        registries: &mut [RegistryClient],
    ) -> Answer<Schema> {
        let last = registries.len() - 1;
        let denials = self.denials.entry((*id, subject.clone())).or_default();
        loop {
            match ready!(patiently(|| registries[*denials].by_id(*id, subject))) {
                Err(RegistryError::NotFound { .. }) if *denials < last => *denials += 1,
                answer => return Poll::Ready(answer),
            }
        }
    }
}

impl RawRecord {
    fn header(&self, name: &str) -> Option<&[u8]> {
        self.headers.iter().rfind(|(own, _)| own == name).map(|(_, value)| &value[..])
    }
}

/// Returns true for bytes that are neither text nor like a record with a schema. No registry gives out the id 0.
fn is_binary(bytes: &[u8], header: Option<&[u8]>) -> bool {
    match Frame::read(bytes, header) {
        Ok(frame) => header.is_none() && (bytes.len() == NUMBER_SIZE || frame.id == SchemaId::Number(0)),
        Err(_) => bytes.starts_with(&[0]) || str::from_utf8(bytes).is_err(),
    }
}

/// Asks again after a failure that may pass, since a fault may have hit the registry.
pub(super) fn patiently<T>(mut ask: impl FnMut() -> Answer<T>) -> Answer<T> {
    match ask() {
        Poll::Ready(Err(error)) if error.is_transient() => ask(),
        answer => answer,
    }
}

#[cfg(test)]
mod tests {
    use trial_node::Endpoint;
    use trial_registry_client::RegistryConfig;
    use trial_wire::http::{HttpResponse, StatusCode};

    use super::*;

    /// Decodes the Avro value 21 with two instances. `knowing` is the only client that gets the schema.
    fn decoded(knowing: Option<usize>) -> (Entry, Decoder) {
        let endpoints = vec![Endpoint::new("registry-0", 8081), Endpoint::new("registry-1", 8081)];
        let mut registries =
            Vec::from_iter(RegistryConfig::any_then_each(endpoints).map(RegistryClient::new));
        let mut decoder = Decoder::default();
        decoder.waiting.push_back(RawRecord {
            key: None,
            value: Some(Bytes::from_static(&[0, 0, 0, 0, 7, 42])),
            headers: Vec::new(),
            place: Place { topic: "out".to_owned(), partition: 0, offset: 0 },
        });

        let found = HttpResponse::new(StatusCode::OK, r#"{"schema":"\"int\""}"#);
        let denied = HttpResponse::new(StatusCode::NOT_FOUND, r#"{"error_code":40403,"message":"no"}"#);
        for index in 0..registries.len() {
            assert!(decoder.next(&mut registries, &IdSource::Key).is_none(), "client {index} was not asked");
            let (ticket, _) = registries[index].next_request().unwrap();
            registries[index].answer(ticket, Ok(if knowing == Some(index) { &found } else { &denied }));
        }
        (decoder.next(&mut registries, &IdSource::Key).unwrap(), decoder)
    }

    #[test]
    fn a_follower_that_lags_does_not_make_an_id_unknown() {
        let (entry, decoder) = decoded(Some(2));
        assert_eq!(entry.value.as_deref(), Some(&b"21"[..]));
        assert_eq!(decoder.unreadable(), None);
    }

    #[test]
    fn an_id_that_every_instance_denies_is_unknown() {
        let (_, decoder) = decoded(None);
        assert!(decoder.unreadable().unwrap().ends_with("no schema with the id 7"));
    }
}
