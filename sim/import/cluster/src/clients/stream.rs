//! Reads the bindings of Spring Cloud Stream's Kafka binder.
//!
//! `spring.cloud.stream.*` lies on top of `spring.kafka.*`. Topics come from `destination` and `StreamBridge`.
//!
//! The binder has its own prefix for transactions, with which all bindings share one producer. It commits by itself unless a
//! binding's own `configuration` says otherwise.

use trial_client::properties::ClientKind;

use super::client::{AUTO_COMMIT, Client, Offsets, Origin, Spelling};
use super::settings::{Setting, Settings};
use super::{Application, Clients, DeclaredTopic, Given, spring};
use crate::notes::Gap;

const STREAM: &str = "spring.cloud.stream";
const WHOSE: &str = "Spring Cloud Stream's";
/// The release train with version 5.0.2 of the binder, in which `requiredAcks` went from 1 to `all`.
const TRAIN_WITH_ALL_ACKS: [u32; 3] = [2025, 1, 2];
/// The names of the release trains before 2020.
const OLD_TRAINS: [&str; 5] = ["Dalston", "Edgware", "Finchley", "Greenwich", "Hoxton"];

/// Adds a client for each binding to Kafka.
pub(super) fn read(app: &Application<'_>, clients: &mut Clients) {
    let mut names = app.settings.names_under(&format!("{STREAM}.bindings"));
    // `StreamBridge` makes a binding for any other name.
    let mut bridged = Vec::new();
    for scope in app.scopes() {
        let sends =
            scope.source.calls("send").filter(|call| call.word.text.to_lowercase().contains("bridge"));
        bridged
            .extend(sends.filter_map(|call| call.argument("bindingName", 0)).flat_map(|it| scope.topics(it)));
    }
    for name in &bridged {
        names.extend((!names.contains(name)).then(|| name.clone()));
    }

    for name in &names {
        let binding = Binding { app, name };
        if let Some(settings) = binding.binder_settings() {
            let kind = if bridged.contains(name) { ClientKind::Producer } else { binding.kind() };
            binding.read(kind, &settings, clients);
        }
    }
    clients.add_sign(app.module, "ProducerConfigCustomizer ConsumerConfigCustomizer");
}

struct Binding<'a> {
    app: &'a Application<'a>,
    name: &'a str,
}

impl Binding<'_> {
    /// Returns one of its common settings, or else the default for all bindings.
    fn get(&self, key: &str) -> Option<Setting> {
        let settings = self.app.settings;
        settings
            .get(&format!("{STREAM}.bindings.{}.{key}", self.name))
            .or_else(|| settings.get(&format!("{STREAM}.default.{key}")))
    }

    /// Returns the application's settings with those of the binding's own binder on top, unless that is not Kafka's.
    fn binder_settings(&self) -> Option<Settings> {
        let mut settings = self.app.settings.clone();
        let module = self.app.module;
        let Some(binder) = self
            .get("binder")
            .map(|it| it.value)
            .or_else(|| settings.text(&format!("{STREAM}.default-binder")))
        else {
            let build = if module.build.contains("-stream-") { &module.build } else { &module.parent_builds };
            let plain = build.replace("kafka-streams", "");
            let names_binder = ["stream-binder-", "starter-stream-"].iter().any(|it| build.contains(it));
            let has_kafka =
                ["stream-binder-kafka", "starter-stream-kafka"].iter().any(|it| plain.contains(it));
            let is_of_streams = build.contains("binder-kafka-streams") && self.is_of_kafka_streams();
            return (!is_of_streams && (has_kafka || !names_binder)).then_some(settings);
        };

        let kind = settings.text(&format!("{STREAM}.binders.{binder}.type")).unwrap_or(binder.clone());
        let own = settings.under(&format!("{STREAM}.binders.{binder}.environment"));
        settings.entries.extend(own.into_iter().map(|(key, setting)| Setting { key, ..setting }));
        (kind == "kafka").then_some(settings)
    }

    fn function(&self) -> Option<&str> {
        ["-in-", "-out-"].iter().find_map(|part| self.name.rsplit_once(part)).map(|(function, _)| function)
    }

    fn is_of_kafka_streams(&self) -> bool {
        let defines = |source: &&super::code::Source| {
            self.function().is_some_and(|it| source.calls(it).next().is_some())
        };
        self.app.module.sources.iter().filter(defines).any(|it| it.mention("KStream KTable").is_some())
    }

    fn kind(&self) -> ClientKind {
        let name = self.name.to_lowercase();
        let has = |key: &str| {
            self.app.settings.first_place(&[&format!("{STREAM}.bindings.{}.{key}", self.name)]).is_some()
        };
        let has_group = self.app.settings.get(&format!("{STREAM}.bindings.{}.group", self.name)).is_some();
        let reads = name.contains("input") || name.ends_with("in") || has("consumer") || has_group;

        let writes =
            name.contains("-out-") || name.contains("output") || name.ends_with("out") || has("producer");
        if name.contains("-in-") || (reads && !writes) { ClientKind::Consumer } else { ClientKind::Producer }
    }

    fn read(&self, kind: ClientKind, settings: &Settings, clients: &mut Clients) {
        let Binding { app, name } = *self;
        let role = super::role(kind);
        let binder = format!("{STREAM}.kafka.binder");
        let extended =
            [format!("{STREAM}.kafka.default.{role}"), format!("{STREAM}.kafka.bindings.{name}.{role}")];
        let extension =
            |key: &str| extended.iter().rev().find_map(|prefix| settings.get(&format!("{prefix}.{key}")));
        let Some(home) = app.home(&[&binder, STREAM]) else { return };

        let mut client = Client::new(
            &app.module.name,
            kind,
            home,
            Spelling::Prefixed(format!("{binder}.{role}-properties.")),
        );
        let group = self.get("group").filter(|_| kind == ClientKind::Consumer);
        let knows_version = self.add_defaults(&mut client, group.is_some());
        app.stand_in_for_config_server(&mut client);

        let renamed = |setting: Option<Setting>, name: &str| {
            setting.map(|setting| Given { name: name.to_owned(), setting })
        };
        let mut given = Vec::from_iter(renamed(settings.get(&format!("{binder}.required-acks")), "acks"));
        given.extend(
            spring::given(settings, kind, clients).into_iter().filter(|it| it.name != "transactional.id"),
        );
        given.extend(Given::all(settings.under(&format!("{binder}.configuration"))));
        given.extend(Given::all(settings.under(&format!("{binder}.{role}-properties"))));
        given.retain(|it| it.name != AUTO_COMMIT);

        let transactions = settings.get(&format!("{binder}.transaction.transaction-id-prefix"));
        client.is_transactional = transactions.is_some();
        if kind == ClientKind::Producer && transactions.is_some() {
            given.extend(renamed(transactions, "transactional.id"));
            given.extend(Given::all(settings.under(&format!("{binder}.transaction.producer.configuration"))));
        } else {
            let own = extended.iter().flat_map(|prefix| settings.under(&format!("{prefix}.configuration")));
            given.extend(Given::all(own.collect()));
        }
        given.extend(renamed(extension("start-offset"), "auto.offset.reset"));
        client.apply_as_written(given, clients);
        if !knows_version && client.config.get("acks").is_some_and(|it| it.origin == Origin::Default(WHOSE)) {
            let owner = &app.module.name;
            clients.assume(Gap::Setting, format!(
                "Spring Cloud Stream 5.0.2 or later for {owner}; earlier versions default to acks=1 (set {binder}.required-acks)"
            ));
        }

        match &group {
            Some(group) => client.join(group),
            None if kind == ClientKind::Consumer => client.offsets = Offsets::Anonymous,
            None => {}
        }
        let destination = self.get("destination");
        let concurrency = self.get("consumer.concurrency");
        client.topics = destination.as_ref().map_or_else(|| vec![name.to_owned()], Setting::items);
        client.count = concurrency.as_ref().and_then(Setting::number).unwrap_or(1);
        client.link = self.function().map(str::to_owned);
        clients.understood.extend([group, destination, concurrency].into_iter().flatten().map(|it| it.place));

        if settings.text(&format!("{binder}.auto-create-topics")).is_none_or(|it| it != "false") {
            let partitions = self
                .get("producer.partition-count")
                .or(settings.get(&format!("{binder}.min-partition-count")));
            let of_topic = |key: &str| {
                Vec::from_iter(
                    extended.iter().flat_map(|prefix| settings.under(&format!("{prefix}.topic.{key}"))),
                )
            };
            let assigned =
                of_topic("replicas-assignment").into_iter().chain(of_topic("replicas-assignments"));
            let assigned = assigned.map(|(_, it)| Setting {
                key: format!("the number of brokers in {}", it.key),
                value: if it.is_known() { it.items().len().to_string() } else { it.value },
                place: it.place,
            });
            let replicas = assigned
                .min_by_key(Setting::number)
                .or(extension("topic.replication-factor"))
                .or(settings.get(&format!("{binder}.replication-factor")));
            let config = Given::all(of_topic("properties"));
            clients.topics.extend(client.topics.iter().map(|topic| DeclaredTopic {
                partitions: partitions.clone(),
                replicas: replicas.clone(),
                config: config.clone(),
                ..DeclaredTopic::new(topic.clone(), client.home.clone())
            }));
        }
        clients.add(client);
    }

    /// Returns false if the build does not show the version, on which the default for `acks` depends.
    fn add_defaults(&self, client: &mut Client, has_group: bool) -> bool {
        let module = self.app.module;
        let boot = module.version(&spring::BOOT);
        client.default_to_kafka(module.kafka_major());

        let train =
            module.version(&["spring-cloud.version", "springCloudVersion", "spring-cloud-dependencies"]);
        let is_old =
            OLD_TRAINS.iter().any(|it| module.build.contains(it) || module.parent_builds.contains(it));
        let has_all_acks = train
            .map(|it| it >= TRAIN_WITH_ALL_ACKS)
            .or((is_old || boot.is_some_and(|it| it[0] < 4)).then_some(false));

        let acks = if has_all_acks == Some(false) { "1" } else { "all" };
        let reset = if has_group { "earliest" } else { "latest" };
        let consumer = [("enable.auto.commit", "false"), ("auto.offset.reset", reset)];
        client.default_to(WHOSE, &[("acks", acks), ("linger.ms", "0")], &consumer);
        has_all_acks.is_some()
    }
}
