//! Adds workers and connectors to a scenario, with the settings that Trial acts on.

use trial_connect_api::{Converter, ConverterRole, Settings, Validation, is_harmless};
use trial_connect_worker::task::{self, TaskSettings};
use trial_connect_worker::{ConnectDeployment, WorkerSettings, wrong_connector};
use trial_import_inputs::first_few;
use trial_node::Span;
use trial_scenarios::Scenario;
use trial_scenarios::server_properties::Configs;
use trial_scenarios::write::Entry;
use trial_sorted::SortedSet;
use trial_text::format::counted;

use super::adapt::{adapt, is_template};
use super::tables::Databases;
use super::{ConnectSetup, Connector, WORKERS_MAX, Workers, may_be_copied};
use crate::sections;
use crate::write::Outline;

/// The most connectors in a scenario. Each is checked together with those before it.
const CONNECTORS_MAX: usize = 50;
/// Long enough for a source to store its offsets once, by default.
const DURATION_MIN: Span = Span::from_secs(90);
/// The default interval at which Strimzi looks for failed connectors.
const RECONCILIATION: Span = Span::from_secs(120);
const REGISTRY_SETTING: &str = "schema.registry.url";
const REGISTRY_URL: &str = "http://registry:8081";

impl ConnectSetup {
    /// Names the connectors as `unsupported` does if they are left out.
    pub(crate) fn labels(&self) -> Vec<String> {
        self.connectors.iter().map(|connector| label(connector.name())).collect()
    }

    /// Picks the first cluster of workers, and its connectors.
    pub(crate) fn one_cluster(&self, notes: &mut Vec<String>) -> (Option<Workers>, Vec<Connector>) {
        let ConnectSetup { workers: mut clusters, mut connectors, .. } = self.clone();
        let owns = |workers: &Workers, connector: &Connector| connector.owner.as_ref() == Some(&workers.name);
        let first_used = clusters.iter().position(|workers| connectors.iter().any(|it| owns(workers, it)));
        let workers = (!clusters.is_empty()).then(|| clusters.remove(first_used.unwrap_or_default()));

        let mut others = Vec::from_iter(clusters.iter().map(|other| other.name.clone()));
        let foreign =
            connectors.extract_if(.., |connector| clusters.iter().any(|other| owns(other, connector)));
        others.extend(foreign.map(|connector| connector.name().to_owned()));
        let surplus = connectors.split_off(connectors.len().min(CONNECTORS_MAX));
        others.extend(surplus.iter().map(|connector| connector.name().to_owned()));
        if !others.is_empty() {
            let why = format!(
                "a scenario has one cluster of workers, with up to {CONNECTORS_MAX} imported connectors"
            );
            notes.push(format!("left out ({why}): {}", first_few(&others)));
        }
        (workers, connectors)
    }
}

fn label(connector: &str) -> String {
    format!("connector {connector}")
}

/// Adds what can run, and returns false if that is no connector. `notes` then gets only the reasons.
pub(crate) fn add_to(
    outline: &mut Outline,
    workers: Option<&Workers>,
    mut connectors: Vec<Connector>,
    notes: &mut Vec<String>,
) -> bool {
    let mut assumed = Vec::new();
    let plain = Workers { name: String::new(), count: None, config: Configs::new() };
    if workers.is_none() {
        let way_out = "import their properties, Compose file or KafkaConnect too";
        assumed.push(format!("assumed two workers with Connect's defaults; {way_out}"));
    }

    let mut databases = Databases::default();
    connectors.iter_mut().for_each(|connector| adapt(connector, &mut assumed));
    let read_topics =
        Vec::from_iter(connectors.iter().flat_map(|connector| task::topics_of(&connector.config)));
    for connector in &mut connectors {
        databases.serve(connector, &read_topics);
        point_at_registry(&mut connector.config, outline);
    }
    outline.sections.extend(databases.sections(!outline.is_served, &mut assumed));

    let Some(settings) = add_workers(outline, workers.unwrap_or(&plain), &mut assumed) else {
        notes.extend(assumed.pop());
        return false;
    };
    let mut own_notes = Vec::new();
    let added = connectors.into_iter().filter_map(|it| add_connector(outline, it, &settings, &mut own_notes));
    let added = Vec::from_iter(added);
    if added.is_empty() {
        notes.append(&mut own_notes);
        return false;
    }

    notes.extend(assumed.into_iter().chain(own_notes));
    outline.add_to_summary(&counted(added.len() as u64, "connector"));
    if outline.is_served {
        let note = "connectors get empty, simulated databases and reach no other system; only Datagen writes records";
        notes.push(note.to_owned());
    } else {
        outline.duration = outline.duration.max(DURATION_MIN);
        feed_sinks(outline, &added, &settings, notes);
    }
    true
}

/// Adds workers and returns what they give their tasks. If they cannot run, the last of `notes` says why.
pub(crate) fn add_workers(
    outline: &mut Outline,
    workers: &Workers,
    notes: &mut Vec<String>,
) -> Option<TaskSettings> {
    let mut config = workers.config.clone();
    point_at_registry(&mut config, outline);
    let validation = WorkerSettings::validate(&config);
    let config = usable("the workers", config, &[], &validation, notes, &mut outline.not_obeyed);
    notes.extend(validation.gaps.iter().map(|gap| format!("the workers: {gap}")));

    match outline.try_section(sections::connect(workers.count.unwrap_or(2).min(WORKERS_MAX), &config)) {
        Ok(scenario) => {
            if outline.is_served {
                outline.add_to_summary("Connect");
            }
            tasks_of(&scenario)
        }
        Err(why) => {
            outline.not_obeyed.insert("connect".to_owned());
            notes.push(format!("left out Connect: {why}"));
            None
        }
    }
}

fn tasks_of(scenario: &Scenario) -> Option<TaskSettings> {
    ConnectDeployment::of(scenario).map(|connect| connect.worker_config(scenario).tasks)
}

/// Gives a stand-in records if it is the only connector. Any other sink, and any transform, needs certain fields.
fn feed_sinks(outline: &mut Outline, added: &[Configs], settings: &TaskSettings, notes: &mut Vec<String>) {
    let mut topics = Vec::from_iter(added.iter().flat_map(task::topics_of));
    if let [sink] = added
        && sink.get("connector.class").is_some_and(|class| settings.plugins.find(class).is_none())
        && Settings::new(sink).optional("transforms").is_none()
        && let Some(topic) = topics.first().filter(|topic| trial_scenarios::is_topic_name(topic))
        && let Some(feed) = feed_for(topic, sink, &settings.worker)
        && outline.try_section(sections::connector("sample-feed", None, &feed)).is_ok()
    {
        notes.push(format!("added the connector sample-feed, which writes numbered records to {topic}"));
        topics.remove(0);
    }

    if !topics.is_empty() {
        notes.push(format!(
            "sinks get only what the imported sources write; if something else writes to {}, add a [[workload]] \
             in its format",
            first_few(&topics)
        ));
    }
}

/// Returns the config of a generator whose records `sink` can read.
fn feed_for(topic: &str, sink: &Configs, worker: &Configs) -> Option<Configs> {
    const CONVERTER: &str = "value.converter";
    let own = [
        ("connector.class", "Generator"),
        ("kafka.topic", topic),
        ("max.interval", "200"),
        ("topic.creation.default.partitions", "-1"),
        ("topic.creation.default.replication.factor", "-1"),
    ];
    let mut feed = Configs::from(own.map(|(name, value)| (name.to_owned(), value.to_owned())));

    let owner = if sink.contains_key(CONVERTER) { sink } else { worker };
    match Converter::read(&mut Settings::new(owner), ConverterRole::Value) {
        Some(converter) if converter.class().ends_with("ByteArrayConverter") => {
            feed.insert(CONVERTER.to_owned(), "StringConverter".to_owned());
        }
        Some(converter) if !converter.takes_structs() => return None,
        _ => {
            let names =
                ["", ".schemas.enable", ".schema.registry.url"].map(|end| format!("{CONVERTER}{end}"));
            feed.extend(names.into_iter().filter_map(|name| Some((name.clone(), owner.get(&name)?.clone()))));
        }
    }
    Some(feed)
}

/// Replaces the addresses of schema registries, and gives the scenario one if there are any.
fn point_at_registry(config: &mut Configs, outline: &mut Outline) {
    for (_, url) in config.iter_mut().filter(|(name, _)| name.ends_with(REGISTRY_SETTING)) {
        REGISTRY_URL.clone_into(url);
        if !std::mem::replace(&mut outline.has_registry, true) {
            outline.sections.push(sections::registry());
        }
    }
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

    let generates = Entry::text("generates", if connector.is_generator() { "always" } else { "never" });

    let mut own_notes = Vec::new();
    let mut not_obeyed = SortedSet::new();
    let validation = task::validate(&connector.config, settings);
    let mut config = usable(
        &name,
        connector.config.clone(),
        &connector.replaced,
        &validation,
        &mut own_notes,
        &mut not_obeyed,
    );
    let mistake = wrong_connector(&config, settings).into_iter().next();
    config.remove("name");

    let auto_restart = connector.is_restarted.then_some(RECONCILIATION);
    let mut section = sections::connector(&name, auto_restart, &config);
    section.extend(Vec::from_iter(outline.is_served.then_some(generates)));
    let scenario = match outline.try_section(section) {
        Ok(scenario) => scenario,
        Err(why) => {
            let why = mistake.map_or(why, |(_, what)| what);
            notes.push(format!("left out the connector {name}: {why}"));
            // Another connector of this name may have taken the label away.
            outline.not_obeyed.insert(label(&name));
            return None;
        }
    };

    // What a stand-in does depends on its entry in the scenario.
    let gaps = task::validate(&connector.config, &tasks_of(&scenario)?).gaps;
    own_notes.extend(gaps.iter().map(|gap| format!("{name}: {gap}")));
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
    let unresolved = config.extract_if(.., |name, value| is_template(name, value));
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
