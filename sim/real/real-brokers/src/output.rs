//! Keeps the output of a host's processes, and tells from it why one has ended.

use std::collections::VecDeque;
use std::fs::File;
use std::io::Write;

use trial_node::{HaltReason, Time};
use trial_process::Exit;
use trial_user_files::OutputFolder;

use crate::error::{BrokersError, Result, last_lines};
use crate::exceptions::{Exceptions, is_linkage_error};

const RECENT_LINES: usize = 200;
const SIGKILL: i32 = 9;
const SIGTERM: i32 = 15;

#[derive(Default)]
pub(crate) struct Output {
    pub host: String,
    pub exceptions: Exceptions,
    log: Option<File>,
    recent: VecDeque<String>,
    /// The recent lines that report an error, each followed by its exception.
    errors: VecDeque<String>,
}

impl Output {
    pub fn new(host: &str, report: Option<&OutputFolder>) -> Result<Output> {
        let log = report.map(|it| it.reserve(&format!("brokers/{host}.log"))).transpose()?;
        let log = log.map(|path| File::options().create(true).append(true).open(path)).transpose()?;
        Ok(Output { host: host.to_owned(), log, ..Output::default() })
    }

    pub fn restart(&mut self) {
        self.recent.clear();
        self.errors.clear();
    }

    pub fn read(&mut self, now: Time, line: String) -> Result<()> {
        self.log(now, &line)?;
        self.exceptions.read(now, &line);
        if is_linkage_error(&line) {
            return Err(BrokersError::Unlinkable { host: self.host.clone(), line });
        }

        let is_error = ["ERROR ", "FATAL "].iter().any(|level| line.starts_with(level));
        let is_exception = !line.starts_with(['\t', 'I', 'W']) && self.errors.back() == self.recent.back();
        if is_error || (is_exception && !self.errors.is_empty()) {
            remember(&mut self.errors, line.clone());
        }
        remember(&mut self.recent, line);
        Ok(())
    }

    /// Fails if the machine has caused the exit.
    pub fn halt_reason(&self, exit: Exit, is_terminating: bool) -> Result<HaltReason> {
        if exit == Exit::Signal(SIGKILL)
            || self.recent.iter().any(|line| line.contains("java.lang.OutOfMemoryError"))
        {
            let last_lines = last_lines(self.recent.iter().map(String::as_str));
            return Err(BrokersError::OutOfMemory { host: self.host.clone(), last_lines });
        }
        if is_terminating && [Exit::Code(0), Exit::Code(128 + SIGTERM), Exit::Signal(SIGTERM)].contains(&exit)
        {
            return Ok(HaltReason::Shutdown);
        }

        let why = self.errors.back().or(self.recent.back()).map_or("", String::as_str);
        Ok(HaltReason::Fatal(format!("it {exit}: {why:.300}")))
    }

    /// Ends a message with the last errors, because Kafka logs a long shutdown after them, or else with any lines.
    pub fn last_lines(&self) -> String {
        last_lines(
            if self.errors.is_empty() { &self.recent } else { &self.errors }.iter().map(String::as_str),
        )
    }

    /// Adds a line to its log, with the time that the report has for it.
    pub fn log(&mut self, now: Time, line: &str) -> Result<()> {
        let Some(log) = &mut self.log else { return Ok(()) };
        Ok(log.write_all(format!("{:7.2} {line}\n", now.0 as f64 / 1e9).as_bytes())?)
    }
}

fn remember(lines: &mut VecDeque<String>, line: String) {
    if lines.len() == RECENT_LINES {
        lines.pop_front();
    }
    lines.push_back(line);
}
