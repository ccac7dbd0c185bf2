//! Runs a scan, and decides when one ends that has no end of its own.

use trial_node::{Span, Time};
use trial_sql_executor::{Caller, CatchUp, LogEnd, Scan, ScanItem, ScanStep};

use super::SqlSession;
use crate::output::ResultWriter;
use crate::{PromptError, Uses};

/// Ends a scan of a real cluster that nothing else would end.
const UNATTENDED_IDLE: Span = Span::from_secs(3);

/// Takes a result of a scan. An error ends the scan.
type Show<'a> = &'a mut dyn FnMut(ScanItem<'_>, &mut ResultWriter) -> Result<(), PromptError>;

impl SqlSession {
    pub(super) fn scan(&mut self, scan: &mut Scan, show: Show<'_>) -> Result<(), PromptError> {
        let read = scan.topics().into_iter().map(str::to_owned).collect();
        self.link.backend.check(&Uses { read, ..Uses::default() })?;
        self.open(scan)?;

        let follows = scan.follows;
        let result = self.read(scan, show);
        self.output.flush();
        self.link.work().release(Caller::Process);

        let skips_old = scan.starts.iter().any(|start| start.end == LogEnd::Latest);
        if skips_old && self.output.rows == 0 && self.link.backend.is_load_over() {
            self.output.warn(
                "no new records will come; read old ones with FROM BEGINNING or auto.offset.reset=earliest",
            );
        }
        match result {
            Err(PromptError::Interrupted) if self.is_attended && follows => Ok(()),
            // The rows so far are right. Totals and rankings would not be, so they are never printed.
            Err(error) if error.is_out_of_memory() => {
                self.output.end_with("; incomplete: stopped at the memory budget");
                Err(error)
            }
            other => other,
        }
    }

    fn open(&mut self, scan: &mut Scan) -> Result<(), PromptError> {
        let writers = CatchUp::of_writers(&self.queries(), &scan.topics());
        self.link.catch_up(writers)?;
        self.link.block_on(|executor, _| scan.open(executor, Caller::Process))
    }

    fn read(&mut self, scan: &mut Scan, show: Show<'_>) -> Result<(), PromptError> {
        let mut last_record = self.link.now();
        let deadline = self.duration.filter(|_| scan.follows).map(|duration| last_record + duration);
        let has_end = self.is_attended
            || scan.limit().is_some()
            || deadline.is_some()
            || self.link.backend.is_simulated();
        let idle_max = self.idle.or((!has_end).then_some(UNATTENDED_IDLE));

        loop {
            let mut shown = Ok(());
            let executor = self.link.work();
            let now = executor.now.mono;
            let step =
                scan.step(executor, Caller::Process, &mut |item| shown = show(item, &mut self.output))?;
            shown?;

            match step {
                ScanStep::Advanced => {
                    self.link.check_interrupt()?;
                    last_record = now;
                    continue;
                }
                ScanStep::Ended(_) => return Ok(()),
                ScanStep::Stalled(error) => return Err(error.into()),
                ScanStep::Idle if idle_max.is_some_and(|idle| last_record + idle <= now) => return Ok(()),
                ScanStep::Idle => self.output.flush(),
                ScanStep::HeldBack(tp) => self.output.warn(&format!(
                    "a transaction is still open in {tp}; records from its start on are not visible yet"
                )),
                ScanStep::Fetching => {}
            }
            if deadline.is_some_and(|deadline| deadline <= now) {
                return Ok(());
            }

            // Only queries still write, so the scan can end where their output does.
            if scan.follows && self.link.backend.is_load_over() {
                scan.follows = false;
                self.open(scan)?;
            }
            self.link.step(Time::MAX)?;
        }
    }
}
