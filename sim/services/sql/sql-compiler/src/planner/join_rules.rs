//! Decides which kind of join each `JOIN` is, and what the result's key is.

use trial_sorted::Sort;
use trial_streams_operators::{JoinWindows, RowColumn};

use super::check_key_type;
use super::select_list::Aliases;
use crate::SourceKind::{Stream, Table};
use crate::bind::{Binder, FromSource};
use crate::error::{Result, bail, ensure};
use crate::expr::{ComparisonOperator, Expr, Slot};
use crate::syntax::{Form, JoinClause, JoinType, Select};

/// Joins the next input to the result so far.
#[derive(Clone, Debug, PartialEq)]
pub struct JoinStep {
    pub ty: JoinType,
    pub method: Method,
    pub left: JoinSide,
    pub right: JoinSide,
}

#[derive(Clone, Copy, Debug, PartialEq)]
pub enum Method {
    Streams(JoinWindows),
    Lookup,
    PrimaryKey,
    ForeignKey,
}

#[derive(Clone, Debug, PartialEq)]
pub struct JoinSide {
    pub on: Expr,
    /// The records already have `on` as their key.
    pub is_key: bool,
}

/// Returns the joins and, for each part of their result's key, the columns that hold it.
pub fn analyze(select: &Select, binder: &mut Binder) -> Result<(Vec<JoinStep>, Vec<Vec<Expr>>)> {
    let inputs = binder.inputs;
    let mut keys: Vec<Vec<Expr>> = inputs[0].keys(select.at).into_iter().map(|key| vec![key]).collect();
    let mut steps = Vec::new();

    for (join, index) in select.joins.iter().zip(1..) {
        let [(owner, left), (_, right)] = sides(join, index, binder)?;
        let is_known_key = matches!(&keys[..], [equal] if equal.contains(&left));
        // Joins by primary key never change the key, so that of any earlier table stands for it.
        let is_primary = left.slot() == Some(Slot::Key)
            && inputs[0].source.kind == Table
            && steps.iter().all(|step: &JoinStep| step.method == Method::PrimaryKey);
        let left = JoinSide { is_key: is_known_key || is_primary, on: left };
        let right = JoinSide { is_key: right.slot() == Some(Slot::Key), on: right };

        let step =
            JoinStep { ty: join.ty, method: method(join, &inputs[..=index], &left, &right)?, left, right };
        check_windows(&step, &inputs[owner], &inputs[index], join.at)?;

        if step.method != Method::ForeignKey {
            check_partitions(&inputs[0], &inputs[index], join.relation.name.at)?;
            let mut equal = if is_known_key { keys.remove(0) } else { vec![step.left.on.clone()] };
            equal.push(step.right.on.clone());
            keys = vec![if join.ty == JoinType::Full { Vec::new() } else { equal }];
        }
        steps.push(step);
    }

    if let (Some(last), [equal]) = (steps.last(), &mut keys[..]) {
        equal.retain(|key| key.column().is_some());
        if equal.is_empty() {
            binder.synthetic_key =
                Some(RowColumn::new(Aliases::new(inputs).fresh("ROWKEY"), last.left.on.ty.clone()));
            equal.push(last.left.on.read_from(Slot::Key));
        }
    }
    Ok((steps, keys))
}

/// Returns the two sides of the condition with the input of each, the new input last.
fn sides(join: &JoinClause, index: usize, binder: &mut Binder) -> Result<[(usize, Expr); 2]> {
    let on = &join.on;
    let alias = &join.relation.alias.text;
    ensure!(
        matches!(on.form, Form::Compare(ComparisonOperator::Eq)),
        on.at,
        "ON takes one equality, such as a.id = b.id; move other conditions to WHERE"
    );

    let mut side = |side: usize| {
        let expr = binder.scalar(&on.args[side], "ON")?;
        let mut owners: Vec<_> = expr.parts().filter_map(Expr::column).map(|id| id.input).collect();
        owners.dedup();
        let [owner] = owners[..] else {
            bail!(expr.at, "each side of ON must use columns of exactly one source")
        };
        Ok((owner, expr))
    };

    let mut sides = [side(0)?, side(1)?];
    sides.stable_sort_by_key(|(input, _)| *input);
    let [(left_input, left), (right_input, right)] = &sides;
    ensure!(
        *left_input < index && *right_input == index,
        on.at,
        "ON must compare `{alias}` with a source that comes before it"
    );
    ensure!(
        left.ty == right.ty,
        on.at,
        "the join compares {} with {}; CAST one side so that the keys have one type",
        left.ty,
        right.ty
    );
    check_key_type(&left.ty, on.at)?;
    Ok(sides)
}

fn method(join: &JoinClause, inputs: &[FromSource], left: &JoinSide, right: &JoinSide) -> Result<Method> {
    let at = join.at;
    let other = &inputs[inputs.len() - 1].source;
    let method = match (inputs[0].source.kind, other.kind, join.within) {
        (Stream, Stream, Some(windows)) => return Ok(Method::Streams(windows)),
        (Stream, Stream, None) => {
            bail!(at, "a join of two streams needs a window; add WITHIN 1 HOUR, for example, before ON")
        }
        (Table, Stream, _) => bail!(at, "a table cannot be joined with a stream; put the stream first"),
        (_, Table, Some(_)) => bail!(at, "a join with a table has no window; remove WITHIN"),
        _ if other.schema.key.len() > 1 => bail!(
            at,
            "`{}` has several key columns, and ON takes one; declare the key as one STRUCT",
            other.name
        ),
        _ if !right.is_key => bail!(
            right.on.at,
            "the table `{}` can only be joined on its primary key; use `{}`",
            other.name,
            other.schema.key[0].name
        ),
        (Stream, Table, _) => Method::Lookup,
        _ if left.is_key => return Ok(Method::PrimaryKey),
        _ if inputs.len() > 2 => {
            bail!(at, "only the first join can use a foreign key; split the query in two")
        }
        _ => Method::ForeignKey,
    };

    ensure!(
        matches!(join.ty, JoinType::Inner | JoinType::Left),
        at,
        "a join that looks rows up in a table cannot be RIGHT or FULL; use JOIN or LEFT JOIN"
    );
    Ok(method)
}

fn check_windows(step: &JoinStep, left: &FromSource, right: &FromSource, at: usize) -> Result<()> {
    ensure!(
        left.source.window == right.source.window,
        at,
        "the keys of `{}` and `{}` are not windowed alike, so they never match",
        left.source.name,
        right.source.name
    );
    ensure!(
        left.source.window.is_none() || (step.left.is_key && step.right.is_key),
        at,
        "windowed sources can only be joined on their keys"
    );
    Ok(())
}

fn check_partitions(left: &FromSource, right: &FromSource, at: usize) -> Result<()> {
    let left = &left.source;
    let right = &right.source;
    let (fewer, more) = if left.partitions < right.partitions { (left, right) } else { (right, left) };
    let name = &fewer.name;
    let count = more.partitions;
    let kind = fewer.kind;
    ensure!(
        fewer.partitions == count,
        at,
        "the two sides of a join need the same number of partitions, but the topic `{}` has {count} and `{}` has {}; \
         join a copy instead: CREATE {kind} {name}_{count} WITH (PARTITIONS={count}) AS SELECT * FROM {name};",
        more.topic,
        fewer.topic,
        fewer.partitions
    );
    Ok(())
}
