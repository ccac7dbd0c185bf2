//! Describes a provisioned cluster of Amazon MSK, with the defaults that the service adds.

use std::path::{Path, PathBuf};

use trial_import_inputs::files;
use trial_scenarios::machines::MachineCatalog;
use trial_scenarios::server_properties::Configs;
use trial_text::format::counted;

use super::functions::{call, decoded};
use super::value::Value;
use crate::description::{BROKERS_MAX, Description, Machine, Node, Topic, release};
use crate::notes::Gap;
use crate::topics::decides_durability;
use crate::{ImportError, ImportOptions, properties};

/// MSK runs three controllers or ZooKeeper servers, and does not say where.
const CONTROLLERS: u32 = 3;
/// MSK does not name its volume type.
const VOLUME: &str = "gp3";

/// A cluster's arguments, whether a resource or a module gives them.
pub(super) struct MskCluster {
    pub address: String,
    pub name: Option<String>,
    pub file: PathBuf,
    brokers: Value,
    subnets: Value,
    version: Value,
    instance_type: Value,
    volume_gib: Value,
    storage_mode: Value,
    /// A properties file's text, or a map.
    properties: Value,
}

impl MskCluster {
    pub fn of_resource(address: String, file: &Path, arguments: &Value) -> MskCluster {
        let group = arguments.at(&["broker_node_group_info"]);
        let sizes =
            [group.at(&["storage_info", "ebs_storage_info", "volume_size"]), group.at(&["ebs_volume_size"])];
        MskCluster {
            address,
            name: arguments.at(&["cluster_name"]).text(),
            file: file.to_owned(),
            brokers: arguments.at(&["number_of_broker_nodes"]),
            subnets: group.at(&["client_subnets"]),
            version: arguments.at(&["kafka_version"]),
            instance_type: group.at(&["instance_type"]),
            volume_gib: first_set(sizes),
            storage_mode: arguments.at(&["storage_mode"]),
            properties: properties_at(&arguments.at(&["configuration_info", "arn"])),
        }
    }

    /// `terraform-aws-modules/msk-kafka-cluster/aws`
    pub fn of_aws_module(address: String, file: &Path, inputs: &Value) -> MskCluster {
        let sizes = [
            inputs.at(&["broker_node_storage_info", "ebs_storage_info", "volume_size"]),
            inputs.at(&["broker_node_ebs_volume_size"]),
        ];
        let properties = match inputs.at(&["create_configuration"]).truth() {
            Some(false) => properties_at(&inputs.at(&["configuration_arn"])),
            _ => inputs.at(&["configuration_server_properties"]),
        };
        MskCluster {
            name: inputs.at(&["name"]).text(),
            subnets: inputs.at(&["broker_node_client_subnets"]),
            instance_type: inputs.at(&["broker_node_instance_type"]),
            volume_gib: first_set(sizes),
            properties,
            ..MskCluster::of_resource(address, file, inputs)
        }
    }

    /// `cloudposse/msk-apache-kafka-cluster/aws`
    pub fn of_cloud_posse_module(address: String, file: &Path, inputs: &Value) -> MskCluster {
        let subnets = inputs.at(&["subnet_ids"]);
        let per_zone = first_set([inputs.at(&["broker_per_zone"]), Value::Number(1.0)]);
        let zones = call("length", std::slice::from_ref(&subnets));
        let product = match (per_zone.number(), zones.number()) {
            (Some(per_zone), Some(zones)) => Value::Number(per_zone * zones),
            (None, _) => per_zone,
            (_, None) => zones,
        };
        MskCluster {
            name: inputs.at(&["name"]).text(),
            brokers: first_set([inputs.at(&["number_of_broker_nodes"]), product]),
            subnets,
            instance_type: inputs.at(&["broker_instance_type"]),
            volume_gib: first_set([inputs.at(&["broker_volume_size"]), Value::Number(1_000.0)]),
            properties: inputs.at(&["properties"]),
            ..MskCluster::of_resource(address, file, inputs)
        }
    }

    /// `angelabad/msk-cluster/aws`
    pub fn of_angelabad_module(address: String, file: &Path, inputs: &Value) -> MskCluster {
        MskCluster {
            brokers: inputs.at(&["number_of_nodes"]),
            subnets: inputs.at(&["client_subnets"]),
            instance_type: inputs.at(&["instance_type"]),
            volume_gib: first_set([inputs.at(&["volume_size"]), Value::Number(1_000.0)]),
            properties: inputs.at(&["server_properties"]),
            ..MskCluster::of_resource(address, file, inputs)
        }
    }

    pub fn describe(&self, options: &ImportOptions, cluster: &mut Description) -> Result<(), ImportError> {
        let place = format!("{}: {}", files::shown(&self.file), self.address);
        let brokers = self.brokers.count().filter(|count| (1..=BROKERS_MAX).contains(count));
        let Some(count) = options.brokers.or(brokers) else {
            let what = match self.brokers.cause() {
                Some(cause) => format!(
                    "the number of brokers depends on {cause}, which the files do not give; name a .tfvars file, or set --brokers"
                ),
                None => format!("expected 1 to {BROKERS_MAX} brokers; set --brokers"),
            };
            return Err(ImportError::new(place, what));
        };

        let zones = self.zones(brokers.unwrap_or(count), options, cluster);
        let mut config = self.defaults(zones, cluster);
        for (name, value) in self.own_config(&place, cluster)? {
            if value.contains("${?}") && config.contains_key(&name) {
                cluster.leave_out(
                    Gap::Setting.only_if(decides_durability(&name)),
                    "the value is not known, so MSK's default applies",
                    &[name],
                );
            } else {
                config.insert(name, value);
            }
        }
        let broker = Node { id: None, ..properties::node(place, config) };
        let zone = |index: u32| Some(format!("zone-{}", index + 1));
        cluster.nodes.extend((0..count).map(|index| Node { rack: zone(index % zones), ..broker.clone() }));

        let version = self.version.text().unwrap_or_default();
        let release = release(&version);
        if release.is_some_and(|release| release < (4, 0)) && !version.contains("kraft") {
            cluster.replace_zookeeper(CONTROLLERS as usize);
        } else {
            cluster.nodes.extend(vec![Node { is_controller: true, ..Node::default() }; CONTROLLERS as usize]);
        }
        match release {
            Some(release) => cluster.set_release(release),
            None => cluster
                .notes
                .harmless()
                .push(format!("assumed Kafka 4.1, since kafka_version {}", why(&self.version))),
        }

        let controllers = cluster.nodes.iter_mut().filter(|node| node.is_controller);
        for (node, index) in controllers.zip(0..) {
            node.rack = zone(index);
        }
        cluster.notes.harmless().push(format!(
            "assumed {CONTROLLERS} controllers in {CONTROLLERS} zones, which MSK manages and does not show"
        ));
        self.add_machine(cluster);
        Ok(())
    }

    fn is_express(&self) -> bool {
        self.instance_type.text().is_some_and(|kind| kind.starts_with("express."))
    }

    /// MSK needs one subnet in each zone, and equally many brokers in each.
    fn zones(&self, brokers: u32, options: &ImportOptions, cluster: &mut Description) -> u32 {
        let subnets =
            self.subnets.items().map(|subnets| subnets.len() as u32).filter(|count| (2..=3).contains(count));
        subnets.or(options.zones).unwrap_or_else(|| {
            let zones = if brokers.is_multiple_of(2) && !brokers.is_multiple_of(3) { 2 } else { 3 };
            let counted = counted(zones.into(), "zone");
            cluster.notes.harmless().push(format!(
                "assumed {counted} (--zones), since the number of subnets {}",
                why(&self.subnets)
            ));
            zones
        })
    }

    fn defaults(&self, zones: u32, cluster: &mut Description) -> Configs {
        let is_tiered = self.storage_mode.text().is_some_and(|mode| mode.eq_ignore_ascii_case("tiered"));
        let replicas = if self.is_express() { 3 } else { zones.clamp(2, 3) };
        if is_tiered {
            cluster.leave_out(
                Gap::Harmless,
                "not imported; set remote.storage.enable on the topics that use it",
                &["tiered storage".to_owned()],
            );
        }

        let mut defaults = vec![
            ("auto.create.topics.enable", false.to_string()),
            ("default.replication.factor", replicas.to_string()),
            ("min.insync.replicas", (replicas - 1).to_string()),
            ("unclean.leader.election.enable", (!is_tiered && !self.is_express()).to_string()),
        ];
        defaults.extend(self.thread_defaults().map(|(name, count)| (name, count.to_string())));

        cluster.has_hidden_defaults = true;
        cluster
            .notes
            .harmless()
            .push("took MSK's defaults for the configs that the files do not set".to_owned());
        defaults.into_iter().map(|(name, value)| (name.to_owned(), value)).collect()
    }

    /// The threads of Express brokers grow with their size. AWS documents no number of fetchers for them.
    fn thread_defaults(&self) -> [(&'static str, u32); 2] {
        if !self.is_express() {
            return [("num.network.threads", 5), ("num.replica.fetchers", 2)];
        }

        let kind = self.instance_type.text().unwrap_or_default();
        let multiple = kind.rsplit('.').next().and_then(|size| size.strip_suffix("xlarge"));
        let vcpus = multiple.map_or(2, |multiple| 4 * u32::from(multiple.parse::<u8>().unwrap_or(1)));
        [("num.network.threads", vcpus.max(8)), ("num.io.threads", (2 * vcpus).max(8))]
    }

    fn own_config(&self, place: &str, cluster: &mut Description) -> Result<Configs, ImportError> {
        if let Some(cause) = self.properties.cause() {
            cluster.notes.add(Gap::Setting, format!("server_properties depend on {cause}, so your configs may differ; `trial import --bootstrap` shows them"));
        }

        match &self.properties {
            Value::Text(text) | Value::Partial { text, .. } => properties::embedded(place, text),
            other => Ok(configs(other)),
        }
    }

    fn add_machine(&self, cluster: &mut Description) {
        let Some(given) = self.instance_type.text() else {
            return cluster.notes.harmless().push(format!(
                "left out the machines, since the instance type {}",
                why(&self.instance_type)
            ));
        };
        let catalog = MachineCatalog::built_in();
        let Ok(machine) = catalog.machine(&given) else {
            let volume = self.volume_gib.count().map_or(String::new(), |gib| format!(" with {gib} GiB"));
            let reason = "not among Trial's machine types; add [machine] to model one";
            return cluster.leave_out(Gap::Harmless, reason, &[format!("{given}{volume}")]);
        };

        let largest = catalog.volume(VOLUME).map_or(0, |volume| volume.max_bytes >> 30);
        let volume_gib = self.volume_gib.count().filter(|gib| (1..=largest).contains(&u64::from(*gib)));
        let size = if volume_gib.is_some() { "" } else { " of the default size" };
        cluster.notes.harmless().push(format!("assumed {VOLUME} volumes{size} for {given}"));
        cluster.machine = Some(Machine { kind: machine.name.clone(), volume: VOLUME, volume_gib });
    }
}

/// Adds the topic of an `aws_msk_topic` or a `kafka_topic`.
pub(super) fn add_topic(arguments: &Value, cluster: &mut Description) {
    let name = arguments.at(&["name"]);
    let Some(name) = name.text() else {
        return cluster.notes.add(Gap::Setting, format!("left out a topic whose name {}", why(&name)));
    };

    let mut known = |keys: [&str; 2], is_usable: fn(&Value) -> bool| {
        let value = first_set(keys.map(|key| arguments.at(&[key])));
        let value = if keys[0] == "config" {
            value.text().and_then(|json| decoded(&json)).unwrap_or(value)
        } else {
            value
        };
        if !value.is_null() && !is_usable(&value) {
            let gap = Gap::Setting.only_if(keys[0] != "partitions");
            cluster
                .notes
                .add(gap, format!("topic {name}: {} {}, so the default applies", keys[0], why(&value)));
        }
        value
    };
    let partitions = known(["partitions", "partition_count"], |value| value.count().is_some()).count();
    let replicas = known(["replication_factor"; 2], |value| value.count().is_some()).count();
    let config = configs(&known(["config", "configs"], |value| value.entries().is_some()));
    cluster.topics.push(Topic { name, partitions, replicas, assignments: Vec::new(), config });
}

/// The `server_properties` of the configuration that an ARN refers to.
fn properties_at(arn: &Value) -> Value {
    match arn {
        Value::Text(_) => Value::unknown("a configuration that is kept in AWS"),
        _ => arn.at(&["server_properties"]),
    }
}

fn first_set(values: [Value; 2]) -> Value {
    values.into_iter().find(|value| !value.is_null()).unwrap_or_default()
}

/// Reads a map. Unknown values become placeholders.
fn configs(map: &Value) -> Configs {
    let entries = map.entries().unwrap_or_default().into_iter().filter(|(_, value)| !value.is_null());
    entries
        .filter_map(|(name, value)| Some((name.text()?, value.text().unwrap_or("${?}".to_owned()))))
        .collect()
}

fn why(value: &Value) -> String {
    value.cause().map_or("is missing or invalid".to_owned(), |cause| format!("depends on {cause}"))
}
