//! Gives each host of a scenario its machine.

use trial_observer::MemberConfig;
use trial_scenarios::{Scenario, Workload, properties};
use trial_sorted::{SortedMap, SortedSet};
use trial_world::{DiskProfile, MachineProfile, Role};

use crate::hosts::HostPlan;

/// Returns the profile of each of `hosts`.
///
/// Racks are zones, numbered in the order of their names. A client runs in the zone of its `client.rack`; the
/// others take turns. The operator and the services cost nothing, unless a fault slows their disks.
pub(crate) fn of(scenario: &Scenario, hosts: &[HostPlan]) -> Vec<MachineProfile> {
    let racks = hosts.iter().filter_map(|host| match &host.config {
        MemberConfig::Broker(broker) => broker.rack.as_deref(),
        MemberConfig::Client(_) | MemberConfig::Service(_) => None,
    });
    let racks: SortedSet<&str> = racks.collect();
    let zone = |rack: Option<&str>, otherwise: usize| {
        racks.iter().position(|known| Some(*known) == rack).unwrap_or(otherwise % racks.len().max(1)) as u32
    };

    let mut clients = 0;
    let profile = |host: &HostPlan| match (&scenario.machine.fleet, &host.config, host.role) {
        (None, MemberConfig::Broker(_), _) => scenario.machine.profile(),
        (Some(fleet), MemberConfig::Broker(broker), _) => {
            fleet.broker(&broker.properties, zone(broker.rack.as_deref(), 0))
        }
        (Some(fleet), _, Role::Workload(index)) => {
            let config = client_config(scenario.workloads[index].get_ref());
            let zone = zone(config.get("client.rack").map(String::as_str), clients);
            clients += 1;
            fleet.client(&config, zone)
        }
        (_, _, Role::Service(index))
            if scenario.services[index]
                .inventory
                .hosts
                .iter()
                .any(|it| it.has_disk && it.name == host.name) =>
        {
            MachineProfile { disk: service_disk(scenario), ..MachineProfile::default() }
        }
        _ => MachineProfile::default(),
    };
    hosts.iter().map(profile).collect()
}

/// Returns the costs that `slow_disk` multiplies on a service's host. They are those of a broker's disk.
fn service_disk(scenario: &Scenario) -> DiskProfile {
    let mut disk = DiskProfile { is_free_when_healthy: true, ..scenario.machine.profile().disk };
    if let Some(fleet) = &scenario.machine.fleet {
        disk.sync_latency = fleet.brokers.disk.latency;
        disk.device_bytes_per_s = fleet.brokers.disk.bytes.per_s;
    }
    disk
}

fn client_config(workload: &Workload) -> SortedMap<String, String> {
    let mut config = workload.producer().map(|role| properties(role.config)).unwrap_or_default();
    config.extend(workload.consumer().into_iter().flat_map(|role| properties(role.config)));
    config
}
