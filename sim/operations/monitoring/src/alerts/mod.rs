//! Puts alert rules on trial. Prometheus's own `promtool` evaluates them on a run's samples.

mod blind;
mod expect;
mod firings;
mod promtool;
mod rules;
mod selectors;

use trial_node::{Span, Time};
use trial_run_record::{AlertRecord, Alerts, RunRecord};
use trial_scenarios::Expect;
use trial_text::format::{counted, span};

pub use expect::check_expected;
pub use rules::Rules;

use crate::prometheus::Monitor;

/// A record that took this long counts as late.
const LATE: Span = Span::from_secs(5);

/// Alert rules cannot be read or evaluated.
#[derive(Debug, thiserror::Error)]
pub enum AlertError {
    /// A file of rules is unusable.
    #[error("{place}: {what}")]
    Rules {
        /// The file, with the line if there is one.
        place: String,
        /// The problem and how to fix it.
        what: String,
    },
    /// `promtool` is not on the `PATH`.
    #[error(
        "promtool evaluates alert rules, but it is not on the PATH; install it with `apt install prometheus` or \
         `brew install prometheus`, or take it from https://prometheus.io/download"
    )]
    NoPromtool,
    /// `promtool` or its temporary files failed.
    #[error("cannot run promtool: {0}")]
    Io(#[from] std::io::Error),
    /// `promtool` printed something else than results.
    #[error("promtool gave no results; check that `promtool --version` works. It said: {0}")]
    Output(String),
}

/// Evaluates the monitor's rules, if it has any, and adds the alerts and their expectations to the record.
///
/// # Errors
/// [`AlertError`] if `promtool` cannot evaluate them.
pub fn judge(monitor: &Monitor, expect: &Expect, record: &mut RunRecord) -> Result<(), AlertError> {
    let Some(rules) = &monitor.settings.rules else { return Ok(()) };
    let samples = &monitor.samples;
    let evaluation = promtool::evaluate(rules, samples)?;

    let times: Vec<Time> =
        (0..samples.scrapes).map(|scrape| samples.time_of(scrape).min(Time(record.simulated_ns))).collect();
    let alert = |(index, rule): (usize, &rules::Rule)| {
        let outcome = &evaluation.rules[index];
        let (firings, pending) = firings::periods(&outcome.states, &times, &record.timeline.faults);
        let subjects =
            if firings.is_empty() { Vec::new() } else { outcome.subjects.iter().cloned().collect() };
        AlertRecord {
            name: rule.name.clone(),
            severity: rule.severity.clone(),
            expression: rule.expression.clone(),
            waits_for: rule.waits_for.clone(),
            subjects,
            firings,
            pending,
            blind: blind::reasons(rules, index, &evaluation, &samples.naming),
        }
    };

    let alerts = Alerts {
        interval_ns: samples.interval.0,
        rules: rules.all.iter().enumerate().filter(|(_, rule)| rule.is_alert).map(alert).collect(),
        harm: harm(record),
    };

    let outcomes = rules.all.iter().zip(&evaluation.rules).filter(|(rule, _)| rule.is_alert);
    let evaluated = Vec::from_iter(alerts.rules.iter().zip(outcomes).map(|(record, (rule, outcome))| {
        expect::Evaluated { record, schedule: rule.schedule, states: &outcome.states }
    }));
    record.expectations.extend(expect::judge(expect, &evaluated));
    record.tell(expect::doubts(expect, &evaluated, samples.interval));
    record.alerts = Some(alerts);
    record.decide();
    Ok(())
}

/// Lists what clients suffered.
fn harm(record: &RunRecord) -> Vec<String> {
    let slowest = record.latency_ns.produce.max.max(record.latency_ns.end_to_end.max);
    let harm = [
        (slowest >= LATE.0).then(|| format!("records were up to {} late", span(slowest))),
        (record.failed_records > 0).then(|| format!("{} failed", counted(record.failed_records, "record"))),
        (record.lost_records > 0)
            .then(|| format!("{} got lost", counted(record.lost_records, "acknowledged record"))),
    ];
    harm.into_iter().flatten().collect()
}
