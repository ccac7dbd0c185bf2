//! A flow's part of a run's results.

use trial_run_record::{Mishandled, Mishandling, SuspectSetting};
use trial_service_api::RunView;
use trial_service_api::{Reservation, ReservationKind};
use trial_sorted::{SortedMap, SortedSet};
use trial_text::format::listed;

use super::flow::{FlowWatch, Pair};
use super::ledger::Ledger;
use crate::record::{CopyFigures, GroupRecord, MirrorRecord, TopicRecord};
use crate::service::suspects::EXACTLY_ONCE;

const NAMES_MAX: usize = 5;

impl FlowWatch {
    pub fn record(&self, is_done: bool) -> MirrorRecord {
        let mut total = CopyFigures::default();
        let mut topics = SortedMap::new();
        for Pair { source, copy, ledger, .. } in
            self.pairs.iter().filter(|pair| !pair.ledger.originals.is_empty())
        {
            let new = || TopicRecord {
                topic: source.topic.to_string(),
                copy: copy.topic.to_string(),
                ..Default::default()
            };
            let figures = figures(ledger, is_done);
            topics.entry(&source.topic).or_insert_with(new).figures.add(figures);
            total.add(figures);
        }

        let mut groups = SortedMap::new();
        for seen in &self.checkpoints {
            let name = &seen.checkpoint.group;
            let group = groups
                .entry(name)
                .or_insert_with(|| GroupRecord { group: name.clone(), ..Default::default() });
            group.checkpoints += 1;
            group.read_again_max = group.read_again_max.max(seen.read_again);
        }

        MirrorRecord {
            from: self.flow.from.clone(),
            to: self.flow.to.clone(),
            total,
            lag_records_max: self.lag.points.iter().map(|point| point.records).max().unwrap_or(0),
            topics: topics.into_values().collect(),
            groups: groups.into_values().collect(),
            lag: self.lag.points.clone(),
        }
    }

    /// Describes the duplicates that an at-least-once mirror is allowed, so that `trial why` can explain them.
    pub fn duplicates(&self, count: u64) -> Option<Mishandled> {
        let (_, at, place) = self.first(|pair| pair.ledger.first_duplicate)?;
        let suspect = self.flow.suspects.iter().filter(|it| it.setting.contains(EXACTLY_ONCE));
        Some(Mishandled {
            example: Some(format!("{place} was copied again")),
            settings: suspect
                .map(|it| SuspectSetting { setting: it.setting.clone(), effect: it.effect.clone() })
                .collect(),
            ..Mishandled::new(Mishandling::Surplus, self.flow.to_string(), count, at.0)
        })
    }

    /// Says what was not judged, and which groups could not move.
    pub fn remarks(&self, source: Option<&dyn RunView>) -> Vec<Reservation> {
        let flow = &self.flow;
        let topics = |has: fn(&Ledger) -> bool| {
            self.pairs
                .iter()
                .filter(|pair| has(&pair.ledger))
                .map(|pair| pair.source.topic.to_string())
                .collect()
        };
        let lists: [(SortedSet<String>, &str, &str, ReservationKind); 4] = [
            (
                topics(|it| it.is_compacted),
                "was judged only for the latest value of each key in",
                "compaction may have removed the other records",
                ReservationKind::StatedLimit,
            ),
            (
                topics(|it| it.is_source_truncated),
                "was not judged for gaps in",
                "the source lost committed records",
                ReservationKind::AfterDamage,
            ),
            (
                topics(|it| it.has_reused_offsets),
                "was not judged for order and offsets in",
                "a log went backwards",
                ReservationKind::AfterDamage,
            ),
            (
                source.map(|source| self.groups_without_checkpoints(source)).unwrap_or_default(),
                "wrote no checkpoint for",
                "see refresh.groups.interval.seconds (600 by default) and emit.checkpoints.interval.seconds (60)",
                ReservationKind::Observation,
            ),
        ];

        let lists = lists.into_iter().filter(|(names, ..)| !names.is_empty());
        let remarks = lists.map(|(names, what, why, kind)| {
            kind.because(format!("{flow} {what} {}: {why}", listed(&Vec::from_iter(names), NAMES_MAX)))
        });
        remarks.collect()
    }

    fn groups_without_checkpoints(&self, source: &dyn RunView) -> SortedSet<String> {
        let flow = &self.flow;
        let served = SortedSet::from_iter(self.checkpoints.iter().map(|seen| &seen.checkpoint.group));
        let readers =
            source.committed_offsets().into_keys().filter(|(_, partition)| flow.is_judged(&partition.topic));
        readers
            .map(|(group, _)| group)
            .filter(|group| flow.settings.copies_group(group) && !served.contains(group))
            .collect()
    }
}

fn figures(ledger: &Ledger, is_done: bool) -> CopyFigures {
    CopyFigures {
        copied: ledger.originals.iter().filter(|original| original.copies.is_some()).count() as u64,
        duplicates: ledger.duplicates,
        aborted: ledger.revealed().count() as u64,
        missing: ledger.missing(is_done).count() as u64,
        waiting: ledger.waiting().count() as u64,
        lag_max_ns: ledger.delay_max.0,
    }
}
