//! Reads the topics that the chart's provisioning job creates.

use super::environment;
use super::values::Values;
use crate::description::{BROKERS_MAX, Description, Topic};
use crate::fields::{configs, count};
use crate::notes::Gap;
use crate::{ImportError, tools};

const PARTITIONS_MAX: u32 = i32::MAX as u32;

pub(super) fn read(values: &Values, cluster: &mut Description) -> Result<(), ImportError> {
    let at = |field| values.at(&["provisioning", field]);
    let topics = at("topics");
    if values.switch(&["provisioning", "enabled"]) != Some(true) {
        let names: Vec<String> =
            topics.items().iter().filter_map(|topic| topic.at(&["name"]).text()).collect();
        cluster.leave_out(Gap::Harmless, "topics that are not created without provisioning.enabled", &names);
        return Ok(());
    }

    let partitions = values.count(&["provisioning", "numPartitions"], 1..=PARTITIONS_MAX)?.unwrap_or(1);
    let replicas = values.count(&["provisioning", "replicationFactor"], 1..=BROKERS_MAX)?.unwrap_or(1);
    let file = values.file(&["provisioning", "topics"]);
    run_scripts(values, &["preScript"], cluster);
    for topic in topics.items() {
        let Some(name) = topic.at(&["name"]).text() else {
            return Err(ImportError::new(
                file.place(topic),
                "provisioning.topics: expected entries with a name",
            ));
        };
        cluster.topics.push(Topic {
            name,
            partitions: count(file, topic, "partitions", 1..=PARTITIONS_MAX)?.or(Some(partitions)),
            replicas: count(file, topic, "replicationFactor", 1..=BROKERS_MAX)?.or(Some(replicas)),
            assignments: Vec::new(),
            config: configs(&topic.at(&["config"])),
        });

        let is_read = |key: &&str| ["name", "partitions", "replicationFactor", "config"].contains(key);
        let unread = topic.fields().map(|(key, _)| key).filter(|key| !is_read(key));
        cluster.leave_out(
            Gap::Harmless,
            "the chart ignores them in provisioning.topics",
            &Vec::from_iter(unread.map(str::to_owned)),
        );
    }

    run_scripts(values, &["extraProvisioningCommands", "postScript"], cluster);
    Ok(())
}

fn run_scripts(values: &Values, fields: &[&str], cluster: &mut Description) {
    let environment = environment(&values.at(&["provisioning", "extraEnvVars"]));
    let container = trial_import_shell::Container {
        environment: &environment,
        read: &|_| None,
        list: &|_| Vec::new(),
        programs: &tools::TOOLS,
    };
    for field in fields {
        let script = values.at(&["provisioning", field]).texts().join("\n");
        let trace = container.follow(&["bash".to_owned(), "-c".to_owned(), script]);
        tools::apply(&format!("provisioning.{field}"), &trace, &[], cluster);
    }
}
