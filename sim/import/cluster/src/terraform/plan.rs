//! Finds the clusters and topics among a module's resources and module calls.

use std::path::PathBuf;
use std::rc::Rc;

use trial_import_inputs::files;
use trial_sorted::SortedSet;

use super::folder::Definition;
use super::module::{Instance, Module};
use super::msk::MskCluster;
use super::value::{Fields, Value};
use crate::ImportError;
use crate::foreign::LIVE;
use crate::notes::Notes;

/// The deepest nesting of modules that is followed.
const MODULES_DEEP_MAX: usize = 8;
/// Resources for Kafka clusters whose brokers the files do not describe.
const OTHER_SERVICES: [(&str, &str); 7] = [
    ("aws_msk_serverless_cluster", "an MSK Serverless cluster"),
    ("aiven_kafka", "a cluster at Aiven"),
    ("azurerm_hdinsight_kafka_cluster", "a cluster of Azure HDInsight"),
    ("confluent_kafka_cluster", "a cluster in Confluent Cloud"),
    ("digitalocean_database_kafka_config", "a cluster at DigitalOcean"),
    ("google_managed_kafka_cluster", "a cluster of Google's managed service"),
    ("redpanda_cluster", "a Redpanda cluster"),
];

/// The parts of a root module that concern Kafka.
#[derive(Default)]
pub(super) struct FoundResources {
    pub clusters: Vec<MskCluster>,
    /// The arguments of `aws_msk_topic` and `kafka_topic`.
    pub topics: Vec<Value>,
    pub notes: Notes,
    /// The clusters that cannot be read.
    pub foreign: Vec<ImportError>,
    /// The folders of the modules that were called.
    pub called: SortedSet<PathBuf>,
}

impl FoundResources {
    /// Adds the blocks of `module`, whose addresses start with `prefix`.
    pub fn add<'a>(&mut self, module: &'a Module<'a>, prefix: &str) -> Result<(), ImportError> {
        for (address, block) in &module.folder.definitions {
            let kind = address.split('.').next().unwrap_or_default();
            let address = format!("{prefix}{address}");
            match kind {
                "aws_msk_cluster" => {
                    for (address, arguments) in self.instances(module, &address, block) {
                        self.clusters.push(MskCluster::of_resource(address, &block.file, &arguments));
                    }
                }
                "aws_msk_topic" | "kafka_topic" => {
                    let instances = self.instances(module, &address, block);
                    self.topics.extend(instances.into_iter().map(|(_, arguments)| arguments));
                }
                "module" => self.add_call(module, &address, block)?,
                "helm_release"
                    if block.argument("chart").is_some_and(|chart| {
                        module.scope().value(chart).text().is_some_and(|name| name.ends_with("kafka"))
                    }) =>
                {
                    self.refuse(
                        block,
                        format!("has {address}, whose values are not followed; name the values file"),
                    );
                }
                _ => {
                    let service = OTHER_SERVICES.iter().find(|(resource, _)| *resource == kind);
                    if let Some((_, service)) =
                        service.filter(|_| module.instances(block).map_or(true, |all| !all.is_empty()))
                    {
                        self.refuse_service(block, &address, service);
                    }
                }
            }
        }
        Ok(())
    }

    fn refuse(&mut self, block: &Definition, what: String) {
        self.foreign.push(ImportError::new(files::shown(&block.file), what));
    }

    fn refuse_service(&mut self, block: &Definition, address: &str, service: &str) {
        self.refuse(block, format!("has {address}, {service}, whose brokers the files do not describe; import the running cluster with --bootstrap"));
    }

    /// The addresses and arguments of a block's copies. An unknown `count` is usually a switch, and taken as on.
    fn instances<'a>(
        &mut self,
        module: &'a Module<'a>,
        address: &str,
        block: &Definition,
    ) -> Vec<(String, Value)> {
        let instances = module.instances(block).unwrap_or_else(|unknown| {
            let cause = unknown.cause().unwrap_or_default();
            if block.argument("count").is_none() {
                self.refuse(block, format!("has {address}, whose for_each depends on {cause}; name a .tfvars file that sets it, or {LIVE}"));
                return Vec::new();
            }
            self.notes.harmless().push(format!("assumed one {address}, whose count depends on {cause}"));
            vec![module.counted_instance(block, 0)]
        });

        if instances.is_empty() && address.contains("aws_msk_cluster") {
            self.refuse(block, format!("has {address}, which count or for_each switches off; name a .tfvars file that switches it on"));
        }
        let named = |Instance { key, arguments }| {
            (
                key.map_or(address.to_owned(), |key| format!("{address}[{key}]")),
                Value::Map(Rc::new(arguments)),
            )
        };
        instances.into_iter().map(named).collect()
    }

    fn add_call<'a>(
        &mut self,
        module: &'a Module<'a>,
        address: &str,
        call: &Definition,
    ) -> Result<(), ImportError> {
        let source = call.source().unwrap_or_default().to_ascii_lowercase();
        let Some(folder) = module.session.local_source(&module.folder, call)? else {
            if source.contains("msk") || source.contains("kafka") {
                self.add_remote_call(module, address, call, &source);
            }
            return Ok(());
        };

        self.called.extend(folder.path.canonicalize());
        let is_relevant = |address: &String| {
            address.contains("msk") || address.contains("kafka") || address.starts_with("module.")
        };
        if address.matches("module.").count() > MODULES_DEEP_MAX
            || !folder.definitions.keys().any(is_relevant)
            || !module.session.spend(100)
        {
            return Ok(());
        }
        for (address, inputs) in self.instances(module, address, call) {
            let inputs = if let Value::Map(inputs) = inputs { (*inputs).clone() } else { Fields::new() };
            self.add(
                &Module::new(module.session, module.root, folder.clone(), inputs),
                &format!("{address}."),
            )?;
        }
        Ok(())
    }

    /// Reads a call of a module that is not on the disk, if its arguments are known.
    fn add_remote_call<'a>(
        &mut self,
        module: &'a Module<'a>,
        address: &str,
        call: &Definition,
        source: &str,
    ) {
        if source.contains("serverless") {
            return self.refuse_service(call, address, OTHER_SERVICES[0].1);
        }

        let read = match () {
            () if source.contains("terraform-aws-modules/") && source.contains("msk-kafka-cluster") => {
                MskCluster::of_aws_module
            }
            () if source.contains("cloudposse/") && source.contains("msk-apache-kafka-cluster") => {
                MskCluster::of_cloud_posse_module
            }
            () if source.contains("angelabad/") && source.contains("msk-cluster") => {
                MskCluster::of_angelabad_module
            }
            () => {
                let what = format!(
                    "calls {address}, whose source is not on this disk; point `source` at a copy of the module, or {LIVE}"
                );
                return self.refuse(call, what);
            }
        };
        for (address, inputs) in self.instances(module, address, call) {
            if ["create", "enabled"].iter().any(|switch| inputs.at(&[switch]).truth() == Some(false)) {
                self.refuse(
                    call,
                    format!("has {address}, which is switched off; name a .tfvars file that switches it on"),
                );
                continue;
            }

            self.clusters.push(read(address, &call.file, &inputs));
            let topics = inputs.at(&["topics"]);
            self.topics.extend(topics.cause().map(|_| topics.unusable()));
            for (key, topic) in topics.entries().unwrap_or_default() {
                let mut fields =
                    if let Value::Map(fields) = topic { (*fields).clone() } else { Fields::new() };
                fields.entry("name".to_owned()).or_insert(key);
                self.topics.push(Value::map(fields));
            }
        }
    }
}
