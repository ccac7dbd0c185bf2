//! Proposes the suspects of queries for which no setting speaks: a grace period, and a table that came too late.

use trial_node::Span;
use trial_run_record::{Chain, RunEdit, RunRecord, Subject, SuspectKind};
use trial_scenarios::Scenario;
use trial_scenarios::write::tables;
use trial_service_api::Lookup;
use trial_text::quantity::format_span;

use super::suspect::{Aspect, Change, Standing, Suspect};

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

/// Suspects each join of a stream with a table, if the chain is about a query's results.
pub(super) fn late_tables(cluster: &Scenario, record: &RunRecord, chain: &Chain) -> Vec<Suspect> {
    let mut unmet = record.expectations.iter().filter(|it| chain.expectations.contains(&it.id));
    if !unmet.any(|it| matches!(it.subject, Subject::Service { .. })) {
        return Vec::new();
    }
    let lookups = cluster.services.iter().flat_map(|service| &service.inventory.lookups);
    lookups.filter_map(|lookup| late_table(cluster, lookup)).collect()
}

/// Writes the whole table first, and then the same stream.
fn late_table(cluster: &Scenario, Lookup { stream, table }: &Lookup) -> Option<Suspect> {
    let period_of = |topic: &str| {
        let mut workloads = cluster.workloads.iter().map(|it| it.get_ref()).enumerate();
        let (index, writer) = workloads.find(|(_, it)| it.rate().is_some() && it.topics() == [topic])?;
        let lifetime = writer.lifetime();
        let start = lifetime.start.unwrap_or_default().max(cluster.warmup);
        Some((cluster.workload_number(index)?, start..lifetime.stop.unwrap_or(cluster.duration)))
    };
    let (table_writer, rows) = period_of(table)?;
    let (stream_writer, events) = period_of(stream).filter(|(_, events)| events.start < rows.end)?;

    let first = rows.start.min(events.start);
    let loaded = first + Span(rows.end.0.saturating_sub(rows.start.0));
    let delay = Span(loaded.0.saturating_sub(events.start.0));
    let times = [
        (format!("workload.{table_writer}.start"), first),
        (format!("workload.{table_writer}.stop"), loaded),
        (format!("workload.{stream_writer}.start"), loaded),
        ("duration".to_owned(), cluster.duration + delay),
    ];
    let stop = (events.end < cluster.duration)
        .then(|| (format!("workload.{stream_writer}.stop"), events.end + delay));
    let edit = times
        .into_iter()
        .chain(stop)
        .fold(RunEdit::default(), |edit, (key, time)| edit.and(&RunEdit::setting(&key, format_span(time))));

    // The change also moves the stream away from the faults, so it needs more than two loads that overlap.
    let standing = if rows.start > events.start { Standing::Noted } else { Standing::Incidental };
    let clause = format!(
        "the rows of the table {table} came later than the records of {stream} that were joined with them"
    );
    let change = Change::with(edit, format!("{table} written before {stream}"))
        .costing("the stream has to wait for its table");
    let suspect = Suspect::new(SuspectKind::Client, table_writer, clause, standing, vec![change]);
    Some(Suspect { aspect: Aspect::LateTable, ..suspect })
}

fn short_grace(sql: &str, number: usize) -> Option<Suspect> {
    let changes = LONGER_GRACE.iter().map(|grace| {
        // JSON's string is also one of TOML, and keeps the command on one line.
        let text = serde_json::to_string(&with_grace(sql, grace)?).ok()?;
        let edit = RunEdit::setting(&format!("query.{number}.sql"), text);
        Some(Change::with(edit, format!("{GRACE} {grace}")).costing("windows keep their state for longer"))
    });
    let clause = format!("the query's {GRACE} was too short for the records' lateness");
    Some(Suspect::setting(GRACE, clause, Standing::Noted, changes.collect::<Option<_>>()?))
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

    #[test]
    fn a_table_is_written_before_the_stream_that_it_overlaps() {
        let suspect = |stream: &str, table: &str| {
            let text = format!(
                "duration = '40s'
                cluster = {{ nodes = 1 }}
                topic = [{{ name = 's', partitions = 1, replication_factor = 1 }}, {{ name = 't', partitions = 1, replication_factor = 1 }}]
                workload = [{{ kind = 'produce', topic = 's', rate = '9/s', {stream} }}, {{ kind = 'produce', topic = 't', rate = '9/s', {table} }}]"
            );
            let scenario = trial_scenarios::Services::default().read("s.toml", &text).unwrap();
            let suspect = late_table(&scenario, &Lookup { stream: "s".to_owned(), table: "t".to_owned() })?;
            let edit = Vec::from_iter(suspect.changes[0].edit.set.iter().map(ToString::to_string));
            Some((suspect.standing, edit.join(" ").replace("workload.", "")))
        };

        let late = "2.start=10s 2.stop=16s 1.start=16s duration=46s 1.stop=36s";
        assert_eq!(
            suspect("start = '10s', stop = '30s'", "start = '14s', stop = '20s'"),
            Some((Standing::Noted, late.to_owned()))
        );
        let at_once = "2.start=10s 2.stop=20s 1.start=20s duration=50s";
        assert_eq!(
            suspect("start = '10s'", "start = '10s', stop = '20s'"),
            Some((Standing::Incidental, at_once.to_owned()))
        );
        assert_eq!(suspect("start = '20s'", "stop = '20s'"), None);
    }
}
