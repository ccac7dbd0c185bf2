//! `--verbose`: prints the `tracing` events of Trial's own crates on standard error.
//!
//! An event names a step of real I/O, never a record. It leaves out all that may hold a secret: the arguments and
//! variables of users' commands, headers, bodies, and the paths of URLs. Masking is only a second defense.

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
