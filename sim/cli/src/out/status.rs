//! Shows the progress of a long search.

use std::time::{Duration, Instant};

use indicatif::{ProgressBar, ProgressFinish};

use super::complain;

/// The time between two lines of progress in a log.
const LOG_INTERVAL: Duration = Duration::from_secs(10);

/// Shows progress on standard error: in place on a terminal, and otherwise as a line now and then.
pub struct Status {
    bar: ProgressBar,
    logged: Instant,
}

impl Status {
    pub fn new() -> Status {
        Status {
            bar: ProgressBar::new_spinner().with_finish(ProgressFinish::AndClear),
            logged: Instant::now(),
        }
    }

    /// Prints a line that stays.
    pub fn announce(&self, line: &str) {
        self.bar.suspend(|| complain!("{line}"));
    }

    pub fn show(&mut self, line: String) {
        if self.bar.is_hidden() && self.logged.elapsed() >= LOG_INTERVAL {
            complain!("{line}");
            self.logged = Instant::now();
        }
        self.bar.set_message(line);
    }
}
