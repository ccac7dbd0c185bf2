//! Gathers what the workloads' clients do with schemas, across their restarts.

use trial_node::Time;
use trial_schema_formats::SchemaId;
use trial_serdes::{ParsedSchema, SchemaEvent, SchemaLog};
use trial_sorted::SortedMap;

use super::record::{Refusal, RegistryRecord};

#[derive(Clone, Default)]
pub(super) struct ClientLogs {
    /// The events of all clients, oldest first.
    pub events: Vec<LoggedEvent>,
    /// The part of each process's log that has been seen, by host and start.
    seen: SortedMap<String, SortedMap<Time, Seen>>,
}

#[derive(Clone)]
pub(super) struct LoggedEvent {
    pub at: Time,
    pub host: String,
    pub event: SchemaEvent,
}

#[derive(Clone, Default)]
struct Seen {
    events: usize,
    encoded: u64,
    decoded: u64,
    unreadable: u64,
    undecoded: u64,
}

impl ClientLogs {
    pub fn follow(&mut self, at: Time, host: &str, log: &SchemaLog) {
        if !self.seen.contains_key(host) {
            self.seen.insert(host.to_owned(), SortedMap::new());
        }
        let seen = self.seen.get_mut(host).expect("it was just added").entry(log.started).or_default();

        let new = log.events.iter().skip(seen.events);
        self.events.extend(new.map(|event| LoggedEvent { at, host: host.to_owned(), event: event.clone() }));
        let SchemaLog { encoded, decoded, unreadable, undecoded, .. } = *log;
        *seen = Seen { events: log.events.len(), encoded, decoded, unreadable, undecoded };
    }

    /// Returns true if any consumer has got a schema for this id.
    pub fn has_resolved(&self, id: SchemaId) -> bool {
        self.events
            .iter()
            .any(|logged| matches!(logged.event, SchemaEvent::Resolved { id: got, .. } if got == id))
    }

    /// Adds the clients' figures to a record.
    pub fn count(&self, record: &mut RegistryRecord) {
        for seen in self.seen.values().flat_map(SortedMap::values) {
            record.encoded += seen.encoded;
            record.decoded += seen.decoded;
            record.unreadable += seen.unreadable;
            record.undecoded += seen.undecoded;
        }

        let mut refused = Vec::new();
        for LoggedEvent { at, host, event } in &self.events {
            let SchemaEvent::Refused { subject, schema, reason } = event else { continue };
            if refused.contains(&(subject, schema.schema().canonical())) {
                continue;
            }

            refused.push((subject, schema.schema().canonical()));
            record.refusals.push(Refusal {
                at_ns: at.0,
                host: host.clone(),
                subject: subject.clone(),
                schema: schema.name().to_owned(),
                reason: reason.clone(),
            });
        }
    }
}
