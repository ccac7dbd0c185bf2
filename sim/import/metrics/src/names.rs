//! Recognizes Kafka's metrics under their many names.
//!
//! Case, underscores and endings such as `_count` or `_per_topic` do not matter. The kind `cpu` is a counter of seconds
//! or nanoseconds. It, `cores`, `requests` and `connections` need the same `instance` or `pod` as the counter of
//! records, and must pass `--match`.

use trial_import_inputs::{ImportError, first_few};
use trial_sorted::SortedSet;

use super::labels::is_name;
use super::series::{Metric, NO_RATES};
use super::unusable;

const KINDS: [(&str, Metric); 13] = [
    ("records", Metric::Records),
    ("bytes-in", Metric::BytesIn),
    ("bytes-out", Metric::BytesOut),
    ("log-size", Metric::LogSize),
    ("replicas", Metric::Replicas),
    ("start-offset", Metric::StartOffset),
    ("end-offset", Metric::EndOffset),
    ("group-offset", Metric::GroupOffset),
    ("batches", Metric::Batches),
    ("cpu", Metric::Cpu),
    ("cores", Metric::Cores),
    ("requests", Metric::Requests),
    ("connections", Metric::Connections),
];

/// The names that the user gave. Each replaces the usual names of its metric.
pub(super) struct MetricNames {
    given: Vec<(Metric, String)>,
}

impl MetricNames {
    pub fn parse(flags: &[String]) -> Result<MetricNames, ImportError> {
        let parse = |flag: &String| {
            let (kind, name) = flag.split_once('=')?;
            let (_, metric) = KINDS.iter().find(|(known, _)| kind.trim().eq_ignore_ascii_case(known))?;
            Some((*metric, name.trim().to_owned()))
        };
        let given = flags.iter().map(parse).collect::<Option<_>>().ok_or_else(|| {
            let kinds = KINDS.map(|(kind, _)| kind).join(", ");
            ImportError::new("--metric", format!("expected KIND=NAME; the kinds are {kinds}"))
        })?;
        Ok(MetricNames { given })
    }

    /// Recognizes a metric by its name, and the value of its label `name`.
    pub fn metric(&self, name: &str, bean: &str) -> Option<Metric> {
        let given = self.given.iter().find(|(_, own)| own == name).map(|(metric, _)| *metric);
        given.or_else(|| usual(name, bean).filter(|metric| self.given.iter().all(|(own, _)| own != metric)))
    }

    /// Refuses a name that is not among `all` names of the source.
    pub fn check(&self, all: &SortedSet<String>) -> Result<(), ImportError> {
        let Some((_, name)) = self.given.iter().find(|(_, name)| !all.contains(name)) else { return Ok(()) };
        let near = trial_text::nearest(name, all.iter().map(String::as_str));
        let hint =
            near.map_or("give a name without labels".to_owned(), |near| format!("did you mean {near}?"));
        Err(ImportError::new("--metric", format!("no metric is called {name}; {hint}")))
    }
}

/// Says that no metric counts records, and lists those among `all` names that might.
pub(super) fn no_rates(all: &SortedSet<String>) -> ImportError {
    let with = |words: &[&str]| {
        let is_near = |name: &&String| {
            let letters = letters(name);
            is_name(&name.replace([':', '.'], "_")) && words.iter().any(|word| letters.contains(word))
        };
        Some(Vec::from_iter(all.iter().filter(is_near).cloned())).filter(|names| !names.is_empty())
    };
    let near = with(&["messagesin", "recordsin", "msgin", "msgsin"])
        .or_else(|| with(&["message", "record", "topic"]))
        .or_else(|| with(&[""]));
    let near = near.map(|names| format!("; the nearest names are {}", first_few(&names)));
    unusable(format!(
        "{NO_RATES}, or name the counter with --metric records=NAME{}",
        near.unwrap_or_default()
    ))
}

fn usual(name: &str, bean: &str) -> Option<Metric> {
    let name = is_name(name).then(|| letters(name))?;
    match without_endings(name.rsplit("operatingsystem").next()?) {
        "processcpuseconds" | "processcputime" | "processcputimens" | "jvmcputimeseconds" => {
            return Some(Metric::Cpu);
        }
        "availableprocessors" | "osavailableprocessors" | "jvmcpu" | "systemcpu" => {
            return Some(Metric::Cores);
        }
        _ => {}
    }

    let (_, stem) = name.rsplit_once("kafka")?;
    let known = |stem: &str| match without_endings(stem) {
        "serverbrokertopicmetricsmessagesin" => Some(Metric::Records),
        "serverbrokertopicmetricsbytesin" => Some(Metric::BytesIn),
        "serverbrokertopicmetricsbytesout" => Some(Metric::BytesOut),
        "topicpartitioncurrentoffset" => Some(Metric::EndOffset),
        "logloglogstartoffset" | "topicpartitionoldestoffset" => Some(Metric::StartOffset),
        "loglogsize" => Some(Metric::LogSize),
        "clusterpartitionreplicas" | "topicpartitionreplicas" => Some(Metric::Replicas),
        "consumergroupcurrentoffset" => Some(Metric::GroupOffset),
        "serverbrokertopicmetricstotalproducerequests" => Some(Metric::Batches),
        "networkrequestmetricsrequests" => Some(Metric::Requests),
        "brokers" => Some(Metric::Brokers),
        // Some rules put the listener and the thread between the two.
        stem if stem.starts_with("serversocketservermetrics") && stem.ends_with("connection") => {
            Some(Metric::Connections)
        }
        _ => None,
    };
    known(stem).or_else(|| known(&format!("{}{}", without_endings(stem), letters(bean))))
}

/// Rule files differ in case, and in where they put underscores.
fn letters(name: &str) -> String {
    name.to_lowercase().replace('_', "")
}

fn without_endings(mut stem: &str) -> &str {
    const ENDINGS: [&str; 6] = ["total", "count", "value", "persec", "pertopic", "bytopic"];
    while let Some(shorter) = ENDINGS.iter().find_map(|ending| stem.strip_suffix(ending)) {
        stem = shorter;
    }
    stem
}
