//! Renders a comparison as HTML.

use super::text::{about, change, judgement, value};
use super::{ComparedFigure, ComparedLoad, Comparison, Difference, Judgement, letter};
use crate::bench::charts::quantile_curves;
use crate::bench::figures::{NONE, OVERLOADED_MARK, OVERLOADED_NOTE};
use crate::bench::page::{head, notes};
use crate::draw::chart::{CurveStyle, Ink};
use crate::layout::{Block, Cell, Column, PAGE_END, Section, Table, Text, ToHtml, esc, prose, unbroken};

/// Colours of the first four sides; further sides appear only in tables.
const INKS: [Ink; 4] = [Ink::First, Ink::Second, Ink::Third, Ink::Base];

/// Renders a comparison as a self-contained HTML page without scripts.
pub fn compare_html(comparison: &Comparison) -> String {
    let names: Vec<&str> = comparison.sides.iter().map(|side| side.name.as_str()).collect();
    let mut out = head(&format!("Comparison of {}", names.join(", ")));
    out += "<header>\n";
    for (i, side) in comparison.sides.iter().enumerate() {
        out += &format!("<p class=\"target\"><b>{}</b> {}</p>\n", letter(i), esc(&about(side)));
    }
    for answer in &comparison.answers {
        out += &format!("<h1 class=\"answer\">{}</h1>\n", prose(&unbroken(answer)));
    }
    out += &notes(&comparison.notes);
    out += "</header>\n";

    out + &figures(comparison).to_html() + &settings(comparison).to_html() + PAGE_END
}

fn figures(comparison: &Comparison) -> Section {
    let mut blocks = Vec::new();
    for load in &comparison.loads {
        if !load.name.is_empty() {
            blocks.push(Block::heading(&load.name));
        }
        blocks.push(table(load));
        blocks.push(chart(load));
    }

    if comparison.loads.iter().any(|load| load.overloaded.contains(&true)) {
        blocks.push(Block::note(format!("{OVERLOADED_MARK} {OVERLOADED_NOTE}")));
    }
    blocks.push(Block::note(&comparison.method));
    Section::new("figures", "Figures", blocks)
}

fn table(load: &ComparedLoad) -> Block {
    let mut table = Table::numbers([Column::names(""), Column::figures("A")]);
    for side in 1..load.overloaded.len() {
        table.columns.extend([letter(side).as_str(), "against A", ""].map(Column::figures));
    }

    for figure in &load.figures {
        let mut row = vec![Cell::from(&figure.name), value(figure, 0, load.overloaded[0]).into()];
        for (i, difference) in figure.differences.iter().enumerate() {
            let [of_change, of_judgement] =
                difference.map_or(["", "state"], |difference| classes(figure, difference));
            let share = difference.and_then(|difference| difference.change);
            row.push(value(figure, i + 1, load.overloaded[i + 1]).into());
            row.push(Cell::of_class(of_change, share.map_or(NONE.to_owned(), change)));
            row.push(Cell::of_class(of_judgement, difference.map_or("", judgement)));
        }
        table.push(row);
    }
    Block::Table(table)
}

fn chart(load: &ComparedLoad) -> Block {
    let curves = INKS.iter().zip(&load.produce_ns).enumerate();
    let name = |side: usize| letter(side) + if load.overloaded[side] { " (overloaded)" } else { "" };
    let curves = curves.map(|(i, (ink, points))| (*ink, CurveStyle::Line(2), name(i), points.clone()));
    Block::html(quantile_curves(&curves.collect::<Vec<_>>()))
}

/// Returns the CSS classes that mark a change, and the judgement of it, as better, worse or insignificant.
fn classes(figure: &ComparedFigure, difference: Difference) -> [&'static str; 2] {
    match (difference.judgement, difference.change) {
        (Judgement::Real, Some(share)) if (share > 0.0) == figure.figure.more_is_better() => {
            ["better", "state better"]
        }
        (Judgement::Real, _) => ["worse", "state worse"],
        _ => ["none", "state none"],
    }
}

fn settings(comparison: &Comparison) -> Section {
    let mut table = Table::new(["applies to", "setting"].map(Column::words));
    table.columns.extend((0..comparison.sides.len()).map(letter).map(Column::words));
    for setting in &comparison.settings {
        let values = setting.values.iter().map(|value| Text::code(value.as_deref().unwrap_or(NONE)));
        table.push([Text::from(&setting.of), Text::code(&setting.name)].into_iter().chain(values));
    }

    let block = if table.rows.is_empty() { Block::nothing("None.") } else { Block::Table(table) };
    Section::new("settings", "Settings that differ", vec![block])
}
