//! Judges the mirrors into one cluster by the logs of their sources and of that cluster.

mod figures;
mod flow;
mod ledger;
mod promise;
pub(crate) mod properties;
#[cfg(test)]
mod tests;
mod verdict;

use std::any::Any;
use std::sync::Arc;

use trial_connect_worker::{Worker, WorkersWatch};
use trial_node::view::BrokerView;
use trial_node::{Disk, DiskError, Offset, Pending, Span, Symptom, Time, TopicPartition};
use trial_run_record::ReservationKind::{KnownDifference, NotJudged};
use trial_run_record::promise::Stage;
use trial_run_record::{Account, Reservation, ServiceRecord, Subject};
use trial_service_api::{
    Findings, Loss, OriginalEvent, PassedOver, RunView, RunningProcess, Service, ServiceNode,
    ServiceViolation, WatchedStep, Watcher,
};
use trial_sorted::SortedMap;
use trial_text::format::counted;

use self::flow::FlowWatch;
use crate::connectors::CopyTask;
use crate::service::ExpectedMirror;
use crate::{Flow, MirrorDeployment, MirrorRecords, Mirrors, Side};

/// A real task that has written no duplicate for this long has stopped repeating.
const REPEAT_GAP_MAX: Span = Span::from_secs(5);

#[derive(Clone)]
pub(crate) struct MirrorWatcher {
    deployment: Arc<MirrorDeployment>,
    flows: Vec<(FlowWatch, WorkersWatch)>,
    accounts: Vec<Account>,
}

impl MirrorWatcher {
    pub fn new(deployment: Arc<MirrorDeployment>) -> MirrorWatcher {
        let watches = |flow: &Arc<Flow>| {
            (
                FlowWatch::new(Arc::clone(flow)),
                WorkersWatch::new(flow.hosts.clone(), &flow.workers, &flow.connectors()),
            )
        };
        MirrorWatcher {
            flows: deployment.flows().iter().map(watches).collect(),
            deployment,
            accounts: Vec::new(),
        }
    }

    fn expected_of(&self, flow: &Flow) -> impl Iterator<Item = &ExpectedMirror> {
        self.deployment.expected.iter().filter(|it| it.fits(&flow.from, &flow.to))
    }

    /// Returns true if a bound says how many records the flow may leave behind.
    fn may_lag(&self, flow: &Flow) -> bool {
        self.expected_of(flow).any(|it| it.lag_records_max.is_some())
    }

    /// Reports the records that wait for workers which are all out of service, although both clusters live.
    fn abandoned(&self, watch: &FlowWatch, run: &dyn RunView) -> Option<Pending> {
        let flow = &watch.flow;
        let ends = reachable_source(flow, run)?.log_ends();
        run.absence(&flow.hosts).filter(|_| !self.may_lag(flow))?;

        let existing = watch.pairs.iter().filter(|pair| ends.contains_key(&pair.source));
        let waiting = existing.map(|pair| pair.ledger.waiting().count() as u64).sum();
        let summary = format!("{flow} has not copied {}", counted(waiting, "record"));
        (waiting > 0).then(|| Pending::new(Symptom::ServiceBehind, summary))
    }

    fn reservations(&self, watch: &FlowWatch, waiting: u64, run: &dyn RunView) -> Vec<Reservation> {
        let flow = &watch.flow;
        let mut list = Vec::new();
        if flow.changes_records {
            list.push(
                NotJudged
                    .because(format!("{flow} was not judged: its transforms or converters change records")),
            );
        } else if watch.pairs.is_empty() && flow.settings.is_enabled && !run.has_outside_clients() {
            list.push(
                NotJudged
                    .because(format!("{flow} had no topic to copy; see its `topics` and `topics.exclude`")),
            );
        } else if watch.must_copy()
            && self.expected_of(flow).next().is_some()
            && watch.pairs.iter().all(|pair| pair.ledger.originals.is_empty())
        {
            list.push(
                NotJudged.because(format!("{flow} had no record to copy, so its bounds counted nothing")),
            );
        }

        // The verdict itself names a cluster that has stopped.
        let is_cut_off =
            run.cluster(&flow.from).is_some_and(|source| source.is_lost() && !source.is_stopped());
        if is_cut_off && waiting > 0 && !self.may_lag(flow) {
            let records = counted(waiting, "record");
            list.push(
                NotJudged.because(format!(
                    "{flow} stayed cut off from {records}; bound them with lag_records_max"
                )),
            );
        }

        let defaults = flow.kinder_defaults().join(", ");
        if !defaults.is_empty() && self.expected_of(flow).next().is_some() {
            list.push(KnownDifference.because(format!(
                "{flow} relies on defaults that are kinder than MirrorMaker's; set them: {defaults}"
            )));
        }
        list
    }
}

/// The unfinished work of a flow.
#[derive(Default)]
struct WorkLeft {
    pending: Vec<Pending>,
    /// True if it waits for an open transaction of the source, which reports that itself, with the cause.
    is_held_back: bool,
}

fn reachable_source<'a>(flow: &Flow, run: &'a dyn RunView) -> Option<Box<dyn RunView + 'a>> {
    run.cluster(&flow.from).filter(|source| !source.is_lost() && !run.is_lost())
}

/// Finds what a flow still has to do. Returns `None` if it cannot go on, since a cluster or all workers are gone for good.
fn work_left((watch, workers): &(FlowWatch, WorkersWatch), run: &dyn RunView) -> Option<WorkLeft> {
    let flow = &watch.flow;
    let source = reachable_source(flow, run)?;
    let is_healthy = |process: &RunningProcess<'_>| {
        !process.is_struck && flow.hosts.iter().any(|host| host == process.host)
    };
    let healthy = Vec::from_iter(run.processes().into_iter().filter(is_healthy));
    if run.absence(&flow.hosts).is_some() || !workers.failures(run).is_empty() {
        return None;
    }

    let of_workers = workers.pending(run);
    if !of_workers.is_empty() {
        return Some(WorkLeft { pending: of_workers, ..WorkLeft::default() });
    }

    let tasks =
        healthy.iter().filter_map(|process| process.node.downcast::<Worker>()).flat_map(Worker::tasks);
    let copying = tasks.filter_map(|task| (task.source()? as &dyn Any).downcast_ref::<CopyTask>());
    let positions: SortedMap<&TopicPartition, Option<Offset>> =
        copying.flat_map(CopyTask::positions).collect();
    let ends = source.log_ends();

    let mut is_held_back = false;
    let behind = watch.pairs.iter().filter_map(|pair| {
        let (partition, position) = (&pair.source, positions.get(&pair.source));
        // The topic is deleted, or else its own cluster reports that it has no leader.
        let end = ends.get(partition)?;
        let unstable = end.last_stable_offset..end.high_watermark;
        // A real task does not tell its positions.
        let has_read_the_rest = match position {
            Some(at) => at.is_some_and(|at| unstable.contains(&at)),
            None => workers.are_real() && !unstable.is_empty(),
        };
        let has_copied_the_rest = pair.ledger.waiting().next().is_none_or(|it| it.offset >= unstable.start);
        if flow.reads_committed && has_read_the_rest && has_copied_the_rest {
            is_held_back = true;
            return None;
        }

        let waiting = pair.ledger.waiting().count() as u64;
        // A task that has started over is copying again what has been copied once.
        let is_repeating = match position {
            Some(at) => *at < Some(end.high_watermark),
            None => {
                workers.are_real()
                    && pair.ledger.last_duplicate_at.is_some_and(|at| run.now().since(at) < REPEAT_GAP_MAX)
            }
        };

        let pending =
            |what: String| Pending::new(Symptom::ServiceBehind, format!("{flow} {what} of {partition}"));
        match (waiting, position.is_some() || workers.are_real()) {
            (0, _) => is_repeating.then(|| pending("has not read to the end".to_owned())),
            (_, true) => Some(pending(format!("has not copied {}", counted(waiting, "record")))),
            (_, false) => {
                Some(pending("does not know".to_owned()).because("see refresh.topics.interval.seconds"))
            }
        }
    });
    let pending = behind.collect();
    Some(WorkLeft { pending, is_held_back })
}

fn is_done(flow: &(FlowWatch, WorkersWatch), run: &dyn RunView) -> bool {
    work_left(flow, run).is_some_and(|left| left.pending.is_empty() && !left.is_held_back)
}

impl Watcher for MirrorWatcher {
    fn follows_all_clusters(&self) -> bool {
        !self.flows.is_empty()
    }

    fn node_stepped(&mut self, at: Time, node: &ServiceNode) {
        for (_, workers) in &mut self.flows {
            workers.node_stepped(at, node);
        }
    }

    fn original_acted(&mut self, at: Time, host: &str, event: OriginalEvent<'_>) {
        for (_, workers) in &mut self.flows {
            workers.original_acted(at, host, event);
        }
    }

    fn broker_stepped(
        &mut self,
        step: &WatchedStep<'_>,
        broker: &dyn BrokerView,
        disk: &mut dyn Disk,
    ) -> Result<(), DiskError> {
        for (watch, workers) in &mut self.flows {
            let side = match step.other_cluster {
                None => Side::Target,
                Some(cluster) if watch.flow.from == cluster => Side::Source,
                Some(_) => continue,
            };
            watch.broker_stepped(step.at, side, broker, disk);
            if side == Side::Target {
                workers.broker_stepped(step.at, broker, disk);
            }
        }
        Ok(())
    }

    fn sample(&mut self, run: &dyn RunView) {
        for (watch, workers) in &mut self.flows {
            workers.sample(run);
            // The records that a stopped cluster takes with it do not wait for anything.
            if !run.is_lost() && run.cluster(&watch.flow.from).is_some_and(|source| !source.is_stopped()) {
                watch.sample(run.now());
            }
        }
    }

    fn pending(&self, run: &dyn RunView) -> Vec<Pending> {
        let under_way =
            self.flows.iter().filter_map(|flow| work_left(flow, run)).flat_map(|left| left.pending);
        under_way.chain(self.flows.iter().filter_map(|(watch, _)| self.abandoned(watch, run))).collect()
    }

    fn violations(&mut self, run: &dyn RunView, _: bool) -> Vec<ServiceViolation> {
        let mut violations = Vec::new();
        for flow @ (watch, workers) in &self.flows {
            for verdict in watch.verdicts(run.now(), is_done(flow, run)) {
                violations.push(verdict.violation());
                self.accounts.push(verdict.account(watch));
            }
            for failure in workers.failures(run) {
                violations.push(failure.violation);
                self.accounts.push(failure.account);
            }
        }
        violations
    }

    fn stages(&self, run: &dyn RunView) -> Vec<Stage> {
        self.flows.iter().flat_map(|flow @ (watch, _)| watch.stages(is_done(flow, run), run)).collect()
    }

    fn passed_over(&self, _run: &dyn RunView) -> Vec<PassedOver> {
        self.flows.iter().flat_map(|(watch, _)| watch.passed_over()).collect()
    }

    fn findings(&mut self, run: &dyn RunView) -> Findings {
        let mut findings = Findings {
            accounts: self.accounts.clone(),
            has_written: !self.flows.is_empty(),
            ..Findings::default()
        };
        let mut records = Vec::new();
        for flow @ (watch, _) in &self.flows {
            let record = watch.record(is_done(flow, run));
            let expected = self.expected_of(&watch.flow);
            let changes_records = watch.flow.changes_records;
            findings.expectations.extend(expected.flat_map(|it| it.judge(&record, changes_records)));
            let count = record.topics.iter().map(|topic| watch.left_behind(topic, run)).sum();
            if count > 0 && !self.may_lag(&watch.flow) {
                findings.losses.push(Loss {
                    part: Some(watch.flow.to_string()),
                    count,
                    subject: Subject::default(),
                });
            }
            findings.mishandled.extend(watch.duplicates(record.total.duplicates));
            findings.reservations.extend(watch.remarks(run.cluster(&record.from).as_deref()));
            findings.reservations.extend(self.reservations(watch, record.total.waiting, run));
            let sentence = |name| {
                format!(
                    "{} got a kinder {name} than MirrorMaker's default, which can keep it from copying",
                    watch.flow
                )
            };
            findings.kinder_defaults.extend(watch.flow.kinder_defaults().into_iter().map(sentence));
            records.push(record);
        }

        let record = (!records.is_empty())
            .then(|| ServiceRecord::new(Mirrors::MANIFEST.plural, MirrorRecords(records)));
        Findings { record, ..findings }
    }
}
