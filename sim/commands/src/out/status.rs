//! Shows the progress of a run, a benchmark or a search.

use std::time::{Duration, Instant};

use indicatif::{ProgressBar, ProgressFinish, ProgressStyle};
use trial_node::Time;

use super::complain;

/// The time between two lines of progress in a log.
const LOG_INTERVAL: Duration = Duration::from_secs(10);

/// Shows progress on standard error: in place on a terminal, and otherwise as a line now and then.
pub struct Status {
    bar: ProgressBar,
    logged: Instant,
}

impl Default for Status {
    fn default() -> Status {
        Status::new()
    }
}

impl Status {
    /// Starts with an empty line.
    pub fn new() -> Status {
        Status {
            bar: ProgressBar::new_spinner().with_finish(ProgressFinish::AndClear),
            logged: Instant::now(),
        }
    }

    /// Like [`Status::new`], but draws nothing if the command `is_quiet`.
    pub fn unless(is_quiet: bool) -> Status {
        if is_quiet { Status { bar: ProgressBar::hidden(), logged: Instant::now() } } else { Status::new() }
    }

    /// Shows a line on a terminal only.
    pub fn say(&self, line: &str) {
        self.bar.set_message(line.to_owned());
        self.bar.tick();
    }

    /// Shows a run's time as a bar, on a terminal only.
    pub fn advance(&self, now: Time, planned: Time) {
        if self.bar.length().is_none() {
            let style = ProgressStyle::with_template("{msg} {wide_bar} {pos}/{len} seconds");
            self.bar.set_style(style.expect("the template is valid"));
        }
        self.bar.set_length(planned.max(now).0 / 1_000_000_000);
        self.bar.set_position(now.0 / 1_000_000_000);
    }

    /// Removes the progress from the terminal, as dropping does.
    pub fn clear(&self) {
        self.bar.finish_and_clear();
    }

    /// Prints a line that stays.
    pub fn announce(&self, line: &str) {
        self.bar.suspend(|| complain!("{line}"));
    }

    /// Shows a line on a terminal, and now and then in a log.
    pub fn show(&mut self, line: String) {
        if self.bar.is_hidden() && self.logged.elapsed() >= LOG_INTERVAL {
            complain!("{line}");
            self.logged = Instant::now();
        }
        self.bar.set_message(line);
    }
}
