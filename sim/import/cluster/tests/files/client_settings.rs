//! The settings that reach a repository's clients, those that do not, and those that Trial cannot know.

use trial_import::ImportOptions;

use super::assert_has;
use super::clients::{BOOT, CODE, ONE_BROKER, PROPERTIES, changes, flat, plain};

const SENDER: &str = "import org.springframework.kafka.core.KafkaTemplate;
    class Shop { void send() { kafkaTemplate.send(\"orders\", 1); } }";
const LISTENER: &str = "import org.springframework.kafka.annotation.KafkaListener;
    class Shop { @KafkaListener(topics = \"orders\", groupId = \"g\") void on(String it) {} }";
const ONE: &str = "shop/src/main/java/One.java";
const TWO: &str = "shop/src/main/java/Two.java";

/// Returns a class that builds a factory for a `Producer` or a `Consumer` from the map `p`.
fn factory(role: &str, body: &str) -> String {
    format!(
        "import org.springframework.kafka.core.*; class Config {{ Object factory() {{ p.put(\"bootstrap.servers\", a);
        {body} return new DefaultKafka{role}Factory<>(p); }} }}"
    )
}

fn python(call: &str, settings: &str) -> String {
    let code = format!(
        "from confluent_kafka import {call}\ng = f'a-{{uuid.uuid4()}}'\n{call}({{'bootstrap.servers': 'a:1', {settings}}})"
    );
    plain(&[("app.py", &code)])
}

#[test]
fn no_prefix_lets_a_secret_through() {
    let jaas = "org.apache.kafka.common.security.plain.PlainLoginModule required username=\"u\" password=\"hunter2\";";
    for prefix in ["kafka.producer", "kafka.kafka", "kafka.properties", "mp.messaging.outgoing.a.override"] {
        let settings =
            format!("mp.messaging.outgoing.a.connector=smallrye-kafka\n{prefix}.sasl.jaas.config={jaas}");
        assert_has(&plain(&[(PROPERTIES, &settings)]), &["topic = a"]);
    }

    let settings =
        format!("spring.kafka.producer.acks=1\nspring.kafka.properties.producer.sasl.jaas.config={jaas}");
    assert_has(&plain(&[(PROPERTIES, &settings)]), &["acks = 1"]);
    assert_has(&python("Producer", &format!("'kafka.sasl.jaas.config': '{jaas}'")), &["kind = produce"]);
}

#[test]
fn only_a_file_that_builds_a_factory_changes_its_clients() {
    let stray =
        "import org.apache.kafka.Any; class One { Object a = Map.of(ProducerConfig.ACKS_CONFIG, \"all\"); }";
    let of_test = factory("Producer", "p.put(\"acks\", \"all\");");
    let files = [
        (PROPERTIES, "spring.kafka.producer.acks=0"),
        (CODE, SENDER),
        (ONE, stray),
        ("shop/build.gradle", ""),
        ("shop/src/integrationTest/java/It.java", &of_test),
    ];

    assert_has(&plain(&files), &["acks = 0", "!acks = all"]);
}

#[test]
fn a_safe_factory_hides_no_other() {
    let [none, all] = ["0", "all"].map(|acks| format!("p.put(\"acks\", \"{acks}\");"));
    let apart = [(CODE, SENDER), (ONE, &factory("Producer", &none)), (TWO, &factory("Producer", &all))];
    assert_has(&plain(&apart), &["acks = 0", "acks = all"]);

    let both = factory("Producer", &format!("{none} {all} p.put(\"enable.idempotence\", true);"));
    assert_has(&plain(&[(CODE, SENDER), (ONE, &both)]), &["acks = 0", "!cannot start"]);

    let late = factory("Consumer", "p.put(\"auto.offset.reset\", \"latest\");");
    let early = late.replace("latest", "earliest");
    assert_has(&plain(&[(CODE, LISTENER), (ONE, &late), (TWO, &early)]), &["auto.offset.reset = latest"]);
}

#[test]
fn the_code_of_a_factory_shows_no_pass_and_no_default() {
    for body in ["", "p.put(\"auto.offset.reset\", \"earliest\");", "p.putAll(mine.settings());"] {
        assert_has(
            &plain(&[(CODE, LISTENER), (ONE, &factory("Consumer", body))]),
            &["auto.offset.reset = earliest", "kind = setting-guessed", "One.java:2 decides"],
        );
    }
}

#[test]
fn settings_that_kafka_refuses_are_defects_and_leave_a_warning() {
    let (transaction, idempotence) = ("transaction-id-prefix=tx", "properties.enable.idempotence");
    for (first, second, change) in [
        (transaction, &*format!("{idempotence}=false"), "from false to true"),
        (transaction, "retries=0", "from 0 to"),
        (&format!("{idempotence}=true"), "retries=0", "from 0 to"),
        (&format!("{idempotence}=true"), "properties.max.in.flight.requests.per.connection=9", "from 9 to 5"),
        ("acks=all", "properties.delivery.timeout.ms=5000", "from 5000 to 30000"),
    ] {
        let settings = format!("spring.kafka.producer.{first}\nspring.kafka.producer.{second}");
        let files = [(PROPERTIES, settings.as_str())];

        assert_has(&changes(&files, &[]), &["application.properties:2: change", change]);
        assert_has(&plain(&files), &["unsupported = [a part that cannot start (A producer of shop"]);
    }
}

#[test]
fn a_topic_has_its_configs_in_any_form() {
    let topic = "new NewTopic(\"orders\", 3, (short) 3)";
    let with = |body: &str| plain(&[(CODE, &format!("{SENDER}\n{body}"))]);
    for body in [
        format!("{topic}.configs(Map.of(\"retention.ms\", \"9000000\", \"min.insync.replicas\", \"1\"));"),
        format!(
            "m = new HashMap<>();\nm.put(TopicConfig.MIN_IN_SYNC_REPLICAS_CONFIG, \"1\");\nt = {topic};\nt.configs(m);"
        ),
    ] {
        assert_has(&with(&body), &["min.insync.replicas = 1", "!unsupported"]);
    }
    assert_has(
        &with(&format!("{topic}.configs(other.all());")),
        &["kind = setting-guessed", "since the map of a topic's configs"],
    );

    let stream = "spring.cloud.stream:
  bindings: { a-in-0.destination: out, b-out-0.destination: out }
  kafka.default.producer.topic: { properties.min.insync.replicas: 1, replicas-assignment: { 0: [1, 2] } }";
    assert_has(&plain(&[(BOOT, stream)]), &["min.insync.replicas = 1", "replication_factor = 2"]);
}

#[test]
fn the_files_of_environments_are_profiles() {
    let files = [
        ("config/dev.properties", "bootstrap.servers=a:1\nacks=all"),
        ("config/prod.properties", "bootstrap.servers=a:1\nacks=0"),
        ("app.py", "from confluent_kafka import Producer\nProducer(read(name))"),
    ];
    let options = ImportOptions { app_profiles: vec!["development".to_owned()], ..ImportOptions::default() };
    assert_has(
        &plain(&files),
        &["acks = 0", "took the profile prod, and not dev; choose with --app-profile"],
    );
    assert_has(&flat(&files, &options), &["acks = all", "took the profile dev, and not prod"]);

    let regions = [("config/eu.properties", files[0].1), ("config/us.properties", files[1].1), files[2]];
    assert_has(&plain(&regions), &["us.properties:2 has acks=0, and Trial cannot tell"]);

    let dotnet = [
        ("appsettings.json", r#"{"Kafka":{"BootstrapServers":"a:1","Acks":"All","LingerMs":7}}"#),
        ("appsettings.Production.json", r#"{"Kafka":{"Acks":"None"}}"#),
        ("Program.cs", "using Confluent.Kafka; var p = new ProducerBuilder<string,string>(c).Build();"),
    ];
    assert_has(&plain(&dotnet), &["acks = 0", "linger.ms = 7", "took the profile Production"]);
}

const PROGRAM: (&str, &str) =
    ("Program.cs", "using Confluent.Kafka; var p = new ProducerBuilder<string,string>(c).Build();");

#[test]
fn a_safe_section_hides_no_other_in_the_same_file() {
    let files = [
        (
            "appsettings.json",
            r#"{"Producer": {"BootstrapServers": "a:1", "Acks": "Leader"}, "AuditProducer": {"Acks": "All", "Topic": "audit"}}"#,
        ),
        (
            "appsettings.json",
            r#"{"Kafka": {"BootstrapServers": "a:1", "Orders": {"Acks": "Leader"}, "Audit": {"Acks": "All", "Topic": "audit"}}}"#,
        ),
        (
            "appsettings.json",
            r#"{"Kafka": {"BootstrapServers": "a:1", "Orders": {"Acks": "Leader"}, "MetricsProducer": {"Acks": "All", "Topic": "audit"}}}"#,
        ),
        ("kafka.ini", "bootstrap.servers=a:1\n[producer]\nacks=1\n[producer.audit]\nacks=all\ntopic=audit"),
    ];
    for file in files {
        for repository in [&[file][..], &[file, PROGRAM]] {
            let scenario = plain(repository);
            assert_has(&scenario, &["acks = 1", "acks = all", "topic = audit"]);
            assert_eq!(scenario.matches("kind = produce").count(), 2, "{scenario}");
        }
    }

    let nested =
        ("client.properties", "bootstrap.servers=a:1\nproducer.acks=1\nproducer.properties.acks=all");
    assert!(!plain(&[nested]).contains("acks = 1"));
}

#[test]
fn a_section_of_defaults_is_no_client() {
    let consumers = [
        (
            "kafka.ini",
            "[DEFAULT]\nbootstrap.servers=a:1\nauto.offset.reset=earliest\n[kafka_orders]\ngroup.id=o",
        ),
        (
            "client.properties",
            "bootstrap.servers=a:1\nconsumer.auto.offset.reset=earliest\nconsumer.orders.group.id=o",
        ),
    ];
    for file in consumers {
        let scenario = plain(&[file]);
        assert_has(&scenario, &["group = o", "auto.offset.reset = earliest"]);
        assert_eq!(scenario.matches("kind = consume").count(), 1, "{scenario}");
    }

    let text = r#"{"OrdersProducer": {"Acks": "All"}, "ProducerDefaults": {"BootstrapServers": "a:1", "Acks": "Leader", "LingerMs": 7}}"#;
    let scenario = plain(&[("appsettings.json", text), PROGRAM]);
    assert!(scenario.contains("linger.ms = 7") && !scenario.contains("acks = 1"), "{scenario}");
}

#[test]
fn a_section_whose_group_is_in_the_code_is_a_client() {
    let text = r#"{"Consumer": {"BootstrapServers": "a:1", "AutoOffsetReset": "Latest"},
        "AuditConsumer": {"GroupId": "audit", "AutoOffsetReset": "Earliest", "Topic": "audit"}}"#;
    let code = r#"using Confluent.Kafka; var c = all.GetSection("Consumer").Get<ConsumerConfig>(); c.GroupId = "orders";
        var consumer = new ConsumerBuilder<string,string>(c).Build(); consumer.Subscribe("orders");"#;
    assert_has(&plain(&[("appsettings.json", text), ("Program.cs", code)]), &["auto.offset.reset = latest"]);
}

#[test]
fn a_dotnet_container_chooses_the_file_and_overrides_its_settings() {
    let with = |variable: &str| {
        plain(&[
            (
                "appsettings.json",
                r#"{"Producer": {"BootstrapServers": "a:1", "Acks": "All", "LingerMs": 7}}"#,
            ),
            ("appsettings.Production.json", r#"{"Producer:LingerMs": 8}"#),
            ("appsettings.Staging.json", r#"{"Producer": {"Acks": "None"}}"#),
            ("Dockerfile", &format!("FROM dotnet\nENV {variable}")),
            PROGRAM,
        ])
    };

    assert_has(&with("PRODUCER__ACKS=Leader"), &["acks = 1", "linger.ms = 8"]);
    assert_has(&with("ASPNETCORE_ENVIRONMENT=Staging"), &["acks = 0", "took the profile Staging from"]);
    assert_has(&with("DOTNET_ENVIRONMENT=Test"), &["acks = all", "linger.ms = 7"]);
    assert_has(&with("DOTNET_ENVIRONMENT=Development"), &["linger.ms = 8"]);
    for other in ["HttpClient__Acks=None", "DOTNET_Producer__Acks=None"] {
        assert_has(&with(other), &["acks = all"]);
    }
}

#[test]
fn the_enums_of_dotnet_may_be_numbers() {
    let text = r#"{"Consumer": {"BootstrapServers": "a:1", "GroupId": "g", "AutoOffsetReset": 1, "IsolationLevel": 0}}"#;
    assert_has(&plain(&[("appsettings.json", text)]), &["auto.offset.reset = earliest", "read_uncommitted"]);
}

#[test]
fn comments_in_appsettings_hide_no_setting() {
    let texts = [
        "// 2024-01-02 10:11:12 changed\r\n{\"Kafka\": {\"BootstrapServers\": \"a:1\", \"Acks\": \"Leader\"}}",
        "{\n  // The broker's \"name\": é\n  \"Kafka\": {\"BootstrapServers\": \"a:1\", \"Acks\": \"Leader\",\n// \"Acks\": \"All\"\n}}",
        r#"{"Url": "http://a/*\"//", "Kafka": {"BootstrapServers": "a:1", /*/ "Acks": "All", **/ "Acks": "Leader"}} // end"#,
    ];
    for text in texts {
        assert_has(&plain(&[("appsettings.json", text), PROGRAM]), &["acks = 1"]);
    }
}

#[test]
fn many_requests_in_flight_follow_the_clients_version() {
    let settings = ("producer.properties", "bootstrap.servers=a:1\nmax.in.flight.requests.per.connection=10");

    assert_has(&plain(&[settings]), &["enable.idempotence = false", "assumed a client before Kafka 4.0"]);
    assert_has(
        &changes(&[settings, ("build.gradle", "org.apache.kafka:kafka-clients:4.1.0")], &[]),
        &["producer.properties:2: change max.in.flight.requests.per.connection from 10 to 5"],
    );
}

#[test]
fn a_session_that_the_brokers_refuse_is_a_defect_only_if_they_are_known() {
    let settings = ("consumer.properties", "group.id=g\nsession.timeout.ms=3000\nheartbeat.interval.ms=1000");

    assert_has(&plain(&[settings]), &["unsupported = [session.timeout.ms]", "!cannot start"]);
    assert_eq!(
        changes(&[settings, ("compose.yaml", ONE_BROKER)], &[]),
        "consumer.properties:2: change session.timeout.ms from 3000 to 6000\n"
    );
}

#[test]
fn a_producer_of_kafka_2_is_not_idempotent() {
    let build = ("shop/pom.xml", "<spring-boot.version>2.5.4</spring-boot.version>");

    assert_has(
        &plain(&[build, (PROPERTIES, "spring.kafka.producer.acks=all")]),
        &["enable.idempotence = false"],
    );
}

#[test]
fn a_name_that_javas_client_does_not_know_has_no_effect() {
    let quarkus = "mp.messaging.outgoing.a.connector=smallrye-kafka\nkafka.producer.acks=all";
    let spring = "spring.kafka.consumer.properties.auto-offset-reset=earliest";

    assert_has(&plain(&[(PROPERTIES, quarkus)]), &["acks = 1", "Java's client ignores kafka.producer.acks"]);
    assert_has(&plain(&[(PROPERTIES, spring)]), &["auto.offset.reset = latest", "Java's client ignores"]);
}

#[test]
fn a_value_from_run_time_is_safe_and_a_random_group_is_not_judged() {
    assert_has(
        &python("Consumer", "'group.id': 'a', 'enable.auto.commit': os.environ['AUTO']"),
        &["enable.auto.commit = false", "assumed enable.auto.commit=false, since"],
    );
    assert_has(&python("Producer", "'retries': load()"), &["kind = setting-guessed"]);
    for group in ["str(uuid.uuid4())", "g"] {
        assert_has(
            &python("Consumer", &format!("'group.id': {group}")),
            &["has a new group at each start", "!offset.store"],
        );
    }
}

#[test]
fn a_short_time_for_a_delivery_is_kept() {
    let javas = "bootstrap.servers=a:1\ndelivery.timeout.ms=5000\nrequest.timeout.ms=2000";

    assert_has(
        &python("Producer", "'message.timeout.ms': 5000"),
        &["delivery.timeout.ms = 5000", "request.timeout.ms = 4995", "!unsupported"],
    );
    assert_has(&plain(&[("producer.properties", javas)]), &["delivery.timeout.ms = 5000", "!unsupported"]);
}

#[test]
fn a_reader_that_trial_made_up_is_not_judged() {
    assert_has(&plain(&[(CODE, SENDER)]), &["group = orders-readers clients = 1 promise = none"]);
}

#[test]
fn a_broken_appsettings_is_refused_with_its_line() {
    let base = ("appsettings.json", r#"{"Producer": {"BootstrapServers": "a:1", "Acks": "All"}}"#);
    let broken = ("appsettings.Production.json", "{\"Producer\": {\"Acks\": \"Leader\"\n\"LingerMs\": 5}}");
    assert_has(&plain(&[base, broken, PROGRAM]), &["appsettings.Production.json:2", "invalid JSON"]);
}
