//! Describes a served run for its live page.

mod cluster;

use std::cmp::Reverse;

use trial_faults::{Fault, Links};
use trial_node::{Span, Time};
use trial_observer::ClusterWatch;
use trial_run_record::live::{Live, LiveFault, LiveGroup, LiveNode, LivePartition, NodeState, StoryKind};
use trial_run_record::{FaultSpan, Lane, RunRecord, Timeline};
use trial_runner::{Active, Run};
use trial_scenarios::Scenario;
use trial_sorted::Sort;
use trial_world::{Engine, HostId, HostState, Role};

use self::cluster::ClusterNow;
use crate::run::{monitor_of, probes, scene};

/// The time between the readings behind lag in seconds and other metrics that compare two moments.
pub const LIVE_SAMPLING: Span = Span::from_secs(5);

pub(crate) fn describe(run: &mut Run) -> Live {
    let produces = |cluster: &Scenario| cluster.enabled_workloads().any(|it| it.producer().is_some());
    let produces = run.scenario.each_cluster().any(produces);
    let mut live = Live {
        record: record_so_far(run),
        lost_records: run.lost_so_far(),
        regions: run.scenario.region_names(),
        faults: run.active.iter().map(live_fault).collect(),
        load_ends_ns: produces.then_some(run.scenario.duration.0),
        ..Live::default()
    };

    for watch in run.watch.clusters.iter_mut() {
        watch.checkers.read_markers();
    }
    for watch in run.watch.clusters.iter() {
        add_cluster(run, &mut live, watch);
    }
    live.story.stable_sort_by_key(|line| Reverse(line.at_ns));
    live.violations.stable_sort();
    live.violations.dedup();
    live
}

fn add_cluster(run: &Run, live: &mut Live, watch: &ClusterWatch) {
    let probes = probes(&scene(run, watch.id));
    let now = ClusterNow::new(watch, &probes);
    let cluster = watch.scenario.cluster.name.clone().filter(|_| run.scenario.has_several_clusters());
    let placed =
        |name: &str| cluster.as_ref().map_or(name.to_owned(), |cluster| format!("{cluster}: {name}"));
    let named = |host: HostId, node: LiveNode| LiveNode {
        name: run.watch.hosts[host].name.clone(),
        cluster: cluster.clone(),
        halted: run.watch.halted.get(&host).map(|(_, why)| why.clone()),
        ..node
    };

    // The cluster counts its servers from 0, and the page those of all clusters in one row.
    let first = live.nodes.len();
    for (index, ((host, _), probe)) in (0..).zip(run.watch.hosts.servers(watch.id).zip(&probes)) {
        let rack = watch.scenario.cluster.rack(index).cloned();
        live.nodes.push(named(host, LiveNode { rack, ..now.node(probe) }));
    }
    for (host, _) in run.watch.hosts.of(watch.id).filter(|(_, row)| matches!(row.role, Role::Service(_))) {
        live.services
            .push(named(host, LiveNode { state: state_of_service(run, host), ..LiveNode::default() }));
    }

    for mut partition in now.partitions() {
        let nodes = partition.leader.iter_mut().chain(&mut partition.replicas).chain(&mut partition.isr);
        nodes.for_each(|node| *node += first);
        live.partitions.push(LivePartition { name: placed(&partition.name), ..partition });
    }
    for group in monitor_of(watch).into_iter().flat_map(|monitor| now.groups(monitor, run.now())) {
        live.groups.push(LiveGroup {
            name: placed(&group.name),
            coordinator: first + group.coordinator,
            ..group
        });
    }
    live.lacks_groups |= now.lacks_groups();

    // The first cluster's story tells the faults for all.
    let faults = if first == 0 { &run.spans[..] } else { &[] };
    for mut line in watch.story.iter().flat_map(|story| story.tell(run.now(), faults)) {
        if line.kind == StoryKind::Reaction {
            line.text = placed(&line.text);
        }
        live.story.push(line);
    }
    live.violations.extend(watch.checkers.violations().iter().map(|it| it.property.harm().to_owned()));
}

fn state_of_service(run: &Run, host: HostId) -> NodeState {
    let isolates = |active: &Active| match &active.fault {
        Fault::Partition(Links::Around(on)) => on.names().iter().any(|name| name == run.world.name(host)),
        _ => false,
    };
    match run.world.state(host) {
        HostState::Running if run.active.iter().any(isolates) => NodeState::CutOff,
        HostState::Running => NodeState::Running,
        HostState::Paused => NodeState::Paused,
        HostState::Down => NodeState::Down,
        HostState::Off => NodeState::Off,
    }
}

/// Returns a record with what the charts need.
fn record_so_far(run: &mut Run) -> RunRecord {
    let now = run.now();
    let mut record = RunRecord {
        scenario: run.scenario.name.clone(),
        about: run.scenario.about.clone(),
        simulated_ns: now.0,
        ..RunRecord::default()
    };

    for watch in run.watch.clusters.iter_mut() {
        // The current second stays open, so that the final report does not depend on who watched.
        record.series.add(&watch.load.series(Time(now.0 - now.0 % Span::from_secs(1).0)));
        let Timeline { lanes, events, .. } = watch.timeline.clone().finish(now, Vec::new());
        let own = |lane: &Lane| run.watch.hosts.of(watch.id).any(|(_, row)| row.name == lane.host);
        record.timeline.lanes.extend(lanes.into_iter().filter(own));
        record.timeline.events.extend(events);
    }
    run.traffic.add_to(&mut record.series);

    let faults = run.spans.iter().map(|span| FaultSpan { to_ns: span.to_ns.min(now.0), ..span.clone() });
    record.timeline.faults = faults.collect();
    record
}

fn live_fault(active: &Active) -> LiveFault {
    let sides = match &active.fault {
        Fault::Partition(Links::Between(sides)) => sides.iter().map(|side| side.names().to_vec()).collect(),
        _ => Vec::new(),
    };
    LiveFault {
        id: active.moment.entry,
        what: active.fault.in_words(),
        hosts: active.fault.hosts().names().to_vec(),
        sides,
        since_ns: active.moment.at.0,
    }
}
