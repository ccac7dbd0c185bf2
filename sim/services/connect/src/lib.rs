//! Kafka Connect: workers that share connectors and tasks, and keep their state in three topics.

pub mod task;
