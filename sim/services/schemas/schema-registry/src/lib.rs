//! A schema registry with Confluent's HTTP API, whose only store is the topic `_schemas`.
//!
//! - [`State`] is what the topic says. It changes only by [`State::replay`].
//! - [`api`] answers a request from the state, and lists the [`Record`]s that a write needs. It changes nothing.
//! - `node` is one instance: it reads the topic, takes part in the election, and writes or forwards.
//! - [`Registry`] is the table `[registry]` of a scenario, with its clients and its watcher.
//!
//! It follows one [`Release`](trial_schema_formats::Release) of Confluent's. That decides the answers and the records that a
//! request writes, but never how a record is replayed, so each release can open the other's topic.
//!
//! Architecture invariant: nothing fences an old leader, as in Confluent's registry. The watcher finds the harm.
//!
//! A write is answered once its records have been read back. The instances elect a leader in the group
//! `schema-registry`, and have the weaknesses of Confluent's:
//!
//! - A follower answers reads from memory, so it may not know a schema that the leader has acknowledged.
//! - Writes take turns. One gets 50002 if its turn takes over 500 ms, and may still succeed later.
//! - Without a leader, writes get 50004, and 50003 if it cannot be reached. Registering a schema again works
//!   all the same.

pub mod api;
mod content;
mod node;
mod record;
mod service;
mod settings;
mod state;
mod subject;
mod version;

pub use record::Record;
pub use service::{Refusal, Registry, RegistryRecord, lone_instance};
pub use settings::Level;
pub use state::State;
pub use version::RegistryVersion;

/// The topic that holds all state, in its only partition.
const TOPIC: &str = "_schemas";
/// The group in which the instances elect their leader.
const GROUP: &str = "schema-registry";
/// The simulated port of every instance.
const PORT: u16 = 8081;
