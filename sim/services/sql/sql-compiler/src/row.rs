//! The records of a stream or table as rows with named columns, for tests and expectations to compare.

use trial_schema_formats::{KEY_SCHEMA_HEADER, VALUE_SCHEMA_HEADER};
use trial_sorted::SortedMap;
use trial_streams_operators::{Codec, Framing, Header, KnownSchemas, Record, RowColumn, Type, Value};

use crate::{HeaderColumn, Source, SourceKind};

const ROWTIME: &str = "ROWTIME";
const WINDOW_BOUNDS: [&str; 2] = ["WINDOWSTART", "WINDOWEND"];
/// The most characters of a value that a row's text shows.
const SHOWN_MAX: usize = 200;

/// A decoded record.
#[derive(Clone, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub struct Row {
    /// The values by column. A missing one is null.
    pub cells: SortedMap<String, Value>,
    /// True if the record has no value.
    pub is_tombstone: bool,
}

impl Row {
    /// Returns the row with exactly these columns.
    pub fn only(&self, columns: &[RowColumn]) -> Row {
        let cell = |column: &RowColumn| (column.name.clone(), self.cells.get(&column.name).cloned().into());
        Row { cells: columns.iter().map(cell).collect(), is_tombstone: self.is_tombstone }
    }

    /// Shows these columns, as in `ID=1, NAME='ada'`.
    pub fn to_text(&self, columns: &[RowColumn]) -> String {
        let cells = columns.iter().filter_map(|column| {
            let mut text = match self.cells.get(&column.name).unwrap_or(&Value::Null) {
                Value::Null if self.is_tombstone => return None,
                Value::String(text) => format!("'{text}'"),
                value => value.to_text(&column.ty),
            };
            if let Some((end, _)) = text.char_indices().nth(SHOWN_MAX) {
                text.replace_range(end.., "...");
            }
            Some(format!("{}={}", column.name, text.replace('\n', "\\n")))
        });
        let mark = self.is_tombstone.then(|| "a tombstone".to_owned());
        Vec::from_iter(mark.into_iter().chain(cells)).join(", ")
    }
}

/// Lists the `rows` that are left when each of `others` has taken an equal one.
pub fn unmatched<'a>(rows: &'a [Row], others: &[Row]) -> Vec<&'a Row> {
    let mut free: SortedMap<&Row, usize> = SortedMap::new();
    for other in others {
        *free.entry(other).or_default() += 1;
    }

    let mut left = Vec::new();
    for row in rows {
        match free.get_mut(row) {
            Some(count) if *count > 0 => *count -= 1,
            _ => left.push(row),
        }
    }
    left
}

impl Source {
    /// Lists the columns of its rows: its own, `ROWTIME`, and the bounds of its window.
    pub fn row_columns(&self) -> Vec<RowColumn> {
        let time = RowColumn::new(ROWTIME, Type::BigInt);
        self.schema.columns().cloned().chain([time]).chain(self.window_columns()).collect()
    }

    /// Lists the columns that tell a table's rows apart, or that a stream's rows are ordered by.
    pub fn key_columns(&self) -> Vec<RowColumn> {
        let bounds = self.window_columns().filter(|_| self.kind == SourceKind::Table);
        self.schema.key.iter().cloned().chain(bounds).collect()
    }

    fn window_columns(&self) -> impl Iterator<Item = RowColumn> {
        self.window.into_iter().flat_map(|_| WINDOW_BOUNDS.map(|name| RowColumn::new(name, Type::BigInt)))
    }

    /// Returns what [`row`](Self::row) needs besides a record's key and value.
    pub fn framing(&self) -> Framing {
        Framing {
            key: self.key_codec.format().uses_registry() && !self.schema.key.is_empty(),
            value: self.value_codec.format().uses_registry(),
            headers: !self.headers.is_empty(),
        }
    }

    /// Decodes one of its records. An error gives the cause.
    pub fn row(
        &self,
        mut key: Option<&[u8]>,
        value: Option<&[u8]>,
        timestamp: i64,
        headers: &[Header],
        schemas: &KnownSchemas,
    ) -> Result<Row, String> {
        let read = |codec: &Codec, bytes, id_header| {
            let schemas = schemas.of(&self.topic, id_header == KEY_SCHEMA_HEADER);
            codec.read(bytes, Header::last(headers, id_header), schemas).map_err(|error| error.to_string())
        };
        let mut cells = SortedMap::from([(ROWTIME.to_owned(), Value::BigInt(timestamp))]);
        if let (Some(kind), Some(bytes)) = (self.window, key) {
            let (bare, window) = kind.split(bytes).ok_or("its key is too short to end with a window")?;
            cells.extend(
                WINDOW_BOUNDS.map(str::to_owned).into_iter().zip([window.start.into(), window.end.into()]),
            );
            key = Some(bare);
        }

        let key = key.filter(|_| !self.schema.key.is_empty());
        let key = read(&self.key_codec, key, KEY_SCHEMA_HEADER)?;
        let key = if self.schema.key.len() == 1 { Value::row([key]) } else { key };
        let mut record =
            Record { value: read(&self.value_codec, value, VALUE_SCHEMA_HEADER)?, ..Record::default() };
        HeaderColumn::append(&self.headers, &mut record, headers);
        for (columns, row) in [(&self.schema.key, &key), (&self.schema.value, &record.value)] {
            cells.extend(
                columns.iter().enumerate().map(|(index, it)| (it.name.clone(), row.field(index).clone())),
            );
        }
        Ok(Row { cells, is_tombstone: value.is_none() })
    }
}
