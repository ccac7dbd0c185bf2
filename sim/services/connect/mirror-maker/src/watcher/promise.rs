//! Accounts for the records of a flow, topic by topic.

use trial_run_record::promise::{HarmKind, Stage, Weakness};
use trial_run_record::{Mishandling, Subject};
use trial_service_api::PassedOver;

use super::flow::FlowWatch;
use super::properties::{GAP, ORDER};
use crate::record::TopicRecord;

const PREFIX: &str = "mirror.config.";

impl FlowWatch {
    pub fn stages(&self, is_done: bool) -> Vec<Stage> {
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

        // The way back may have nothing to copy.
        let must_copy = flow.settings.is_enabled && flow.table.from.eq_ignore_ascii_case(&flow.from);
        if record.topics.is_empty() && must_copy {
            return vec![whole];
        }
        record.topics.into_iter().map(|topic| self.stage_of(topic, whole.clone())).collect()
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

    fn stage_of(&self, TopicRecord { topic, copy, figures }: TopicRecord, whole: Stage) -> Stage {
        let pairs = self.pairs.iter().filter(|pair| pair.source.topic.as_str() == topic);
        let overtaken = pairs.filter(|pair| pair.ledger.first_overtaken.is_some()).count() as u64;
        let mut stage = Stage { reads: vec![topic], writes: vec![copy], delivered: figures.copied, ..whole };

        stage.violated(GAP, HarmKind::Lost, figures.missing, "has no copy of {}");
        stage.violated(ORDER, HarmKind::OutOfOrder, overtaken, "copied at least {} out of order");
        if let Some(damage) = stage.harmed(HarmKind::Twice, figures.duplicates, "copied {} again") {
            damage.subject =
                Subject::Service { parts: vec![self.flow.to_string()], ways: vec![Mishandling::Surplus] };
        }
        stage
    }
}
