//! The `[expect]` keys about alerts.

use trial_node::Span;
use trial_run_record::ReservationKind::{KnownDifference, NotJudged};
use trial_run_record::{AlertRecord, Expectation, ExpectationId, Firing, Reservation};
use trial_scenarios::Expect;
use trial_text::nearest;
use trial_text::quantity::{format_span, parse_span};

use super::firings::State;
use super::rules::Schedule;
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

/// An alerting rule after its evaluation.
pub(super) struct Evaluated<'a> {
    pub record: &'a AlertRecord,
    pub schedule: Schedule,
    /// Its state after each scrape.
    pub states: &'a [State],
}

impl Evaluated<'_> {
    /// Returns true if it fires as expected, however the evaluations of `schedule` fall between scrapes that are `scrape` apart.
    fn fires(&self, expect: &Expect, schedule: Schedule, scrape: Span) -> bool {
        let AlertRecord { blind, firings, subjects, waits_for, .. } = self.record;
        // A rule such as `absent(typo)` is true from the start, only because it is blind.
        if !blind.is_empty() && self.states.first() != Some(&State::Inactive) {
            return false;
        }
        if schedule.limit > 0 && subjects.len() > schedule.limit {
            return false;
        }

        // Prometheus notices the condition up to an interval late. It rounds `for` up to its interval, as the run did to the scrapes.
        let interval = schedule.interval.0;
        let rounded = |wait: Span, step: u64| wait.0.checked_next_multiple_of(step).unwrap_or(wait.0);
        let lag = match waits_for.as_deref().map_or(Ok(Span::ZERO), parse_span) {
            Ok(wait) => {
                interval.saturating_add(rounded(wait, interval)).saturating_sub(rounded(wait, scrape.0))
            }
            Err(_) => interval.saturating_mul(2),
        };
        let is_seen =
            |firing: &Firing| firing.to_ns.is_none_or(|to| to.saturating_sub(firing.from_ns) >= lag);
        let is_in_time = |firing: &Firing| {
            let latest = firing
                .after_fault_ns
                .map(|it| it.saturating_add(lag).saturating_add(schedule.query_offset.0));
            expect.alerts_within.is_none_or(|limit| latest.is_some_and(|it| it <= limit.0))
        };
        firings.iter().any(|it| is_seen(it) && is_in_time(it))
    }

    /// Returns true if it fires as expected when each scrape is evaluated at once, as in the run.
    fn has_fired(&self, expect: &Expect) -> bool {
        self.fires(expect, Schedule { interval: Span::ZERO, query_offset: Span::ZERO, limit: 0 }, Span::ZERO)
    }
}

/// Several rules can share a name, such as one per severity.
fn named<'a, 'b>(rules: &'a [Evaluated<'b>], name: &'a str) -> impl Iterator<Item = &'a Evaluated<'b>> {
    rules.iter().filter(move |rule| rule.record.name == name)
}

pub(super) fn judge(expect: &Expect, rules: &[Evaluated<'_>]) -> Vec<Expectation> {
    let expectation = |id: ExpectationId, name: &str, verb: &str, met: bool| {
        let found =
            named(rules, name).flat_map(|it| [vec![it.record.outcome()], it.record.blind.clone()].concat());
        Expectation {
            id: id.of(name),
            what: format!("alert {name} {verb}"),
            met,
            found: Vec::from_iter(found).join("; "),
            subject: Default::default(),
        }
    };
    let fires = expect.alerts.iter().map(|name| {
        let met = named(rules, name).any(|rule| rule.has_fired(expect));
        match expect.alerts_within {
            None => expectation(ExpectationId::key("alerts"), name, "fires", met),
            Some(limit) => {
                let id = ExpectationId::key("alerts_within").bounded(limit.0);
                expectation(id, name, &format!("fires within {} of a fault", format_span(limit)), met)
            }
        }
    });
    let silent = expect.alerts_silent.iter().map(|name| {
        let met = named(rules, name).all(|it| it.record.firings.is_empty() && it.record.blind.is_empty());
        expectation(ExpectationId::key("alerts_silent"), name, "stays silent", met)
    });
    fires.chain(silent).collect()
}

/// Lists the alerts for which a run with scrapes that are `scrape` apart cannot show what Prometheus would do.
pub(super) fn doubts(expect: &Expect, rules: &[Evaluated<'_>], scrape: Span) -> Vec<Reservation> {
    let mut doubts = Vec::new();
    for name in &expect.alerts {
        let is_certain =
            named(rules, name).any(|rule| rule.fires(expect, rule.schedule.or_every(scrape), scrape));
        if !is_certain && named(rules, name).any(|rule| rule.has_fired(expect)) {
            doubts.push(KnownDifference.because(format!(
                "Prometheus may fire {name} too late or never, because of the time between its evaluations, or its group's query_offset or limit"
            )));
        }
    }

    for name in &expect.alerts_silent {
        if named(rules, name).any(|rule| rule.states.last() == Some(&State::Pending)) {
            doubts.push(
                NotJudged.because(format!("{name} was still pending when the run ended; raise `duration`")),
            );
        }
    }
    doubts
}
