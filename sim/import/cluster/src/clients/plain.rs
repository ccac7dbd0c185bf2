//! Reads the clients that no framework builds.
//!
//! Each place at which code builds a client gives one. So does each settings file in a module without such code, if it
//! shows whether it is a producer's or a consumer's. A file with several sections for one kind of client gives a client
//! for each.
//!
//! A settings file is a properties file with `bootstrap.servers`, or one that is named after a producer or consumer.
//! For librdkafka it may also be an `.ini`, `.conf`, `.config` or `.cfg` file, `appsettings.json`, or YAML or JSON that
//! the code names. A file without code is librdkafka's if it is an INI file, is named after librdkafka or kcat, or has
//! a setting that only librdkafka has. Otherwise it is Java's. Topics come from `ProducerRecord`, `produce`,
//! `subscribe`, or a key that ends in `topic`.

use trial_client::properties::{ClientKind, advice_if_unknown};
use trial_import_inputs::files::{extension, shown};
use trial_import_inputs::is_appsettings;
use trial_scenarios::server_properties::Configs;
use trial_sorted::{Sort, SortedSet};
use trial_text::folded;

use super::client::{Client, Spelling};
use super::code::{Scope, Source};
use super::libraries::Library;
use super::sections::Sections;
use super::settings::{Setting, Settings};
use super::sites::{self, LIBRDKAFKA, Site};
use super::tree::{Module, SettingsFile};
use super::{Application, Clients, Given, environments, profiles, role};
use crate::{Place, appsettings, mirrors, properties};

/// The starts of the names that only librdkafka has.
const OF_LIBRDKAFKA: &str = "sasl.mechanisms sasl.username queue.buffering queued. enable.partition.eof \
    enable.auto.offset.store message.timeout.ms message.send.max ssl.ca.location socket.keepalive fetch.wait. \
    statistics.interval api.version broker.version";
/// The starts of the names that show the file of a server or of Kafka Streams.
const OF_OTHERS: &str = "key.converter connector.class ksql. kafkastore. application.id listeners";
const OF_PRODUCERS: &str = "acks request.required.acks enable.idempotence linger.ms key.serializer value.serializer transactional.id";
const OF_CONSUMERS: &str =
    "group.id auto.offset.reset enable.auto.commit key.deserializer value.deserializer";
const ADDRESSES: &str = "bootstrap.servers metadata.broker.list";

/// A file with the settings of a client.
#[derive(Clone)]
struct ClientFile<'a> {
    file: &'a SettingsFile,
    /// The settings, each with the part of its key before Kafka's name.
    entries: Vec<(String, Given)>,
    /// The section that they are narrowed to, and the topics that set it apart from others.
    section: Option<(String, Vec<String>)>,
}

impl<'a> ClientFile<'a> {
    fn read(file: &'a SettingsFile, module: &Module) -> Option<ClientFile<'a>> {
        let settings = Settings { entries: file.documents.concat(), variables: module.variables.clone() };
        let config = Configs::from_iter(settings.entries.iter().map(|it| (it.key.clone(), String::new())));
        let is_other = |key: &String| {
            OF_OTHERS
                .split_whitespace()
                .any(|start| key.starts_with(start) || key.starts_with(&format!("config.{start}")))
                || ["apiVersion", "process.roles", "broker.id", "node.id"].contains(&key.as_str())
                || key.starts_with("spring.")
        };
        let is_data = matches!(&*extension(&file.path), "json" | "yaml" | "yml");
        let is_known_data = file.is_named
            || profiles::is_of_framework(file)
            || module.sources.iter().any(|it| is_loaded_by(file, it))
            || file.stem().starts_with("appsettings");
        if config.keys().any(is_other) || mirrors::is_of_mirror_maker(&config) || (is_data && !is_known_data)
        {
            return None;
        }

        let is_dotnets = is_appsettings(&file.path);
        let overrides =
            module.environment.iter().filter(|it| is_dotnets && appsettings::overrides_client(&it.key));
        let all = settings.entries.iter().chain(overrides);
        let mut entries = Vec::from_iter(all.filter_map(|it| split(&settings.resolved(it))));
        for (_, Given { name, setting }) in &mut entries {
            if is_dotnets && let Some(word) = appsettings::named_value(name, &setting.value) {
                word.clone_into(&mut setting.value);
            }
        }

        let file = ClientFile { file, entries, section: None };
        let is_called_so =
            ["producer", "consumer"].iter().any(|it| file.file.stem().to_lowercase().contains(it));
        let has_role = file.has(OF_PRODUCERS) || file.has(OF_CONSUMERS);
        let is_server = !has_role && !file.has(ADDRESSES) && properties::is_of_server(&config);
        (!is_server && (file.has(ADDRESSES) || ((is_called_so || file.file.is_named) && has_role)))
            .then_some(file)
    }

    fn has(&self, names: &str) -> bool {
        self.entries.iter().any(|(_, it)| is_among(names, it))
    }

    /// Returns true if the file shows that it is for this kind of client.
    fn is_for(&self, kind: ClientKind) -> bool {
        let stem = self.file.stem().to_lowercase();
        stem.contains(role(kind)) || (self.has(telling(kind)) && !stem.contains(role(other(kind))))
    }

    fn is_librdkafkas(&self) -> bool {
        let name = shown(&self.file.path).to_lowercase();
        let is_own = |name: &str| {
            OF_LIBRDKAFKA.split_whitespace().any(|start| folded(name).starts_with(&folded(start)))
        };
        extension(&self.file.path) == "ini"
            || ["rdkafka", "kcat", "kafkacat", "appsettings"].iter().any(|part| name.contains(part))
            || self.entries.iter().any(|(_, it)| is_own(&it.name))
    }

    /// Lists the settings for one kind of client, with those of its own section last.
    fn given(&self, kind: ClientKind) -> Vec<(String, Given)> {
        if self.section.is_some() {
            return self.entries.clone();
        }

        let usable = self.entries.iter().filter(|(prefix, _)| !is_of(prefix, other(kind)));
        let (own, shared): (Vec<_>, Vec<_>) = usable.cloned().partition(|(prefix, _)| is_of(prefix, kind));
        [shared, own].concat()
    }

    /// Narrows the file to each of its clients of one kind.
    fn sections(&self, kind: ClientKind, has_group_in_code: bool) -> Vec<ClientFile<'a>> {
        let given = self.given(kind);
        let shows_client = |(prefix, it): &&(String, Given)| {
            is_among(telling(kind), it) || (is_of(prefix, kind) && is_among(ADDRESSES, it))
        };
        let sections = Sections::of(&Vec::from_iter(given.iter().filter(shows_client)), has_group_in_code);
        let count = sections.names().len();
        if count == 0 {
            return vec![self.clone()];
        }

        let narrowed = |name: &str| {
            let mut entries = given.clone();
            entries.retain(|(prefix, _)| sections.rank(name, prefix).is_some());
            entries.stable_sort_by_key(|(prefix, _)| sections.rank(name, prefix));
            let topics = self.topic_settings().filter(|it| count > 1 && sections.is_nearest(name, &it.key));
            let section = Some((name.to_owned(), topics.flat_map(Setting::items).collect()));
            ClientFile { file: self.file, entries, section }
        };
        sections.names().into_iter().map(narrowed).collect()
    }

    /// Returns the place and the spelling for a new setting.
    fn home(&self, kind: ClientKind) -> Option<(Place, Spelling)> {
        let is_in_file = |(_, it): &(String, Given)| !appsettings::is_variable(&it.setting.key);
        let (prefix, Given { setting, .. }) = self.given(kind).into_iter().rfind(is_in_file)?;
        // A section's name is not written before each of its settings.
        let is_flat = extension(&self.file.path) == "properties";
        let spelling = match self.file.stem().starts_with("appsettings") {
            true => Spelling::DotNet,
            false => Spelling::Prefixed(if is_flat { prefix } else { String::new() }),
        };
        Some((setting.place, spelling))
    }

    fn topic_settings(&self) -> impl Iterator<Item = &Setting> {
        let is_topic =
            |it: &&Setting| ["topic", "topics", "topicname"].iter().any(|end| folded(&it.key).ends_with(end));
        self.file.documents.iter().flatten().filter(is_topic)
    }

    /// Takes the topics of its section, or else those of the code, or else those of the whole file.
    fn topics(&self, of_code: Vec<String>) -> Vec<String> {
        match &self.section {
            Some((_, own)) if !own.is_empty() => own.clone(),
            _ if !of_code.is_empty() => of_code,
            _ => self.topic_settings().flat_map(Setting::items).collect(),
        }
    }
}

fn is_among(names: &str, given: &Given) -> bool {
    names.split(' ').any(|name| folded(name) == folded(&given.name))
}

/// Returns the names that show a kind of client.
fn telling(kind: ClientKind) -> &'static str {
    if kind == ClientKind::Producer { OF_PRODUCERS } else { OF_CONSUMERS }
}

fn is_of(prefix: &str, kind: ClientKind) -> bool {
    prefix.to_lowercase().contains(role(kind))
}

fn other(kind: ClientKind) -> ClientKind {
    if kind == ClientKind::Producer { ClientKind::Consumer } else { ClientKind::Producer }
}

/// Splits a key into a prefix and the name of a client's setting.
fn split(setting: &Setting) -> Option<(String, Given)> {
    let key = &appsettings::dotted(&setting.key);
    let is_prefix = |prefix: &str| {
        prefix.is_empty()
            || ["kafka", "producer", "consumer", "default", "client"]
                .iter()
                .any(|it| folded(prefix).contains(it))
    };
    if folded(key).contains("kafkastreams") {
        return None;
    }

    let starts = [0].into_iter().chain(key.match_indices('.').map(|(at, _)| at + 1));
    let is_name = |name: &str| {
        let first = folded(name.split('.').next().unwrap_or_default());
        !["kafka", "properties"].iter().any(|it| first.starts_with(it))
            && !["producer", "consumer"].iter().any(|it| first.contains(it))
            && advice_if_unknown(ClientKind::Consumer, name).is_none()
    };

    let start = starts.filter(|at| is_prefix(&key[..*at])).find(|at| is_name(&key[*at..]))?;
    let given = Given { name: key[start..].to_owned(), setting: setting.clone() };
    Some((key[..start].to_owned(), given))
}

pub(super) fn has_client_settings(file: &SettingsFile) -> bool {
    file.documents.iter().flatten().any(|it| split(it).is_some())
}

pub(super) fn is_loaded_by(file: &SettingsFile, source: &Source) -> bool {
    file.path
        .file_name()
        .and_then(|it| it.to_str())
        .is_some_and(|name| source.tokens.iter().any(|it| it.text.contains(name)))
}

/// Adds a module's clients. With `has_framework`, only its code counts.
pub(super) fn read(app: &Application<'_>, has_framework: bool, clients: &mut Clients) {
    let module = app.module;

    let files = module.files.iter().filter(|file| !(has_framework && profiles::is_of_framework(file)));
    let alternatives = environments::sort(app, &Vec::from_iter(files));
    let in_force = Vec::from_iter(alternatives.iter().map(|it| it.in_force(app)));
    let files = Vec::from_iter(in_force.iter().filter_map(|file| ClientFile::read(file, module)));
    let entries = in_force.iter().flat_map(|file| file.documents.concat()).chain(module.environment.clone());
    let own = Settings { entries: entries.collect(), variables: module.variables.clone() };
    let app = &Application { settings: if has_framework { app.settings } else { &own }, ..*app };

    let before = clients.all.len();
    let builds = |kind| module.sources.iter().any(|it| !sites::sites(it, kind, &module.sources).is_empty());
    let has_sign =
        !sites::signs(module, app.sources, builds(ClientKind::Producer) || builds(ClientKind::Consumer))
            .is_empty();
    for kind in [ClientKind::Producer, ClientKind::Consumer] {
        let has_code = has_sign || builds(kind);
        for scope in app.scopes() {
            for site in sites::sites(scope.source, kind, &module.sources) {
                read_site(app, scope, &site, kind, &files, clients);
            }
        }

        // The code shows which clients there are, so another file is for a tool, another place or another library.
        for file in
            files.iter().filter(|it| it.is_for(kind) && !has_code).flat_map(|it| it.sections(kind, false))
        {
            let Some((home, spelling)) = file.home(kind) else { continue };
            let mut client = Client::new(&module.name, kind, home, spelling);
            let is_librdkafka = file.is_librdkafkas() || module.mention(LIBRDKAFKA).is_some();
            client.default_to_library(
                if is_librdkafka { Library::Librdkafka } else { Library::Java },
                module.kafka_major(),
            );
            client.apply(file.given(kind).into_iter().map(|(_, given)| given), clients);
            client.topics = file.topics(Vec::new());
            clients.claim(file.file, format_name(client.library));
            clients.add(client);
        }
    }

    if clients.all.len() > before {
        alternatives.iter().for_each(|it| it.report(app, clients));
    }
}

/// Adds the client that code builds, or one for each section of the settings file that it loads.
fn read_site(
    app: &Application<'_>,
    scope: Scope<'_>,
    site: &Site<'_>,
    kind: ClientKind,
    files: &[ClientFile<'_>],
    clients: &mut Clients,
) {
    let spelling = if scope.source.is_in("cs") { Spelling::DotNet } else { Spelling::Code };
    let mut client = Client::new(&app.module.name, kind, site.place.clone(), spelling);
    client.default_to_library(site.library, app.module.kafka_major());
    client.built_at = Some(site.place.clone());
    client.topics = if kind == ClientKind::Producer { scope.written() } else { scope.subscribed() };
    if let Some(arguments) = &site.literal {
        client.apply(arguments.iter().flat_map(|it| scope.settings(it, kind)), clients);
        return clients.add(client);
    }

    // The file does not show which of its clients has which topic, and another's arguments are not this one's.
    let mut others = sites::sites(scope.source, kind, &app.module.sources);
    others.retain(|it| it.tokens != site.tokens);
    if !others.is_empty() {
        client.topics.clear();
    }
    let own = (0..scope.source.tokens.len()).filter(|at| others.iter().all(|it| !it.tokens.contains(at)));
    let in_code = scope.settings(&Vec::from_iter(own.map(|at| scope.source.tokens[at].clone())), kind);

    // Code without an address of its own takes the only file that fits.
    let has_name = |start: &str| in_code.iter().any(|it| folded(&it.name).starts_with(start));
    let fitting = Vec::from_iter(
        files.iter().filter(|it| it.is_for(kind) || !it.is_for(other(kind)) || it.is_librdkafkas()),
    );
    let only = fitting.first().filter(|_| fitting.len() == 1 && !has_name("bootstrapservers"));
    let Some(file) = fitting.iter().find(|it| is_loaded_by(it.file, scope.source)).or(only) else {
        client.leave_open(&site.place, in_code);
        return clients.add(client);
    };

    clients.claim(file.file, format_name(site.library));
    for section in file.sections(kind, has_name("groupid")) {
        let mut own = Client { topics: section.topics(client.topics.clone()), ..client.clone() };
        // Within the file, a later value does replace an earlier one.
        let mut given = Vec::from_iter(section.given(kind).into_iter().rev().map(|(_, it)| it));
        let mut names = SortedSet::new();
        given.retain(|it| names.insert(folded(&it.name)));
        own.leave_open(&site.place, [given, in_code.clone()].concat());
        clients.add(own);
    }
}

fn format_name(library: Library) -> &'static str {
    match library {
        Library::Java | Library::Java4 => "a Java client's settings",
        _ if library.is_librdkafka() => "librdkafka's settings",
        _ => "a client's settings",
    }
}
