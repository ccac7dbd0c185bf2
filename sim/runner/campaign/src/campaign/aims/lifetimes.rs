//! Keeps clients at work for as long as a targeted run lasts.
//!
//! A `stop` or a `records.count` is written for the scenario's own duration. A reader that stops before the session of
//! its killed predecessor has ended never repeats a record, and a writer that has finished has nothing to lose. So
//! targeted runs take these ends away, unless the design depends on them.

use toml::{Table, Value};
use trial_faults::FaultPlan;
use trial_node::Span;
use trial_reports::promise::HarmKind;
use trial_reports::{Reservation, ReservationKind};
use trial_runner::ReadScenario;
use trial_scenarios::Scenario;
use trial_scenarios::write::{render, tables, tables_mut};
use trial_service_api::Actor;
use trial_workloads::Workload;

use super::load::{Inflow, numbered_workloads, workloads};
use super::offset_store::stores_early;
use super::timers::inputs;

/// A writer that sends nothing for so long has finished.
const YEAR: Span = Span::from_secs(365 * 24 * 3_600);
/// The records over which a reader's speed is compared with its inflow.
const SAMPLE: u64 = 10_000;

/// A scenario whose clients go on to the end.
pub(super) struct Extended {
    pub scenario: Scenario,
    /// The workloads that have lost their end.
    numbers: Vec<usize>,
}

impl Extended {
    /// Returns `None` if no workload has an end that can be taken away.
    pub fn of(scenario: &Scenario) -> Option<Extended> {
        // A burst that never ended would swamp a slow reader, and the rows of a query depend on the very records.
        let has_rows = tables(&scenario.file(), "expect").any(|it| it.contains_key("queries"));
        match Extended::with(scenario, &|_| true) {
            Some(all) if !has_rows && readers_keep_up(&all.scenario) => Some(all),
            _ => Extended::with(scenario, &|it| it.rate().is_none()),
        }
    }

    fn with(scenario: &Scenario, is_chosen: &dyn Fn(&Workload) -> bool) -> Option<Extended> {
        let chosen = numbered_workloads(scenario).filter(|(_, it)| is_chosen(it) && may_go_on(scenario, it));
        let numbers = Vec::from_iter(chosen.map(|(number, _)| number));
        if numbers.is_empty() {
            return None;
        }

        let mut file = scenario.file();
        remove_ends(&numbers, &mut file);
        let scenario = Scenario::from_toml("scenario", &render(&file, &FaultPlan::default())).ok()?;
        Some(Extended { scenario, numbers })
    }

    /// Takes the same ends out of a `file` of the original scenario.
    pub fn apply(&self, file: &mut Table) {
        remove_ends(&self.numbers, file);
    }
}

fn remove_ends(numbers: &[usize], file: &mut Table) {
    for (_, workload) in (1..).zip(tables_mut(file, "workload")).filter(|(it, _)| numbers.contains(it)) {
        workload.remove("stop");
        if let Some(Value::Table(records)) = workload.get_mut("records")
            && !records.contains_key("rows")
        {
            records.remove("count");
        }
    }
}

/// Returns true if a workload has an end that the design does not depend on. A writer that ends early may fill a topic,
/// at a rate that nobody means to keep up.
fn may_go_on(scenario: &Scenario, workload: &Workload) -> bool {
    (workload.lifetime().stop.is_some() || workload.count().is_some())
        && !(workload.rate().is_some() && ends_early(scenario, workload))
        && !has_successor(scenario, workload)
        && !makes_way_for_admin(scenario, workload)
}

/// Returns true if a workload with the same job goes on after this one's `stop`.
fn has_successor(scenario: &Scenario, workload: &Workload) -> bool {
    let Some(stop) = workload.lifetime().stop else { return false };
    let id = |it: &Workload| it.producer()?.transactional_id_prefix();
    let has_same_job = |other: &Workload| {
        (group(workload).is_some() && group(other) == group(workload))
            || (id(workload).is_some() && id(other) == id(workload))
            || (workload.rate().is_some() && other.rate().is_some() && other.topics() == workload.topics())
    };
    workloads(scenario).any(|it| it.lifetime().stop.is_none_or(|later| later > stop) && has_same_job(it))
}

fn group(workload: &Workload) -> Option<&str> {
    workload.consumer().and_then(|it| it.group).or(workload.worker().map(|it| it.group))
}

/// Returns true if an admin step after a workload's `stop` may need its clients to be gone.
fn makes_way_for_admin(scenario: &Scenario, workload: &Workload) -> bool {
    let Some(stop) = workload.lifetime().stop else { return false };
    let steps = scenario.each_cluster().flat_map(|it| &it.admin).map(|it| it.get_ref());
    steps.filter(|step| step.at >= stop).any(|step| {
        step.delete_topics.iter().any(|topic| workload.topics().contains(&topic.as_str()))
            || (group(workload).is_some() && !step.reset_offsets.is_empty())
            || !step.remove_acls.is_empty()
    })
}

fn readers_keep_up(scenario: &Scenario) -> bool {
    workloads(scenario).all(|reader| {
        let records = SAMPLE * u64::from(reader.clients());
        let arrival = Inflow::of(scenario, &inputs(reader)).time_for_records(records);
        arrival.is_none_or(|arrival| reader.processing_time().longest().times(SAMPLE) <= arrival)
    })
}

/// Returns the time of the first targeted fault that can meet a workload.
pub(super) fn struck_from(scenario: &Scenario, workload: &Workload) -> Span {
    let actor = Actor { start: workload.lifetime().start.unwrap_or_default(), ..Actor::default() };
    scenario.ready_at(&actor).max(scenario.faults_from())
}

fn ends_early(scenario: &Scenario, workload: &Workload) -> bool {
    let from = struck_from(scenario, workload);
    let scheduled = |end| workload.scheduled(scenario.warmup, end);
    workload.lifetime().stop.is_some_and(|stop| stop <= from)
        || (workload.rate().is_some() && scheduled(from) == scheduled(from + YEAR))
}

/// Lists the clients that still end too soon for the targeted faults.
pub fn gaps(scenario: &Scenario) -> Vec<Reservation> {
    let extended = Extended::of(scenario);
    let scenario = extended.as_ref().map_or(scenario, |it| &it.scenario);
    let early = Vec::from_iter(workloads(scenario).filter(|it| ends_early(scenario, it)));
    let has_later_actor = scenario.actors().len() > early.len();

    // A safe writer that only fills a topic for others is tested through its records.
    let mut gaps = Vec::new();
    for writer in early.into_iter().filter(|it| it.producer().is_some()) {
        if !has_later_actor || is_unsafe(scenario, writer) || leaves_reader_idle(scenario, writer) {
            let advice = match writer.lifetime().stop {
                Some(_) => "raise its `stop`",
                None => "give it more records, or a lower `rate`",
            };
            gaps.push(format!(
                "a writer of {} stops before the faults begin at {}, so none of them met its records on their way; {advice}",
                writer.topics().last().unwrap_or(&"a topic"),
                struck_from(scenario, writer).in_words()
            ));
        }
    }

    for reader in workloads(scenario).filter(|it| !has_successor(scenario, it)) {
        if let (Some(group), Some(stop)) = (group(reader), reader.lifetime().stop) {
            gaps.push(format!(
                "group {group} stops for good at {}, so a member that was killed may never have resumed; remove its `stop`, \
                 and any admin step that needs it",
                stop.in_words()
            ));
        }
    }
    gaps.into_iter().map(|what| ReservationKind::NotJudged.because(what)).collect()
}

/// Returns true if a fault during a send could break the guarantee.
fn is_unsafe(scenario: &Scenario, writer: &Workload) -> bool {
    let is = |name: &str, value: &str| {
        writer.producer().and_then(|it| it.config.get(name)).is_some_and(|it| it.text() == value)
    };
    let forbids_duplicates = scenario.promises().iter().any(|terms| terms.forbid(HarmKind::Twice));
    is("acks", "0") || is("acks", "1") || (forbids_duplicates && is("enable.idempotence", "false"))
}

/// Returns true if a reader that only a kill at work can test has finished the records of an early writer by then, and
/// gets no others.
fn leaves_reader_idle(scenario: &Scenario, writer: &Workload) -> bool {
    let Some(topic) = writer.topics().last().copied() else { return false };
    let writes = |it: &&Workload| it.producer().is_some() && it.topics().last() == Some(&topic);
    if workloads(scenario).filter(writes).any(|it| !ends_early(scenario, it)) {
        return false;
    }

    let records = writer.scheduled(scenario.warmup, scenario.duration);
    workloads(scenario).filter(|it| inputs(it).contains(&topic)).any(|reader| {
        let work = reader.processing_time().longest().times(records);
        (reader.pipeline().is_some() || stores_early(reader)) && work <= scenario.faults_from()
    })
}
