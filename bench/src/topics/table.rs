//! Reads a list of topics from a CSV file, as a spreadsheet saves it.
//!
//! - Numbers may have decimal commas, separators of thousands and exponents. `1.500` is refused unless the rest of the
//!   file shows whether it means 1.5 or 1,500.
//! - The file ends in `.csv`, `.tsv` or `.txt`, has commas, semicolons or tabs, and is in UTF-8, UTF-16 or Latin-1. The
//!   limit is 100,000 topics and 64 MB.
//! - Titles and `#` comments are skipped. Totals, footnotes and other columns, `retention.bytes` among them, are
//!   skipped with a note.
//! - A cell of `consumers`, `batch` or `hot` that holds something else, such as the name of a team, is skipped with a
//!   note.
//! - An apostrophe keeps a name as text: `'007`, `'Total`.

use std::io::Read;
use std::path::Path;

use trial_scenarios::machines::MachineError;
use trial_scenarios::machines::rows::{Line, Sheet};
use trial_sorted::SortedMap;
use trial_text::format::{count, listed};

use super::figure::Notation;
use super::header::{Column, Field, is_among, misspelled};
use super::row::{CODECS, Cell, TopicRow};
use super::{NAMES_MAX, TopicList, TopicLoad};

/// The most topics in a file.
const TOPICS_MAX: usize = 100_000;
const FILE_BYTES_MAX: u64 = 64_000_000;
const WORKBOOKS: &str = "xlsx xlsm xls ods numbers";
const EXPECTED: &str =
    "expected a header such as topic,rate,size,retention and a line such as orders,5MB/s,1kB,7d";
/// The ways to leave a cell empty.
const BLANKS: [&str; 8] = ["", "-", "–", "—", "n/a", "na", "null", "default"];
/// The labels of rows that sum up others.
pub(super) const SUMMARIES: &str = "total subtotal sum summe gesamt totaal totale average";

/// A file that is no list of topics.
#[derive(Debug, thiserror::Error)]
pub enum TableError {
    /// It cannot be read.
    #[error("{0}: {1}")]
    Unreadable(String, std::io::Error),
    /// It is in a spreadsheet's own format.
    #[error("{0}: this is a workbook; save it as CSV")]
    Workbook(String),
    /// It is too large.
    #[error("{0}: the limit is {topics} topics and 64 MB; add like topics up in one line", topics = count(TOPICS_MAX as u64))]
    TooLarge(String),
    /// A line is invalid.
    #[error(transparent)]
    Line(#[from] MachineError),
}

/// Returns true if the path names a table or a workbook.
pub fn is_table(path: &Path) -> bool {
    ends_in(path, "csv tsv txt") || ends_in(path, WORKBOOKS)
}

/// Reads a list of topics. It has at least one, but all may be idle.
///
/// # Errors
/// [`TableError`].
pub fn read(path: &Path) -> Result<TopicList, TableError> {
    let file = path.display().to_string();
    let mut bytes = Vec::new();
    let read = trial_user_files::input::open(path)
        .and_then(|open| open.take(FILE_BYTES_MAX + 1).read_to_end(&mut bytes));
    match read {
        Err(error) => Err(TableError::Unreadable(file, error)),
        Ok(_) if ends_in(path, WORKBOOKS) || bytes.starts_with(b"PK\x03\x04") => {
            Err(TableError::Workbook(file))
        }
        Ok(length) if length as u64 > FILE_BYTES_MAX => Err(TableError::TooLarge(file)),
        Ok(_) => parse(&file, &trial_text::decode_text(&bytes)),
    }
}

pub(super) fn parse(file: &str, text: &str) -> Result<TopicList, TableError> {
    // A broken formula in the first column would pass for a comment.
    let is_broken = |line: &str| ["#REF!", "#N/A", "#NAME?", "#VALUE!"].iter().any(|it| line.starts_with(it));
    if let Some(index) = text.lines().position(is_broken) {
        return Err(wrong(file, index as u64 + 1, "a formula has failed; fix it and save again".to_owned()));
    }

    let sheet = Sheet::split(file, text, &is_header)?;
    let table = Table::new(file, &sheet);
    table.check_header()?;
    table.topics()
}

fn ends_in(path: &Path, endings: &str) -> bool {
    path.extension().is_some_and(|ending| endings.split(' ').any(|known| ending.eq_ignore_ascii_case(known)))
}

fn wrong(file: &str, line: u64, what: String) -> TableError {
    MachineError::Row { file: file.to_owned(), line, what }.into()
}

/// A title may be "Topics", but has no second column.
fn is_header(cells: &[&str]) -> bool {
    let fields: Vec<Field> = cells.iter().filter_map(|cell| Some(Column::named(cell)?.field)).collect();
    fields.iter().filter(|field| !field.is_ambiguous()).count() > 1 && fields.contains(&Field::Topic)
}

/// A sheet whose columns have been recognized.
struct Table<'a> {
    file: &'a str,
    sheet: &'a Sheet,
    /// `None` for a column that is not used.
    columns: Vec<Option<Column>>,
    notation: Notation,
}

impl<'a> Table<'a> {
    fn new(file: &'a str, sheet: &'a Sheet) -> Table<'a> {
        let columns = sheet.header.cells.iter().map(|header| Column::named(header)).collect();
        let mut table = Table { file, sheet, columns, notation: Notation::Unknown };

        // Beside a column of ratios, "compression" names the codec.
        if let [one, other] = table.indexes(Field::Compression)[..] {
            let has_codecs =
                |index: &usize| table.below(*index).any(|cell| is_among(&cell.to_lowercase(), CODECS));
            if let Some(index) = [one, other].into_iter().find(has_codecs) {
                table.columns[index] = None;
            }
        }

        // Of two such columns, the first with figures counts.
        for field in [Field::Hot, Field::Batch, Field::Consumers] {
            let indexes = table.indexes(field);
            let has_figures =
                |index: &&usize| table.below(**index).any(|cell| cell.starts_with(char::is_numeric));
            let kept = indexes.iter().find(has_figures).or(indexes.first());
            for index in indexes.iter().filter(|index| Some(*index) != kept) {
                table.columns[*index] = None;
            }
        }

        let cells = sheet.lines.iter().flat_map(|line| table.row(line).cells);
        let figures = cells
            .filter(|cell| cell.column.field != Field::Topic && !cell.column.field.is_ambiguous())
            .map(|cell| cell.text);
        table.notation = Notation::of(figures, sheet.delimiter);
        table
    }

    fn indexes(&self, field: Field) -> Vec<usize> {
        let holds = |index: &usize| self.columns[*index].as_ref().is_some_and(|column| column.field == field);
        (0..self.columns.len()).filter(holds).collect()
    }

    fn below(&self, index: usize) -> impl Iterator<Item = &str> {
        self.sheet.lines.iter().map(move |line| line.cells[index].as_str())
    }

    fn check_header(&self) -> Result<(), TableError> {
        let Line { number, cells: headers } = &self.sheet.header;
        let lacks = |field| self.indexes(field).is_empty();
        if lacks(Field::Topic) || (lacks(Field::Rate) && lacks(Field::Peak)) {
            let lacking = if lacks(Field::Topic) { "topic" } else { "rate" };
            return Err(self.wrong(*number.max(&1), &format!("no column is named {lacking}; {EXPECTED}")));
        }

        let mut seen: Vec<(&Column, &String)> = Vec::new();
        for (index, (column, header)) in self.columns.iter().zip(headers).enumerate() {
            let Some(column) = column else {
                let has_figures = self.below(index).any(|cell| cell.starts_with(char::is_numeric));
                if let Some((_, near)) = misspelled(header).filter(|(field, _)| has_figures && lacks(*field))
                {
                    let what = format!("unknown column {header:?}; did you mean {near:?}?");
                    return Err(wrong(self.file, *number, what));
                }
                continue;
            };

            let is_rate = |it: &Column| matches!(it.field, Field::Rate | Field::Peak) && it.unit.len() > 1;
            let is_other_unit =
                |other: &Column| is_rate(column) && is_rate(other) && other.has_bytes != column.has_bytes;
            if let Some((_, first)) =
                seen.iter().find(|(other, _)| other.field == column.field && !is_other_unit(other))
            {
                let what =
                    format!("the columns {first:?} and {header:?} mean the same; remove or rename one");
                return Err(wrong(self.file, *number, what));
            }
            seen.push((column, header));
        }
        Ok(())
    }

    fn topics(&self) -> Result<TopicList, TableError> {
        let mut topics = Vec::new();
        let mut lines = SortedMap::new();
        let mut remarks = SortedMap::<&str, Vec<String>>::new();
        for line in self.sheet.lines.iter().filter(|line| line.cells != self.sheet.header.cells) {
            let mut row = self.row(line);
            let name = row.cell(Field::Topic).map_or("", |cell| cell.text);
            let topic = row.topic(name);
            // Kafka allows no space in a name, so words without a figure are a heading or a footnote.
            let mut cells = row.cells.iter().filter(|cell| !cell.column.field.is_ambiguous());
            let is_text = cells.all(|cell| cell.text == name && name.contains([' ', ':', '`']));
            if is_text
                || is_summary(line, name, row.cell(Field::Retention).is_some(), topic.as_ref().ok(), &topics)
            {
                remarks
                    .entry("totals and text are skipped")
                    .or_default()
                    .push(format!("line {}", line.number));
                continue;
            }

            if name.is_empty() {
                let what =
                    "the topic needs a name; if this is a sum, name it Total, and put units in the header";
                return Err(self.wrong(line.number, what));
            }
            if name.len() > 249 || name.contains(char::is_control) {
                let what = "the name has a line break, a control character or over 249 letters; retype it";
                return Err(self.wrong(line.number, what));
            }
            if let Some(first) = lines.insert(name, line.number) {
                let what = format!("{name:?} is already on line {first}; remove or rename one");
                return Err(wrong(self.file, line.number, what));
            }
            if topics.len() == TOPICS_MAX {
                return Err(TableError::TooLarge(self.file.to_owned()));
            }

            topics.push(topic.map_err(|what| self.wrong(line.number, &what))?);
            for remark in row.remarks {
                remarks.entry(remark).or_default().push(name.to_owned());
            }
        }
        if topics.is_empty() {
            return Err(self.wrong(self.sheet.header.number, &format!("no topic is listed; {EXPECTED}")));
        }

        let unused = self.unused().map(|unused| format!("these columns are not used: {unused}"));
        let remarks = remarks.iter().map(|(remark, names)| format!("{remark}: {}", listed(names, NAMES_MAX)));
        let notes = unused.into_iter().chain(remarks).map(|note| format!("In {}, {note}.", self.file));
        Ok(TopicList { topics, notes: notes.collect() })
    }

    fn row<'b>(&'b self, line: &'b Line) -> TopicRow<'b> {
        let cells = self.columns.iter().zip(&self.sheet.header.cells).zip(&line.cells);
        let cells = cells.filter_map(|((column, header), text)| {
            let column = column.as_ref()?;
            // Spreadsheets keep '007 and ="007" as text.
            let text = text.strip_prefix("=\"").unwrap_or(text).trim_matches(['\'', '"', '\u{200b}']).trim();
            let is_blank =
                column.field != Field::Topic && BLANKS.iter().any(|it| it.eq_ignore_ascii_case(text));
            (!is_blank).then_some(Cell { header, column, text, notation: self.notation })
        });
        TopicRow { cells: cells.filter(|cell| !cell.text.is_empty()).collect(), remarks: Vec::new() }
    }

    fn unused(&self) -> Option<String> {
        let headers = self.sheet.header.cells.iter().zip(&self.columns);
        let unused = headers.filter(|(header, column)| column.is_none() && !header.is_empty());
        let unused: Vec<String> =
            unused.map(|(header, _)| format!("{header:.60}")).map(|it| format!("{it:?}")).collect();
        (!unused.is_empty()).then(|| listed(&unused, 20))
    }

    /// Names the unused columns too, because a missing one may be among them.
    fn wrong(&self, line: u64, what: &str) -> TableError {
        // A file without any known column is something else, and may hold secrets.
        let unused = self.unused().filter(|_| self.columns.iter().any(Option::is_some));
        let hint = unused.map_or(String::new(), |unused| format!(" (unknown columns: {unused})"));
        wrong(self.file, line, format!("{what}{hint}"))
    }
}

/// Returns true if the line sums up others. A topic may be named `totals` too, but has a rate of its own.
fn is_summary(
    line: &Line,
    name: &str,
    has_retention: bool,
    topic: Option<&TopicLoad>,
    above: &[TopicLoad],
) -> bool {
    let is_label = |text: &str| text.to_lowercase().split([' ', ':']).any(|word| is_among(word, SUMMARIES));
    if name.is_empty() {
        return line.cells.iter().any(|cell| is_label(cell));
    }
    if !is_label(name) || line.cells.contains(&format!("'{name}")) {
        return false;
    }

    // Only a topic is kept for a time, so such a line needs its rate to show that it is a sum.
    let may_be_name = has_retention || (name != "total" && name.starts_with(char::is_lowercase));
    let Some(topic) = topic.filter(|_| may_be_name) else { return !has_retention };
    let is_sum =
        |of: fn(&TopicLoad) -> f64| (above.iter().map(of).sum::<f64>() / of(topic) - 1.0).abs() < 0.02;
    is_sum(|topic| topic.average) || is_sum(|topic| topic.average * topic.record_bytes as f64)
}
