//! Renders a comparison for the terminal.

use super::verdict::{answer, deciding, is_better};
use super::{ComparedFigure, ComparedLoad, Comparison, Difference, Judgement, damage, letter};
use crate::Part::{Break, Causes, Context, Fixes, Happened, Notes, Table};
use crate::bench::figures::{NONE, OVERLOADED_MARK};
use crate::layout::{Grid, one_line};

/// Maximum number of settings shown.
const SETTINGS_MAX: usize = 30;

/// Renders the verdict, the figures behind it, what differs between the sides, and then the caveats.
pub fn brief_compare_text(comparison: &Comparison) -> String {
    let mut answer = answer(comparison);
    for (index, side) in comparison.sides.iter().enumerate() {
        answer.table += &format!("  {}  {}\n", letter(index), about(side));
    }
    for load in deciding(comparison) {
        answer.table += &format!("\n{}", table(load, &plain_judgement));
    }
    answer.lines(&[Happened, Break, Table, Break, Context, Causes, Fixes, Break, Notes]).to_text()
}

/// Renders all figures, notes and settings, and the method.
pub fn compare_text(comparison: &Comparison) -> String {
    let mut out =
        String::from_iter(damage::sentences(&comparison.sides).iter().map(|line| one_line(line) + "\n"));
    let sides = comparison.sides.iter().enumerate();
    out += &Grid::FIGURES
        .lines(&Vec::from_iter(sides.map(|(i, side)| vec![format!("{}  {}", letter(i), about(side))])));
    out.push('\n');

    for answer in &comparison.answers {
        out += &format!("{}\n", one_line(answer));
    }
    for note in &comparison.notes {
        out += &format!("note: {}\n", one_line(&crate::note_in_words(note)));
    }

    let letters: Vec<String> = (0..comparison.sides.len()).map(letter).collect();
    if !comparison.settings.is_empty() {
        let head = [vec!["settings that differ".to_owned()], letters.clone()].concat();
        let row = |setting: &super::DifferentSetting| {
            let values =
                setting.values.iter().map(|value| value.as_deref().map_or(NONE.to_owned(), one_line));
            [format!("  {} {}", one_line(&setting.of), one_line(&setting.name))]
                .into_iter()
                .chain(values)
                .collect()
        };
        let rows = comparison.settings.iter().take(SETTINGS_MAX).map(row);
        out += &format!("\n{}", Grid::FIGURES.lines(&Vec::from_iter([head].into_iter().chain(rows))));
        if comparison.settings.len() > SETTINGS_MAX {
            out +=
                &format!("  and {} more; use --json to see all\n", comparison.settings.len() - SETTINGS_MAX);
        }
    }

    for load in &comparison.loads {
        out += &format!("\n{}", table(load, &|_, difference| judgement(difference)));
    }

    if !comparison.method.is_empty() {
        out += &format!("\n{}\n", comparison.method);
    }
    out
}

fn table(load: &ComparedLoad, judge: &dyn Fn(&ComparedFigure, Difference) -> &'static str) -> String {
    let mut head = vec![one_line(&load.name), letter(0)];
    for side in 1..load.overloaded.len() {
        head.extend([letter(side), String::new(), String::new()]);
    }
    let rows = load.figures.iter().map(|figure| {
        let mut row = vec![format!("  {}", figure.name), value(figure, 0, load.overloaded[0])];
        for (i, difference) in figure.differences.iter().enumerate() {
            row.push(value(figure, i + 1, load.overloaded[i + 1]));
            row.push(difference.and_then(|d| d.change).map_or(String::new(), change));
            row.push(difference.map_or(String::new(), |d| judge(figure, d).to_owned()));
        }
        row
    });
    Grid::FIGURES.lines(&Vec::from_iter([head].into_iter().chain(rows)))
}

/// Describes a side in one line.
pub(crate) fn about(side: &super::ComparedSide) -> String {
    let started = side.started.as_ref().map_or(String::new(), |at| format!(", {at}"));
    one_line(&format!("{}: {}{started}", side.name, side.target))
}

/// Formats one side's value, marking latencies of overloaded runs.
pub(crate) fn value(figure: &ComparedFigure, side: usize, overloaded: bool) -> String {
    let mark =
        if overloaded && figure.figure.is_latency() { OVERLOADED_MARK.to_string() } else { String::new() };
    figure.values[side].map_or(NONE.to_owned(), |value| figure.figure.word(value) + &mark)
}

/// Formats a relative change: `+12.3 %`.
pub(crate) fn change(share: f64) -> String {
    let percent = share * 100.0;
    match percent.abs() {
        size if size < 0.05 => "0.0 %".to_owned(),
        size if size < 99.95 => format!("{percent:+.1} %"),
        size if size < 999.5 => format!("{percent:+.0} %"),
        // Larger percentages are hard to read.
        _ => format!("{:.0} times", share + 1.0),
    }
}

/// Words a judgement for a reader who does not know the method.
pub(super) fn plain_judgement(figure: &ComparedFigure, difference: Difference) -> &'static str {
    match (is_better(figure, difference), judgement(difference)) {
        (Some(true), _) => "better",
        (Some(false), _) => "worse",
        (None, "noise") => "may be noise",
        (None, words) => words,
    }
}

fn judgement(difference: Difference) -> &'static str {
    match difference.judgement {
        _ if difference.change == Some(0.0) => "same",
        Judgement::Real => "real",
        Judgement::Noise => "noise",
        Judgement::Unknown => "cannot tell",
        Judgement::Incomparable => "overloaded",
    }
}
