//! Writes the rows of a query in the three layouts of ksqlDB.

use serde_json::{Value as Json, json};
use trial_sql_executor::{Ending, Fetched};
use trial_streams_operators::{RowColumn, Type, Value};

use super::{ApiError, DELIMITED, JSON, KSQL_V1};

/// Past this much unsent text, a query waits for its client.
const UNSENT_BYTES_MAX: usize = 256 << 10;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Layout {
    /// A header and each row on a line of their own.
    Delimited,
    /// The same, as one array.
    Array,
    /// An array of objects named `header`, `row`, `finalMessage` and `errorMessage`, one on each line.
    Objects,
}

impl Layout {
    pub fn media_type(self) -> &'static str {
        match self {
            Layout::Delimited => DELIMITED,
            Layout::Array => JSON,
            Layout::Objects => KSQL_V1,
        }
    }
}

#[derive(Clone, Debug)]
pub(crate) struct RowWriter {
    pub layout: Layout,
    pub unsent: String,
    /// True once the status is decided.
    pub has_begun: bool,
    columns: Vec<RowColumn>,
    /// True for a query that may wait long for its next row. Its lines end at once, and not when the next begins.
    is_live: bool,
}

impl RowWriter {
    pub fn new(layout: Layout) -> RowWriter {
        RowWriter { layout, unsent: String::new(), has_begun: false, columns: Vec::new(), is_live: false }
    }

    pub fn is_full(&self) -> bool {
        self.unsent.len() >= UNSENT_BYTES_MAX
    }

    pub fn begin(&mut self, id: &str, columns: &[RowColumn], is_live: bool) {
        let header = if self.layout == Layout::Objects {
            json!({ "header": { "queryId": id, "schema": column_list(columns) } })
        } else {
            json!({
                "queryId": id,
                "columnNames": Vec::from_iter(columns.iter().map(|column| &column.name)),
                "columnTypes": Vec::from_iter(columns.iter().map(|column| type_name(&column.ty))),
            })
        };
        self.columns = columns.to_vec();
        self.is_live = is_live;
        self.has_begun = true;

        if self.layout != Layout::Delimited {
            self.unsent.push('[');
        }
        self.unsent.push_str(&header.to_string());
        self.unsent.push_str(self.separators().after);
    }

    /// Begins a response that is only lines of text.
    pub fn begin_text(&mut self) {
        self.layout = Layout::Delimited;
        self.has_begun = true;
    }

    pub fn row(&mut self, values: &[Value]) {
        let cells = self.cells(values);
        match self.layout {
            Layout::Objects => self.item(&format!(r#"{{"row":{{"columns":{cells}}}}}"#)),
            _ => self.item(&cells),
        }
    }

    /// Writes the deletion of a table's row, which only one layout can tell from an update.
    pub fn tombstone(&mut self, values: &[Value]) {
        if self.layout == Layout::Objects {
            self.item(&format!(r#"{{"row":{{"columns":{},"tombstone":true}}}}"#, self.cells(values)));
        }
    }

    /// Writes a record for PRINT.
    pub fn record(&mut self, record: &Fetched, key: Option<String>, value: Option<String>) {
        let time = Value::Timestamp(record.timestamp).to_string().replace('-', "/").replace('T', " ");
        let [key, value] =
            [key, value].map(|text| text.map_or("<null>".to_owned(), |text| text.replace('\n', "\\n")));
        self.item(&format!(
            "rowtime: {time} Z, key: {key}, value: {value}, partition: {}",
            record.tp.partition
        ));
    }

    fn item(&mut self, text: &str) {
        let Separators { before, after } = self.separators();
        self.unsent.extend([before, text, after]);
    }

    pub fn end(&mut self, ending: Ending) {
        let message = match ending {
            Ending::Complete => "Query Completed",
            Ending::Limit => "Limit Reached",
        };
        let has_message = self.layout == Layout::Objects && self.is_live;
        self.close(has_message.then(|| json!({ "finalMessage": message })));
    }

    pub fn fail(&mut self, error: &ApiError) {
        let error = error.to_json();
        self.close(Some(if self.layout == Layout::Objects {
            json!({ "errorMessage": error })
        } else {
            error
        }));
    }

    fn close(&mut self, last: Option<Json>) {
        match (self.layout, last) {
            (Layout::Delimited, Some(last)) => self.item(&last.to_string()),
            (Layout::Delimited, None) => {}
            (_, Some(last)) => self.unsent.extend([self.separators().before, &last.to_string(), "]"]),
            (_, None) => self.unsent.push(']'),
        }
    }

    fn separators(&self) -> Separators {
        match self.layout {
            Layout::Delimited => Separators { before: "", after: "\n" },
            Layout::Array => Separators { before: ",", after: "" },
            Layout::Objects if self.is_live => Separators { before: "", after: ",\n" },
            Layout::Objects => Separators { before: ",\n", after: "" },
        }
    }

    fn cells(&self, values: &[Value]) -> String {
        let cells = values.iter().zip(&self.columns).map(|(value, column)| dated(value).to_json(&column.ty));
        format!("[{}]", Vec::from_iter(cells).join(","))
    }
}

struct Separators {
    before: &'static str,
    after: &'static str,
}

/// Turns times into text. In a topic's JSON they are numbers.
fn dated(value: &Value) -> Value {
    match value {
        Value::Timestamp(_) | Value::Date(_) | Value::Time(_) => value.to_string().into(),
        Value::Array(items) => Value::array(items.iter().map(dated)),
        Value::Struct(fields) => Value::row(fields.iter().map(dated)),
        Value::Map(entries) => Value::Map(entries.iter().map(|(key, it)| (key.clone(), dated(it))).collect()),
        _ => value.clone(),
    }
}

fn column_list(columns: &[RowColumn]) -> String {
    let column = |it: &RowColumn| format!("`{}` {}", it.name.replace('`', "``"), type_name(&it.ty));
    Vec::from_iter(columns.iter().map(column)).join(", ")
}

/// Names a type with its fields in backquotes, so that clients can parse it.
fn type_name(ty: &Type) -> String {
    match ty {
        Type::Array(item) => format!("ARRAY<{}>", type_name(item)),
        Type::Map(key, item) => format!("MAP<{}, {}>", type_name(key), type_name(item)),
        Type::Struct(fields) => format!("STRUCT<{}>", column_list(fields)),
        _ => ty.to_string(),
    }
}
