//! Decides where a query finds the columns of its inputs, and reads the inputs.

use std::sync::Arc;

use trial_sorted::SortedSet;
use trial_streams_operators::{
    Codec, Consumed, Format, Position, Record, Serde, StreamsBuilder, Type, Value,
};

use super::{Flow, QueryAnalysis, QueryShape};
use crate::expr::{ColumnId, Expr, Op, Slot};
use crate::{HeaderColumn, Source, SourceKind};

/// The form of the rows that leave `FROM`.
#[derive(Clone, Debug, PartialEq)]
pub enum RowLayout {
    /// The records of the one input, as they were decoded.
    Direct,
    /// Rows of just these columns, in order. Joins and tables store rows, and a stored row no longer has
    /// the key, time and position of its record.
    Packed(Vec<ColumnId>),
}

impl RowLayout {
    pub fn new(query: &QueryAnalysis, values: &[Expr]) -> RowLayout {
        let having = query.grouping().and_then(|grouping| grouping.having.as_ref());
        let mut exprs: Vec<&Expr> =
            query.filter.iter().chain(having).map(|filter| &filter.expr).chain(values).collect();
        exprs.extend(
            query
                .joins
                .iter()
                .flat_map(|join| [&join.left, &join.right])
                .filter(|side| !side.is_key)
                .map(|side| &side.on),
        );
        exprs.extend(
            query.keys.iter().map(|key| &key.0).filter(|_| !matches!(query.shape, QueryShape::Project)),
        );
        let used: SortedSet<_> = exprs.into_iter().flat_map(Expr::parts).filter_map(Expr::column).collect();
        let is_table = query.inputs[0].source.kind == SourceKind::Table;
        let gets_lost = |id: &ColumnId| id.slot.is_position() || (is_table && id.slot == Slot::Timestamp);
        if query.joins.is_empty() && !used.iter().any(gets_lost) {
            RowLayout::Direct
        } else {
            RowLayout::Packed(used.into_iter().collect())
        }
    }

    /// Returns the layout of one input's rows before they are joined.
    pub fn of_input(&self, input: usize) -> RowLayout {
        match self {
            RowLayout::Direct => RowLayout::Direct,
            RowLayout::Packed(columns) => {
                RowLayout::Packed(columns.iter().copied().filter(|id| id.input == input).collect())
            }
        }
    }

    pub fn packed(&self) -> &[ColumnId] {
        if let RowLayout::Packed(columns) = self { columns } else { &[] }
    }

    /// Replaces an expression's columns with their places in the rows.
    pub fn place(&self, expr: &Expr) -> Expr {
        expr.rewrite(&mut |part| {
            let id = part.column()?;
            Some(part.read_from(match self {
                RowLayout::Direct => id.slot,
                RowLayout::Packed(columns) => {
                    Slot::Value(columns.binary_search(&id).expect("every used column is packed"))
                }
            }))
        })
    }

    /// Reads a source into rows of this layout. A table is kept in `store`.
    pub fn read<'b>(&self, builder: &'b StreamsBuilder, source: &Source, store: &str) -> Flow<'b> {
        let key = if source.schema.key.is_empty() {
            &Codec::new(Format::None, Type::Null)
        } else {
            &source.key_codec
        };
        let mut consumed = Consumed::with(serde(key), serde(&source.value_codec));
        if let Some(window) = source.window {
            consumed = consumed.windowed(window);
        }
        if !source.headers.is_empty() {
            let columns = source.headers.clone();
            consumed =
                consumed.headers(move |record, headers| HeaderColumn::append(&columns, record, headers));
        }

        // A record that is prepared is decoded twice, so a stream packs its rows afterwards if it can.
        let slots = || self.packed().iter().map(|id| id.slot);
        let packs_later = *self != RowLayout::Direct
            && source.kind == SourceKind::Stream
            && source.timestamp.is_none()
            && !slots().any(Slot::is_position);
        if packs_later {
            let columns = slots().map(|slot| Expr::leaf(Op::Read(slot), Type::Null, 0));
            return Flow::Stream(builder.stream(&source.topic, consumed)).project(row(columns.collect()));
        }

        if source.timestamp.is_some() || *self != RowLayout::Direct {
            let timestamp = source.timestamp.clone();
            let layout = self.clone();
            consumed = consumed.prepare(move |record, position| {
                record.timestamp =
                    timestamp.as_ref().map_or(Ok(record.timestamp), |column| column.read(record))?;
                layout.pack(record, position);
                Ok(())
            });
        }

        match source.kind {
            SourceKind::Stream => Flow::Stream(builder.stream(&source.topic, consumed)),
            SourceKind::Table => Flow::Table(builder.table(&source.topic, consumed).materialized(store)),
        }
    }

    fn pack(&self, record: &mut Record, position: Position) {
        if let RowLayout::Packed(columns) = self
            && !record.value.is_null()
        {
            record.value = Value::row(columns.iter().map(|id| match id.slot {
                Slot::Partition => position.partition.into(),
                Slot::Offset => position.offset.into(),
                slot => slot.read(record),
            }));
        }
    }
}

/// Combines expressions into one that gives their row.
pub fn row(args: Vec<Expr>) -> Expr {
    Expr { op: Op::Struct, args, ..Expr::literal(Value::Null, 0) }
}

/// Combines expressions into one that gives their key.
pub fn key(mut parts: Vec<Expr>) -> Expr {
    if parts.len() > 1 { row(parts) } else { parts.pop().unwrap_or(Expr::literal(Value::Null, 0)) }
}

pub fn serde(codec: &Codec) -> Serde {
    Arc::new(codec.clone())
}
