//! Finds the topics and clusters that a repository declares for tools whose files Trial does not read.
//!
//! Terraform, Pulumi, the CDK, CloudFormation, Bicep, Crossplane and Ansible name their types alike: a product, and then
//! `topic` or `cluster`. So one rule on names covers their providers, and each format only says where a type stands.

use std::path::Path;

use trial_import_inputs::files::extension;

use super::tree::is_code;
use super::unread::{is_comment, letters};
use crate::images::Image;

/// The parts of a type's name that show Kafka, or a product that speaks its protocol.
const PRODUCTS: &str = "kafka msk redpanda automq warpstream eventhub eventstreams conduktor";
/// The ends of the names of types that decide how records are kept.
const KINDS: &str =
    "topic topics cluster clusterconfig kafka kafkaconfig kafkainstance redpanda eventhub eventhubs";
/// The parts of the names of what stands beside a cluster.
const COMPANIONS: &str = "acl connect exporter iam kafkaui lambda schema user";
/// Terraform's types and the makers of its modules that the reader takes.
const READ_TYPES: [&str; 3] = ["aws_msk_cluster", "aws_msk_topic", "kafka_topic"];
const READ_MODULES: [&str; 3] = ["terraform-aws-modules/", "cloudposse/", "angelabad/"];
/// The groups of Kubernetes resources that the readers take, or that only refer to a topic's kind.
const KNOWN_GROUPS: [&str; 4] = ["strimzi.io", "platform.confluent.io", "k8s.io", "argoproj.io"];
/// The libraries with which code declares resources.
const OF_CODE: [&str; 6] = ["pulumi", "aws-cdk", "aws_cdk", "awscdk", "amazon.cdk", "cdktf"];
/// The images of brokers that speak Kafka's protocol.
const OTHER_BROKERS: &str =
    "automq bufstream eventhubs-emulator kafscale redpanda tansu warpstream warpstream_agent";

/// Returns the line of the first topic or cluster that no reader takes.
pub(super) fn find(path: &Path, text: &str) -> Option<usize> {
    let mut lines = (1..).zip(text.lines()).filter(|(_, line)| !is_comment(line));
    let found = match &*extension(path) {
        "tf" | "hcl" => {
            let mut block = "";
            lines.find(|(_, line)| {
                if line.starts_with(char::is_alphabetic) {
                    block = *line;
                }
                is_of_terraform(block, line)
            })
        }
        "bicep" => lines.find(|(_, line)| {
            line.trim_start().starts_with("resource ") && line.split(['\'', '@']).nth(1).is_some_and(is_type)
        }),
        "json" | "template" | "yaml" | "yml" => {
            let is_playbook =
                text.contains("- name:") && (text.contains("partitions") || text.contains("msk_"));
            let is_known = |text: &str| KNOWN_GROUPS.iter().any(|it| text.contains(it));
            let mut group = "";
            lines.find(|(_, line)| match field(line) {
                ("apiVersion", value) => {
                    group = value.split('/').next().unwrap_or_default();
                    false
                }
                ("kind", kind) if !group.is_empty() && !is_known(group) => {
                    // A kind may stand before its own `apiVersion`.
                    is_type(&format!("{group}.{kind}")) && (has_any(PRODUCTS, group) || !is_known(text))
                }
                // A binder or a scaler has the plain type `kafka`.
                ("type" | "Type", name) => name.contains([':', '/']) && is_type(name),
                ("role", name) => name.contains('.') && is_type(name),
                ("kafka_broker", "") | ("name", "confluent.platform.kafka_broker") => true,
                (module, "") => {
                    is_playbook && module.contains('_') && (is_type(module) || module == "kafka_lib")
                }
                _ => false,
            })
        }
        _ if is_code(path) && OF_CODE.iter().any(|it| text.to_lowercase().contains(it)) => {
            lines.find(|(_, line)| is_of_code(line))
        }
        _ => None,
    };
    found.map(|(number, _)| number)
}

/// Returns the line of the first image whose broker is not Kafka.
pub(super) fn other_broker(text: &str) -> Option<usize> {
    let is_broker = |line: &str| match field(line) {
        ("image" | "repository", image) => {
            let (name, _) = Image(image).name_and_tag();
            OTHER_BROKERS.split(' ').any(|it| it == name)
        }
        _ => false,
    };
    text.lines().position(is_broker).map(|index| index + 1)
}

/// Splits a line of YAML, JSON or HCL into its key and its value.
fn field(line: &str) -> (&str, &str) {
    let line = line.split(" #").next().unwrap_or_default();
    let (key, value) = line.split_once([':', '=']).unwrap_or_default();
    let is_mark = |it: char| it.is_whitespace() || "\"',-{".contains(it);
    (key.trim_matches(is_mark), value.trim_matches(is_mark))
}

fn has_any(parts: &str, name: &str) -> bool {
    parts.split(' ').any(|it| name.contains(it))
}

/// Returns true for the name of a type of topic or cluster, in any tool's spelling.
fn is_type(name: &str) -> bool {
    let name = letters(name);
    // Some providers end their types with a version, as in `_v2`.
    let name = name.trim_end_matches(char::is_numeric).trim_end_matches('v');
    has_any(PRODUCTS, name) && KINDS.split(' ').any(|it| name.ends_with(it)) && !name.contains("connect")
}

/// Judges a line of the Terraform block that `block` opens.
fn is_of_terraform(block: &str, line: &str) -> bool {
    let kind = block.strip_prefix("resource").and_then(|rest| rest.split('"').nth(1)).unwrap_or_default();
    match field(line) {
        _ if line == block => is_type(kind) && !READ_TYPES.contains(&kind),
        ("kind", name) => kind.ends_with("_manifest") && is_type(name),
        ("chart", name) => kind == "helm_release" && is_type(name),
        ("source", source) if block.starts_with("module") => {
            let is_read = source.starts_with('.') || READ_MODULES.iter().any(|it| source.contains(it));
            // A host or an owner may have any name.
            let name = letters(&Vec::from_iter(source.split('/').skip(1)).join("/"));
            !is_read && has_any(PRODUCTS, &name) && (name.contains("topic") || !has_any(COMPANIONS, &name))
        }
        _ => false,
    }
}

/// Returns true for a line that constructs or imports such a type.
fn is_of_code(line: &str) -> bool {
    let is_import = ["import ", "from ", "using "].iter().any(|it| line.starts_with(it));
    let is_name = |it: char| it.is_alphanumeric() || "._/".contains(it);
    line.split_inclusive(|it| !is_name(it)).any(|word| {
        let last = word.rsplit('.').next().unwrap_or_default();
        let is_constructor = word.ends_with('(')
            && last.starts_with(char::is_uppercase)
            && !["Get", "Lookup"].iter().any(|it| last.starts_with(it));
        (is_import || is_constructor) && is_type(word)
    })
}
