//! Follows the clients and logs of all clusters, and works out what each step cost.
//!
//! If the first record of a partition or of a moved consumer waits more than a second, the time away lasts
//! until that record is through. Records that fall due while no producer runs count nowhere. A figure that
//! the run cannot show misses any bound on it.
//!
//! A record that is read again counts as a read, and so ends a group's time away.

mod groups;
mod inquest;
mod ledger;
mod properties;
mod topics;

use std::sync::Arc;

use trial_node::view::BrokerView;
use trial_node::{Disk, DiskError, Effect, Property, Span, Time};
use trial_run_record::ReservationKind::{AfterDamage, NotJudged, StatedLimit};
use trial_run_record::promise::{HarmKind, Stage};
use trial_run_record::{
    Account, ClientPeriod, Expectation, Mishandled, Placement, ServiceRecord, Subject, SuspectSetting,
};
use trial_service_api::{CauseScope, Findings, RunView, Service, ServiceViolation, WatchedStep, Watcher};
use trial_sorted::{SortedMap, SortedSet};
use trial_text::format::listed;
use trial_workloads::ClientNode;

use self::inquest::Inquest;
use self::ledger::Ledger;
use self::properties::Finding;
pub(crate) use self::properties::{ORDER, PROPERTIES, SKIP};
use crate::Failovers;
use crate::record::{FailoverRecord, StepCost};
use crate::service::FailoverDeployment;
use crate::table::Offsets;

/// The longest time between two calls of [`Watcher::sample`].
const SAMPLE_INTERVAL: Span = Span::from_secs(1);

#[derive(Clone)]
pub(crate) struct FailoverWatcher {
    deployment: Arc<FailoverDeployment>,
    ledger: Ledger,
    /// The topics whose logs it reads, for each cluster.
    followed: Vec<SortedSet<String>>,
    /// True if a group had offsets in its new cluster just before a step, by step and group.
    had_offsets: SortedMap<(usize, String), bool>,
    /// The results at the time of the checks.
    results: Option<(FailoverRecord, Vec<Account>)>,
}

impl FailoverWatcher {
    pub fn new(deployment: Arc<FailoverDeployment>) -> FailoverWatcher {
        let plan = &deployment.plan;
        let mut followed = vec![SortedSet::new(); plan.topology.clusters.len()];
        for step in &plan.steps {
            for topic in step.topics() {
                followed[step.from].insert(topic.to_owned());
                followed[step.to].extend(plan.topology.counterparts(step.from, topic, step.to));
                followed[step.to].extend(plan.topology.destinations(step.from, topic, step.to));
            }
        }

        FailoverWatcher {
            ledger: Ledger::new(plan.steps.iter().flat_map(|step| step.groups.keys().cloned())),
            followed,
            had_offsets: SortedMap::new(),
            results: None,
            deployment,
        }
    }

    /// The watcher itself belongs to the first cluster.
    fn cluster_of(&self, step: &WatchedStep<'_>) -> usize {
        step.other_cluster.and_then(|name| self.deployment.plan.topology.find(name)).unwrap_or(0)
    }

    /// Calls `look` with the view of a cluster.
    fn in_cluster<T>(&self, run: &dyn RunView, cluster: usize, look: impl FnOnce(&dyn RunView) -> T) -> T {
        let other = run.cluster(&self.deployment.plan.topology.clusters[cluster]);
        look(other.as_deref().unwrap_or(run))
    }

    /// Returns true if a step's target has lost committed records. Its own checkers report that with the cause, and
    /// its offsets then say nothing about the move.
    fn is_onto_damaged_logs(&self, step: usize) -> bool {
        let step = &self.deployment.plan.steps[step];
        step.moves() && self.ledger.logs.iter().any(|log| log.cluster == step.to && log.has_lost_records)
    }

    fn suspected(&self, step: usize, property: Property) -> Vec<SuspectSetting> {
        let suspects =
            self.deployment.suspects_of(step).into_iter().filter(|it| it.properties.contains(&property));
        suspects.map(|it| SuspectSetting { setting: it.setting, effect: it.effect }).collect()
    }

    /// Lists the lost and skipped records behind the bounds that were missed.
    fn dropped_beyond_bounds(
        &self,
        record: &FailoverRecord,
        expectations: &[Expectation],
    ) -> Vec<Mishandled> {
        let mut dropped = Vec::new();
        for (index, cost) in record.0.iter().enumerate() {
            dropped.extend(cost.lost_records(index + 1));
            let skipped = cost.skipped_records(index + 1);
            dropped
                .extend(skipped.map(|entry| Mishandled { settings: self.suspected(index, SKIP), ..entry }));
        }

        dropped.retain(|entry| {
            let mut missed = expectations.iter().filter(|it| !it.met);
            missed
                .any(|it| matches!(&it.subject, Subject::Service { parts, .. } if parts.contains(&entry.by)))
        });
        dropped
    }

    /// Lists the hosts of a step's mirror, whose faults between the loss and a violation may have made it lag.
    fn mirror_hosts(&self, step: usize, until: Time) -> Vec<ClientPeriod> {
        let plan = &self.deployment.plan;
        let step = &plan.steps[step];
        let hosts = plan.topology.mirror(step.from, step.to).into_iter().flat_map(|flow| &flow.hosts);
        hosts
            .map(|host| ClientPeriod { host: host.clone(), from_ns: step.entry.at.0, to_ns: until.0 })
            .collect()
    }

    /// Returns the figures, and the violations with the indexes of their steps.
    fn judge(&self, run: &dyn RunView) -> (FailoverRecord, Vec<(usize, Finding)>) {
        let plan = &self.deployment.plan;
        let mut record = FailoverRecord(Vec::new());
        let mut found = Vec::new();
        for (index, step) in plan.steps.iter().enumerate() {
            let (cost, findings) = self.in_cluster(run, step.to, |target| {
                self.judge_step(&Inquest::new(plan, index, &self.ledger, target))
            });
            record.0.push(cost);
            found.extend(findings.into_iter().map(|finding| (index, finding)));
        }
        (record, found)
    }

    fn judge_step(&self, inquest: &Inquest<'_>) -> (StepCost, Vec<Finding>) {
        let Inquest { plan, index, step, .. } = *inquest;
        let topics = Vec::from_iter(step.topics().into_iter().filter_map(|topic| inquest.topic(topic)));
        let mut findings = Vec::from_iter(topics.iter().filter_map(|topic| inquest.disorder(topic)));

        let mut groups = Vec::new();
        for (name, group) in &step.groups {
            let mut outcome = inquest.group(name, group);
            outcome.cost.had_offsets = self.had_offsets.get(&(index, name.clone())).copied();
            let mut expected = self.deployment.expected.iter();
            if !expected
                .any(|it| it.skipped_max.is_some() && it.covers_step(index + 1) && it.covers_group(name))
            {
                findings.extend(inquest.skip(&outcome));
            }
            groups.push(outcome.cost);
        }

        let cost = StepCost {
            at_ns: step.entry.at.0,
            notice_ns: step.entry.notice.0,
            from: plan.topology.name(step.from).to_owned(),
            to: step.moves().then(|| inquest.target_name().to_owned()),
            planned: step.entry.planned,
            topics: topics.into_iter().map(|topic| topic.cost).collect(),
            groups,
        };
        (cost, findings)
    }
}

impl Watcher for FailoverWatcher {
    fn follows_all_clusters(&self) -> bool {
        true
    }

    fn broker_stepped(
        &mut self,
        step: &WatchedStep<'_>,
        broker: &dyn BrokerView,
        disk: &mut dyn Disk,
    ) -> Result<(), DiskError> {
        if !broker.changed_replicas().is_empty() {
            let cluster = self.cluster_of(step);
            let followed = &self.followed[cluster];
            self.ledger.read_logs((cluster, step.at), broker, disk, |topic| followed.contains(topic));
        }
        Ok(())
    }

    fn client_stepped(&mut self, step: &WatchedStep<'_>, _: Option<&ClientNode>) {
        for effect in step.effects {
            if let Effect::History(event) = effect {
                self.ledger.client_event(self.cluster_of(step), step.at, step.host, event);
            }
        }
    }

    fn sample(&mut self, run: &dyn RunView) {
        let now = run.now();
        for (index, step) in self.deployment.plan.steps.iter().enumerate() {
            let acts_at = step.entry.acts_at();
            let relies_on_them = step.entry.offsets == Offsets::Synced && !step.entry.catches_up();
            if !step.moves() || !relies_on_them || now >= acts_at || now + SAMPLE_INTERVAL < acts_at {
                continue;
            }
            let committed = self.in_cluster(run, step.to, |target| target.committed_offsets());
            for name in step.groups.keys() {
                self.had_offsets
                    .insert((index, name.clone()), committed.keys().any(|(group, _)| group == name));
            }
        }
    }

    fn violations(&mut self, run: &dyn RunView, _: bool) -> Vec<ServiceViolation> {
        let (record, found) = self.judge(run);
        let mut accounts = Vec::new();
        let mut violations = Vec::new();

        for (step, Finding { property, at, evidence, story }) in found {
            if self.is_onto_damaged_logs(step) {
                continue;
            }

            let settings = self.suspected(step, property);
            let causes = if settings.is_empty() { CauseScope::Service } else { CauseScope::Nowhere };

            violations.push(ServiceViolation { property, at, evidence, causes });
            let hindered = self.mirror_hosts(step, at);
            let property = property.name().to_owned();
            accounts.push(Account {
                property,
                expectation: None,
                at_ns: at.0,
                steps: story,
                settings,
                hindered,
            });
        }
        self.results = Some((record, accounts));
        violations
    }

    fn stages(&self, run: &dyn RunView) -> Vec<Stage> {
        let (record, found) = self.judge(run);
        let stage = |(index, cost): (usize, &StepCost)| {
            let of_producers = cost.topics.iter().filter_map(|it| it.producers_away_ns.as_ref());
            let away = of_producers.chain(cost.groups.iter().map(|it| &it.consumers_away_ns));
            let mut counts =
                cost.topics.iter().map(|it| &it.lost).chain(cost.groups.iter().map(|it| &it.skipped));
            let mut stage = Stage {
                name: format!("the failover from {}", cost.from),
                delivered: cost.topics.iter().map(|it| it.acked).sum(),
                waits: away
                    .map(|it| (cost.at_ns, it.value().map_or(run.now().0, |ns| cost.at_ns + ns)))
                    .collect(),
                unjudged: counts
                    .any(|it| it.value().is_none())
                    .then_some("its lost or skipped records could not be counted"),
                ..Stage::default()
            };

            let disorders =
                found.iter().filter(|(step, it)| *step == index && it.property == ORDER).count() as u64;
            stage.harmed(
                HarmKind::Lost,
                cost.lost_records(index + 1).map(|it| it.count).sum(),
                "left {} behind",
            );
            stage.violated(
                SKIP,
                HarmKind::Lost,
                cost.skipped_records(index + 1).map(|it| it.count).sum(),
                "made groups skip {}",
            );
            stage.violated(ORDER, HarmKind::OutOfOrder, disorders, "put at least {} out of order");
            stage
        };
        record.0.iter().enumerate().map(stage).collect()
    }

    fn findings(&mut self, run: &dyn RunView) -> Findings {
        let (record, accounts) = self.results.take().unwrap_or_else(|| (self.judge(run).0, Vec::new()));
        let steps = self.deployment.plan.steps.iter().filter(|step| !step.left_behind.is_empty());
        let remarks = steps.map(|step| {
            let hosts = listed(&step.left_behind, 3);
            let what = format!(
                "a failover moves only produce workloads and consume workloads with a group, so not {hosts}"
            );
            // Nothing judges the clients that have lost their cluster.
            (what, self.in_cluster(run, step.from, |source| source.is_stopped()))
        });

        let plan = &self.deployment.plan;
        let unjudged = (0..plan.steps.len()).filter(|step| self.is_onto_damaged_logs(*step)).map(|step| {
            let target = plan.topology.name(plan.steps[step].to);
            format!("skips and order after the move to {target} were counted but not judged, because {target} lost committed records")
        });

        let limits = SortedSet::from_iter(remarks)
            .into_iter()
            .map(|(what, is_gone)| if is_gone { NotJudged } else { StatedLimit }.because(what));
        let unjudged = SortedSet::from_iter(unjudged).into_iter().map(|it| AfterDamage.because(it));

        let expectations = Vec::from_iter(self.deployment.expected.iter().flat_map(|it| record.judge(it)));
        Findings {
            mishandled: self.dropped_beyond_bounds(&record, &expectations),
            expectations,
            losses: record.unbounded_losses(&self.deployment.expected),
            reservations: limits.chain(unjudged).collect(),
            accounts,
            record: Some(
                ServiceRecord::new(Failovers::MANIFEST.plural, record).with_placement(Placement::Lead),
            ),
            ..Findings::default()
        }
    }
}
