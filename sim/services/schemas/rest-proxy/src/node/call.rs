//! A request in progress.
//!
//! A handler is a procedure of [`trial_kit::wait`]. It can wait for more than Kafka, so it names its [`Wait`], and runs
//! again only once that is over. Work other than admin calls that must not be repeated goes into its [`Progress`].

use std::task::Poll;

use serde_json::Value;
use trial_client::admin::AdminCall;
use trial_kit::wait::{Answer, Ask, Calls};
use trial_node::{Now, Rng, Span, Time};
use trial_registry_client::{RegistryError, Schemas};
use trial_wire::ResponseKind;
use trial_wire::http::{HttpResponse, StatusCode};

use super::{Backend, InstanceKey, JobId};
use crate::api::{Handler, Progress};
use crate::http::{self, ApiError, Request};

pub(crate) type Step<T> = Result<T, Stop>;
pub(crate) type Reply = Step<HttpResponse>;

/// The reason why a handler has no response.
#[derive(Debug)]
pub(crate) enum Stop {
    Wait(Wait),
    Failed(ApiError),
}

impl<E: Into<ApiError>> From<E> for Stop {
    fn from(error: E) -> Stop {
        Stop::Failed(error.into())
    }
}

#[derive(Clone, Debug)]
pub(crate) enum Wait {
    /// For the answers to all its admin calls.
    Kafka,
    Until(Time),
    /// For the next step of the registry's client after the one with this number.
    Registry {
        step: u64,
    },
    Writer(JobId),
    /// For the next step of an instance's consumer, at most `until` then.
    Instance {
        key: InstanceKey,
        step: u64,
        until: Time,
    },
    /// For the consumer with this number to leave its group.
    Closing(u64),
}

impl Wait {
    pub(super) fn deadline(&self) -> Option<Time> {
        match self {
            Wait::Until(until) | Wait::Instance { until, .. } => Some(*until),
            _ => None,
        }
    }
}

#[derive(Clone, Debug)]
pub(super) struct Exchange {
    pub request: Request,
    pub wait: Wait,
    /// True once the client has hung up.
    pub is_abandoned: bool,
    handler: Result<Handler, ApiError>,
    calls: Calls,
    progress: Progress,
}

/// One run of a handler.
pub(crate) struct Call<'a> {
    pub request: &'a Request,
    pub now: Now,
    pub backend: &'a mut Backend,
    pub rng: &'a mut Rng,
    pub progress: &'a mut Progress,
    calls: &'a mut Calls,
}

impl Exchange {
    pub fn new(request: Request, handler: Result<Handler, ApiError>) -> Exchange {
        Exchange {
            request,
            wait: Wait::Until(Time::ZERO),
            is_abandoned: false,
            handler,
            calls: Calls::default(),
            progress: Progress::None,
        }
    }

    pub fn is_ready(&self, now: Now, backend: &Backend) -> bool {
        match &self.wait {
            Wait::Kafka => !self.calls.are_open(&backend.kafka),
            Wait::Until(until) => *until <= now.mono,
            Wait::Registry { step } => *step != backend.registry_steps,
            Wait::Writer(job) => backend.writer.is_done(*job),
            Wait::Instance { key, step, until } => {
                *until <= now.mono || backend.instances.steps_of(key) != Some(*step)
            }
            Wait::Closing(number) => !backend.instances.is_closing(*number),
        }
    }

    /// Runs the handler, and returns the response unless it has to wait.
    pub fn run(&mut self, now: Now, backend: &mut Backend, rng: &mut Rng) -> Option<HttpResponse> {
        let Exchange { request, handler, calls, progress, .. } = self;
        calls.rewind(now);
        let mut call = Call { request, now, backend, rng, progress, calls };

        let response = match handler.clone().map_err(Stop::Failed).and_then(|handle| handle(&mut call)) {
            Ok(response) => response,
            Err(Stop::Failed(error)) => error.response(self.request.media_type()),
            Err(Stop::Wait(wait)) => {
                self.wait = wait;
                return None;
            }
        };
        backend.kafka.forget(&mut self.calls);
        Some(response)
    }
}

impl Call<'_> {
    /// Sends a call without waiting for it, so that several are under way at once.
    pub fn start(&mut self, call: &AdminCall) {
        self.backend.kafka.resume(self.now, self.calls).start(call);
    }

    pub fn ask<T>(&mut self, ask: impl FnOnce(&mut Ask<'_>) -> Answer<T>) -> Step<T> {
        match ask(&mut self.backend.kafka.resume(self.now, self.calls)) {
            Poll::Ready(answer) => Ok(answer?),
            Poll::Pending => Err(Stop::Wait(Wait::Kafka)),
        }
    }

    /// Returns Kafka's response. The errors inside it are for the caller.
    pub fn kafka(&mut self, call: &AdminCall) -> Step<ResponseKind> {
        self.ask(|ask| ask.call(call).map_ok(Clone::clone))
    }

    pub fn registry<T>(
        &mut self,
        ask: impl FnOnce(&mut Schemas) -> Poll<Result<T, RegistryError>>,
    ) -> Step<T> {
        match ask(&mut self.backend.registry) {
            Poll::Ready(answer) => Ok(answer?),
            Poll::Pending => Err(Stop::Wait(Wait::Registry { step: self.backend.registry_steps })),
        }
    }

    pub fn pause(&mut self, span: Span) -> Step<()> {
        match self.backend.kafka.resume(self.now, self.calls).pause(span) {
            Poll::Ready(()) => Ok(()),
            Poll::Pending => Err(Stop::Wait(Wait::Until(self.calls.poll_timeout().expect("it pauses")))),
        }
    }

    pub fn ok(&self, body: &Value) -> Reply {
        self.reply(StatusCode::OK, body)
    }

    pub fn reply(&self, status: StatusCode, body: &Value) -> Reply {
        Ok(http::response(status, self.request.media_type(), body.to_string()))
    }

    pub fn no_content(&self) -> Reply {
        Ok(HttpResponse::new(StatusCode::NO_CONTENT, ""))
    }
}
