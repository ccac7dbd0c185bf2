//! Points out what the end of a run cut short, and what else a reader may want to know.

use trial_node::{Span, Time};
use trial_run_record::{ProducerIds, Reservation, ReservationKind, Restarts, RunRecord, ViolationRecord};
use trial_sorted::SortedSet;
use trial_text::format::listed;
use trial_text::quantity::format_span;

use crate::view::ClusterView;

impl ClusterView<'_> {
    /// Lists what happened in a finished run, beyond its counts and violations.
    pub(crate) fn observations(&self, record: &RunRecord) -> Vec<Reservation> {
        let mut remarks = Vec::from_iter(self.watch.contracts.as_ref().and_then(|it| it.seen_in_words()));
        let is_behind = |v: &ViolationRecord| v.cause.is_none() && v.is_about_recovery();
        if record.violations.iter().any(is_behind) {
            remarks.extend(self.slow_consumers());
        }

        remarks.extend(record.restarts.iter().map(Restarts::in_words));
        remarks.extend(record.poison_records.iter().map(|it| it.in_words()));
        if !record.full_disks.is_empty() {
            remarks.push(format!("the files of {} reached machine.disk_size", listed(&record.full_disks, 3)));
        }
        let most_producer_ids = record.producer_ids.iter().rev().max_by_key(|ids| ids.peak);
        remarks.extend(most_producer_ids.map(ProducerIds::in_words));

        remarks.into_iter().map(|what| ReservationKind::Observation.because(what)).collect()
    }

    /// Lists the admin steps whose outcome is unknown. Random faults may hold one up, as they may make one fail.
    pub(crate) fn unfinished_admin_steps(&self) -> Vec<Reservation> {
        let kind = if self.watch.scenario.nemesis.is_some() {
            ReservationKind::Observation
        } else {
            ReservationKind::NotJudged
        };

        let mut unfinished = SortedSet::new();
        for client in self.hosts().filter_map(|(host, _)| self.run.world.node(host)?.client()) {
            unfinished.extend(client.view().unfinished_calls);
        }

        let steps = self.watch.scenario.admin_steps().map(|step| Time::ZERO + step.at);
        let remark = |at: Time| {
            let at = at.in_words();
            kind.because(format!(
                "the [[admin]] step at {at} had not finished when the run ended; raise `duration` or lower \
                 its `timeout` to see the outcome"
            ))
        };
        steps.filter(|at| *at <= self.run.world.now() && unfinished.remove(at)).map(remark).collect()
    }

    /// Names the workloads that could need longer than `settle` for the run's records.
    fn slow_consumers(&self) -> Vec<String> {
        let settle = self.watch.scenario.settle();
        let slow = self.watch.scenario.enabled_workloads().filter_map(|workload| {
            let each = workload.processing_time().at(Time::MAX);
            let topic = *workload.topics().first()?;
            let is_slow = each.0.saturating_mul(self.watch.load.sent) > settle.0;

            (is_slow && workload.lifetime().stop.is_none()).then(|| {
                format!(
                    "with processing_time = {}, each {} client reads {topic} at no more than {}, so it may just \
                     be too slow to catch up within settle = {}; raise `settle` or lower `processing_time`",
                    format_span(each), workload.name(), rate(each), format_span(settle))
            })
        });
        slow.collect()
    }
}

/// Describes the rate of one record per `each`, rounded up to thousandths.
fn rate(each: Span) -> String {
    let thousandths = Span::from_secs(1_000).0.div_ceil(each.0);
    format!("{} records/s", thousandths as f64 / 1_000.0)
}
