//! Draws p99 against load and price against p99.

use maud::html;
use trial_reports::bytes_rate;
use trial_reports::draw::Canvas;
use trial_reports::draw::axis::{ValueAxis, log_ns};
use trial_reports::draw::chart::{Curve, CurveStyle, Ink, Point};
use trial_reports::draw::plot::{Dot, Plot};
use trial_text::format::precise_span;

use crate::{GoalVerdict, SizeRecord, SizingRun, dollars};

/// The length of a bar that reaches the goal.
const BAR: usize = 30;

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
    let highest = runs().map(|run| run.rate).fold(record.rate, f64::max);

    let x = ValueAxis::of_counts(load(highest), bytes_rate);
    let y = ValueAxis::of_latencies(low - low / 5, high.saturating_add(high / 5));
    let mut plot = Plot::new("p99 against load", x, y);
    plot.across = record.p99_goal_ns.map(|goal| (log_ns(goal), "goal"));
    plot.upright = Some((load(record.rate), "your peak"));

    for (curve, ink) in record.curves.iter().zip([Ink::First, Ink::Second, Ink::Third]) {
        let points = |factor: &dyn Fn(&SizingRun) -> f64| -> Vec<Point> {
            let point = |run: &SizingRun| {
                Some((load(run.rate), log_ns((record.charted_p99(run)? as f64 * factor(run)) as u64)))
            };
            curve.runs.iter().map_while(point).collect()
        };
        let band = [points(&good), points(&bad).into_iter().rev().collect()].concat();
        plot.curves.push(Curve::new("", ink, CurveStyle::Band, band));

        let line = points(&|_| 1.0);
        if let Some((last, overloaded)) = line.last().zip(curve.runs.get(line.len())) {
            let ends = vec![*last, (load(overloaded.rate), plot.y.high)];
            plot.curves.push(Curve::new("", ink, CurveStyle::Dashed, ends));
        }
        for (at, run) in line.iter().zip(&curve.runs) {
            let tooltip = format!("At {} the cluster {}", record.load(run.rate), record.outcome(run));
            plot.dots.push(Dot { at: *at, ink, tooltip, ..Dot::default() });
        }
        plot.curves.push(Curve::new(curve.state.describe(), ink, CurveStyle::Line(2), line));
    }

    let mut note = format!("The simulated {} as the load rises.", record.p99_name());
    if record.band.is_some() {
        note += " The shaded band shows the model's usual errors on real machines.";
    }
    if plot.curves.iter().any(|curve| curve.style == CurveStyle::Dashed) {
        note += " A dashed line leads to the first load that overloads the cluster.";
    }
    with_note(&plot, &note)
}

/// Draws a dot for the answer, each alternative and each simulated service. `None` without two of them.
pub(super) fn price_against_p99(record: &SizeRecord) -> Option<String> {
    let mut dots = Vec::new();
    let mut latencies = Vec::from_iter(record.p99_goal_ns);
    let mut add = |dot: Dot, name: &str, usd: Option<f64>, run: Option<&SizingRun>| {
        if let Some((usd, p99)) = usd.zip(run.and_then(|run| record.charted_p99(run))) {
            let tooltip = format!("{name}: {} a month, {}", dollars(usd), precise_span(p99));
            dots.push(Dot { at: (log_ns(p99), usd), tooltip, ..dot });
            latencies.push(p99);
        }
    };

    let answer = Dot { kind: "the answer", label: "answer".to_owned(), ..Dot::default() };
    add(answer, &record.cluster.name, record.cluster.usd_per_month, record.runs.last());
    for (index, other) in record.alternatives.iter().enumerate() {
        let is_hollow = other.run.verdict != GoalVerdict::Holds;
        let kind = if is_hollow { "misses its goal" } else { "meets its goal" };
        let dot = Dot { kind, label: (index + 1).to_string(), ink: Ink::First, is_hollow, ..Dot::default() };
        add(dot, &other.cluster.name, other.cluster.usd_per_month, Some(&other.run));
    }
    for service in &record.managed {
        let dot = Dot { kind: "managed", label: service.offer.clone(), ink: Ink::Second, ..Dot::default() };
        add(dot, &service.size, service.usd_per_month, service.run.as_ref());
    }
    if dots.len() < 2 {
        return None;
    }

    let (low, high) = (*latencies.iter().min()?, *latencies.iter().max()?);
    let x = ValueAxis::of_latencies(low - low / 10, high.saturating_add(high / 5));
    let y =
        ValueAxis::of_counts(dots.iter().map(|Dot { at: (_, usd), .. }| *usd).fold(0.0, f64::max), dollars);
    let upright = record.p99_goal_ns.map(|goal| (log_ns(goal), "goal"));
    let note = format!(
        "The price of a month against the simulated {} at the peak: lower is cheaper, and further left is faster. \
         The numbers are those of the table; overloaded clusters have no dot.",
        record.p99_name()
    );
    Some(with_note(&Plot { dots, upright, ..Plot::new("price against p99", x, y) }, &note))
}

fn with_note(plot: &Plot, note: &str) -> String {
    html! { (plot.legend()) (plot.draw(Canvas::WIDE)) p.note { (note) } "\n" }.into_string()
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
