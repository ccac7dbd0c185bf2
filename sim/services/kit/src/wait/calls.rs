//! A procedure's memory of its calls and pauses.

use std::task::{Poll, ready};

use trial_client::admin::{AdminCall, CallError, CallId};
use trial_node::{Now, Span, Time};
use trial_wire::ResponseKind;

use super::{Answer, Kafka, KafkaError};

/// The calls that one procedure has made, with their answers. It may be dropped at any time.
#[derive(Clone, Debug, Default)]
pub struct Calls {
    made: Vec<Made>,
    /// The index of the call that this run made last.
    last: usize,
    /// The end of each pause.
    pauses: Vec<Time>,
    /// The number of pauses that this run has passed.
    round: usize,
    /// The end of the pause in which this run has stopped.
    paused_until: Option<Time>,
}

#[derive(Clone, Debug)]
struct Made {
    call: AdminCall,
    round: usize,
    state: CallState,
}

#[derive(Clone, Debug)]
enum CallState {
    Sent(CallId),
    Ended(Box<Result<ResponseKind, CallError>>),
    /// The call may be sent again at this time.
    BackingOff(Time),
}

impl Calls {
    /// Forgets everything, so that the next run asks Kafka again.
    pub fn clear(&mut self) {
        *self = Calls::default();
    }

    /// Returns true while a call is open. A procedure with many calls need not run again before that is over.
    pub fn are_open(&self, kafka: &Kafka) -> bool {
        self.made.iter().rev().any(|made| matches!(made.state, CallState::Sent(id) if kafka.is_open(id)))
    }

    /// Returns the time at which a pause or a backoff ends. The procedure must run then.
    pub fn poll_timeout(&self) -> Option<Time> {
        self.made.iter().filter_map(Made::backoff_end).chain(self.paused_until).min()
    }

    /// Begins a run that goes through [`Kafka::resume`].
    pub fn rewind(&mut self, now: Now) {
        self.made.retain(|made| made.backoff_end().is_none_or(|end| now.mono < end));
        self.last = 0;
        self.round = 0;
        self.paused_until = None;
    }

    fn find(&self, call: &AdminCall) -> Option<usize> {
        // Runs make their calls in the same order, so the one after the last is nearly always the match.
        // Only a new call is compared with all others.
        let mut indexes = (self.last..self.made.len()).chain(0..self.last);
        indexes.find(|index| self.made[*index].round == self.round && self.made[*index].call == *call)
    }
}

impl Kafka {
    /// Clears `calls`, and at once drops the answers that their procedure has not taken.
    pub fn forget(&mut self, calls: &mut Calls) {
        for made in std::mem::take(calls).made {
            if let CallState::Sent(id) = made.state {
                self.awaited.remove(&id);
            }
        }
    }
}

impl Made {
    fn backoff_end(&self) -> Option<Time> {
        if let CallState::BackingOff(end) = self.state { Some(end) } else { None }
    }
}

/// One run of a procedure.
pub struct Ask<'a> {
    /// The time of the run.
    pub now: Now,
    /// The client.
    pub kafka: &'a mut Kafka,
    pub(super) calls: &'a mut Calls,
}

impl Ask<'_> {
    /// Makes a call without waiting for it, unless the procedure has made it since its last pause.
    pub fn start(&mut self, call: &AdminCall) {
        let calls = &mut *self.calls;
        calls.last = calls.find(call).unwrap_or_else(|| {
            let id = self.kafka.admin.call(self.now, call.clone());
            self.kafka.awaited.insert(id, None);
            calls.made.push(Made { call: call.clone(), round: calls.round, state: CallState::Sent(id) });
            calls.made.len() - 1
        });
    }

    /// Makes a call, and returns Kafka's response. The error codes inside the response are left to the caller.
    pub fn call(&mut self, call: &AdminCall) -> Answer<&ResponseKind> {
        self.start(call);

        let state = &mut self.calls.made[self.calls.last].state;
        if let CallState::Sent(id) = *state
            && !self.kafka.is_open(id)
        {
            let arrival = self.kafka.awaited.remove(&id).flatten();
            *state = CallState::Ended(Box::new(arrival.map_or(Err(CallError::TimedOut), |it| it.answer)));
        }

        match state {
            CallState::Ended(answer) => {
                Poll::Ready(Result::as_ref(answer).map_err(|it| KafkaError::Call(*it)))
            }
            CallState::Sent(_) | CallState::BackingOff(_) => Poll::Pending,
        }
    }

    /// Waits for `span`. Calls after the pause are new ones, so a bounded loop can ask until it likes the answer.
    pub fn pause(&mut self, span: Span) -> Poll<()> {
        let calls = &mut *self.calls;
        if calls.round == calls.pauses.len() {
            calls.pauses.push(self.now.mono + span);
        }

        let end = calls.pauses[calls.round];
        calls.round += 1;
        calls.paused_until = (self.now.mono < end).then_some(end);
        if self.now.mono < end { Poll::Pending } else { Poll::Ready(()) }
    }

    /// Drops the answer to the last call, which is then pending, and is sent again after `backoff`.
    ///
    /// Unlike a loop with [`Ask::pause`], this can go on forever without growing.
    pub fn retry(&mut self, backoff: Span) {
        if let Some(made) = self.calls.made.get_mut(self.calls.last) {
            made.state = CallState::BackingOff(self.now.mono + backoff);
        }
    }

    /// Repeats a single call until it succeeds.
    pub fn insist<T>(&mut self, backoff: Span, call: impl FnOnce(&mut Self) -> Answer<T>) -> Poll<T> {
        let Ok(found) = ready!(call(self)) else {
            self.retry(backoff);
            return Poll::Pending;
        };
        Poll::Ready(found)
    }
}
