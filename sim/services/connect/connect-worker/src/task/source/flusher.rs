//! Commits the offsets of an at-least-once source through the worker.

use trial_client::timeout;
use trial_connect_api::SourceOffsets;
use trial_node::{Now, Span, Time};

use super::submitted::Submitted;
use crate::task::TaskEvent;
use crate::task::schedule::Schedule;
use crate::task::status::Status;

/// Writes offsets every `offset.flush.interval.ms`, and once more at the end.
#[derive(Clone, Debug)]
pub(super) struct Flusher {
    schedule: Schedule,
    timeout: Span,
    /// The offsets of a write that failed. The next one has them too.
    unwritten: SourceOffsets,
    /// The write that has not timed out yet, and its start.
    writing: Option<(SourceOffsets, Time)>,
    /// True until the worker answers, which may be after the timeout.
    is_asked: bool,
    answer: Option<bool>,
    ending: Option<Ending>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Ending {
    /// Waits for the last acknowledgements until then.
    Draining(Time),
    /// The last write has been asked for, if there was anything to write.
    Written,
}

impl Flusher {
    pub fn new(interval: Span, timeout: Span, now: Now) -> Flusher {
        Flusher {
            schedule: Schedule::new(interval, now.mono),
            timeout,
            unwritten: SourceOffsets::new(),
            writing: None,
            is_asked: false,
            answer: None,
            ending: None,
        }
    }

    pub fn answered(&mut self, ok: bool) {
        self.answer = Some(ok);
    }

    /// Ends a write that was answered or has timed out. Returns its offsets if they are committed.
    pub fn settle(&mut self, now: Now, status: &mut Status) -> Option<SourceOffsets> {
        let answer = self.answer.take();
        self.is_asked &= answer.is_none();
        let (offsets, since) =
            self.writing.take_if(|(_, since)| answer.is_some() || *since + self.timeout <= now.mono)?;

        if answer == Some(true) {
            status.figures.count_commit(now.mono.since(since));
            return Some(offsets);
        }
        status.figures.commit_failures += 1;
        self.unwritten = offsets;
        None
    }

    /// Starts a write if its time has come.
    pub fn tick(&mut self, now: Now, submitted: &mut Submitted, status: &mut Status) {
        if self.schedule.advance(now.mono) && self.ending.is_none() && !self.is_asked {
            self.write(now, submitted, status);
        }
    }

    /// Waits for the last acknowledgements and writes their offsets. Returns true once nothing is left to do.
    pub fn finish(
        &mut self,
        now: Now,
        is_idle: bool,
        submitted: &mut Submitted,
        status: &mut Status,
    ) -> bool {
        if let Ending::Draining(until) = *self.ending.get_or_insert(Ending::Draining(now.mono + self.timeout))
        {
            let has_waited = until <= now.mono;
            if !has_waited && (!is_idle || self.is_asked) {
                return false;
            }
            self.ending = Some(Ending::Written);
            if !self.is_asked {
                self.write(now, submitted, status);
            }
        }
        self.writing.is_none()
    }

    fn write(&mut self, now: Now, submitted: &mut Submitted, status: &mut Status) {
        let mut offsets = std::mem::take(&mut self.unwritten);
        offsets.extend(submitted.take_committable());
        if !offsets.is_empty() {
            status.events.push_back(TaskEvent::WriteOffsets(offsets.clone()));
            self.writing = Some((offsets, now.mono));
            self.is_asked = true;
        }
    }

    pub fn poll_timeout(&self, submitted: &Submitted) -> Option<Time> {
        let next = match self.ending {
            Some(Ending::Draining(until)) => Some(until),
            Some(Ending::Written) => None,
            None => (submitted.has_committable() || !self.unwritten.is_empty()).then(|| self.schedule.next()),
        };
        timeout::first([next, self.writing.as_ref().map(|(_, since)| *since + self.timeout)])
    }
}
