//! Lays out results as a table, as lines of JSON or as CSV.
//!
//! In JSON, a second column `V` becomes `V_2`. In CSV, null is an empty cell, control characters are escaped only on a
//! terminal, and text that a spreadsheet would take for a formula gets a leading apostrophe.

use trial_run_record::layout::column_widths;
use trial_run_record::spreadsheet_text;
use trial_sorted::SortedSet;
use trial_sql_compiler::Listing;
use trial_streams_operators::{RowColumn, Type, Value};
use trial_text::format::counted;

/// The most rows that a table holds back to find the widths of its columns.
const HELD_MAX: usize = 1_000;
/// A longer cell does not widen its column.
const WIDTH_MAX: usize = 100;
const TOMBSTONE: &str = "<TOMBSTONE>";

/// The destination of a session's output.
pub trait Terminal {
    /// Prints a line of results.
    fn print(&mut self, line: &str);

    /// Prints a line that is no part of the results.
    fn note(&mut self, line: &str);
}

/// The layout of results.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum OutputFormat {
    /// Aligned columns.
    #[default]
    Table,
    /// One object per row and line.
    Json,
    /// RFC 4180, with a header for each result.
    Csv,
}

/// Prints one result at a time: [`begin`](Self::begin), its rows, [`end`](Self::end).
pub(crate) struct ResultWriter {
    format: OutputFormat,
    terminal: Box<dyn Terminal>,
    columns: Vec<RowColumn>,
    /// The rows of a table that are not printed yet.
    held: Vec<Vec<String>>,
    /// Empty until the table's header is printed.
    widths: Vec<usize>,
    /// The number of rows in the current result.
    pub rows: u64,
}

impl ResultWriter {
    pub fn new(format: OutputFormat, terminal: Box<dyn Terminal>) -> ResultWriter {
        ResultWriter { format, terminal, columns: Vec::new(), held: Vec::new(), widths: Vec::new(), rows: 0 }
    }

    /// Prints prose, apart from the results if a program reads them.
    pub fn say(&mut self, text: &str) {
        if self.format == OutputFormat::Table { self.terminal.print(text) } else { self.terminal.note(text) }
    }

    pub fn warn(&mut self, text: &str) {
        self.terminal.note(&format!("warning: {text}"));
    }

    /// Warns that `query` could not compute a result.
    pub fn warn_of_failure(&mut self, query: &str, failure: &str) {
        self.warn(&format!(
            "{query} cannot compute {failure}; such results are null, or their rows are missing"
        ));
    }

    pub fn listing(&mut self, Listing { header, rows }: Listing) {
        self.begin(header.into_iter().map(|name| RowColumn::new(name, Type::String)).collect());
        for row in rows {
            self.row(&Vec::from_iter(row.into_iter().map(Value::from)));
        }
        self.end();
    }

    pub fn begin(&mut self, mut columns: Vec<RowColumn>) {
        if self.format == OutputFormat::Json {
            rename_repeated(&mut columns);
        }
        self.columns = columns;
        self.widths.clear();
        self.rows = 0;

        if self.format == OutputFormat::Csv {
            let names =
                self.columns.iter().map(|column| csv_cell(&column.name.as_str().into(), &Type::String));
            self.terminal.print(&Vec::from_iter(names).join(","));
        }
    }

    pub fn row(&mut self, values: &[Value]) {
        self.rows += 1;
        let cells = |cell: fn(&Value, &Type) -> String| -> Vec<String> {
            values.iter().zip(&self.columns).map(|(value, column)| cell(value, &column.ty)).collect()
        };
        match self.format {
            OutputFormat::Table => self.held.push(cells(|value, ty| one_line(&value.to_text(ty)))),
            OutputFormat::Csv => self.terminal.print(&cells(csv_cell).join(",")),
            OutputFormat::Json => {
                let ty = Type::Struct(self.columns.as_slice().into());
                self.terminal.print(&Value::row(values.iter().cloned()).to_json(&ty));
            }
        }
        if self.held.len() >= HELD_MAX {
            self.flush();
        }
    }

    /// Prints the deletion of a table's row.
    pub fn tombstone(&mut self, key: &str) {
        if self.format == OutputFormat::Json {
            self.rows += 1;
            return self
                .terminal
                .print(&format!("{{\"{TOMBSTONE}\":{}}}", Value::from(key).to_json(&Type::String)));
        }
        let mut cells = vec![Value::from(TOMBSTONE); self.columns.len()];
        cells[0] = format!("<TOMBSTONE of {key}>").into();
        self.row(&cells);
    }

    /// Prints the rows held back. Later rows keep to the same columns where they fit.
    pub fn flush(&mut self) {
        if !self.held.is_empty() {
            self.header();
            for row in std::mem::take(&mut self.held) {
                self.print_cells(&row);
            }
        }
    }

    pub fn end(&mut self) {
        self.end_with("");
    }

    /// Ends a result, with `remarks` after the number of its rows.
    pub fn end_with(&mut self, remarks: &str) {
        let footer = format!("({}{remarks})", counted(self.rows, "row"));
        if self.format == OutputFormat::Table {
            self.header();
            self.flush();
            self.terminal.print(&(footer + "\n"));
        } else if !remarks.is_empty() {
            self.terminal.note(&footer);
        }
    }

    fn header(&mut self) {
        if !self.widths.is_empty() {
            return;
        }
        let names: Vec<_> = self.columns.iter().map(|column| one_line(&column.name)).collect();
        self.widths = column_widths(self.held.iter().chain([&names]), WIDTH_MAX);
        self.print_cells(&names);
        self.terminal.print(&Vec::from_iter(self.widths.iter().map(|width| "-".repeat(width + 2))).join("+"));
    }

    fn print_cells(&mut self, row: &[String]) {
        let cells = row.iter().zip(&self.widths).map(|(cell, width)| format!(" {cell:width$} "));
        self.terminal.print(Vec::from_iter(cells).join("|").trim_end());
    }
}

/// Numbers the later columns of one name, since readers of JSON keep only one member per name.
fn rename_repeated(columns: &mut [RowColumn]) {
    let mut taken = SortedSet::from_iter(columns.iter().map(|column| column.name.clone()));
    let mut seen = SortedSet::new();
    for column in columns.iter_mut().filter(|column| !seen.insert(column.name.clone())) {
        let mut names = (2..).map(|number| format!("{}_{number}", column.name));
        column.name = names.find(|name| taken.insert(name.clone())).expect("the numbers do not end");
    }
}

fn one_line(text: &str) -> String {
    text.replace('\n', "\\n").replace('\t', "\\t")
}

/// Null is an empty cell, and empty text is `""`.
fn csv_cell(value: &Value, ty: &Type) -> String {
    let text = match value {
        Value::Null => return String::new(),
        Value::String(text) => spreadsheet_text(text),
        Value::Array(_) | Value::Map(_) | Value::Struct(_) => value.to_json(ty),
        _ => value.to_string(),
    };

    // The writer knows no null, and quotes an empty cell only if it is alone. So each cell is a record.
    let mut writer = csv::Writer::from_writer(Vec::new());
    writer.write_record([text]).expect("writing to a Vec cannot fail");
    let line = writer.into_inner().expect("writing to a Vec cannot fail");
    String::from_utf8_lossy(&line).trim_end_matches('\n').to_owned()
}
