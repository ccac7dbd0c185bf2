//! Adds Confluent's schema registry, REST proxy and ksqlDB to a scenario, with the settings that Trial acts on.

use toml::Table;
use trial_connect_api::is_harmless;
use trial_scenarios::secret::AllowList;
use trial_scenarios::server_properties::Configs;
use trial_scenarios::write::{DraftSection, Entry};
use trial_service_api::secret::Secrets;

use crate::connect::may_be_copied;
use crate::description::{Companions, settings_note};
use crate::write::{Outline, typed};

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
const IDLE: [&str; 12] = [
    "opts",
    "schema.registry.inter.instance.protocol",
    "schema.registry.url",
    "config.dir",
    "zookeeper.connect",
    "ksql.connect.url",
    "debug",
    "host.name",
    "host.port",
    "inter.instance.protocol",
    "kafkastore.connection.url",
    "port",
];

/// Instances of a service that have the same properties.
#[derive(Clone, Debug)]
pub(crate) struct Instances {
    /// The name of their service.
    pub name: String,
    pub count: u32,
    /// The tag of Confluent's image of the registry.
    pub version: Option<String>,
    pub config: Configs,
}

/// Adds one service of each kind, with all its instances. They get the settings of the first.
pub(crate) fn add_to(outline: &mut Outline, companions: &Companions) {
    add_registry(outline, &companions.registry);
    add_rest(outline, &companions.rest);
    add_ksql(outline, &companions.ksql);
}

fn add_registry(outline: &mut Outline, all: &[Instances]) {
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
        && !try_entry(outline, "registry", &mut entries, Entry::text("version", tag))
    {
        outline
            .notes
            .push(format!("the tag of {} names no release, so the registry follows the newest", first.name));
    }

    // A value that the scenario refuses, or that a newer name has set, counts as not obeyed.
    for (name, key, unit) in KEYS {
        let Some(value) = first.config.get(name) else { continue };
        if try_entry(outline, "registry", &mut entries, Entry::text(key, &format!("{value}{unit}"))) {
            obeyed.push(name);
        }
    }
    outline.has_registry = add_table(outline, ("registry", "a registry"), entries, all, &obeyed);
}

fn add_rest(outline: &mut Outline, all: &[Instances]) {
    const TIMEOUT: &str = "consumer.instance.timeout.ms";
    let Some(first) = all.first() else { return };
    let instances = all.iter().map(|it| it.count).sum::<u32>().min(INSTANCES_MAX);
    let mut entries = vec![Entry::value("instances", instances)];
    let mut obeyed = Vec::new();

    if let Some(value) = first.config.get(TIMEOUT)
        && try_entry(outline, "rest", &mut entries, Entry::text("instance_timeout", &format!("{value}ms")))
    {
        obeyed.push(TIMEOUT);
    }
    for client in ["producer", "consumer"] {
        // `consumer.request.timeout.ms` is the proxy's wait for records, and no setting of its consumers.
        let settings = first.config.iter().filter(|(name, _)| !name.starts_with("consumer.request."));
        let own = settings
            .filter_map(|(name, value)| Some((name, name.strip_prefix(client)?.strip_prefix('.')?, value)));
        obeyed.extend(try_configs(outline, ("rest", client), &mut entries, own.collect()));
    }
    add_table(outline, ("rest", "a REST proxy"), entries, all, &obeyed);
}

fn add_ksql(outline: &mut Outline, all: &[Instances]) {
    const SERVICE_ID: &str = "ksql.service.id";
    let Some((first, others)) = all.split_first() else { return };
    let mut surplus = Vec::from_iter(others.iter().map(|it| it.name.clone()));
    surplus.extend((first.count > 1).then(|| format!("the replicas of {}", first.name)));
    outline.notes.extend(settings_note("a scenario has one server of ksqlDB", &surplus));

    let mut entries = Vec::from_iter(first.config.get(SERVICE_ID).map(|id| Entry::text("service_id", id)));
    let settings = first.config.iter().map(|(name, value)| (name, name.as_str(), value)).collect();
    let mut obeyed = try_configs(outline, ("ksql", "config"), &mut entries, settings);
    obeyed.push(SERVICE_ID);
    add_table(outline, ("ksql", "ksqlDB"), entries, &all[..1], &obeyed);
}

/// Adds the settings that the scenario takes and acts on under `key`, and returns their names. Each setting comes with
/// its name in the source, its name in the scenario, and its value.
fn try_configs<'a>(
    outline: &mut Outline,
    (table, key): (&str, &str),
    entries: &mut Vec<Entry>,
    settings: Vec<(&'a String, &str, &String)>,
) -> Vec<&'a str> {
    let mut kept = Table::new();
    let mut names = Vec::new();
    for (name, own_name, value) in settings {
        // ksqlDB's table refuses a setting without effect, but a client's does not.
        let is_read = may_be_copied(name) && (table == "ksql" || AllowList::default().client_reads(own_name));
        let mut more = kept.clone();
        more.insert(own_name.to_owned(), typed(value));
        if is_read && try_entry(outline, table, &mut entries.clone(), Entry::value(key, more.clone())) {
            kept = more;
            names.push(name.as_str());
        }
    }

    entries.extend((!kept.is_empty()).then(|| Entry::value(key, kept)));
    names
}

/// Adds a service's table, with notes on all settings that are not `obeyed`. Returns false if it cannot run.
fn add_table(
    outline: &mut Outline,
    (table, label): (&str, &str),
    entries: Vec<Entry>,
    all: &[Instances],
    obeyed: &[&str],
) -> bool {
    let first = &all[0];
    if let Err(why) = outline.try_section(DraftSection::single(table, entries)) {
        outline.not_obeyed.insert(table.to_owned());
        outline.notes.push(format!("left out {}: {why}", first.name));
        return false;
    }

    outline.add_to_summary(label);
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
        // The other services only answer real clients, so a simulated run does not depend on their settings.
        if table == "registry" || outline.is_served {
            outline.not_obeyed.extend(deciding);
        }
    }
    true
}

/// Adds an entry to those of a table, if the scenario takes it.
fn try_entry(outline: &mut Outline, table: &str, entries: &mut Vec<Entry>, entry: Entry) -> bool {
    entries.push(entry);
    let is_taken = outline.try_section(DraftSection::single(table, entries.clone())).is_ok();
    if is_taken {
        outline.sections.pop();
    } else {
        entries.pop();
    }
    is_taken
}

fn is_idle(name: &str, config: &Configs) -> bool {
    let is_default = name == "kafkastore.topic" && config.get(name).is_some_and(|topic| topic == "_schemas");
    is_default
        || ["cub.", "ksql.logging."].iter().any(|start| name.starts_with(start))
        || IDLE.contains(&name)
        || is_harmless(name, config)
}
