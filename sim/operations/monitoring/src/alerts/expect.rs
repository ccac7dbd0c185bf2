//! The `[expect]` keys about alerts.

use trial_run_record::{AlertRecord, Alerts, Expectation, ExpectationId};
use trial_scenarios::Expect;
use trial_text::nearest;
use trial_text::quantity::format_span;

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
    let fired = |rule: &&AlertRecord| !rule.firings.is_empty();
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
