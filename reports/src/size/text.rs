//! Renders a sizing record for the terminal.

use super::outline::{Block, Table, sections};
use super::{Run, SizeRecord};
use crate::bench::unbroken;
use trial_text::format::span;

/// Paragraphs wrap at this column.
const WIDTH: usize = 110;
/// The length of a bar that reaches the goal.
const BAR: usize = 30;

/// Renders the answer as plain text.
pub fn to_text(record: &SizeRecord) -> String {
    let mut out = format!("{}\n\n{}", record.answer, wrapped("  ", &record.question));
    for section in sections(record) {
        let blocks = section.blocks.iter().map(|block| match block {
            Block::Paragraph(text) => wrapped("  ", text),
            Block::List(items) => items.iter().map(|item| wrapped("  - ", item)).collect(),
            Block::Table(table) => aligned(table),
            Block::Chart => bars(record),
            Block::Code(code) => format!("  {}\n", code.replace('\n', "\n  ")),
        });
        out += &format!("\n{}\n{}", section.title, blocks.collect::<Vec<_>>().join("\n"));
    }
    out
}

/// Wraps `text` after `lead`, and indents further lines as far.
fn wrapped(lead: &str, text: &str) -> String {
    let mut lines: Vec<String> = Vec::new();
    for word in unbroken(text).split(' ').map(|word| word.replace('\u{a0}', " ")) {
        match lines.last_mut() {
            Some(line) if lead.len() + line.len() + word.len() < WIDTH => *line += &format!(" {word}"),
            _ => lines.push(word),
        }
    }
    format!("{lead}{}\n", lines.join(&format!("\n{}", " ".repeat(lead.len()))))
}

fn aligned(table: &Table) -> String {
    let head: Vec<String> = table.head.iter().map(|name| (*name).to_owned()).collect();
    let rows = || [&head].into_iter().chain(&table.rows);
    let cell = |(column, text): (usize, &String)| {
        let width = rows().map(|row| row[column].chars().count()).max().unwrap_or(0);
        if column < table.text_columns { format!("  {text:width$}") } else { format!("  {text:>width$}") }
    };
    rows().map(|row| row.iter().enumerate().map(cell).collect::<String>() + "\n").collect()
}

/// Draws a bar for each run's p99, with the goal as a vertical line.
fn bars(record: &SizeRecord) -> String {
    let slowest = record.curves.iter().flat_map(|curve| &curve.runs).filter_map(|run| run.p99_ns).max();
    let full = record.p99_goal_ns.or(slowest).unwrap_or(1).max(1);
    let line = if record.p99_goal_ns.is_some() { "|" } else { "" };
    let bar = |run: &Run| {
        let Some(p99) = run.p99_ns else {
            return format!("overloaded: carries {}", record.throughput(run.carried));
        };
        let marks = "#".repeat(((p99 * BAR as u64).div_ceil(full) as usize).min(2 * BAR));
        let (within, beyond) = marks.split_at(marks.len().min(BAR));
        format!("{:>8}  {within:BAR$}{line}{beyond}", span(p99))
    };
    let goal = record.p99_goal_ns.map(|goal| format!("{:1$}| goal: {2}\n", "", 40 + BAR, span(goal)));
    let mut out = goal.unwrap_or_default();
    for curve in &record.curves {
        for (n, run) in curve.runs.iter().enumerate() {
            let state = if n == 0 { curve.state.describe() } else { "" };
            out += &format!("  {state:15}{:>11}  {}\n", record.throughput(run.rate), bar(run).trim_end());
        }
    }
    out
}
