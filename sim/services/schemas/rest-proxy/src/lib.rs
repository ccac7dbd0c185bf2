//! A REST proxy for Kafka with Confluent's HTTP API, versions 2 and 3.
//!
//! - `http` takes requests apart, and has the media types and the errors.
//! - `node` is one proxy: its Kafka clients, its consumer instances and the requests in progress.
//! - `api` has a handler for each route. A handler that has to wait runs again from its top.
//! - [`RestProxy`] is the table `[rest]` of a scenario, with its clients and its watcher.
//!
//! Architecture invariant: a read moves its consumer on whether or not the response arrives, as in Confluent's
//! proxy. The watcher finds the harm.
//!
//! The simulated clients of `[rest]` read without a loss, unless a scenario changes their `auto_commit` or
//! `on_failure`. The checker `rest-skip` fails a run in which they miss a committed record.
//!
//! # Limits
//!
//! Each limit is followed by the error or the effect beyond it.
//!
//! - 2 MiB in a body, or in one record of a stream: 413.
//! - 100,000 records in a request, or in the part of a stream that arrives at once: 422. None of them is written, and a
//!   stream ends.
//! - 100 different schemas in a request: 422.
//! - 10 entries in `records:batch`; 1,000 topics or partitions in a consumer's request: 422.
//! - 500 consumer instances; 1,000 requests in progress: 429.
//! - 100 requests that wait behind another on one connection: The connection is closed.
//! - 1,000 bytes in a name in a path: 400.
//! - 5 minutes of `consumer.request.timeout.ms`: 422.
//! - 32 MiB of records in a response: The rest waits for the next read.
//!
//! # Differences from Confluent's proxy
//!
//! - A missing topic or partition gets a 404 within a second. Confluent's producer waits a minute for it, and its
//!   consumer accepts it in `assignments`.
//! - A read without a subscription gets 40903 instead of a 500. A read that meets an error first returns the records
//!   that it has.
//! - A seek drops the records that wait in the instance's buffer. A seek to a time after the last record goes to the
//!   end.
//! - A header whose value is `null` or missing is written with empty bytes, because Trial's producer has no null
//!   headers.
//! - With `LogAppendTime`, the answer to a write still has the producer's timestamp.
//! - Timestamps must be ISO 8601 text.
//! - Brokers have their simulated hosts and ports, such as `broker-1`, and not the addresses that `trial serve` prints.
//! - `authorized_operations` is always empty. There are no rate limits or metrics.

mod api;
mod http;
mod node;
mod service;

pub use service::{RestProxy, RestRecord};

/// The simulated port of every proxy.
const PORT: u16 = 8082;
