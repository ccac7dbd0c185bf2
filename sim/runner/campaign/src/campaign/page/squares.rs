//! Draws the grid of a campaign's runs: a row for each kind of fault, and in it a square for each run.

use maud::{Markup, PreEscaped, html};
use trial_reports::draw::markup::Printable;
use trial_sorted::Sort;
use trial_text::format::{count, counted};

use crate::campaign::grid::{Grid, Outcome, Row, SEEDS_MAX};

/// The most squares in the row of a kind of fault, give or take one for each result.
const SQUARES_MAX: u64 = 20;
/// The number of failures that have a colour of their own. Later ones share one more.
const COLOURS: usize = 3;

pub(super) fn draw(grid: &Grid) -> String {
    let all = &grid.all;
    let runs_per_square = all.runs().div_ceil(SEEDS_MAX as u64).max(1);
    let targeted = grid.targeted.iter().map(|(name, row)| (name.clone(), row));

    let mut kinds = Vec::from_iter(grid.by_kind.iter().map(|(key, row)| (kind_in_words(key), row)));
    kinds.push(("no fault".to_owned(), &grid.without_faults));
    kinds.push(("faults not recorded".to_owned(), &grid.unknown));
    let title = if grid.targeted.is_empty() { "By kind of fault" } else { "Other runs, by kind of fault" };

    let picture = html! {
        h2 { "All runs " small { (scale(runs_per_square)) } }
        div.squares.all { (squares(all, runs_per_square)) }
        (legend(all))
        div.kinds {
            (table("Targeted faults", "", targeted.collect()))
            (table(title, "a run counts under each kind that it had", kinds))
        }
    };
    picture.into_string()
}

/// Draws the rows that have runs, those with the largest share of failures first.
fn table(title: &str, remark: &str, mut rows: Vec<(String, &Row)>) -> Markup {
    rows.retain(|(_, row)| row.runs() > 0);
    let Some(most) = rows.iter().map(|(_, row)| row.runs()).max() else { return html! {} };
    let share = |row: &Row| row.failed() as f64 / row.runs() as f64;
    rows.stable_sort_by(|(_, one), (_, other)| share(other).total_cmp(&share(one)));

    let runs_per_square = most.div_ceil(SQUARES_MAX);
    let mut remarks = Vec::new();
    if !remark.is_empty() {
        remarks.push(remark.to_owned());
    }
    if runs_per_square > 1 {
        remarks.push(scale(runs_per_square));
    }

    let class = if most == 1 { "single" } else { "several" };
    html! {
        div class=(class) {
            h3 { (title) " " small { (remarks.join("; ")) } }
            ul {
                @for (name, row) in &rows {
                    li {
                        span { (Printable(name)) }
                        span.squares { (squares(row, runs_per_square)) }
                        span.result { (result(row)) }
                    }
                    "\n"
                }
            }
        }
    }
}

fn result(row: &Row) -> Markup {
    match (row.failed(), row.runs()) {
        (0, 1) if row.0.contains_key(&Outcome::Undecided) => html! { "no verdict" },
        (0, 1) => html! { "passed" },
        (0, runs) => html! { "0 of " (count(runs)) " failed" },
        (_, 1) => html! { b { "failed" } },
        (failed, runs) => html! { b { (count(failed)) " of " (count(runs)) " failed" } },
    }
}

/// Rounds up, so that one failure among many runs still has a square.
fn squares(row: &Row, runs_per_square: u64) -> Markup {
    let square =
        |outcome, runs: &str| html! { i class=(class(outcome)) title={ (runs) ": " (name(outcome)) } {} };
    html! {
        @for (outcome, cell) in &row.0 {
            @if runs_per_square == 1 {
                @for seed in &cell.seeds { (square(*outcome, &format!("seed {seed}"))) }
            } @else {
                @for _ in 0..cell.runs.div_ceil(runs_per_square) { (square(*outcome, &counted(cell.runs, "run"))) }
            }
        }
    }
}

fn scale(runs_per_square: u64) -> String {
    match runs_per_square {
        1 => "a square is one run".to_owned(),
        runs => format!("a square is up to {} runs", count(runs)),
    }
}

fn legend(all: &Row) -> Markup {
    let has_one_failure = !all.0.contains_key(&Outcome::Failed(1));
    let words = |outcome| match outcome {
        Outcome::Failed(_) if has_one_failure => html! { "failed" },
        Outcome::Failed(index) if let Some(anchor) = super::ANCHORS.get(index) => {
            html! { a href={ "#" (anchor) } { (name(outcome)) } }
        }
        _ => html! { (name(outcome)) },
    };
    html! {
        p.legend {
            @for (outcome, cell) in &all.0 {
                span { (PreEscaped(swatch(*outcome))) (words(*outcome)) " (" (count(cell.runs)) ")" }
            }
        }
    }
}

/// Draws the square of a result, to stand in a line of text.
pub(super) fn swatch(outcome: Outcome) -> String {
    html! { i class={ "swatch " (class(outcome)) } {} }.into_string()
}

fn class(outcome: Outcome) -> String {
    match outcome {
        Outcome::Failed(index) => format!("failed colour-{}", index.min(COLOURS)),
        Outcome::Undecided => "undecided".to_owned(),
        Outcome::KafkaBug => "kafka-bug".to_owned(),
        Outcome::AllowedLoss => "allowed-loss".to_owned(),
        Outcome::Passed => "passed".to_owned(),
    }
}

fn name(outcome: Outcome) -> String {
    match outcome {
        Outcome::Failed(index) => format!("failure {}", index + 1),
        Outcome::Undecided => "no verdict".to_owned(),
        Outcome::KafkaBug => "passed, but for a known bug of Kafka".to_owned(),
        Outcome::AllowedLoss => "passed, but lost records".to_owned(),
        Outcome::Passed => "passed".to_owned(),
    }
}

/// Names a kind of fault by its key in a scenario, unless a reader could take that for something else.
fn kind_in_words(key: &str) -> String {
    match key {
        "partition" => "network partition".to_owned(),
        "kill" | "pause" | "restart" => format!("process {key}"),
        "power_off" => "power loss".to_owned(),
        _ => key.replace('_', " "),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::campaign::grid::Cell;

    #[test]
    fn one_failure_in_a_hundred_thousand_runs_has_a_square_on_a_small_page() {
        let row = || {
            let cell = |runs| Cell { runs, seeds: Vec::new() };
            Row([(Outcome::Failed(0), cell(1)), (Outcome::Passed, cell(99_999))].into())
        };
        let grid = Grid { all: row(), by_kind: [("<kill>".to_owned(), row())].into(), ..Grid::default() };

        let html = draw(&grid);
        assert_eq!(html.matches("<i class=\"failed").count(), 2);
        assert!(html.contains("&lt;kill&gt;") && html.contains("1 of 100,000 failed"), "{html}");
        assert!(html.len() < 10_000, "{}", html.len());
    }
}
