//! Finds the lines on which the files of a cluster set a config of its brokers or topics.
//!
//! The readers merge variables, anchors and defaults, and keep no lines. So the parts of the files that they took are
//! searched for a config's name, in any of the spellings that those formats have.

use std::path::Path;

use trial_import_inputs::files;
use trial_scenarios::server_properties::Configs;
use trial_sorted::SortedMap;
use trial_text::format::counted;
use trial_text::yaml::Yaml;

use super::part::{Part, words};
use super::service::{BrokerService, ServiceStart};
use super::{Advice, Place};
use crate::documents::Document;
use crate::kubernetes;

/// The most lines between a topic's name and its settings in a script, a chart's values or Terraform.
const NEARBY: usize = 6;

/// The parts of the files that describe the cluster.
#[derive(Clone, Debug, Default)]
pub(crate) struct ServerFiles {
    /// True if no file describes the brokers.
    pub is_assumed: bool,
    pub brokers: usize,
    /// The configs that the brokers have.
    pub config: Configs,
    /// The way in which each server of a Compose project starts, by the name of its service.
    pub starts: SortedMap<String, ServiceStart>,
    services: Vec<BrokerService>,
    /// The resources and files of other formats, which add up.
    servers: Vec<Part>,
    /// The parts that say how many brokers there are, if they are not the same.
    pools: Vec<Part>,
    /// The resources that each describe one topic, by its name.
    topics: Vec<(String, Part)>,
    /// The texts that may create any topic.
    scripts: Vec<Part>,
}

impl ServerFiles {
    /// Takes a file in which any line may set a config of the brokers or create a topic.
    pub fn add_file(&mut self, path: &Path) {
        if let Some(text) = files::exists(path).then(|| files::read(path).ok()).flatten() {
            self.servers.push(Part::of_text(path, &text));
            self.add_script(path, &text);
        }
    }

    /// Returns true if the cluster is one broker of a Compose project.
    pub fn is_lone_service(&self) -> bool {
        self.brokers == 1 && !self.services.is_empty()
    }

    pub fn add_script(&mut self, path: &Path, text: &str) {
        self.scripts.push(Part::of_text(path, text));
    }

    /// Takes the services that are among the `starts`. The others may create topics.
    pub fn add_compose(&mut self, file: &Document) {
        let services = Some(file.yaml.at(&["services"])).filter(Yaml::is_set).unwrap_or(file.yaml.clone());
        for (name, service) in services.fields() {
            self.scripts.push(Part::of_yaml(&file.path, service, service));
            if let Some(start) = self.starts.get(name) {
                self.services.push(BrokerService::new(&file.path, service, start.clone()));
            }
        }
    }

    pub fn add_resource(&mut self, resource: &Document) {
        let spec = resource.yaml.at(&["spec"]);
        let part = |yaml: &Yaml| Part::of_yaml(&resource.path, yaml, &yaml.at(&["config"]));
        match kubernetes::kind(resource).as_str() {
            "Kafka" => {
                self.servers.push(part(&Some(spec.at(&["kafka"])).filter(Yaml::is_set).unwrap_or(spec)))
            }
            "KafkaNodePool" if spec.at(&["roles"]).texts().contains(&"broker".to_owned()) => {
                self.pools.push(part(&spec))
            }
            "KafkaTopic" => {
                let name = ["topicName", "name"].iter().find_map(|field| spec.at(&[field]).text());
                self.topics.push((name.unwrap_or_else(|| kubernetes::name(resource)), part(&spec)));
            }
            _ => {}
        }
    }

    /// Returns true for a file that a reader of the cluster took, or a shell script that such a file runs.
    pub fn covers(&self, file: &str) -> bool {
        let name = file.rsplit('/').next().unwrap_or(file);
        let runs =
            |part: &Part| name.ends_with(".sh") && part.lines.iter().any(|(_, line)| line.contains(name));
        let mut parts =
            self.scripts.iter().chain(&self.servers).chain(self.topics.iter().map(|(_, part)| part));
        parts.any(|part| Place::new(&part.file, 1).file == file || runs(part))
    }

    /// Says where the brokers set a config, if they do.
    pub fn locate(&self, name: &str) -> Vec<Advice> {
        let Some(value) = self.config.get(name) else { return Vec::new() };
        let names = [name];
        let in_services = self.services.iter().flat_map(|service| service.find(&names));
        let in_others =
            self.servers.iter().flat_map(|part| part.find(&names).map(move |found| (part, found)));

        let mut sources = Vec::new();
        for (part, (line, word, _)) in in_services.chain(in_others) {
            sources.push(Advice::at(&Place::new(&part.file, line), format!("{word} is {value}")));
        }
        sources
    }

    /// Says how to give all brokers a config.
    pub fn change(&self, name: &str, value: &str) -> Vec<Advice> {
        if self.config.get(name).is_some_and(|it| it == value) {
            return Vec::new();
        }
        if self.is_assumed || (self.servers.is_empty() && self.services.is_empty()) {
            return vec![Advice::elsewhere(format!(
                "give your brokers {name}={value}; no file here describes them"
            ))];
        }

        let names = [name];
        let without = self.without(name);
        let mut changes = Vec::new();
        for service in &self.services {
            changes.extend(service.change(name, value, &without));
        }
        for part in &self.servers {
            changes.extend(part.find(&names).map(|found| part.change(found, value)));
        }
        if changes.is_empty()
            && let Some(part) = self.servers.first()
        {
            let separator = if part.file.ends_with("ml") { ": " } else { "=" };
            changes.push(Advice::at(&part.place(), format!("add {name}{separator}{value}; {without}")));
        }
        changes
    }

    /// Says which value applies until a config is added.
    fn without(&self, name: &str) -> String {
        let default = trial_scenarios::broker_configs()
            .iter()
            .find(|def| def.name == name)
            .map(|def| def.default)
            .filter(|it| (1..12).contains(&it.len()));
        let applies = match (self.config.get(name), default) {
            (Some(own), _) => format!("it is {own}"),
            (None, Some(default)) => format!("Kafka's default {default} applies"),
            (None, None) => "Kafka's default applies".to_owned(),
        };
        format!("without it, {applies}")
    }

    /// Says how to change a field of `[cluster]`.
    pub fn resize(&self, field: &str, value: &str) -> Option<Advice> {
        let parts = || self.pools.iter().chain(&self.servers);
        let text = match (field, value.parse::<usize>()) {
            // A shrunk case may have fewer brokers than the design.
            ("nodes", Ok(count)) if count <= self.brokers => return None,
            ("nodes", Ok(count)) => {
                let names = ["replicas", "replicaCount", "number_of_broker_nodes"];
                if let Some((part, found)) = parts().find_map(|part| Some((part, part.find(&names).next()?)))
                {
                    let own = found.2.parse::<usize>().unwrap_or(self.brokers);
                    return Some(part.change(found, &(own + count - self.brokers).to_string()));
                }
                let added = counted((count - self.brokers) as u64, "broker");
                let how = self.services.first().map_or("", BrokerService::how_to_add_brokers);
                format!(
                    "add {added}, for {count} in all, with at least 3 controllers or ZooKeeper servers{how}"
                )
            }
            ("controllers", Ok(count)) => format!("run {count} dedicated controllers or ZooKeeper servers"),
            ("racks", _) => format!("give the brokers these values of broker.rack: {value}"),
            ("controller_racks", _) => format!("put the controllers into these zones: {value}"),
            ("kafka", _) => format!("run Kafka {value}"),
            _ => return None,
        };
        let home = parts().next().or(self.services.first().map(|service| &service.part));
        Some(Advice { place: home.map(Part::place), text })
    }

    /// Says how to change a topic's field or config, where a resource or a script has it.
    pub fn change_topic(&self, topic: &str, key: &str, value: &str) -> Vec<Advice> {
        let names: &[&str] = match key {
            "replication_factor" => &["replicas", "replication-factor"],
            "partitions" => &["partitions", "partitionCount"],
            _ => &[key],
        };
        if let Some((_, part)) = self.topics.iter().find(|(name, _)| name == topic) {
            let added =
                || Advice::at(&part.place(), format!("add {}: {value} to the topic {topic}", names[0]));
            return vec![part.find(names).next().map_or_else(added, |found| part.change(found, value))];
        }

        let mut changes = Vec::new();
        for part in self.scripts.iter() {
            let Some((at, line)) = part.lines.iter().find(|(_, line)| words(line).any(|word| word == topic))
            else {
                continue;
            };
            if line.contains("KRAFT_CREATE_TOPICS") && !key.contains('.') {
                let text = format!("take {topic} out of this list, and create it with {key}={value}");
                changes.push(Advice::at(&Place::new(&part.file, *at), text));
                continue;
            }
            if line.contains("CREATE_TOPICS") && !key.contains('.') {
                changes.push(Advice::at(
                    &Place::new(&part.file, *at),
                    format!("give {topic} {key}={value} in this list"),
                ));
                continue;
            }

            // A loop has its topics' names far from the command.
            let found = Vec::from_iter(part.find(names));
            let nearest = found.iter().min_by_key(|(line, ..)| line.abs_diff(*at));
            let fitting = nearest.filter(|(line, ..)| line.abs_diff(*at) <= NEARBY || found.len() == 1);
            let is_of_brokers =
                key.contains('.') && !part.lines.iter().any(|(_, line)| line.contains("--topic"));
            changes.extend(fitting.filter(|_| !is_of_brokers).map(|found| part.change(*found, value)));
        }
        changes
    }
}
