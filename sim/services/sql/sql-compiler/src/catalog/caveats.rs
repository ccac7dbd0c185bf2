//! Finds queries that run as in ksqlDB, but whose result is not what their author is likely to expect.
//!
//! Three rankings can mislead:
//!
//! - `TOPK` over a *stream* on a table's topic ranks every update, so a key appears with its old values too.
//! - An aggregate over `EMIT FINAL` results can lack keys. Each partition closes a window only when a later record
//!   reaches that partition. A scenario with a workload gets no such warning, since its load keeps closing windows. If
//!   the aggregate groups by `WINDOWSTART` or `WINDOWEND`, a pull query at the prompt leaves out the windows that are
//!   still open on another partition, and says so.
//! - `ORDER BY` can show a window that is past its `RETENTION`. Quiet partitions still have it, and others do not.

use trial_sorted::SortedSet;

use super::Catalog;
use crate::expr::Op;
use crate::functions::AggregateKind;
use crate::planner::QueryAnalysis;
use crate::{Caveat, Query, Source, SourceKind};

impl Catalog {
    pub(super) fn caveat(&self, analysis: &QueryAnalysis) -> Option<Caveat> {
        analysis.grouping()?;
        let ranks = analysis.items.iter().flat_map(|item| item.expr.parts()).any(|part| {
            matches!(&part.op, Op::Aggregate(it) if matches!(it.kind, AggregateKind::Top | AggregateKind::TopDistinct))
        });

        let input = &analysis.inputs[0].source;
        self.tables_behind(input).into_iter().find_map(|source| {
            let table = source.name.clone();
            match self.creator(&table).filter(|query| query.state.is_final()) {
                Some(query) => {
                    let partitions = self.input_partitions(query);
                    (partitions > 1).then_some(Caveat::OpenWindows { table, partitions })
                }
                None => (ranks && input.kind == SourceKind::Stream).then(|| Caveat::RanksUpdates {
                    stream: input.name.clone(),
                    is_windowed: source.window.is_some(),
                    table,
                }),
            }
        })
    }

    /// Lists the nearest tables whose records reach a source, through its topic or through queries of streams.
    fn tables_behind<'a>(&'a self, source: &'a Source) -> Vec<&'a Source> {
        let mut tables = Vec::new();
        let mut topics = vec![&source.topic];
        let mut seen = SortedSet::new();
        while let Some(topic) = topics.pop() {
            if !seen.insert(topic) {
                continue;
            }
            tables.extend(self.sources().filter(|it| it.kind == SourceKind::Table && it.topic == *topic));
            let writers =
                self.queries().filter(|it| it.sink.kind == SourceKind::Stream && it.sink.topic == *topic);
            topics.extend(writers.filter_map(|query| Some(&self.source(query.sources.first()?)?.topic)));
        }
        tables
    }

    fn input_partitions(&self, query: &Query) -> u32 {
        let inputs = query.plan.input_topics().into_iter();
        inputs.filter_map(|topic| self.topics.get(topic).copied()).max().unwrap_or(1)
    }
}
