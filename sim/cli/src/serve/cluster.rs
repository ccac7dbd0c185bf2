//! Describes the served cluster by flags, so that a Kafka for tests needs no file.

use anyhow::{Context, Result, ensure};
use clap::Args;
use toml::{Table, Value};
use trial_commands::out::complain;
use trial_scenarios::{Scenario, Setting, quick_configs};
use trial_text::format::counted;

/// The replicas of a topic, if the cluster has that many brokers and no default of its own.
const REPLICAS: u32 = 3;

/// The flags that change the cluster.
#[derive(Debug, Args)]
pub struct ClusterArgs {
    /// The number of brokers. Without a scenario, topics get up to three replicas. [default: 3, or the scenario's]
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u32).range(1..))]
    brokers: Option<u32>,
    /// Create a topic, as in orders:6. Without a number, it gets the brokers' num.partitions. Can be repeated.
    #[arg(long = "topic", value_name = "NAME[:PARTITIONS]", value_delimiter = ',', value_parser = topic)]
    topics: Vec<NewTopic>,
    /// Change a Kafka config (num.partitions=6) or a field of the scenario (network.latency=5ms). Can be repeated.
    #[arg(long, value_name = "KEY=VALUE")]
    set: Vec<String>,
}

#[derive(Clone, Debug)]
struct NewTopic {
    name: String,
    partitions: Option<u32>,
}

impl ClusterArgs {
    /// Refuses what would contradict the ports of a Compose file.
    pub(super) fn check_beside_compose(&self) -> Result<()> {
        ensure!(
            self.brokers.is_none(),
            "--brokers: a Compose file has one service for each broker; change that file"
        );
        Ok(())
    }

    /// Applies the flags. A cluster that `is_bare` comes from no file, so its replicas follow its size.
    pub(super) fn apply(
        &self,
        mut scenario: Scenario,
        is_bare: bool,
        read: &dyn Fn(&str) -> Result<Scenario>,
    ) -> Result<Scenario> {
        if let Some(brokers) = self.brokers {
            let mut settings = vec![format!("cluster.nodes={brokers}")];
            if is_bare {
                settings.push(format!(
                    "about={} for external clients, and no faults.",
                    counted(brokers.into(), "broker")
                ));
            }
            if is_bare && brokers < REPLICAS {
                settings.extend(replicas_within(brokers));
            }
            scenario = scenario.with_settings(&parsed(&settings)?).context("--brokers")?;
        }

        // A topic takes the cluster's defaults after `--set`, and `--set` may name the topic.
        let settings = parsed(&self.set).context("--set")?;
        if !self.topics.is_empty() {
            let mut defaults = scenario.clone();
            for setting in &settings {
                defaults = defaults.with_settings(std::slice::from_ref(setting)).unwrap_or(defaults);
            }
            scenario = read(&self.with_topics(&scenario, &defaults)?).context("--topic")?;
        }
        if settings.is_empty() {
            return Ok(scenario);
        }
        scenario.notes_on(&settings).iter().for_each(|note| complain!("note: --set: {note}"));
        Ok(scenario.with_settings(&settings)?)
    }

    /// Returns the scenario's text with the new topics.
    fn with_topics(&self, scenario: &Scenario, defaults: &Scenario) -> Result<String> {
        let default =
            |name: &str| defaults.cluster.config.get(name).and_then(|value| value.text().parse().ok());
        let replicas = default("default.replication.factor").unwrap_or(defaults.cluster.nodes.min(REPLICAS));

        let mut file = scenario.file();
        let list = file.entry("topic").or_insert(Value::Array(Vec::new()));
        let list = list.as_array_mut().context("--topic: the scenario's topics are not a list")?;
        for NewTopic { name, partitions } in &self.topics {
            let partitions = partitions.or_else(|| default("num.partitions")).unwrap_or(1);
            list.push(Value::Table(Table::from_iter([
                ("name".to_owned(), Value::from(name.as_str())),
                ("partitions".to_owned(), Value::from(partitions)),
                ("replication_factor".to_owned(), Value::from(replicas)),
            ])));
        }
        Ok(file.to_string())
    }
}

/// Writes the defaults of a served cluster into the scenario, so that a recording has them. One that lacks them began cold.
pub(super) fn with_defaults(scenario: Scenario, is_for_tests: bool) -> Result<Scenario> {
    let mut settings = Vec::new();
    if is_for_tests {
        let mut configs = quick_configs(scenario.cluster.nodes, scenario.behavior().kafka());
        configs.retain(|(name, _)| !scenario.cluster.config.contains_key(*name));
        settings = as_settings(&configs);
    }

    for cluster in scenario.each_cluster().map(|it| &it.cluster).filter(|it| it.warm.is_none()) {
        let name = cluster.name.as_ref().map(|name| format!(".{name}")).unwrap_or_default();
        settings.push(format!("cluster{name}.warm=true"));
    }
    if settings.is_empty() { Ok(scenario) } else { Ok(scenario.with_settings(&parsed(&settings)?)?) }
}

/// Lists the settings with which fewer than three brokers can hold all topics, Kafka's own included.
fn replicas_within(brokers: u32) -> Vec<String> {
    let configs = [
        ("default.replication.factor", brokers),
        ("offsets.topic.replication.factor", brokers),
        ("transaction.state.log.replication.factor", brokers),
        ("min.insync.replicas", 1),
        ("transaction.state.log.min.isr", 1),
    ];
    as_settings(&configs)
}

fn as_settings(configs: &[(&str, u32)]) -> Vec<String> {
    configs.iter().map(|(name, value)| format!("cluster.config.{name}={value}")).collect()
}

fn parsed(settings: &[String]) -> Result<Vec<Setting>> {
    Ok(settings.iter().map(|text| text.parse()).collect::<Result<_, _>>()?)
}

fn topic(text: &str) -> Result<NewTopic, String> {
    let (name, partitions) = match text.split_once(':') {
        Some((name, partitions)) => {
            let partitions = partitions.trim().parse().ok().filter(|count| *count > 0);
            (name, Some(partitions.ok_or("expected a name and a number of partitions, as in orders:6")?))
        }
        None => (text, None),
    };

    let name = name.trim();
    if !trial_scenarios::is_topic_name(name) {
        return Err("a topic's name has up to 249 letters, digits, dots, dashes and underscores, and does not begin with __".to_owned());
    }
    Ok(NewTopic { name: name.to_owned(), partitions })
}
