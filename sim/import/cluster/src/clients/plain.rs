//! Reads the clients that use Kafka's Java library or librdkafka without a framework.
//!
//! Each file of code that constructs a client gives one, with the settings file that it loads. So does each settings file
//! that no code accounts for, if it shows whether it is a producer's or a consumer's. A file with several sections for one
//! kind of client gives a client for each.
//!
//! A settings file is a properties file with `bootstrap.servers`, or one that is named after a producer or consumer.
//! For librdkafka it may also be an `.ini`, `.conf`, `.config` or `.cfg` file, `appsettings.json`, or YAML or JSON that
//! the code names. A file without code is librdkafka's if it is an INI file, is named after librdkafka or kcat, or has
//! a setting that only librdkafka has. Otherwise it is Java's. Topics come from `ProducerRecord`, `produce`,
//! `subscribe`, or a key that ends in `topic`.

use trial_client::properties::{ClientKind, advice_if_unknown};
use trial_import_inputs::files::{extension, shown};
use trial_import_inputs::{first_few, is_appsettings};
use trial_scenarios::server_properties::Configs;
use trial_sorted::{Sort, SortedSet};
use trial_text::folded;

use super::client::{Client, Library, STORE, Spelling, is_deciding};
use super::code::{Scope, Source};
use super::sections::{self, Sections};
use super::settings::{Setting, Settings};
use super::tokens::{Kind, Token, bracketed};
use super::tree::{Module, SettingsFile};
use super::{Application, Clients, Given, environments, profiles, unread};
use crate::notes::Gap;
use crate::{Place, appsettings, mirrors, properties};

/// The names under which code imports librdkafka.
pub(super) const LIBRDKAFKA: [&str; 5] =
    ["confluent_kafka", "confluent-kafka", "Confluent.Kafka", "rdkafka", "@confluentinc/kafka"];
/// The starts of the names that only librdkafka has.
const OF_LIBRDKAFKA: &str = "sasl.mechanisms sasl.username queue.buffering queued. enable.partition.eof \
    enable.auto.offset.store message.timeout.ms message.send.max ssl.ca.location socket.keepalive fetch.wait. \
    statistics.interval api.version broker.version";
/// The starts of the names that show the file of a server or of Kafka Streams.
const OF_OTHERS: &str = "key.converter connector.class ksql. kafkastore. application.id listeners";
const OF_PRODUCERS: &str = "acks request.required.acks enable.idempotence linger.ms key.serializer value.serializer transactional.id";
const OF_CONSUMERS: &str =
    "group.id auto.offset.reset enable.auto.commit key.deserializer value.deserializer";
/// The calls that add to a map of settings.
const MERGES: &str = "update putAll load put setProperty SetKey Bind";
const ADDRESSES: &str = "bootstrap.servers metadata.broker.list";

/// Returns the calls that construct a client in this file, if it imports Java's library or librdkafka.
fn constructors(source: &Source, kind: ClientKind) -> Option<&'static str> {
    Some(match (kind, source.mention(&LIBRDKAFKA).is_some()) {
        (ClientKind::Producer, true) => {
            "Producer SerializingProducer AvroProducer NewProducer ProducerBuilder HighLevelProducer"
        }
        (_, true) => "Consumer DeserializingConsumer AvroConsumer NewConsumer ConsumerBuilder KafkaConsumer",
        _ if source.mention(&["org.apache.kafka.clients"]).is_none() => return None,
        (ClientKind::Producer, _) => "KafkaProducer",
        _ => "KafkaConsumer",
    })
}

/// Returns the place at which a file constructs a client of Java's library or of librdkafka.
pub(super) fn constructs(source: &Source, kind: ClientKind) -> Option<Place> {
    let names = constructors(source, kind)?;
    let types: &[&str] = if kind == ClientKind::Producer {
        &["FutureProducer", "BaseProducer", "ThreadedProducer"]
    } else {
        &["StreamConsumer", "BaseConsumer"]
    };
    let call = source.calls(names).next().map(|call| source.place(call.word));
    if call.is_none() && source.language == "rs" {
        return source.mention(types);
    }
    call
}

/// Finds the place at which a file adds settings that it does not hold itself to those of a client.
fn merges_unseen(source: &Source, kind: ClientKind) -> Option<Place> {
    let is_in_sight = |it: &Token| source.value_of(it.name()).is_some_and(|value| value[0].is("{"));
    let mut given = Vec::from_iter(source.calls(constructors(source, kind)?).flat_map(|it| it.arguments));
    let names =
        Vec::from_iter(given.iter().filter_map(|it| Some(it.last()?.name())).filter(|it| !it.is_empty()));
    given.extend(names.iter().filter_map(|name| source.value_of(name)));

    let tokens = &source.tokens;
    for at in (0..tokens.len()).filter(|at| tokens[*at].is("{")) {
        let (entries, after) = bracketed(&tokens[at..]);
        if entries.iter().any(|it| it[0].text == "bootstrap.servers") {
            given.push(&tokens[at..tokens.len() - after.len()]);
        }
    }

    let spread = given.iter().flat_map(|it| (0..it.len()).map(move |at| &it[..=at])).find_map(|start| {
        let (word, before) = start.split_last()?;
        let is_merged = match before {
            _ if word.text.starts_with("...") || word.text == "Object.assign" => true,
            [.., one, two] if one.is("*") && two.is("*") => {
                !word.text.starts_with(|it: char| it.is_ascii_digit())
            }
            [.., bar] => bar.is("|") && source.language == "py",
            [] => false,
        };
        (is_merged && word.kind == Kind::Word && !is_in_sight(word)).then_some(word)
    });
    let assigned = (0..tokens.len()).filter(|at| names.contains(&tokens[*at].name())).find_map(|at| {
        let rest = &tokens[at + 1..];
        match &rest[usize::from(rest.first()?.is(")"))..] {
            [open, key, close, equals, ..] if open.is("[") && close.is("]") && equals.is("=") => {
                Some(key).filter(|it| it.name().starts_with(char::is_lowercase))
            }
            _ => None,
        }
    });
    let changed = source.calls(MERGES).find(|call| {
        let Some([first, ..]) = call.arguments.first() else { return false };
        let is_on_settings = call.word.text.rsplit('.').nth(1).is_some_and(|it| names.contains(&it));
        let is_one_setting = call.arguments.len() == 2
            && (first.kind == Kind::Text || first.name().starts_with(char::is_uppercase));
        let is_literal = first.is("{") || is_in_sight(first) || is_one_setting;
        (is_on_settings && !is_literal)
            || (call.word.name() == "Bind"
                && call.arguments.iter().flat_map(|it| *it).any(|it| names.contains(&it.name())))
    });
    spread.or(assigned).or(changed.map(|it| it.word)).map(|it| source.place(it))
}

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

    /// Returns false if the code of other clients names its section, and that of this one does not.
    fn is_used_by(&self, source: &Source, kind: ClientKind, module: &Module) -> bool {
        let Some((name, _)) = &self.section else { return true };
        let is_user = |it: &Source| constructs(it, kind).is_some() && sections::is_named_by(name, it);
        is_user(source) || !module.sources.iter().any(is_user)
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

fn role(kind: ClientKind) -> &'static str {
    if kind == ClientKind::Producer { "producer" } else { "consumer" }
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
    file.path.file_name().and_then(|it| it.to_str()).is_some_and(|name| source.mention(&[name]).is_some())
}

/// Adds a module's clients. With `has_framework`, only its code counts.
pub(super) fn read(app: &Application<'_>, has_framework: bool, clients: &mut Clients) {
    let module = app.module;
    let has_unread = module.sources.iter().any(|it| unread::library(it, app.sources).is_some());

    let files = module.files.iter().filter(|file| !(has_framework && profiles::is_of_framework(file)));
    let alternatives = environments::sort(app, &Vec::from_iter(files));
    let in_force = Vec::from_iter(alternatives.iter().map(|it| it.in_force(app)));
    let files = Vec::from_iter(in_force.iter().filter_map(|file| ClientFile::read(file, module)));
    let entries = in_force.iter().flat_map(|file| file.documents.concat()).chain(module.environment.clone());
    let own = Settings { entries: entries.collect(), variables: module.variables.clone() };
    let app = &Application { settings: if has_framework { app.settings } else { &own }, ..*app };

    let before = clients.all.len();
    for kind in [ClientKind::Producer, ClientKind::Consumer] {
        let mut used = Vec::new();
        for scope in app.scopes() {
            if let Some(place) = constructs(scope.source, kind) {
                used.extend(read_constructed(app, scope, (kind, place), &files, clients));
            }
        }

        // The code shows which clients there are, so another file is for a tool, another place or another library.
        let has_code = has_unread || module.sources.iter().any(|it| constructs(it, kind).is_some());
        let unused = files.iter().filter(|it| it.is_for(kind) && !used.contains(&it.file.path) && !has_code);
        for file in unused.flat_map(|it| it.sections(kind, false)) {
            let Some((home, spelling)) = file.home(kind) else { continue };
            let mut client = Client::new(&module.name, kind, home, spelling);
            let is_librdkafka = file.is_librdkafkas() || module.mention(&LIBRDKAFKA).is_some();
            add_defaults(&mut client, module, is_librdkafka);
            client.apply(file.given(kind).into_iter().map(|(_, given)| given), clients);
            client.topics = file.topics(Vec::new());
            clients.claim(file.file, format_name(is_librdkafka));
            clients.add(client);
        }
    }

    if clients.all.len() > before {
        alternatives.iter().for_each(|it| it.report(app, clients));
    }
}

/// Adds the client that a file of code constructs. Returns the settings file that it takes.
fn read_constructed(
    app: &Application<'_>,
    scope: Scope<'_>,
    (kind, place): (ClientKind, Place),
    files: &[ClientFile<'_>],
    clients: &mut Clients,
) -> Option<std::path::PathBuf> {
    let has_address = |scope: &Scope<'_>| {
        scope.settings(kind).iter().any(|it| folded(&it.name).starts_with("bootstrapservers"))
    };
    let fitting =
        || files.iter().filter(|it| it.is_for(kind) || !it.is_for(other(kind)) || it.is_librdkafkas());
    let mut file = fitting().find(|it| is_loaded_by(it.file, scope.source));
    let mut helper = None;
    if file.is_none() && !has_address(&scope) {
        file = fitting().find(|it| it.is_for(kind)).or_else(|| fitting().next());
        if let Some(taken) = file {
            let rivals =
                fitting().filter(|it| it.is_for(kind) == taken.is_for(kind) && !std::ptr::eq(*it, taken));
            let rivals = Vec::from_iter(rivals);
            let deciding = |file: &ClientFile<'_>| {
                let given = file.given(kind).into_iter().filter(|(_, it)| is_deciding(&it.name));
                SortedSet::from_iter(given.map(|(_, it)| (it.name, it.setting.value)))
            };
            if !rivals.is_empty() {
                let gap = Gap::Setting.only_if(rivals.iter().any(|it| deciding(it) != deciding(taken)));
                let rivals = first_few(&Vec::from_iter(rivals.iter().map(|it| shown(&it.file.path))));
                clients.assume(
                    gap,
                    format!("that {} loads {}, and not {rivals}", place.file, shown(&taken.file.path)),
                );
            }
        }

        let is_helper = |it: &Scope<'_>| constructs(it.source, kind).is_none() && has_address(it);
        helper = app.scopes().find(|it| file.is_none() && is_helper(it));
    }

    let has_group = scope.settings(kind).iter().any(|it| folded(&it.name).starts_with("groupid"));
    let mut sections = file.map(|it| it.sections(kind, has_group)).unwrap_or_default();
    if sections.iter().any(|it| it.is_used_by(scope.source, kind, app.module)) {
        sections.retain(|it| it.is_used_by(scope.source, kind, app.module));
    }
    let sees_start = helper.is_some() || has_address(&scope);
    let unseen = if sees_start { merges_unseen(scope.source, kind) } else { Some(place.clone()) };
    let count = constructors(scope.source, kind).map_or(1, |names| scope.source.calls(names).count());

    let mut add = |file: Option<&ClientFile<'_>>| {
        let in_code = if scope.source.language == "cs" { Spelling::DotNet } else { Spelling::Code };
        let own_home =
            helper.unwrap_or(scope).home(kind).or(scope.home(kind)).map(|home| (home, in_code.clone()));
        let (home, spelling) =
            file.and_then(|it| it.home(kind)).or(own_home).unwrap_or((place.clone(), in_code));

        let is_librdkafka = scope.source.mention(&LIBRDKAFKA).is_some();
        let mut client = Client::new(&app.module.name, kind, home, spelling);
        add_defaults(&mut client, app.module, is_librdkafka);
        if file.is_none()
            && let Some(place) = &unseen
        {
            client.stand_in_for_all(place);
        }

        client.topics = if kind == ClientKind::Producer { scope.written() } else { scope.subscribed() };
        if let Some(file) = file {
            client.apply(file.given(kind).into_iter().map(|(_, given)| given), clients);
            client.topics = file.topics(client.topics);
            clients.claim(file.file, format_name(is_librdkafka));
        }
        client.doubt_shared_code(scope, count, clients);
        for code in helper.into_iter().chain([scope]) {
            client.apply_code(code, clients);
        }
        clients.add(client);
    };

    if sections.is_empty() {
        add(None);
    }
    sections.iter().for_each(|section| add(Some(section)));
    file.map(|it| it.file.path.clone())
}

fn format_name(is_librdkafka: bool) -> &'static str {
    if is_librdkafka { "librdkafka's settings" } else { "a Java client's settings" }
}

fn add_defaults(client: &mut Client, module: &Module, is_librdkafka: bool) {
    if is_librdkafka {
        client.default_to_librdkafka();
    } else {
        client.default_to_kafka(module.kafka_major());
    }
}

impl Client {
    pub fn default_to_librdkafka(&mut self) {
        let backoff = ("reconnect.backoff.max.ms", "10000");
        let producer = [
            ("enable.idempotence", "false"),
            ("delivery.timeout.ms", "300000"),
            ("batch.size", "1000000"),
            backoff,
        ];
        let consumer = [
            ("auto.offset.reset", "latest"),
            (STORE, "true"),
            ("isolation.level", "read_committed"),
            ("partition.assignment.strategy", "range,roundrobin"),
            backoff,
        ];
        self.default_to("librdkafka's", &producer, &consumer);
        self.library = Library::Librdkafka;
    }
}
