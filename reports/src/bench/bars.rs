//! Draws a bar chart as a table, so that every bar has its name and its figure on any screen.

use maud::{Html, html};

use super::figures::NONE;
use super::{BenchRecord, RunState};
use crate::draw::markup::Printable;
use crate::layout::one_line;

/// The bar of a run that fell behind is cut off at this multiple of the others, so that it does not flatten them.
const OVERLOAD_MAX: f64 = 2.0;

/// A run, or a side of a comparison.
pub(super) struct Row {
    pub name: String,
    pub is_best: bool,
    pub is_overloaded: bool,
}

/// One figure of each row.
pub(super) struct Measure {
    /// A newline marks where a terminal breaks it.
    pub name: &'static str,
    /// The size and the text for each row.
    pub cells: Vec<Option<(f64, String)>>,
    /// A phone has room for four measures.
    pub is_on_phone: bool,
}

/// Returns the name of the setting in which a record's runs differ, and a row for each run.
pub(super) fn rows(record: &BenchRecord) -> (&str, Vec<Row>) {
    let first = record.runs.first().filter(|run| run.varied.len() <= 1);
    let setting = first.and_then(|run| run.name.split_once('=')).map(|(setting, _)| setting);
    let prefix = setting.map(|setting| format!("{setting}=")).unwrap_or_default();

    let mut rows = Vec::new();
    for (number, run) in record.runs.iter().enumerate() {
        let name = match run.name.strip_prefix(&prefix).unwrap_or(&run.name) {
            "" if record.runs.len() == 1 => "all runs".to_owned(),
            "" => format!("run {}", number + 1),
            name => one_line(name),
        };
        let is_best = record.best == Some(number) && record.runs.len() > 1;
        rows.push(Row { name, is_best, is_overloaded: run.state == RunState::Overloaded });
    }
    (setting.unwrap_or("setting"), rows)
}

/// Draws a bar for each row and measure. `heading` stands above the names of the rows.
pub(super) fn draw(heading: &str, rows: &[Row], measures: &[Measure]) -> Html {
    let scales = Vec::from_iter(measures.iter().map(|measure| full_size(rows, measure)));
    let class = |measure: &Measure| (!measure.is_on_phone).then_some("wide");
    html! {
        div.bars { table {
            tr {
                th scope="col" { (Printable(heading)) }
                @for measure in measures {
                    th scope="col" class=[class(measure)] { (measure.name.replace('\n', " ")) }
                }
            }
            @for (number, row) in rows.iter().enumerate() {
                tr class=[row.class()] {
                    th scope="row" { (Printable(&row.name)) }
                    @for (measure, full) in measures.iter().zip(&scales) {
                        td class=[class(measure)] { (bar(measure.cells[number].as_ref(), *full)) }
                    }
                }
                "\n"
            }
        } }
        @if rows.iter().any(|row| row.is_overloaded) { p.note { "Red rows fell behind." } }
    }
}

impl Row {
    fn class(&self) -> Option<&'static str> {
        match (self.is_best, self.is_overloaded) {
            (true, true) => Some("best doubt"),
            (true, false) => Some("best"),
            (false, true) => Some("doubt"),
            (false, false) => None,
        }
    }
}

/// Returns the size that fills a measure's column.
fn full_size(rows: &[Row], measure: &Measure) -> f64 {
    let mut most = f64::MIN_POSITIVE;
    let mut most_sustained = 0.0;
    for (row, cell) in rows.iter().zip(&measure.cells) {
        let Some((size, _)) = cell else { continue };
        most = size.max(most);
        if !row.is_overloaded {
            most_sustained = size.max(most_sustained);
        }
    }
    if most_sustained > 0.0 { most.min(OVERLOAD_MAX * most_sustained) } else { most }
}

fn bar(cell: Option<&(f64, String)>, full_size: f64) -> Html {
    let Some((size, text)) = cell else { return html! { (NONE) } };
    let percent = (size / full_size * 100.0).clamp(1.0, 100.0);
    html! { (text) i style=(format!("width:{percent:.0}%")) {} }
}
