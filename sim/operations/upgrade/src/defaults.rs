//! Finds the defaults that differ between two versions of Kafka, among those on which a scenario relies.

use trial_client::producer::ProducerConfig;
use trial_metadata::config::{ConfigScope, broker_configs};
use trial_metadata::feature::{
    ELIGIBLE_LEADER_REPLICAS_VERSION_FEATURE, TRANSACTION_VERSION_FEATURE, features,
};
use trial_scenarios::{Scenario, Setting};

/// A default with its value under each version.
pub(super) struct ChangedDefault {
    pub name: &'static str,
    pub from: String,
    pub to: String,
    /// The settings that give the second version the value of the first.
    pub set: Vec<Setting>,
}

/// Compares one scenario as it is read under the first version and under the second.
pub(super) fn changed(before: &Scenario, after: &Scenario) -> Vec<ChangedDefault> {
    let mut all = Vec::from_iter(linger(before, after));
    all.extend(of_brokers(before, after));
    all.extend(of_features(before, after));
    all.retain(|default| default.from != default.to);
    all
}

fn linger(before: &Scenario, after: &Scenario) -> Option<ChangedDefault> {
    let [from, to] =
        [before, after].map(|it| ProducerConfig::default().linger_in(it.behavior().kafka()).as_millis());
    let set = after.workloads.iter().zip(1..).filter_map(|(workload, number)| {
        let relies = !workload.get_ref().producer()?.config.contains_key("linger.ms");
        relies.then(|| setting(&format!("workload.{number}.producer.linger.ms={from}")))
    });
    let set = Vec::from_iter(set);
    (!set.is_empty()).then(|| ChangedDefault {
        name: "linger.ms",
        from: from.to_string(),
        to: to.to_string(),
        set,
    })
}

fn of_brokers(before: &Scenario, after: &Scenario) -> Vec<ChangedDefault> {
    let [old, new] = [before, after].map(|scenario| scenario.behavior().kafka());
    let relied_on = broker_configs().iter().filter(|def| {
        let is_bound = def.name.ends_with(".max.assignment.interval.ms");
        ConfigScope::Broker.exists_in(def.name, new)
            && !after.cluster.config.contains_key(def.name)
            && !is_bound
    });
    let changed = relied_on.filter_map(|def| {
        // Before KIP-1263, nothing kept two assignments apart.
        let is_interval = def.name.ends_with(".assignment.interval.ms");
        let [from, to] = [old, new].map(|kafka| match ConfigScope::Broker.exists_in(def.name, kafka) {
            false if is_interval => "0",
            _ => def.default_in(kafka),
        });
        // A linger of -1 acts like 0, and no run under the older version had a share coordinator.
        let is_alike =
            def.name.ends_with(".append.linger.ms") && [from, to].iter().all(|it| ["0", "-1"].contains(it));
        let set = vec![setting(&format!("cluster.config.{}={from}", def.name))];
        (!is_alike && !def.name.starts_with("share.")).then(|| ChangedDefault {
            name: def.name,
            from: from.to_owned(),
            to: to.to_owned(),
            set,
        })
    });
    changed.collect()
}

/// Lists the features that change what existing clients meet. The others only offer something new.
fn of_features(before: &Scenario, after: &Scenario) -> Vec<ChangedDefault> {
    let names = [ELIGIBLE_LEADER_REPLICAS_VERSION_FEATURE, TRANSACTION_VERSION_FEATURE];
    let changed = names.into_iter().filter(|name| !after.cluster.features.contains_key(*name)).map(|name| {
        let is_varied = |scenario: &Scenario| {
            scenario.variant().transaction_version.filter(|_| name == TRANSACTION_VERSION_FEATURE)
        };
        let [from, to] = [before, after].map(|scenario| {
            let default = features(scenario.behavior()).find(|def| def.name == name).map(|def| def.default);
            is_varied(scenario).or(default).unwrap_or(0)
        });

        let mut set = vec![setting(&format!("cluster.features.{name}={from}"))];
        set.extend(is_varied(after).map(|_| setting("variants.transaction_version=[]")));
        ChangedDefault { name, from: from.to_string(), to: to.to_string(), set }
    });
    changed.collect()
}

fn setting(text: &str) -> Setting {
    text.parse().expect("it has a key and a value")
}
