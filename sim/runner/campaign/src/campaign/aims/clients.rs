//! Aims at the delicate moments of clients and services: their commits, their retries and their restarts.

use trial_faults::{Fault, FaultEntry, Links, Point, RequestFault, Target, Trigger};
use trial_node::Span;
use trial_scenarios::Scenario;
use trial_service_api::Actor;
use trial_wire::{ApiKey, ErrorCode};

use super::{AFTERMATH, Aim, AimedAt, REBOOT, RESTART, VICTIMS_MAX};

/// The longest wait for a commit.
pub(super) const WAIT_MAX: Span = Span::from_secs(600);

/// The parts that move records.
pub(super) struct Clients<'a> {
    pub scenario: &'a Scenario,
    pub actors: Vec<Actor>,
    /// The time from which they may be struck.
    pub from: Span,
}

/// Returns true for an actor that reads a topic or a table.
pub(super) fn reads(actor: &Actor) -> bool {
    actor.commit.is_some() || !actor.writes
}

impl Clients<'_> {
    /// Returns the same clients, to be struck from another time on.
    pub fn starting_at(&self, from: Span) -> Self {
        Clients { from, actors: self.actors.clone(), scenario: self.scenario }
    }

    pub fn at_commits(&self) -> Vec<Option<Aim>> {
        let mut aims = Vec::new();
        for api in [ApiKey::OffsetCommit, ApiKey::EndTxn, ApiKey::Produce] {
            let commits = |actor: &Actor| actor.commit == Some(api);
            let wait = self
                .actors
                .iter()
                .filter(|it| commits(it))
                .map(|it| it.commit_interval)
                .max()
                .unwrap_or_default();
            for (point, word) in [(Point::Before, "before"), (Point::After, "after")] {
                if (point, api) == (Point::Before, ApiKey::Produce) {
                    continue;
                }
                let kills =
                    self.strike(&commits, VICTIMS_MAX, Some((point, api)), &Fault::Kill, Some(RESTART));
                aims.push(Aim::new(
                    format!("a kill {word} {api:?}"),
                    AimedAt::Processes,
                    kills,
                    wait.min(WAIT_MAX),
                ));
            }
        }
        aims
    }

    pub fn at_retries(&self) -> Vec<Option<Aim>> {
        let writes = |actor: &Actor| actor.writes;
        let mishap = |point, what| {
            self.strike(
                &writes,
                VICTIMS_MAX,
                Some((point, ApiKey::Produce)),
                &|on| Fault::Request { on, what },
                None,
            )
        };
        let lost = mishap(Point::After, RequestFault::CloseConnection);

        // On a slow link, later batches are under way when one is refused.
        let slow = |on| Fault::LinkDelay { on: Links::Around(on), add: RESTART, jitter: Span::ZERO };
        let mut overtaken = self.strike(&writes, VICTIMS_MAX, None, &slow, Some(AFTERMATH));
        for refusal in mishap(Point::Before, RequestFault::AnswerError(ErrorCode::NotEnoughReplicas)) {
            let of = |nth| FaultEntry {
                when: refusal.when.clone().map(|when| Trigger { nth, ..when }),
                ..refusal.clone()
            };
            overtaken.extend([1, 5, 9].map(of));
        }
        let is_ordered = self.scenario.promises().iter().any(|terms| terms.ordered);

        vec![
            Aim::new("a lost answer to Produce".to_owned(), AimedAt::Retries, lost, Span::ZERO),
            Aim::new("a refused Produce on a slow link".to_owned(), AimedAt::Retries, overtaken, Span::ZERO)
                .filter(|_| is_ordered),
        ]
    }

    pub fn at_any_time(&self) -> Vec<Option<Aim>> {
        let kills = self.strike(&reads, usize::MAX, None, &Fault::Kill, Some(REBOOT));
        let restarts = self.strike(&reads, usize::MAX, None, &Fault::Restart, Some(REBOOT));
        let only_reads = |actor: &Actor| actor.commit.is_none() && !actor.writes;
        let deaf = self.strike(
            &only_reads,
            VICTIMS_MAX,
            None,
            &|on| Fault::Partition(Links::Into(on)),
            Some(REBOOT),
        );
        let external = self.scenario.external_hosts().into_iter();
        let blips =
            external.map(|host| FaultEntry::once(self.from, Fault::Kill(Target::Host(host)), Some(RESTART)));

        vec![
            Aim::new("lost answers to readers without offsets".to_owned(), AimedAt::Processes, deaf, REBOOT),
            Aim::new("a kill of all readers".to_owned(), AimedAt::Processes, kills, REBOOT),
            Aim::new("a restart of all readers".to_owned(), AimedAt::Processes, restarts, REBOOT),
            Aim::new(
                "a short restart of each database".to_owned(),
                AimedAt::Processes,
                blips.collect(),
                Span::ZERO,
            ),
        ]
    }

    /// Writes a fault for the first hosts of each chosen actor, once all that runs there has started properly.
    pub fn strike(
        &self,
        is_chosen: &dyn Fn(&Actor) -> bool,
        hosts_max: usize,
        request: Option<(Point, ApiKey)>,
        fault: &dyn Fn(Target) -> Fault,
        lasts: Option<Span>,
    ) -> Vec<FaultEntry> {
        let hosts =
            self.actors.iter().filter(|it| is_chosen(it)).flat_map(|it| it.hosts.iter().take(hosts_max));
        let entry = |host: &String| {
            let ready =
                self.actors.iter().filter(|it| it.hosts.contains(host)).map(|it| self.scenario.ready_at(it));
            let when = request
                .map(|(point, api)| Trigger { client: Some(host.clone()), ..Trigger::next(point, api) });
            let on = if when.is_some() { Target::Sender } else { Target::Host(host.clone()) };
            FaultEntry { when, ..FaultEntry::once(ready.fold(self.from, Span::max), fault(on), lasts) }
        };
        trial_sorted::SortedSet::from_iter(hosts).into_iter().map(entry).collect()
    }
}
