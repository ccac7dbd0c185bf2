//! Accounts for the records of a flow, topic by topic.

use trial_run_record::promise::{HarmKind, Stage, Weakness};
use trial_run_record::{Mishandling, Subject};
use trial_service_api::{PassedOver, RunView};

use super::flow::FlowWatch;
use super::properties::{GAP, ORDER};
use crate::record::TopicRecord;

const PREFIX: &str = "mirror.config.";

impl FlowWatch {
    pub fn stages(&self, is_done: bool, run: &dyn RunView) -> Vec<Stage> {
        let flow = &self.flow;
        let record = self.record(is_done);
        let whole = Stage {
            name: flow.to_string(),
            promise: flow.table.promise,
            reads_from: Some(flow.from.clone()),
            reads_uncommitted: (!flow.reads_committed)
                .then(|| Weakness::uncommitted(PREFIX, "consumer.isolation.level")),
            waits: record.lag.iter().map(|it| (it.at_ns.saturating_sub(it.delay_ns), it.at_ns)).collect(),
            unjudged: flow.changes_records.then_some("its transforms or converters change records"),
            ..Stage::default()
        };

        if record.topics.is_empty() && self.must_copy() {
            return vec![whole];
        }
        record.topics.into_iter().map(|topic| self.stage_of(topic, whole.clone(), run)).collect()
    }

    /// Returns false for a flow that may have nothing to copy, such as the way back.
    pub fn must_copy(&self) -> bool {
        let flow = &self.flow;
        flow.settings.is_enabled && flow.table.from.eq_ignore_ascii_case(&flow.from)
    }

    /// Counts the records of a topic that its source took with it when it stopped for good, unless a failover counts them.
    pub fn left_behind(&self, topic: &TopicRecord, run: &dyn RunView) -> u64 {
        let source = run.cluster(&self.flow.from);
        let is_orphaned = source.is_some_and(|it| it.is_stopped() && !it.is_failed_over(&topic.topic));
        if is_orphaned { topic.figures.waiting } else { 0 }
    }

    pub fn passed_over(&self) -> impl Iterator<Item = PassedOver> {
        let flow = &self.flow;
        self.pairs.iter().filter(|_| !flow.changes_records).map(|pair| PassedOver {
            reader: flow.to_string(),
            cluster: Some(flow.from.clone()),
            partition: pair.source.clone(),
            offsets: pair.ledger.passed_over().collect(),
        })
    }

    fn stage_of(&self, record: TopicRecord, whole: Stage, run: &dyn RunView) -> Stage {
        let left_behind = self.left_behind(&record, run);
        let TopicRecord { topic, copy, figures } = record;
        let pairs = self.pairs.iter().filter(|pair| pair.source.topic.as_str() == topic);
        let overtaken = pairs.filter(|pair| pair.ledger.first_overtaken.is_some()).count() as u64;
        let mut stage = Stage { reads: vec![topic], writes: vec![copy], delivered: figures.copied, ..whole };

        stage.violated(GAP, HarmKind::Lost, figures.missing, "has no copy of {}");
        stage.harmed(HarmKind::Lost, left_behind, "left {} behind");
        stage.violated(ORDER, HarmKind::OutOfOrder, overtaken, "copied at least {} out of order");
        if let Some(damage) = stage.harmed(HarmKind::Twice, figures.duplicates, "copied {} again") {
            damage.subject =
                Subject::Service { parts: vec![self.flow.to_string()], ways: vec![Mishandling::Surplus] };
        }
        stage
    }
}
