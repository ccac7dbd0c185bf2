//! Proposes the grace periods of queries as suspects. They are part of a query's text, so no setting speaks for them.

use trial_records::{RunEdit, SuspectKind};
use trial_scenarios::Scenario;
use trial_scenarios::write::tables;

use super::suspect::{Change, Standing, Suspect};

const GRACE: &str = "GRACE PERIOD";
/// The grace periods that are tried.
const LONGER_GRACE: [&str; 2] = ["1 MINUTE", "1 DAY"];

pub(super) fn suspects(scenario: &Scenario) -> Vec<Suspect> {
    let file = scenario.file();
    let scripts = tables(&file, "query").zip(1..);
    let remedies = scripts.filter_map(|(entry, number)| {
        let sql = entry.get("sql")?;
        short_grace(sql.get("text").unwrap_or(sql).as_str()?, number)
    });
    remedies.collect()
}

fn short_grace(sql: &str, number: usize) -> Option<Suspect> {
    let changes = LONGER_GRACE.iter().map(|grace| {
        // JSON's string is also one of TOML, and keeps the command on one line.
        let text = serde_json::to_string(&with_grace(sql, grace)?).ok()?;
        let edit = RunEdit::setting(&format!("query.{number}.sql"), text);
        Some(
            Change::new(edit, format!("with {GRACE} {grace}")).costing("windows keep their state for longer"),
        )
    });
    let clause = format!("the query's {GRACE} was too short for the records' lateness");
    Some(Suspect::new(SuspectKind::Setting, GRACE, clause, Standing::Noted, changes.collect::<Option<_>>()?))
}

/// Replaces the number and the unit of each grace period. Returns `None` if there is none.
fn with_grace(sql: &str, grace: &str) -> Option<String> {
    let capitals = sql.to_ascii_uppercase();
    let mut changed = String::new();
    let mut copied = 0;
    for (start, _) in capitals.match_indices(GRACE) {
        let number = sql[start + GRACE.len()..].trim_start();
        let unit = number.trim_start_matches(|c: char| c.is_ascii_digit()).trim_start();
        let rest = unit.trim_start_matches(|c: char| c.is_ascii_alphabetic());

        changed += &format!("{}{GRACE} {grace}", sql.get(copied..start)?);
        copied = sql.len() - rest.len();
    }
    (copied > 0).then(|| changed + &sql[copied..])
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_grace_period_is_replaced() {
        let sql = "é (SIZE 5 SECONDS, grace period 0 seconds) x WITHIN 1 HOUR GRACE PERIOD\n15 MINUTES ON";
        let expected = "é (SIZE 5 SECONDS, GRACE PERIOD 1 DAY) x WITHIN 1 HOUR GRACE PERIOD 1 DAY ON";
        assert_eq!(with_grace(sql, "1 DAY").as_deref(), Some(expected));
        assert_eq!(with_grace("SELECT 1", "1 DAY"), None);
    }
}
