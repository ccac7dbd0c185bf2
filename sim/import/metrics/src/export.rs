//! Reads saved samples: responses of the HTTP API, the output of `promtool tsdb dump`, OpenMetrics, or CloudWatch's.
//!
//! Several files are joined in memory, and `--since` counts back from the newest sample.

use std::fs::File;
use std::io::Read;
use std::path::{Path, PathBuf};

use trial_bench_real::history::HistoryRow;
use trial_import_inputs::files::{decode, shown, unreadable};
use trial_import_inputs::{FileAccount, ImportError};
use trial_sorted::{Sort, SortedMap, SortedSet};

use super::brokers::{Brokers, of_exporter, unscraped};
use super::cloudwatch::{CPU_SHARE, Export, is_cloudwatch};
use super::gauges::drop_gauges;
use super::history::{History, LENGTH_MAX, extent};
use super::labels::{Labels, Matcher, label, selects_topics, terms};
use super::names::{MetricNames, no_rates};
use super::series::{Answer, Metric, Metrics, QueryResult, Sample, Scraping, Series};

/// The kind of a file shows within this many bytes.
const HEAD_BYTES: usize = 16_384;

/// Returns true if a file starts like an export of Prometheus or CloudWatch. Leaves pipes unread.
pub fn is_export(file: &Path) -> bool {
    let mut head = Vec::new();
    if !file.is_file()
        || File::open(file).and_then(|file| file.take(HEAD_BYTES as u64).read_to_end(&mut head)).is_err()
    {
        return false;
    }
    let head = trial_text::decode_text(&head);
    let has_labels =
        |line| split(line).and_then(|(series, _)| labels(series)).is_some_and(|all| all.len() > 1);
    // Loki answers in the same envelope.
    let is_of_loki = head.split_whitespace().collect::<String>().contains(r#""resultType":"streams""#);
    (is_json(&head) && !is_of_loki && (head.contains("\"resultType\"") || head.contains("\"__name__\"")))
        || head.lines().any(has_labels)
        || is_cloudwatch(&head)
}

pub(super) fn read(
    files: &[PathBuf],
    names: &MetricNames,
    matchers: &[Matcher],
    since: Option<f64>,
) -> Result<(History, Vec<FileAccount>), ImportError> {
    let mut joined: SortedMap<(Metric, Labels), Vec<Sample>> = SortedMap::new();
    let mut seen = SortedSet::new();
    let mut accounts = Vec::new();
    let mut join = |all: Vec<Series>| {
        let mut understood = 0;
        for Series { labels, samples } in all {
            let name = label(&labels, "__name__");
            seen.insert(name.to_owned());
            let metric = if name == CPU_SHARE {
                Some(Metric::Cpu)
            } else {
                names.metric(name, label(&labels, "name"))
            };
            let Some(metric) = metric else { continue };
            understood += samples.len();
            if matchers.iter().all(|it| !it.applies_to(metric) || it.accepts(&labels)) {
                joined.entry((metric, labels)).or_default().extend(samples);
            }
        }
        understood
    };

    let mut cloudwatch = Export::default();
    for file in files {
        let text = text_of(file)?;
        let counts = if is_cloudwatch(&text[..text.floor_char_boundary(HEAD_BYTES)]) {
            cloudwatch.add(&text)
        } else {
            let parsed = if is_json(&text) { parse_json(&text) } else { parse_lines(&text) };
            parsed.map(|(all, total)| [total, join(all)])
        };
        let [total, understood] = counts.map_err(|what| ImportError::new(file.display(), what))?;
        accounts.push(FileAccount::new(shown(file), "metrics", total, "sample").understanding(understood));
    }

    let mut notes = Vec::new();
    let is_summed =
        join(cloudwatch.into_counters(&mut notes).map_err(|what| ImportError::new("CloudWatch", what))?) > 0;
    names.check(&seen)?;

    let mut metrics = Metrics::new();
    for ((metric, labels), mut samples) in joined {
        samples.stable_sort_by(|a, b| a.at.total_cmp(&b.at));
        samples.dedup_by_key(|sample| sample.at);
        metrics.entry(metric).or_default().push(Series { labels, samples });
    }

    // Counters that were summed up from rates have fractions, like gauges.
    if !is_summed {
        drop_gauges(&mut metrics, &mut notes)?;
    }
    let records =
        [Metric::Records, Metric::EndOffset].into_iter().find(|metric| metrics.contains_key(metric));
    let records = records.ok_or_else(|| no_rates(&seen))?;
    let all = &metrics[&records];
    let labels = Vec::from_iter(all.iter().map(|it| &it.labels));
    let scraping = Scraping::new(records, &labels, all, matchers)?;

    let time = extent(&Vec::from_iter(all));
    let start = time.start.max(time.end - since.unwrap_or(LENGTH_MAX));
    let mut history = History::new(start..time.end, &metrics, &scraping);
    history.count(&metrics, &scraping);
    if records == Metric::Records && metrics.contains_key(&Metric::EndOffset) {
        history.compare(&metrics, &scraping);
        history.adopt(history.of_offsets(&metrics, &scraping));
    }
    history.notes.extend(notes);

    match Brokers::find(&history, &labels, &metrics, &scraping) {
        _ if selects_topics(matchers) => {}
        Some(mut brokers) => {
            brokers.count(&metrics);
            brokers.finish(&mut history);
            history
                .notes
                .extend(unscraped(&history, metrics.get(&Metric::Brokers).map_or(&[], Vec::as_slice)));
        }
        None => {
            history.brokers.extend(metrics.get(&Metric::Brokers).and_then(|all| of_exporter(&history, all)))
        }
    }
    if seen.contains(CPU_SHARE) {
        history.brokers.iter_mut().for_each(HistoryRow::count_cpu_in_shares);
    }
    Ok((history, accounts))
}

fn text_of(file: &Path) -> Result<String, ImportError> {
    let bytes = std::fs::read(if file == "-" { Path::new("/dev/stdin") } else { file });
    decode(file, &bytes.map_err(|error| unreadable(file, error))?)
}

fn is_json(text: &str) -> bool {
    text.trim_start().strip_prefix('{').is_some_and(|rest| rest.trim_start().starts_with('"'))
}

/// Returns the series, and the number of samples in the file.
fn parse_json(text: &str) -> Result<(Vec<Series>, usize), String> {
    let mut all = Vec::new();
    for answer in serde_json::Deserializer::from_str(text).into_iter::<Answer<QueryResult>>() {
        let answer = answer.map_err(|error| {
            format!("line {}: expected the whole response to a successful query", error.line())
        })?;
        all.extend(answer.data.into_series());
    }
    if all.iter().any(|series| !series.labels.contains_key("__name__")) {
        return Err(
            "a series has no name; export the counters themselves, without rate() or sum()".to_owned()
        );
    }
    let total = all.iter().map(|series| series.samples.len()).sum();
    Ok((all, total))
}

fn parse_lines(text: &str) -> Result<(Vec<Series>, usize), String> {
    let mut all: SortedMap<&str, Vec<Sample>> = SortedMap::new();
    let mut total = 0;
    for (index, line) in
        text.lines().enumerate().filter(|(_, line)| !line.starts_with('#') && !line.trim().is_empty())
    {
        total += 1;
        match split(line) {
            Some((series, sample)) => {
                all.entry(series).or_default().extend(Some(sample).filter(Sample::is_valid))
            }
            None if line.contains("kafka_") => {
                let what = "expected a series, a value and a timestamp; a single scrape shows no rates";
                return Err(format!("line {}: {what}", index + 1));
            }
            None => {}
        }
    }

    let mut parsed = Vec::new();
    for (series, samples) in all {
        match labels(series) {
            Some(labels) => parsed.push(Series { labels, samples }),
            None if series.contains("kafka_") => {
                return Err(r#"expected series such as name{topic="orders"}"#.to_owned());
            }
            None => {}
        }
    }
    Ok((parsed, total))
}

fn split(line: &str) -> Option<(&str, Sample)> {
    let (rest, at) = line.trim_end().rsplit_once(' ')?;
    let (series, value) = rest.trim_end().rsplit_once(' ')?;
    if let Some(exemplar) = series.find('#').filter(|at| series[*at..].starts_with("# {")) {
        return split(&series[..exemplar]);
    }

    // OpenMetrics counts seconds, and the other forms milliseconds.
    let at = at.parse().ok().map(|at: f64| if at < 1e11 { at } else { at / 1e3 })?;
    Some((series, Sample { at, value: value.parse().ok()? }))
}

fn labels(series: &str) -> Option<Labels> {
    let (name, list) = series.trim().split_once('{').unwrap_or((series, "}"));
    let mut labels: Labels =
        terms(list.strip_suffix('}')?)?.into_iter().map(|term| (term.name, term.value)).collect();
    labels.entry("__name__".to_owned()).or_insert_with(|| name.to_owned());
    Some(labels)
}
