//! The JMX exporters inside the workers of Connect and MirrorMaker.
//!
//! A worker's rates are the growth of its counts over at least the last 30 s. A task's maxima and percentages cover its
//! whole life, not a window.

use std::collections::VecDeque;

use trial_faults::ResolvedFault;
use trial_node::{Span, Time};
use trial_service_api::{JmxExporter, ReadBeans, Reading, ReadingValue, ServiceNode};
use trial_sorted::SortedMap;
use trial_world::HostState;

use super::naming::metric_of_worker;
use super::probe::{faults_on, is_silent};
use super::store::Label::Text;
use super::{Metric, Samples, Unanswered};

/// Kafka's `metrics.sample.window.ms`. A rate looks back at least this far.
const WINDOW: Span = Span::from_secs(30);

/// Counts, each with the rate that Kafka derives from it.
const RATES: [(Metric, Metric); 6] = [
    (Metric::SourcePolled, Metric::SourcePollRate),
    (Metric::SourceWritten, Metric::SourceWriteRate),
    (Metric::SinkRead, Metric::SinkReadRate),
    (Metric::SinkSent, Metric::SinkSendRate),
    (Metric::MirroredRecords, Metric::MirroredRecordRate),
    (Metric::MirroredBytes, Metric::MirroredByteRate),
];

/// A worker's host, as monitoring finds it.
pub struct WorkerProbe<'a> {
    node: Option<&'a ServiceNode>,
    is_silent: bool,
}

impl<'a> WorkerProbe<'a> {
    /// Looks at the host of this name. `faults` are all that are active.
    pub fn new(
        host: &str,
        node: Option<&'a ServiceNode>,
        state: HostState,
        faults: impl Iterator<Item = &'a ResolvedFault>,
    ) -> WorkerProbe<'a> {
        WorkerProbe { node, is_silent: is_silent(state, &faults_on(host, faults)) }
    }
}

/// A count's metric, and the values of its tags.
type CountKey = (Metric, Vec<String>);

/// One worker's exporter.
#[derive(Clone, Debug)]
pub(super) struct WorkerExporter {
    pub host: String,
    pub component: &'static str,
    /// Its place among the workers of its component.
    pub number: usize,
    read: ReadBeans,
    /// The recent values of each count that has a rate, oldest first.
    counts: SortedMap<CountKey, VecDeque<(Time, f64)>>,
}

impl WorkerExporter {
    pub fn all(exporters: Vec<JmxExporter>) -> Vec<WorkerExporter> {
        let mut all: Vec<WorkerExporter> = Vec::new();
        for JmxExporter { component, hosts, read } in exporters {
            for host in hosts {
                let number = all.iter().filter(|other| other.component == component).count();
                all.push(WorkerExporter { host, component, number, read, counts: SortedMap::new() });
            }
        }
        all
    }

    /// Notes the counts behind the rates. Those of tasks that have left are forgotten.
    pub fn tick(&mut self, now: Time, probe: &WorkerProbe<'_>) {
        let mut before = std::mem::take(&mut self.counts);
        let Some(node) = probe.node else { return };
        (self.read)(node, now, &mut |reading| {
            let Some((key, _, count)) = rated(&reading) else { return };
            let mut recent = before.remove(&key).unwrap_or_default();
            // A smaller count belongs to a new task.
            if recent.back().is_some_and(|(_, last)| *last > count) {
                recent.clear();
            }

            recent.push_back((now, count));
            while recent.get(1).is_some_and(|(at, _)| now.since(*at) >= WINDOW) {
                recent.pop_front();
            }
            self.counts.insert(key, recent);
        });
    }

    pub fn scrape(&self, now: Time, probe: &WorkerProbe<'_>, out: &mut Samples) -> Result<(), Unanswered> {
        if probe.is_silent {
            return Err(Unanswered::Silent);
        }
        (self.read)(probe.node.ok_or(Unanswered::Refused)?, now, &mut |reading| {
            let Some(metric) = metric_of_worker(reading.kind, reading.attribute) else { return };
            let mut labels = Vec::from_iter(reading.tags.iter().map(|(name, value)| (*name, Text(value))));
            let value = match reading.value {
                ReadingValue::Number(number) => number,
                ReadingValue::Text(text) => {
                    labels.push((reading.attribute, Text(text)));
                    1.0
                }
            };

            out.put(&labels, &[(metric, value)]);
            if let Some((key, rate, count)) = rated(&reading) {
                out.put(&labels, &[(rate, self.rate(&key, now, count))]);
            }
        });
        Ok(())
    }

    /// Adds what Kubernetes knows of the worker's container.
    pub fn scrape_pod(&self, pod: &str, now: Time, probe: &WorkerProbe<'_>, out: &mut Samples) {
        let container = pod.rsplit_once('-').map_or(pod, |(name, _)| name);
        let labels = [("pod", Text(pod)), ("container", Text(container))];
        out.put(&labels, &[(Metric::ContainerRunning, probe.node.is_some().into())]);
        if probe.node.is_some() {
            out.put(&labels, &[(Metric::ContainerSeen, now.0 as f64 / 1e9)]);
        }
    }

    fn rate(&self, key: &CountKey, now: Time, count: f64) -> f64 {
        match self.counts.get(key).and_then(VecDeque::front) {
            Some(&(then, earlier)) if then < now && earlier <= count => {
                (count - earlier) * 1e9 / now.since(then).0 as f64
            }
            _ => 0.0,
        }
    }
}

/// Returns the key, the rate's metric and the value of a count that has a rate.
fn rated(reading: &Reading<'_>) -> Option<(CountKey, Metric, f64)> {
    let metric = metric_of_worker(reading.kind, reading.attribute)?;
    let (_, rate) = RATES.into_iter().find(|(count, _)| *count == metric)?;
    let ReadingValue::Number(count) = reading.value else { return None };
    Some(((metric, reading.tags.iter().map(|(_, value)| (*value).to_owned()).collect()), rate, count))
}
