//! Accounts for the rows and records of each connector. No setting excuses a difference here.

use trial_node::{Offset, TopicPartition};
use trial_run_record::SettingEdit;
use trial_run_record::promise::{HarmKind, Stage, Weakness};
use trial_service_api::{PassedOver, RunView};
use trial_sorted::{SortedMap, SortedSet};

use super::{CopyFigures, Figures, MISSED_ROW, TableWatcher, WRONG_COPY};
use crate::plugins::polling::Mode;
use crate::plugins::sink::KeyMode;
use crate::protocol::{Action, ChangeKind};
use crate::service::pipeline::{Reader, Route, Sink};

const DAMAGED: &str = "its database lost commits";

impl TableWatcher {
    pub(super) fn stage_of_route(&self, route: &Route, figures: &[Figures]) -> Stage {
        let table = &self.deployment.catalog.tables[route.table].name;
        let mut stage = Stage { name: format!("connector {}", route.connector), ..Stage::default() };
        let own = figures.iter().find_map(|figures| match figures {
            Figures::Source(it) if it.connector == route.connector && it.table == *table => Some(it),
            _ => None,
        });
        let Some(own) = own else {
            return Stage { unjudged: route.topic.clone().err().or(Some(DAMAGED)), ..stage };
        };

        stage.writes = vec![own.topic.clone()];
        stage.delivered = own.delivered;
        self.add_timing(&mut stage, route, &own.topic);
        stage.violated(MISSED_ROW, HarmKind::Lost, own.missed, "missed {}");

        // A log reader leaves out only what its config asks for.
        if let Reader::Polling(polling) = &route.reader
            && let Some(damage) =
                stage.harmed(HarmKind::Lost, own.unseen, "could not poll the update or deletion of {}")
            && polling.mode == Mode::Incrementing
        {
            let prefix = prefix(&route.connector);
            let mut by_id = Weakness::new(
                &prefix,
                ("mode", "incrementing"),
                "timestamp+incrementing",
                "saw only new rows",
            );
            let column = self.deployment.catalog.tables[route.table].timestamp_column();
            by_id.fix.push(SettingEdit::new(format!("{prefix}timestamp.column.name"), column));
            damage.weaknesses.push(by_id);
        }

        if let Some(damage) = stage.harmed(HarmKind::Twice, own.duplicates, "wrote {} again")
            && !route.is_exactly_once
        {
            let setting = ("exactly.once.source.support", "disabled");
            damage.weaknesses.push(Weakness::new(
                "connect.config.",
                setting,
                "enabled",
                "let a source repeat its work",
            ));
        }
        stage
    }

    /// Notes the time from the commit of each change to its first record, and the changes that overtook one of their row.
    fn add_timing(&self, stage: &mut Stage, route: &Route, topic: &str) {
        let source = self.source(route);
        let store = &source.database.store;
        let mut latest = SortedMap::new();
        let mut overtaking = 0;

        for (position, copies) in source.delivered(topic).copies {
            let (Some(change), Some((written, first))) = (store.change_at(position), copies.first()) else {
                continue;
            };
            stage.waits.push((store.times(change).committed.0, written.0));
            let earlier = latest.insert((change.row.id, first.partition), first.offset);
            overtaking += u64::from(
                copies.iter().all(|(_, it)| it.partition == first.partition && Some(it.offset) < earlier),
            );
        }
        stage.harmed(HarmKind::OutOfOrder, overtaking, "wrote {} out of order");
    }

    pub(super) fn stage_of_sink(&self, sink: &Sink, figures: &[Figures], run: &dyn RunView) -> Stage {
        let Sink { connector, settings, .. } = sink;
        let topics = self.logs.partitions(|topic| sink.reads(topic)).map(|(topic, ..)| topic.to_owned());
        let mut stage = Stage {
            name: format!("connector {connector}"),
            reads: SortedSet::from_iter(topics).into_iter().collect(),
            dead_letters: sink.dead_letter_topic.clone(),
            merges_repeats: settings.action != Action::Insert && settings.key_mode != KeyMode::Kafka,
            group: Some(sink.group.clone()),
            ..Stage::default()
        };
        if self.databases[settings.database].is_damaged {
            return Stage { unjudged: Some(DAMAGED), ..stage };
        }

        let intake = self.destination(sink, &run.committed_offsets()).intake();
        stage.delivered = intake.figures.written;
        stage.reads_uncommitted = (intake.figures.aborted > 0)
            .then(|| Weakness::uncommitted(&prefix(connector), "consumer.override.isolation.level"));
        if settings.action == Action::Insert
            && let Some(damage) =
                stage.harmed(HarmKind::Twice, intake.figures.written_again, "inserted {} again")
        {
            damage.weaknesses.push(inserting(sink));
        }

        // Transforms drop records on purpose, and the workers count those that fail.
        let mut skipped = 0;
        for (origin, _) in &intake.skipped {
            let (tp, offset) =
                (TopicPartition::new(origin.topic.clone(), origin.partition), Offset(origin.offset));
            stage.expired += u64::from(run.has_expired(&tp, offset));
            skipped += u64::from(
                !run.may_be_removed(&tp, offset) && !sink.has_transforms && !settings.ignores_deletions(),
            );
        }
        stage.violated(WRONG_COPY, HarmKind::Lost, skipped, "skipped {}");

        // A copy that is unfinished has failed the run already, and dead letters are kept.
        for figures in figures
            .iter()
            .filter(|_| self.is_drained && intake.figures.waiting + intake.figures.dead_letters == 0)
        {
            if let Figures::Copy(copy) = figures
                && copy.connector == *connector
            {
                self.add_copy(&mut stage, sink, copy);
            }
        }
        stage
    }

    /// Lists the records that a sink which deletes rows went past. A source's topic is left out, since the tables are compared.
    pub(super) fn passed_over_by(&self, sink: &Sink, run: &dyn RunView) -> Vec<PassedOver> {
        if !sink.settings.deletes || sink.has_transforms || self.databases[sink.settings.database].is_damaged
        {
            return Vec::new();
        }

        let routes = &self.deployment.pipeline.routes;
        let mut passed = self.destination(sink, &run.committed_offsets()).passed_over();
        passed.retain(|(tp, _)| routes.iter().all(|route| route.topic.as_deref() != Ok(tp.topic.as_str())));
        let passed = passed.into_iter().map(|(partition, offsets)| PassedOver {
            reader: format!("connector {}", sink.connector),
            cluster: None,
            partition,
            offsets,
        });
        passed.collect()
    }

    fn add_copy(&self, stage: &mut Stage, sink: &Sink, copy: &CopyFigures) {
        let mut routes = self.deployment.pipeline.routes.iter();
        let route = routes.find(|it| self.deployment.catalog.tables[it.table].name == copy.table);
        let sends_deletions = route.is_some_and(|it| it.passes(ChangeKind::Delete));
        stage.violated(WRONG_COPY, HarmKind::Lost, copy.missing + copy.stale, "lacks the last version of {}");

        // A table that is only inserted into is a history, and no copy.
        if sink.settings.action != Action::Insert
            && let Some(damage) = stage.harmed(HarmKind::Lost, copy.extra, "missed the deletion of {}")
        {
            let ignoring = Weakness::new(
                &prefix(&sink.connector),
                ("delete.enabled", "false"),
                "true",
                "made the sink ignore deletions",
            );
            damage.weaknesses.extend((sends_deletions && !sink.settings.deletes).then_some(ignoring));
        }
    }
}

fn inserting(sink: &Sink) -> Weakness {
    let prefix = prefix(&sink.connector);
    let mut weakness =
        Weakness::new(&prefix, ("insert.mode", "insert"), "upsert", "made a new row of each repeat");
    if sink.settings.key_mode == KeyMode::None {
        let key = format!("{prefix}{}", sink.settings.dialect.key_mode_name());
        weakness.fix.push(SettingEdit::new(key, "kafka"));
    }
    weakness
}

fn prefix(connector: &str) -> String {
    format!("connector.{connector}.config.")
}
