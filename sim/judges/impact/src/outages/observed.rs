//! Compares the run's committed metadata with the scenario's `[[observed]]` entries.
//!
//! It is a difference if a change never came, came at another time, or gave another leader or ISR. So is a fencing or
//! an election that only the run had, up to 3 s after the last entry. That applies to the partitions that have a
//! `leader` entry, and to all brokers and the quorum if any broker has an entry.
//!
//! Chance is not a difference:
//!
//! - Times may differ by 3 s plus `broker.heartbeat.interval.ms`, so by 5 s. For an ISR it is 3 s plus half of
//!   `replica.lag.time.max.ms`, so 18 s.
//! - A leader, ISR or controller that only one side had, for less than 3 s, is left out.
//! - Any controller may win an election. But a fault that hits the active controller on only one side is a difference;
//!   `--seeds 10` shows which seeds agree.
//!
//! The runs of proofs, campaigns and shrinking are not compared.

use trial_faults::parse_partition;
use trial_node::{NodeId, Span, Time};
use trial_run_record::{
    Agreement, ComparedChange, MetadataChange, ReservationKind, RunRecord, TimedChange, Timeline,
};
use trial_scenarios::Scenario;
use trial_sorted::{Sort, SortedMap};
use trial_world::HostId;

use super::Impact;
use super::partitions::State;
use super::period::Period;
use crate::pairing::Pairing;

/// The time that an election in the quorum and the controller's check of sessions can add by chance.
const SLACK: Span = Span::from_secs(3);

/// A part of the metadata with a history of its own.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
enum Subject {
    Quorum,
    Broker(String),
    Leader(String),
    Isr(String),
}

impl Subject {
    fn of(change: &MetadataChange) -> Subject {
        match change.clone() {
            MetadataChange::Controller(_) => Subject::Quorum,
            MetadataChange::Fenced(broker) | MetadataChange::Unfenced(broker) => Subject::Broker(broker),
            MetadataChange::Leader { partition, .. } => Subject::Leader(partition),
            MetadataChange::Isr { partition, .. } => Subject::Isr(partition),
        }
    }
}

impl Impact {
    /// Notes which brokers the newest metadata has as fenced. A controller's trace would not do, because a deposed
    /// one fences brokers in records that are never committed.
    pub fn note_fenced(&mut self, at: Time, is_fenced: &dyn Fn(NodeId) -> bool) {
        for (node, host) in &self.servers.0 {
            let host = &mut self.hosts[host.0 as usize];
            let is_fenced = is_fenced(*node);
            if is_fenced != host.fencings.last().is_some_and(|(_, was_fenced)| *was_fenced) {
                // A broker is fenced from the beginning, and not by its first registration.
                let is_new = is_fenced && host.unfenced.is_empty() && host.fencings.is_empty();
                host.fencings.push((if is_new { Time::ZERO } else { at }, is_fenced));
            }
        }
    }

    /// Adds the comparison to a record that has its timeline, with a reservation if the run differs.
    pub fn compare_with_observed(&self, scenario: &Scenario, record: &mut RunRecord) {
        let observed = scenario.observed_changes();
        let Some(last_ns) = observed.last().map(|it| it.at_ns) else { return };
        if scenario.nemesis.is_some() || record.guest.is_some() {
            return;
        }

        let heartbeat = Span::from_millis(scenario.limit("broker.heartbeat.interval.ms"));
        let isr_check = Span::from_millis(scenario.limit("replica.lag.time.max.ms").min(u32::MAX.into()) / 2);
        for (subject, observed) in by_subject(scenario, observed) {
            let phase = if matches!(subject, Subject::Isr(_)) { isr_check.max(heartbeat) } else { heartbeat };
            let pairing = Pairing {
                tolerance_ns: (phase + SLACK).0,
                brief_ns: if matches!(subject, Subject::Broker(_)) { 0 } else { SLACK.0 },
                covered_ns: self.load_begins.0..last_ns.saturating_add(SLACK.0),
                end_ns: record.simulated_ns,
            };
            record.observed.extend(pairing.compare(observed, self.history(&subject, &record.timeline)));
        }
        record.observed.stable_sort_by_key(|it| it.either().map(|change| change.at_ns));

        // A change that came too early explains the differences between its two times.
        let differences = record.observed.iter().filter(|it| !it.is_alike());
        let first =
            differences.min_by_key(|it| it.cluster.iter().chain(&it.run).map(|side| side.at_ns).min());
        if let Some(mut what) = first.and_then(ComparedChange::difference) {
            if self.voters.len() > 1 && record.observed.iter().any(is_lone_election) {
                what += "; the seed decides which node leads the quorum, so try --seeds 10";
            }
            record.reservations.push(ReservationKind::UnlikeObserved.because(what));
        }
    }

    fn history(&self, subject: &Subject, timeline: &Timeline) -> Vec<TimedChange> {
        let name = |host: &HostId| self.hosts[host.0 as usize].name.clone();
        match subject {
            Subject::Quorum => elections(timeline),
            Subject::Broker(broker) => {
                let fencings =
                    self.hosts.iter().filter(|host| host.name == *broker).flat_map(|host| &host.fencings);
                Vec::from_iter(fencings.map(|&(at, is_fenced)| {
                    let change = if is_fenced { MetadataChange::Fenced } else { MetadataChange::Unfenced };
                    TimedChange { at_ns: at.0, change: change(broker.clone()) }
                }))
            }
            Subject::Leader(partition) => {
                self.partition_history(partition, &|state| MetadataChange::Leader {
                    partition: partition.clone(),
                    broker: state.leader.as_ref().map(name),
                })
            }
            Subject::Isr(partition) => self.partition_history(partition, &|state| {
                let mut brokers = Vec::from_iter(state.isr.iter().map(name));
                brokers.stable_sort();
                MetadataChange::Isr { partition: partition.clone(), brokers }
            }),
        }
    }

    fn partition_history(&self, name: &str, change: &dyn Fn(&State) -> MetadataChange) -> Vec<TimedChange> {
        let partition = parse_partition(name).ok().and_then(|tp| self.partitions.get(&tp));
        let states = partition.into_iter().flat_map(|it| it.states(Period::new(Time::ZERO, Time::MAX)));
        states.map(|(period, state)| TimedChange { at_ns: period.from.0, change: change(state) }).collect()
    }
}

/// Evidence that tells of one fencing would tell of all, and of elections in the quorum. It may leave out partitions.
fn by_subject(scenario: &Scenario, observed: Vec<TimedChange>) -> SortedMap<Subject, Vec<TimedChange>> {
    let mut subjects = SortedMap::<_, Vec<_>>::new();
    for timed in observed {
        subjects.entry(Subject::of(&timed.change)).or_default().push(timed);
    }
    if subjects.keys().any(|subject| matches!(subject, Subject::Broker(_))) {
        let brokers = trial_scenarios::plan::broker_names(scenario).into_iter().map(Subject::Broker);
        for subject in brokers.chain([Subject::Quorum]) {
            subjects.entry(subject).or_default();
        }
    }
    subjects
}

fn elections(timeline: &Timeline) -> Vec<TimedChange> {
    let mut elections = Vec::new();
    for lane in &timeline.lanes {
        for &(at_ns, _) in &lane.controller {
            elections.push(TimedChange { at_ns, change: MetadataChange::Controller(lane.host.clone()) });
        }
    }
    elections.stable_sort();
    elections
}

/// Returns true if only one side changed its controller at that time.
fn is_lone_election(compared: &ComparedChange) -> bool {
    !matches!(compared.agreement, Agreement::Alike | Agreement::AfterEnd)
        && compared.either().is_some_and(|it| matches!(it.change, MetadataChange::Controller(_)))
}
