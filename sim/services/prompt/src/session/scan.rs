//! Reads topics for a push query or PRINT, and decides when that ends.

use crate::Uses;
use trial_node::{Span, Time};
use trial_streams::{Framing, KnownSchemas};

use super::SqlSession;
use crate::PromptError;
use crate::console::{Fetched, Reader};
use crate::link::{PATIENCE, reading};
use crate::output::ResultWriter;

/// Ends a scan of a real cluster that nothing else would end.
const UNATTENDED_IDLE: Span = Span::from_secs(3);
/// The wait for a transaction that was open when a scan began.
const TRANSACTION_WAIT: Span = Span::from_secs(5);

/// The records to read.
pub(super) struct Scan {
    /// The names and partition counts.
    pub topics: Vec<(String, u32)>,
    pub from_start: bool,
    /// True to wait for records beyond those that exist.
    pub follows: bool,
    /// The number of printed rows that ends the scan.
    pub limit: Option<u64>,
}

/// Turns the records of a scan into rows.
pub(super) trait RecordSink {
    /// Returns what it needs to read a topic's records.
    fn framing(&self, topic: &str) -> Framing;

    /// Takes the schemas of the records that follow.
    fn set_schemas(&mut self, _schemas: &KnownSchemas) {}

    /// Returns the time by which partitions are merged.
    fn time_of(&self, record: &Fetched) -> i64 {
        record.timestamp
    }

    /// Takes a record at the time `wall_ms`.
    fn accept(
        &mut self,
        record: &Fetched,
        wall_ms: i64,
        output: &mut ResultWriter,
    ) -> Result<(), PromptError>;
}

impl SqlSession {
    pub(super) fn scan(&mut self, scan: &Scan, sink: &mut dyn RecordSink) -> Result<(), PromptError> {
        let read = scan.topics.iter().map(|(topic, _)| topic.clone()).collect();
        self.link.cluster.check(&Uses { read, ..Uses::default() })?;

        self.settle_writers(scan)?;
        let ends = self.link.end_offsets(&scan.topics)?;
        let console = self.link.work();
        let reader = console
            .reader
            .insert(Reader::new(&console.access, &ends, scan.from_start, |topic| sink.framing(topic))?);
        if !scan.follows {
            reader.stop_at(&ends);
        }

        let result = self.read(scan, sink);
        self.output.flush();
        self.link.work().retire_reader();

        if !scan.from_start && self.output.rows == 0 && self.link.cluster.is_load_over() {
            self.output.warn(
                "no new records will come; read old ones with FROM BEGINNING or auto.offset.reset=earliest",
            );
        }
        match result {
            Err(PromptError::Interrupted) if self.is_attended && scan.follows => Ok(()),
            // The rows so far are right. Totals and rankings would not be, so they are never printed.
            Err(error) if error.is_out_of_memory() => {
                self.output.end_with("; incomplete: stopped at the memory budget");
                Err(error)
            }
            other => other,
        }
    }

    fn settle_writers(&mut self, scan: &Scan) -> Result<(), PromptError> {
        self.settle(scan.topics.iter().flat_map(|(topic, _)| self.writers_of(topic)).collect())
    }

    fn reader(&mut self) -> &mut Reader {
        self.link.cluster.console_mut().reader.as_mut().expect("a scan has a reader")
    }

    fn read(&mut self, scan: &Scan, sink: &mut dyn RecordSink) -> Result<(), PromptError> {
        let began = self.link.now();
        let mut last_record = began;
        let mut last_progress = began;
        while scan.limit.is_none_or(|limit| self.output.rows < limit) {
            let now = self.link.now();
            sink.set_schemas(self.link.cluster.console().schemas());
            if let Some(record) = self.reader().take(|record| sink.time_of(record)) {
                sink.accept(&record, self.link.cluster.now().wall_ms, &mut self.output)?;
                self.link.check_interrupt()?;
                last_record = now;
                last_progress = now;
                continue;
            }

            if let Some(code) = self.reader().refusal {
                return Err(PromptError::refused(&reading(&scan.topics), code, None));
            }
            if self.reader().is_drained() {
                if self.reader().is_bounded()
                    || self.idle_max(scan).is_some_and(|idle| last_record + idle <= now)
                {
                    break;
                }
                self.output.flush();
                last_progress = now;
            } else if last_progress + PATIENCE < now {
                let trouble = self.link.cluster.console().registry.trouble();
                return Err(PromptError::stuck(reading(&scan.topics), trouble));
            } else if last_progress + TRANSACTION_WAIT < now
                && let Some(tp) = self.reader().skip_open_transactions()
            {
                self.output.warn(&format!(
                    "a transaction is still open in {tp}; records from its start on are not visible yet"
                ));
            }

            if scan.follows && self.duration.is_some_and(|duration| began + duration <= now) {
                break;
            }

            // Only queries still write, so the scan can end where their output does.
            if self.link.cluster.is_load_over() && !self.reader().is_bounded() {
                self.settle_writers(scan)?;
                let ends = self.link.end_offsets(&scan.topics)?;
                self.reader().stop_at(&ends);
                last_progress = self.link.now();
            }
            self.link.step(Time::MAX)?;
        }
        Ok(())
    }

    fn idle_max(&self, scan: &Scan) -> Option<Span> {
        let has_end = self.is_attended
            || scan.limit.is_some()
            || self.duration.is_some()
            || self.simulated_time().is_some();
        self.idle.or((!has_end).then_some(UNATTENDED_IDLE))
    }
}
