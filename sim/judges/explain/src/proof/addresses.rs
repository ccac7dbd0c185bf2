//! Proposes the settings that let a problem with an address do harm.

use trial_faults::{AddressFault, Fault};
use trial_node::Span;
use trial_run_record::{ReasonKind, RunEdit, RunRecord, SettingEdit};
use trial_scenarios::plan::broker_names;
use trial_scenarios::{Scenario, Workload};
use trial_sorted::SortedSet;
use trial_text::quantity::format_span;
use trial_world::Resolver;

use super::suspect::{Change, Standing, Suspect};

const MAX_IDLE: &str = "connections.max.idle.ms";

/// The workloads that met one kind of problem, with their numbers. `None` stands for any other host.
type Victims<'a> = [Option<(usize, &'a Workload)>];

pub(super) fn suspects(scenario: &Scenario, record: &RunRecord) -> Vec<Suspect> {
    let workloads = scenario.locate("workload");
    let victims = |kind| {
        let problems = record.address_problems.iter().filter(|it| it.kind == kind);
        let numbers = SortedSet::from_iter(problems.map(|it| scenario.workload_of_host(&it.host)));
        Vec::from_iter(numbers.into_iter().map(|number| {
            let (cluster, index) = workloads.get(number? - 1)?;
            Some((number?, cluster.workloads[*index].get_ref()))
        }))
    };

    let mut suspects = Vec::from_iter(dns_ttl(scenario, &victims(ReasonKind::StaleAddress)));
    suspects.extend(short_bootstrap(scenario, &victims(ReasonKind::NoBootstrap)));
    suspects.extend(idle_time(scenario, &victims(ReasonKind::IdleTimeout)).into_iter().flatten());
    suspects
}

/// Blames the longest TTL among the hosts that dialled an old address.
fn dns_ttl(scenario: &Scenario, victims: &Victims<'_>) -> Option<Suspect> {
    let keys = SortedSet::from_iter(victims.iter().map(|victim| {
        let own = victim.and_then(|(number, it)| Some((format!("workload.{number}.dns_ttl"), it.dns_ttl()?)));
        own.unwrap_or((
            "network.dns_ttl".to_owned(),
            scenario.network.dns_ttl.unwrap_or(Resolver::TTL_DEFAULT),
        ))
    }));
    let longest = keys.iter().map(|(_, ttl)| *ttl).max()?;

    let shorter =
        [Resolver::TTL_DEFAULT, Span::from_secs(5), Span::ZERO].into_iter().filter(|ttl| *ttl < longest);
    let changes = shorter.map(|other| {
        let value = format_span(other);
        let set = keys
            .iter()
            .filter(|(_, ttl)| *ttl > other)
            .map(|(key, _)| SettingEdit::new(key, &value))
            .collect();
        Change::set(RunEdit { set, ..RunEdit::default() }, format!("dns_ttl={value}"))
            .costing("DNS gets more lookups")
    });

    let name = format!(
        "dns_ttl={}",
        if longest.0 == u64::MAX { "forever".to_owned() } else { format_span(longest) }
    );
    let clause = format!("{name} (networkaddress.cache.ttl in a JVM) kept an old address in the DNS cache");
    Some(Suspect::setting(name, clause, Standing::Linked, changes.collect()))
}

fn short_bootstrap(scenario: &Scenario, victims: &Victims<'_>) -> Option<Suspect> {
    let (number, first) = victims.iter().flatten().next()?;
    let all = toml::Value::from(broker_names(scenario));
    let set = victims
        .iter()
        .flatten()
        .map(|(number, _)| SettingEdit::new(format!("workload.{number}.bootstrap"), &all))
        .collect();
    let change =
        Change::with(RunEdit { set, ..RunEdit::default() }, "every broker in the bootstrap list".to_owned());

    let name = format!("bootstrap={}", first.bootstrap()?.join(","));
    let clause = format!("{name} left {} no other broker to ask", super::clients::hosts(scenario, *number));
    Some(Suspect::setting(name, clause, Standing::Linked, vec![change]))
}

/// Blames clients that keep idle connections longer than the balancer does. More traffic is only a remedy.
fn idle_time(scenario: &Scenario, victims: &Victims<'_>) -> Option<[Suspect; 2]> {
    let timeouts = scenario.faults.iter().filter_map(|entry| match &entry.get_ref().fault {
        Fault::Address(AddressFault::IdleTimeout(timeout)) => Some(timeout.after),
        _ => None,
    });
    let timeout = timeouts.min().filter(|_| !victims.is_empty())?;
    let below = (timeout.as_millis() * 3 / 4).max(1);

    let configs = victims
        .iter()
        .flatten()
        .flat_map(|(_, it)| [it.producer().map(|it| it.config), it.consumer().map(|it| it.config)]);
    let default = trial_client::network::NetworkConfig::default().connections_max_idle.as_millis();
    let values = configs
        .flatten()
        .map(|config| config.get(MAX_IDLE).and_then(|it| it.text().parse().ok()).unwrap_or(default));
    // A service has its value in a table of its own.
    let name = values.max().map_or(MAX_IDLE.to_owned(), |value| format!("{MAX_IDLE}={value}"));

    let clause = format!("{name} was not below the load balancer's idle timeout of {}", timeout.in_words());
    let close = Change::setting(MAX_IDLE, below).costing("clients connect more often");
    let refresh = Change::setting("metadata.max.age.ms", below)
        .costing("each refresh keeps only one connection in use");
    let rarely = "metadata was refreshed too rarely to keep a connection in use".to_owned();
    Some([
        Suspect::setting(name, clause, Standing::Linked, vec![close]),
        Suspect::setting("metadata.max.age.ms", rarely, Standing::Remedy, vec![refresh]),
    ])
}
