//! Turns a `SELECT` into a plan, in ksqlDB's order: sources, joins, `WHERE`, then a projection or an aggregate.

mod aggregation;
mod analysis;
mod final_results;
mod join_rules;
mod joins;
mod layout;
mod projection;
mod pull;
mod ranking;
mod select_list;

use std::sync::Arc;

use trial_streams_operators::{
    Codec, KStream, KTable, Plan, Produced, Record, StreamsBuilder, Value, Windows,
};

use crate::catalog::TimestampColumn;
use crate::error::{Mistake, Result};
use crate::expr::{Expr, Op};
use analysis::{Filter, Grouping, QueryShape};
pub use analysis::{QueryAnalysis, check_key_type};
pub use final_results::FinalResults;
use join_rules::JoinStep;
use layout::{RowLayout, row, serde};
pub use pull::PullQuery;
pub use ranking::Ranking;
pub use select_list::{COLUMNS_MAX, Item};

/// The name that ksqlDB gives the store of a source table.
const SOURCE_STORE: &str = "KsqlTopic-Reduce";
const RESULT_STORE: &str = "Project";

/// The destination of a query.
pub struct Sink<'a> {
    pub topic: &'a str,
    pub key: &'a Codec,
    pub value: &'a Codec,
    pub timestamp: Option<TimestampColumn>,
}

pub struct Planned {
    pub plan: Arc<Plan>,
    pub view: Option<TableView>,
    pub state: StateLayout,
}

/// The way from the entries of a store to the rows of a query's table. It saves a second store.
#[derive(Clone, Debug)]
pub struct TableView {
    pub store: &'static str,
    key_codec: Codec,
    filter: Option<Expr>,
    row: Option<Expr>,
    windows: Option<Windows>,
}

/// Everything that decides what a query's stores hold. Only a query with an equal one can take them over.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct StateLayout {
    rows: Option<RowLayout>,
    joins: Vec<JoinStep>,
    keys: Vec<Expr>,
    values: Vec<Expr>,
    windows: Option<WindowedState>,
}

impl StateLayout {
    pub fn counts_repeats(&self, is_exactly_once: bool) -> bool {
        self.values
            .iter()
            .any(|value| matches!(&value.op, Op::Aggregate(it) if it.counts_repeats(is_exactly_once)))
    }

    pub fn is_final(&self) -> bool {
        self.windows.as_ref().is_some_and(|windows| windows.is_final)
    }
}

/// A window's clock and the store of `EMIT FINAL` are numbered by their place in the plan, which `WHERE` shifts.
#[derive(Clone, Debug, PartialEq)]
struct WindowedState {
    windows: Windows,
    has_filter: bool,
    is_final: bool,
}

enum Flow<'b> {
    Stream(KStream<'b>),
    Table(KTable<'b>),
}

impl<'b> Flow<'b> {
    fn filter(self, filter: Option<Filter>) -> Self {
        let Some(Filter { expr, text }) = filter else { return self };
        match self {
            Flow::Stream(stream) => Flow::Stream(
                stream.filter(move |record| !record.value.is_null() && expr.holds(record)).described(text),
            ),
            Flow::Table(table) => Flow::Table(table.filter(move |record| expr.holds(record)).described(text)),
        }
    }

    fn project(self, row: Expr) -> Self {
        match self {
            Flow::Stream(stream) => Flow::Stream(stream.map_values(move |record| {
                if record.value.is_null() { Value::Null } else { row.eval(record) }
            })),
            Flow::Table(table) => Flow::Table(table.map_values(move |record| row.eval(record))),
        }
    }

    fn into_stream(self) -> KStream<'b> {
        match self {
            Flow::Stream(stream) => stream,
            Flow::Table(table) => table.to_stream(),
        }
    }
}

/// The state of planning one query.
struct Planner<'a> {
    query: &'a QueryAnalysis,
    builder: &'a StreamsBuilder,
    layout: RowLayout,
    /// The encoding by which the records are partitioned at this point.
    key_codec: Codec,
    view: Option<TableView>,
    state: StateLayout,
}

impl QueryAnalysis {
    /// Builds the plan that writes `values` to `sink`.
    pub fn plan(&self, application_id: String, values: Vec<Expr>, sink: Sink) -> Result<Planned> {
        let builder = StreamsBuilder::new(application_id);
        let layout = RowLayout::new(self, &values);
        let key_codec = self.inputs[0].source.key_codec.clone();
        let mut planner = Planner {
            query: self,
            builder: &builder,
            layout,
            key_codec,
            view: None,
            state: StateLayout::default(),
        };
        write(planner.results(row(values), sink.key).into_stream(), sink);
        let Planner { view, state, .. } = planner;
        let at = self.grouping().map_or(self.at, |grouping| grouping.at);
        let plan = builder.build().map_err(|error| Mistake::new(at, error.to_string()))?;
        Ok(Planned { plan: Arc::new(plan), view, state })
    }
}

impl<'a> Planner<'a> {
    fn results(&mut self, row: Expr, sink_key: &Codec) -> Flow<'a> {
        let query = self.query;
        let from = if query.joins.is_empty() {
            self.layout.read(self.builder, &query.inputs[0].source, SOURCE_STORE)
        } else {
            self.join_all()
        };
        self.state.rows =
            (matches!(from, Flow::Table(_)) || !query.joins.is_empty()).then(|| self.layout.clone());
        let filter =
            query.filter.clone().map(|filter| Filter { expr: self.layout.place(&filter.expr), ..filter });
        match (from.filter(filter.clone()), query.grouping()) {
            (flow, Some(grouping)) => self.aggregate(flow, grouping, &row),
            (Flow::Stream(stream), None) => self.project_stream(stream, &row, sink_key),
            (table, None) if query.joins.is_empty() => {
                let row = self.layout.place(&row);
                self.expose(SOURCE_STORE, filter, Some(row.clone()));
                table.project(row)
            }
            (Flow::Table(joined), None) => {
                let row = self.layout.place(&row);
                self.state.values = row.args.clone();
                self.expose(RESULT_STORE, None, None);
                Flow::Table(joined.map_values(move |record| row.eval(record)).materialized(RESULT_STORE))
            }
        }
    }

    fn expose(&mut self, store: &'static str, filter: Option<Filter>, row: Option<Expr>) {
        self.view = Some(TableView {
            store,
            key_codec: self.key_codec.clone(),
            filter: filter.map(|filter| filter.expr),
            row,
            windows: self.query.grouping().and_then(|grouping| grouping.windows),
        });
    }
}

fn write(mut stream: KStream, sink: Sink) {
    let mut produced = Produced::with(serde(sink.key), serde(sink.value));
    if let Some(column) = sink.timestamp {
        let checked = column.clone();
        let is_valid = move |record: &Record| {
            checked.read(record).map_err(|why| record.context.fail(|| format!("a row's time: {why}"))).is_ok()
        };
        stream = stream.filter(is_valid).described("has a valid TIMESTAMP");
        produced = produced.timestamp(move |record| column.read(record).ok());
    }
    stream.to(sink.topic, produced);
}
