//! The rules that cleanup happens at all. No client would notice before the disk is full.

use std::ops::Range;

use trial_node::{Property, Span, Time};
use trial_sorted::SortedMap;

use crate::Breach;

/// Reports work that was due and is not done.
pub(super) fn breach(what: String) -> Breach {
    Breach { what, rule: Some(Property::TimelyCleanup) }
}

/// Judges the timer of a periodic task, just after the broker has run its timers.
pub(super) fn check_timer(
    task: &str,
    next: Option<Time>,
    now: Time,
    interval: Option<Span>,
) -> Option<Breach> {
    let is_in_time = |next: Time| next > now && interval.is_none_or(|interval| next.since(now) <= interval);
    (!next.is_some_and(is_in_time)).then(|| breach(format!("at {now}, the next {task} is set for {next:?}")))
}

/// The files of a log's deleted segments, each with the wall-clock time from which it must go.
#[derive(Clone, Default)]
pub(super) struct RetiredFiles(SortedMap<String, i64>);

impl RetiredFiles {
    /// Takes in the folder's names after a step that deleted the segments in `bases`, whose files are due at `due_ms`.
    pub fn follow(&mut self, names: Vec<String>, bases: Range<i64>, due_ms: i64) {
        let earlier = std::mem::take(&mut self.0);
        let mut new = Vec::new();
        for name in names.into_iter().filter(|name| name.ends_with(".deleted")) {
            let base = name.split_once('.').and_then(|(base, _)| base.parse().ok());
            if base.is_some_and(|base| bases.contains(&base)) {
                new.push(name);
            } else {
                // The delay is unknown for a file from a time when the disk was not judged.
                let due_ms = earlier.get(&name).copied().unwrap_or(i64::MAX);
                self.0.insert(name, due_ms);
            }
        }

        // Files go in order, even if the delay was shortened or the clock set back.
        let due_ms = self.0.values().copied().fold(due_ms, i64::max);
        self.0.extend(new.into_iter().map(|name| (name, due_ms)));
    }

    /// Judges the files that a retention check has left.
    pub fn check(&self, now_ms: i64) -> Result<(), Breach> {
        match self.0.iter().find(|(_, due_ms)| **due_ms <= now_ms) {
            Some((name, _)) => Err(breach(format!("{name} is still there after file.delete.delay.ms"))),
            None => Ok(()),
        }
    }
}
