//! Queries the history of the brokers. The list of topics does not need it, so a failure gives only a note.

use trial_bench_real::history::Column;
use trial_import_inputs::ImportError;
use trial_sorted::SortedMap;

use super::{RAW_WINDOWS, Server, only};
use crate::brokers::{Brokers, READINGS, REQUESTS, of_exporter, unscraped};
use crate::gauges::falls_like_gauge;
use crate::history::{DAY, History};
use crate::labels::{Labels, quoted};
use crate::series::{Metric, Sample, Scraping};

/// The longest list of instances in a query, since a URL's length is limited.
const INSTANCES_BYTES_MAX: usize = 2_000;

impl Server<'_> {
    pub(super) fn read_brokers(
        &mut self,
        brokers: Option<Brokers>,
        history: &mut History,
        progress: &dyn Fn(&str),
    ) {
        let lately = history.time.end - 2.0 * history.window..history.time.end;
        let reported = self.raw(Metric::Brokers, "", &lately).unwrap_or_default();
        let Some(mut brokers) = brokers else {
            return history.brokers.extend(of_exporter(history, &reported));
        };
        self.narrow(&brokers);
        for metric in [Metric::Cpu, Metric::Requests] {
            self.forget_rates(metric, &[], &brokers.scraping, history.time.end);
        }

        let range = brokers.grid.window + brokers.scraping.interval - 0.001;
        for (metric, column) in READINGS {
            let (function, seconds) = match column {
                // `rate()` is also too low if the counter starts over just before its range.
                Column::Restarts => ("resets", range + brokers.scraping.interval),
                Column::Cores | Column::Connections => ("last_over_time", brokers.scraping.lookback()),
                _ => ("rate", range),
            };
            let own = self.selectors.iter().filter(|it| it.metric == metric);
            let mut calls = Vec::from_iter(
                own.map(|it| (&it.name, format!("{function}({{{}}}[{:.0}ms])", it.text, seconds * 1e3))),
            );
            // Each name may have some of the topics.
            if metric.is_of_topic() && calls.len() > 1 {
                calls = vec![(calls[0].0, self.over(function, metric, seconds))];
            }

            for (name, call) in calls {
                progress(&format!("reading {name} by broker"));
                let found = self.by_broker(&call, &brokers).unwrap_or_else(|error| {
                    history.notes.push(format!("{name} is left out of the brokers' history: {error}"));
                    SortedMap::new()
                });
                for (labels, samples) in found {
                    brokers.add(
                        column,
                        name,
                        &labels,
                        brokers.timeline(samples.iter().map(|it| (it.at, it.value))),
                    );
                }
            }
        }
        brokers.finish(history);
        history.notes.extend(unscraped(history, &reported));
    }

    /// Drops the names of an optional counter that hold a rate, for some `topics` if it has any.
    pub(super) fn forget_rates(&mut self, metric: Metric, topics: &[String], scraping: &Scraping, end: f64) {
        let topics = if topics.is_empty() { String::new() } else { only(topics) };
        let recent =
            self.raw(metric, &topics, &(end - RAW_WINDOWS * scraping.interval..end)).unwrap_or_default();
        self.selectors.retain(|selector| {
            let own = recent.iter().filter(|it| it.labels.get("__name__") == Some(&selector.name));
            selector.metric != metric || !falls_like_gauge(&Vec::from_iter(own))
        });
    }

    /// Spares the server the other processes, of which it may know thousands, and the other kinds of request.
    fn narrow(&mut self, brokers: &Brokers) {
        let instances = brokers.names.iter().position(|name| *name == "instance").map(|index| {
            Vec::from_iter(brokers.all.keys().map(|key| regex::escape(&key[index]) + "|")).concat()
        });
        let instances = instances.filter(|text| text.len() <= INSTANCES_BYTES_MAX);
        for selector in self.selectors.iter_mut().filter(|it| !it.metric.is_of_topic()) {
            selector.text.extend(instances.iter().map(|text| format!(",instance=~{}", quoted(text))));
            if selector.metric == Metric::Requests {
                selector.text += &format!(",request=~\"(?i){}\"", REQUESTS.map(|(name, _)| name).join("|"));
            }
        }
    }

    /// Evaluates a call for each row, in slices of a day that shrink until the server accepts them.
    fn by_broker(
        &self,
        call: &str,
        brokers: &Brokers,
    ) -> Result<SortedMap<Labels, Vec<Sample>>, ImportError> {
        let History { time, window, .. } = &brokers.grid;
        let sum = format!(
            "sum by({},request)(max by({})({call}))",
            brokers.names.join(","),
            brokers.scraping.identity.join(",")
        );

        let mut found = SortedMap::<_, Vec<Sample>>::new();
        let mut rows = (DAY / window).ceil();
        let mut end = time.end;
        while end > time.start {
            let seconds = (rows * window).min(end - time.start);
            match self.query(&format!("{sum}[{seconds}s:{window}s]"), end + 0.5) {
                Ok(all) => {
                    for series in all {
                        found.entry(series.labels).or_default().extend(series.samples);
                    }
                    end -= seconds;
                }
                Err(_) if self.is_over_limit.get() && seconds > *window => {
                    rows = (seconds / window / 2.0).floor()
                }
                Err(error) => return Err(error),
            }
        }
        Ok(found)
    }
}
