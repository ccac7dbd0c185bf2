//! Turns a repository's clients into topics and workloads, and makes up the ends that are missing.
//!
//! Stand-ins have safe settings, so that only the user's can break a guarantee. A topic gets its clients if it
//! brings a new pair of a client's settings and a durability. Other topics only fill the load up to eight.
//!
//! At most 32 topics get a load. A function from one topic to another becomes a `pipeline` if it starts at the earliest
//! record, has its group to itself and is the only writer of its output. If its offsets are in its producer's transaction, it is
//! exactly-once. Any other transactional producer becomes a `bank`. The guarantee of a topic whose reader is made up
//! ends at the topic. Without a cluster in the files, there are three brokers in three zones with
//! `min.insync.replicas=2`, or as many as `--survive` and the topics need.

use toml::Table;
use trial_client::properties::ClientKind;
use trial_import_inputs::files::shown;
use trial_import_inputs::first_few;
use trial_scenarios::server_properties::Configs;
use trial_scenarios::write::{DraftSection, Entry};
use trial_sorted::{Sort, SortedSet};

use super::client::{AT_RUN_TIME, Offsets, STORE};
use super::creations::Durability;
use super::{Client, Clients, DeclaredTopic, Setting};
use crate::description::{Description, Topic, number};
use crate::layout::Layout;
use crate::notes::Gap;
use crate::topics::{LOADED_MAX, durability};
use crate::write::{KEYS, MEMBERS_MAX, typed};
use crate::{Place, tools};

/// The records per second of each producer.
const RATE: u32 = 10;
/// The time for a record in a consumer that commits in the background. Without any, no commit could come too early.
/// At first it keeps the consumer busy, so that its timer fires during a record.
const PROCESSING_MS: u32 = 1_000 / RATE;
/// Later it lets the consumer catch up after any outage, so that a time that Trial made up fails no run.
const LATER_PROCESSING: [(&str, &str); 2] = [("at", "19s"), ("processing_time", "2ms")];
/// The start of a consumer that begins at the latest record. It is after the load's, so that no race decides what it misses.
const LATE_START: &str = "6s";
/// The most clients of one kind on one topic.
const CLIENTS_MAX: usize = 3;
/// The most topics that get a load because they differ.
const DIFFERING_MAX: usize = 32;
const SAMPLE: &str = "sample";

/// Adds the topics that scripts and applications create or use, and gives every client a topic.
pub(crate) fn add_topics(cluster: &mut Description, layout: &Layout) {
    let mut clients = std::mem::take(&mut cluster.clients);
    clients.fit_to_brokers(&layout.config, cluster.is_assumed);
    let followed = add_scripted(&clients, cluster);
    clients.creations.retain(|it| !followed.contains(&it.place.file));
    let sound = Some(layout.sound_replicas());

    // The first application to start creates the topic, and Trial takes one that asks for a number of replicas, or for configs.
    clients.topics.stable_sort_by_key(|it| (it.replicas.is_none(), it.config.is_empty()));
    for declared in &clients.topics.clone() {
        if trial_scenarios::is_topic_name(&declared.name)
            && cluster.topics.iter().all(|it| it.name != declared.name)
        {
            let mut topic = declared.topic();
            if let Some(unknown) = declared.replicas.as_ref().filter(|it| !it.is_known()) {
                topic.replicas = sound;
                cluster.assume(
                    Gap::Setting,
                    format!("enough replicas for {}, since {} {AT_RUN_TIME}", topic.name, unknown.place),
                );
            }
            for unknown in declared.config.iter().filter(|it| !it.setting.is_known()) {
                let Setting { key, place, .. } = &unknown.setting;
                let is_of_format = ["compression.", "index."].iter().any(|it| unknown.name.contains(it));
                cluster.assume(
                    Gap::Setting.only_if(!is_of_format),
                    format!("a default for {}, since {key} at {place} {AT_RUN_TIME}", topic.name),
                );
            }
            clients.understood.extend(
                declared.config.iter().filter(|it| it.setting.is_known()).map(|it| it.setting.place.clone()),
            );
            cluster.topics.push(topic);
        }
    }

    let creates = layout.config.get("auto.create.topics.enable").is_none_or(|it| it == "true");
    // The real topic may be one that the brokers create with too few replicas.
    let creates_weak = creates
        && number(&layout.config, "default.replication.factor").unwrap_or(1) < layout.sound_replicas();
    guess_topics(&mut clients, Gap::Setting.only_if(creates_weak && !cluster.is_assumed), cluster);
    let mut created = Vec::new();
    let mut made_up = Vec::new();
    for name in clients.all.iter().flat_map(|it| &it.topics) {
        if cluster.topics.iter().all(|it| it.name != *name) {
            let is_created = creates && name != SAMPLE && !cluster.is_assumed;
            let (list, replicas) = if is_created { (&mut created, None) } else { (&mut made_up, sound) };
            list.push(name.clone());
            cluster.topics.push(Topic { name: name.clone(), replicas, ..Topic::default() });
        }
    }

    add_partitions_for_banks(&clients, layout, cluster);
    note_creations(&clients, &[&created[..], &made_up[..]].concat(), layout, cluster);
    if !created.is_empty() {
        cluster.notes.harmless().push(format!(
            "no file creates these topics, so they get the brokers' defaults: {}",
            first_few(&created)
        ));
    }
    if !made_up.is_empty() {
        cluster.assume(
            Gap::Harmless,
            format!("enough replicas for the topics that no file creates: {}", first_few(&made_up)),
        );
    }
    cluster.made_up_topics = made_up;
    cluster.clients = clients;
}

/// Gives the topics of transactional producers the two partitions that a `bank` needs.
fn add_partitions_for_banks(clients: &Clients, layout: &Layout, cluster: &mut Description) {
    let default = number(&layout.config, "num.partitions").unwrap_or(1);
    let is_bank = |name: &String| {
        clients
            .all
            .iter()
            .any(|it| it.kind == ClientKind::Producer && it.is_transactional && it.topics.contains(name))
    };

    let mut names = Vec::new();
    for topic in
        cluster.topics.iter_mut().filter(|it| is_bank(&it.name) && it.partitions.unwrap_or(default) < 2)
    {
        topic.partitions = Some(2);
        names.push(topic.name.clone());
    }
    if !names.is_empty() {
        cluster.assume(
            Gap::Harmless,
            format!("two partitions for {}, so that a transaction spans both", first_few(&names)),
        );
    }
}

/// Names the places that may create one of the `assumed` topics, and a weaker one than Trial's.
fn note_creations(clients: &Clients, assumed: &[String], layout: &Layout, cluster: &mut Description) {
    let default = number(&layout.config, "default.replication.factor").unwrap_or(1);
    let mut files = SortedSet::new();
    let mut places = Vec::new();
    for creation in &clients.creations {
        let is_sound = match creation.durability {
            Durability::BrokersDefault => default >= layout.sound_replicas(),
            Durability::Replicas(count) => count >= layout.sound_replicas(),
            Durability::Unknown => false,
        };
        let file = &creation.place.file;
        if !is_sound && files.insert(file) && !cluster.server_files.covers(file) {
            places.push(creation.place.to_string());
        }
    }

    if !assumed.is_empty() {
        let why = format!(
            "may create {} in a way that Trial does not read; write the real settings into the scenario from `trial import`, in place of this entry",
            first_few(assumed)
        );
        cluster.leave_out(Gap::Files, &why, &places);
    }
}

impl DeclaredTopic {
    pub(crate) fn topic(&self) -> Topic {
        let known = self.config.iter().filter(|it| it.setting.is_known());
        Topic {
            name: self.name.clone(),
            partitions: self.partitions.as_ref().and_then(Setting::number),
            replicas: self.replicas.as_ref().and_then(Setting::number),
            config: known.map(|it| (it.name.clone(), it.setting.value.clone())).collect(),
            assignments: Vec::new(),
        }
    }
}

/// Follows the scripts on paper. Those that a Compose file mounts have given their topics before.
///
/// Returns the files whose topics are all taken, or named in a note.
pub(crate) fn add_scripted(clients: &Clients, cluster: &mut Description) -> Vec<String> {
    let mut followed = Vec::new();
    let shell = trial_import_shell::Container {
        environment: &Configs::new(),
        read: &|_| None,
        list: &|_| Vec::new(),
        programs: &tools::TOOLS,
    };
    for (path, text) in &clients.scripts {
        let mut found = Description::default();
        let trace = shell.follow(&["bash", "-c", text].map(str::to_owned));
        tools::apply(&shown(path), &trace, &[], &mut found);

        let is_whole = !found.topics.is_empty() && found.notes.unknown().is_empty();
        found.topics.retain(|new| cluster.topics.iter().all(|known| known.name != new.name));
        if is_whole || !found.topics.is_empty() {
            followed.push(Place::new(&shown(path), 1).file);
        }
        if !found.topics.is_empty() {
            cluster.notes.append(found.notes);
        }
        cluster.topics.append(&mut found.topics);
    }
    followed
}

/// Gives each client without a topic one that lacks its kind of client.
fn guess_topics(clients: &mut Clients, gap: Gap, cluster: &mut Description) {
    for index in 0..clients.all.len() {
        let Client { kind, owner, topics, .. } = &clients.all[index];
        if !topics.is_empty() {
            continue;
        }

        let used = clients.all.iter().flat_map(|it| &it.topics);
        let known = Vec::from_iter(
            used.chain(cluster.topics.iter().map(|it| &it.name)).filter(|it| !it.starts_with('_')),
        );
        let is_open =
            |name: &&&String| !clients.all.iter().any(|it| it.kind == *kind && it.topics.contains(name));
        let name = known.iter().find(is_open).or(known.first()).map_or(SAMPLE.to_owned(), |it| (*it).clone());

        let verb = if *kind == ClientKind::Producer { "writes to" } else { "reads" };
        cluster.assume(gap, format!("that {owner} {verb} {name}, since its files do not name the topic"));
        clients.all[index].topics.push(name);
    }
}

/// Returns the workloads of the clients, and of the stand-ins.
pub(crate) fn workloads(cluster: &mut Description) -> Vec<DraftSection> {
    let clients = &cluster.clients.all;
    let Choice { loaded, alike, untested } = choose(cluster);
    let pipelines = pipelines(clients, &loaded);
    let mut tables = Vec::from_iter(pipelines.iter().map(|(from, to)| pipeline(from, to)));

    let mut unwritten = Vec::new();
    let mut unread = Vec::new();
    let mut crowded = SortedSet::new();
    for topic in &loaded {
        let mut on_topic = |kind| {
            let mut seen = SortedSet::new();
            let is_piped = |it: &Client| {
                pipelines.iter().any(|(from, to)| std::ptr::eq(it, *from) || std::ptr::eq(it, *to))
            };
            let all =
                clients.iter().filter(|it| it.kind == kind && it.topics.contains(topic) && !is_piped(it));
            let mut all = Vec::from_iter(all.filter(|it| seen.insert((it.group.clone(), signature(it)))));

            let mut kinds = SortedSet::new();
            let (first, rest): (Vec<&Client>, Vec<&Client>) =
                all.drain(..).partition(|it| kinds.insert(signature(it)));
            let kept = CLIENTS_MAX.saturating_sub(first.len()).min(rest.len());
            crowded.extend(rest[kept..].iter().map(|it| format!("{} on {topic}", it.owner)));
            [&first[..], &rest[..kept]].concat()
        };
        let (producers, consumers) = (on_topic(ClientKind::Producer), on_topic(ClientKind::Consumer));

        tables.extend(producers.iter().map(|it| producer(it, topic)));
        if producers.is_empty() && pipelines.iter().all(|(_, to)| to.topics[0] != *topic) {
            tables.push(DraftSection::producer(topic, RATE, KEYS));
            unwritten.push(topic.clone());
        }

        tables.extend(consumers.iter().map(|it| consumer(it, topic)));
        let is_judged = consumers.iter().any(|it| it.offsets != Offsets::Anonymous);
        if !is_judged && pipelines.iter().all(|(from, _)| from.topics[0] != *topic) {
            let safe = [("auto.offset.reset", "earliest"), ("isolation.level", "read_committed")];
            let config = safe.map(|(name, value)| (name.to_owned(), value.to_owned()));
            let mut reader = DraftSection::consumers(topic, Some(&format!("{topic}-readers")), 1, config);
            // The guarantee then ends at the topic, so that an outage of this reader fails no run.
            reader.extend(vec![Entry::text("promise", "none")]);
            tables.push(reader);
            unread.push(topic.clone());
        }
    }

    let owners = |is_meant: &dyn Fn(&Client) -> bool| {
        Vec::from_iter(SortedSet::from_iter(
            clients.iter().filter(|it| is_meant(it)).map(|it| it.owner.clone()),
        ))
    };
    let late = owners(&starts_at_end);
    let slow = owners(&|it| it.config.contains_key(STORE));
    let anonymous = owners(&|it| it.offsets == Offsets::Anonymous);
    let nameless = owners(&|it| {
        it.kind == ClientKind::Consumer && it.offsets == Offsets::Committed && it.group.is_none()
    });

    cluster.assume(Gap::Harmless, format!("a load of {RATE} records/s from each producer"));
    for (what, names) in [
        ("a producer with safe settings for".to_owned(), unwritten),
        ("a reader with safe settings for".to_owned(), unread),
        (format!("up to {PROCESSING_MS} ms for processing a record in"), slow),
        ("that records are written before the first start of".to_owned(), late),
        ("a name for the consumer group of".to_owned(), nameless),
    ] {
        if !names.is_empty() {
            cluster.assume(Gap::Harmless, format!("{what} {}", first_few(&names)));
        }
    }
    if !anonymous.is_empty() {
        let owners = first_few(&anonymous);
        cluster.notes.harmless().push(format!(
            "a consumer of {owners} has a new group at each start, so no guarantee is checked for it"
        ));
    }
    cluster.leave_out(
        Gap::Harmless,
        "clients with the settings of another on their topic",
        &Vec::from_iter(crowded),
    );
    cluster.leave_out(Gap::Harmless, "topics with the settings and the clients of another", &alike);
    cluster.leave_out(
        Gap::Client,
        &format!("the clients of topics beyond {DIFFERING_MAX}; choose with --topic"),
        &untested,
    );
    tables
}

/// The names of the topics, by what becomes of their clients.
struct Choice {
    loaded: Vec<String>,
    /// The topics for which a loaded one stands.
    alike: Vec<String>,
    untested: Vec<String>,
}

fn choose(cluster: &Description) -> Choice {
    let clients_of = |topic: &Topic| {
        Vec::from_iter(cluster.clients.all.iter().filter(|it| it.topics.contains(&topic.name)))
    };
    let mut topics = Vec::from_iter(cluster.topics.iter());
    topics.stable_sort_by_key(|topic| clients_of(topic).is_empty());

    let mut seen = SortedSet::new();
    let (first, rest): (Vec<&Topic>, Vec<&Topic>) = topics.into_iter().partition(|topic| {
        let before = seen.len();
        let signatures = clients_of(topic).into_iter().map(signature).chain([String::new()]);
        seen.extend(signatures.map(|it| (it, durability(topic))));
        seen.len() > before
    });

    let used = rest.into_iter().filter(|topic| !clients_of(topic).is_empty());
    let mut loaded = Vec::from_iter(first.into_iter().map(|topic| topic.name.clone()));
    let untested = loaded.split_off(DIFFERING_MAX.min(loaded.len()));
    let mut alike = Vec::from_iter(used.map(|topic| topic.name.clone()));
    loaded.extend(alike.drain(..LOADED_MAX.saturating_sub(loaded.len()).min(alike.len())));
    Choice { loaded, alike, untested }
}

/// Sums up all that decides how a client behaves.
fn signature(client: &Client) -> String {
    format!("{:?} {:?} {} {:?}", client.kind, client.offsets, client.is_transactional, config(client, ""))
}

/// Finds the functions from one topic to another that a pipeline can stand for.
fn pipelines<'a>(clients: &'a [Client], loaded: &[String]) -> Vec<(&'a Client, &'a Client)> {
    let mut pipelines: Vec<(&Client, &Client)> = Vec::new();
    let has_one_topic = |it: &Client| matches!(&it.topics[..], [only] if loaded.contains(only));
    for from in
        clients.iter().filter(|it| it.kind == ClientKind::Consumer && it.offsets == Offsets::Committed)
    {
        let own = |kind| {
            Vec::from_iter(
                clients.iter().filter(|it| it.kind == kind && it.owner == from.owner && it.link == from.link),
            )
        };
        let ([_], [to]) = (&own(ClientKind::Consumer)[..], &own(ClientKind::Producer)[..]) else { continue };
        let is_function = if to.is_transactional { from.is_transactional } else { from.link.is_some() };
        // A pipeline is taken to have committed before, which would hide that a new group starts at the end.
        let starts_early =
            from.value("auto.offset.reset") == Some("earliest") && !from.config.contains_key(STORE);
        if !(is_function && starts_early && has_one_topic(from) && has_one_topic(to)) {
            continue;
        }

        let is_only_writer = clients
            .iter()
            .filter(|it| it.kind == ClientKind::Producer && it.topics.contains(&to.topics[0]))
            .count()
            == 1;
        let source_of = |topic: &&String| {
            pipelines.iter().find(|(_, to)| to.topics[0] == **topic).map(|(from, _)| &from.topics[0])
        };
        let is_cycle =
            std::iter::successors(Some(&from.topics[0]), source_of).any(|topic| *topic == to.topics[0]);
        let has_own_group =
            clients.iter().filter(|it| it.kind == from.kind && group_of(it) == group_of(from)).count() == 1;
        if is_only_writer && has_own_group && !is_cycle {
            pipelines.push((from, to));
        }
    }
    pipelines
}

/// Returns the group that a consumer has in the scenario.
pub(crate) fn group_of(client: &Client) -> String {
    let fallback = || {
        format!("{}{}", client.owner, if client.offsets == Offsets::Anonymous { "-anonymous" } else { "" })
    };
    client.group.clone().filter(|_| client.offsets != Offsets::Anonymous).unwrap_or_else(fallback)
}

/// Returns the settings of one workload. Several may stand for one client, and must not fence each other.
fn config(client: &Client, topic: &str) -> Configs {
    let value = |(name, it): (&String, &super::client::InForce)| match name.as_str() {
        "group.instance.id" => (name.clone(), format!("{}-{topic}", client.owner)),
        _ => (name.clone(), it.value.clone()),
    };
    client.config.iter().map(value).collect()
}

fn inline(key: &str, config: Configs) -> Entry {
    Entry::value(key, Table::from_iter(config.into_iter().map(|(name, value)| (name, typed(&value)))))
}

fn producer(client: &Client, topic: &str) -> DraftSection {
    let mut config = config(client, topic);
    if !client.is_transactional {
        return DraftSection::producer(topic, RATE, KEYS)
            .commented(&client.home.to_string())
            .with_config(&config);
    }

    config.insert("transactional.id".to_owned(), format!("{}-{topic}", client.owner));
    let entries = vec![
        Entry::text("kind", "bank"),
        Entry::text("topic", topic),
        Entry::text("rate", &format!("{}/s", RATE / 2)),
    ];
    DraftSection::item("workload", entries).commented(&client.home.to_string()).with_config(&config)
}

fn starts_at_end(client: &Client) -> bool {
    client.is_judged() && client.value("auto.offset.reset") == Some("latest")
}

fn consumer(client: &Client, topic: &str) -> DraftSection {
    let group = (client.offsets != Offsets::Dropped).then(|| group_of(client));
    let mut table = DraftSection::consumers(topic, group.as_deref(), client.count.clamp(1, MEMBERS_MAX), []);
    if client.offsets == Offsets::Anonymous {
        table.extend(vec![Entry::text("promise", "none")]);
    }
    if starts_at_end(client) {
        table.extend(vec![Entry::text("start", LATE_START)]);
    }
    if client.config.contains_key(STORE) {
        let later = Table::from_iter(LATER_PROCESSING.map(|(key, value)| (key.to_owned(), value.into())));
        table.extend(vec![
            Entry::text("processing_time", &format!("{PROCESSING_MS}ms")),
            Entry::value("processing_time_changes", vec![later]),
        ]);
    }
    table.commented(&client.home.to_string()).with_config(&config(client, topic))
}

fn pipeline(from: &Client, to: &Client) -> DraftSection {
    let topic = &from.topics[0];
    let mut consumer = config(from, topic);
    // The pipeline commits by itself, after its records are written.
    consumer.remove("enable.auto.commit");
    let mut producer = config(to, topic);
    producer.extend(
        to.is_transactional.then(|| ("transactional.id".to_owned(), format!("{}-{topic}", to.owner))),
    );

    let entries = vec![
        Entry::text("kind", "pipeline"),
        Entry::text("from", topic),
        Entry::text("to", &to.topics[0]),
        Entry::text("group", &group_of(from)),
        Entry::value("clients", from.count.clamp(1, MEMBERS_MAX)),
        Entry::text("semantics", if to.is_transactional { "exactly-once" } else { "at-least-once" }),
        inline("consumer", consumer),
        inline("producer", producer),
    ];
    DraftSection::item("workload", entries).commented(&from.home.to_string())
}
