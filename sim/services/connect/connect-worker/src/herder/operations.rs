//! Carries out requests.
//!
//! A handler that has to wait returns a [`Wait`], and runs again from its top once that is over. Requests begin in
//! their order, and those that change something run one at a time.

use trial_client::errors;
use trial_kit::log::{LogWriter, ReadId, WriteId};
use trial_kit::wait::Calls;
use trial_node::{Io, Now, Span, Time};
use trial_wire::ErrorCode;

use super::{Herder, HerderError, Reply, Request, Ticket};
use crate::store::Log;

/// The time that a request may take once it has begun.
const OPERATION_MAX: Span = Span::from_secs(30);

/// The source of a request, which gets its reply.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Origin {
    Caller(Ticket),
    Errand(Ticket),
}

/// A request that has not been answered.
#[derive(Clone, Debug)]
pub(super) struct Operation {
    pub origin: Origin,
    request: Request,
    /// Set when it begins.
    deadline: Option<Time>,
    wait: Option<Wait>,
    progress: Progress,
}

/// The waits that an operation has been through.
#[derive(Clone, Debug, Default)]
pub(super) struct Progress {
    pub has_read_configs: bool,
    pub has_read_offsets: bool,
    /// The generation of task configs whose predecessors it has fenced.
    pub fenced: Option<i64>,
    pub calls: Calls,
}

/// The next thing that an operation does.
#[derive(Clone, Debug)]
pub(super) enum Wait {
    /// Nothing: it is over.
    Done(Reply),
    /// A read to the end. A reply, if there is one, follows without the handler.
    Read(ReadId, Option<Reply>),
    /// A write, and then a read of it.
    Write(Log, WriteId, Option<Reply>),
    /// The leader's claim on the config topic.
    Claim,
    Fencing(Vec<LogWriter>),
    /// The answers to its admin calls.
    Calls,
}

pub(super) type Outcome = Result<Wait, HerderError>;

impl Operation {
    pub fn new(origin: Origin, request: Request) -> Operation {
        Operation { origin, request, deadline: None, wait: None, progress: Progress::default() }
    }

    pub fn has_begun(&self) -> bool {
        self.deadline.is_some()
    }

    pub fn fencers(&mut self) -> &mut [LogWriter] {
        if let Some(Wait::Fencing(fencers)) = &mut self.wait { fencers } else { &mut [] }
    }

    fn is_read_only(&self) -> bool {
        matches!(self.request, Request::Ping | Request::Offsets(_))
    }
}

impl Herder {
    pub(super) fn run_operations(&mut self, now: Now, io: &mut Io<'_>) {
        let mut may_begin = self.is_settled();
        for mut operation in std::mem::take(&mut self.operations) {
            if operation.has_begun() || may_begin {
                if let Some(result) = self.proceed(&mut operation, now, io).transpose() {
                    self.finish(now, operation, result, io);
                    continue;
                }
                may_begin &= operation.is_read_only();
            }
            self.operations.push_back(operation);
        }
    }

    pub(super) fn finish(
        &mut self,
        now: Now,
        operation: Operation,
        result: Result<Reply, HerderError>,
        io: &mut Io<'_>,
    ) {
        if let Some(Wait::Fencing(fencers)) = operation.wait {
            fencers.into_iter().for_each(|fencer| fencer.close(io, &mut Vec::new()));
        }
        match operation.origin {
            Origin::Caller(ticket) => self.replies.push_back((ticket, result)),
            Origin::Errand(ticket) => {
                self.answer_call(now, ticket, result.map(drop).map_err(|error| error.to_string()))
            }
        }
    }

    /// Goes on as far as it can. Returns the reply once there is one.
    fn proceed(
        &mut self,
        operation: &mut Operation,
        now: Now,
        io: &mut Io<'_>,
    ) -> Result<Option<Reply>, HerderError> {
        let deadline = *operation.deadline.get_or_insert(now.mono + OPERATION_MAX);
        loop {
            let next = match &mut operation.wait {
                None => Some(self.handle_request(&operation.request, &mut operation.progress, now, io)?),
                Some(Wait::Done(reply)) => return Ok(Some(reply.clone())),
                Some(Wait::Read(read, reply)) if self.stores.has_read(*read) => reply.take().map(Wait::Done),
                Some(Wait::Write(log, write, reply))
                    if let Some(result) = self.stores.write_result(*write) =>
                {
                    result.map_err(|error| failed("write to Kafka", error))?;
                    Some(Wait::Read(self.stores.read_to_end(*log), reply.take()))
                }
                Some(Wait::Claim) if let Some(error) = self.stores.claim().and_then(LogWriter::failure) => {
                    return Err(failed("claim the config topic", error));
                }
                Some(Wait::Claim) if self.stores.claim().is_none_or(LogWriter::is_ready) => None,
                Some(Wait::Calls) if !operation.progress.calls.are_open(&self.stores.kafka) => None,
                Some(Wait::Fencing(fencers)) => {
                    if !self.poll_fencers(fencers, now, io)? {
                        break;
                    }
                    None
                }
                Some(_) => break,
            };
            operation.wait = next;
        }

        if self.has_come(deadline, now) {
            let what = "Timed out while waiting for Kafka; a change may still take effect";
            return Err(HerderError::Internal(what.to_owned()));
        }
        Ok(None)
    }

    /// Returns true, and closes them, once all have their new epoch.
    fn poll_fencers(
        &mut self,
        fencers: &mut Vec<LogWriter>,
        now: Now,
        io: &mut Io<'_>,
    ) -> Result<bool, HerderError> {
        for fencer in fencers.iter_mut() {
            fencer.poll(now, io, &mut Vec::new());
            fencer.failure().map_or(Ok(()), |error| Err(failed("perform zombie fencing", error)))?;
            self.wake_by(fencer.poll_timeout());
        }
        fencers
            .extract_if(.., |fencer| fencer.is_ready())
            .for_each(|fencer| fencer.close(io, &mut Vec::new()));
        Ok(fencers.is_empty())
    }
}

pub(super) fn failed(what: &str, error: ErrorCode) -> HerderError {
    HerderError::Internal(format!("Failed to {what}: {}", errors::name(error)))
}
