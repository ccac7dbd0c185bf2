//! Phrases for the figures of a sizing record.

use crate::{ClusterHealth, GoalVerdict, SizeRecord, SizingRun};
use trial_reports::{bytes_rate, rate};
use trial_text::format::{count, counted, precise_span};

/// Formats a price: `$12,345`.
pub fn dollars(usd: f64) -> String {
    format!("${}", count(usd.round() as u64))
}

/// Formats a long time roughly: `45 s`, `12 min`, `3.5 h`, `7 days`.
pub fn duration(seconds: f64) -> String {
    let tenths = |unit: f64| (seconds / unit * 10.0).round() / 10.0;
    match seconds {
        ..120.0 => format!("{} s", seconds.ceil()),
        ..3_600.0 => format!("{:.0} min", seconds / 60.0),
        ..172_800.0 => format!("{} h", tenths(3_600.0)),
        _ => format!("{} days", tenths(86_400.0)),
    }
}

/// Formats a chance to the nearest 5 %, and never as a certainty: `65 %`.
pub fn rough_percent(chance: f64) -> String {
    format!("{} %", ((chance * 20.0).round() * 5.0).clamp(5.0, 95.0))
}

/// Words a goal for latency: `a p99 of 50.0 ms`. A goal for producing that the other one implies is left out.
pub fn latency_words(p99_ns: u64, end_to_end_ns: Option<u64>) -> String {
    let p99 = precise_span(p99_ns);
    match end_to_end_ns {
        None => format!("a produce p99 of {p99}"),
        Some(ns) if ns == p99_ns => format!("an end-to-end p99 of {p99}"),
        Some(ns) => format!("a produce p99 of {p99} ({} end to end)", precise_span(ns)),
    }
}

impl ClusterHealth {
    /// The state in words that can follow "with".
    pub fn describe(self) -> &'static str {
        match self {
            ClusterHealth::Healthy => "all brokers up",
            ClusterHealth::BrokerDown => "a broker down",
            ClusterHealth::ZoneDown => "a zone down",
        }
    }

    /// The part of the cluster that failed.
    pub(super) fn casualty(self) -> &'static str {
        if self == ClusterHealth::ZoneDown { "a zone" } else { "a broker" }
    }
}

impl SizingRun {
    /// The share of the busiest broker's cores that it used.
    pub fn cpu_share(&self) -> f64 {
        self.used_permille.get("cores").map_or(0.0, |used| *used as f64 / 1e3)
    }

    /// The same in percent. It is rounded up, so that a run above a ceiling never seems to keep it.
    pub(super) fn cpu_percent(&self) -> u64 {
        self.used_permille.get("cores").map_or(0, |used| used.div_ceil(10))
    }
}

impl GoalVerdict {
    pub(super) fn describe(self) -> &'static str {
        match self {
            GoalVerdict::Holds => "holds",
            GoalVerdict::TooSlow => "too slow",
            GoalVerdict::TooBusy => "too busy",
            GoalVerdict::Overloaded => "overloaded",
        }
    }
}

impl SizeRecord {
    /// Formats a load in bytes and records: `205 MB/s (200 k/s)`.
    pub fn load(&self, records_per_s: f64) -> String {
        format!("{} ({})", self.throughput(records_per_s), rate(records_per_s))
    }

    pub(super) fn throughput(&self, records_per_s: f64) -> String {
        bytes_rate(records_per_s * self.record_bytes as f64)
    }

    /// Says what the cluster did in a run: `has a p99 of 12.0 ms`.
    pub fn outcome(&self, run: &SizingRun) -> String {
        match run.p99_ns {
            Some(_) if run.verdict == GoalVerdict::TooBusy => {
                format!("uses {} % of its CPU", run.cpu_percent())
            }
            Some(p99) => {
                format!("has {}", latency_words(p99, self.end_to_end_goal_ns.and(run.end_to_end_p99_ns)))
            }
            None => format!("carries only {}", self.load(run.carried)),
        }
    }

    /// The p99 that the charts show: from producer to consumer if that is the only goal, and else of producing.
    pub(super) fn charted_p99(&self, run: &SizingRun) -> Option<u64> {
        run.p99_ns.and_then(|p99| if self.is_end_to_end() { run.end_to_end_p99_ns } else { Some(p99) })
    }

    pub(super) fn is_end_to_end(&self) -> bool {
        self.end_to_end_goal_ns.is_some() && self.end_to_end_goal_ns == self.p99_goal_ns
    }

    /// The name of [`SizeRecord::charted_p99`].
    pub(super) fn p99_name(&self) -> &'static str {
        if self.is_end_to_end() { "end-to-end p99" } else { "p99" }
    }

    /// Says how the consumers miss the goal, if they do.
    pub fn consumers_shortfall(&self) -> Option<String> {
        let plan = self.consumers.as_ref()?;
        let consumers = counted(plan.consumers.into(), "consumer");
        match (plan.verdict, plan.processed_p99_ns) {
            (GoalVerdict::Holds, _) => None,
            (GoalVerdict::TooSlow, Some(p99)) => Some(format!(
                "with {consumers}, 99 % of the records are processed only within {}",
                precise_span(p99)
            )),
            _ if plan.consumers == plan.partitions && plan.consumers >= plan.consumers_min => Some(format!(
                "the hottest partition needs {:.0} % of its one consumer's time, so spread its keys or process faster",
                plan.busy * 100.0
            )),
            _ => Some(format!(
                "{} is too much for {consumers} on {}, and takes {} of each",
                plan.topic.as_ref().map_or("the load".to_owned(), |name| format!("the topic {name}")),
                counted(plan.partitions.into(), "partition"),
                count(plan.consumers_min.into())
            )),
        }
    }
}
