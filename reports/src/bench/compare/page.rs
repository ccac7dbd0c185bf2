//! Renders a comparison as HTML.

use super::text::{about, change, plain_judgement, value};
use super::verdict::{answer, deciding, is_better};
use super::{ComparedFigure, ComparedLoad, Comparison, Difference, Figure, letter};
use crate::Page;
use crate::bench::across::{self, Slot};
use crate::bench::charts::{self, quantile_curves};
use crate::bench::figures::{NONE, OVERLOADED_MARK, OVERLOADED_NOTE};
use crate::bench::page::BENCH_STYLE;
use crate::draw::Canvas;
use crate::draw::chart::{CurveStyle, Ink};
use crate::layout::{Block, Cell, Column, Section, Summary, Table, Text, ToHtml};

/// Colours of the first four sides; further sides appear only in tables.
const INKS: [Ink; 4] = [Ink::First, Ink::Second, Ink::Third, Ink::Base];

/// Renders a comparison as a self-contained HTML page without scripts.
pub fn compare_html(comparison: &Comparison) -> String {
    let names: Vec<&str> = comparison.sides.iter().map(|side| side.name.as_str()).collect();
    let mut answer = answer(comparison);
    let mut context = Summary::default();
    for (index, side) in comparison.sides.iter().enumerate() {
        context.line(&letter(index), about(side));
    }
    context.append(&answer.context);
    answer.context = context;

    let leading = deciding(comparison).next();
    let mut lead = leading.map(picture).unwrap_or_default();
    if let Some(load) = leading
        && !load.name.is_empty()
    {
        lead += &Block::note(&load.name).to_html();
    }

    let mut sections = vec![figures(comparison, leading), settings(comparison)];
    if !comparison.notes.is_empty() {
        sections.push(Section::new(
            "notes",
            "All notes",
            vec![Block::list(comparison.notes.iter().map(crate::note_in_words))],
        ));
    }
    let title = format!("Comparison of {}", names.join(", "));
    Page { title, style: BENCH_STYLE.to_owned(), answer, picture: lead, sections, ..Page::default() }
        .to_html()
}

/// Renders each workload's table, and its picture unless the page is `leading` with that.
fn figures(comparison: &Comparison, leading: Option<&ComparedLoad>) -> Section {
    let mut blocks = Vec::new();
    for load in &comparison.loads {
        if !load.name.is_empty() {
            blocks.push(Block::heading(&load.name));
        }
        blocks.push(table(load));
        if Some(load) != leading {
            blocks.push(Block::html(picture(load)));
        }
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
            row.push(Cell::of_class(
                of_judgement,
                difference.map_or("", |difference| plain_judgement(figure, difference)),
            ));
        }
        table.push(row);
    }
    Block::Table(table)
}

/// Draws each side's produce latency and throughput.
fn picture(load: &ComparedLoad) -> String {
    let curves = INKS.iter().zip(&load.produce_ns).enumerate();
    let name = |side: usize| letter(side) + if load.overloaded[side] { " (overloaded)" } else { "" };
    let curves = curves.map(|(i, (ink, points))| (*ink, CurveStyle::Line(2), name(i), points.clone()));
    let latency = quantile_curves(Canvas::HALF, &curves.collect::<Vec<_>>());

    let rates = load.figures.iter().find(|figure| figure.figure == Figure::Records);
    let letters = Vec::from_iter((0..load.overloaded.len()).map(letter));
    let slots = Vec::from_iter(letters.iter().enumerate().map(|(side, name)| Slot {
        name,
        records_per_s: rates.and_then(|figure| figure.values[side]).unwrap_or(0.0),
        is_overloaded: load.overloaded[side],
    }));
    charts::figures(&[latency, across::throughput(&slots, "of each side")])
}

/// Returns the CSS classes that mark a change, and the judgement of it, as better, worse or insignificant.
fn classes(figure: &ComparedFigure, difference: Difference) -> [&'static str; 2] {
    match is_better(figure, difference) {
        Some(true) => ["better", "state better"],
        Some(false) => ["worse", "state worse"],
        None => ["none", "state none"],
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
