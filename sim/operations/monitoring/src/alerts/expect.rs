//! The `[expect]` keys about alerts.

use trial_node::Span;
use trial_run_record::ReservationKind::{KnownDifference, NotJudged};
use trial_run_record::{AlertRecord, Alerts, Expectation, ExpectationId, Firing, Reservation};
use trial_scenarios::Expect;
use trial_text::nearest;
use trial_text::quantity::format_span;

use super::firings::State;
use super::rules::{Rule, Schedule};
use super::{AlertError, Rules};

/// Checks before a run that the rules have every alert that `[expect]` names.
///
/// # Errors
/// [`AlertError::Rules`].
pub fn check_expected(expect: &Expect, rules: Option<&Rules>) -> Result<(), AlertError> {
    let wrong = |what| Err(AlertError::Rules { place: "[expect]".to_owned(), what });
    if expect.alerts_within.is_some() && expect.alerts.is_empty() {
        return wrong(
            "alerts_within applies to the alerts that must fire; add alerts = [\"NAME\"]".to_owned(),
        );
    }
    for name in expect.alerts.iter().chain(&expect.alerts_silent) {
        let Some(rules) = rules else {
            return wrong(format!("the alert {name:?} needs its rule; add --alerts FILE"));
        };
        let names = || rules.all.iter().filter(|rule| rule.is_alert).map(|rule| rule.name.as_str());
        if !names().any(|known| known == name) {
            let hint = nearest(name, names())
                .map_or("add its file with --alerts".to_owned(), |near| format!("did you mean {near:?}?"));
            return wrong(format!("the rules have no alert {name:?}; {hint}"));
        }
    }
    Ok(())
}

pub(super) fn judge(expect: &Expect, alerts: &Alerts) -> Vec<Expectation> {
    // Several rules can share a name, such as one per severity.
    let expectation =
        |id: ExpectationId, name: &str, verb: &str, is_met: &dyn Fn(&[&AlertRecord]) -> bool| {
            let rules: Vec<_> = alerts.rules.iter().filter(|rule| rule.name == name).collect();
            let found: Vec<_> =
                rules.iter().flat_map(|rule| [vec![rule.outcome()], rule.blind.clone()].concat()).collect();
            Expectation {
                id: id.of(name),
                what: format!("alert {name} {verb}"),
                met: is_met(&rules),
                found: found.join("; "),
                subject: Default::default(),
            }
        };
    let fired = |rule: &&AlertRecord| rule.firings.iter().any(|firing| counts(rule, firing));
    let fires = expect.alerts.iter().map(|name| match expect.alerts_within {
        None => expectation(ExpectationId::key("alerts"), name, "fires", &|rules| rules.iter().any(fired)),
        Some(limit) => {
            let id = ExpectationId::key("alerts_within").bounded(limit.0);
            expectation(id, name, &format!("fires within {} of a fault", format_span(limit)), &|rules| {
                rules.iter().filter_map(|rule| rule.delay_ns()).any(|delay| delay <= limit.0)
            })
        }
    });
    let is_silent = |rule: &&AlertRecord| rule.firings.is_empty() && rule.blind.is_empty();
    let silent = expect.alerts_silent.iter().map(|name| {
        expectation(ExpectationId::key("alerts_silent"), name, "stays silent", &|rules| {
            rules.iter().all(is_silent)
        })
    });
    fires.chain(silent).collect()
}

/// A rule such as `(typo or vector(0)) < 3` fires from the start, only because it is blind.
fn counts(rule: &AlertRecord, firing: &Firing) -> bool {
    rule.blind.is_empty() || firing.fault.is_some()
}

/// Lists the alerts for which the run cannot show what Prometheus would do. `evaluated` has the rule of each of `alerts`,
/// and its state at the end of the run.
pub(super) fn doubts(
    expect: &Expect,
    alerts: &Alerts,
    evaluated: &[(&Rule, Option<State>)],
) -> Vec<Reservation> {
    let named =
        |name: &str| Vec::from_iter(alerts.rules.iter().zip(evaluated).filter(|(it, _)| it.name == name));
    let at_once = Schedule { interval: Span::ZERO, query_offset: Span::ZERO, limit: 0 };
    let is_met = |name: &str| named(name).iter().any(|(alert, _)| is_certain(expect, alert, at_once, 0));
    let mut doubts = Vec::new();

    for name in &expect.alerts {
        if is_met(name)
            && !named(name)
                .iter()
                .any(|(alert, (rule, _))| is_certain(expect, alert, rule.schedule, alerts.interval_ns))
        {
            doubts.push(KnownDifference.because(format!(
                "Prometheus may fire {name} too late or never, because of its group's interval, query_offset or limit"
            )));
        }
    }
    for name in &expect.alerts_silent {
        if named(name).iter().any(|(_, (_, last))| *last == Some(State::Pending)) {
            doubts.push(
                NotJudged.because(format!("{name} was still pending when the run ended; raise `duration`")),
            );
        }
    }
    doubts
}

/// Returns true if an alert fires in time however the evaluations of its group fall between the scrapes.
fn is_certain(expect: &Expect, alert: &AlertRecord, schedule: Schedule, scrape_ns: u64) -> bool {
    // One evaluation notices the condition, and another that its `for` is over.
    let evaluations = if alert.waits_for.is_some() { 2 } else { 1 };
    let lag =
        if schedule.interval.0 > scrape_ns { schedule.interval.0.saturating_mul(evaluations) } else { 0 };

    let lasts = |firing: &Firing| firing.to_ns.is_none_or(|to| to.saturating_sub(firing.from_ns) >= lag);
    let is_in_time = |firing: &Firing| {
        let latest =
            firing.after_fault_ns.map(|it| it.saturating_add(lag).saturating_add(schedule.query_offset.0));
        expect.alerts_within.is_none_or(|limit| latest.is_some_and(|it| it <= limit.0))
    };
    let is_within_limit = schedule.limit == 0 || alert.subjects.len() <= schedule.limit;
    is_within_limit && alert.firings.iter().any(|it| counts(alert, it) && lasts(it) && is_in_time(it))
}
