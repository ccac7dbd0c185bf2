//! Draws latency against rate, for the runs of a search for the highest rate.

use trial_sorted::{Sort, SortedSet};

use super::charts::{axis_rate, figure, sized};
use super::{BenchRecord, LoadResult, RunState};
use crate::draw::Canvas;
use crate::draw::axis::ValueAxis;
use crate::draw::chart::{Curve, CurveStyle, Ink, by_percentile};
use crate::draw::labels::{legend, log_label};

/// Half the width of the mark on a measured point, as a share of the axis.
const MARK: f64 = 0.004;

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
    let y = ValueAxis::log10(all().min()?, all().max()?);
    let too_high = overloaded.into_iter().find(|offered| *offered > highest);
    let x = ValueAxis::linear(too_high.unwrap_or(highest) as f64 / 1e3);

    let place = |(rate, ns): &Point| (*rate, (*ns.max(&1) as f64).log10());
    let mut curves = Vec::new();
    let mut key = Vec::new();
    if let Some(offered) = too_high {
        let segments = vec![vec![(offered as f64 / 1e3, y.high), (x.high, y.high)]];
        curves.push(Curve { ink: Ink::Fault, curve_style: CurveStyle::Area, segments });
        key.push((Ink::Fault, CurveStyle::Area, "fell behind"));
    }
    for (ink, name, points) in lines.iter().filter(|(.., points)| !points.is_empty()) {
        let line: Vec<_> = points.iter().map(place).collect();
        let marks =
            line.iter().map(|(rate, at)| vec![(rate - MARK * x.high, *at), (rate + MARK * x.high, *at)]);
        curves.push(Curve { ink: *ink, curve_style: CurveStyle::Line(9), segments: marks.collect() });
        curves.push(Curve { ink: *ink, curve_style: CurveStyle::Line(2), segments: vec![line] });
        key.push((*ink, CurveStyle::Line(2), *name));
    }
    if let Some(ends) = &band
        && !ends[0].is_empty()
    {
        let segments = ends.iter().map(|points| points.iter().map(place).collect()).collect();
        curves.push(Curve { ink: Ink::First, curve_style: CurveStyle::Dashed, segments });
        key.push((Ink::First, CurveStyle::Dashed, "expected p99 of a real cluster"));
    }

    let what = "Produce latency by rate";
    let chart = sized(Canvas::WIDE, &|canvas| {
        by_percentile(what, canvas, &x, &|rate| axis_rate(*rate), &y, &log_label, &curves)
    });
    Some(figure(what, "logarithmic, by records/s", &(chart + &legend(&key))))
}
