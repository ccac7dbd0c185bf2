//! The part of a run's record that says which alerts would have fired.

use serde::{Deserialize, Serialize};
use trial_sorted::Sort;

use trial_text::format::{counted, listed};

/// The results of `--alerts`.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schemars", derive(schemars::JsonSchema))]
pub struct Alerts {
    /// The time between scrapes and between evaluations, in ns of simulated time.
    pub interval_ns: u64,
    /// The alerting rules, in the order of their files.
    pub rules: Vec<AlertRecord>,
    /// Phrases about late, failed and lost records. Empty if clients suffered nothing.
    pub harm: Vec<String>,
}

/// The results of one alerting rule.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schemars", derive(schemars::JsonSchema))]
pub struct AlertRecord {
    /// The alert's name, which several rules can share.
    pub name: String,
    /// The rule's `severity` label; null if it has none.
    pub severity: Option<String>,
    /// The rule's PromQL expression.
    pub expression: String,
    /// The rule's `for`, as written; null if it has none.
    pub waits_for: Option<String>,
    /// The periods in which the rule fired for at least one series.
    pub firings: Vec<Firing>,
    /// The periods in which the expression held but the rule did not fire yet: (from ns, to ns).
    pub pending: Vec<(u64, u64)>,
    /// The groups, topics, volumes, pods or instances for which it fired.
    pub subjects: Vec<String>,
    /// The reasons why the rule cannot see all that it asks for, such as a metric that nobody exports.
    pub blind: Vec<String>,
}

/// A period in which an alert fired.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schemars", derive(schemars::JsonSchema))]
pub struct Firing {
    /// Start, in ns of simulated time.
    pub from_ns: u64,
    /// The time at which it cleared; null if the run ended first.
    pub to_ns: Option<u64>,
    /// The fault that came before the expression became true, as an index into `timeline.faults`; null if
    /// there was none.
    pub fault: Option<usize>,
    /// The time from that fault's start to `from_ns`.
    pub after_fault_ns: Option<u64>,
}

impl Alerts {
    /// Returns true if clients suffered and no alert followed a fault.
    pub fn missed(&self) -> bool {
        !self.harm.is_empty() && self.rules.iter().all(|rule| rule.delay_ns().is_none())
    }

    /// Says how many rules fired, and what the others let pass.
    pub fn headline(&self) -> String {
        let fired = self.rules.iter().filter(|rule| !rule.firings.is_empty()).count();
        let rules = counted(self.rules.len() as u64, "rule");
        let harm = match (self.harm.join(" and "), fired) {
            (harm, _) if harm.is_empty() => harm,
            (harm, 0) => format!(", although {harm}"),
            (harm, _) if self.missed() => format!(", none after a fault; {harm}"),
            (harm, _) => format!("; {harm}"),
        };
        format!("{fired} of {rules} fired{harm} (scraped every {})", clock(self.interval_ns))
    }

    /// Returns the rules that fired, earliest first, then the pending ones, the blind ones and the rest.
    pub fn by_interest(&self) -> Vec<&AlertRecord> {
        let mut rules: Vec<_> = self.rules.iter().collect();
        rules.stable_sort_by_key(|rule| {
            (
                rule.firings.first().map_or(u64::MAX, |first| first.from_ns),
                rule.pending.is_empty(),
                rule.blind.is_empty(),
            )
        });
        rules
    }
}

impl AlertRecord {
    /// Returns the name with the severity.
    pub fn title(&self) -> String {
        self.severity.as_ref().map_or(self.name.clone(), |severity| format!("{} ({severity})", self.name))
    }

    /// Returns the delay of the first firing that follows a fault.
    pub fn delay_ns(&self) -> Option<u64> {
        self.firings.iter().find_map(|firing| firing.after_fault_ns)
    }

    /// Returns true if the expression held at some time.
    pub fn stirred(&self) -> bool {
        !self.firings.is_empty() || !self.pending.is_empty()
    }

    /// Says in a few words what the rule did.
    pub fn outcome(&self) -> String {
        if let Some((first, later)) = self.firings.split_first() {
            let again =
                (!later.is_empty()).then(|| format!("; fired {}", counted(later.len() as u64, "more time")));
            return first.describe() + &again.unwrap_or_default();
        }
        match (self.pending.first(), &self.waits_for) {
            (Some((from, _)), Some(wait)) => {
                format!("true at {}, but too briefly for `for: {wait}`", clock(*from))
            }
            _ => "silent".to_owned(),
        }
    }

    /// Names the first few subjects, if there are any.
    pub fn about(&self) -> Option<String> {
        (!self.subjects.is_empty()).then(|| format!("for {}", listed(&self.subjects, 3)))
    }
}

impl Firing {
    /// Says when it fired, after which fault, and when it cleared.
    pub fn describe(&self) -> String {
        let cause = match self.fault.zip(self.after_fault_ns) {
            Some((fault, delay)) => format!("{} after fault F{}", clock(delay), fault + 1),
            None => "true without a fault".to_owned(),
        };
        let end =
            self.to_ns.map_or("still firing at the end".to_owned(), |to| format!("cleared at {}", clock(to)));
        format!("fired at {}, {cause}; {end}", clock(self.from_ns))
    }
}

/// Formats a time to the second: `45 s`, `3 min 5 s`.
pub fn clock(ns: u64) -> String {
    let seconds = ns.saturating_add(500_000_000) / 1_000_000_000;
    match (seconds / 60, seconds % 60) {
        (0, seconds) => format!("{seconds} s"),
        (minutes, 0) => format!("{minutes} min"),
        (minutes, seconds) => format!("{minutes} min {seconds} s"),
    }
}
