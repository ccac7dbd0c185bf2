//! Writes samples as a scrape's answer, as an OpenMetrics file, or as the input of a promtool test.

use std::io::{self, Write};

use trial_node::{Span, Time};

use super::Samples;
use super::catalog::Kind;
use super::series::{Family, Reader, Series};
use super::store::{Label, Row, push_label};

/// The number of per-partition samples beyond which an export may leave some out.
const PARTITION_SAMPLES_MAX: u64 = 2_000_000;
/// The longest gap that this may cause. A five-minute `rate` still finds two samples.
const PARTITION_GAP_MAX: Span = Span::from_secs(120);

/// The size of an OpenMetrics file.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Exported {
    /// The number of series.
    pub series: u64,
    /// The number of samples.
    pub samples: u64,
    /// The interval of per-partition series, if it is longer than the scrape interval.
    pub partition_interval: Option<Span>,
}

impl Samples {
    /// Writes every series with timestamps. If `may_thin` is true, a large cluster's per-partition series get a
    /// longer interval.
    ///
    /// # Errors
    /// Any error of `out`.
    pub fn write_open_metrics(&self, out: &mut dyn Write, may_thin: bool) -> io::Result<Exported> {
        let stride = if may_thin { self.partition_stride() } else { 1 };
        let partition_interval = (stride > 1).then(|| self.interval.times(stride.into()));
        let mut exported = Exported { partition_interval, ..Exported::default() };

        // All series share their timestamps, so each is formatted once.
        let wall = |scrape| self.wall_start_ms + self.time_of(scrape).since(Time::ZERO).as_millis() as i64;
        let endings: Vec<String> =
            (0..self.scrapes).map(|scrape| format!(" {}\n", wall(scrape) as f64 / 1e3)).collect();

        for family in self.families(Reader::Export, &|_| true) {
            out.write_all(header(&family, true).as_bytes())?;
            for series in &family.series {
                let stride = if series.row.is_per_partition() { stride } else { 1 };
                let mut line = self.series_name(&family.name, series, &[]).into_bytes();
                let name_length = line.len();
                for (scrapes, value) in series.runs(self, self.wall_start_ms) {
                    line.truncate(name_length);
                    for scrape in
                        (scrapes.start.next_multiple_of(stride)..scrapes.end).step_by(stride as usize)
                    {
                        // The value is formatted once per run, and only if the stride leaves a sample of it.
                        if line.len() == name_length {
                            write!(line, " {value}")?;
                        }
                        out.write_all(&line)?;
                        out.write_all(endings[scrape as usize].as_bytes())?;
                        exported.samples += 1;
                    }
                }
                exported.series += 1;
            }
        }

        out.write_all(b"# EOF\n")?;
        out.flush().map(|()| exported)
    }

    /// Renders the only scrape in Prometheus's text format, without the labels that Prometheus adds.
    pub(super) fn exposition(&self) -> String {
        let mut out = String::new();
        for family in self.families(Reader::Export, &|_| true) {
            out += &header(&family, false);
            for series in &family.series {
                let name = self.series_name(&family.name, series, &["job", "instance"]);
                let values = series.runs(self, self.wall_start_ms);
                out.extend(values.into_iter().map(|(_, value)| format!("{name} {value}\n")));
            }
        }
        out
    }

    /// Returns the names and values of series in promtool's notation, whose clock starts at the first scrape.
    pub(crate) fn test_input(&self, wants: &dyn Fn(&str) -> bool) -> Vec<(String, String)> {
        let start_ms = -(self.first.since(Time::ZERO).as_millis() as i64);
        let gap = |from: u32, to: u32| match to - from {
            0 => String::new(),
            1 => "stale ".to_owned(),
            length => format!("stale _x{} ", length - 1),
        };
        let mut input = Vec::new();
        for family in self.families(Reader::Rules, wants) {
            for series in &family.series {
                let mut values = String::new();
                let mut next = 0;
                for (scrapes, value) in series.runs(self, start_ms) {
                    values += &gap(next, scrapes.start);
                    values += &match (value, scrapes.len() - 1) {
                        (value, 0) => format!("{value} "),
                        (value, repeats) => format!("{value}+0x{repeats} "),
                    };
                    next = scrapes.end;
                }
                input.push((self.series_name(&family.name, series, &[]), values + &gap(next, self.scrapes)));
            }
        }
        input
    }

    /// Returns `name{labels}`. A series' own labels win over its target's.
    fn series_name(&self, name: &str, series: &Series<'_>, omitted: &[&str]) -> String {
        let own: Vec<(&str, &str)> = match &series.renamed {
            Some(renamed) => renamed.named.labels.iter().map(|(name, value)| (&**name, &**value)).collect(),
            None => series.row.labels.iter().map(|(name, value)| (*name, &**value)).collect(),
        };
        let of_target =
            self.targets[series.row.key.target].labels.iter().map(|(name, value)| (&**name, &**value));
        let added =
            of_target.filter(|(name, _)| !omitted.contains(name) && own.iter().all(|(own, _)| own != name));

        let mut labels = String::new();
        for (name, value) in own.iter().copied().chain(added) {
            push_label(&mut labels, name, Label::Text(value));
        }
        match labels.strip_suffix(',') {
            Some(labels) => [name, "{", labels, "}"].concat(),
            None => name.to_owned(),
        }
    }

    fn partition_stride(&self) -> u32 {
        let series: usize =
            self.rows.iter().filter(|row| row.is_per_partition()).map(|row| row.columns.len()).sum();
        let stride = (series as u64 * u64::from(self.scrapes)).div_ceil(PARTITION_SAMPLES_MAX);
        stride.min(PARTITION_GAP_MAX.0 / self.interval.0).max(1) as u32
    }
}

impl Row {
    fn is_per_partition(&self) -> bool {
        self.labels.iter().any(|(name, _)| *name == "partition")
    }
}

fn header(family: &Family<'_>, open_metrics: bool) -> String {
    let name = family.name.as_str();
    let (name, kind) = match (family.kind, open_metrics) {
        (Kind::Gauge | Kind::Timestamp, _) => (name, "gauge"),
        (Kind::Counter, true) => (name.trim_end_matches("_total"), "counter"),
        (Kind::Counter, false) => (name, "counter"),
        (Kind::Count, true) => (name, "unknown"),
        (Kind::Count, false) => (name, "untyped"),
    };
    format!("# HELP {name} {}\n# TYPE {name} {kind}\n", family.help)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::prometheus::{Metric, Monitoring, targets::targets};

    fn scraped(values: &[Option<f64>]) -> Samples {
        let scenario = trial_scenarios::Services::default()
            .read_for(
                trial_scenarios::Purpose::Serve,
                None,
                "one.toml",
                "duration = '9s'\ncluster.nodes = 1\ntopic = []",
            )
            .unwrap();
        let targets = targets(&Monitoring::default(), &scenario.cluster, &[], &[]);
        let mut samples = Samples::new(targets, Time::ZERO, Span::from_secs(10), 500, &|_| true);
        for value in values {
            if let Some(value) = value {
                samples.put(&[("job", Label::Text("a\"\\\n"))], &[(Metric::IsrExpands, *value)]);
            }
            samples.end_scrape();
        }
        samples
    }

    #[test]
    fn a_series_goes_stale_when_a_scrape_lacks_it() {
        let samples = scraped(&[None, Some(1.0), Some(1.0), None, None, None, Some(2.5), None]);
        assert_eq!(samples.test_input(&|_| true)[0].1, "stale 1+0x1 stale _x2 2.5 stale ");
    }

    #[test]
    fn open_metrics_has_gaps_timestamps_and_escaped_labels() {
        let mut file = Vec::new();
        scraped(&[Some(1.0), None, Some(2.0)]).write_open_metrics(&mut file, true).unwrap();
        let family = "kafka_server_replicamanager_isrexpands";
        let series = format!(r#"{family}_total{{job="a\"\\\n",instance="kafka-exporter:9308"}}"#);
        let expected = format!(
            "# HELP {family} ISR expansions.\n# TYPE {family} counter\n{series} 1 0.5\n{series} 2 20.5\n# EOF\n"
        );
        assert_eq!(String::from_utf8(file).unwrap(), expected);
    }

    #[test]
    fn only_large_exports_are_thinned_and_never_beyond_two_minutes() {
        let mut samples = scraped(&[]);
        samples.put(&[("partition", Label::Number(0))], &[(Metric::LogSize, 1.0)]);
        for (scrapes, stride) in [(2_000_000, 1), (5_000_000, 3), (u32::MAX, 12)] {
            samples.scrapes = scrapes;
            assert_eq!(samples.partition_stride(), stride);
        }
    }
}
