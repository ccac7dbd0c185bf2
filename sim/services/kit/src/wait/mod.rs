//! Lets a node wait for Kafka's answers to admin calls.
//!
//! A procedure reads like blocking code. Where it would block, it returns [`Poll::Pending`], and the node runs it again
//! from its top later. Its [`Calls`] remember each call with its answer, so nothing is sent twice. The procedure
//! therefore has to make the same calls in each run, and should change other state only after its last call.
//!
//! ```text
//! fn ends(ask: &mut Ask<'_>) -> Answer<Offsets> {
//!     let topics = ready!(ask.topics())?;
//!     ask.offsets(topics.partitions("orders").map(|partition| (partition, LATEST)))
//! }
//! ```
//!
//! In each step, the node gives its input to [`Kafka::offer`], runs its procedures through [`Kafka::ask`], and sends
//! their calls with [`Kafka::poll`]. [`Kafka::run`] does the last two for a single procedure.

mod calls;
mod error;
mod offsets;
mod topics;

use std::task::Poll;

use trial_client::admin::{Admin, AdminCall, CallError, CallId, RawCall, Recipient};
use trial_node::{ConnId, Input, Io, Now, Span, Time};
use trial_sorted::SortedMap;
use trial_wire::{RequestKind, ResponseKind};

pub use self::calls::{Ask, Calls};
pub use self::error::KafkaError;
pub use self::offsets::{Committed, GroupOffsets, Offsets, commit_call};
pub use self::topics::{Topic, Topics, compacted_topic, metadata_call};

/// The time for which an answer waits for its procedure, which may have been dropped.
const UNCLAIMED_MAX: Span = Span::from_secs(300);

/// The result of a call. `Pending` means "not yet", and an error is final.
pub type Answer<T> = Poll<Result<T, KafkaError>>;

/// An admin client that any number of procedures share.
#[derive(Clone, Debug)]
pub struct Kafka {
    /// The client. The answers to calls that are made on it directly are dropped.
    pub admin: Admin,
    /// The calls of procedures, until those have taken the answers.
    awaited: SortedMap<CallId, Option<Arrival>>,
}

#[derive(Clone, Debug)]
struct Arrival {
    at: Time,
    /// The newest call at that time. The procedure may wait for the calls up to it before it takes this answer.
    newest: Option<CallId>,
    answer: Result<ResponseKind, CallError>,
}

impl Kafka {
    /// Wraps a client. Its `default.api.timeout.ms` limits each call.
    pub fn new(admin: Admin) -> Kafka {
        Kafka { admin, awaited: SortedMap::new() }
    }

    /// Returns true if `conn` is one of its connections.
    pub fn owns(&self, conn: ConnId) -> bool {
        self.admin.owns(conn)
    }

    /// Takes an input of its own connections, and gives any other back.
    pub fn offer(&mut self, now: Now, input: Input, io: &mut Io<'_>) -> Option<Input> {
        match input {
            Input::Connected { conn } | Input::Closed { conn, .. } | Input::Response { conn, .. }
                if self.owns(conn) =>
            {
                self.admin.handle(now, input, io);
                self.collect(now);
                None
            }
            other => Some(other),
        }
    }

    /// Begins one run of the procedure that owns `calls`.
    pub fn ask<'a>(&'a mut self, now: Now, calls: &'a mut Calls) -> Ask<'a> {
        calls.rewind(now);
        self.resume(now, calls)
    }

    /// Goes on with the run that [`Calls::rewind`] began, for a procedure that cannot hold on to its [`Ask`].
    pub fn resume<'a>(&'a mut self, now: Now, calls: &'a mut Calls) -> Ask<'a> {
        Ask { now, kafka: self, calls }
    }

    /// Sends the calls that are due. Returns true if a call has ended instead, so that its procedure must run again.
    pub fn poll(&mut self, now: Now, io: &mut Io<'_>) -> bool {
        self.admin.poll(now, io);
        self.collect(now)
    }

    /// Runs a procedure as far as it gets, and sends its calls. Clears `calls` once the procedure is done.
    pub fn run<T>(
        &mut self,
        now: Now,
        io: &mut Io<'_>,
        calls: &mut Calls,
        mut procedure: impl FnMut(&mut Ask<'_>) -> Poll<T>,
    ) -> Poll<T> {
        loop {
            let outcome = procedure(&mut self.ask(now, calls));
            if outcome.is_ready() {
                self.forget(calls);
            }
            if !self.poll(now, io) || outcome.is_ready() {
                return outcome;
            }
        }
    }

    /// Returns the time of the next [`Kafka::poll`]. A procedure that pauses also needs [`Calls::poll_timeout`].
    pub fn poll_timeout(&self) -> Option<Time> {
        self.admin.poll_timeout()
    }

    /// Closes its connections. Open calls never end.
    pub fn close(&mut self, io: &mut Io<'_>) {
        self.admin.close(io);
    }

    fn collect(&mut self, now: Now) -> bool {
        let answers = self.admin.answers();
        if answers.as_slice().is_empty() {
            return false;
        }

        let oldest_open = self.awaited.iter().find(|(_, it)| it.is_none()).map(|(id, _)| *id);
        let is_wanted = |it: &Arrival| {
            now.mono <= it.at + UNCLAIMED_MAX || oldest_open.is_some_and(|id| Some(id) <= it.newest)
        };
        self.awaited.retain(|_, it| it.as_ref().is_none_or(is_wanted));

        let newest = self.awaited.keys().next_back().copied();
        let mut has_news = false;
        for (id, answer) in answers {
            if let Some(arrival) = self.awaited.get_mut(&id) {
                *arrival = Some(Arrival { at: now.mono, newest, answer });
                has_news = true;
            }
        }
        has_news
    }

    fn is_open(&self, id: CallId) -> bool {
        matches!(self.awaited.get(&id), Some(None))
    }
}

/// Makes a call of a request that [`AdminCall`] has no variant for.
pub fn raw(to: Recipient, request: impl Into<RequestKind>) -> AdminCall {
    AdminCall::Raw(Box::new(RawCall { to, request: request.into() }))
}

/// Collects the results of calls that are under way at once. Unlike `ready!` in a loop, it starts all of them.
pub fn all<T>(polls: impl IntoIterator<Item = Poll<T>>) -> Poll<Vec<T>> {
    let mut results = Vec::new();
    let mut is_pending = false;
    for poll in polls {
        match poll {
            Poll::Ready(result) => results.push(result),
            Poll::Pending => is_pending = true,
        }
    }
    if is_pending { Poll::Pending } else { Poll::Ready(results) }
}

/// Unwraps the response to a call of a known API, as in `response!(Metadata, ready!(ask.call(&call))?)`.
#[macro_export]
macro_rules! response {
    ($api:ident, $response:expr) => {
        match $response {
            trial_wire::ResponseKind::$api(response) => response,
            _ => unreachable!("the network client rejects a response of another API"),
        }
    };
}
