//! Draws p99 against load and price against p99.

use trial_reports::bytes_rate;
use trial_reports::draw::axis::ValueAxis;
use trial_reports::draw::labels::log_label;
use trial_reports::layout::esc;
use trial_text::format::precise_span;

use crate::plot::{Plot, Point, legend};
use crate::{GoalVerdict, SizeRecord, SizingRun, dollars};

/// The length of a bar that reaches the goal.
const BAR: usize = 30;

fn height(ns: f64) -> f64 {
    ns.max(1.0).log10()
}

/// Draws a line with its band for each state, the goal and the peak load.
pub(super) fn p99_against_load(record: &SizeRecord) -> String {
    let runs = || record.curves.iter().flat_map(|curve| &curve.runs);
    let good = |run: &SizingRun| run.band.as_ref().map_or(1.0, |band| band.low);
    let bad = |run: &SizingRun| run.band.as_ref().map_or(1.0, |band| band.high);
    let ends = || {
        let both = |run| {
            record.charted_p99(run).map(|p99| [good(run), bad(run)].map(|end| (p99 as f64 * end) as u64))
        };
        runs().filter_map(both).flatten()
    };
    let latencies = || ends().chain(record.p99_goal_ns);
    let (low, high) = latencies().min().zip(latencies().max()).unwrap_or((1_000_000, 1_000_000_000));
    let load = |rate: f64| rate * record.record_bytes as f64;
    let highest = runs().filter(|run| run.p99_ns.is_some()).map(|run| run.rate).fold(record.rate, f64::max);
    let mut plot = Plot::new(
        ValueAxis::linear(load(highest) * 1.1),
        ValueAxis::log10(low - low / 5, high.saturating_add(high / 5)),
    );

    let mut names = Vec::new();
    for (curve, ink) in record.curves.iter().zip(["first", "second", "third"]) {
        let points = |factor: &dyn Fn(&SizingRun) -> f64| -> Vec<Point> {
            let point = |run: &SizingRun| {
                Some(Point { x: load(run.rate), y: height(record.charted_p99(run)? as f64 * factor(run)) })
            };
            curve.runs.iter().map_while(point).collect()
        };
        let line = points(&|_| 1.0);
        plot.area(ink, &[points(&good), points(&bad).into_iter().rev().collect()].concat());
        plot.line(ink, &line);
        if let Some((last, overloaded)) = line.last().zip(curve.runs.get(line.len())) {
            plot.line(&format!("{ink} dashed"), &[*last, Point { x: load(overloaded.rate), y: plot.y.high }]);
        }
        for (point, run) in line.iter().zip(&curve.runs) {
            plot.dot(
                ink,
                *point,
                "",
                &format!("At {} the cluster {}", record.load(run.rate), record.outcome(run)),
            );
        }
        names.push((ink, curve.state.describe()));
    }
    if let Some(goal) = record.p99_goal_ns {
        plot.across(height(goal as f64), "goal");
    }
    plot.upright(load(record.rate), "your peak");

    let name = record.p99_name();
    let shaded = if record.band.is_some() {
        " The shaded band shows the model's usual errors on real machines."
    } else {
        ""
    };
    let svg = plot.to_html("p99 against load", &|at| bytes_rate(*at), &log_label);
    format!(
        "{}{svg}<p class=\"note\">The simulated {name} as the load rises.{shaded} A dashed line leads to the first load \
         that overloads the cluster.</p>\n",
        legend(&names)
    )
}

/// Draws a dot for the answer, each alternative and each simulated service. `None` without two of them.
pub(super) fn price_against_p99(record: &SizeRecord) -> Option<String> {
    let ours = (
        "answer",
        "answer".to_owned(),
        &record.cluster.name,
        record.cluster.usd_per_month,
        record.runs.last(),
    );
    let others = record.alternatives.iter().zip(1..).map(|(other, number): (_, u32)| {
        let class = if other.run.verdict == GoalVerdict::Holds { "first" } else { "first hollow" };
        (class, number.to_string(), &other.cluster.name, other.cluster.usd_per_month, Some(&other.run))
    });
    let services = record
        .managed
        .iter()
        .map(|it| ("second", it.offer.clone(), &it.size, it.usd_per_month, it.run.as_ref()));
    let dots = [ours].into_iter().chain(others).chain(services);
    let dots: Vec<_> = dots
        .filter_map(|(class, label, name, usd, run)| {
            Some((class, label, name, usd?, record.charted_p99(run?)?))
        })
        .collect();
    if dots.len() < 2 {
        return None;
    }

    let latencies = || dots.iter().map(|(.., p99)| *p99).chain(record.p99_goal_ns);
    let (low, high) = latencies().min().zip(latencies().max())?;
    let dearest = dots.iter().map(|(.., usd, _)| *usd).fold(0.0, f64::max);
    let mut plot = Plot::new(
        ValueAxis::log10(low - low / 10, high.saturating_add(high / 5)),
        ValueAxis::linear(dearest),
    );
    if let Some(goal) = record.p99_goal_ns {
        plot.upright(height(goal as f64), "goal");
    }
    for (class, label, name, usd, p99) in &dots {
        let title = format!("{name}: {} a month, {}", dollars(*usd), precise_span(*p99));
        plot.dot(class, Point { x: height(*p99 as f64), y: *usd }, label, &title);
    }

    let mut names = vec![
        ("answer", "the answer"),
        ("first", "meets its goal"),
        ("first hollow", "misses it"),
        ("second", "managed"),
    ];
    names.retain(|(class, _)| dots.iter().any(|(used, ..)| used == class));
    let svg = plot.to_html("price against p99", &log_label, &|usd| dollars(*usd));
    Some(format!(
        "{}{svg}<p class=\"note\">The price of a month against the simulated {} at the peak: lower is cheaper, and further \
         left is faster. The numbers are those of the table; overloaded clusters have no dot.</p>\n",
        legend(&names),
        esc(record.p99_name())
    ))
}

/// Draws a bar for each run's p99, with the goal as a vertical line.
pub(super) fn bars(record: &SizeRecord) -> String {
    let slowest =
        record.curves.iter().flat_map(|curve| &curve.runs).filter_map(|run| record.charted_p99(run)).max();
    let full = record.p99_goal_ns.or(slowest).unwrap_or(1).max(1);
    let line = if record.p99_goal_ns.is_some() { "|" } else { "" };
    let bar = |run: &SizingRun| {
        let Some(p99) = record.charted_p99(run) else {
            return format!("overloaded: carries {}", record.throughput(run.carried));
        };
        let marks = "#".repeat(((p99 * BAR as u64).div_ceil(full) as usize).min(2 * BAR));
        let (within, beyond) = marks.split_at(marks.len().min(BAR));
        format!("{:>8}  {within:BAR$}{line}{beyond}", precise_span(p99))
    };

    let goal = record.p99_goal_ns.map(|goal| format!("{:1$}| goal: {2}\n", "", 40 + BAR, precise_span(goal)));
    let mut out = goal.unwrap_or_default();
    for curve in &record.curves {
        for (n, run) in curve.runs.iter().enumerate() {
            let state = if n == 0 { curve.state.describe() } else { "" };
            out += &format!("  {state:15}{:>11}  {}\n", record.throughput(run.rate), bar(run).trim_end());
        }
    }
    out
}
