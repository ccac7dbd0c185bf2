//! Functions on arrays, maps and nulls.

use trial_sorted::{Sort, SortedSet};
use trial_streams_operators::{RowColumn, Type, Value};

use super::Kind::*;
use super::{Args, Function, TOO_LARGE, array_of, can_repeat, function, of};

const CUBE_COLUMNS_MAX: usize = 16;

pub(super) static FUNCTIONS: &[Function] = &[
    function("ARRAY_CONCAT", &[ArrayT, ArrayT], ArrayT, |a| {
        a.present().next().and(array_of(a.present().flat_map(Value::items).cloned()))
    }),
    function("ARRAY_CONTAINS", &[ArrayT, T], Boolean, |a| of(a.values[0].items().contains(&a.values[1]))),
    function("ARRAY_DISTINCT", &[ArrayT], ArrayT, |a| distinct(&mut a.items(0)?.iter())),
    function("ARRAY_EXCEPT", &[ArrayT, ArrayT], ArrayT, |a| select_by_membership(a, false)),
    function("ARRAY_INTERSECT", &[ArrayT, ArrayT], ArrayT, |a| select_by_membership(a, true)),
    function("ARRAY_JOIN", &[ArrayT, Optional, Str], Str, join),
    function("ARRAY_LENGTH", &[ArrayT], Int, |a| of(a.items(0)?.len() as i32)),
    function("ARRAY_MAX", &[ArrayT], T, |a| of(a.items(0)?.iter().max().cloned())),
    function("ARRAY_MIN", &[ArrayT], T, |a| {
        of(a.items(0)?.iter().filter(|item| !item.is_null()).min().cloned())
    }),
    function("ARRAY_REMOVE", &[ArrayT, T], ArrayT, |a| {
        array_of(a.items(0)?.iter().filter(|item| **item != a.values[1]).cloned())
    }),
    function("ARRAY_SORT", &[ArrayT, Optional, Str], ArrayT, sort),
    function("ARRAY_UNION", &[ArrayT, ArrayT], ArrayT, |a| {
        distinct(&mut a.items(0)?.iter().chain(a.items(1)?))
    }),
    function("AS_MAP", &[Strings, ArrayT], MapT, as_map),
    function("AS_VALUE", &[T], T, first_present),
    function("COALESCE", &[T, More], T, first_present),
    function("ELT", &[Int, Optional, Str, More], Str, |a| {
        of(usize::try_from(a.int(0)?).ok().and_then(|index| a.str(index)))
    }),
    function("ENTRIES", &[MapT, Boolean], Derived(entries_type), |a| {
        each_entry(a, |(key, value)| Value::row([key, value]))
    }),
    function("FIELD", &[Str, More], Int, position),
    function("IFNULL", &[T, Optional, T], T, first_present),
    function("MAP_KEYS", &[MapT], Strings, |a| each_entry(a, |entry| entry.0)),
    function("MAP_UNION", &[MapT, MapT], MapT, |a| {
        a.present().next().map(|_| Value::map(a.present().flat_map(Value::entries).cloned().collect()))
    }),
    function("MAP_VALUES", &[MapT], ArrayT, |a| each_entry(a, |entry| entry.1)),
    function("NULLIF", &[T, T], T, |a| of(a.get(0).filter(|value| **value != a.values[1]).cloned())),
    function("SLICE", &[ArrayT, Int, Int], ArrayT, slice),
];

pub(super) static TABLE_FUNCTIONS: &[Function] = &[
    function("CUBE_EXPLODE", &[ArrayT], Derived(|item| item.array().array()), cube),
    function("EXPLODE", &[ArrayT], ArrayT, first_present),
];

fn first_present(args: &Args) -> Option<Value> {
    args.present().next().cloned()
}

fn distinct(items: &mut dyn Iterator<Item = &Value>) -> Option<Value> {
    let mut seen = SortedSet::new();
    array_of(items.filter(|item| seen.insert(*item)).cloned())
}

fn select_by_membership(args: &Args, in_second: bool) -> Option<Value> {
    let second: SortedSet<_> = args.items(1)?.iter().collect();
    distinct(&mut args.items(0)?.iter().filter(|item| second.contains(item) == in_second))
}

fn join(args: &Args) -> Option<Value> {
    let items: Vec<_> = args.items(0)?.iter().map(Value::to_string).collect();
    let separator = args.str_or(1, ",").unwrap_or_default();
    args.require(!args.ty(0).item().is_nested(), "the items are not scalars")?;
    args.require(can_repeat(separator.as_bytes(), items.len()), TOO_LARGE)?;
    of(items.join(separator))
}

/// Sorts with nulls last in either direction.
fn sort(args: &Args) -> Option<Value> {
    let mut items = args.items(0)?.to_vec();
    items.stable_sort();
    let nulls = items.partition_point(Value::is_null);
    match args.str_or(1, "ASC")?.to_uppercase().as_str() {
        "ASC" | "ASCENDING" => items.rotate_left(nulls),
        "DESC" | "DESCENDING" => items.reverse(),
        _ => return None,
    }
    of(Value::array(items))
}

fn as_map(args: &Args) -> Option<Value> {
    let values = args.items(1)?.iter().cloned().chain(std::iter::repeat(Value::Null));
    of(Value::map(args.items(0)?.iter().cloned().zip(values).collect()))
}

fn entries_type(value: Type) -> Type {
    Type::Struct([RowColumn::new("K", Type::String), RowColumn::new("V", value)].into()).array()
}

fn each_entry(args: &Args, item: fn((Value, Value)) -> Value) -> Option<Value> {
    array_of(args.get(0)?.entries().iter().cloned().map(item))
}

fn position(args: &Args) -> Option<Value> {
    of((1..args.values.len()).find(|index| args.get(*index) == args.values.first()).unwrap_or(0) as i32)
}

fn slice(args: &Args) -> Option<Value> {
    let items = args.items(0)?;
    let start = usize::try_from(args.int(1).unwrap_or(1) - 1).ok()?;
    let end = args.int(2).map_or(Ok(items.len()), usize::try_from).ok()?;
    of(Value::Array(items.get(start..end)?.into()))
}

/// Lists every distinct way to replace some of the items with `NULL`.
fn cube(args: &Args) -> Option<Value> {
    let mut rows = vec![Vec::new()];
    args.require(args.items(0)?.len() <= CUBE_COLUMNS_MAX, "the array has more than 16 items")?;
    for item in args.items(0)? {
        let mut choices = vec![Value::Null, item.clone()];
        choices.dedup();
        rows =
            rows.iter().flat_map(|row| choices.chunks(1).map(move |choice| [row, choice].concat())).collect();
    }
    array_of(rows.into_iter().map(Value::array))
}
