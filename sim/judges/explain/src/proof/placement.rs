//! Proposes the placement of replicas and voters as a suspect, where servers failed together.
//!
//! Moving a replica away from any one broken broker would help too, so only whole zones count.

use trial_faults::Fault;
use trial_run_record::{FaultSpan, RunEdit, RunRecord};
use trial_scenarios::{Cluster, Scenario};
use trial_sorted::SortedSet;
use trial_text::format::counted;

use super::suspect::{Change, Standing, Suspect};
use crate::describe::list;

/// The fewest zones, and the fewest voters, of which a majority survives the loss of one.
const ENOUGH: usize = 3;

pub(super) fn suspects(scenario: &Scenario, record: &RunRecord) -> Vec<Suspect> {
    let cluster = &scenario.cluster;
    let faults = &record.timeline.faults;
    let mut suspects = Vec::new();

    for zone in SortedSet::from_iter(cluster.all_racks()) {
        let is_inside = |server: &u32| cluster.rack(*server) == Some(&zone);
        let has_failed =
            |servers: &[u32]| faults.iter().any(|it| are_struck(cluster, servers, faults, it.from_ns));

        let brokers = Vec::from_iter((0..cluster.nodes).filter(is_inside));
        if brokers.len() > 1 && has_failed(&brokers) {
            suspects.extend(crowded_replicas(scenario, &zone).or_else(|| few_zones(cluster, &zone)));
        }
        let voters = Vec::from_iter(cluster.voters().filter(is_inside));
        if voters.len() > 1 && voters.len() * 2 >= cluster.voters().count() && has_failed(&voters) {
            suspects.push(crowded_voters(cluster, &zone, voters.len()));
        }
    }

    // Brokers that freeze or restart together show no common place.
    let can_be_zone =
        |fault: &Fault| matches!(fault, Fault::Kill(_) | Fault::PowerOff(_) | Fault::Partition(_));
    if scenario.faults.iter().any(|it| can_be_zone(&it.get_ref().fault)) {
        suspects.extend(faults.iter().find_map(|fault| unknown_zones(cluster, fault)));
    }
    suspects
}

/// Says that a fault struck the brokers of a whole zone, or of several zones, against which racks do not protect.
pub(super) fn zones_struck(cluster: &Cluster, fault: &FaultSpan) -> Option<String> {
    let (struck, spared): (Vec<u32>, Vec<u32>) =
        (0..cluster.nodes).partition(|it| fault.hosts.contains(&cluster.host_name(*it)));
    let zones = SortedSet::from_iter(struck.iter().filter_map(|broker| cluster.rack(*broker)));

    match Vec::from_iter(zones)[..] {
        _ if spared.is_empty() || fault.hosts.len() < 2 => None,
        [] => None,
        [zone] => spared
            .iter()
            .all(|it| cluster.rack(*it) != Some(zone))
            .then(|| format!("every broker in zone {zone}")),
        ref several => Some(format!("across the zones {}", list(several.iter().map(|it| (*it).clone())))),
    }
}

fn are_struck(cluster: &Cluster, servers: &[u32], faults: &[FaultSpan], at_ns: u64) -> bool {
    let active = || faults.iter().filter(|it| (it.from_ns..=it.to_ns).contains(&at_ns));
    servers.iter().all(|server| active().any(|it| it.hosts.contains(&cluster.host_name(*server))))
}

/// Moves the replicas that `assignments` put into one zone to the zones that have none.
fn crowded_replicas(scenario: &Scenario, zone: &String) -> Option<Suspect> {
    let cluster = &scenario.cluster;
    let brokers = Vec::from_iter((0..cluster.nodes).map(|server| cluster.host_name(server)));
    let zone_of = |host: &String| cluster.racks.get(brokers.iter().position(|it| it == host)?);
    let mut edit = RunEdit::default();
    let mut clause = None;

    for topic in scenario.topics.iter().map(|topic| topic.get_ref()) {
        let mut rows = topic.assignments.clone();
        for (partition, replicas) in rows.iter_mut().enumerate() {
            let inside =
                Vec::from_iter((0..replicas.len()).filter(|it| zone_of(&replicas[*it]) == Some(zone)));
            for place in inside.iter().skip(1) {
                let is_free = |broker: &&String| replicas.iter().all(|it| zone_of(it) != zone_of(broker));
                let Some(free) = brokers.iter().find(is_free) else { break };
                replicas[*place].clone_from(free);
                clause.get_or_insert_with(|| {
                    let share = format!("{} of the {} replicas", inside.len(), replicas.len());
                    format!("the placement put {share} of {}-{partition} into zone {zone}", topic.name)
                });
            }
        }
        if rows != topic.assignments {
            let key = format!("topic.{}.assignments", topic.name);
            let key = if cluster.name.is_some() { field(cluster, &key) } else { key };
            edit = edit.and(&RunEdit::setting(&key, toml::Value::from(rows)));
        }
    }

    let change = Change::with(edit, "the replicas of each partition in different zones".to_owned());
    Some(suspect("assignments", clause?, change.costing("the replicas have to be reassigned")))
}

fn few_zones(cluster: &Cluster, zone: &String) -> Option<Suspect> {
    let count = Some(SortedSet::from_iter(&cluster.racks).len()).filter(|count| *count < ENOUGH)?;
    let zones = enough_zones(cluster, zone);
    let mut turns = zones.iter().filter(|it| *it == zone || !cluster.racks.contains(it)).cycle();
    let racks = cluster.racks.iter().filter_map(|rack| if rack == zone { turns.next() } else { Some(rack) });

    let edit = racks_edit(cluster, "racks", racks.cloned().collect());
    let change = Change::with(edit, format!("brokers in {ENOUGH} zones"))
        .costing("traffic between zones costs money")
        .costing("another zone may still hold too much, so confirm this fix with a campaign");
    let clause =
        format!("the brokers were in only {}, so zone {zone} held too much", counted(count as u64, "zone"));
    Some(suspect("racks", clause, change))
}

fn crowded_voters(cluster: &Cluster, zone: &String, inside: usize) -> Suspect {
    let edit = RunEdit::setting(&field(cluster, "controllers"), ENOUGH)
        .and(&RunEdit::setting(&field(cluster, "combined"), 0))
        .and(&racks_edit(cluster, "controller_racks", enough_zones(cluster, zone)));
    let clause = format!(
        "the placement put {inside} of the {} controllers into zone {zone}",
        cluster.voters().count()
    );
    suspect(
        "controller_racks",
        clause,
        Change::with(edit, format!("one controller in each of {ENOUGH} zones")),
    )
}

/// Tells Kafka that the brokers which one fault struck share a zone, if the others can fill two more.
fn unknown_zones(cluster: &Cluster, fault: &FaultSpan) -> Option<Suspect> {
    let brokers = Vec::from_iter((0..cluster.nodes).map(|server| cluster.host_name(server)));
    let struck = Vec::from_iter(brokers.iter().filter(|it| fault.hosts.contains(it)).cloned());
    if !cluster.racks.is_empty() || struck.len() < 2 || brokers.len() < struck.len() + 2 {
        return None;
    }

    let mut others = ["b", "c"].into_iter().cycle();
    let racks = brokers.iter().filter_map(|it| if struck.contains(it) { Some("a") } else { others.next() });
    let edit = racks_edit(cluster, "racks", racks.map(str::to_owned).collect());

    let struck = list(struck);
    let clause =
        format!("broker.rack was not set, so the placement did not allow for {struck} failing together");
    Some(suspect("broker.rack", clause, Change::with(edit, format!("{struck} in one of {ENOUGH} racks"))))
}

/// Names `zone`, the cluster's other zones, and new ones where those are too few.
fn enough_zones(cluster: &Cluster, zone: &String) -> Vec<String> {
    let others = SortedSet::from_iter(cluster.all_racks()).into_iter().filter(|other| other != zone);
    let new = (1..).map(|number| format!("new-{number}"));
    [zone.clone()].into_iter().chain(others).chain(new).take(ENOUGH).collect()
}

fn racks_edit(cluster: &Cluster, name: &str, racks: Vec<String>) -> RunEdit {
    RunEdit::setting(&field(cluster, name), toml::Value::from(racks))
}

fn field(cluster: &Cluster, name: &str) -> String {
    cluster.name.as_ref().map_or_else(|| format!("cluster.{name}"), |own| format!("cluster.{own}.{name}"))
}

fn suspect(name: &str, clause: String, change: Change) -> Suspect {
    Suspect::setting(name, clause, Standing::Noted, vec![change])
}
