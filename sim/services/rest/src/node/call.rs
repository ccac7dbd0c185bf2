//! A request in progress.
//!
//! A handler reads like blocking code. Where it would block, it returns [`Stop::Wait`], and runs again from its top
//! once the wait is over. A [`Call`] remembers what it has asked Kafka, so nothing is sent twice. Anything else
//! that must not be repeated goes into its [`Progress`].

use std::task::Poll;

use serde_json::Value;
use trial_client::admin::{AdminCall, CallId};
use trial_node::{Now, Rng, Span, Time};
use trial_serdes::{RegistryError, Schemas};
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
    asked: Vec<Asked>,
    /// The ends of the handler's pauses.
    pauses: Vec<Time>,
    progress: Progress,
}

#[derive(Clone, Debug)]
struct Asked {
    /// The number of pauses before it. After a pause, the same call is a new one.
    round: usize,
    call: AdminCall,
    id: CallId,
}

/// One run of a handler.
pub(crate) struct Call<'a> {
    pub request: &'a Request,
    pub now: Now,
    pub backend: &'a mut Backend,
    pub rng: &'a mut Rng,
    pub progress: &'a mut Progress,
    asked: &'a mut Vec<Asked>,
    pauses: &'a mut Vec<Time>,
    round: usize,
}

impl Exchange {
    pub fn new(request: Request, handler: Result<Handler, ApiError>) -> Exchange {
        Exchange {
            request,
            wait: Wait::Until(Time::ZERO),
            is_abandoned: false,
            handler,
            asked: Vec::new(),
            pauses: Vec::new(),
            progress: Progress::None,
        }
    }

    pub fn is_ready(&self, now: Now, backend: &Backend) -> bool {
        match &self.wait {
            Wait::Kafka => self.asked.iter().all(|asked| backend.answers[&asked.id].is_some()),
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
        let Exchange { request, handler, asked, pauses, progress, .. } = self;
        let mut call = Call { request, now, backend, rng, progress, asked, pauses, round: 0 };

        let response = match handler.clone().map_err(Stop::Failed).and_then(|handle| handle(&mut call)) {
            Ok(response) => response,
            Err(Stop::Failed(error)) => error.response(self.request.media_type()),
            Err(Stop::Wait(wait)) => {
                self.wait = wait;
                return None;
            }
        };
        for asked in &self.asked {
            backend.answers.remove(&asked.id);
        }
        Some(response)
    }
}

impl Call<'_> {
    /// Sends a call without waiting for it, so that several are under way at once.
    pub fn start(&mut self, call: &AdminCall) -> CallId {
        let round = self.round;
        if let Some(asked) = self.asked.iter().find(|asked| asked.round == round && asked.call == *call) {
            return asked.id;
        }

        let id = self.backend.admin.call(self.now, call.clone());
        self.backend.answers.insert(id, None);
        self.asked.push(Asked { round, call: call.clone(), id });
        id
    }

    /// Returns Kafka's response. The errors inside it are for the caller.
    pub fn kafka(&mut self, call: &AdminCall) -> Step<ResponseKind> {
        let id = self.start(call);
        Ok(self.backend.answers[&id].clone().ok_or(Stop::Wait(Wait::Kafka))??)
    }

    pub fn kafka_all(&mut self, calls: &[AdminCall]) -> Step<Vec<ResponseKind>> {
        for call in calls {
            self.start(call);
        }
        calls.iter().map(|call| self.kafka(call)).collect()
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
        if self.round == self.pauses.len() {
            self.pauses.push(self.now.mono + span);
        }
        let until = self.pauses[self.round];
        self.round += 1;
        if until <= self.now.mono { Ok(()) } else { Err(Stop::Wait(Wait::Until(until))) }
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
