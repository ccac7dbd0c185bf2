//! Draws the grid of a campaign's runs: a row for each kind of fault, and in it a square for each run.

use maud::{Html, html};
use trial_sorted::Sort;
use trial_text::format::{count, counted};

use crate::campaign::grid::{Grid, Outcome, Row, SEEDS_MAX, Seeds};
use trial_reports::layout::already_escaped;

/// The most squares in the row of a kind of fault, give or take one for each result.
const SQUARES_MAX: u64 = 20;
/// The number of failures that have a colour of their own. Later ones share one more.
const COLOURS: usize = 3;

pub(super) fn draw(grid: &Grid) -> String {
    let all = &grid.all;
    let runs_per_square = all.runs().div_ceil(SEEDS_MAX as u64).max(1);
    let targeted = Vec::from_iter(grid.targeted.iter().map(|(name, row)| (name.clone(), row)));

    let mut kinds = Vec::from_iter(grid.by_kind.iter().map(|(key, row)| (kind_in_words(key), row)));
    kinds.push(("no fault".to_owned(), &grid.without_faults));
    kinds.push(("faults not recorded".to_owned(), &grid.unknown));
    let title = if grid.targeted.is_empty() { "By kind of fault" } else { "Other runs, by kind of fault" };

    let picture = html! {
        h2 { "All runs " small { (scale(runs_per_square)) } }
        div.squares.all { (squares(all, runs_per_square)) }
        (legend(all))
        div.kinds {
            (table("Targeted faults", "", targeted))
            (table(title, "a run counts under each kind that it had", kinds))
        }
    };
    picture.into()
}

/// Draws the rows that have runs, those with the largest share of failures first.
fn table(title: &str, remark: &str, mut rows: Vec<(String, &Row)>) -> Html {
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

    html! {
        div class=(if most == 1 { "single" } else { "several" }) {
            h3 { (title) " " small { (remarks.join("; ")) } }
            ul {
                @for (name, row) in rows {
                    li { span { (name) } span.squares { (squares(row, runs_per_square)) } span.result { (result(row)) } }
                    "\n"
                }
            }
        }
    }
}

fn result(row: &Row) -> Html {
    html! {
        @match (row.failed(), row.runs()) {
            (0, 1) if row.0.contains_key(&Outcome::Undecided) => "no verdict",
            (0, 1) => "passed",
            (0, runs) => { "0 of " (count(runs)) " failed" },
            (_, 1) => b { "failed" },
            (failed, runs) => b { (count(failed)) " of " (count(runs)) " failed" },
        }
    }
}

/// Rounds up, so that one failure among many runs still has a square.
fn squares(row: &Row, runs_per_square: u64) -> Html {
    html! {
        @for (outcome, cell) in &row.0 {
            @if runs_per_square == 1 {
                @for seeds in &cell.seeds { (square(*outcome, &run_name(*seeds))) }
            } @else {
                @let one = square(*outcome, &counted(cell.runs, "run")).into_string();
                (already_escaped(one.repeat(cell.runs.div_ceil(runs_per_square) as usize)))
            }
        }
    }
}

/// The square of a failed run leads to its failure.
fn square(outcome: Outcome, runs: &str) -> Html {
    let title = format!("{runs}: {}", name(outcome));
    html! {
        @if let Outcome::Failed(index) = outcome {
            a href={ "#" (super::anchor(index)) } { i class=(class(outcome)) title=(title) {} }
        } @else {
            i class=(class(outcome)) title=(title) {}
        }
    }
}

/// Calls only that number a seed which the run's command has.
fn run_name(Seeds { schedule, run }: Seeds) -> String {
    if schedule == run { format!("seed {run}") } else { format!("fault schedule {schedule} with seed {run}") }
}

fn scale(runs_per_square: u64) -> String {
    match runs_per_square {
        1 => "a square is one run".to_owned(),
        runs => format!("a square is up to {} runs", count(runs)),
    }
}

fn legend(all: &Row) -> Html {
    let has_one_failure = !all.0.contains_key(&Outcome::Failed(1));
    html! {
        p.legend {
            @for (outcome, cell) in &all.0 {
                span {
                    (already_escaped(swatch(*outcome)))
                    @if let Outcome::Failed(index) = outcome {
                        a href={ "#" (super::anchor(*index)) } {
                            @if has_one_failure { "failed" } @else { (name(*outcome)) }
                        }
                    } @else {
                        (name(*outcome))
                    }
                    " (" (count(cell.runs)) ")"
                }
            }
        }
    }
}

/// Draws the square of a result, to stand in a line of text.
pub(super) fn swatch(outcome: Outcome) -> String {
    html! { i class={ "swatch " (class(outcome)) } {} }.into()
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
    fn a_failed_run_leads_to_its_failure_and_has_the_seed_of_its_command() {
        let cell = Cell { runs: 1, seeds: vec![Seeds { schedule: 8, run: 1 }] };
        let html = squares(&Row([(Outcome::Failed(6), cell)].into()), 1).into_string();
        assert_eq!(
            html,
            r##"<a href="#failure-7"><i class="failed colour-3" title="fault schedule 8 with seed 1: failure 7"></i></a>"##
        );
    }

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
