//! Proposes clients, their conduct and single records as suspects.

use trial_run_record::{Chain, GroupFigures, RunEdit, SuspectKind};
use trial_scenarios::plan::workload_host_names;
use trial_scenarios::write::tables;
use trial_scenarios::{Scenario, UNSET, Workload};

use super::harm::Harm;
use super::suspect::{Change, Standing, Suspect};

/// The fields of a workload that describe what its application does, each with a harmless value and its meaning.
const CONDUCT: [(&str, &str, &str); 8] = [
    ("fail_percent", "0", "failed at its records"),
    ("key_skew", "51", "sent most records with a few hot keys"),
    ("poison_percent", "0", "failed at some records every time"),
    ("processing_time", "0s", "took long over each record"),
    ("rebalance_listener", "true", "committed after each poll, without a rebalance listener"),
    ("records.late.percent", "0%", "dated some records back"),
    ("records.timestamp", UNSET, "gave its records timestamps of its own"),
    ("records_per_producer", "1000000000", "kept making new producers"),
];
/// The configs by which two applications can be taken for one.
const IDENTITIES: [&str; 2] = ["transactional.id", "client.id"];

/// A workload's index in its cluster, and its number in the file.
type Numbers = (usize, usize);

pub(super) fn suspects(scenario: &Scenario, chain: &Chain, harm: &Harm<'_>) -> Vec<Suspect> {
    let file = scenario.file();
    let workloads = Vec::from_iter(tables(&file, "workload"));
    let mut suspects = records(scenario, chain);

    for index in 0..scenario.workloads.len() {
        let Some(number) = scenario.workload_number(index) else { continue };
        let Some(entry) = workloads.get(number - 1) else { continue };
        let hosts = hosts(scenario, number);
        let blamed = chain.clients.iter().find(|host| scenario.workload_of_host(host) == Some(number));
        let blame = blamed.and_then(|host| super::blame_of(chain, host));
        let suspect = |clause: String, standing, change| {
            let standing = if blamed.is_some() { Standing::Linked } else { standing };
            let clause = blame.clone().unwrap_or(clause);
            Suspect {
                title: hosts.clone(),
                ..Suspect::new(SuspectKind::Client, number, clause, standing, vec![change])
            }
        };

        let before = suspects.len();
        for (field, harmless, meaning) in CONDUCT {
            let Some(value) = field_of(entry, field).map(super::text_of).filter(|value| value != harmless)
            else {
                continue;
            };
            let edit = RunEdit::setting(&format!("workload.{number}.{field}"), harmless);
            let change = match field {
                "records_per_producer" => Change::with(edit, format!("one producer that {hosts} keeps")),
                _ => Change::set(edit, format!("{field}={harmless} for {hosts}")),
            };
            let change = change.costing("the application has to change");
            suspects.push(suspect(format!("{hosts} {meaning} ({field}={value})"), Standing::Noted, change));
        }
        for (key, id, change) in shared_identities(scenario, (index, number), &hosts) {
            suspects.push(suspect(
                format!("{hosts} had the {key} {id}, like another client"),
                Standing::Noted,
                change,
            ));
        }
        for (clause, change) in fresh_identity(scenario, (index, number), &hosts)
            .into_iter()
            .chain(fresh_group(scenario, (index, number), &hosts))
        {
            suspects.push(suspect(clause, Standing::Noted, change));
        }

        // Conduct says more than mere presence.
        if suspects.len() == before && (blamed.is_some() || is_bystander(scenario, index, harm)) {
            let edit = RunEdit::setting(&format!("workload.{number}.enabled"), false);
            let change = Change::without(edit, hosts.clone()).costing("that work is not done");
            suspects.push(suspect(
                format!("{hosts} (workload {number}) loaded the same cluster"),
                Standing::Present,
                change,
            ));
        }
    }
    suspects
}

/// Looks up a field by its path, whose parts are separated by dots.
fn field_of<'a>(entry: &'a toml::Table, path: &str) -> Option<&'a toml::Value> {
    let mut names = path.split('.');
    let first = entry.get(names.next()?)?;
    names.try_fold(first, |value, name| value.get(name))
}

/// Names the hosts of a workload.
pub(super) fn hosts(scenario: &Scenario, number: usize) -> String {
    let Some(&(cluster, index)) = scenario.locate("workload").get(number - 1) else { return String::new() };
    let clients = |workloads: &[toml::Spanned<Workload>]| {
        workloads.iter().map(|it| it.get_ref().clients() as usize).sum()
    };
    let own = clients(&cluster.workloads[..index])..clients(&cluster.workloads[..=index]);
    trial_text::format::listed(&workload_host_names(cluster)[own], 3)
}

fn records(scenario: &Scenario, chain: &Chain) -> Vec<Suspect> {
    let suspects = chain.records.iter().filter_map(|record| {
        let id = record.id();
        let setting = scenario.skipping(record.producer, record.number)?;
        let title = format!("record {} of {}", record.number, record.host);
        let change =
            Change::without(RunEdit { set: vec![setting.into()], ..RunEdit::default() }, title.clone());

        let clause = super::blame_of(chain, &id).unwrap_or_else(|| format!("{} was sent", record.what));
        let suspect = Suspect::new(SuspectKind::Record, id, clause, Standing::Linked, vec![change]);
        Some(Suspect { title, at_ns: Some(record.sent_ns), ..suspect })
    });
    suspects.collect()
}

/// Lists the ids that a workload has in common with an earlier one, each with the change that gives it its own.
fn shared_identities(
    scenario: &Scenario,
    (index, number): Numbers,
    hosts: &str,
) -> Vec<(&'static str, String, Change)> {
    let id_of = |workload: &Workload, key| match key {
        "transactional.id" => workload.producer()?.transactional_id_prefix(),
        _ => Some(workload.producer()?.config.get(key)?.text()),
    };
    let own = scenario.workloads[index].get_ref();

    let shared = IDENTITIES.into_iter().filter_map(|key| {
        let id = id_of(own, key)?;
        scenario.workloads[..index].iter().find(|other| id_of(other.get_ref(), key).as_ref() == Some(&id))?;
        let edit =
            RunEdit::setting(&format!("workload.{number}.producer.{key}"), format!("{id}-own-{number}"));
        Some((key, id, Change::with(edit, format!("a {key} of its own for {hosts}"))))
    });
    shared.collect()
}

/// Gives a workload that starts late the transactional id of an earlier one on the same topics. Only under that id
/// does a successor abort what its predecessor left open.
fn fresh_identity(scenario: &Scenario, (index, number): Numbers, hosts: &str) -> Option<(String, Change)> {
    let own = scenario.workloads[index].get_ref();
    let id_of = |workload: &Workload| workload.producer()?.transactional_id_prefix();
    let own_id = id_of(own).filter(|_| own.lifetime().start.is_some())?;
    let earlier = scenario.workloads[..index].iter().map(|it| it.get_ref());
    let id = earlier.filter(|it| it.topics() == own.topics()).filter_map(id_of).find(|id| *id != own_id)?;

    let edit = RunEdit::setting(&format!("workload.{number}.producer.transactional.id"), &id);
    let clause =
        format!("{hosts} took a new transactional.id, so it ended no transaction of its predecessor");
    Some((clause, Change::set(edit, format!("transactional.id={id} for {hosts} too"))))
}

/// Gives a consumer that starts late the group of an earlier one on the same topics, whose offsets it then finds.
fn fresh_group(scenario: &Scenario, (index, number): Numbers, hosts: &str) -> Option<(String, Change)> {
    let own = scenario.workloads[index].get_ref();
    let own_group = own.consumer()?.group.filter(|_| own.lifetime().start.is_some())?;
    let earlier = scenario.workloads[..index].iter().map(|it| it.get_ref());
    let stopped = earlier.filter(|it| it.topics() == own.topics() && it.lifetime().stop.is_some());
    let group = stopped.filter_map(|it| it.consumer()?.group).find(|group| *group != own_group)?;

    let edit = RunEdit::setting(&format!("workload.{number}.group"), group);
    let clause = format!("{hosts} came with a new group.id, which had none of the offsets of {group}");
    Some((clause, Change::with(edit, format!("the group {group} for {hosts} too"))))
}

/// Returns true if a workload has no part in what waited. A harm that goes with its only victim has not been
/// explained.
fn is_bystander(scenario: &Scenario, index: usize, harm: &Harm<'_>) -> bool {
    let Some(waiting) = harm.waiting() else { return false };
    let own = scenario.workloads[index].get_ref();
    let group = |it: &Workload| it.consumer().and_then(|role| role.group).map(GroupFigures::name_of);

    // A group waits only for topics that someone writes.
    let members = scenario.enabled_workloads().filter(|it| group(it).as_deref() == Some(waiting));
    let topics = Vec::from_iter(members.flat_map(|it| it.topics()).chain([waiting]));
    let is_involved = own.topics().iter().any(|topic| topics.contains(topic))
        && (own.producer().is_some() || group(own).as_deref() == Some(waiting));
    !is_involved
}
