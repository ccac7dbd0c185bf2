//! Groups the stored samples into families of series, under the names that an exporter gives them.

use std::ops::Range;

use trial_sorted::{SortedMap, SortedSet};

use super::catalog::Kind;
use super::naming::{Attribute, Exporter, Named, Role, Value, is_of_jmx};
use super::store::{Column, Row};
use super::{Metric, Naming, Samples};

/// Stands for every partition's number, so that an exporter's patterns run once per topic.
const ANY_PARTITION: &str = "76543210";

/// The series that share a name.
pub(super) struct Family<'a> {
    pub name: String,
    pub kind: Kind,
    pub help: &'static str,
    pub series: Vec<Series<'a>>,
}

pub(super) struct Series<'a> {
    pub row: &'a Row,
    column: &'a Column,
    /// `None` if the series has the row's labels and the column's values.
    pub renamed: Option<Box<Renamed>>,
}

pub(super) struct Renamed {
    pub named: Named,
    attribute: Attribute,
}

/// The reader of the families.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Reader {
    /// Keeps Trial's own series where rules ask for other labels under the same name.
    Export,
    Rules,
}

impl Samples {
    /// Returns the families that have a sample and whose name is wanted.
    pub(super) fn families(&self, reader: Reader, wants: &dyn Fn(&str) -> bool) -> Vec<Family<'_>> {
        let requested = &self.naming.requested;
        let mut families = self.own_families();
        families.retain(|family| {
            wants(&family.name) && (reader == Reader::Export || !requested.contains_key(&family.name))
        });

        if let Some(exporter) = self.naming.exporter() {
            // A config may give any name, even one that kafka_exporter or the kubelet has.
            for renamed in self.renamed(exporter, &|_| true, &|name| wants(name).then(|| name.to_owned())) {
                match families.iter_mut().find(|family| family.name == renamed.name) {
                    Some(family) => family.series.extend(renamed.series),
                    None => families.push(renamed),
                }
            }
        }
        for (name, exporter) in requested {
            if reader == Reader::Rules || Metric::named(name).is_none() {
                let metrics = Naming::metrics_called(name);
                let spelled = |given: &str| given.eq_ignore_ascii_case(name).then(|| name.clone());
                let renamed = self.renamed(exporter, &|metric| metrics.contains(&metric), &spelled);
                // In OpenMetrics, a counter's family could have the name of one of Trial's own.
                families.extend(renamed.into_iter().map(|family| Family { kind: Kind::Count, ..family }));
            }
        }
        families
    }

    fn columns(&self) -> impl Iterator<Item = (&Row, &Column)> {
        let all = self.rows.iter().flat_map(|row| row.columns.iter().map(move |column| (row, column)));
        all.filter(|(_, column)| column.runs(self.scrapes).next().is_some())
    }

    fn own_families(&self) -> Vec<Family<'_>> {
        let family = |metric: &Metric| Family {
            name: metric.name().to_owned(),
            kind: metric.kind(),
            help: metric.help(),
            series: Vec::new(),
        };
        let mut families: Vec<_> = Metric::ALL.iter().map(family).collect();
        for (row, column) in self.columns() {
            if self.naming.exporter.is_none() || !is_of_jmx(column.metric) {
                families[column.metric as usize].series.push(Series { row, column, renamed: None });
            }
        }
        families.retain(|family| !family.series.is_empty());
        families
    }

    /// Returns what `exporter` makes of the chosen metrics. `spelled` gives each name as it is wanted, if at all.
    fn renamed(
        &self,
        exporter: &Exporter,
        is_chosen: &dyn Fn(Metric) -> bool,
        spelled: &dyn Fn(&str) -> Option<String>,
    ) -> Vec<Family<'_>> {
        let mut known: SortedMap<Attribute, Option<Named>> = SortedMap::new();
        let mut by_name: SortedMap<String, Vec<Series<'_>>> = SortedMap::new();
        for (row, column) in self.columns().filter(|(_, column)| is_chosen(column.metric)) {
            for attribute in Attribute::of(column.metric, &row.labels) {
                // One scrape shows no rate.
                if self.scrapes < 2 && matches!(attribute.role, Role::Rate { .. }) {
                    continue;
                }
                let Some(named) = cached_name(exporter, &attribute, &mut known) else { continue };
                let Some(name) = spelled(&named.name) else { continue };
                let renamed = Some(Box::new(Renamed { named, attribute }));
                by_name.entry(name).or_default().push(Series { row, column, renamed });
            }
        }
        by_name
            .into_iter()
            .map(|(name, series)| Family::new(name, series, exporter.keeps_duplicates()))
            .collect()
    }
}

fn cached_name(
    exporter: &Exporter,
    attribute: &Attribute,
    known: &mut SortedMap<Attribute, Option<Named>>,
) -> Option<Named> {
    let mut general = attribute.clone();
    let partition = general.tags.iter_mut().find(|(name, _)| *name == "partition");
    let partition = partition.map(|(_, number)| std::mem::replace(number, ANY_PARTITION.to_owned()));

    let mut named = known.entry(general).or_insert_with_key(|general| exporter.name(general)).clone()?;
    if let Some(partition) = partition {
        named.name = named.name.replace(ANY_PARTITION, &partition);
        for (_, value) in named.labels.iter_mut().filter(|(label, _)| label != "topic") {
            *value = value.replace(ANY_PARTITION, &partition);
        }
    }

    // Prometheus refuses a label that comes twice, or that has a colon.
    let mut seen = SortedSet::new();
    for (label, _) in &mut named.labels {
        *label = label.replace(':', "_");
    }
    named.labels.retain(|(label, _)| seen.insert(label.clone()));
    Some(named)
}

impl<'a> Family<'a> {
    fn new(name: String, mut series: Vec<Series<'a>>, keeps_duplicates: bool) -> Family<'a> {
        let identity = |series: &Series<'_>| {
            let labels = series.renamed.iter().flat_map(|renamed| renamed.named.labels.clone());
            (series.row.key.target, labels.collect::<SortedSet<_>>())
        };
        if keeps_duplicates && series.iter().map(identity).collect::<SortedSet<_>>().len() < series.len() {
            for Renamed { named, attribute } in series.iter_mut().filter_map(|it| it.renamed.as_deref_mut()) {
                named.labels.push(("_objectname".to_owned(), attribute.pattern_text() + &attribute.name));
            }
        }
        let mut seen = SortedSet::new();
        series.retain(|series| seen.insert(identity(series)));

        let renamed = || series.iter().filter_map(|series| series.renamed.as_deref());
        let is_rate = |renamed: &Renamed| matches!(renamed.attribute.role, Role::Rate { .. });
        let first = series[0].column.metric;
        let help = match renamed().all(|it| it.attribute.metric == first) {
            true if renamed().all(is_rate) => "A moving average of a count's growth.",
            true => first.help(),
            false => "Several metrics, told apart by their labels.",
        };
        let kind = if name.ends_with("_total") && renamed().all(|it| it.named.is_counter) {
            Kind::Counter
        } else if renamed().all(|it| is_rate(it) || it.attribute.metric.kind() == Kind::Gauge) {
            Kind::Gauge
        } else {
            Kind::Count
        };
        Family { name, kind, help, series }
    }
}

impl Series<'_> {
    /// Returns each value with the scrapes that had it, on a clock that shows `start_ms` at the start of the run.
    pub fn runs(&self, samples: &Samples, start_ms: i64) -> Vec<(Range<u32>, f64)> {
        let stored = self.column.runs(samples.scrapes);
        let Some(renamed) = &self.renamed else {
            let shift =
                if self.column.metric.kind() == Kind::Timestamp { start_ms as f64 / 1e3 } else { 0.0 };
            return stored.map(|(scrapes, value)| (scrapes, value + shift)).collect();
        };

        let mut runs = match renamed.attribute.role {
            Role::Rate { minutes } => {
                let seconds = samples.interval.0 as f64 / 1e9;
                moving_average(stored, seconds, minutes, self.column.metric == Metric::HandlersIdleTime)
            }
            _ => stored.collect(),
        };
        for (_, value) in &mut runs {
            *value = match renamed.named.value {
                Value::Times(factor) => *value * factor,
                Value::Fixed(fixed) => fixed,
            };
        }
        runs
    }
}

/// Derives a meter's exponential moving average from its counts, which are `seconds` apart. A meter of idle time
/// gives its rate per nanosecond, and all others per second.
fn moving_average(
    counts: impl Iterator<Item = (Range<u32>, f64)>,
    seconds: f64,
    minutes: u32,
    is_idle_time: bool,
) -> Vec<(Range<u32>, f64)> {
    let weight = 1.0 - decay(seconds / f64::from(minutes * 60));
    let unit = if is_idle_time { 1e9 } else { 1.0 };
    let mut rates = Vec::new();
    let mut last: Option<(u32, f64)> = None;
    let mut average: Option<f64> = None;
    for (scrape, count) in counts.flat_map(|(scrapes, count)| scrapes.map(move |scrape| (scrape, count))) {
        let before = last.replace((scrape, count)).filter(|(_, before)| *before <= count);
        // A new meter has counted from 0, but for a time that no scrape shows.
        let origin = (scrape > 0 && !is_idle_time).then(|| (scrape - 1, 0.0));
        if before.is_none() {
            average = None;
        }
        let Some((then, earlier)) = before.or(origin) else { continue };

        let rate = (count - earlier) / (seconds * f64::from(scrape - then)) / unit;
        let next = average.map_or(rate, |average| average + weight * (rate - average));
        average = Some(next);
        rates.push((scrape..scrape + 1, next));
    }
    rates
}

/// Returns e to the power of `-x` with basic arithmetic, which unlike `exp` gives the same bits on every machine.
fn decay(x: f64) -> f64 {
    const SQUARINGS: u32 = 24;
    (0..SQUARINGS).fold(1.0 - x / f64::from(1u32 << SQUARINGS), |power, _| power * power)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_rate_follows_its_count_and_starts_again_with_the_process() {
        let counts = [(0..1, 0.0), (1..3, 600.0), (5..6, 60.0)];
        let rates = moving_average(counts.into_iter(), 60.0, 1, false);
        let rounded: Vec<_> =
            rates.iter().map(|(at, rate)| (at.start, (rate * 1e3).round() as u32)).collect();
        assert_eq!(rounded, [(1, 10_000), (2, 3_679), (5, 1_000)]);
    }
}
