//! Binds the clauses of a `SELECT` and checks that they go together.

use trial_streams_operators::value::DAY_MS;
use trial_streams_operators::{RowColumn, Type, WindowKind, Windows};

use super::join_rules::{self, JoinStep};
use super::ranking::{self, Ranking, SortKey};
use super::select_list::{self, Item};
use crate::bind::{Binder, FromSource, require_boolean};
use crate::error::{Result, bail, ensure};
use crate::expr::{ComparisonOperator, Expr, Op, Slot};
use crate::functions::Aggregate;
use crate::syntax::{Emit, ExprNode, JoinCondition, Select, WindowClause};
use crate::{Catalog, SourceKind};

/// A query whose names and types are checked.
pub struct QueryAnalysis {
    pub at: usize,
    pub inputs: Vec<FromSource>,
    pub joins: Vec<JoinStep>,
    pub filter: Option<Filter>,
    pub shape: QueryShape,
    /// The parts of the result's key, each with its name in messages.
    pub keys: Vec<(Expr, String)>,
    /// The selected columns, then those that only `ORDER BY` needs.
    pub items: Vec<Item>,
    selected: usize,
    order: Vec<SortKey>,
    pub limit: Option<u64>,
}

#[derive(Clone, Debug)]
pub struct Filter {
    pub expr: Expr,
    pub text: String,
}

/// The step after `FROM` and `WHERE`.
pub enum QueryShape {
    Project,
    PartitionBy,
    Aggregate(Grouping),
}

pub struct Grouping {
    /// The offset of the window, if there is one.
    pub at: usize,
    pub windows: Option<Windows>,
    pub having: Option<Filter>,
    pub is_final: bool,
}

impl QueryAnalysis {
    pub fn new(select: &Select, catalog: &Catalog) -> Result<QueryAnalysis> {
        let inputs = inputs(select, catalog)?;
        let mut binder = Binder::new(&inputs);
        let (joins, key_choices) = join_rules::analyze(select, &mut binder)?;
        let filter = filter(&select.filter, &mut |node| binder.scalar(node, "WHERE"))?;
        let group_by = key_list(&select.group_by, &mut binder, "GROUP BY")?;
        let partition_by = key_list(&select.partition_by, &mut binder, "PARTITION BY")?;

        binder.has_window = select.window.is_some();
        let mut items = select_list::bind(select, &partition_by, &mut binder)?;
        let selected = items.len();
        let order = ranking::bind(&select.order_by, &mut items, &mut binder)?;
        let mut having = self::filter(&select.having, &mut |node| binder.bind(node))?;
        for expr in
            items.iter_mut().map(|item| &mut item.expr).chain(having.as_mut().map(|having| &mut having.expr))
        {
            catalog.limit_collections(expr);
        }

        let results: Vec<_> =
            items.iter().map(|item| &item.expr).chain(having.as_ref().map(|having| &having.expr)).collect();
        let aggregates = results.iter().any(|expr| expr.find(Op::is_aggregate).is_some());
        check_clauses(select, &results, aggregates, inputs[0].source.kind)?;

        let (shape, keys) = if aggregates {
            results.iter().try_for_each(|expr| check_grouped(expr, &group_by, &binder))?;
            let is_final = select.emit == Some(Emit::Final);
            (
                QueryShape::Aggregate(Grouping {
                    at: select.window.map_or(select.at, |clause| clause.at),
                    windows: select.window.map(|clause| windows(clause, is_final)),
                    having,
                    is_final,
                }),
                group_by,
            )
        } else if select.partition_by.is_empty() {
            let is_selected = |key: &&Expr| items.iter().any(|item| item.expr == **key);
            (
                QueryShape::Project,
                key_choices
                    .iter()
                    .map(|choices| choices.iter().find(is_selected).unwrap_or(&choices[0]).clone())
                    .collect(),
            )
        } else {
            (QueryShape::PartitionBy, partition_by)
        };

        let keys = keys.iter().map(|key| (key.clone(), binder.describe(key))).collect();
        Ok(QueryAnalysis {
            at: select.at,
            inputs,
            joins,
            filter,
            shape,
            keys,
            items,
            selected,
            order,
            limit: select.limit,
        })
    }

    pub fn grouping(&self) -> Option<&Grouping> {
        if let QueryShape::Aggregate(grouping) = &self.shape { Some(grouping) } else { None }
    }

    pub fn kind(&self) -> SourceKind {
        if self.grouping().is_some() { SourceKind::Table } else { self.inputs[0].source.kind }
    }

    pub fn window(&self) -> Option<WindowKind> {
        match self.grouping() {
            Some(grouping) => grouping.windows.map(Windows::kind),
            None => self.inputs[0].source.window.filter(|_| !self.keys.is_empty()),
        }
    }

    /// Drops a stream's records without a value, as any `WHERE` does. They are not rows that a user could see.
    pub fn skip_empty_events(&mut self) {
        if self.kind() == SourceKind::Stream {
            self.filter.get_or_insert(Filter {
                expr: Expr::literal(true.into(), self.at),
                text: "has a value".into(),
            });
        }
    }

    /// Hides the groups of a table that all rows have left. A query that follows changes must show that they did.
    pub fn skip_empty_groups(&mut self) {
        let QueryShape::Aggregate(Grouping { having, at, .. }) = &mut self.shape else { return };
        if self.inputs[0].source.kind == SourceKind::Stream || self.keys.is_empty() {
            return;
        }

        let condition = |op, args| Expr { op, args, ty: Type::Boolean, at: *at };
        let expr = condition(
            Op::Compare(ComparisonOperator::Gt),
            vec![Aggregate::count_rows(*at), Expr::literal(0.into(), *at)],
        );
        *having = Some(match having.take() {
            Some(given) => Filter { expr: condition(Op::And, vec![expr, given.expr]), ..given },
            None => Filter { expr, text: "has rows".into() },
        });
    }

    /// Lists the columns that a user sees.
    pub fn columns(&self) -> Vec<RowColumn> {
        self.items[..self.selected].iter().map(Item::column).collect()
    }

    pub fn ranking(&self) -> Ranking {
        Ranking::new(&self.order, self.selected, self.limit)
    }

    /// Returns the most rows of one record that can be shown.
    pub fn rows_max(&self) -> u64 {
        self.limit.filter(|_| self.order.is_empty()).unwrap_or(u64::MAX)
    }

    pub fn key_exprs(&self) -> Vec<Expr> {
        self.keys.iter().map(|key| key.0.clone()).collect()
    }
}

fn inputs(select: &Select, catalog: &Catalog) -> Result<Vec<FromSource>> {
    let mut inputs = Vec::<FromSource>::new();
    for relation in [&select.from].into_iter().chain(select.joins.iter().map(|join| &join.relation)) {
        let source = catalog.live_source(&relation.name)?;
        let alias = &relation.alias;
        let is_new = inputs.iter().all(|input| input.source.name != source.name);
        ensure!(
            is_new,
            relation.name.at,
            "`{}` cannot be joined with itself; copy it with CREATE ... AS SELECT and join the copy",
            source.name
        );
        ensure!(
            inputs.iter().all(|input| input.alias != alias.text),
            alias.at,
            "two sources are called `{}`; rename one with AS",
            alias.text
        );
        inputs.push(FromSource::new(inputs.len(), alias.text.clone(), source));
    }
    Ok(inputs)
}

fn filter(
    condition: &Option<JoinCondition>,
    bind: &mut dyn FnMut(&ExprNode) -> Result<Expr>,
) -> Result<Option<Filter>> {
    let Some(JoinCondition { node, text }) = condition else { return Ok(None) };
    let expr = bind(node)?;
    require_boolean(&expr).map(|()| Some(Filter { expr, text: text.clone() }))
}

fn key_list(nodes: &[ExprNode], binder: &mut Binder, clause: &str) -> Result<Vec<Expr>> {
    let mut keys = Vec::new();
    for node in nodes {
        let key = binder.scalar(node, clause)?;
        if key.ty == Type::Null && nodes.len() == 1 {
            break;
        }
        check_key_type(&key.ty, node.at)?;
        ensure!(!keys.contains(&key), node.at, "{clause} lists {} twice; remove one", binder.describe(&key));
        keys.push(key);
    }
    Ok(keys)
}

pub fn check_key_type(ty: &Type, at: usize) -> Result<()> {
    ensure!(*ty != Type::Null, at, "NULL cannot be part of a key; remove it");
    let has_map = ty.contains(&mut |part| matches!(part, Type::Map(..)));
    ensure!(
        !has_map,
        at,
        "a key cannot hold a MAP, because equal maps can have different bytes; use a STRUCT"
    );
    Ok(())
}

fn check_clauses(select: &Select, results: &[&Expr], aggregates: bool, input: SourceKind) -> Result<()> {
    let is_stream = input == SourceKind::Stream;
    if let Some(node) = select.group_by.first().or(select.having.as_ref().map(|having| &having.node)) {
        ensure!(
            aggregates,
            node.at,
            "GROUP BY and HAVING need an aggregate function; select one, such as COUNT(*)"
        );
    }

    if let Some(node) = select.partition_by.first() {
        ensure!(!aggregates, node.at, "GROUP BY already sets the key; remove PARTITION BY");
        ensure!(is_stream, node.at, "a table cannot get a new key with PARTITION BY; use GROUP BY");
    }

    if let Some(window) = select.window {
        ensure!(
            aggregates,
            window.at,
            "WINDOW needs GROUP BY and an aggregate function; a join takes WITHIN"
        );
        ensure!(is_stream, window.at, "a table cannot be windowed; read its topic as a stream");
    }

    ensure!(
        select.emit != Some(Emit::Final) || select.window.is_some(),
        select.at,
        "only windows have final results; add WINDOW, or use EMIT CHANGES"
    );

    if let Some(call) = results.iter().find_map(|expr| expr.find(Op::is_explode)) {
        ensure!(
            !aggregates,
            call.at,
            "a table function cannot be part of an aggregation; select it into a stream first"
        );
        ensure!(is_stream, call.at, "a table function needs a stream, because a table has one row per key");
    }
    Ok(())
}

/// Checks that an expression has one value for each group.
fn check_grouped(expr: &Expr, keys: &[Expr], binder: &Binder) -> Result<()> {
    match &expr.op {
        _ if keys.contains(expr) => Ok(()),
        Op::Aggregate(aggregate) if binder.inputs[0].source.kind == SourceKind::Table => {
            aggregate.require_subtract(expr.at)
        }
        Op::Aggregate(_) => Ok(()),
        Op::Column(_) | Op::Read(Slot::Key) => bail!(
            expr.at,
            "{} can differ within a group; add it to GROUP BY, or aggregate it, as with LATEST_BY_OFFSET",
            binder.describe(expr)
        ),
        _ => expr.args.iter().try_for_each(|arg| check_grouped(arg, keys, binder)),
    }
}

/// Applies ksqlDB's default: a window stays open for a day, unless the query waits for it to close.
fn windows(clause: WindowClause, is_final: bool) -> Windows {
    let spare_ms = clause.retention_ms.map_or(DAY_MS, |ms| ms - clause.shape.retention_ms_min());
    let default_ms = if is_final { 0 } else { spare_ms.min(DAY_MS - clause.size_ms).max(0) };
    let windows = clause.shape.grace(clause.grace_ms.unwrap_or(default_ms));
    clause.retention_ms.map_or(windows, |ms| windows.retention(ms))
}
