//! The interface between a Kafka node and the driver that runs it.
//!
//! Brokers, controllers, producers and consumers are plain data that implements [`Node`]. A node never does
//! I/O, reads a clock or uses global randomness. Instead, a driver calls [`Node::handle`] with an [`Input`],
//! the current [`Now`] and an [`Io`], and then applies the resulting [`Effect`]s. The same node can therefore
//! run in virtual time, on a simulated network or on real sockets.
//!
//! To drive a node:
//! 1. Call `Node::open` to rebuild it from its disk, on first start and restart alike.
//! 2. Apply the effects in `Io::effects`, in order.
//! 3. Wait for the next input or the `Node::poll_timeout` deadline, call `Node::handle`, and go back to step
//!    2.
//!
//! HTTP has variants of its own in `Message` and `Input`, so code for Kafka's messages never has to tell the
//! two apart. HTTP bodies are whole: the server cuts streamed ones into messages.
//!
//! # Architecture invariants
//!
//! - The version of Kafka is part of `Behavior`. APIs, features, configs and faults each have one table, with
//!   a column per version.
//! - Bugs that Kafka has fixed exist only with the feature `known-bugs`. No checker knows which one is on.
//! - A `Decision` or an `ErrorNote` is not hashed, so a new one changes no run. The `Display` of `Fault`, `Time`
//!   and `Span` is hashed, so text for people comes from their `in_words`.

mod behavior;
mod cause;
pub mod config;
mod deadlines;
mod decision;
pub mod disk;
pub mod history;
pub mod id;
pub mod io;
pub mod kafka_fault;
mod known_bug;
pub mod measure;
mod opaque;
mod partition_map;
pub mod partitioning;
mod pending;
mod promise;
mod property;
mod reason;
pub mod rng;
mod swap;
pub mod time;
pub mod trace;
pub mod view;

pub use behavior::Behavior;
pub use cause::CauseKind;
pub use deadlines::Deadlines;
pub use decision::{Decision, DecisionEffect, DecisionPace, SettingValue};
pub use disk::{Disk, DiskError, FileId, path_in};
pub use history::{
    ClientEvent, Content, GroupEvent, PolledRecord, RecordId, RunMark, TransactionEvent, TransactionId,
    TransactionOutcome,
};
pub use id::{
    Endpoint, LeaderEpoch, NodeId, Offset, ProducerEpoch, ProducerId, TopicIdPartition, TopicPartition,
};
pub use io::{
    CloseReason, ConnId, Effect, HaltReason, Input, Io, Message, Node, OpenError, Request, Response, Signal,
};
pub use kafka_fault::{KafkaFault, Presence};
pub use known_bug::{BugError, KnownBug};
pub use measure::{Intended, Measure};
pub use opaque::Opaque;
pub use partition_map::PartitionMap;
pub use pending::{Pending, Symptom};
pub use promise::{Comparison, Promise};
pub use property::{Property, PropertyInfo, ServiceProperty};
pub use reason::{BatchHoldup, ErrorNote, Name, Reason};
pub use rng::Rng;
pub use swap::{Swap, SwapSpace, Swapped};
pub use time::{Now, Span, Time};
pub use trace::TraceEvent;
pub use trial_wire::KafkaVersion;
