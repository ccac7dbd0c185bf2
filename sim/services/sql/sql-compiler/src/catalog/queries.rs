//! Statements that hold a `SELECT`.

use trial_streams_operators::{Codec, RowColumn, Type};

use super::Catalog;
use super::properties::{COMMON, OF_INSERTS, With};
use super::schemas::Part;
use super::sources::{check_writable, is_legal_name};
use crate::bind::coerce::{common_type, convert};
use crate::error::{Mistake, Result, bail, ensure};
use crate::expr::Expr;
use crate::planner::{Planned, QueryAnalysis, Sink};
use crate::statement::ranking_of;
use crate::syntax::{Create, Name, Select, WithProperty};
use crate::{Caveat, FinalResults, KeyColumns, PullQuery, PushQuery, Query, Source, SourceKind, Statement};

impl Catalog {
    pub(super) fn create_as(&mut self, create: &Create, select: &Select, sql: &str) -> Result<Statement> {
        let name = &create.name.text;
        let at = create.name.at;
        let with = With::new(&create.properties, COMMON, self, at)?;

        let analysis = self.analyze_persistent(select)?;
        match (create.kind, analysis.kind()) {
            (SourceKind::Stream, SourceKind::Table) => {
                bail!(at, "the query's result is a table; write CREATE TABLE")
            }
            (SourceKind::Table, SourceKind::Stream) => {
                bail!(at, "the query's result is a stream; write CREATE STREAM, or aggregate with GROUP BY")
            }
            _ => {}
        }

        let (mut sink, values) = self.define_sink(name, &with, &analysis, sql)?;
        self.check_name(create, &sink)?;
        let create_topic =
            self.new_topic(&sink, &with, select.window.and_then(|window| window.retention_ms))?;

        let old = self.creator(name);
        let stem = if create.kind == SourceKind::Stream { "CSAS" } else { "CTAS" };
        let id = old
            .map_or_else(|| self.next_id(&format!("{stem}_{}", name.to_uppercase())), |old| old.id.clone());
        // The plan needs the ids, but a statement with a mistake must not register.
        let registered = self.register_sink(&mut sink, at);
        let query = self.plan_query(id, &analysis, values, sink, sql, true)?;

        let keeps_state = old.is_none_or(|old| old.sources == query.sources && old.state == query.state);
        ensure!(
            keeps_state,
            at,
            "the new query has other sources or state than the old one; create it under a new name"
        );

        registered?;
        let replaces = old.map(|old| old.id.clone());
        self.register(&query.sink);
        Ok(Statement::Persistent { query: self.start(query), create_topic, replaces })
    }

    fn define_sink(
        &self,
        name: &str,
        with: &With,
        analysis: &QueryAnalysis,
        sql: &str,
    ) -> Result<(Source, Vec<Expr>)> {
        let (schema, values) = analysis.sink_columns()?;
        let first = &analysis.inputs[0].source;
        let prefix = self.setting("ksql.output.topic.name.prefix").unwrap_or_default().to_owned();
        let topic = with.get("KAFKA_TOPIC").map_or(prefix + name, |topic| topic.text.clone());
        let partitions = self.choose_partitions(&topic, with, Some(first.partitions))?;

        let key = Part { with, is_key: true, source: name, topic: &topic };
        let value = Part { is_key: false, ..key };
        let key_codec = with.key_codec(&schema.key, Some(first.key_codec.format()))?;
        let value_codec = with.value_codec(&schema.value, Some(first.value_codec.format()))?;
        let sink = Source {
            name: name.into(),
            kind: analysis.kind(),
            partitions,
            key_codec: key.for_sink(key_codec, &schema.key)?,
            value_codec: value.for_sink(value_codec, &schema.value)?,
            has_key_schema_id: key.has_id(),
            has_value_schema_id: value.has_id(),
            topic,
            headers: Vec::new(),
            timestamp: with.timestamp(&schema)?,
            schema,
            window: analysis.window(),
            sql: sql.into(),
            read_only: false,
        };
        Ok((sink, values))
    }

    pub(super) fn insert_select(
        &mut self,
        name: &Name,
        properties: &[WithProperty],
        select: &Select,
        sql: &str,
    ) -> Result<Statement> {
        let mut sink = self.live_source(name)?;
        let at = name.at;
        check_writable(&sink, at)?;
        ensure!(
            sink.headers.is_empty(),
            at,
            "`{}` has header columns, which a query cannot write; insert into a stream without them",
            sink.name
        );
        ensure!(
            sink.kind == SourceKind::Stream,
            at,
            "a query can only insert into a stream, and `{}` is a table; use CREATE TABLE ... AS SELECT",
            sink.name
        );

        let analysis = self.analyze_persistent(select)?;
        ensure!(
            analysis.kind() == SourceKind::Stream,
            select.at,
            "the query's result is a table; use CREATE TABLE ... AS SELECT"
        );
        ensure!(
            analysis.window() == sink.window,
            at,
            "the keys of `{}` and of the query are not windowed alike",
            sink.name
        );

        let (schema, mut values) = analysis.sink_columns()?;
        let fits = |from: &[RowColumn], to: &[RowColumn], accepts: fn(&Type, &Type) -> bool| {
            from.len() == to.len()
                && from.iter().zip(to).all(|(from, to)| from.name == to.name && accepts(&from.ty, &to.ty))
        };
        let widens = |from: &Type, to: &Type| {
            from == to
                || (matches!(to, Type::Decimal { .. })
                    && matches!(common_type(from, to), Some(Type::Decimal { .. })))
        };
        let agrees =
            fits(&schema.key, &sink.schema.key, Type::eq) && fits(&schema.value, &sink.schema.value, widens);
        ensure!(
            agrees,
            select.at,
            "the query gives ({schema}), but `{}` has ({}); match them with AS and CAST",
            sink.name,
            sink.schema
        );

        for (value, column) in values.iter_mut().zip(&sink.schema.value) {
            let is_lossless =
                value.constant().is_some() || common_type(&value.ty, &column.ty).as_ref() == Some(&column.ty);
            ensure!(is_lossless, value.at, "{} may not fit into `{column}`; use CAST", value.ty);
            convert(value, &column.ty)?;
        }

        self.choose_writers(&mut sink, at)?;
        let registered = self.register_writers(&mut sink, at);
        let query = self.plan_query(self.insert_id(properties, at)?, &analysis, values, sink, sql, false)?;
        registered?;
        Ok(Statement::Persistent { query: self.start(query), create_topic: None, replaces: None })
    }

    fn insert_id(&self, properties: &[WithProperty], at: usize) -> Result<String> {
        let Some(id) = With::new(properties, OF_INSERTS, self, at)?.get("QUERY_ID") else {
            return Ok(self.next_id("INSERTQUERY"));
        };
        ensure!(
            is_legal_name(&id.text, 128),
            id.at,
            "a query id has up to 128 letters, digits, `.`, `_` and `-`"
        );
        ensure!(self.find_query(id).is_err(), id.at, "a query with this id already exists; choose another");
        Ok(id.text.to_uppercase())
    }

    pub(super) fn next_id(&self, stem: &str) -> String {
        let mut ids = (self.queries_created..u64::MAX).map(|number| format!("{stem}_{number}"));
        ids.find(|id| self.queries().all(|query| query.id != *id)).unwrap_or_default()
    }

    fn analyze_persistent(&self, select: &Select) -> Result<QueryAnalysis> {
        if let Some(key) = select.order_by.first() {
            bail!(
                key.node.at,
                "a persistent query never ends, so it cannot be sorted; put ORDER BY ... LIMIT in the SELECT that reads its result, or keep a ranking with TOPK over a table"
            );
        }
        let analysis = QueryAnalysis::new(select, self)?;
        ensure!(select.limit.is_none(), select.at, "a persistent query never ends; remove LIMIT");

        // A single group over all windows would have each key once per window.
        let grouping = match analysis.inputs[0].source.window {
            Some(_) => "WINDOWSTART AS since and GROUP BY WINDOWSTART, for one row per window",
            None => "GROUP BY, with a constant for a single group",
        };
        ensure!(
            analysis.grouping().is_none() || !analysis.keys.is_empty(),
            select.at,
            "a table needs a key; add {grouping}"
        );

        let only_aggregates = analysis.grouping().is_some() && analysis.joins.is_empty();
        for Source { name, kind, window, topic, .. } in analysis.inputs.iter().map(|input| &input.source) {
            ensure!(
                *kind == SourceKind::Stream || window.is_none() || only_aggregates,
                select.from.name.at,
                "a persistent query can only aggregate the windowed table `{name}`, without a join; rank it with {}; to copy or join its updates, but not to rank them, create a stream over its topic `{topic}` with WINDOW_TYPE and WINDOW_SIZE",
                ranking_of(name, true)
            );
        }
        Ok(analysis)
    }

    fn plan_query(
        &self,
        id: String,
        analysis: &QueryAnalysis,
        values: Vec<Expr>,
        sink: Source,
        sql: &str,
        creates_sink: bool,
    ) -> Result<Query> {
        let timestamp = sink.timestamp.clone().filter(|_| creates_sink);
        let target = Sink { topic: &sink.topic, key: &sink.key_codec, value: &sink.value_codec, timestamp };
        let Planned { plan, view, state } =
            analysis.plan(self.application_id(&format!("query_{id}")), values, target)?;
        let sources = analysis.inputs.iter().map(|input| input.source.name.clone()).collect();
        let store = view.as_ref().map(|view| view.store.into());

        let caveat = self.caveat(analysis);
        let final_results = match &caveat {
            Some(Caveat::OpenWindows { table, .. }) => {
                self.creator(table).and_then(|feeder| FinalResults::new(analysis, feeder))
            }
            _ => None,
        };
        Ok(Query {
            id,
            sql: sql.into(),
            plan,
            sources,
            sink,
            store,
            view,
            state,
            creates_sink,
            caveat,
            final_results,
        })
    }

    fn start(&mut self, query: Query) -> Query {
        self.queries_created += 1;
        self.queries.retain(|old| old.id != query.id);
        self.queries.push(query.clone());
        query
    }

    pub(super) fn select(&self, select: &Select) -> Result<Statement> {
        let mut analysis = QueryAnalysis::new(select, self)?;
        let until_end = select.emit.is_none();
        if until_end {
            ensure!(
                select.joins.is_empty() && select.partition_by.is_empty(),
                select.at,
                "a pull query cannot join or repartition; add EMIT CHANGES, or use CREATE ... AS SELECT"
            );
            if let Some(query @ Query { view: Some(view), .. }) = self.creator(&select.from.name.text)
                && analysis.grouping().is_none()
            {
                return PullQuery::new(&analysis, query, view).map(Statement::Pull);
            }
            analysis.skip_empty_groups();
        }

        analysis.skip_empty_events();
        let sink =
            Sink { topic: PushQuery::TOPIC, key: &Codec::INTERNAL, value: &Codec::INTERNAL, timestamp: None };
        let values = analysis.items.iter().map(|item| item.expr.clone()).collect();
        let plan = analysis
            .plan(self.application_id(&format!("transient_{}", self.statements_executed)), values, sink)?
            .plan;

        let columns = analysis.columns();
        let shown = analysis.items[..columns.len()].iter();
        let parts = shown.map(|item| analysis.keys.iter().position(|(key, _)| *key == item.expr));
        Ok(Statement::Push(PushQuery {
            plan,
            keys: KeyColumns { parts: parts.collect(), is_composite: analysis.keys.len() > 1 },
            columns,
            sources: analysis.inputs.iter().map(|input| input.source.name.clone()).collect(),
            limit: select.limit,
            kind: analysis.kind(),
            until_end,
            ranking: analysis.ranking(),
            caveat: self.caveat(&analysis),
        }))
    }

    pub(super) fn terminate(&mut self, id: Option<&Name>) -> Result<Statement> {
        let ids = match id {
            Some(id) => vec![self.find_query(id)?.id.clone()],
            None => self.query_ids(&|_| true),
        };
        self.queries.retain(|query| !ids.contains(&query.id));
        Ok(Statement::Terminate(ids))
    }

    pub(super) fn find_query(&self, id: &Name) -> Result<&Query> {
        let unknown = || {
            Mistake::unknown(
                id.at,
                "query",
                &id.text.to_uppercase(),
                &self.queries().map(|query| &*query.id).collect::<Vec<_>>(),
            )
        };
        self.queries().find(|query| query.id.eq_ignore_ascii_case(&id.text)).ok_or_else(unknown)
    }

    pub(super) fn query_ids(&self, select: &dyn Fn(&Query) -> bool) -> Vec<String> {
        self.queries().filter(|query| select(query)).map(|query| query.id.clone()).collect()
    }

    /// Finds the running query that defined a stream or table.
    pub(super) fn creator(&self, name: &str) -> Option<&Query> {
        self.queries().find(|query| query.creates_sink && query.sink.name == name)
    }

    fn application_id(&self, query: &str) -> String {
        format!("_confluent-ksql-{}{query}", self.service_id.as_deref().unwrap_or("default_"))
    }
}
