//! Finds the duplicates of external clients.
//!
//! [`Resends`] only watches: it names the records that a retry wrote twice in any session. [`TestWatch`] provokes duplicates in a
//! user's own tests, without changing what those see:
//!
//! - `story` notes who wrote and read what in a test, and tells the application's consumers from the test's. `clients` has the
//!   facts that outlast a test.
//! - After the test, `ending` gives each consumer its input again with `rewind`, and `redelivery` judges what it then writes.
//! - `writes` loses a Produce response, and keeps whatever is then written again out of the log.
//!
//! Architecture invariant: a record stays out of the log if and only if it is taken for a provoked duplicate. So no test misses
//! a record without a report. A repeat that comes late and is no exact copy is not recognized, and does reach the log.
//!
//! Under a watch, Fetch requests wait for at most 100 ms. At most three responses are lost in a test, and a producer
//! that is not known to retry is spared. Node's adapter cannot see `retries: 0`, so such a producer's first send fails,
//! and it is spared from then on.
//!
//! A consumer that commits in a transaction gets no input again, since Kafka would not repeat a committed transaction.
//! Nor does Kafka Streams, since that would change its state for later tests. A note names what else was not checked: a
//! consumer that has stopped, has no `auto.offset.reset` or may be the test's own, tests that overlap, and a test with
//! over 10,000 records. A stub of another service that answers with a write counts as the application.

mod clients;
mod ending;
mod findings;
mod redelivery;
mod resends;
mod rewind;
mod story;
#[cfg(test)]
mod tests;
mod watch;
mod writes;

use serde::Deserialize;
use tokio::sync::oneshot;
use trial_wire::{Batch, Record};

pub(crate) use self::resends::Resends;
pub(crate) use self::watch::TestWatch;

pub(crate) const SWITCHED_OFF: &str = "this session does not look for duplicates in tests";
/// The largest decompressed batch that a broker accepts, in bytes.
const BATCH_MAX: usize = 100 << 20;

/// Takes the answer to a [`TestCall`] as JSON, or the reason why there is none.
pub type Reply = oneshot::Sender<Result<String, String>>;

/// The consequence of a duplicate for its test.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Strictness {
    /// It is reported.
    Report,
    /// It also fails the test.
    Fail,
}

/// A call of the adapter that has swapped a test's broker.
#[derive(Debug)]
pub enum TestCall {
    /// A test is about to set up.
    Begin,
    /// Its body has ended, and its tear-down waits for the answer.
    End(TestEnd),
    /// A producer is about to send.
    Producer {
        /// Its client id.
        client_id: String,
        /// False if no response of it may be lost.
        retries: bool,
    },
}

/// An adapter's account of a test. Those for Java and Python see the threads.
#[derive(Debug, Default, Deserialize)]
#[serde(default)]
pub struct TestEnd {
    name: String,
    /// The topics to which the test's own thread has sent.
    own_topics: Vec<String>,
    /// The client ids of the consumers whose polling thread has sent too.
    writers: Vec<String>,
    /// The topics to which those threads have sent.
    writer_topics: Vec<String>,
    /// The topics of the consumers that only the test itself polls.
    polled_topics: Vec<String>,
}

impl TestCall {
    /// Reads the call `name` with its JSON.
    pub(crate) fn read(name: &str, body: &str) -> Result<TestCall, String> {
        #[derive(Deserialize)]
        struct Producer {
            client_id: String,
            retries: bool,
        }

        let call = match name {
            "begin" => Ok(TestCall::Begin),
            "end" => serde_json::from_str(body).map(TestCall::End),
            "producer" => serde_json::from_str(body)
                .map(|Producer { client_id, retries }| TestCall::Producer { client_id, retries }),
            _ => return Err(format!("there is no call {name}; the calls are begin, end and producer")),
        };
        call.map_err(|error| error.to_string())
    }
}

/// Decodes a batch. The broker refuses a damaged one, so that has no records here.
fn records_of(batch: &Batch) -> Vec<Record> {
    batch.records(BATCH_MAX).unwrap_or_default()
}

/// Some clients stamp a record anew when they retry, so only the key and the value count.
fn is_same(one: &Record, other: &Record) -> bool {
    (&one.key, &one.value) == (&other.key, &other.value)
}
