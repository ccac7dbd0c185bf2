//! Fits a scenario's load to a long fault.
//!
//! A second with load costs many times as much as one without. So producers pause in the middle of a long fault, which
//! changes no setting of the design. A quiet topic is also the worst case for retention, because its last segment expires.

use serde::{Deserialize, Serialize};
use toml::{Table, Value};
use trial_node::Span;
use trial_reports::promise::Terms;
use trial_scenarios::Scenario;
use trial_scenarios::write::tables_mut;
use trial_text::quantity::{format_span, parse_span};
use trial_workloads::Workload;

/// The time over which a rate is averaged.
const SAMPLE: Span = Span::from_secs(100);

/// A pause of all producers that have a rate. It spares the load that the scenario itself asks for.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Lull {
    pub from: Span,
    pub to: Span,
}

/// The records and bytes that reach some topics in [`SAMPLE`].
#[derive(Clone, Copy)]
pub(super) struct Inflow {
    records: u64,
    bytes: u64,
}

impl Inflow {
    /// Adds up the producers of these topics. If they have none, a pipeline or a service writes them, and all producers count.
    pub fn of(scenario: &Scenario, topics: &[&str]) -> Inflow {
        let sum = |is_counted: &dyn Fn(&Workload) -> bool| {
            workloads(scenario).filter(|it| is_counted(it)).fold(
                Inflow { records: 0, bytes: 0 },
                |sum, workload| {
                    let records = extra_records(scenario, workload, scenario.duration + SAMPLE);
                    let bytes =
                        records.saturating_mul(workload.value_bytes().unwrap_or_default().mean().into());
                    Inflow { records: sum.records + records, bytes: sum.bytes.saturating_add(bytes) }
                },
            )
        };
        let direct = sum(&|workload| workload.topics().iter().any(|it| topics.contains(it)));
        if direct.records > 0 { direct } else { sum(&|_| true) }
    }

    /// Returns the time in which so many records arrive, unless none do.
    pub fn time_for_records(self, records: u64) -> Option<Span> {
        time_for(records, self.records)
    }

    /// Returns the time in which so many bytes of values arrive, unless none do.
    pub fn time_for_bytes(self, bytes: u64) -> Option<Span> {
        time_for(bytes, self.bytes)
    }
}

fn time_for(wanted: u64, in_sample: u64) -> Option<Span> {
    let seconds = wanted.saturating_mul(SAMPLE.as_millis() / 1_000).checked_div(in_sample)?;
    Some(Span::from_secs(seconds.clamp(1, u32::MAX.into())))
}

pub(super) fn workloads(scenario: &Scenario) -> impl Iterator<Item = &Workload> {
    let all = scenario.each_cluster().flat_map(|cluster| &cluster.workloads);
    all.map(|it| it.get_ref()).filter(|it| it.is_enabled())
}

/// Lists the same workloads, each with its number in the file.
pub(super) fn numbered_workloads(scenario: &Scenario) -> impl Iterator<Item = (usize, &Workload)> {
    let all = scenario.each_cluster().flat_map(|cluster| {
        let own = cluster.workloads.iter().enumerate();
        own.filter_map(move |(index, it)| Some((cluster.workload_number(index)?, it.get_ref())))
    });
    all.filter(|(_, it)| it.is_enabled())
}

/// Counts the records that a workload adds if its load lasts `until` in place of the scenario's duration.
fn extra_records(scenario: &Scenario, workload: &Workload, until: Span) -> u64 {
    let scheduled = |end| workload.scheduled(scenario.warmup, end);
    scheduled(until).saturating_sub(scheduled(scenario.duration))
}

/// Writes the `lulls` into a `file` whose load lasts `until`, and gives slow readers time for the further records.
pub(super) fn fit(scenario: &Scenario, file: &mut Table, until: Span, lulls: &[Lull]) {
    let mut loaded = until;
    let lulls = lulls.iter().map(|it| Lull { from: it.from.max(scenario.duration), ..*it });
    for lull in lulls.filter(|it| it.from < it.to) {
        tables_mut(file, "workload").for_each(|producer| lull.pause(producer));
        loaded = loaded - (lull.to - lull.from);
    }

    let records: u64 = workloads(scenario).map(|it| extra_records(scenario, it, loaded)).sum();
    let work =
        workloads(scenario).map(|it| time_per_record(it).times(records)).fold(Span::ZERO, |sum, it| sum + it);
    if work > Span::ZERO {
        let settle = Span::from_millis((scenario.settle() + work).as_millis());
        file.insert("settle".to_owned(), format_span(settle).into());
    }
}

fn time_per_record(workload: &Workload) -> Span {
    let each = workload.processing_time().longest();
    let of_poison = workload
        .poison()
        .and_then(|it| (it.backoff + each).times(it.retries.into()).0.checked_div(it.every?));
    each + Span(of_poison.unwrap_or(0))
}

impl Lull {
    fn pause(self, producer: &mut Table) {
        let time = |key: &str| parse_span(producer.get(key)?.as_str()?).ok();
        if time("stop").is_some_and(|stop| stop <= self.to) {
            return;
        }
        let Some(rate) = producer.get("rate").cloned() else { return };
        let Value::Array(changes) = producer.entry("rate_changes").or_insert(Value::Array(Vec::new())) else {
            return;
        };

        let rate = changes.last().and_then(|change| change.get("rate")).cloned().unwrap_or(rate);
        for (at, rate) in [(self.from, "0/s".into()), (self.to, rate)] {
            changes.push(
                Table::from_iter([("at".to_owned(), format_span(at).into()), ("rate".to_owned(), rate)])
                    .into(),
            );
        }
    }
}

/// Takes the time to recover out of every promise in a `table` and below it.
pub(super) fn drop_recovery_bounds(table: &mut Table) {
    if let Some(Value::String(promise)) = table.get_mut("promise")
        && let Ok(terms) = promise.parse::<Terms>()
    {
        *promise = Terms { recovery_max: None, ..terms }.to_string();
    }
    for key in Vec::from_iter(table.keys().cloned()) {
        tables_mut(table, &key).for_each(drop_recovery_bounds);
    }
}
