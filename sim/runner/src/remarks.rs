//! Points out what the end of a run cut short.

use trial_node::{Span, Time};
use trial_run_record::ViolationRecord;
use trial_sorted::SortedSet;
use trial_text::quantity::format_span;

use crate::view::ClusterView;

impl ClusterView<'_> {
    /// Returns the remarks on a finished run, one sentence each.
    pub(crate) fn remarks(&self, violations: &[ViolationRecord], of_services: Vec<String>) -> Vec<String> {
        let mut remarks = self.unfinished_admin_steps();
        remarks.extend(of_services);
        remarks.extend(self.watch.contracts.as_ref().and_then(|contracts| contracts.seen_in_words()));
        let is_behind = |v: &ViolationRecord| v.cause.is_none() && v.is_about_recovery();
        if violations.iter().any(is_behind) {
            remarks.extend(self.slow_consumers());
        }
        remarks
    }

    fn unfinished_admin_steps(&self) -> Vec<String> {
        let mut unfinished = SortedSet::new();
        for client in self.hosts().filter_map(|(host, _)| self.run.world.node(host)?.client()) {
            unfinished.extend(client.view().unfinished_calls);
        }

        let steps = self.watch.scenario.admin_steps().map(|step| Time::ZERO + step.at);
        let remark = |at: Time| {
            let at = at.in_words();
            format!(
                "the [[admin]] step at {at} had not finished when the run ended; raise `duration` or lower \
                 its `timeout` to see the outcome"
            )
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
