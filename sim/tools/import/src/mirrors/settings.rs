//! Keeps the settings of a flow that Trial acts on.

use trial_mirror::{ConfigUse, config_use};
use trial_scenarios::server_properties::Configs;

use crate::connect::may_be_copied;
use crate::description::listed;

pub(super) const POLICY: &str = "replication.policy.class";
pub(super) const SEPARATOR: &str = "replication.policy.separator";
pub(super) const IDENTITY_POLICY: &str = "org.apache.kafka.connect.mirror.IdentityReplicationPolicy";
/// The settings that Kafka 3 still took under another name.
const RENAMED: [(&str, &str); 3] = [
    ("config.properties.blacklist", "config.properties.exclude"),
    ("groups.blacklist", "groups.exclude"),
    ("topics.blacklist", "topics.exclude"),
];

/// Returns the settings for `[[mirror]]`, and names the others in `notes`.
pub(super) fn usable(mut given: Configs, notes: &mut Vec<String>) -> Configs {
    for (old, new) in RENAMED {
        if let Some(value) = given.remove(old) {
            given.entry(new.to_owned()).or_insert(value);
            notes.push(format!("took {old} as {new}; MirrorMaker 4 ignores the old name"));
        }
    }

    // Under this policy, an empty separator only changes the names of MirrorMaker's own topics.
    if given.get(POLICY).is_some_and(|class| class == IDENTITY_POLICY) {
        given.retain(|name, value| name != SEPARATOR || !value.is_empty());
    }

    let mut usable = Configs::new();
    let mut without_effect = Vec::new();
    let mut unknown = Vec::new();
    let mut unresolved = Vec::new();
    for (name, value) in given {
        match config_use(&name) {
            // Bytes are what a mirror copies anyway.
            _ if value.ends_with("ByteArrayConverter") || name.ends_with("bootstrap.servers") => {}
            ConfigUse::NoEffect => without_effect.push(name),
            _ if !may_be_copied(&name) => without_effect.push(name),
            ConfigUse::Unknown => unknown.push(name),
            _ if value.contains("${") => unresolved.push(name),
            _ => drop(usable.insert(name, value)),
        }
    }

    for (why, names) in [
        ("logins, addresses and other settings that do not decide what is copied", without_effect),
        ("MirrorMaker has no such settings", unknown),
        (
            "a placeholder stands for their values, so their defaults apply; add them to the [[mirror]]",
            unresolved,
        ),
    ] {
        notes.extend((!names.is_empty()).then(|| format!("left out ({why}): {}", listed(&names))));
    }
    usable
}
