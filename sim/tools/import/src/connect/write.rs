//! Adds workers and connectors to a scenario, with the settings that Trial acts on.

use trial_connect::task::{self, TaskSettings};
use trial_connect::{ConnectDeployment, WorkerSettings, wrong_connector};
use trial_connector::{Validation, has_placeholder, is_harmless};
use trial_node::Span;
use trial_scenarios::Scenario;
use trial_scenarios::server_properties::Configs;
use trial_scenarios::write::DraftSection;
use trial_sorted::SortedSet;
use trial_text::format::counted;

use super::tables::Databases;
use super::{ConnectSetup, Connector, Workers, may_be_copied};
use crate::description::first_few;
use crate::write::Outline;

/// The most connectors in a scenario. Each is checked together with those before it.
const CONNECTORS_MAX: usize = 50;
/// Long enough for a source to store its offsets once, by default.
const DURATION_MIN: Span = Span::from_secs(90);
/// The default interval at which Strimzi looks for failed connectors.
const RECONCILIATION: Span = Span::from_secs(120);
const RENAMED_IN_DEBEZIUM: [(&str, &str); 5] = [
    ("database.server.name", "topic.prefix"),
    ("database.whitelist", "database.include.list"),
    ("schema.whitelist", "schema.include.list"),
    ("table.blacklist", "table.exclude.list"),
    ("table.whitelist", "table.include.list"),
];
const REGISTRY_SETTING: &str = "schema.registry.url";
const REGISTRY_URL: &str = "http://registry:8081";

impl ConnectSetup {
    /// Names the connectors as `not_obeyed` does if they are left out.
    pub(crate) fn labels(&self) -> Vec<String> {
        self.connectors.iter().map(|connector| label(connector.name())).collect()
    }
}

fn label(connector: &str) -> String {
    format!("connector {connector}")
}

/// Adds what can run, and returns false if that is no connector. `notes` gets what was assumed or left out.
pub(crate) fn add_to(outline: &mut Outline, setup: ConnectSetup, notes: &mut Vec<String>) -> bool {
    // Each connector counts as left out until it has been added.
    outline.not_obeyed.extend(setup.labels());
    let (workers, mut connectors) = one_cluster(setup, notes);
    let mut databases = Databases::default();
    let read_topics =
        Vec::from_iter(connectors.iter().flat_map(|connector| task::topics_of(&connector.config)));
    for connector in &mut connectors {
        rename_old_settings(connector, notes);
        databases.serve(connector, &read_topics);
    }

    let mut worker_config = workers.config;
    let configs = connectors.iter_mut().map(|connector| &mut connector.config).chain([&mut worker_config]);
    if configs.map(point_at_registry).sum::<usize>() > 0 {
        outline.sections.push(DraftSection::registry());
    }
    outline.sections.extend(databases.sections(notes));
    outline.duration = outline.duration.max(DURATION_MIN);

    let validation = WorkerSettings::validate(&worker_config);
    let worker_config =
        usable("the workers", worker_config, &[], &validation, notes, &mut outline.not_obeyed);
    outline.sections.push(DraftSection::connect(workers.count.unwrap_or(2), &worker_config));
    let settings = match read(outline) {
        Ok(Some(settings)) => settings,
        Ok(None) => return false,
        Err(why) => {
            notes.push(format!("left out Connect: {why}"));
            return false;
        }
    };

    let mut own_notes = Vec::new();
    let added = connectors.into_iter().filter_map(|it| add_connector(outline, it, &settings, &mut own_notes));
    let added = Vec::from_iter(added);
    if added.is_empty() {
        // What was assumed for them no longer matters, only why each was left out.
        *notes = own_notes;
        notes.push("left out Connect: the files have no connector that can run".to_owned());
        return false;
    }

    notes.append(&mut own_notes);
    outline.add_to_summary(&counted(added.len() as u64, "connector"));
    let read_topics = Vec::from_iter(added.iter().flat_map(task::topics_of));
    if !read_topics.is_empty() {
        notes.push(format!(
            "sinks get only what the imported sources write; if something else writes to {}, add a [[workload]] \
             in its format",
            first_few(&read_topics)
        ));
    }
    true
}

/// Picks the first cluster of workers, and its connectors.
fn one_cluster(setup: ConnectSetup, notes: &mut Vec<String>) -> (Workers, Vec<Connector>) {
    let ConnectSetup { workers: mut clusters, mut connectors, .. } = setup;
    let owns = |workers: &Workers, connector: &Connector| connector.owner.as_ref() == Some(&workers.name);
    let first_used = clusters.iter().position(|workers| connectors.iter().any(|it| owns(workers, it)));

    let workers = if clusters.is_empty() {
        notes.push(
            "assumed two workers with Connect's defaults; import their properties or KafkaConnect too"
                .to_owned(),
        );
        Workers { name: String::new(), count: None, config: Configs::new() }
    } else {
        clusters.remove(first_used.unwrap_or_default())
    };

    let mut others = Vec::from_iter(clusters.iter().map(|other| other.name.clone()));
    let foreign = connectors.extract_if(.., |connector| clusters.iter().any(|other| owns(other, connector)));
    others.extend(foreign.map(|connector| connector.name().to_owned()));
    let surplus = connectors.split_off(connectors.len().min(CONNECTORS_MAX));
    others.extend(surplus.iter().map(|connector| connector.name().to_owned()));
    if !others.is_empty() {
        let why =
            format!("a scenario has one cluster of workers, with up to {CONNECTORS_MAX} imported connectors");
        notes.push(format!("left out ({why}): {}", first_few(&others)));
    }
    (workers, connectors)
}

/// Gives the settings of Debezium 1 their present names.
fn rename_old_settings(connector: &mut Connector, notes: &mut Vec<String>) {
    if !connector.class().starts_with("io.debezium.") {
        return;
    }
    for (old, new) in RENAMED_IN_DEBEZIUM {
        if let Some(value) = connector.config.remove(old) {
            connector.config.entry(new.to_owned()).or_insert(value);
            notes.push(format!("took {old} as {new}, which is its name since Debezium 2"));
        }
    }
}

/// Replaces the addresses of schema registries, and returns their number.
fn point_at_registry(config: &mut Configs) -> usize {
    let urls = config.iter_mut().filter(|(name, _)| name.ends_with(REGISTRY_SETTING));
    urls.map(|(_, url)| REGISTRY_URL.clone_into(url)).count()
}

/// Adds a connector and returns its config, unless the scenario would be refused with it.
fn add_connector(
    outline: &mut Outline,
    mut connector: Connector,
    settings: &TaskSettings,
    notes: &mut Vec<String>,
) -> Option<Configs> {
    let name = connector.name().to_owned();
    connector.config.insert("name".to_owned(), name.clone());

    let mut own_notes = Vec::new();
    let mut not_obeyed = SortedSet::new();
    let validation = task::validate(&connector.config, settings);
    let mut config =
        usable(&name, connector.config, &connector.replaced, &validation, &mut own_notes, &mut not_obeyed);
    let mistake = wrong_connector(&config, settings).into_iter().next();
    config.remove("name");

    let auto_restart = connector.is_restarted.then_some(RECONCILIATION);
    outline.sections.push(DraftSection::connector(&name, auto_restart, &config));
    if let Err(why) = read(outline) {
        outline.sections.pop();
        let why = mistake.map_or(why, |(_, what)| what);
        notes.push(format!("left out the connector {name}: {why}"));
        return None;
    }
    outline.not_obeyed.remove(&label(&name));
    notes.append(&mut own_notes);
    outline.not_obeyed.extend(not_obeyed);
    Some(config)
}

/// Keeps the settings that something has read and that hold nothing private. `replaced` names those with our own values.
fn usable(
    owner: &str,
    mut config: Configs,
    replaced: &[&str],
    validation: &Validation,
    notes: &mut Vec<String>,
    not_obeyed: &mut SortedSet<String>,
) -> Configs {
    let unread = Vec::from_iter(validation.left_out(&config).into_iter().map(str::to_owned));
    let is_ours = |name: &str| replaced.contains(&name) || name.ends_with(REGISTRY_SETTING);

    let given = config.clone();
    let decides = |name: &String| !is_harmless(name, &given);
    let unimplemented = config.extract_if(.., |name, _| unread.contains(name) && decides(name));
    let unimplemented = Vec::from_iter(unimplemented.map(|(name, _)| name));
    let idle =
        config.extract_if(.., |name, _| unread.contains(name) || !(is_ours(name) || may_be_copied(name)));
    let idle = Vec::from_iter(idle.map(|(name, _)| name));
    let unresolved = config.extract_if(.., |_, value| has_placeholder(value));
    let unresolved = Vec::from_iter(unresolved.map(|(name, _)| name));
    not_obeyed.extend(unresolved.iter().filter(|name| decides(name)).chain(&unimplemented).cloned());

    for (why, names) in [
        ("not implemented, so the original may behave differently", unimplemented),
        ("logins, addresses and other settings that have no effect here", idle),
        ("a placeholder stands for their values, so their defaults apply", unresolved),
    ] {
        notes.extend(
            (!names.is_empty()).then(|| format!("left out of {owner} ({why}): {}", names.join(", "))),
        );
    }
    config
}

/// Reads the scenario so far, and returns what its workers give their tasks.
fn read(outline: &Outline) -> Result<Option<TaskSettings>, String> {
    let scenario = Scenario::to_serve("", &outline.draft().to_string()).map_err(|error| error.what)?;
    Ok(ConnectDeployment::of(&scenario).map(|connect| connect.worker_config(&scenario).tasks))
}
