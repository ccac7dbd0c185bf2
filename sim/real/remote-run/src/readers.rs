//! Checks whether consumers have caught up, using only their own view of the end offsets.

use trial_scenarios::plan::ClientNumbers;
use trial_sorted::{SortedMap, SortedSet};
use trial_workloads::ConsumerView;
use trial_world::{Engine, Role};

use trial_runner::Member;

use crate::guest_run::ClientRun;

/// Lists the partitions that each group, or each workload without a group, has not read to the end.
pub(crate) fn behind(run: &ClientRun) -> Vec<String> {
    let mut consumers: SortedMap<u32, ConsumerView> = SortedMap::new();
    for (host, _) in run.watch.hosts.all() {
        if let Some(Member::Client(client)) = run.world.node(host) {
            consumers.extend(client.view().consumers.into_iter().map(|consumer| (consumer.number, consumer)));
        }
    }

    let mut missing: SortedMap<(String, &str), SortedSet<i32>> = SortedMap::new();
    let mut read: SortedMap<(String, &str), SortedSet<i32>> = SortedMap::new();

    let workloads = run.scenario.workloads.iter().map(|workload| workload.get_ref());
    for (index, (workload, numbers)) in workloads.zip(ClientNumbers::of(&run.scenario).0).enumerate() {
        let hosts =
            Vec::from_iter(run.watch.hosts.all().filter(|(_, row)| row.role == Role::Workload(index)));
        let Some(consumer) = workload.consumer().filter(|_| workload.is_enabled()) else { continue };

        let struck = hosts.iter().filter(|(host, _)| run.is_struck(*host)).count();
        // Group members take over a failed member's partitions; manually assigned consumers do not.
        let excused = if consumer.group.is_some() { struck == hosts.len() } else { struck > 0 };
        if excused {
            continue;
        }

        let topic = workload.pipeline().map_or_else(|| workload.topics()[0], |pipeline| pipeline.from);
        let who = match consumer.group {
            Some(group) => format!("group {group}"),
            None => hosts[0].1.name.clone(),
        };
        let partitions = run.scenario.topics.iter().map(|topic| topic.get_ref()).find(|t| t.name == topic);
        let all = 0..partitions.map_or(0, |topic| topic.partitions as i32);
        missing.entry((who.clone(), topic)).or_default().extend(all);

        let of_workload = consumers.range(numbers.consumer..numbers.consumer + workload.clients());
        let at_the_end = of_workload
            .flat_map(|(_, consumer)| &consumer.partitions)
            .filter(|p| p.position.is_some() && p.end_offset.is_some() && p.position >= p.end_offset);
        read.entry((who, topic)).or_default().extend(at_the_end.map(|p| p.tp.partition));
    }

    for (key, partitions) in read {
        let missing = missing.get_mut(&key).expect("both have the same keys");
        *missing = missing.difference(&partitions).copied().collect();
    }
    let lines = missing.into_iter().flat_map(|((who, topic), partitions)| {
        partitions
            .into_iter()
            .map(move |partition| format!("{who} has not read {topic}-{partition} to its end"))
    });
    lines.collect()
}
