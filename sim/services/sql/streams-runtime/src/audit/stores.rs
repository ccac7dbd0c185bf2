//! Compares each store's changelog with the fold and the active store, and that with its standbys.

use bytes::Bytes;
use trial_node::Time;
use trial_sorted::SortedSet;
use trial_streams_operators::{Store, Task};

use super::fold::Fold;
use super::{Outcome, Property, shown};
use crate::{Instance, TaskId, TaskRole};

pub(super) fn compare(fold: &Fold<'_>, instances: &[&Instance], outcome: &mut Outcome) {
    let mut instances = instances.to_vec();
    instances.retain(|instance| instance.config.plan.application_id() == outcome.application);
    for task in fold.tasks.keys() {
        compare_task(fold, *task, &instances, outcome);
    }
}

fn compare_task(fold: &Fold<'_>, task: TaskId, instances: &[&Instance], outcome: &mut Outcome) {
    let plan = &fold.account.plan;
    let is_exact = fold.is_exact(task, Time::MAX);
    let touched = if is_exact { Some(SortedSet::new()) } else { touched_keys(fold, task) };

    for (store, changelog) in task.logged_stores(plan) {
        let mut check = |property, one: &Store, other: &Store, between: String| {
            let keys = differing_keys(one, other);
            let count = keys.len();
            outcome.differences.entries += count as u64;
            if let Some(touched) = &touched
                && let Some(key) = keys.into_iter().find(|key| !touched.contains(*key))
            {
                let name = &plan.store(store).name;
                let key = shown(Some(key));
                let what = format!(
                    "store {name} of task {task} differs between {between} in {count} of its keys, such as {key}"
                );
                outcome.violations.push((property, what));
            }
        };
        let copies = |role| {
            let held = instances.iter().filter_map(move |it| Some((&it.config.name, it.tasks.get(&task)?)));
            held.filter(move |(_, local)| local.role() == role)
                .map(|(name, local)| (name, local.task.store(store)))
        };

        let logged = fold.logs.rebuild(plan, (store, changelog), task.partition);
        let folded = fold.tasks[&task].store(store);
        check(Property::Result, &logged, folded, "its changelog and the folded input".to_owned());

        for (owner, active) in copies(TaskRole::Active) {
            check(Property::Changelog, active, &logged, format!("{owner} and its changelog"));
            for (follower, standby) in copies(TaskRole::Standby) {
                check(Property::Standby, standby, active, format!("{owner} and the standby on {follower}"));
            }
        }
    }
}

/// Returns the only keys that at-least-once may have changed. `None` if windows or joins can spread the damage.
fn touched_keys(fold: &Fold<'_>, task: TaskId) -> Option<SortedSet<Bytes>> {
    let plan = &fold.account.plan;
    let part = &plan.sub_topologies()[task.sub_topology];
    let is_table = |(store, _)| plan.store(store).is_plain_table();
    if part.sources.len() > 1
        || fold.tasks.get(&task).is_some_and(Task::has_read_clock)
        || !task.logged_stores(plan).all(is_table)
        || !fold.account.settings.producer.idempotence
    {
        return None;
    }
    let mut keys = SortedSet::new();
    for &(topic, offset) in fold.repeated.get(&task)? {
        let record =
            &fold.logs.range(&plan.topic(topic).name, task.partition, offset..offset + 1).first()?.record;
        // A store may encode the key differently than the input does.
        let mut emitted = Vec::new();
        Task::new(plan, task.sub_topology, 0)
            .process(&record.source(topic, task.partition), &mut emitted)
            .ok()?;
        keys.extend(emitted.into_iter().filter_map(|it| it.key).chain(record.key.clone()));
    }
    Some(keys)
}

fn differing_keys<'a>(one: &'a Store, other: &'a Store) -> SortedSet<&'a [u8]> {
    if one == other {
        return SortedSet::new();
    }
    let [one, other] =
        [one, other].map(|store| SortedSet::from_iter(store.entries().filter(|entry| entry.1.is_some())));
    SortedSet::from_iter(one.symmetric_difference(&other).map(|(key, ..)| *key))
}
