//! Draws latency against rate, for the runs of a search for the highest rate.

use maud::html;
use trial_sorted::{Sort, SortedSet};

use super::charts::{axis_rate, figure};
use super::{BenchRecord, LoadResult, RunState};
use crate::draw::Canvas;
use crate::draw::axis::{ValueAxis, log_ns};
use crate::draw::chart::{Curve, CurveStyle, Ink};
use crate::draw::plot::{Dot, Plot};

/// A rate in records per second, and a latency in ns.
type Point = (f64, u64);

/// Charts a workload's produce latency by its rate. Returns `None` unless the runs differ in their rates.
pub(super) fn latency_by_rate(record: &BenchRecord, workload: &str) -> Option<String> {
    let mut carried: Vec<(u64, usize, &LoadResult)> = Vec::new();
    let mut overloaded = SortedSet::new();
    for (number, run) in record.runs.iter().enumerate() {
        let Some(load) = run.loads.iter().find(|load| load.name == workload) else { continue };
        let Some(offered) = load.offered_per_1000_s else { continue };
        match run.state {
            RunState::Sustained | RunState::Unsteady => carried.push((offered, number, load)),
            RunState::Overloaded => drop(overloaded.insert(offered)),
            RunState::Failed | RunState::Interrupted => {}
        }
    }
    carried.stable_sort_by_key(|(offered, ..)| *offered);
    let (lowest, highest) = (carried.first()?.0, carried.last()?.0);
    if lowest == highest {
        return None;
    }

    let points = |ppm, factor: &dyn Fn(usize) -> f64| -> Vec<Point> {
        let point = |(offered, run, load): &(u64, usize, &LoadResult)| {
            Some((*offered as f64 / 1e3, (load.produce.percentile(ppm)? as f64 * factor(*run)) as u64))
        };
        carried.iter().filter_map(point).collect()
    };
    let lines =
        [(Ink::Base, "p50", points(500_000, &|_| 1.0)), (Ink::First, "p99", points(990_000, &|_| 1.0))];
    let band = record.target.bands.as_ref().map(|bands| {
        let factors = |run: usize| bands.runs.get(run).map_or(bands.p99, |own| own.p99.factors);
        [0, 1].map(|end| points(990_000, &|run| factors(run)[end]))
    });

    let all =
        || lines.iter().map(|(.., points)| points).chain(band.iter().flatten()).flatten().map(|(_, ns)| *ns);
    let y = ValueAxis::of_latencies(all().min()?, all().max()?);
    let too_high = overloaded.into_iter().find(|offered| *offered > highest);
    let x = ValueAxis::linear(too_high.unwrap_or(highest) as f64 / 1e3, axis_rate);

    let place = |(rate, ns): &Point| (*rate, log_ns(*ns));
    let mut plot = Plot::new("Produce latency by rate", x, y);
    if let Some(offered) = too_high {
        let corners = vec![(offered as f64 / 1e3, plot.y.high), (plot.x.high, plot.y.high)];
        plot.curves.push(Curve::new("fell behind", Ink::Fault, CurveStyle::Area, corners));
    }
    for (ink, name, points) in &lines {
        plot.curves.push(Curve::new(name, *ink, CurveStyle::Line(2), points.iter().map(place).collect()));
        plot.dots.extend(points.iter().map(|point| Dot { at: place(point), ink: *ink, ..Dot::default() }));
    }
    for (points, name) in band.iter().flatten().zip(["expected p99 of a real cluster", ""]) {
        plot.curves.push(Curve::new(
            name,
            Ink::First,
            CurveStyle::Dashed,
            points.iter().map(place).collect(),
        ));
    }
    Some(figure(plot.what, "logarithmic, by records/s", &html! { (plot.draw(Canvas::WIDE)) (plot.legend()) }))
}
