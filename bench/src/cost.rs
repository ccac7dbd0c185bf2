//! Adds up the CPU time and the stored bytes of a run.
//!
//! The cost of a setting is the CPU time of clients and brokers per MB of records, plus 25 ms for each MB that a
//! replica stores. That is the share of a broker with 8 cores and a disk of 312 MB/s which those bytes take. Long
//! retention and traffic between zones make bytes dearer, so this is no bill.

use trial_reports::{BenchRun, LoadResult, RunCost};
use trial_world::costs::{self, Cost};

use crate::load::Load;

/// Returns the bytes that all replicas stored.
pub(crate) fn stored_bytes(run: &BenchRun, loads: &[Load]) -> u64 {
    run.loads.iter().zip(loads).map(|(result, load)| result.batch_bytes * replicas(load)).sum()
}

/// Returns the cost of a real run. Kafka tells no client its CPU time, so that comes from the model's table.
pub(crate) fn of_real(run: &BenchRun, loads: &[Load]) -> Option<RunCost> {
    Some(RunCost {
        clients_cpu_ns: run.client_cpu_ns?,
        brokers_cpu_ns: run.loads.iter().zip(loads).map(|(result, load)| brokers_cpu_ns(result, load)).sum(),
        stored_bytes: stored_bytes(run, loads),
        broker_cores: 0,
    })
}

/// Assumes that each batch travels alone, as it does unless a producer has many partitions on a broker.
fn brokers_cpu_ns(result: &LoadResult, load: &Load) -> u64 {
    let batches = |stage: Cost| (stage.message + stage.partition + stage.batch) * result.batches;
    let all = |stage: Cost| {
        batches(stage) + stage.record * result.acked_records + stage.kib * result.batch_bytes / 1024
    };
    let empty = |stage: Cost| stage.message * result.batches;

    let produce = all(costs::READ) + all(costs::HANDLE) + empty(costs::WRITE);
    let fetch = empty(costs::READ) + empty(costs::HANDLE) + all(costs::LOOK_UP) + all(costs::WRITE);
    let follow = fetch + empty(costs::ASK) + all(costs::REPLICATE);
    produce + follow * replicas(load).saturating_sub(1) + fetch * load.groups.len() as u64
}

fn replicas(load: &Load) -> u64 {
    load.topics.first().map_or(1, |topic| topic.replication_factor.into())
}
