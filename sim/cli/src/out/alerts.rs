//! Prints the alerts of a run.

use trial_reports::Alerts;

use super::say;

/// Prints the alerts' lines of a run's summary.
pub fn print_alerts(alerts: &Alerts) {
    let line = |label: &str, text: &str| say!("  {label:<14}{}", text.replace(char::is_control, " "));
    line("alerts", &alerts.headline());
    let (notable, silent): (Vec<_>, Vec<_>) =
        alerts.by_interest().into_iter().partition(|rule| rule.stirred() || !rule.blind.is_empty());
    for rule in notable {
        if rule.stirred() {
            let label = if rule.firings.is_empty() { "  pending" } else { "  FIRED" };
            line(label, &format!("{}: {}", rule.title(), rule.outcome()));
            rule.about().iter().for_each(|about| line("", about));
        }
        rule.blind.iter().for_each(|why| line("  blind", &format!("{}: {why}", rule.title())));
    }
    for rules in silent.chunks(4) {
        line("  silent", &rules.iter().map(|rule| rule.name.as_str()).collect::<Vec<_>>().join(", "));
    }
}
