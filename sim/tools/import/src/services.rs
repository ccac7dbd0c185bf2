//! Adds Confluent's schema registry to a scenario, with the settings that Trial acts on.

use trial_connector::is_harmless;
use trial_scenarios::server_properties::Configs;
use trial_scenarios::write::Entry;

use crate::description::settings_note;
use crate::sections;
use crate::write::Outline;

/// The most instances that a scenario can have.
const INSTANCES_MAX: u32 = 10;
/// The properties that `[registry]` takes, each with its key there and the unit of its value. Older names come last.
const KEYS: [(&str, &str, &str); 4] = [
    ("schema.compatibility.level", "compatibility", ""),
    ("avro.compatibility.level", "compatibility", ""),
    ("kafkastore.timeout.ms", "store_timeout", "ms"),
    ("kafkagroup.session.timeout.ms", "session_timeout", "ms"),
];
const ELIGIBILITY: [&str; 2] = ["leader.eligibility", "master.eligibility"];
/// Addresses and logging, beyond those that Connect has too.
const IDLE: [&str; 6] =
    ["debug", "host.name", "host.port", "inter.instance.protocol", "kafkastore.connection.url", "port"];

/// Instances of a registry that have the same properties.
#[derive(Clone, Debug)]
pub(crate) struct Instances {
    /// The name of their service.
    pub name: String,
    pub count: u32,
    /// The tag of Confluent's image.
    pub version: Option<String>,
    pub config: Configs,
}

/// Adds one registry of all instances. It has the settings of the first.
pub(crate) fn add_to(outline: &mut Outline, all: &[Instances]) {
    let Some(first) = all.first() else { return };
    let is_eligible = |it: &&Instances| {
        !ELIGIBILITY.iter().filter_map(|name| it.config.get(*name)).any(|it| it.eq_ignore_ascii_case("false"))
    };
    let instances = all.iter().map(|it| it.count).sum::<u32>().min(INSTANCES_MAX);
    let eligible = all.iter().filter(is_eligible).map(|it| it.count).sum::<u32>();

    let mut entries = Vec::from_iter((instances > 1).then(|| Entry::value("instances", instances)));
    entries.extend((1..instances).contains(&eligible).then(|| Entry::value("eligible", eligible)));
    let mut obeyed = if eligible > 0 { ELIGIBILITY.to_vec() } else { Vec::new() };

    if let Some(tag) = &first.version
        && !try_entry(outline, &mut entries, Entry::text("version", tag))
    {
        outline
            .notes
            .push(format!("the tag of {} names no release, so the registry follows the newest", first.name));
    }

    // A value that the scenario refuses, or that a newer name has set, counts as not obeyed.
    for (name, key, unit) in KEYS {
        let Some(value) = first.config.get(name) else { continue };
        if try_entry(outline, &mut entries, Entry::text(key, &format!("{value}{unit}"))) {
            obeyed.push(name);
        }
    }
    if let Err(why) = outline.try_section(sections::registry(entries)) {
        outline.not_obeyed.insert("registry".to_owned());
        return outline.notes.push(format!("left out the registry: {why}"));
    }

    outline.has_registry = true;
    outline.add_to_summary("a registry");
    for Instances { name: owner, config, .. } in all {
        let is_obeyed = |name: &str, value: &String| {
            obeyed.contains(&name) && (ELIGIBILITY.contains(&name) || first.config.get(name) == Some(value))
        };
        let left_out =
            config.iter().filter(|(name, value)| !is_obeyed(name, value)).map(|(name, _)| name.clone());
        let (idle, deciding): (Vec<_>, Vec<_>) = left_out.partition(|name| is_idle(name, config));

        outline
            .notes
            .extend(settings_note(&format!("{owner} may behave differently without them"), &deciding));
        outline.notes.extend(settings_note(&format!("settings of {owner} that have no effect here"), &idle));
        outline.not_obeyed.extend(deciding);
    }
}

/// Adds an entry to those of `[registry]`, if the scenario takes it.
fn try_entry(outline: &mut Outline, entries: &mut Vec<Entry>, entry: Entry) -> bool {
    entries.push(entry);
    let is_taken = outline.try_section(sections::registry(entries.clone())).is_ok();
    if is_taken {
        outline.sections.pop();
    } else {
        entries.pop();
    }
    is_taken
}

fn is_idle(name: &str, config: &Configs) -> bool {
    let is_default = name == "kafkastore.topic" && config.get(name).is_some_and(|topic| topic == "_schemas");
    is_default || IDLE.contains(&name) || is_harmless(name, config)
}
