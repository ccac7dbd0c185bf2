//! Counts how often and how early each alert fires.

use std::fmt;

use serde::{Deserialize, Serialize};
use trial_node::Span;
use trial_reports::Alerts;
use trial_sorted::SortedMap;
use trial_text::format::counted;

/// The alerts of one run, as the journal keeps them.
#[derive(Debug, Serialize, Deserialize)]
pub(super) struct RunAlerts {
    harmed: bool,
    missed: bool,
    rules: Vec<RuleOutcome>,
}

#[derive(Debug, Serialize, Deserialize)]
struct RuleOutcome {
    name: String,
    fired: bool,
    blind: bool,
    delay_ns: Option<u64>,
}

/// The alerts of all runs.
#[derive(Debug, Default, Serialize)]
#[cfg_attr(feature = "schemars", derive(schemars::JsonSchema))]
pub struct AlertTotals {
    /// The runs in which records were late, refused or lost.
    pub harmed: u64,
    /// The harmed runs in which no alert followed a fault.
    pub missed: u64,
    /// The command that repeats the first missed run; null if there is none.
    pub first_missed: Option<String>,
    /// The rules, in the order of their files.
    pub rules: Vec<RuleTotals>,
}

/// The firings of one rule in all runs.
#[derive(Debug, Default, Serialize)]
#[cfg_attr(feature = "schemars", derive(schemars::JsonSchema))]
pub struct RuleTotals {
    /// The alert's name.
    name: String,
    /// The runs in which it fired.
    fired: u64,
    /// The runs in which the rule lacked a metric.
    blind: u64,
    /// The number of runs for each delay from a fault to the first firing, in seconds, rounded up.
    delays_s: SortedMap<u64, u64>,
}

impl RunAlerts {
    pub(super) fn new(alerts: &Alerts) -> RunAlerts {
        let rules = alerts.rules.iter().map(|rule| RuleOutcome {
            name: rule.title(),
            fired: !rule.firings.is_empty(),
            blind: !rule.blind.is_empty(),
            delay_ns: rule.delay_ns(),
        });
        RunAlerts { harmed: !alerts.harm.is_empty(), missed: alerts.missed(), rules: rules.collect() }
    }

    /// Returns true if clients suffered and no alert followed a fault.
    pub(super) fn missed(&self) -> bool {
        self.missed
    }
}

impl AlertTotals {
    pub(super) fn add(&mut self, run: &RunAlerts, repeat: &str) {
        self.harmed += u64::from(run.harmed);
        if run.missed {
            self.missed += 1;
            self.first_missed.get_or_insert_with(|| repeat.to_owned());
        }
        self.rules.resize_with(run.rules.len(), RuleTotals::default);
        for (totals, rule) in self.rules.iter_mut().zip(&run.rules) {
            totals.name.clone_from(&rule.name);
            totals.fired += u64::from(rule.fired);
            totals.blind += u64::from(rule.blind);
            if let Some(delay) = rule.delay_ns {
                *totals.delays_s.entry(delay.div_ceil(Span::from_secs(1).0)).or_default() += 1;
            }
        }
    }
}

impl RuleTotals {
    /// Returns the shortest, the median and the longest delay.
    fn spread(&self) -> Option<(u64, u64, u64)> {
        let mut delays = self.delays_s.iter().flat_map(|(delay, runs)| (0..*runs).map(|_| *delay));
        let median = delays.clone().nth(self.delays_s.values().sum::<u64>() as usize / 2)?;
        Some((delays.clone().next()?, median, delays.next_back()?))
    }
}

impl fmt::Display for RuleTotals {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}: fired in {}", self.name.replace(char::is_control, " "), counted(self.fired, "run"))?;
        if let Some((shortest, median, longest)) = self.spread() {
            write!(f, ", {shortest} to {longest} s after a fault (median {median} s)")?;
        }
        if self.blind > 0 {
            write!(f, "; blind in {}", counted(self.blind, "run"))?;
        }
        Ok(())
    }
}
