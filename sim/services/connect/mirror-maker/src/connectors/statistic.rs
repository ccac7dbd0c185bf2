//! The last, least, greatest and mean value of a metric.

use trial_node::{Span, Time};

/// `metrics.sample.window.ms`. As in Kafka, a statistic covers this window and the one before.
const WINDOW: Span = Span::from_secs(30);

#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Statistic {
    last: i64,
    windows: [Window; 2],
}

#[derive(Clone, Copy, Debug, Default)]
struct Window {
    number: u64,
    count: u64,
    sum: i64,
    min: i64,
    max: i64,
}

impl Statistic {
    pub fn record(&mut self, now: Time, value: i64) {
        let number = now.0 / WINDOW.0;
        let window = &mut self.windows[number as usize % 2];
        if window.number != number || window.count == 0 {
            *window = Window { number, count: 0, sum: 0, min: value, max: value };
        }

        window.count += 1;
        window.sum = window.sum.saturating_add(value);
        window.min = window.min.min(value);
        window.max = window.max.max(value);
        self.last = value;
    }

    /// Reports the last value and, unless no value is recent, the least, greatest and mean under these names.
    pub fn report(
        &self,
        now: Time,
        [last, min, max, mean]: [&'static str; 4],
        out: &mut dyn FnMut(&'static str, f64),
    ) {
        let recent = || self.windows.iter().filter(|it| it.count > 0 && it.number + 1 >= now.0 / WINDOW.0);
        out(last, self.last as f64);
        if let Some((least, greatest)) = recent().map(|it| it.min).min().zip(recent().map(|it| it.max).max())
        {
            out(min, least as f64);
            out(max, greatest as f64);
            out(
                mean,
                recent().map(|it| it.sum as f64).sum::<f64>()
                    / recent().map(|it| it.count as f64).sum::<f64>(),
            );
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_peak_is_forgotten_after_two_windows() {
        let at = |seconds| Time::ZERO + Span::from_secs(seconds);
        let mut statistic = Statistic::default();
        statistic.record(at(1), 900);
        statistic.record(at(31), 100);
        let values = |now| {
            let mut values = Vec::new();
            statistic.report(now, ["last", "min", "max", "avg"], &mut |_, value| values.push(value));
            values
        };
        assert_eq!(values(at(59)), [100.0, 100.0, 900.0, 500.0]);
        assert_eq!(values(at(60)), [100.0; 4]);
        assert_eq!(values(at(90)), [100.0]);
    }
}
