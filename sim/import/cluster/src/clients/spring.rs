//! Reads the clients of Spring Boot with Spring for Apache Kafka: `spring.kafka.*`, `@KafkaListener` and `KafkaTemplate`.
//!
//! The settings are in `application*` and `bootstrap*`, as properties or YAML, and in a listener's `groupId`,
//! `concurrency` and `properties`. Topics come from `@KafkaListener`, `@SendTo`, a template's `send` and
//! `template.default-topic`. Spring hands the names under `properties` to Java's client as they are written, so
//! `properties.auto-offset-reset` has no effect, and gets a note.
//!
//! If code builds or changes a factory, the files no longer show that kind of client's settings, and it stays open.

use trial_client::properties::{ClientKind, Translation};
use trial_import_inputs::files::shown;
use trial_text::folded;

use super::client::{AUTO_COMMIT, Client, ISOLATION, Spelling};
use super::code::Scope;
use super::settings::{Setting, Settings};
use super::tokens::{Call, Kind, Token};
use super::{Application, Clients, Given};
use crate::Place;

/// The settings that Spring Boot has its own names for. Any other must stand below `properties`.
const OWN_NAMES: [(&str, &str); 16] = [
    ("acks", "acks"),
    ("auto-commit-interval", "auto.commit.interval.ms"),
    ("auto-offset-reset", "auto.offset.reset"),
    ("batch-size", "batch.size"),
    ("buffer-memory", "buffer.memory"),
    ("compression-type", "compression.type"),
    ("enable-auto-commit", "enable.auto.commit"),
    ("fetch-max-wait", "fetch.max.wait.ms"),
    ("fetch-min-size", "fetch.min.bytes"),
    ("group-id", "group.id"),
    ("heartbeat-interval", "heartbeat.interval.ms"),
    ("isolation-level", "isolation.level"),
    ("max-poll-interval", "max.poll.interval.ms"),
    ("max-poll-records", "max.poll.records"),
    ("retries", "retries"),
    ("transaction-id-prefix", "transactional.id"),
];
const TEMPLATES: &str = "KafkaTemplate KafkaOperations KafkaProducerTemplate KafkaSender .createProducer";
const RECEIVERS: &str = "KafkaConsumerTemplate KafkaReceiver MessageListenerContainer .createConsumer";
/// The parts of the names with which code changes the settings of producers, and of consumers.
const CHANGERS: [&str; 2] = [
    "DefaultKafkaProducerFactory SenderOptions updateConfigs setTransactionIdPrefix WithConfigurationOverride",
    "DefaultKafkaConsumerFactory ReceiverOptions updateConfigs etKafkaConsumerProperties",
];
/// The places of Spring Boot's version in Maven's and Gradle's files.
pub(super) const BOOT: [&str; 5] = [
    "spring-boot-starter-parent",
    "spring-boot.version",
    "springBootVersion",
    "org.springframework.boot",
    "spring-boot-dependencies",
];

fn prefix(kind: ClientKind) -> &'static str {
    if kind == ClientKind::Producer { "spring.kafka.producer" } else { "spring.kafka.consumer" }
}

/// Returns the key for a setting that has this name in Kafka.
pub(super) fn key(kind: ClientKind, name: &str) -> String {
    match OWN_NAMES.iter().find(|(_, kafkas)| *kafkas == name) {
        Some((own, _)) => format!("{}.{own}", prefix(kind)),
        None => format!("{}.properties.{name}", prefix(kind)),
    }
}

/// Lists the settings below `spring.kafka` for one kind of client, in rising precedence.
pub(super) fn given(settings: &Settings, kind: ClientKind, clients: &mut Clients) -> Vec<Given> {
    let mut given = Given::all(settings.under("spring.kafka.properties"));
    for Given { setting, .. } in
        given.extract_if(.., |it| it.name == ISOLATION && kind == ClientKind::Consumer)
    {
        let Setting { key: written, place, .. } = setting;
        let note = format!(
            "{place}: Spring Boot's own default overwrites {written}; write {}",
            key(kind, ISOLATION)
        );
        clients.notes.harmless().push(note);
    }

    for (rest, setting) in settings.under(prefix(kind)) {
        if let Some((_, name)) = OWN_NAMES.iter().find(|(own, _)| folded(own) == folded(&rest)) {
            given.push(Given { name: (*name).to_owned(), setting });
            continue;
        }

        let is_unbound =
            !["properties", "clientid", "security", "ssl"].iter().any(|it| folded(&rest).starts_with(it));
        let meant = Translation::new(kind, &[(rest, setting.value.clone())]).properties.pop_first();
        if let Some((name, _)) = meant.filter(|_| is_unbound) {
            let Setting { key: written, place, .. } = setting;
            clients
                .notes
                .harmless()
                .push(format!("{place}: Spring Boot ignores {written}; write {}", key(kind, &name)));
        }
    }
    given.extend(Given::all(settings.under(&format!("{}.properties", prefix(kind)))));
    given
}

/// Adds an application's clients. Without code, its settings say which it has.
pub(super) fn read(app: &Application<'_>, clients: &mut Clients) {
    let settings = app.settings;
    let has_code = app.module.mention("springframework.kafka reactor.kafka cloud.stream").is_some();
    let has_bindings = settings.first_place(&["spring.cloud.stream"]).is_some();
    let by_settings =
        |prefixes: &[&str]| settings.first_place(prefixes).filter(|_| !has_code && !has_bindings);

    let listeners = Vec::from_iter(
        app.scopes().flat_map(|scope| scope.source.calls("@KafkaListener").map(move |it| (scope, it))),
    );
    for (scope, call) in &listeners {
        read_listener(app, *scope, call, clients);
    }
    if listeners.is_empty() {
        let used_at = app
            .module
            .mention(RECEIVERS)
            .or(by_settings(&["spring.kafka.consumer", "spring.kafka.listener"]));
        let topics = Vec::from_iter(app.scopes().flat_map(Scope::subscribed));
        read_factories(app, ClientKind::Consumer, used_at, &topics, clients);
    }

    let used_at =
        app.module.mention(TEMPLATES).or(by_settings(&["spring.kafka.producer", "spring.kafka.template"]));
    let default_topic = settings.get("spring.kafka.template.default-topic");
    clients.understood.extend(default_topic.iter().map(|it| it.place.clone()));
    let topics =
        Vec::from_iter(app.scopes().flat_map(Scope::written).chain(default_topic.map(|it| it.value)));
    read_factories(app, ClientKind::Producer, used_at, &topics, clients);

    // An observation may show that a client starts from the files.
    for kind in [ClientKind::Producer, ClientKind::Consumer] {
        let top = Place::new(&shown(&app.module.folder.join("src/main/resources/application.properties")), 1);
        let client = of_files(app, kind, &top, &mut Clients::default());
        clients.of_boot.push(client);
    }
}

/// Adds a client for each factory that the code builds, or else one for Spring Boot's if that is used.
fn read_factories(
    app: &Application<'_>,
    kind: ClientKind,
    used_at: Option<Place>,
    topics: &[String],
    clients: &mut Clients,
) {
    let class = if kind == ClientKind::Producer {
        "DefaultKafkaProducerFactory"
    } else {
        "DefaultKafkaConsumerFactory"
    };
    let before = clients.all.len();
    for scope in app.scopes() {
        for call in scope.source.calls(class) {
            let place = scope.source.place(call.word);
            let mut client = open(app, kind, &place, scope.settings(&scope.source.tokens, kind));
            client.built_at = Some(place);
            clients.add(Client { topics: topics.to_vec(), ..client });
        }
    }

    if let Some(place) = used_at.filter(|_| clients.all.len() == before) {
        let client = client(app, kind, &place, Vec::new(), clients);
        clients.add(Client { topics: topics.to_vec(), ..client });
    }
}

fn read_listener(app: &Application<'_>, scope: Scope<'_>, call: &Call<'_>, clients: &mut Clients) {
    let place = scope.source.place(call.word);
    let own = call.named("properties").into_iter().flatten().filter_map(|token| {
        let (name, value) = token.text.split_once(['=', ':']).filter(|_| token.text.len() > 1)?;
        let setting = Setting {
            key: name.to_owned(),
            value: value.trim().to_owned(),
            place: scope.source.place(token),
        };
        Some(Given { name: name.trim().to_owned(), setting: app.settings.resolved(&setting) })
    });
    let mut consumer = client(app, ClientKind::Consumer, &place, own.collect(), clients);
    let is_computed = |it: &Token| {
        it.kind == Kind::Word
            || (it.kind == Kind::Text && (it.text.starts_with("#{") || !it.text.contains(['=', ':'])))
    };
    if consumer.unseen_at.is_none() && call.named("properties").into_iter().flatten().any(is_computed) {
        consumer = open(app, ClientKind::Consumer, &place, Vec::new());
    }
    consumer.topics = call.named("topics").map(|list| scope.topics(list)).unwrap_or_default();
    consumer.listens_at = Some(place.clone());

    let id = call.named("id").filter(|_| call.named("idIsGroup").is_none());
    if let Some(group) = call.named("groupId").or(id).and_then(|it| scope.value(it)) {
        consumer.join(&group);
    }
    if let Some(count) = call.named("concurrency").and_then(|it| scope.value(it)?.number()) {
        consumer.count = count;
    }

    // With @SendTo, the container sends what the method returns.
    let reply = Call::at(call.after).filter(|it| it.word.name() == "@SendTo");
    if let Some(topics) = reply.and_then(|it| it.argument("value", 0)).map(|it| scope.topics(it))
        && changers(app, ClientKind::Producer).is_empty()
    {
        consumer.link = Some(place.to_string());
        let producer = of_files(app, ClientKind::Producer, &place, clients);
        clients.add(Client { topics, link: consumer.link.clone(), ..producer });
    }
    clients.add(consumer);
}

/// Lists the files that build or change a factory, each with the line that shows it.
fn changers<'a>(app: &Application<'a>, kind: ClientKind) -> Vec<(Scope<'a>, Place)> {
    let changer = |scope: Scope<'a>| {
        let source = scope.source;
        let mut words = source.tokens.windows(2).filter(|pair| pair[0].text != "import").map(|pair| &pair[1]);
        let parts = CHANGERS[usize::from(kind == ClientKind::Consumer)];
        let word = words.find(|it| parts.split(' ').any(|part| it.text.contains(part)));
        let overrides =
            source.calls("KafkaTemplate").find(|it| kind == ClientKind::Producer && it.arguments.len() > 1);
        Some((scope, source.place(word.or(overrides.map(|it| it.word))?)))
    };
    app.scopes().filter_map(changer).collect()
}

/// Builds a client as the application's factories do. `own` are the settings that only this one has.
fn client(
    app: &Application<'_>,
    kind: ClientKind,
    used_at: &Place,
    own: Vec<Given>,
    clients: &mut Clients,
) -> Client {
    let changers = changers(app, kind);
    let Some((_, place)) = changers.first() else {
        let mut client = of_files(app, kind, used_at, clients);
        client.apply_as_written(own, clients);
        return client;
    };

    let in_code = changers.iter().flat_map(|(scope, _)| scope.settings(&scope.source.tokens, kind));
    open(app, kind, place, in_code.chain(own).collect())
}

fn open(app: &Application<'_>, kind: ClientKind, place: &Place, given: Vec<Given>) -> Client {
    let mut client = Client::new(&app.module.name, kind, place.clone(), Spelling::Code);
    client.leave_open(place, given);
    client
}

/// Builds a client as Spring Boot does. `used_at` is its home if no file has settings.
fn of_files(app: &Application<'_>, kind: ClientKind, used_at: &Place, clients: &mut Clients) -> Client {
    let home = app.home(&[prefix(kind), "spring.kafka"]).unwrap_or(used_at.clone());
    let mut client = Client::new(&app.module.name, kind, home, Spelling::SpringBoot);
    client.default_to_kafka(app.module.kafka_major());
    // The container commits after the listener has returned.
    client.default_to("Spring Kafka's", &[], &[(AUTO_COMMIT, "false")]);
    app.stand_in_for_config_server(&mut client);
    client.apply_as_written(given(app.settings, kind, clients), clients);
    if kind == ClientKind::Producer {
        return client;
    }

    // Only Spring Boot's own containers are known to put their offsets into its transactions.
    let has_own_containers =
        app.scopes().any(|it| it.source.calls("ConcurrentKafkaListenerContainerFactory").next().is_some());
    client.is_transactional =
        !has_own_containers && app.settings.get("spring.kafka.producer.transaction-id-prefix").is_some();
    if let Some(concurrency) = app.settings.get("spring.kafka.listener.concurrency") {
        client.count = concurrency.number().unwrap_or(1);
        clients.understood.insert(concurrency.place);
    }
    client
}
