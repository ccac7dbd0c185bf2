//! `INSERT INTO ... VALUES`.

use bytes::Bytes;
use trial_sorted::SortedMap;
use trial_streams_operators::{Codec, Context, KnownSchemas, Record, RowColumn, Type, Value};

use super::Catalog;
use super::sources::check_writable;
use super::subjects::registry_subject;
use crate::bind::Binder;
use crate::bind::coerce::{convert, is_assignable};
use crate::error::{Mistake, Result, bail, ensure};
use crate::expr::{ComparisonOperator, Expr, Op};
use crate::syntax::{ExprNode, Name};
use crate::{Insert, Source, SourceKind, Statement};

pub(super) const ROWTIME: &str = "ROWTIME";

impl Catalog {
    pub(super) fn insert_values(
        &self,
        name: &Name,
        mut columns: Vec<Name>,
        values: &[ExprNode],
    ) -> Result<Statement> {
        let sink = self.writable_source(name)?;
        let at = name.at;
        if columns.is_empty() {
            columns.extend(sink.schema.columns().map(|column| Name { text: column.name.clone(), at }));
        }
        if let Some(Name { text, at }) = columns.iter().find(|name| sink.is_header(&name.text)) {
            bail!(*at, "INSERT cannot write the header column `{text}`; list only the other columns");
        }

        let given = self.assign_values(&sink, &columns, values)?;
        self.encode_row(sink, given, at).map(Statement::Insert)
    }

    pub(super) fn writable_source(&self, name: &Name) -> Result<Source> {
        let sink = self.live_source(name)?;
        let at = name.at;
        check_writable(&sink, at)?;
        ensure!(
            sink.window.is_none(),
            at,
            "`{}` is windowed; insert into the stream that it comes from",
            sink.name
        );
        Ok(sink)
    }

    pub(super) fn encode_row(
        &self,
        mut sink: Source,
        mut given: SortedMap<String, Value>,
        at: usize,
    ) -> Result<Insert> {
        let timestamp = given.get(ROWTIME).and_then(Value::as_i64);
        ensure!(timestamp.is_none_or(|ms| ms >= 0), at, "ROWTIME cannot be negative");

        let mut row = |columns: &[RowColumn]| {
            Value::row(columns.iter().map(|column| given.remove(&column.name).into()))
        };
        let key = row(&sink.schema.key);
        let value = row(sink.value_and_header_columns().0);
        if sink.kind == SourceKind::Table
            && let Some(index) = key.items().iter().position(Value::is_null)
        {
            bail!(at, "a table's row needs its primary key; give `{}` a value", sink.schema.key[index].name);
        }

        self.choose_writers(&mut sink, at)?;
        let registered = self.register_writers(&mut sink, at);
        let key = encode(&sink.key_codec, if key.items().len() > 1 { &key } else { key.field(0) }, at)?;
        let value = encode(&sink.value_codec, &value, at)?;
        registered?;

        let codecs = [&sink.key_codec, &sink.value_codec];
        Ok(Insert {
            key,
            value,
            unregistered: codecs.map(|codec| registry_subject(codec).filter(|it| it.id.is_none()).cloned()),
            topic: sink.topic,
            timestamp,
        })
    }

    fn assign_values(
        &self,
        sink: &Source,
        names: &[Name],
        values: &[ExprNode],
    ) -> Result<SortedMap<String, Value>> {
        let listed = || names.iter().map(|name| &*name.text).collect::<Vec<_>>().join(", ");
        ensure!(
            names.len() == values.len(),
            values.last().map_or(0, |value| value.at),
            "expected one value for each of ({}), found {}",
            listed(),
            values.len()
        );

        let row_time = RowColumn::new(ROWTIME, Type::BigInt);
        let columns = || sink.schema.columns().chain([&row_time]);
        let mut given = SortedMap::new();
        for (name, node) in names.iter().zip(values) {
            let unknown = || {
                Mistake::unknown(
                    name.at,
                    "column",
                    &name.text,
                    &columns().map(|column| &*column.name).collect::<Vec<_>>(),
                )
            };
            let value =
                self.evaluate(node, columns().find(|column| column.name == name.text).ok_or_else(unknown)?)?;
            ensure!(
                given.insert(name.text.clone(), value).is_none(),
                name.at,
                "`{}` is listed twice; remove one",
                name.text
            );
        }

        Ok(given)
    }

    pub(super) fn evaluate(&self, node: &ExprNode, column: &RowColumn) -> Result<Value> {
        let expr = Binder::default().scalar(node, "VALUES")?;
        ensure!(
            is_assignable(&expr.ty, &column.ty),
            node.at,
            "`{}` is {}, but this value is {}",
            column.name,
            column.ty,
            expr.ty
        );
        // The key makes UUID() differ between statements.
        let record =
            Record { key: self.statements_executed.into(), timestamp: self.clock_ms, ..Record::default() }
                .within(Context::at(self.clock_ms));
        let value = expr.try_eval(&record);
        if let Some(failure) = record.context.first_failure() {
            bail!(node.at, "cannot compute {failure}");
        }
        let Some(value) = value else {
            bail!(node.at, "this value cannot be computed; look for a NULL operand")
        };

        let mut converted = Expr::leaf(Op::Literal(value.clone()), expr.ty, node.at);
        convert(&mut converted, &column.ty)?;
        let converted = converted.eval(&record);
        let is_rounded =
            matches!(converted, Value::Decimal(_)) && ComparisonOperator::NotEq.holds(&value, &converted);
        ensure!(!is_rounded, node.at, "{value} has too many decimal places for {}; round it", column.ty);
        Ok(converted)
    }
}

/// Encodes a key or value. A schema that has no id yet gets 0.
fn encode(codec: &Codec, value: &Value, at: usize) -> Result<Option<Bytes>> {
    let Some(subject) = codec.subject() else { return Ok(codec.to_bytes(value)) };
    let mut schemas = KnownSchemas::default();
    if subject.id.is_none() {
        schemas.register(subject, 0);
    }
    codec.write(value, &schemas).map_err(|why| {
        Mistake::new(at, format!("the row does not fit the schema of `{}`: {why}", subject.name))
    })
}
