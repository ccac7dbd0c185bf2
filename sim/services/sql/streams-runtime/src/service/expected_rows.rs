//! Reads the rows of `[[expect.queries]]`, with the types of their stream or table.

use toml::Table;
use trial_sql_compiler::{Catalog, Row, Source};
use trial_streams_operators::{RowColumn, Type, Value};
use trial_text::nearest;

use super::{ExpectedQuery, QueryEntry};

/// The rows that a query's result must have.
pub(crate) struct ExpectedRows<'a> {
    pub source: &'a Source,
    /// The columns that any of the rows names.
    pub columns: Vec<RowColumn>,
    pub rows: Vec<Row>,
    /// True if the result may have no others.
    pub is_complete: bool,
}

impl ExpectedQuery {
    /// Returns `rows` and `rows_include`, as far as they are given. An error has the key and the cause.
    pub(crate) fn expected_rows<'a>(
        &self,
        query: &'a QueryEntry,
    ) -> Result<Vec<ExpectedRows<'a>>, (&'static str, String)> {
        if self.rows_of.is_some() && self.rows.is_none() && self.rows_include.is_none() {
            return Err(("rows_of", "add rows or rows_include".to_owned()));
        }
        if self.rows_include.as_ref().is_some_and(Vec::is_empty) {
            return Err((
                "rows_include",
                "list a row; to expect that there is none, write rows = []".to_owned(),
            ));
        }

        let mut all = Vec::new();
        for (key, tables, is_complete) in
            [("rows", &self.rows, true), ("rows_include", &self.rows_include, false)]
        {
            let Some(tables) = tables else { continue };
            let source =
                self.sink(query).map_err(|what| (self.rows_of.as_ref().map_or(key, |_| "rows_of"), what))?;
            let (columns, rows) = read(tables, source, &query.program.catalog).map_err(|what| (key, what))?;
            all.push(ExpectedRows { source, columns, rows, is_complete });
        }
        Ok(all)
    }

    fn sink<'a>(&self, query: &'a QueryEntry) -> Result<&'a Source, String> {
        let sinks = Vec::from_iter(query.program.applications.iter().map(|application| &application.sink));
        let names = Vec::from_iter(sinks.iter().map(|sink| sink.name.as_str()));
        match &self.rows_of {
            None => Ok(sinks.last().expect("a compiled entry has a query")),
            Some(name) => find(name, &names, "result").map(|index| sinks[index]),
        }
    }
}

fn read(tables: &[Table], source: &Source, catalog: &Catalog) -> Result<(Vec<RowColumn>, Vec<Row>), String> {
    let mut columns = source.row_columns();
    let mut rows = Vec::new();
    for (table, number) in tables.iter().zip(1..) {
        let cells = fields(table, &columns, catalog).map_err(|what| format!("row {number}: {what}"))?;
        if cells.is_empty() {
            return Err(format!("row {number} names no column"));
        }
        let cells = cells.into_iter().map(|(index, value)| (columns[index].name.clone(), value));
        rows.push(Row { cells: cells.collect(), is_tombstone: false });
    }

    // Without a row, a failure still has to show those that there are.
    let is_named = |column: &RowColumn| rows.iter().any(|row| row.cells.contains_key(&column.name));
    columns.retain(|column| rows.is_empty() || is_named(column));
    let rows = rows.iter().map(|row| row.only(&columns)).collect();
    Ok((columns, rows))
}

/// Returns the values of a table, each with the index of its column.
fn fields(table: &Table, columns: &[RowColumn], catalog: &Catalog) -> Result<Vec<(usize, Value)>, String> {
    let names = Vec::from_iter(columns.iter().map(|column| column.name.as_str()));
    let field = |(name, written): (&String, _)| {
        let index = find(name, &names, "column")?;
        Ok((index, value(written, &columns[index], catalog)?))
    };
    table.iter().map(field).collect()
}

fn value(written: &toml::Value, column: &RowColumn, catalog: &Catalog) -> Result<Value, String> {
    let part = |written, ty: &Type| value(written, &RowColumn::new(&column.name, ty.clone()), catalog);
    let literal = match (written, &column.ty) {
        (toml::Value::Array(items), Type::Array(ty)) => {
            return items.iter().map(|item| part(item, ty)).collect::<Result<Vec<_>, _>>().map(Value::array);
        }
        (toml::Value::Table(table), Type::Map(_, ty)) => {
            let entries = table.iter().map(|(key, item)| Ok((key.as_str().into(), part(item, ty)?)));
            return entries.collect::<Result<_, String>>().map(Value::map);
        }
        (toml::Value::Table(table), Type::Struct(columns)) => {
            let mut values = vec![Value::Null; columns.len()];
            for (index, value) in fields(table, columns, catalog)? {
                values[index] = value;
            }
            return Ok(Value::row(values));
        }
        (toml::Value::Array(_) | toml::Value::Table(_), ty) => {
            return Err(format!(
                "`{}` is {ty}, but this value is a TOML {}",
                column.name,
                written.type_str()
            ));
        }
        (toml::Value::String(text), _) => format!("'{}'", text.replace('\'', "''")),
        (toml::Value::Datetime(time), _) => format!("'{time}'"),
        (toml::Value::Float(number), Type::Double) => format!("{number:e}"),
        (toml::Value::Float(number), _) => number.to_string(),
        (toml::Value::Integer(number), _) => number.to_string(),
        (toml::Value::Boolean(truth), _) => truth.to_string(),
    };
    catalog.constant(&literal, column)
}

/// Finds a name as it is written, or else in any case.
fn find(name: &str, known: &[&str], what: &str) -> Result<usize, String> {
    let exact = known.iter().position(|known| *known == name);
    exact.or_else(|| known.iter().position(|known| known.eq_ignore_ascii_case(name))).ok_or_else(|| {
        let near = nearest(&name.to_uppercase(), known.iter().copied());
        let fix = near.map_or_else(
            || format!("use one of {}", known.join(", ")),
            |near| format!("did you mean {near}?"),
        );
        format!("there is no {what} {name:?}; {fix}")
    })
}
