//! The group, transaction and share coordinators, as sans-IO state machines.
//!
//! A coordinator holds the state of one partition of `__consumer_offsets`, `__transaction_state` or
//! `__share_group_state`, and runs on that partition's leader.
//! It turns requests into records, and only [`Coordinator::replay`] changes its
//! durable state. A coordinator loaded from the log therefore matches the one that wrote it.
//!
//! # Driving a [`Coordinator`]
//!
//! 1. When the broker becomes leader, create the coordinator, pass every record to [`Coordinator::replay`] in
//!    order, and call [`Coordinator::activate`]. Until then, answer requests with
//!    COORDINATOR_LOAD_IN_PROGRESS.
//! 2. Pass requests to [`Coordinator::handle`], results of [`CoordinatorOutput::Send`] to
//!    [`Coordinator::handle_response`], and results of [`CoordinatorOutput::ProducerId`] to
//!    [`Coordinator::producer_id`]. Call [`Coordinator::handle_timeout`] once [`Coordinator::poll_timeout`]
//!    is reached, and [`Coordinator::metadata_changed`] when topics change.
//! 3. After each call, drain [`Coordinator::poll_output`] and execute the outputs immediately, in order.
//!    While doing so, make only the calls that an output requires.
//! 4. Call [`Coordinator::resign`] when the leader epoch the coordinator was loaded in ends.
//!
//! Architecture invariant: a coordinator does not know the broker. It sees `ClusterMetadata`, draws from the
//! broker's random stream, and returns outputs. Pending joins of a classic group are not durable, as in
//! Kafka.
//!
//! To add a record of a coordinator, extend the module `record` of `group`, `share` or `transaction`, and that
//! coordinator's `replay`.

pub mod group;
pub mod share;
pub mod transaction;

mod partition;
mod pattern;
mod runtime;

pub use partition::{
    CONSUMER_OFFSETS, REMOTE_LOG_METADATA, SHARE_GROUP_STATE, TRANSACTION_STATE, is_internal, is_of_brokers,
    partition_for,
};
pub use runtime::{
    ClusterMetadata, Coordinator, CoordinatorCall, CoordinatorCallId, CoordinatorContext, CoordinatorOutput,
    CoordinatorRecord, CorruptRecord, LogRecord, Marker, SendId, Ticket,
};
pub use share::share_key;
