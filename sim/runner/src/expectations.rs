//! Judges the parts of `[expect]` that need the judges' state, and demands that a run has done some work.
//!
//! A scenario that expects a failure, as with `violations` or `falls_behind`, fails without it. If nothing else is
//! wrong, `WHY` says so, and `FIX` says how to take the expectation out.

use trial_checkers::Part;
use trial_run_record::{
    Demand, Expectation, ExpectationId, LostRecords, Outage, Reservation, ReservationKind, RunRecord, Subject,
};
use trial_scenarios::{Expect, ExpectedPipeline};
use trial_text::format::{self, counted, span};
use trial_workloads::Workload;
use trial_world::Role;

use crate::causes;
use crate::run::AnyRun;
use crate::view::ClusterView;

/// The number of lost ranges listed in an expectation. The run record has them all.
const LOST_NAMED: usize = 20;
/// Fewer transactions than this may all be aborted on purpose, or by one fault.
const TRANSACTIONS_MIN: u64 = 3;

impl ClusterView<'_> {
    /// Judges a `record` that has its violations and counts. The services' expectations keep their place in the list.
    pub(crate) fn expectations(&self, record: &RunRecord, of_services: Vec<Expectation>) -> Vec<Expectation> {
        // A run must do some work to prove anything, unless a known cause has held that work up or a part of its
        // load was taken out.
        let scenario = &self.watch.scenario;
        let mut workloads = scenario.workloads.iter().map(|workload| workload.get_ref());
        let has_whole_load = scenario.skipped_records() == 0
            && workloads.all(|workload| workload.is_enabled() || workload.producer().is_none());
        let needs_work = has_whole_load && self.lost_at().is_none();

        let is_alone = !scenario.has_several_clusters();
        let mut list = if is_alone { self.run.of_events(record) } else { Vec::new() };
        list.extend(self.of_pipelines(record, needs_work));
        if needs_work
            && self.transacts()
            && !self.was_kept_from_transacting(record)
            && !self.are_held_up(&|it| it.transacts())
        {
            let committed = record.transactions.committed;
            list.push(other(
                Demand::Commits.id(),
                "commits at least 1 transaction".to_owned(),
                committed > 0,
                counted(committed, "transaction"),
            ));
        }
        list.extend(of_services);
        // A run in which nothing was acknowledged proves nothing.
        let expect = &scenario.expect;
        let mut own =
            scenario.workloads.iter().map(|it| it.get_ref()).filter(|it| it.standby_hosts().is_none());
        let produces = own.any(|workload| workload.producer().is_some());
        let must_produce = produces && needs_work && !self.are_held_up(&|it| it.producer().is_some());
        let least = u64::from(must_produce && expect.failed_min.is_empty());
        list.extend(acked(expect.acked_min.map_or(least, |min| if is_alone { min } else { 0 }), record));
        if is_alone {
            list.extend(failed(expect, record));
        }
        list.extend(self.of_harm(record));
        list
    }

    /// Returns true if a known cause can explain that the chosen workloads have done nothing.
    fn are_held_up(&self, is_chosen: &dyn Fn(&Workload) -> bool) -> bool {
        let workloads = &self.watch.scenario.workloads;
        let hosts = self.hosts().filter(
            |(_, row)| matches!(row.role, Role::Workload(index) if is_chosen(workloads[index].get_ref())),
        );
        self.is_held_up(hosts.map(|(host, _)| Part::Host(host.0)).collect())
    }

    fn transacts(&self) -> bool {
        self.watch.scenario.enabled_workloads().any(|workload| workload.transacts())
    }

    /// Says that a run shows nothing about commits, if it is excused from making any.
    pub(crate) fn lack_of_commits(&self, record: &RunRecord) -> Option<Reservation> {
        let is_excused = self.transacts() && self.was_kept_from_transacting(record);
        let what = "no transaction committed in this seed, so it shows nothing about commits";
        (is_excused && record.transactions.committed == 0)
            .then(|| ReservationKind::NoCommit.because(what.to_owned()))
    }

    /// Returns true if a seed of random faults got to try hardly any transactions, or lost one of their topics for
    /// three quarters of the load.
    fn was_kept_from_transacting(&self, record: &RunRecord) -> bool {
        let scenario = &self.watch.scenario;
        let transacting = scenario.enabled_workloads().filter(|workload| workload.transacts());
        let topics = Vec::from_iter(transacting.flat_map(|workload| workload.topics()));

        let prevents = |outage: &Outage| {
            let is_long = outage.to_ns.is_some_and(|to| to - outage.from_ns >= scenario.duration.0 / 4 * 3);
            is_long && !outage.faults.is_empty() && topics.contains(&outage.name.as_str())
        };
        let tried = record.transactions.committed + record.transactions.aborted + record.transactions.unknown;
        let was_held_up = (1..TRANSACTIONS_MIN).contains(&tried);
        scenario.nemesis.is_some() && (was_held_up || record.outages.iter().any(prevents))
    }

    fn of_pipelines(&self, record: &RunRecord, needs_work: bool) -> Vec<Expectation> {
        let mut list = Vec::new();
        for found in &record.pipelines {
            let group = &found.group;
            let expected =
                self.watch.scenario.expect.pipelines.iter().find(|expected| expected.group == *group);
            let min = |field: fn(&ExpectedPipeline) -> Option<u64>| expected.and_then(field);

            // A pipeline that writes nothing would pass trivially. Expired input is reported instead.
            let must_write = needs_work
                && !self.watch.checkers.missed_expired(group)
                && !self.are_held_up(&|it| it.pipeline().is_some_and(|it| it.group == group));
            for (key, min, what, count, subject) in [
                (
                    "pipelines.outputs_min",
                    min(|p| p.outputs_min).or(must_write.then_some(1)),
                    "writes at least",
                    found.outputs,
                    Subject::Other,
                ),
                ("pipelines.lost_min", min(|p| p.lost_min), "loses at least", found.lost, Subject::Harm),
                (
                    "pipelines.duplicated_min",
                    min(|p| p.duplicated_min),
                    "duplicates at least",
                    found.duplicated,
                    Subject::Harm,
                ),
            ] {
                list.extend(min.map(|min| {
                    let found = counted(count, "record");
                    let id = ExpectationId::key(key).of(group).bounded(min);
                    Expectation {
                        id,
                        what: format!("{group} {what} {min}"),
                        met: count >= min,
                        found,
                        subject,
                    }
                }));
            }
        }
        list
    }

    fn of_harm(&self, record: &RunRecord) -> Vec<Expectation> {
        let expect = &self.watch.scenario.expect;
        let lost = expect.lost_max.map(|max| Expectation {
            id: ExpectationId::key("lost_max").bounded(max),
            what: format!("loses at most {max} acknowledged records"),
            met: record.lost_records <= max,
            found: named(&record.lost),
            subject: Subject::Lost,
        });

        // On other engines, latency reflects the tick length or machine load rather than the scenario.
        let p99 = record.latency_ns.produce.p99;
        let limit = expect.p99_ms_max.filter(|_| self.run.abilities.models_costs || record.guest.is_some());
        let latency = limit.and_then(|limit| {
            Some(Expectation {
                id: ExpectationId::key("p99_ms_max").bounded(limit.0),
                what: Subject::ProduceLatency.time_bound(limit.0)?.to_string(),
                met: p99 <= limit.0,
                found: span(p99),
                subject: Subject::ProduceLatency,
            })
        });
        lost.into_iter().chain(latency).collect()
    }
}

impl AnyRun {
    /// Judges the things that must happen in the `whole` of a run with several clusters, no matter in which.
    pub(crate) fn expectations_of_any(&self, whole: &RunRecord) -> Vec<Expectation> {
        let expect = &self.scenario.expect;
        let mut list = self.of_events(whole);
        list.extend(acked(expect.acked_min.unwrap_or(0), whole));
        list.extend(failed(expect, whole));
        list.extend(causes::expectations(&self.scenario, &whole.causes));
        list
    }

    /// Judges whether the violations, faults and trace events occurred that the scenario is about.
    fn of_events(&self, record: &RunRecord) -> Vec<Expectation> {
        let AnyRun { scenario, watch, .. } = self;
        let mut list = Vec::new();
        for property in scenario.expect.violations.iter().filter(|_| self.demands_violations) {
            let count = watch
                .clusters
                .iter()
                .filter_map(|it| it.checkers.counts().get(property.as_str()).copied())
                .sum();
            let met = record.violations.iter().any(|violation| &violation.property == property);
            let id = ExpectationId::key("violations").of(property);
            list.push(harm(id, format!("{property} is violated"), met, counted(count, "time")));
        }

        if scenario.nemesis.is_some() && !self.has_attacked() && scenario.must_survive().is_none() {
            let found = "none of the kinds that this seed picked fits the cluster, engine and duration";
            list.push(other(
                Demand::NemesisStrikes.id(),
                "the nemesis injects a fault".to_owned(),
                false,
                found.to_owned(),
            ));
        }

        for kind in &scenario.expect.reached {
            let met = watch.clusters.iter().any(|it| it.reached.contains(kind.as_str()));
            let found = if met { "reached" } else { "never happened after load began" };
            let id = ExpectationId::key("reached").of(kind);
            list.push(other(id, format!("reaches {kind}"), met, found.to_owned()));
        }
        list
    }
}

fn acked(min: u64, record: &RunRecord) -> Option<Expectation> {
    (min > 0).then(|| Expectation {
        id: ExpectationId::key("acked_min").bounded(min),
        what: format!("acknowledges at least {min} {}", if min == 1 { "record" } else { "records" }),
        met: record.acked_records >= min,
        found: counted(record.acked_records, "record"),
        subject: Subject::Acked,
    })
}

fn failed(expect: &Expect, record: &RunRecord) -> Vec<Expectation> {
    let judge = |(error, min): (&String, &u64)| {
        let failed = record.failures.get(error).copied().unwrap_or(0);
        let id = ExpectationId::key("failed_min").of(error).bounded(*min);
        harm(
            id,
            format!("at least {min} records fail with {error}"),
            failed >= *min,
            counted(failed, "record"),
        )
    };
    expect.failed_min.iter().map(judge).collect()
}

/// Makes an expectation that `why` has no inquiry for.
fn other(id: ExpectationId, what: String, met: bool, found: String) -> Expectation {
    Expectation { id, what, met, found, subject: Subject::Other }
}

fn harm(id: ExpectationId, what: String, met: bool, found: String) -> Expectation {
    Expectation { id, what, met, found, subject: Subject::Harm }
}

/// Describes the lost records.
fn named(lost: &[LostRecords]) -> String {
    let count: u64 = lost.iter().map(|lost| lost.count).sum();
    if count == 0 {
        return "none lost".to_owned();
    }
    let name = |lost: &LostRecords| {
        let LostRecords { producer, first, count, partition, offset, outside } = lost;
        if *outside {
            let place =
                if *offset < 0 { "never written".to_owned() } else { format!("from offset {offset} on") };
            return format!("{} of external clients ({partition}, {place})", counted(*count, "record"));
        }
        let records = match count {
            1 => format!("record {first}"),
            _ => format!("records {first} to {}", first + count - 1),
        };
        format!("{records} of producer {producer} ({partition} from offset {offset} on)")
    };
    let names: Vec<String> = lost.iter().take(LOST_NAMED).map(name).collect();
    let more = match lost.len().saturating_sub(LOST_NAMED) {
        0 => String::new(),
        more => format!(", and {more} more ranges (see `lost` in record.json)"),
    };
    format!("{} lost: {}{more}", format::count(count), names.join(", "))
}
