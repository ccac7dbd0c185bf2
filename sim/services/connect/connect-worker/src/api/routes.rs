//! The routes, and the state that a worker must be in to handle each.

use trial_kit::http::{Route, head_as_get};
use trial_kit::routes;

use self::Needs::{Lead, Nothing, Start, Turn};
use super::call::{Action, Call, Outcome, accept, carry_out};
use super::{ApiError, connectors, offsets, peers, plugins, status};
use crate::store::TargetState;
use crate::{Herder, Request};

/// The longest name of a connector, plugin or topic, in bytes.
const NAME_MAX: usize = 1_000;

type Handler = fn(&Call, &Herder) -> Outcome;

/// The state that a handler waits for.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Needs {
    Nothing,
    /// The worker has read its topics, so that an answer from memory is not empty for lack of that.
    Start,
    /// No rebalance is under way, and earlier changes have ended.
    Turn,
    /// The same, on the leader.
    Lead,
}

static ROUTES: &[Route<(Needs, Handler)>] = routes! {
    GET "" => (Start, status::root),
    GET "health" => (Turn, status::healthy),

    GET "connectors" => (Start, connectors::list),
    POST "connectors" => (Nothing, connectors::create),
    GET "connectors/{name}" => (Turn, connectors::get),
    DELETE "connectors/{name}" => (Nothing, |call, _| carry_out(Request::Delete(call.name().to_owned()))),
    GET "connectors/{name}/config" => (Turn, connectors::config),
    PUT "connectors/{name}/config" => (Nothing, connectors::put_config),
    PATCH "connectors/{name}/config" => (Lead, connectors::patch_config),
    GET "connectors/{name}/tasks" => (Turn, connectors::tasks),

    GET "connectors/{name}/status" => (Start, status::of_connector),
    PUT "connectors/{name}/pause" => (Nothing, |call, _| accept(target_state(call, TargetState::Paused))),
    PUT "connectors/{name}/resume" => (Nothing, |call, _| accept(target_state(call, TargetState::Started))),
    PUT "connectors/{name}/stop" => (Nothing, |call, _| carry_out(target_state(call, TargetState::Stopped))),
    POST "connectors/{name}/restart" => (Nothing, status::restart),
    GET "connectors/{name}/tasks/{task}/status" => (Start, status::of_task),
    POST "connectors/{name}/tasks/{task}/restart" => (Nothing, |call, _| carry_out(Request::RestartTask(call.task()?))),
    GET "connectors/{name}/topics" => (Start, status::topics),
    PUT "connectors/{name}/topics/reset" => (Nothing, status::reset_topics),

    GET "connectors/{name}/offsets" => (Nothing, offsets::get),
    PATCH "connectors/{name}/offsets" => (Lead, offsets::alter),
    DELETE "connectors/{name}/offsets" => (Nothing, offsets::reset),

    GET "connector-plugins" => (Nothing, plugins::list),
    GET "connector-plugins/{name}/config" => (Nothing, plugins::definitions),
    PUT "connector-plugins/{name}/config/validate" => (Nothing, plugins::validate),

    POST "connectors/{name}/tasks" => (Nothing, peers::put_task_configs),
    PUT "connectors/{name}/fence" => (Nothing, peers::fence),
};

/// Takes the first step of a request, and tells it its route.
pub(super) fn begin(call: &mut Call, herder: &Herder) -> Outcome {
    let (needs, handler) = call.target.route(head_as_get(&call.http.method), ROUTES)?;
    check_length(call.name())?;

    match needs {
        Nothing => handler(call, herder),
        Start if herder.is_ready() => handler(call, herder),
        _ => Ok(Action::Submit(Request::Ping, |call, herder, _| resume(call, herder))),
    }
}

pub(super) fn check_length(name: &str) -> Result<(), ApiError> {
    if name.len() <= NAME_MAX {
        return Ok(());
    }
    Err(ApiError::BadRequest(format!("A name can have at most {NAME_MAX} bytes")))
}

fn resume(call: &Call, herder: &Herder) -> Outcome {
    let (needs, handler) = call.target.clone().route(call.method(), ROUTES)?;
    match herder.leader_url() {
        Some(url) if *needs == Lead && !herder.is_leader() => Ok(Action::Forward(url.to_owned())),
        _ => handler(call, herder),
    }
}

fn target_state(call: &Call, state: TargetState) -> Request {
    Request::SetTargetState(call.name().to_owned(), state)
}
