//! Keeps the settings of a flow that Trial acts on.

use trial_connect_api::with_prefix;
use trial_mirror_maker::{ConfigUse, config_use, is_unobeyed};
use trial_scenarios::server_properties::Configs;

use super::Mirroring;
use crate::connect::may_be_copied;
use crate::description::settings_note;

pub(super) const POLICY: &str = "replication.policy.class";
pub(super) const SEPARATOR: &str = "replication.policy.separator";
pub(super) const IDENTITY_POLICY: &str = "org.apache.kafka.connect.mirror.IdentityReplicationPolicy";
/// The settings that Kafka 3 still took under another name.
const RENAMED: [(&str, &str); 3] = [
    ("config.properties.blacklist", "config.properties.exclude"),
    ("groups.blacklist", "groups.exclude"),
    ("topics.blacklist", "topics.exclude"),
];

/// Returns the setting that chooses a converter, if `name` is that or one of the converter's own.
pub(super) fn converter_of(name: &str) -> Option<&'static str> {
    ["key.converter", "value.converter", "header.converter"].into_iter().find(|it| name.starts_with(it))
}

/// Gives a connector's settings the names under which they reach the same clients in `[[mirror]]`, and adds those of
/// its workers' producers. Returns the names of the settings that reach nothing.
///
/// The copies are written by the worker's producer, and the offset syncs by the connector's. `target.producer.` in
/// `[[mirror]]` stands for both, as the target's alias does in `mm2.properties`.
pub(super) fn route_producers(connector: &mut Configs, mut of_workers: Configs) -> Vec<String> {
    let syncs_on_target = connector.get("offset-syncs.topic.location").is_some_and(|it| it == "target");
    let mut idle = Vec::new();
    for (bare, value) in with_prefix(connector, "target.producer.") {
        let name = format!("target.producer.{bare}");
        if of_workers.get(&bare) == Some(&value) {
            of_workers.remove(&bare);
            continue;
        }

        connector.remove(&name);
        if syncs_on_target && config_use(&name) == ConfigUse::Client {
            connector.insert(format!("producer.{bare}"), value);
        } else {
            idle.push(name);
        }
    }

    for (bare, value) in of_workers {
        connector.entry(format!("producer.override.{bare}")).or_insert(value);
    }
    idle
}

/// Returns the settings for `[[mirror]]`, and names the others in the notes.
pub(super) fn usable(mut given: Configs, Mirroring { notes, not_obeyed, .. }: &mut Mirroring) -> Configs {
    for (old, new) in RENAMED {
        if let Some(value) = given.remove(old) {
            given.entry(new.to_owned()).or_insert(value);
            notes.push(format!("took {old} as {new}; MirrorMaker 4 ignores the old name"));
            // The file does not say which release reads it.
            not_obeyed.insert(old.to_owned());
        }
    }

    // Under this policy, an empty separator only changes the names of MirrorMaker's own topics.
    if given.get(POLICY).is_some_and(|class| class == IDENTITY_POLICY) {
        given.retain(|name, value| name != SEPARATOR || !value.is_empty());
    }

    let mut usable = Configs::new();
    let mut without_effect = Vec::new();
    let mut unimplemented = Vec::new();
    let mut unknown = Vec::new();
    let mut unresolved = Vec::new();
    for (name, value) in given {
        match config_use(&name) {
            // Bytes are what a mirror copies anyway.
            _ if value.ends_with("ByteArrayConverter") || name.ends_with("bootstrap.servers") => {}
            _ if is_unobeyed(&name, &value) => unimplemented.push(name),
            ConfigUse::NoEffect => without_effect.push(name),
            _ if !may_be_copied(&name) => without_effect.push(name),
            ConfigUse::Unknown => unknown.push(name),
            _ if value.contains("${") => unresolved.push(name),
            _ => drop(usable.insert(name, value)),
        }
    }

    not_obeyed.extend(unimplemented.iter().chain(&unresolved).filter(|it| *it != "tasks.max").cloned());
    for (why, names) in [
        ("not implemented, so your mirror may behave differently", unimplemented),
        (
            "logins, addresses, names that no client reads there, and others that do not decide what is copied",
            without_effect,
        ),
        ("MirrorMaker has no such settings", unknown),
        (
            "a placeholder stands for their values, so their defaults apply; add them to the [[mirror]]",
            unresolved,
        ),
    ] {
        notes.extend(settings_note(why, &names));
    }
    usable
}
