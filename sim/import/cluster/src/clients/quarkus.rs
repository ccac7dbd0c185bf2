//! Reads the channels of Quarkus and SmallRye Reactive Messaging: `mp.messaging.*`, `@Incoming` and `@Outgoing`.
//!
//! These lie on top of `kafka.*`, and may also stand in `microprofile-config.properties`. A channel's topic is its
//! `topic`, its `topics` or its name. Names reach Java's client as they are written, so `kafka.producer.acks` has no
//! effect, and gets a note.

use trial_client::properties::ClientKind;

use super::client::{AUTO_COMMIT, Client, Offsets, Spelling};
use super::tokens::Call;
use super::{Application, Clients, Given};
use crate::Place;

const CONNECTOR: &str = "smallrye-kafka";

/// A channel that the code uses.
struct Use {
    name: String,
    kind: ClientKind,
    place: Place,
    /// Set for the two channels of a method that turns one message into another.
    link: Option<String>,
}

/// Adds a client for each channel that leads to Kafka.
pub(super) fn read(app: &Application<'_>, clients: &mut Clients) {
    let uses = uses(app);
    let build = &app.module.build;
    // Quarkus connects any open end to its only connector.
    let attaches = build.is_empty() || build.contains("messaging-kafka");

    for (kind, direction) in [(ClientKind::Consumer, "incoming"), (ClientKind::Producer, "outgoing")] {
        let mut names = app.settings.names_under(&format!("mp.messaging.{direction}"));
        for open in uses.iter().filter(|it| it.kind == kind) {
            let is_internal = uses.iter().any(|other| other.name == open.name && other.kind != kind);
            names.extend((!is_internal && !names.contains(&open.name)).then(|| open.name.clone()));
        }

        for name in names {
            let prefix = format!("mp.messaging.{direction}.{name}");
            let text = |key: &str| app.settings.text(&format!("{prefix}.{key}"));
            if text("connector").map_or(!attaches, |it| it != CONNECTOR)
                || text("enabled").is_some_and(|it| it == "false")
            {
                continue;
            }

            let used = uses.iter().find(|it| it.name == name && it.kind == kind);
            let Some(home) = app.home(&[&prefix, "mp.messaging"]).or(used.map(|it| it.place.clone())) else {
                continue;
            };
            let mut client =
                Client::new(&app.module.name, kind, home, Spelling::Prefixed(format!("{prefix}.")));
            client.link = used.and_then(|it| it.link.clone());
            client.topics = vec![name];
            configure(&mut client, app, &prefix, clients);
            clients.add(client);
        }
    }
    clients.add_sign(app.module, "ClientCustomizer default-kafka-broker");
}

fn configure(client: &mut Client, app: &Application<'_>, prefix: &str, clients: &mut Clients) {
    let settings = app.settings;
    let shared = format!("mp.messaging.connector.{CONNECTOR}");
    let attribute = |key: &str| {
        settings.get(&format!("{prefix}.{key}")).or_else(|| settings.get(&format!("{shared}.{key}")))
    };
    let is = |key: &str, value: &str| attribute(key).is_some_and(|it| it.value.eq_ignore_ascii_case(value));

    client.default_to_kafka(app.module.kafka_major());
    let backoff = ("reconnect.backoff.max.ms", "10000");
    client.default_to("SmallRye's", &[("acks", "1"), backoff], &[("enable.auto.commit", "false"), backoff]);
    if client.kind == ClientKind::Consumer {
        client.group = Some(settings.text("quarkus.application.name").unwrap_or(app.module.name.clone()));
    } else if is_transactional(app, &client.topics[0]) {
        client.is_transactional = true;
        client.default_to("Quarkus's", &[("acks", "all")], &[]);
    }

    // Quarkus takes only `kafka.` off a global name, and turns its other marks into dots.
    let dotted = |name: String| name.to_lowercase().replace(|it: char| !it.is_ascii_alphanumeric(), ".");
    let global = settings.under("kafka").into_iter().map(|(name, setting)| (dotted(name), setting));
    // SmallRye takes a name with underscores for a variable's.
    let own = settings.under(&shared).into_iter().chain(settings.under(prefix));
    let all = global.chain(own.map(|(name, setting)| {
        (if name.contains('_') { name.to_lowercase().replace('_', ".") } else { name }, setting)
    }));
    client.apply_as_written(Given::all(all.collect()), clients);

    if let Some(topics) = attribute("topics").or(attribute("topic")) {
        client.topics = if is("pattern", "true") { Vec::new() } else { topics.items() };
    }
    client.count =
        attribute("concurrency").or(attribute("partitions")).and_then(|it| it.number()).unwrap_or(1);
    let own = ["connector", "topic", "topics", "concurrency", "partitions", "commit-strategy"];
    clients.understood.extend(own.into_iter().filter_map(attribute).map(|it| it.place));

    client.commit_ahead();
    if is("commit-strategy", "ignore") && client.value(AUTO_COMMIT) != Some("true") {
        client.offsets = Offsets::Dropped;
    }
    for (key, value) in [("failure-strategy", "ignore"), ("waitForWriteCompletion", "false")] {
        if let Some(setting) = attribute(key).filter(|_| is(key, value)) {
            clients.leave_out(&setting, "with it, the application drops the records that fail");
        }
    }
}

/// Returns true if the code injects the channel as `KafkaTransactions`.
fn is_transactional(app: &Application<'_>, channel: &str) -> bool {
    app.scopes().any(|scope| {
        scope.source.calls("@Channel").any(|call| {
            call.argument("value", 0).and_then(|it| scope.value(it)).is_some_and(|it| it.value == channel)
                && injected_as(&call, "KafkaTransactions")
        })
    })
}

fn injected_as(call: &Call<'_>, class: &str) -> bool {
    call.after.iter().take_while(|it| !it.is(";,)=")).any(|it| it.name().ends_with(class))
}

fn uses(app: &Application<'_>) -> Vec<Use> {
    let mut uses: Vec<Use> = Vec::new();
    for scope in app.scopes() {
        let mut link = None;
        for call in scope.source.calls("@Incoming @Outgoing @Channel") {
            let Some(name) = call.argument("value", 0).and_then(|it| scope.value(it)) else { continue };
            let writes = call.word.name() == "@Outgoing"
                || (call.word.name() == "@Channel"
                    && (injected_as(&call, "Emitter") || injected_as(&call, "KafkaTransactions")));
            let kind = if writes { ClientKind::Producer } else { ClientKind::Consumer };
            let place = scope.source.place(call.word);

            let has_partner =
                call.after.first().is_some_and(|it| ["@Incoming", "@Outgoing"].contains(&it.name()));
            let earlier = std::mem::replace(&mut link, has_partner.then(|| place.to_string()));
            uses.push(Use { name: name.value, kind, place, link: earlier.or(link.clone()) });
        }
    }
    uses
}
