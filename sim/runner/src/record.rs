//! Builds the record of a finished run and evaluates the scenario's expectations.

use trial_faults::FaultPlan;
use trial_memory::OutOfMemory;
use trial_node::view::BrokerView;
use trial_node::{DiskError, NodeId, Offset, Time, TopicIdPartition};
use trial_reports::{
    Compression, Expectation, LostRecords, PipelineRecord, RunRecord, SCHEMA, Subject, Verdict,
    ViolationFacts, ViolationRecord,
};
use trial_scenarios::ExpectedPipeline;
use trial_world::{Engine, HostId};

use crate::member::Member;
use crate::run::{Run, RunError};
use crate::{bounds, causes};

/// The number of lost ranges listed in an expectation. The run record has them all.
const LOST_NAMED: usize = 20;

impl<E: Engine<Member>> Run<E> {
    /// Judges the run and returns its record.
    pub fn record(mut self) -> Result<RunRecord, RunError> {
        let now = self.world.now();
        let compression = self.compression().map_err(|error| RunError::Disk { seed: self.seed, error })?;

        let expected = &self.scenario.expect.violations;
        let violations: Vec<ViolationRecord> = self
            .watch
            .violations()
            .map(|(violation, trace)| ViolationRecord {
                property: violation.property.name().to_owned(),
                at_ns: violation.at.0,
                evidence: violation.evidence.clone(),
                trace: trace.clone(),
                expected: expected.iter().any(|e| e == violation.property.name())
                    || violation.cause.is_some_and(|kind| causes::is_allowed(&self.scenario, kind)),
                cause: violation.cause.map(|kind| kind.name().to_owned()),
                facts: ViolationFacts::new(violation.property, violation.pending.clone()),
            })
            .collect();

        let remarks = self.remarks(&violations);
        let causes = causes::records(&self.scenario, &self.watch.checkers);
        let mut expectations = self.expectations(&violations);
        expectations.extend(causes::expectations(&self.scenario, &causes));

        for span in &mut self.spans {
            span.to_ns = span.to_ns.min(now.0);
        }
        let plan: FaultPlan = self.injected.clone().into();
        let checkers = self.scenario.expect.checkers.properties().iter().map(ToString::to_string).collect();
        let queries = self.query_records();
        let counters = self.world.counters();
        let trace_hash =
            if self.guest.is_some() { String::new() } else { format!("{:032x}", self.world.hash()) };
        let checkpoints = self.world.checkpoints().iter();

        let mut record = RunRecord {
            schema: SCHEMA.to_owned(),
            engine: E::NAME.to_owned(),
            profile: self.scenario.machine.label().to_owned(),
            seed: self.seed,
            variant: self.scenario.variant().to_string(),
            commit: "unknown".to_owned(),
            verdict: Verdict::Fail,
            trace_hash,
            simulated_ns: now.0,
            wall_ns: 0,
            events: counters.events,
            rpcs: counters.rpcs,
            sent_records: self.watch.metrics.sent,
            acked_records: self.watch.metrics.acked,
            failed_records: self.watch.metrics.failed.values().sum(),
            failures: self.watch.metrics.failed.iter().map(|(error, n)| ((*error).to_owned(), *n)).collect(),
            scheduled_records: trial_scenarios::plan::scheduled_records(&self.scenario),
            lost_records: self.watch.checkers.lost_records(),
            lost: self.lost(),
            transactions: self.watch.metrics.transactions,
            pipelines: self.pipelines(),
            queries,
            outside: self.outside.map(|_| self.traffic.record()),
            guest: self.guest.take(),
            read_records: self.watch.metrics.read,
            violations,
            causes,
            notes: causes::notes(&self.watch.checkers),
            remarks,
            mended: causes::mended(&self.scenario),
            expectations,
            checkers,
            latency_ns: self.watch.metrics.latencies(),
            compression,
            series: self.watch.metrics.series(now),
            checkpoints: checkpoints.map(|c| (c.event, c.at.0, format!("{:032x}", c.hash))).collect(),
            timeline: self.watch.timeline.finish(now, self.spans),
            fault_plan: plan.to_toml(),
            drawn_scenario: self.scenario.nemesis.is_some().then(|| self.scenario.with_plan(&plan)),
            why: None,
            frames: Vec::new(),
            scenario: self.scenario.name,
            about: self.scenario.about,
            ..RunRecord::default()
        };

        self.watch.figures.finish(&mut record, &self.injected, &self.watch.metrics, &self.watch.checkers);
        record.expectations.extend(bounds::judge(&self.scenario.expect, &record));
        if let Some(reason) = self.stopped {
            cut_short(&mut record, reason);
        }
        if record.violations.iter().all(|v| v.expected) && record.expectations.iter().all(|e| e.met) {
            record.verdict = Verdict::Pass;
        }
        Ok(record)
    }

    /// Returns the acknowledged records that are missing from the log.
    fn lost(&self) -> Vec<LostRecords> {
        let lost = self.watch.checkers.lost().into_iter().map(|lost| LostRecords {
            producer: lost.first.producer,
            first: lost.first.sequence,
            count: lost.count,
            partition: lost.tp.to_string(),
            offset: lost.offset.0,
        });
        lost.collect()
    }

    /// Returns each pipeline's record counts.
    fn pipelines(&self) -> Vec<PipelineRecord> {
        let pipelines = self.scenario.pipelines();
        pipelines
            .zip(self.watch.checkers.pipelines())
            .map(|(pipeline, counts)| PipelineRecord {
                group: pipeline.group.to_owned(),
                semantics: pipeline.semantics.name().to_owned(),
                from: pipeline.from.to_owned(),
                to: pipeline.to.to_owned(),
                inputs: counts.inputs,
                committed: counts.committed,
                outputs: counts.outputs,
                lost: counts.lost,
                duplicated: counts.duplicated,
                early: counts.early,
            })
            .collect()
    }

    fn expectations(&self, violations: &[ViolationRecord]) -> Vec<Expectation> {
        let expect = &self.scenario.expect;
        // A run must do some work to prove anything, unless it has already shown a known cause.
        let needs_work = violations.iter().all(|violation| violation.cause.is_none());
        let mut list = Vec::new();

        for property in expect.violations.iter().filter(|_| self.demands_violations) {
            let count = self.watch.checkers.counts().get(property.as_str()).copied().unwrap_or(0);
            let met = violations.iter().any(|v| &v.property == property);
            list.push(Expectation {
                what: format!("{property} is violated"),
                met,
                found: format!("{count} times"),
                subject: Subject::Other,
            });
        }
        if self.scenario.nemesis.is_some() && self.plan.entries.len() == self.planned {
            list.push(Expectation {
                what: "the nemesis injects a fault".to_owned(),
                met: false,
                found: "none of the kinds that this seed picked fits the cluster, engine and duration"
                    .to_owned(),
                subject: Subject::Other,
            });
        }
        for kind in &expect.reached {
            let met = self.watch.reached.contains(kind.as_str());
            let found = if met { "reached" } else { "never happened after load began" };
            list.push(Expectation {
                what: format!("reaches {kind}"),
                met,
                found: found.to_owned(),
                subject: Subject::Other,
            });
        }

        for found in &self.pipelines() {
            let expected = expect.pipelines.iter().find(|expected| expected.group == found.group);
            let min = |field: fn(&ExpectedPipeline) -> Option<u64>| expected.and_then(field);
            let group = &found.group;
            // A pipeline that writes nothing would pass trivially. Expired input is reported instead.
            let must_write = needs_work && !self.watch.checkers.missed_expired(group);
            for (min, what, count) in [
                (min(|p| p.outputs_min).or(must_write.then_some(1)), "writes at least", found.outputs),
                (min(|p| p.lost_min), "loses at least", found.lost),
                (min(|p| p.duplicated_min), "duplicates at least", found.duplicated),
            ] {
                let Some(min) = min else { continue };
                list.push(Expectation {
                    what: format!("{group} {what} {min}"),
                    met: count >= min,
                    found: format!("{count} records"),
                    subject: Subject::Other,
                });
            }
        }
        if needs_work && self.scenario.workloads.iter().any(|workload| workload.get_ref().transacts()) {
            let committed = self.watch.metrics.transactions.committed;
            list.push(Expectation {
                what: "commits at least 1 transaction".to_owned(),
                met: committed > 0,
                found: format!("{committed} transactions"),
                subject: Subject::Other,
            });
        }
        list.extend(self.query_expectations(violations.is_empty()));

        // A run in which nothing was acknowledged proves nothing.
        let acked = self.watch.metrics.acked;
        let produces = self.scenario.workloads.iter().any(|w| w.get_ref().producer().is_some());
        let acked_min =
            expect.acked_min.unwrap_or(u64::from(produces && needs_work && expect.failed_min.is_empty()));
        if acked_min > 0 {
            list.push(Expectation {
                what: format!(
                    "acknowledges at least {acked_min} {}",
                    if acked_min == 1 { "record" } else { "records" }
                ),
                met: acked >= acked_min,
                found: format!("{acked} records"),
                subject: Subject::Acked,
            });
        }
        for (error, min) in &expect.failed_min {
            let failed = self.watch.metrics.failed.get(error.as_str()).copied().unwrap_or(0);
            list.push(Expectation {
                what: format!("at least {min} records fail with {error}"),
                met: failed >= *min,
                found: format!("{failed} records"),
                subject: Subject::Other,
            });
        }

        if let Some(max) = expect.lost_max {
            let lost = self.lost();
            list.push(Expectation {
                what: format!("loses at most {max} acknowledged records"),
                met: self.watch.checkers.lost_records() <= max,
                found: named(&lost),
                subject: Subject::Lost,
            });
        }

        // Skip this on engines where latency reflects the tick length or machine load rather than the
        // scenario.
        if let Some(limit) = expect.p99_ms_max.filter(|_| E::MODELS_COSTS || self.guest.is_some()) {
            let p99 = self.watch.metrics.latencies().produce.p99;
            list.push(Expectation {
                what: format!("produce p99 is at most {} ms", limit.0 as f64 / 1e6),
                met: p99 <= limit.0,
                found: format!("{}.{:03} ms", p99 / 1_000_000, p99 / 1_000 % 1_000),
                subject: Subject::ProduceLatency,
            });
        }
        list
    }

    /// Compares the acknowledged records with the committed batches in one replica of the workloads' topics.
    fn compression(&mut self) -> Result<Compression, DiskError> {
        if self.guest.is_some() || self.stopped.is_some() {
            // A real cluster's logs are not accessible, and a stopped run's batches are still on their way.
            return Ok(Compression::default());
        }
        let mut partitions: Vec<(TopicIdPartition, NodeId)> = Vec::new();
        let brokers = (0..self.scenario.cluster.nodes).map(HostId);
        let newest = brokers
            .filter_map(|host| match self.world.node(host) {
                Some(Member::Broker(broker)) => Some(broker),
                _ => None,
            })
            .max_by_key(|b| b.metadata().offset);
        if let Some(broker) = newest {
            // Internal topics hold no workload records.
            broker.partitions(&mut |p| {
                if !trial_coordinator::is_internal(p.topic.as_str()) {
                    partitions.push((p.id, p.leader));
                }
            });
        }
        let (mut batch_bytes, mut whole_logs) = (0, 0);
        for &(tp, leader) in &partitions {
            let Some(index) = u32::try_from(leader.0).ok().and_then(|id| id.checked_sub(1)) else { continue };
            let (Some(Member::Broker(broker)), disk) = self.world.node_and_disk(HostId(index)) else {
                continue;
            };
            let Some(replica) = broker.replica(tp) else { continue };
            whole_logs += usize::from(replica.log_start_offset == Offset::ZERO && !replica.compacted);
            let end = replica.high_watermark;
            broker.batches(disk, tp, Offset::ZERO, &mut |batch| {
                if batch.base_offset < end && !batch.control {
                    batch_bytes += u64::from(batch.size);
                }
            })?;
        }
        let partial = whole_logs < partitions.len()
            || self.watch.reached.contains("topic-deleted")
            || self.watch.queries.is_some();
        Ok(Compression { record_bytes: self.watch.metrics.acked_bytes, batch_bytes, partial })
    }
}

/// Marks the record of a run that reached the memory budget, and removes what only a whole run can tell.
fn cut_short(record: &mut RunRecord, reason: OutOfMemory) {
    let found = format!("at {}, {reason}", Time(record.simulated_ns));
    record.expectations = vec![Expectation {
        what: "the run fits in memory".to_owned(),
        met: false,
        found,
        subject: Subject::Other,
    }];
    record.remarks = vec![
        "Trial stopped this run, which is no fault of the cluster; the checks at the end were not made"
            .to_owned(),
    ];
    record.stopped = Some(reason.to_string());
    record.pipelines.clear();
    record.queries.clear();
}

/// Describes the lost records.
fn named(lost: &[LostRecords]) -> String {
    let count: u64 = lost.iter().map(|lost| lost.count).sum();
    if count == 0 {
        return "none lost".to_owned();
    }
    let name = |lost: &LostRecords| {
        let LostRecords { producer, first, count, partition, offset } = lost;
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
    format!("{count} lost: {}{more}", names.join(", "))
}

#[cfg(test)]
mod tests {
    use trial_reports::{RunRecord, Verdict};

    use crate::{Run, RunOptions};
    use trial_scenarios::Scenario;

    const CLUSTER: &str = r#"
name = "idle"
about = "Nothing comes of it."
duration = "7s"
[cluster]
nodes = 1
config = { "offsets.topic.replication.factor" = 1, "transaction.state.log.replication.factor" = 1, "transaction.state.log.min.isr" = 1 }
[[topic]]
name = "orders"
partitions = 2
replication_factor = 1
[[topic]]
name = "invoices"
partitions = 2
replication_factor = 1
"#;

    fn run(workload: &str) -> RunRecord {
        let scenario =
            Scenario::from_toml("idle.toml", &format!("{CLUSTER}{workload}")).expect("valid input");
        let run = Run::new(scenario, RunOptions::default()).expect("there is no corpus to fail");
        run.finish(&mut |_| {}).expect("the run completes").record
    }

    /// The producer and the leader are cut off from the other brokers, which elect a new leader.
    const LOSING: &str = r#"
name = "losing"
about = "Nobody but a leader without followers has the last records."
duration = "20s"
cluster = { nodes = 3, config = { "min.insync.replicas" = 1 } }
topic = [{ name = "orders", partitions = 1, replication_factor = 3, assignments = [["broker-1", "broker-2", "broker-3"]] }]
[[workload]]
kind = "produce"
topic = "orders"
rate = "20/s"
config = { acks = "1" }
[[fault]]
at = "8s"
partition = { between = [["broker-1", "produce-0"], ["broker-2", "broker-3"]] }
for = "11s"
[expect]
checkers = ["lost-write"]
lost_max = 0
"#;

    #[test]
    fn lost_max_applies_regardless_of_acks() {
        let scenario = Scenario::from_toml("losing.toml", LOSING).expect("valid input");
        let run = Run::new(scenario, RunOptions::default()).expect("there is no corpus to fail");
        let record = run.finish(&mut |_| {}).expect("the run completes").record;
        assert_eq!((record.verdict, &record.violations[..]), (Verdict::Fail, &[][..]));
        let unmet: Vec<_> = record.expectations.iter().filter(|e| !e.met).collect();
        assert_eq!(unmet.len(), 1, "{unmet:?}");
        assert_eq!(unmet[0].what, "loses at most 0 acknowledged records");
        let lost = &record.lost[0];
        let (count, last) = (record.lost_records, lost.first + lost.count - 1);
        let named =
            format!("{count} lost: records {} to {last} of producer 0 (orders-0 from offset", lost.first);
        assert!(count > 50 && unmet[0].found.starts_with(&named), "{}", unmet[0].found);
    }

    #[test]
    fn a_run_that_proves_nothing_fails() {
        let unmet = |record: &RunRecord| {
            assert_eq!((&record.verdict, &record.violations[..]), (&Verdict::Fail, &[][..]));
            let unmet = record.expectations.iter().filter(|e| !e.met);
            unmet.map(|e| format!("{}: {}", e.what, e.found)).collect::<Vec<_>>()
        };
        let pipeline =
            "[[workload]]\nkind = \"pipeline\"\nfrom = \"orders\"\nto = \"invoices\"\ngroup = \"g\"";
        let wrote_nothing = ["g writes at least 1: 0 records", "acknowledges at least 1 record: 0 records"];
        assert_eq!(unmet(&run(pipeline)), wrote_nothing);
        let bank = "[[workload]]\nkind = \"bank\"\ntopic = \"orders\"\nrate = \"20/s\"\nabort_percent = 100";
        assert_eq!(unmet(&run(bank)), ["commits at least 1 transaction: 0 transactions"]);
    }
}
