//! The nemesis's attacks on a request. Each waits for a kind of request that its victim has lately sent.

use trial_node::{Rng, Span};
use trial_wire::{ApiKey, ErrorCode};

use crate::aim::{Point, RequestFault, Trigger, possible_errors};
use crate::fault::Fault;
use crate::plan::FaultEntry;
use crate::syntax::FaultKind;
use crate::target::Target;

/// The kinds that can wait for a request, with their names in `nemesis.kinds`.
pub(super) const KINDS: [(FaultKind, &str); 7] = [
    (FaultKind::Kill, "kill_at_request"),
    (FaultKind::Pause, "pause_at_request"),
    (FaultKind::DropRequest, "drop_request"),
    (FaultKind::DropResponse, "drop_response"),
    (FaultKind::DelayResponse, "delay_response"),
    (FaultKind::CloseConnection, "close_connection"),
    (FaultKind::AnswerError, "answer_error"),
];

pub(super) fn entry(
    kind: FaultKind,
    (client, api): (String, ApiKey),
    (at, lasts): (Span, Span),
    rng: &mut Rng,
) -> FaultEntry {
    let on = Target::Host(client.clone());
    let of_request = |what| Fault::Request { on: on.clone(), what };
    let mut point = *rng.pick(&[Point::Before, Point::After]);

    let fault = match kind {
        FaultKind::Kill => Fault::Kill(on.clone()),
        FaultKind::Pause => Fault::Pause(on.clone()),
        FaultKind::DropRequest => {
            point = Point::Before;
            of_request(RequestFault::DropRequest)
        }
        FaultKind::DropResponse => {
            point = Point::After;
            of_request(RequestFault::DropResponse)
        }
        FaultKind::DelayResponse => {
            point = Point::After;
            of_request(RequestFault::DelayResponse(Span(lasts.0 / 2)))
        }
        FaultKind::AnswerError => {
            if passing_errors(point, api).is_empty() {
                point = Point::Before;
            }
            of_request(RequestFault::AnswerError(*rng.pick(&passing_errors(point, api))))
        }
        _ => of_request(RequestFault::CloseConnection),
    };

    let may_hit_once =
        matches!(kind, FaultKind::DelayResponse | FaultKind::CloseConnection | FaultKind::AnswerError);
    let lasts = if may_hit_once && rng.chance(1, 2) { None } else { Some(lasts) };
    let when = Trigger { client: Some(client), ..Trigger::next(point, api) };
    FaultEntry { when: Some(when), ..FaultEntry::once(at, fault, lasts) }
}

/// Lists the errors that a healthy cluster gives now and then, and that a client must ride out.
fn passing_errors(point: Point, api: ApiKey) -> Vec<ErrorCode> {
    use ErrorCode::*;
    let mut errors = possible_errors(point, api);
    errors.retain(|error| {
        matches!(
            error,
            NotLeaderOrFollower | LeaderNotAvailable | NotEnoughReplicas | NotEnoughReplicasAfterAppend
        ) || matches!(
            error,
            CoordinatorNotAvailable | NotCoordinator | CoordinatorLoadInProgress | RequestTimedOut
        )
    });
    // Drawing these two as well would change the run of every stored seed.
    let spared = [(ApiKey::ListOffsets, RequestTimedOut), (ApiKey::SyncGroup, CoordinatorLoadInProgress)];
    errors.retain(|error| !spared.contains(&(api, *error)));
    errors
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::FaultPlan;
    use crate::aim::DRAWN_APIS;

    #[test]
    fn every_drawn_entry_is_one_that_a_scenario_accepts() {
        let mut rng = Rng::named(1, "test");
        for (kind, _) in KINDS {
            for api in DRAWN_APIS.repeat(4) {
                let times = (Span::from_secs(5), Span::from_secs(2));
                let plan =
                    FaultPlan { entries: vec![entry(kind, ("app-0".to_owned(), api), times, &mut rng)] };

                let read: FaultPlan = toml::from_str(&plan.to_toml()).unwrap();
                assert_eq!(
                    (read.entries[0].fault.kind(), &read.entries[0].when),
                    (kind, &plan.entries[0].when)
                );
            }
        }
    }
}
