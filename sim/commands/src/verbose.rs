//! `--verbose`: prints the `tracing` events of Trial's own crates on standard error.
//!
//! An event names a step of real I/O, never a record. It leaves out all that may hold a secret: the arguments and
//! variables of users' commands, headers, bodies, and the paths of URLs. Masking is only a second defense.
//!
//! Each line has the real seconds since the start. Its wording can change between releases.
//!
//! - For a connection or authentication, the log has host, port and mechanism. It leaves out passwords, tokens and JAAS
//!   entries.
//! - For OAuth and AWS credentials, the log has their source, the time until renewal, and the error of a failed fetch,
//!   which names the URL without its query. It leaves out the credentials, and the command that prints them.
//! - For an HTTP request or download, the log has host, method, status, size and a download's file name. It leaves out
//!   the rest of the URL, headers and bodies.
//! - For `kubectl`, the log has arguments and exit status. It leaves out manifests and output.
//! - For a process, the log has its id, program and end. It leaves out arguments, variables and output.
//! - For a test case of `trial test`, the log has its name, seed and outcome. It leaves out records.
//!
//! A workload's clients authenticate with PLAIN or SCRAM on their own, so the log shows only their connections.

use std::fmt::Debug;
use std::time::Instant;

use tracing::field::Field;
use tracing::level_filters::LevelFilter;
use tracing::span::{Attributes, Id, Record};
use tracing::{Event, Metadata, Subscriber};

use crate::out::{masked, try_complaint};
use crate::version::BUILD;

/// Turns the log on for all threads. Without this call, an event costs one comparison.
pub fn start() {
    tracing::subscriber::set_global_default(Log { began: Instant::now() }).expect("it is set only here");
    tracing::debug!("trial {}", *BUILD);
}

struct Log {
    began: Instant,
}

impl Subscriber for Log {
    /// Libraries log each packet, and do not know what is secret.
    fn enabled(&self, metadata: &Metadata<'_>) -> bool {
        metadata.is_event() && metadata.target().split([':', '_']).next() == Some("trial")
    }

    fn max_level_hint(&self) -> Option<LevelFilter> {
        Some(LevelFilter::DEBUG)
    }

    fn event(&self, event: &Event<'_>) {
        let mut line = format!("[{:8.3}s]", self.began.elapsed().as_secs_f64());
        event.record(&mut |field: &Field, value: &dyn Debug| match field.name() {
            "message" => line += &format!(" {value:?}"),
            name => line += &format!(" {name}={value:?}"),
        });
        try_complaint(&masked(&line).replace('\n', " "));
    }

    // No span is enabled.
    fn new_span(&self, _: &Attributes<'_>) -> Id {
        Id::from_u64(1)
    }
    fn record(&self, _: &Id, _: &Record<'_>) {}
    fn record_follows_from(&self, _: &Id, _: &Id) {}
    fn enter(&self, _: &Id) {}
    fn exit(&self, _: &Id) {}
}
