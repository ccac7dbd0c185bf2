//! Derives figures from a benchmark record and formats them.

use super::{BenchRecord, BenchRun, GroupResult, LoadResult, RunState, Windows};
use trial_text::format::{bytes, count};

/// Placeholder for a missing figure.
pub(crate) const NONE: &str = "–";
/// Marks latencies of overloaded runs.
pub(crate) const OVERLOADED_MARK: char = '*';
/// Explains [`OVERLOADED_MARK`].
pub(crate) const OVERLOADED_NOTE: &str =
    "overloaded: the backlog grew, so latencies reflect the length of the run, not the speed of the cluster";
/// Explains the ranges of latencies.
pub(crate) const SPREAD_NOTE: &str = "a range is where another such run would probably land";

impl RunState {
    /// Returns the state's name, as used in JSON.
    pub fn name(self) -> &'static str {
        match self {
            RunState::Sustained => "sustained",
            RunState::Overloaded => "overloaded",
            RunState::Failed => "failed",
            RunState::Unsteady => "unsteady",
            RunState::Interrupted => "interrupted",
        }
    }
}

impl LoadResult {
    /// Returns the group with the highest p99 end-to-end latency.
    pub(crate) fn slowest_group(&self) -> Option<&GroupResult> {
        let measured = self.groups.iter().filter(|group| group.end_to_end.count() > 0);
        measured.max_by_key(|group| group.end_to_end.at_quantile(0.99))
    }

    /// Returns the produce latencies.
    pub(crate) fn produced(&self) -> Windows {
        Windows::of_produce(std::slice::from_ref(self))
    }

    /// Returns the end-to-end latencies of one of its groups. The series has only those of all groups together.
    pub(crate) fn read_by(&self, group: &GroupResult) -> Windows {
        match self.groups.len() {
            1 => Windows::of_end_to_end(std::slice::from_ref(self)),
            _ => Windows::whole(group.end_to_end.clone()),
        }
    }

    /// Returns record bytes per batch byte. The ratio is above 1 if compression saves more than the headers
    /// add.
    pub(crate) fn compression(&self) -> Option<f64> {
        (self.batch_bytes > 0 && self.acked_bytes > 0)
            .then(|| self.acked_bytes as f64 / self.batch_bytes as f64)
    }
}

impl BenchRun {
    /// Creates a run that has no name, and has measured nothing.
    pub fn empty(state: RunState) -> BenchRun {
        BenchRun {
            name: String::new(),
            state,
            warmup_ns: 0,
            measured_ns: 0,
            loads: Vec::new(),
            client_cpu_ns: None,
            throttled: None,
            machines: Vec::new(),
            clients: Vec::new(),
            parts: Vec::new(),
            varied: Default::default(),
            cost: None,
            probe: None,
            pauses: None,
        }
    }

    /// Converts a count into a rate over the measured time.
    pub fn per_second(&self, n: u64) -> f64 {
        if self.measured_ns == 0 { 0.0 } else { n as f64 * 1e9 / self.measured_ns as f64 }
    }

    /// Returns client CPU time per MB of acknowledged keys and values, across all workloads.
    pub fn cpu_ns_per_mb(&self) -> Option<u64> {
        let bytes = total(self.loads.iter().map(|load| load.acked_bytes));
        let cpu = u128::from(self.client_cpu_ns?);
        (bytes > 0).then(|| u64::try_from(cpu * 1_000_000 / u128::from(bytes)).unwrap_or(u64::MAX))
    }

    /// Returns true if the load generator, or one of its parts, had no CPU to spare.
    pub fn has_busy_generator(&self) -> bool {
        let is_busy = |busy_ns: u64| self.measured_ns > 0 && busy_ns as f64 >= self.measured_ns as f64 * 0.9;
        if self.parts.is_empty() {
            self.client_cpu_ns.is_some_and(is_busy)
        } else {
            self.parts.iter().any(|part| is_busy(part.busy_ns))
        }
    }

    /// Returns the records offered per second; `None` unless every workload has a constant rate.
    pub fn offered_per_s(&self) -> Option<f64> {
        self.loads.iter().map(|load| Some(load.offered_per_1000_s? as f64 / 1e3)).sum()
    }

    /// Returns record bytes per batch byte, across all workloads.
    pub fn compression(&self) -> Option<f64> {
        let acked = total(self.loads.iter().map(|load| load.acked_bytes));
        let sent = total(self.loads.iter().map(|load| load.batch_bytes));
        (acked > 0 && sent > 0).then(|| acked as f64 / sent as f64)
    }

    /// Returns the end of the last interval, relative to the start of the run.
    pub(crate) fn end_ns(&self) -> u64 {
        let intervals = self.loads.iter().flat_map(|load| &load.series);
        intervals.map(|interval| interval.from_ns.saturating_add(interval.length_ns)).max().unwrap_or(0)
    }

    /// Formats a latency percentile with its spread. Shows a dash if there are too few samples, and adds a mark
    /// if the run was overloaded.
    pub(crate) fn latency(&self, windows: &Windows, ppm: u32) -> String {
        match (windows.spread(ppm), self.state) {
            (None, _) => NONE.to_owned(),
            (Some(spread), RunState::Overloaded) => format!("{spread:#}{OVERLOADED_MARK}"),
            (Some(spread), _) => format!("{spread:#}"),
        }
    }
}

impl BenchRecord {
    /// Returns a labelled row for each workload of each run.
    pub(crate) fn rows(&self) -> Vec<Row<'_>> {
        let mut rows = Vec::new();
        for (index, run) in self.runs.iter().enumerate() {
            for load in &run.loads {
                let name = match (run.name.is_empty(), run.loads.len()) {
                    (false, 1) => run.name.clone(),
                    (false, _) => format!("{}, {}", run.name, load.name),
                    (true, _) => load.name.clone(),
                };
                let best = self.runs.len() > 1 && self.best == Some(index) && self.tied.is_empty();
                rows.push(Row { name, best, run, load });
            }
        }
        rows
    }

    /// Returns the target, and whether times are simulated or real.
    pub(crate) fn headline(&self) -> String {
        format!("{}; all times are {}", self.target_name(), self.target.kind.time())
    }

    pub(crate) fn target_name(&self) -> String {
        match &self.target.profile {
            Some(profile) if !self.target.name.contains(profile.as_str()) => {
                format!("{} on {profile}", self.target.name)
            }
            _ => self.target.name.clone(),
        }
    }

    /// Returns a config of a workload's producers, as it was before any run varied it.
    pub fn producer_config(&self, load: &LoadResult, name: &str) -> Option<&str> {
        let owner = format!("producer of {}", load.name);
        let mut named = self.settings.iter().filter(|setting| setting.name == name);
        named.find(|setting| setting.of == "producer" || setting.of == owner).map(|setting| &*setting.value)
    }
}

/// A workload in a run.
pub(crate) struct Row<'a> {
    pub(crate) name: String,
    /// True if there are several runs and the answer refers to this one alone.
    pub(crate) best: bool,
    pub(crate) run: &'a BenchRun,
    pub(crate) load: &'a LoadResult,
}

/// Sums counts, saturating because a corrupt file can contain any number.
pub(crate) fn total(counts: impl IntoIterator<Item = u64>) -> u64 {
    counts.into_iter().fold(0, u64::saturating_add)
}

/// Formats records per second to three digits: `980/s`, `50.0 k/s`, `1.25 M/s`.
pub fn rate(per_second: f64) -> String {
    let (value, unit) = match per_second {
        n if n < 99.95 => {
            let decimals = if n < 9.995 { 2 } else { 1 };
            return format!("{n:.decimals$}/s");
        }
        n if n < 9_999.5 => return format!("{}/s", count(n.round() as u64)),
        n if n < 999_500.0 => (n / 1e3, "k"),
        n if n < 999_500_000.0 => (n / 1e6, "M"),
        n => (n / 1e9, "G"),
    };
    let decimals = if value < 9.995 { 2 } else { usize::from(value < 99.95) };
    format!("{value:.decimals$} {unit}/s")
}

/// Formats records per second to three digits, for a sentence: `171,000 records/s`.
pub fn records_per_s(per_second: f64) -> String {
    if per_second < 99.95 {
        return format!("{} records/s", (per_second * 10.0).round() / 10.0);
    }
    let unit = 10f64.powi((per_second.log10().floor() as i32 - 2).max(0));
    format!("{} records/s", count(((per_second / unit).round() * unit) as u64))
}

/// Formats bytes per second: `98.4 MB/s`.
pub fn bytes_rate(per_second: f64) -> String {
    format!("{}/s", bytes(per_second.round() as u64))
}

/// Formats a fraction to three digits: `26.0 %`.
pub(crate) fn percent(share: f64) -> String {
    let value = share * 100.0;
    let decimals = if value.abs() < 9.995 { 2 } else { usize::from(value.abs() < 99.95) };
    format!("{value:.decimals$} %")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn rates_have_three_digits_and_a_unit() {
        let cases = [
            (0.0, "0.00/s"),
            (12.34, "12.3/s"),
            (980.4, "980/s"),
            (9_876.0, "9,876/s"),
            (9_999.6, "10.0 k/s"),
            (50_000.0, "50.0 k/s"),
            (999_600.0, "1.00 M/s"),
            (1_250_000.0, "1.25 M/s"),
            (2.5e9, "2.50 G/s"),
        ];
        for (per_second, text) in cases {
            assert_eq!(rate(per_second), text);
        }
        assert_eq!([171_349.0, 2.04].map(records_per_s), ["171,000 records/s", "2 records/s"]);
        assert_eq!(bytes_rate(98_400_000.0), "98.4 MB/s");
        assert_eq!([percent(0.26), percent(1.02), percent(0.0312)], ["26.0 %", "102 %", "3.12 %"]);
    }
}
