//! The requests that have to wait. Each is a state machine that is polled until it has an answer.

mod change;
mod inserts;
mod script;
mod select;
mod session;

use std::task::Poll;

use trial_kit::wait::Calls;
use trial_node::{ConnId, Span, Time};
use trial_wire::http::HttpResponse;

pub(crate) use self::inserts::Inserts;
pub(crate) use self::script::Script;
pub(crate) use self::select::Select;
pub(crate) use self::session::check_not_fixed;
use crate::api::about;
use crate::node::Engine;

/// The time in which a healthy cluster answers.
const HEALTH_TIMEOUT: Span = Span::from_secs(5);

#[derive(Clone, Debug)]
pub(crate) enum Exchange {
    Script(Box<Script>),
    Select(Box<Select>),
    Inserts(Box<Inserts>),
    HealthCheck(HealthCheck),
}

pub(crate) struct Answer {
    pub response: HttpResponse,
    /// True if the connection's next request belongs to the same exchange.
    pub goes_on: bool,
}

impl Answer {
    fn last(response: HttpResponse) -> Answer {
        Answer { response, goes_on: false }
    }
}

impl Exchange {
    pub fn poll(&mut self, engine: &mut Engine, conn: ConnId) -> Option<Answer> {
        match self {
            Exchange::Script(script) => script.poll(engine, conn).map(Answer::last),
            Exchange::Select(select) => select.poll(engine, conn),
            Exchange::Inserts(inserts) => inserts.poll(engine, conn),
            Exchange::HealthCheck(check) => check.poll(engine).map(Answer::last),
        }
    }
}

/// Asks Kafka for its topics, to see whether it answers.
#[derive(Clone, Debug)]
pub(crate) struct HealthCheck {
    calls: Calls,
    deadline: Time,
}

impl HealthCheck {
    pub fn new(engine: &Engine) -> HealthCheck {
        HealthCheck { calls: Calls::default(), deadline: engine.now().mono + HEALTH_TIMEOUT }
    }

    fn poll(&mut self, engine: &mut Engine) -> Option<HttpResponse> {
        match engine.executor.cluster.list_topics(engine.executor.now, &mut self.calls) {
            Poll::Pending if engine.now().mono < self.deadline => None,
            listed => Some(about::health(engine, matches!(listed, Poll::Ready(Ok(()))))),
        }
    }
}
