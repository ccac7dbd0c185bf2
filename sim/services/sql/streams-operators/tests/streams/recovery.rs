//! Properties of random plans: a rebuilt task cannot be told from one that never stopped.

use expect_test::expect;
use trial_sorted::SortedSet;
use trial_streams_operators::{Emitted, Plan, StoreId, TopicKind, TopologyDriver};
use xxhash_rust::xxh3::Xxh3;

use crate::random_plan::{Case, Input};

const SEEDS: u64 = 300;

#[test]
fn from_changelogs() {
    check_recovery(|plan, _, written, rebuilt| replay(plan, written, rebuilt));
}

#[test]
fn from_changelogs_that_were_compacted_under_a_standby() {
    check_recovery(|plan, _, written, rebuilt| {
        let (read, unread) = written.split_at(written.len() / 3);
        let mut seen = SortedSet::new();
        let mut compacted: Vec<_> = unread
            .iter()
            .rev()
            .filter(|write| seen.insert((write.topic, write.key.as_deref())))
            .cloned()
            .collect();
        compacted.reverse();
        replay(plan, read, rebuilt);
        replay(plan, &compacted, rebuilt);
    });
}

#[test]
fn from_snapshots() {
    check_recovery(|plan, live, _, rebuilt| {
        for (task, store) in stores(plan) {
            for (key, value, timestamp) in live.tasks()[task].store(store).entries() {
                rebuilt.tasks_mut()[task].restore(store, key, value, timestamp);
            }
        }
    });
}

/// Guards Kafka's semantics where there is no Java. Update the hash only after `scripts/real/streams/differential` passes.
#[test]
fn results_are_those_that_kafka_confirmed() {
    let mut hash = Xxh3::new();
    for case in (1..=SEEDS).map(|seed| Case::draw(seed, 0)) {
        for record in pipe(&case.inputs, &mut TopologyDriver::with_cache(&case.plan, case.cache_bytes)) {
            let topic = case.plan.topic(record.topic);
            hash.update(topic.name.as_bytes());
            if topic.kind == TopicKind::External {
                hash.update(&record.timestamp.to_be_bytes());
                record.key.iter().chain(&record.value).for_each(|bytes| hash.update(bytes));
            }
        }
    }
    expect!["a84973125769abd6"].assert_eq(&format!("{:x}", hash.digest()));
}

/// Stops each plan midway and lets `restore` fill a second driver from the live one or from what it has written.
fn check_recovery(restore: impl Fn(&Plan, &TopologyDriver, &[Emitted], &mut TopologyDriver)) {
    for seed in 1..=SEEDS {
        let Case { plan, steps, cache_bytes, inputs } = Case::draw(seed, 0);
        let (before, after) = inputs.split_at(1 + seed as usize % inputs.len());
        let mut live = TopologyDriver::with_cache(&plan, cache_bytes);
        let mut rebuilt = live.clone();
        let written = pipe(before, &mut live);

        restore(&plan, &live, &written, &mut rebuilt);
        for (task, live) in rebuilt.tasks_mut().iter_mut().zip(live.tasks()) {
            task.resume(&live.progress().to_string().parse().unwrap());
        }

        for inputs in [&[], after] {
            assert_eq!(pipe(inputs, &mut rebuilt), pipe(inputs, &mut live), "seed {seed}: {steps:#?}");
            for (task, store) in stores(&plan) {
                let [rebuilt, live] = [&rebuilt, &live].map(|driver| driver.tasks()[task].store(store));
                assert_eq!((rebuilt, rebuilt.bytes()), (live, live.bytes()), "seed {seed}: {steps:#?}");
            }
        }
    }
}

fn pipe<'a>(inputs: impl IntoIterator<Item = &'a Input>, driver: &mut TopologyDriver) -> Vec<Emitted> {
    inputs.into_iter().flat_map(|input| input.pipe(driver)).collect()
}

fn replay(plan: &Plan, written: &[Emitted], driver: &mut TopologyDriver) {
    for write in written {
        if let TopicKind::Changelog(store) = plan.topic(write.topic).kind {
            let task = &mut driver.tasks_mut()[plan.store(store).sub_topology];
            task.restore(store, write.key.as_deref().unwrap(), write.value.as_deref(), write.timestamp);
        }
    }
}

fn stores(plan: &Plan) -> impl Iterator<Item = (usize, StoreId)> {
    plan.stores().iter().enumerate().map(|(index, spec)| (spec.sub_topology, StoreId(index)))
}
