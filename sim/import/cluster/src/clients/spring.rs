//! Reads the clients of Spring Boot with Spring for Apache Kafka: `spring.kafka.*`, `@KafkaListener` and `KafkaTemplate`.
//!
//! The settings are in `application*` and `bootstrap*`, as properties or YAML, and in a listener's `groupId`,
//! `concurrency` and `properties`. Topics come from `@KafkaListener`, `@SendTo`, a template's `send` and
//! `template.default-topic`. Spring hands the names under `properties` to Java's client as they are written, so
//! `properties.auto-offset-reset` has no effect, and gets a note.

use trial_client::properties::{ClientKind, Translation};
use trial_import_inputs::first_few;
use trial_text::folded;

use super::client::{Client, Spelling};
use super::code::Scope;
use super::factories::{self, Factory};
use super::settings::{Setting, Settings};
use super::tokens::Call;
use super::{Application, Clients, Given};
use crate::Place;
use crate::notes::Gap;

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
const TEMPLATES: [&str; 4] = ["KafkaTemplate", "KafkaOperations", "KafkaProducerTemplate", "KafkaSender"];
const RECEIVERS: [&str; 3] = ["KafkaConsumerTemplate", "KafkaReceiver", "MessageListenerContainer"];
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
    let has_code = app.module.mention(&["springframework.kafka", "reactor.kafka", "cloud.stream"]).is_some();
    let has_bindings = settings.first_place(&["spring.cloud.stream"]).is_some();
    let by_settings =
        |prefixes: &[&str]| settings.first_place(prefixes).filter(|_| !has_code && !has_bindings);

    let listeners = Vec::from_iter(
        app.scopes().flat_map(|scope| scope.source.calls("@KafkaListener").map(move |it| (scope, it))),
    );
    for (scope, call) in &listeners {
        read_listener(app, *scope, call, clients);
    }
    let receives =
        app.module.mention(&RECEIVERS).or(by_settings(&["spring.kafka.consumer", "spring.kafka.listener"]));
    if let Some(place) = receives.filter(|_| listeners.is_empty()) {
        let mut consumer = least_safe(app, ClientKind::Consumer, &place, None, clients);
        consumer.topics = app.scopes().flat_map(Scope::subscribed).collect();
        clients.add(consumer);
    }

    if let Some(place) =
        app.module.mention(&TEMPLATES).or(by_settings(&["spring.kafka.producer", "spring.kafka.template"]))
    {
        read_producers(app, &place, clients);
    }
}

/// Adds a producer for each factory. One that a file builds may serve the templates of any file that builds none.
fn read_producers(app: &Application<'_>, place: &Place, clients: &mut Clients) {
    let default_topic = app.settings.get("spring.kafka.template.default-topic");
    clients.understood.extend(default_topic.iter().map(|it| it.place.clone()));

    let factories = factories::find(app, ClientKind::Producer, clients);
    let builds = |scope: &Scope<'_>| factories.iter().any(|it| std::ptr::eq(it.scope.source, scope.source));
    let shared = app.scopes().filter(|it| !builds(it)).flat_map(Scope::written);
    let shared = Vec::from_iter(shared.chain(default_topic.map(|it| it.value)));
    if factories.len() > 1 && !shared.is_empty() {
        let (owner, topics) = (&app.module.name, first_few(&shared));
        clients.assume(Gap::Harmless, format!("that each producer factory of {owner} writes to {topics}"));
    }

    for factory in factories.iter().map(Some).chain(factories.is_empty().then_some(None)) {
        let mut producer = client(app, ClientKind::Producer, factory, place, clients);
        producer.topics = [factory.map(|it| it.scope.written()).unwrap_or_default(), shared.clone()].concat();
        clients.add(producer);
    }
}

fn read_listener(app: &Application<'_>, scope: Scope<'_>, call: &Call<'_>, clients: &mut Clients) {
    let place = scope.source.place(call.word);
    let bean = call.named("containerFactory").and_then(|it| scope.value(it)).map(|it| it.value);
    let bean = bean.as_deref().unwrap_or("kafkaListenerContainerFactory");
    let mut consumer = least_safe(app, ClientKind::Consumer, &place, Some(bean), clients);
    consumer.topics = call.named("topics").map(|list| scope.topics(list)).unwrap_or_default();

    let id = call.named("id").filter(|_| call.named("idIsGroup").is_none());
    if let Some(group) = call.named("groupId").or(id).and_then(|it| scope.value(it)) {
        consumer.join(&group);
    }
    if let Some(count) = call.named("concurrency").and_then(|it| scope.value(it)?.number()) {
        consumer.count = count;
    }

    let own = call.named("properties").into_iter().flatten().filter_map(|token| {
        let (name, value) = token.text.split_once(['=', ':']).filter(|_| token.text.len() > 1)?;
        let setting = Setting {
            key: name.to_owned(),
            value: value.trim().to_owned(),
            place: scope.source.place(token),
        };
        Some(Given { name: name.trim().to_owned(), setting: app.settings.resolved(&setting) })
    });
    consumer.apply_as_written(own.collect(), clients);

    // With @SendTo, the container sends what the method returns.
    let reply = Call::at(call.after).filter(|it| it.word.name() == "@SendTo");
    if let Some(topics) = reply.and_then(|it| it.argument("value", 0)).map(|it| scope.topics(it)) {
        consumer.link = Some(place.to_string());
        let producer = least_safe(app, ClientKind::Producer, &place, None, clients);
        clients.add(Client { topics, link: consumer.link.clone(), ..producer });
    }
    clients.add(consumer);
}

/// Builds a client from the factory in the file that defines `bean`, or else from the least safe one.
fn least_safe(
    app: &Application<'_>,
    kind: ClientKind,
    used_at: &Place,
    bean: Option<&str>,
    clients: &mut Clients,
) -> Client {
    let mut factories = factories::find(app, kind, clients);
    let defines = |it: &Factory<'_>| bean.is_some_and(|bean| it.scope.source.calls(bean).next().is_some());
    if factories.iter().any(defines) {
        factories.retain(defines);
    }

    let built = factories.iter().map(|it| (it, client(app, kind, Some(it), used_at, clients)));
    let Some((factory, taken)) = built.max_by_key(|(_, it)| it.risk()) else {
        return client(app, kind, None, used_at, clients);
    };
    if factories.len() > 1 {
        let file = &factory.scope.source.file;
        clients
            .assume(Gap::Harmless, format!("that {used_at} uses the least safe factory, which is in {file}"));
    }
    taken
}

/// Builds a client as a factory does, or else as Spring Boot's. `used_at` is its home if nothing else has its settings.
fn client(
    app: &Application<'_>,
    kind: ClientKind,
    factory: Option<&Factory<'_>>,
    used_at: &Place,
    clients: &mut Clients,
) -> Client {
    // A factory of the application's own replaces Spring Boot's, and with it all that the files say.
    let own = factory.filter(|it| !it.has_boots_settings);
    let mut client = if let Some(own) = own {
        let home = own.code().find_map(|it| it.home(kind)).unwrap_or(Place::new(&own.scope.source.file, 1));
        Client::new(&app.module.name, kind, home, Spelling::Code)
    } else {
        let home = app.home(&[prefix(kind), "spring.kafka"]).unwrap_or(used_at.clone());
        Client::new(&app.module.name, kind, home, Spelling::SpringBoot)
    };
    client.default_to_kafka(app.module.kafka_major());
    // The container commits after the listener has returned.
    client.default_to("Spring Kafka's", &[], &[("enable.auto.commit", "false")]);

    if let Some(Factory { scope, .. }) = factory.filter(|it| it.is_incomplete) {
        client.stand_in_for_all(&scope.home(kind).unwrap_or(client.home.clone()));
    }
    if own.is_none() {
        app.stand_in_for_config_server(&mut client);
        client.apply_as_written(given(app.settings, kind, clients), clients);
    }
    if let Some(Factory { scope, count, .. }) = factory {
        client.doubt_shared_code(*scope, *count, clients);
    }
    for code in factory.into_iter().flat_map(Factory::code) {
        client.apply_code(code, clients);
    }
    if let Some(Factory { scope, .. }) = factory.filter(|it| it.count > 1) {
        client.is_blend = true;
        clients.assume(
            Gap::Harmless,
            format!("that the factories in {} share their settings", scope.source.file),
        );
    }

    if kind == ClientKind::Producer {
        let begins = ["setTransactionIdPrefix"];
        let place =
            factory.map_or_else(|| app.module.mention(&begins), |it| it.scope.source.mention(&begins));
        client.is_transactional |= place.is_some();
    } else if let Some(concurrency) = app.settings.get("spring.kafka.listener.concurrency") {
        client.count = concurrency.number().unwrap_or(1);
        clients.understood.insert(concurrency.place);
    }
    client
}
