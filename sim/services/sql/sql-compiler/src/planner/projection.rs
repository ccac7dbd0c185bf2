//! Plans the `SELECT` list of a stream, with table functions and `PARTITION BY`.

use std::cell::Cell;

use trial_streams_operators::{Codec, KStream, Record, Value};

use super::layout::{key, serde};
use super::{Flow, Planner, QueryShape};
use crate::expr::{Expr, Op, Slot, charge};

/// The most memory for the rows of one record, which a task holds all at once.
const ROWS_BYTES_MAX: usize = 256 << 20;

impl<'a> Planner<'a> {
    pub(super) fn project_stream(&self, stream: KStream<'a>, row: &Expr, sink_key: &Codec) -> Flow<'a> {
        let rows = Rows::new(&self.layout.place(row), self.query.rows_max());
        if !matches!(self.query.shape, QueryShape::PartitionBy) {
            return match rows.arrays[..] {
                [] => Flow::Stream(stream).project(rows.row),
                _ => Flow::Stream(stream.flat_map_values(move |record| rows.of(record))),
            };
        }
        let parts = self.query.key_exprs();
        // A record without a value keeps the parts of its new key that follow from its old key alone.
        let from_key = |part: &Expr| match part.parts().filter_map(Expr::slot).all(Slot::is_key)
            && self.query.joins.is_empty()
        {
            true => super::RowLayout::Direct.place(part),
            false => Expr::literal(Value::Null, part.at),
        };
        let without_value = key(parts.iter().map(from_key).collect());
        let with_value = self.layout.place(&key(parts));
        Flow::Stream(stream.flat_map_in_window(serde(sink_key), move |record| {
            let key = if record.value.is_null() { &without_value } else { &with_value }.eval(record);
            rows.of(record).into_iter().map(|row| (key.clone(), row)).collect()
        }))
    }
}

/// Computes the result rows of one record. Several table functions advance side by side.
struct Rows {
    arrays: Vec<Expr>,
    row: Expr,
    /// A `LIMIT` makes further rows needless.
    count_max: u64,
}

impl Rows {
    fn new(row: &Expr, count_max: u64) -> Rows {
        let mut arrays = Vec::new();
        let row = row.rewrite(&mut |part| {
            part.op.is_explode().then(|| {
                arrays.push(part.args[0].clone());
                Expr::leaf(Op::Item(arrays.len() - 1), part.ty.clone(), part.at)
            })
        });
        Rows { arrays, row, count_max }
    }

    fn of(&self, record: &Record) -> Vec<Value> {
        if record.value.is_null() {
            return Vec::from_iter(self.arrays.is_empty().then_some(Value::Null));
        }
        let arrays: Vec<_> = self.arrays.iter().map(|array| array.eval(record)).collect();
        let count = arrays.iter().map(|array| array.items().len()).max().unwrap_or(1);

        let mut rows = Vec::new();
        let budget = Cell::new(ROWS_BYTES_MAX);
        for (index, _) in (0..count).zip(0..self.count_max) {
            let row = self.row.eval_exploded(record, &arrays, index);
            if !charge(&budget, &row) {
                record.context.fail(|| format!("{count} rows of one record: they are larger than 256 MiB"));
                return Vec::new();
            }
            rows.push(row);
        }
        rows
    }
}
