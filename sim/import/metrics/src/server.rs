//! Queries Prometheus. Weeks of a large cluster are billions of samples, so the server adds them up day by day.
//! All queries are instant ones, to which the limit of 11,000 points does not apply.
//!
//! It takes about 20 queries per day. If the server refuses one as too large, the import asks for shorter times.

mod brokers;

use std::cell::{Cell, RefCell};
use std::ops::Range;

use serde::de::DeserializeOwned;
use trial_import_inputs::ImportError;
use trial_remote_cluster::HttpApi;
use trial_sorted::{SortedMap, SortedSet};

use super::brokers::Brokers;
use super::dots::flattened;
use super::estimate::in_words;
use super::gauges::drop_gauges;
use super::history::{DAY, History, Window};
use super::labels::{Labels, Matcher, label, quoted, selects_topics};
use super::names::{MetricNames, no_rates};
use super::series::{Answer, BEANS, Metric, Metrics, NO_RATES, QueryResult, Scraping, Series};
use super::unusable;

/// The most samples of one counter that are fetched raw.
const RAW_SAMPLES_MAX: f64 = 100_000.0;
/// A history of fewer windows is always fetched raw, since `rate()` is too low where the data begins.
const RAW_WINDOWS: f64 = 30.0;
/// The most doubtful topics whose raw samples are fetched for a check.
const CHECKED_MAX: usize = 5;
/// The most topics that one query names, since a URL's length is limited.
const NAMED_MAX: usize = 20;

/// A name under which a metric is found.
struct Selector {
    metric: Metric,
    name: String,
    /// All matchers, without braces.
    text: String,
}

struct Server<'a> {
    api: &'a HttpApi,
    selectors: Vec<Selector>,
    warnings: RefCell<SortedSet<String>>,
    /// True if the last query failed, and a smaller one may not.
    is_over_limit: Cell<bool>,
}

pub(super) fn read(
    api: &HttpApi,
    names: &MetricNames,
    matchers: &[Matcher],
    since: Option<f64>,
    progress: &dyn Fn(&str),
) -> Result<History, ImportError> {
    progress("looking for Kafka's metrics");
    let mut server =
        Server { api, selectors: Vec::new(), warnings: RefCell::default(), is_over_limit: Cell::new(false) };
    let clock: QueryResult = server.get("query", &[("query", "vector(time())".to_owned())])?;
    // Subqueries take steps at whole seconds. Half a second keeps a step from counting for two days.
    let now = clock.into_series().first().map_or(0.0, value).ceil() + 0.5;
    let asked = now - since.unwrap_or(28.0 * DAY).ceil()..now;

    let (records, all) = server.discover(&asked, names, matchers)?;
    let time = server.edge(records, asked.start, now)?..server.edge(records, now, asked.start)?;
    let busiest = server.busiest(records, time.end)?;
    let scraping =
        Scraping::new(records, &Vec::from_iter(&all), &server.probe(records, &busiest, time.end)?, matchers)?;
    let gauges = server.gauges(&time, &scraping)?;
    let mut history = History::new(time.clone(), &gauges, &scraping);
    server.forget_gauges(busiest, &scraping, &mut history)?;

    let length = time.end - time.start;
    let is_short = length < RAW_WINDOWS * scraping.window();
    let is_small = all.len() as f64 * length / scraping.interval < RAW_SAMPLES_MAX;
    match (is_short || is_small).then(|| server.counters(&scraping, &time)) {
        Some(Ok(mut counters)) => {
            drop_gauges(&mut counters, &mut history.notes)?;
            history.count(&counters, &scraping);
        }
        Some(Err(error)) if is_short || !server.is_over_limit.get() => return Err(error),
        _ => server.add_days(&mut history, &scraping, progress)?,
    }
    if !selects_topics(matchers) {
        let brokers = Brokers::find(&history, &Vec::from_iter(&all), &gauges, &scraping);
        server.read_brokers(brokers, &mut history, progress);
    }
    if records == Metric::Records {
        server.consult_offsets(&mut history, &scraping, progress)?;
    }

    if now - time.end > scraping.lookback() {
        history.notes.push(format!("the newest sample is {} old", in_words(now - time.end)));
    }
    history
        .notes
        .extend(server.warnings.take().iter().take(3).map(|text| format!("Prometheus warns: {text}")));
    Ok(history)
}

impl Server<'_> {
    /// Finds the metrics' names. Returns the metric that counts records, and its series.
    fn discover(
        &mut self,
        time: &Range<f64>,
        names: &MetricNames,
        matchers: &[Matcher],
    ) -> Result<(Metric, Vec<Labels>), ImportError> {
        let period = [("start", time.start.to_string()), ("end", time.end.to_string())];
        let terms = |metric| {
            Vec::from_iter(
                matchers.iter().filter(|it| it.applies_to(metric)).map(|it| format!(",{}", it.term)),
            )
            .concat()
        };
        let seen = SortedSet::from_iter(self.get::<Vec<String>>("label/__name__/values", &period)?);
        names.check(&seen)?;
        for name in &seen {
            let of = |metric, more: &str| Selector {
                metric,
                name: name.clone(),
                text: format!("__name__={}{}{more}", quoted(name), terms(metric)),
            };
            let of_bean = |bean| Some(of(names.metric(name, bean)?, &format!(",name=\"{bean}\"")));
            match names.metric(name, "") {
                Some(metric) => self.selectors.push(of(metric, "")),
                None => self.selectors.extend(BEANS.into_iter().filter_map(of_bean)),
            }
        }

        for metric in [Metric::Records, Metric::EndOffset] {
            let mut all = Vec::new();
            for selector in self.selectors(metric) {
                let fields = [&period[..], &[("match[]", format!("{{{selector}}}"))]].concat();
                all.extend(self.get::<Vec<Labels>>("series", &fields)?);
            }
            if !all.is_empty() {
                return Ok((metric, all));
            }
        }
        Err(no_rates(&seen))
    }

    /// Goes from `from` towards `to`, and returns the last second before it meets a sample.
    fn edge(&self, metric: Metric, mut from: f64, to: f64) -> Result<f64, ImportError> {
        let mut stride = DAY;
        while (to - from).abs() >= 1.0 {
            let step = (to - from).clamp(-stride, stride);
            let query = format!("count({})", self.over("count_over_time", metric, step.abs()));
            match self.query(&query, from.max(from + step)) {
                Ok(found) if found.is_empty() => from += step,
                Ok(_) if stride <= 1.0 => return Ok(from),
                Err(error) if stride <= 60.0 || !self.is_over_limit.get() => return Err(error),
                _ => stride = (step.abs() / 2.0).ceil(),
            }
        }
        Err(unusable(NO_RATES))
    }

    /// Returns the name of the busiest topic.
    fn busiest(&self, metric: Metric, end: f64) -> Result<String, ImportError> {
        let busiest = self.query(&format!("topk(1,{})", self.over("last_over_time", metric, 60.0)), end)?;
        Ok(busiest.first().map_or("", |it| label(&it.labels, "topic")).to_owned())
    }

    /// Returns the raw samples of up to the last day of some topics.
    fn recent(
        &self,
        metrics: &[Metric],
        topics: &[String],
        time: &Range<f64>,
    ) -> Result<Metrics, ImportError> {
        let mut seconds = DAY.min(time.end - time.start);
        loop {
            let raw =
                |&metric| Ok((metric, self.raw(metric, &only(topics), &(time.end - seconds..time.end))?));
            match metrics.iter().map(raw).collect::<Result<Metrics, ImportError>>() {
                Err(_) if self.is_over_limit.get() && seconds > 600.0 => seconds = (seconds / 4.0).ceil(),
                found => return found,
            }
        }
    }

    /// Reads the offsets of the topics whose counters are missing or seem too low. This ends the use of other metrics.
    fn consult_offsets(
        &mut self,
        history: &mut History,
        scraping: &Scraping,
        progress: &dyn Fn(&str),
    ) -> Result<(), ImportError> {
        let time = history.time.clone();
        let [uncounted, low] = history.doubtful_topics();
        for topic in low.chunks(1).take(CHECKED_MAX) {
            history.compare(&self.recent(&[Metric::Records, Metric::EndOffset], topic, &time)?, scraping);
        }
        if uncounted.is_empty() {
            return Ok(());
        }

        self.selectors.retain(|selector| selector.metric == Metric::EndOffset);
        for selector in self.selectors.iter_mut().filter(|_| uncounted.len() <= NAMED_MAX) {
            selector.text += &only(&uncounted);
        }
        let exporter = scraping.of_offsets();
        let mut offsets = History::new(time.clone(), &Metrics::new(), &exporter);
        if time.end - time.start < RAW_WINDOWS * exporter.window() {
            offsets.count(&self.counters(&exporter, &time)?, &exporter);
        } else {
            self.add_days(&mut offsets, &exporter, progress)?;
        }
        history.adopt(offsets);
        Ok(())
    }

    /// Checks the counters of the `busiest` topic and of the most doubtful ones, since `rate()` takes every fall for a
    /// restart.
    fn forget_gauges(
        &mut self,
        busiest: String,
        scraping: &Scraping,
        history: &mut History,
    ) -> Result<(), ImportError> {
        let mut topics = vec![busiest];
        for metric in Metric::COUNTERS.into_iter().filter(|metric| self.selectors(*metric).next().is_some()) {
            let falls = self.over("resets", metric, RAW_WINDOWS * scraping.window());
            let last = self.over("last_over_time", metric, scraping.lookback());
            for doubtful in [format!("({falls})>1"), format!("({last})%1>0")] {
                let found = self.query(&format!("topk(1,{doubtful})"), history.time.end)?;
                topics.extend(found.iter().map(|it| label(&it.labels, "topic").to_owned()));
            }
        }

        self.forget_rates(Metric::Batches, &topics, scraping, history.time.end);
        let mut counters = self.recent(&Metric::COUNTERS, &topics, &history.time)?;
        for name in drop_gauges(&mut counters, &mut history.notes)? {
            self.selectors.retain(|selector| selector.name != name);
        }
        Ok(())
    }

    /// Returns the last samples of a topic, which show the scrape interval.
    fn probe(&self, metric: Metric, topic: &str, end: f64) -> Result<Vec<Series>, ImportError> {
        let topic = &format!(",topic={}", quoted(topic));
        let recent = self.raw(metric, topic, &(end - 600.0..end))?;
        if recent.iter().any(|series| series.samples.len() > 3) {
            return Ok(recent);
        }
        self.raw(metric, topic, &(end - DAY..end))
    }

    fn gauges(&self, time: &Range<f64>, scraping: &Scraping) -> Result<Metrics, ImportError> {
        let mut metrics = Metrics::new();
        let wanted = Metric::GAUGES.map(|metric| (metric, time.end));
        let first =
            [Metric::LogSize, Metric::EndOffset].map(|metric| (metric, time.start + scraping.interval));
        for (metric, at) in wanted.into_iter().chain(first) {
            if self.selectors(metric).next().is_some() {
                let last = self.over("last_over_time", metric, scraping.lookback());
                let query = format!("max by({})({last})", scraping.identity.join(","));
                metrics.entry(metric).or_default().extend(self.query(&query, at)?);
            }
        }
        Ok(metrics)
    }

    fn counters(&self, scraping: &Scraping, time: &Range<f64>) -> Result<Metrics, ImportError> {
        let offsets = scraping.is_blurred(time).then_some(Metric::EndOffset);
        let metrics =
            [scraping.records, Metric::BytesIn, Metric::BytesOut, Metric::Batches].into_iter().chain(offsets);
        metrics.map(|metric| Ok((metric, self.raw(metric, "", time)?))).collect()
    }

    /// Adds the traffic in slices of a day, which shrink until the server accepts them.
    fn add_days(
        &self,
        history: &mut History,
        scraping: &Scraping,
        progress: &dyn Fn(&str),
    ) -> Result<(), ImportError> {
        // A window of one interval would be empty whenever a scrape is late.
        history.window = history.window.max(2.0 * scraping.interval);
        let length = history.time.end - history.time.start - history.window;

        let mut slice = DAY;
        let mut age = 0.0;
        while age < length {
            progress(&format!("reading day {} of {}", (age / DAY).floor() + 1.0, (length / DAY).ceil()));
            let seconds = slice.min(DAY - age % DAY).min(length - age);
            match self.add_slice(history, scraping, age, seconds) {
                Ok(()) => age += seconds,
                Err(_) if self.is_over_limit.get() && slice > 10.0 * history.window => {
                    slice = (slice / 2.0).ceil()
                }
                Err(error) => return Err(error),
            }
        }
        history.complete_bytes();

        let last = self.over("last_over_time", scraping.records, scraping.lookback());
        let current = self.query(&format!("count by(topic)({last})"), history.time.end)?;
        history.current.extend(current.iter().map(|it| flattened(label(&it.labels, "topic"))));
        Ok(())
    }

    /// Changes `history` only if all queries succeed.
    fn add_slice(
        &self,
        history: &mut History,
        scraping: &Scraping,
        age: f64,
        seconds: f64,
    ) -> Result<(), ImportError> {
        let window = history.window;
        let at = history.time.end - age;
        // Each range starts with the last sample of the one before, so every increase counts once.
        let range = window + scraping.interval - 0.001;
        let steps = |metric, by| {
            let rates = match metric {
                Metric::EndOffset => format!("clamp_min({},0)/{range}", self.over("delta", metric, range)),
                _ => self.over("rate", metric, range),
            };
            format!("sum by({by})(max by({})({rates}))[{seconds}s:{window}s]", scraping.identity.join(","))
        };
        let by_topic = |function, metric| self.query(&format!("{function}({})", steps(metric, "topic")), at);

        let together = self.query(&steps(scraping.records, ""), at)?;
        let peaks = by_topic("max_over_time", scraping.records)?;
        let has_batches =
            scraping.records == Metric::Records && self.selectors(Metric::Batches).next().is_some();
        let batches = if has_batches { by_topic("max_over_time", Metric::Batches)? } else { Vec::new() };
        let key = |series: &Series, metric| (label(&series.labels, "topic").to_owned(), metric);
        let mut sums = SortedMap::<_, Window>::new();
        for metric in [scraping.records, Metric::BytesIn, Metric::BytesOut] {
            if self.selectors(metric).next().is_some() {
                for sum in by_topic("sum_over_time", metric)? {
                    sums.entry(key(&sum, metric)).or_default().amount = value(&sum) * window;
                }
                for count in by_topic("count_over_time", metric)? {
                    sums.entry(key(&count, metric)).or_default().seconds = value(&count) * window;
                }
            }
        }

        let day = (age / DAY) as usize;
        for sample in together.iter().flat_map(|series| &series.samples) {
            history.cluster[day].cover(window, sample.value);
        }
        for peak in &peaks {
            history.days(label(&peak.labels, "topic"))[day].cover(0.0, value(peak));
        }
        for peak in &batches {
            if let Some(days) = history.topics.get_mut(label(&peak.labels, "topic")) {
                days[day].peak_batches = days[day].peak_batches.max(value(peak));
            }
        }
        for ((topic, metric), sum) in &sums {
            let records = sums.get(&(topic.clone(), scraping.records)).copied().unwrap_or_default();
            let day = &mut history.days(topic)[day];
            day.add(*metric, *sum, records);
            if *metric == scraping.records {
                day.seconds += sum.seconds;
            }
        }
        Ok(())
    }

    fn selectors(&self, metric: Metric) -> impl Iterator<Item = &String> {
        self.selectors.iter().filter(move |it| it.metric == metric).map(|it| &it.text)
    }

    /// Applies a function to the last `seconds` of a metric, under each of its names.
    fn over(&self, function: &str, metric: Metric, seconds: f64) -> String {
        let call = |selector| format!("{function}({{{selector}}}[{:.0}ms])", seconds * 1e3);
        Vec::from_iter(self.selectors(metric).map(call)).join(" or ")
    }

    fn raw(
        &self,
        metric: Metric,
        more_matchers: &str,
        time: &Range<f64>,
    ) -> Result<Vec<Series>, ImportError> {
        let seconds = (time.end - time.start).max(1.0);
        let mut all = Vec::new();
        for selector in self.selectors(metric) {
            all.extend(self.query(&format!("{{{selector}{more_matchers}}}[{seconds}s]"), time.end)?);
        }
        Ok(all)
    }

    fn query(&self, query: &str, at: f64) -> Result<Vec<Series>, ImportError> {
        self.get("query", &[("query", query.to_owned()), ("time", at.to_string())])
            .map(QueryResult::into_series)
    }

    fn get<T: DeserializeOwned>(&self, path: &str, fields: &[(&str, String)]) -> Result<T, ImportError> {
        self.is_over_limit.set(false);
        let response = self.api.get(&format!("/api/v1/{path}"), fields).map_err(unusable)?;
        let status = response.status();
        if status.is_success()
            && let Ok(answer) = serde_json::from_slice::<Answer<T>>(response.body())
        {
            // Some rules give counters names without _total, on which Prometheus remarks.
            let warnings = answer.warnings.iter().filter(|text| !text.starts_with("PromQL info"));
            self.warnings.borrow_mut().extend(warnings.map(|text| self.api.quote(text)));
            return Ok(answer.data);
        }

        let body: serde_json::Value = serde_json::from_slice(response.body()).unwrap_or_default();
        let reason = body["error"].as_str().map(|text| format!(" ({})", self.api.quote(text)));
        let hint = match status.as_u16() {
            300..=399 => "Trial follows no redirect, so give the final URL",
            401 | 403 => {
                "check the login: PROMETHEUS_USER and PROMETHEUS_PASSWORD, PROMETHEUS_TOKEN, or --header"
            }
            413 | 422 | 503 | 504 => {
                self.is_over_limit.set(true);
                "try again, or ask for less with --topic or --match"
            }
            429 | 500.. => "try again later",
            _ => "expected its query API; check http or https, and end the URL before /api/v1",
        };
        Err(unusable(format!("it answered {status}{}; {hint}", reason.unwrap_or_default())))
    }
}

/// Returns the matcher to add for some topics, in either spelling.
fn only(topics: &[String]) -> String {
    let patterns = topics.iter().map(|topic| topic.replace(|it: char| !it.is_ascii_alphanumeric(), "."));
    format!(",topic=~{}", quoted(&Vec::from_iter(patterns).join("|")))
}

fn value(series: &Series) -> f64 {
    series.samples.first().map_or(0.0, |sample| sample.value)
}
