//! The facts that the figures of one step share.

use trial_node::{Span, Time};
use trial_service_api::RunView;
use trial_sorted::{Sort, SortedMap};

use super::ledger::{Ack, GroupHistory, Ledger, Log, LogIndex, Record};
use crate::plan::{Plan, Step};

/// A first record that waits longer than this shows that its partition or consumer was still out of service.
const HELD_UP: Span = Span::from_secs(1);

/// One step, looked at after the run.
pub(super) struct Inquest<'a> {
    pub plan: &'a Plan,
    pub index: usize,
    pub step: &'a Step,
    pub ledger: &'a Ledger,
    /// The cluster that the clients ended up in.
    pub target: &'a dyn RunView,
    /// The time at which each record was first committed there.
    pub arrivals: Vec<Option<Time>>,
}

/// A record that was acknowledged or read after the loss.
#[derive(Clone, Copy)]
pub(super) struct Served {
    pub log: LogIndex,
    /// The partition or the consumer that it shows to be back.
    pub unit: u32,
    /// The time from which it was waited for.
    pub due: Time,
    pub at: Time,
}

impl<'a> Inquest<'a> {
    pub fn new(plan: &'a Plan, index: usize, ledger: &'a Ledger, target: &'a dyn RunView) -> Inquest<'a> {
        let step = &plan.steps[index];
        let mut arrivals = vec![None::<Time>; ledger.records.len()];
        for stored in ledger.logs.iter().filter(|log| log.cluster == step.to).flat_map(Log::kept) {
            let arrival = &mut arrivals[stored.record as usize];
            *arrival = Some(arrival.map_or(stored.at, |at| at.min(stored.at)));
        }
        Inquest { plan, index, step, ledger, target, arrivals }
    }

    pub fn lost_at(&self) -> Time {
        self.step.entry.lost_at()
    }

    pub fn target_name(&self) -> &str {
        self.plan.topology.name(self.step.to)
    }

    /// Returns the time of the next step that `concerns` the same clients.
    pub fn until(&self, concerns: impl Fn(&Step) -> bool) -> Time {
        let mut later = self.plan.steps[self.index + 1..].iter();
        later
            .find(|step| step.from == self.step.to && concerns(step))
            .map_or(Time::MAX, |it| it.entry.lost_at())
    }

    /// Returns what one of the step's groups did.
    pub fn history(&self, group: &str) -> GroupHistory {
        let clusters = self.plan.clusters_of_group(group, self.step.from);
        let GroupHistory { moves, hosts } = &self.ledger.groups[group];
        let own = moves.iter().filter(|it| clusters.contains(&self.ledger.log(it.log).cluster));
        GroupHistory { moves: own.copied().collect(), hosts: hosts.clone() }
    }

    /// Lists the acknowledged records with their indexes, in the order in which they were sent.
    pub fn acked(&self) -> impl Iterator<Item = (usize, &'a Record, Ack)> + use<'a> {
        self.ledger.records.iter().enumerate().filter_map(|(index, it)| Some((index, it, it.ack()?)))
    }

    /// Returns the time at which every unit that had work was served again.
    pub fn back_at(served: impl Iterator<Item = Served>) -> Option<Time> {
        let mut firsts = SortedMap::new();
        for event in served {
            firsts.entry(event.unit).or_insert(event);
        }

        let held_up = firsts.values().filter(|it| it.at.since(it.due) > HELD_UP).map(|it| it.at).max();
        firsts.values().map(|it| it.at).min().max(held_up)
    }

    /// Returns the longest pause between the loss and the time at which clients were `back`, given the times at
    /// which the old cluster served them.
    pub fn away(&self, back: Time, served_before: impl Iterator<Item = Time>) -> Span {
        let period = self.lost_at()..back;
        let mut times = Vec::from_iter(served_before.filter(|at| self.step.moves() && period.contains(at)));
        times.extend([period.start, period.end]);
        times.stable_sort();
        times.windows(2).map(|pair| pair[1].since(pair[0])).max().unwrap_or_default()
    }
}
