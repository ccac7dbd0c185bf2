//! Maps values to chart coordinates. All time-based charts share [`TimeAxis`], so they line up on the page.

use trial_text::format::count;

/// Width of a wide chart, in SVG units (CSS pixels at full size).
const WIDTH: u32 = 1120;
/// Left margin, for lane names and axis labels.
const LEFT: u32 = 136;
/// Right margin, for half of the last label.
const RIGHT: u32 = 20;
/// The share of the width that a compressed stretch gets.
const COMPRESSED_SHARE: f64 = 0.12;

/// The least room between two ticks of a time axis.
const TICK_ROOM: u32 = 56;
const TIME_STEPS_MAX: u32 = 12;

/// The width of a drawing and its left margin, in SVG units.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Canvas {
    /// The whole width.
    pub width: u32,
    /// The room for lane names and axis labels.
    pub left: u32,
}

impl Canvas {
    /// The width of a page on a desktop.
    pub const WIDE: Canvas = Canvas { width: WIDTH, left: LEFT };
    /// One of two columns on a desktop.
    pub const HALF: Canvas = Canvas { width: 544, left: 64 };
    /// The width of a page on a phone.
    pub const NARROW: Canvas = Canvas { width: 368, left: 64 };

    /// Returns the width between the margins.
    pub(crate) fn inner_width(self) -> u32 {
        self.width - self.left - RIGHT
    }
}

/// Simulated time from the start of the run to its end.
#[derive(Clone, Copy, Debug)]
pub struct TimeAxis {
    end_ns: u64,
    /// A stretch that gets little room, so that the rest can be seen.
    compressed: Option<(u64, u64)>,
    canvas: Canvas,
}

impl TimeAxis {
    /// Makes the axis of a run that ends at `end_ns`.
    pub fn new(end_ns: u64) -> TimeAxis {
        TimeAxis { end_ns: end_ns.max(1), compressed: None, canvas: Canvas::WIDE }
    }

    /// Fits the axis to another canvas than [`Canvas::WIDE`].
    #[must_use]
    pub fn on(self, canvas: Canvas) -> TimeAxis {
        TimeAxis { canvas, ..self }
    }

    pub(crate) fn canvas(self) -> Canvas {
        self.canvas
    }

    /// Compresses a stretch, which must be only a part of the run.
    pub(crate) fn compressing(self, compressed: Option<(u64, u64)>) -> TimeAxis {
        TimeAxis { compressed, ..self }
    }

    pub(crate) fn compressed(self) -> Option<(u64, u64)> {
        self.compressed
    }

    /// Returns the length of all that is not compressed.
    fn to_scale_ns(self) -> u64 {
        self.end_ns - self.compressed.map_or(0, |(from, to)| to - from)
    }

    /// Returns the share of the width that lies before an instant.
    pub(crate) fn share(self, ns: u64) -> f64 {
        let ns = ns.min(self.end_ns);
        let Some((from, to)) = self.compressed else { return ns as f64 / self.end_ns as f64 };

        let inside = ns.clamp(from, to) - from;
        COMPRESSED_SHARE * inside as f64 / (to - from) as f64
            + (1.0 - COMPRESSED_SHARE) * (ns - inside) as f64 / self.to_scale_ns() as f64
    }

    pub(crate) fn end_ns(self) -> u64 {
        self.end_ns
    }

    /// Returns the x coordinate of an instant, clamped to the end of the run.
    pub(crate) fn x(self, ns: u64) -> f64 {
        f64::from(self.canvas.left) + self.share(ns) * f64::from(self.canvas.inner_width())
    }

    /// Returns the time that two pixels stand for. Finer detail cannot be seen.
    pub(crate) fn grain_ns(self) -> u64 {
        (self.to_scale_ns() / u64::from(self.canvas.inner_width() / 2)).max(1)
    }

    /// Returns round tick times, as many as have room.
    pub(crate) fn ticks(self) -> Vec<u64> {
        let step = self.step();
        let last = self.end_ns / step;
        let (before, after) = match self.compressed {
            Some((from, to)) => (from / step, to.div_ceil(step).min(last)),
            None => (last, last + 1),
        };
        (0..=before).chain(after..=last).map(|i| i * step).collect()
    }

    /// Formats a tick in the unit that suits the step size.
    pub(crate) fn label(self, ns: u64) -> String {
        let (unit, name) = match self.step() {
            3_600_000_000_000.. => (3_600_000_000_000, "h"),
            60_000_000_000.. => (60_000_000_000, "min"),
            100_000_000.. => (1_000_000_000, "s"),
            100_000.. => (1_000_000, "ms"),
            100.. => (1_000, "µs"),
            _ => (1, "ns"),
        };
        let tenths = ns % unit * 10 / unit;
        if tenths > 0 { format!("{}.{tenths} {name}", ns / unit) } else { format!("{} {name}", ns / unit) }
    }

    fn step(self) -> u64 {
        const ROUND_S: [u64; 10] = [15, 30, 60, 120, 300, 600, 900, 1_800, 3_600, 7_200];
        let powers = (0..11).map(|e| 10u64.pow(e));
        let fine = powers.flat_map(|p| [p, 2 * p, 5 * p]).filter(|s| *s <= 10_000_000_000);
        let coarse = ROUND_S.iter().map(|s| s * 1_000_000_000);
        let days = (0..13).map(|doubling| (14_400u64 << doubling) * 1_000_000_000);
        let mut steps = fine.chain(coarse).chain(days);
        let steps_max = u64::from((self.canvas.inner_width() / TICK_ROOM).min(TIME_STEPS_MAX));
        steps.find(|step| self.to_scale_ns() / step <= steps_max).unwrap_or(self.end_ns)
    }
}

/// A value axis: its range, grid lines and labels.
#[derive(Clone, Debug)]
pub struct ValueAxis {
    /// The lower end.
    pub low: f64,
    /// The upper end.
    pub high: f64,
    /// Labelled grid lines.
    pub(super) bold: Vec<f64>,
    /// Unlabelled grid lines.
    pub(super) light: Vec<f64>,
    pub(super) label: fn(f64) -> String,
}

impl ValueAxis {
    /// Returns the coordinate of a value, given those of the axis' ends. A value beyond an end is drawn there.
    pub(super) fn place(&self, value: f64, (low, high): (f64, f64)) -> f64 {
        let share = (value - self.low) / (self.high - self.low);
        low + share.clamp(0.0, 1.0) * (high - low)
    }

    /// Creates an axis from 0 to just above `max`, in a few round steps. One decimal is enough to label them.
    pub(crate) fn linear(max: f64, label: fn(f64) -> String) -> ValueAxis {
        let max = if max > 0.0 { max } else { 1.0 };
        let large = (1..18).flat_map(|exponent| [1.0, 2.0, 2.5, 5.0].map(|lead| lead * 10f64.powi(exponent)));
        let mut round = [0.1, 0.2, 0.5, 1.0, 2.0, 5.0].into_iter().chain(large);
        let step = round.find(|step| max / step <= 4.6).unwrap_or(max / 4.0);

        let steps = (max * 1.04 / step).ceil().max(1.0);
        let bold = (0..=steps as u32).map(|i| f64::from(i) * step).collect();
        ValueAxis { low: 0.0, high: steps * step, bold, light: Vec::new(), label }
    }

    /// Creates a linear axis whose steps are whole numbers.
    pub fn of_counts(max: f64, label: fn(f64) -> String) -> ValueAxis {
        ValueAxis::linear(max.max(4.0), label)
    }

    /// Creates an axis of percentiles, with as many nines as `samples` support. A value is -log10(1 - quantile).
    pub(crate) fn of_percentiles(samples: u64) -> ValueAxis {
        let high = (samples.max(1) as f64).log10().ceil().clamp(2.0, 6.0);
        let bold = [0.0, 2f64.log10()].into_iter().chain((1..=high as u32).map(f64::from)).collect();
        ValueAxis { low: 0.0, high, bold, light: Vec::new(), label: percentile_label }
    }

    /// Creates an axis that covers the latencies from `min` to `max` ns, widened to 1, 2 or 5 times a power of ten.
    /// Its values come from [`log_ns`].
    pub fn of_latencies(min: u64, max: u64) -> ValueAxis {
        let round: Vec<f64> =
            (0..20).flat_map(|e| [1.0, 2.0, 5.0].map(|lead| (lead * 10f64.powi(e)).log10())).collect();
        let min = log_ns(min);
        let max = log_ns(max);
        let low = round.iter().rposition(|r| *r <= min + 1e-9).unwrap_or(0);
        let high = round.iter().position(|r| *r >= max - 1e-9).unwrap_or(round.len() - 1).max(low + 1);
        let (low, high) = if high - low < 2 { (low.saturating_sub(1), high + 1) } else { (low, high) };
        let inside = &round[low..=high.min(round.len() - 1)];
        // Across many decades, the intermediate labels would overlap.
        let every_label = inside.len() <= 8;
        let (bold, light) = inside.iter().partition(|r| every_label || (*r - r.round()).abs() < 1e-9);
        ValueAxis { low: round[low], high: *inside.last().unwrap_or(&max), bold, light, label: latency_label }
    }
}

/// Returns the value of a latency on the axis [`ValueAxis::of_latencies`].
pub fn log_ns(ns: u64) -> f64 {
    (ns.max(1) as f64).log10()
}

fn latency_label(exponent: f64) -> String {
    let ns = 10f64.powf(exponent).round() as u64;
    match ns {
        0..1_000 => format!("{ns} ns"),
        1_000..1_000_000 => format!("{} µs", ns / 1_000),
        1_000_000..1_000_000_000 => format!("{} ms", ns / 1_000_000),
        _ => format!("{} s", count(ns / 1_000_000_000)),
    }
}

fn percentile_label(nines: f64) -> String {
    match nines.round() as usize {
        0 if nines < 0.1 => "0%".to_owned(),
        0 => "50%".to_owned(),
        1 => "90%".to_owned(),
        2 => "99%".to_owned(),
        more => format!("99.{}%", "9".repeat(more - 2)),
    }
}

#[cfg(test)]
mod tests {
    use trial_text::format::rate;

    use super::*;

    fn labels(axis: &ValueAxis) -> Vec<String> {
        axis.bold.iter().map(|tick| (axis.label)(*tick)).collect()
    }

    #[test]
    fn the_label_of_a_step_is_its_exact_value() {
        for max in (0..3_000).map(|hundredths| f64::from(hundredths) / 100.0) {
            let counts = ValueAxis::of_counts(max, |records| count(records as u64));
            for axis in [counts, ValueAxis::linear(max, rate)] {
                for (tick, label) in axis.bold.iter().zip(labels(&axis)) {
                    assert!((label.parse::<f64>().unwrap() - tick).abs() < 1e-9, "{label} stands at {tick}");
                }
            }
        }
    }

    #[test]
    fn percentiles_are_labelled_as_people_write_them() {
        let nines = ["0%", "50%", "90%", "99%", "99.9%", "99.99%", "99.999%"];
        assert_eq!(labels(&ValueAxis::of_percentiles(60_000)), nines);
        assert_eq!(ValueAxis::of_percentiles(0).high, 2.0);
    }

    #[test]
    fn labels_of_a_logarithmic_axis_are_exact() {
        let powers =
            ["1 ns", "10 ns", "100 ns", "1 µs", "10 µs", "100 µs", "1 ms", "10 ms", "100 ms", "1 s", "10 s"];
        assert_eq!(labels(&ValueAxis::of_latencies(1, 50_000_000_000)), powers);
        assert_eq!(latency_label(log_ns(5_000_000)), "5 ms");
    }

    #[test]
    fn an_instant_lies_between_the_margins() {
        let axis = TimeAxis::new(60_000_000_000);
        assert_eq!([axis.x(0), axis.x(30_000_000_000), axis.x(u64::MAX)], [136.0, 618.0, 1100.0]);
        assert_eq!(TimeAxis::new(0).x(0), 136.0);
    }

    #[test]
    fn a_narrow_axis_has_fewer_ticks() {
        let axis = TimeAxis::new(60_000_000_000).on(Canvas::NARROW);
        assert_eq!([axis.x(0), axis.x(u64::MAX)], [64.0, 348.0]);
        assert_eq!(axis.ticks().len(), 5);
    }

    #[test]
    fn ticks_are_round_and_few_for_every_length() {
        let mut length = 1;
        while length < u64::MAX / 3 {
            let axis = TimeAxis::new(length);
            let ticks = axis.ticks();
            assert!((2..=13).contains(&ticks.len()), "{length}: {ticks:?}");
            let labels: Vec<String> = ticks.iter().map(|t| axis.label(*t)).collect();
            assert!(labels.windows(2).all(|w| w[0] != w[1]), "{labels:?}");
            length = length * 3 + 1;
        }
        let labels =
            |ns| TimeAxis::new(ns).ticks().iter().map(|t| TimeAxis::new(ns).label(*t)).collect::<Vec<_>>();
        assert_eq!(labels(2_000_000_000)[..3], ["0 s", "0.2 s", "0.4 s"]);
        assert_eq!(labels(65_000_000_000)[..3], ["0 s", "10 s", "20 s"]);
        assert_eq!(labels(600_000_000_000)[..3], ["0 min", "1 min", "2 min"]);
    }

    #[test]
    fn a_linear_axis_holds_its_values() {
        let axis = ValueAxis::linear(1_000.0, rate);
        assert_eq!((axis.low, axis.high), (0.0, 1_250.0));
        assert_eq!(axis.bold, [0.0, 250.0, 500.0, 750.0, 1_000.0, 1_250.0]);
        assert_eq!(ValueAxis::linear(0.0, rate).high, ValueAxis::linear(1.0, rate).high);
        assert!(ValueAxis::linear(u64::MAX as f64, rate).high >= u64::MAX as f64);
    }

    #[test]
    fn a_logarithmic_axis_holds_its_values() {
        for (min, max) in [(0, 0), (1, 1), (1_200_000, 1_400_000), (3, u64::MAX), (1_000_000, 10_000_000)] {
            let axis = ValueAxis::of_latencies(min, max);
            assert!(axis.low <= (min.max(1) as f64).log10() + 1e-9, "{axis:?}");
            assert!(axis.high >= (max.max(1) as f64).log10() - 1e-9, "{axis:?}");
            assert!(axis.low < axis.high && axis.bold.len() >= 2, "{axis:?}");
        }
    }
}
