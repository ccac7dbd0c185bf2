//! Drafts the scenario file, with a modest load and the chosen failure.
//!
//! Without clients in the files, the load is 200 keyed records per second on up to eight topics, with Kafka's client
//! defaults and `auto.offset.reset=earliest`. `--fail zone` hits the rack with the most controllers, and `--fail
//! broker` the leader of the first partition. With `--fail region`, the power never returns.

use toml::{Table, Value};
use trial_import_inputs::first_few;
use trial_node::Span;
use trial_run_record::Reservation;
use trial_runner::ReadScenario;
use trial_scenarios::Scenario;
use trial_scenarios::server_properties::{Configs, LeftOut};
use trial_scenarios::write::{ClusterSpec, Draft, DraftSection, Entry, FaultTarget};
use trial_sorted::{Sort, SortedSet};
use trial_text::format::counted;

use crate::clients::load;
use crate::description::{Description, Group, Node, Topic, number};
use crate::layout::Layout;
use crate::notes::Gap;
use crate::topics::{LOADED_MAX, durability};
use crate::{Design, FailingPart, ImportError, ImportOptions, Imported};

/// Records per second, over all topics.
const RATE: u32 = 200;
/// Keys reach every partition, and compacted topics need them.
pub(crate) const KEYS: u32 = 10_000;
const GROUPS_PER_TOPIC_MAX: usize = 3;
pub(crate) const MEMBERS_MAX: u32 = 3;
/// The consumer's default `session.timeout.ms`.
const SESSION_TIMEOUT_MS: u32 = 45_000;
/// By then the groups have formed.
const FAILURE_AT: Span = Span::from_secs(15);
/// The time that a failure lasts after the controller has noticed it. It exceeds the clients' timeouts.
const DEGRADED_S: u32 = 51;

/// A scenario while it is put together.
pub(crate) struct Outline {
    summary: String,
    pub about: String,
    pub duration: Span,
    pub sections: Vec<DraftSection>,
    pub notes: Vec<String>,
    /// The settings of services that were left out although they can change what is delivered.
    pub not_obeyed: SortedSet<String>,
    /// The user's groups that have a workload.
    pub groups: SortedSet<String>,
    pub has_topics: bool,
    pub has_registry: bool,
    /// True if it stands in for a Compose project, and so must make up no records.
    pub is_served: bool,
    pub design: Design,
}

impl Outline {
    pub fn new(origin: &str, summary: String) -> Outline {
        Outline {
            about: format!("Imported from {origin}: {summary}."),
            summary,
            duration: Span::from_secs(20),
            sections: Vec::new(),
            notes: Vec::new(),
            not_obeyed: SortedSet::new(),
            groups: SortedSet::new(),
            has_topics: true,
            has_registry: false,
            is_served: false,
            design: Design::default(),
        }
    }

    /// Names one more kind of part.
    pub fn add_to_summary(&mut self, part: &str) {
        let longer = format!("{}, {part}", self.summary);
        self.about = self.about.replacen(&self.summary, &longer, 1);
        self.summary = longer;
    }

    /// Adds a section and returns the scenario so far, unless that would be refused.
    pub fn try_section(&mut self, section: DraftSection) -> Result<Scenario, String> {
        self.sections.push(section);
        let read = Scenario::to_serve("", &self.draft().to_string());
        if read.is_err() {
            self.sections.pop();
        }
        read.map_err(|error| error.what)
    }

    pub fn draft(&self) -> Draft {
        let mut draft = Draft::new("imported", &self.about, self.duration);
        draft.sections.clone_from(&self.sections);
        if !self.has_topics {
            draft.declare_no_topics();
        }
        draft
    }

    pub fn finish(self, left_out: &LeftOut) -> Imported {
        let mut draft = self.draft();
        draft.declare_not_obeyed(left_out.not_obeyed.iter().chain(&self.not_obeyed).cloned().collect());
        let unknown = self.design.unknown.iter().map(|Reservation { kind, what, .. }| {
            DraftSection::item("unknown", vec![Entry::text("kind", kind.name()), Entry::text("what", what)])
        });
        draft.sections.splice(..0, unknown);

        let mut seen = SortedSet::new();
        let notes = self.notes.into_iter().chain(left_out.notes()).filter(|note| seen.insert(note.clone()));
        draft.notes = notes.map(|note| note.replace(char::is_control, " ")).collect();
        Imported {
            toml: draft.to_string(),
            summary: self.summary,
            notes: draft.notes,
            timeline: Vec::new(),
            files: Vec::new(),
            ports: None,
            replacement: None,
            design: self.design,
        }
    }
}

/// Outlines the scenario of a single cluster.
pub(crate) fn outline(
    mut cluster: Description,
    layout: &Layout,
    options: &ImportOptions,
) -> Result<Outline, ImportError> {
    let mut outline = Outline::new(&cluster.origin, summary(&cluster, layout));
    let mut tables = vec![cluster_table(&cluster, layout)];

    if let Some(failure) = &options.failure {
        tables.push(power_off(&mut outline, FAILURE_AT, failure, &cluster, layout)?);
    }
    if !options.no_load && !cluster.clients.is_empty() {
        tables.extend(load::workloads(&mut cluster));
        outline.groups = cluster.clients.all.iter().map(load::group_of).collect();
        outline.add_to_summary(&cluster.clients.in_words());
    } else if !options.no_load {
        tables.extend(workloads(&mut cluster, layout, &[]));
        outline.groups = cluster.groups.iter().map(|group| group.id.clone()).collect();
    }
    outline.design = Design::take_from(&mut cluster, layout, &mut outline.not_obeyed);
    if !cluster.quotas.is_empty() {
        tables.push(DraftSection::client_quotas(Span::from_secs(4), cluster.quotas));
    }
    if let Some(machine) = &cluster.machine {
        tables.push(DraftSection::machine(&machine.kind, machine.volume, machine.volume_gib));
    }
    tables.extend(cluster.topics.iter().map(|topic| topic_table(topic, layout)));

    Ok(Outline {
        sections: tables,
        notes: cluster.notes.lines().to_vec(),
        has_topics: !cluster.topics.is_empty(),
        ..outline
    })
}

/// Returns the fault, and makes the scenario long enough for it.
pub(crate) fn power_off(
    outline: &mut Outline,
    at: Span,
    failure: &FailingPart,
    cluster: &Description,
    layout: &Layout,
) -> Result<DraftSection, ImportError> {
    let (target, subject) = target(failure, cluster, layout)?;
    let noticed_s = number(&layout.config, "broker.session.timeout.ms").unwrap_or(9_000) / 1_000;
    let lasts_s = DEGRADED_S + noticed_s;
    let lasts = Span::from_secs(lasts_s.into());

    outline.about += &format!(" {subject} loses power for {lasts_s} s.");
    outline.duration = at + lasts + Span::from_secs(15);
    Ok(DraftSection::power_off(at, target, lasts))
}

fn summary(cluster: &Description, layout: &Layout) -> String {
    let counts = [
        (layout.brokers.len(), "broker"),
        (layout.controllers.len(), "dedicated controller"),
        (layout.zones().len(), "zone"),
        (cluster.topics.len(), "topic"),
        (cluster.topics.iter().filter_map(|topic| topic.partitions).sum::<u32>() as usize, "partition"),
    ];
    let present = counts.into_iter().filter(|(count, _)| *count > 0);
    present.map(|(count, noun)| counted(count as u64, noun)).collect::<Vec<_>>().join(", ")
}

pub(crate) fn cluster_table(cluster: &Description, layout: &Layout) -> DraftSection {
    let Layout { brokers, controllers, config, .. } = layout;
    let racks = |nodes: &[Node]| nodes.iter().filter_map(|node| node.rack.clone()).collect();
    let combined = brokers.iter().filter(|node| node.is_controller).count();
    let by_default = if controllers.is_empty() { brokers.len() } else { 0 };
    let table = DraftSection::cluster(&ClusterSpec {
        nodes: brokers.len() as u32,
        controllers: controllers.len() as u32,
        combined: (combined != by_default).then_some(combined as u32),
        racks: racks(brokers),
        controller_racks: racks(controllers),
        supervisor: cluster.supervisor,
        kafka: cluster.kafka(),
        features: cluster.own_features(),
        config: config.clone(),
        ..ClusterSpec::default()
    });

    let ids: Option<Vec<i32>> = brokers.iter().map(|node| node.id).collect();
    match ids.filter(|ids| !layout.keeps_ids && ids.iter().zip(1..).any(|(id, own)| *id != own)) {
        Some(ids) => table.commented(&format!("broker-1 and up stand for your ids {ids:?}")),
        None => table,
    }
}

pub(crate) fn topic_table(topic: &Topic, layout: &Layout) -> DraftSection {
    let partitions = topic.partitions.unwrap_or(1);
    let table = DraftSection::topic(&topic.name, partitions, topic.replicas.unwrap_or(1), &topic.config);
    if topic.assignments.len() != partitions as usize {
        return table;
    }

    let hosts = |ids: &Vec<i32>| ids.iter().filter_map(|id| layout.host(*id)).collect();
    table.assigned(topic.assignments.iter().map(hosts).collect())
}

/// A producer for each of the first topics, and the groups that read it or else a new one. All consumers get `shared`.
/// The cluster keeps only the groups that get a workload.
pub(crate) fn workloads(
    cluster: &mut Description,
    layout: &Layout,
    shared: &[(&str, &str)],
) -> Vec<DraftSection> {
    let loaded = &cluster.topics[..cluster.topics.len().min(LOADED_MAX)];
    let mut tested = SortedSet::from_iter(loaded.iter().map(durability));
    let untested =
        cluster.topics.iter().filter(|it| !it.name.starts_with('_') && tested.insert(durability(it)));
    let untested = Vec::from_iter(untested.map(|it| it.name.clone()));

    let mut tables = Vec::new();
    let mut used = SortedSet::new();
    for topic in loaded {
        let rate = cluster.rates.get(&topic.name).copied().unwrap_or(RATE / loaded.len() as u32);
        tables.push(DraftSection::producer(&topic.name, rate, KEYS));

        let stand_in = Group { id: format!("{}-readers", topic.name), ..Group::default() };
        let readers =
            cluster.groups.iter().filter(|group| group.topics.contains(&topic.name) && !group.id.is_empty());
        let mut readers: Vec<&Group> = readers.collect();
        readers.stable_sort_by_key(|group| group.members == 0);
        readers.resize(readers.len().clamp(1, GROUPS_PER_TOPIC_MAX), &stand_in);
        for group in readers {
            let is_new = used.insert(group.id.clone());
            let is_joint = cluster.is_of_evidence && group.topics.len() > 1;
            let others = loaded
                .iter()
                .map(|it| it.name.as_str())
                .filter(|name| is_joint && *name != topic.name && group.topics.contains(*name));
            if is_new || !is_joint {
                tables.push(consumers(topic, others.collect(), group, &layout.config, shared));
            }
        }
    }

    let (measured, assumed): (Vec<_>, Vec<_>) =
        loaded.iter().map(|topic| topic.name.clone()).partition(|name| cluster.rates.contains_key(name));
    let mut loads = Vec::from_iter(
        (!measured.is_empty()).then(|| format!("measured the load on {}", first_few(&measured))),
    );
    if measured.is_empty() || !assumed.is_empty() {
        let rate = RATE as usize * assumed.len().max(1) / loaded.len().max(1);
        let load = format!("a load of {rate} records/s on {}", first_few(&assumed));
        loads.push(format!("assumed {load}"));
        cluster.made_up.push(load);
    }
    cluster.made_up.push("the settings of all producers and consumers".to_owned());
    cluster.notes.harmless().push(format!(
        "{}, with at most {MEMBERS_MAX} consumers per group and topic; clients have Kafka's defaults, except auto.offset.reset=earliest",
        loads.join("; ")
    ));
    let idle = cluster.groups.extract_if(.., |group| !used.contains(&group.id));
    let idle = Vec::from_iter(idle.map(|group| group.id));
    cluster.leave_out(
        Gap::Harmless,
        &format!("groups beyond {GROUPS_PER_TOPIC_MAX} for each topic with a load"),
        &idle,
    );
    cluster.leave_out(
        Gap::Client,
        &format!("a load on more than {LOADED_MAX} topics that differ; choose with --topic"),
        &untested,
    );
    tables
}

fn consumers(
    topic: &Topic,
    more_topics: Vec<&str>,
    group: &Group,
    brokers: &Configs,
    shared: &[(&str, &str)],
) -> DraftSection {
    let session_ms = SESSION_TIMEOUT_MS
        .max(number(brokers, "group.min.session.timeout.ms").unwrap_or(0))
        .min(number(brokers, "group.max.session.timeout.ms").unwrap_or(u32::MAX));
    let session = ("session.timeout.ms", session_ms.to_string());
    let config = match session_ms {
        _ if group.consumer_protocol => vec![("group.protocol", "consumer".to_owned())],
        SESSION_TIMEOUT_MS => Vec::new(),
        // The default heartbeat, every 3 s, is too rare for such a session.
        ..6_000 => vec![session, ("heartbeat.interval.ms", (session_ms / 3).to_string())],
        _ => vec![session],
    };

    // With a promise the default is `latest`, and a reader that Trial made up must not be the one to lose records.
    let has_reset = shared.iter().any(|(name, _)| *name == "auto.offset.reset");
    let reset = (!has_reset).then_some(&("auto.offset.reset", "earliest"));
    let shared = shared.iter().chain(reset).map(|(name, value)| (*name, (*value).to_owned()));
    let config = config.into_iter().chain(shared).map(|(name, value)| (name.to_owned(), value));
    let clients = group.members.clamp(1, MEMBERS_MAX);
    if more_topics.is_empty() {
        return DraftSection::consumers(&topic.name, Some(&group.id), clients, config);
    }

    let mut entries = vec![
        Entry::text("kind", "consume"),
        Entry::text("topic", &topic.name),
        Entry::value("more_topics", more_topics),
        Entry::text("group", &group.id),
        Entry::value("clients", clients),
    ];
    let config = Table::from_iter(config.map(|(name, value)| (name, typed(&value))));
    entries.extend((!config.is_empty()).then(|| Entry::value("config", config)));
    DraftSection::item("workload", entries)
}

/// Converts a config's value, so that a number or a boolean gets no quotes.
pub(crate) fn typed(value: &str) -> Value {
    value.parse().map(Value::Integer).or(value.parse().map(Value::Boolean)).unwrap_or(value.into())
}

/// The fault's target, and its description.
fn target(
    failure: &FailingPart,
    cluster: &Description,
    layout: &Layout,
) -> Result<(FaultTarget, String), ImportError> {
    Ok(match (failure, cluster.topics.first()) {
        (FailingPart::Region(_), _) => {
            let what = "a region needs a mirror to another; add your mm2.properties or KafkaMirrorMaker2";
            return Err(ImportError::new("--fail", what));
        }
        (FailingPart::Controller, _) => (FaultTarget::Controller, "The active controller".to_owned()),
        (FailingPart::Broker, None) => (FaultTarget::Host("broker-1".to_owned()), "A broker".to_owned()),
        (FailingPart::Broker, Some(Topic { name, .. })) => {
            (FaultTarget::LeaderOf(format!("{name}-0")), format!("The leader of {name}-0"))
        }
        (FailingPart::Zone(wanted), _) => {
            let zones = Vec::from_iter(layout.zones());
            let weight = |zone: &&String| {
                let nodes: Vec<&Node> =
                    layout.nodes().filter(|node| node.rack.as_ref() == Some(zone)).collect();
                (nodes.iter().filter(|node| node.is_controller).count(), nodes.len())
            };
            let candidates =
                zones.iter().rev().filter(|zone| wanted.as_ref().is_none_or(|wanted| wanted == *zone));
            let unknown =
                || ImportError::new("--fail", format!("there is no such zone, only {}", first_few(&zones)));
            let zone = candidates.max_by_key(weight).ok_or_else(unknown)?;
            (FaultTarget::Rack(zone.clone()), format!("Zone {zone}"))
        }
    })
}
