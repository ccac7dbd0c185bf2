//! Clients that were seen to run: in the tests, in a description that a team keeps, or in production's log.

use std::fs;

use serde_json::{Value, json};
use trial_import::observed::{Built, FILE_NAME, Observed, Project, Role};
use trial_import::{ImportOptions, Question, from_files};
use trial_node::Promise;

use super::assert_has;

const PASSES: &str = "!unknown:";
const APP: &str = "shop/app.py";
const TEST: &str = "tests/test_app.py";
const CONSUMER: &str =
    "from kafka import KafkaConsumer\ndef make(**more):\n    return KafkaConsumer('orders', **more)";
const PRODUCER: &str = "from kafka import KafkaProducer\ndef make(**more):\n    return KafkaProducer(**more)";
const PROPERTIES: &str = "src/main/resources/application.properties";
const FACTORY: &str = "src/main/java/Factories.java";
const SENDER: &str = "import org.springframework.kafka.core.*; class Shop { KafkaTemplate kafka; void a() { kafka.send(\"orders\", 1); } }";

struct Repository(tempfile::TempDir);

impl Repository {
    fn with(files: &[(&str, &str)]) -> Repository {
        trial_parts::install();
        let repository = Repository(tempfile::tempdir().unwrap());
        files.iter().for_each(|(name, text)| repository.save(name, text));
        repository
    }

    fn save(&self, name: &str, text: &str) {
        let path = self.0.path().join(name);
        fs::create_dir_all(path.with_file_name("")).unwrap();
        fs::write(path, text).unwrap();
    }

    fn stack(&self, files: &[&str]) -> Value {
        files.iter().map(|file| json!({ "file": self.0.path().join(file), "line": 3 })).collect()
    }

    /// Reports a client of kafka-python that was given one setting.
    fn python(&self, kind: &str, (name, value): (&str, &str), files: &[&str]) -> Value {
        let mut report = json!({ "kind": kind, "library": "kafka-python", "given": [name], "stacks": { "client": self.stack(files) } });
        report["settings"] = match kind {
            "producer" => json!({ "acks": "1", "enable.idempotence": "false" }),
            _ => {
                json!({ "group.id": "g", "auto.offset.reset": "latest", "isolation.level": "read_uncommitted" })
            }
        };
        report["settings"][name] = value.into();
        report
    }

    fn observe(&self, reports: &[Value]) -> String {
        let project = Project::read(self.0.path());
        let client = |report: &Value| {
            let client = project.client(&serde_json::from_value::<Built>(report.clone()).unwrap())?;
            Some(Observed { topics: ["orders".to_owned()].into_iter().collect(), ..client })
        };
        self.import(Some(project.complete(reports.iter().filter_map(client).collect())), &[])
    }

    /// Returns the sources of the settings, all that is unknown, and the defects. It keeps the description in the repository.
    fn import(&self, observed: Option<Vec<Observed>>, more: &[&str]) -> String {
        let question = Some(Question { promise: Some(Promise::AtLeastOnce), chooses_reset: false });
        let options =
            ImportOptions { observed, question, prefers_plain_cluster: true, ..ImportOptions::default() };
        let paths = Vec::from_iter(
            [self.0.path().to_owned()].into_iter().chain(more.iter().map(|it| self.0.path().join(it))),
        );
        let imported = match from_files(&paths, &options) {
            Ok(imported) => imported,
            Err(error) => return error.to_string(),
        };

        let design = imported.design;
        design.description.iter().for_each(|text| self.save(FILE_NAME, text));
        let mut lines = design.sources;
        lines.extend(design.unknown.iter().map(|it| format!("unknown: {}", it.what)));
        for defect in design.defects {
            let change = &defect.changes[0];
            lines.push(format!(
                "defect: {} {}: {}",
                defect.what,
                change.place.as_ref().unwrap(),
                change.text
            ));
        }
        lines.push(
            imported.toml.lines().filter(|it| !it.starts_with('#')).collect::<String>().replace('"', ""),
        );
        let text = lines.join("\n").replace(&format!("{}/", self.0.path().display()), "");
        assert!(!(text.clone() + &design.description.unwrap_or_default()).contains("hunter2"), "{text}");
        text
    }
}

#[test]
fn a_default_counts_only_once_it_is_seen() {
    let repository = Repository::with(&[(APP, CONSUMER)]);
    assert_has(
        &repository.import(None, &[]),
        &["unknown: the code at shop/app.py:3", "-- pytest", "!defect"],
    );

    let seen = repository.observe(&[repository.python("consumer", ("sasl.password", "hunter2"), &[APP])]);
    assert_has(
        &seen,
        &[
            "defect: Group g starts at the latest",
            "shop/app.py:3: add auto_offset_reset=\"earliest\"",
            PASSES,
        ],
    );
    // The runs go on without that mistake.
    assert_has(&seen, &["auto.offset.reset = earliest", "!start = "]);
}

#[test]
fn the_tests_own_clients_are_left_out() {
    let repository = Repository::with(&[
        (APP, PRODUCER),
        (TEST, "KafkaProducer(acks=0)"),
        ("shop/main.py", "kafka.make(acks='all')"),
    ]);
    let of_test = repository.python("producer", ("acks", "0"), &[TEST]);
    let of_application = repository.python("producer", ("acks", "all"), &[APP, TEST]);

    let project = Project::read(repository.0.path());
    let is_kept = |report: &Value| project.client(&serde_json::from_value(report.clone()).unwrap()).is_some();
    assert_eq!([&of_test, &of_application].map(is_kept), [false, true]);

    assert_has(
        &repository.observe(&[of_test.clone(), of_application]),
        &["acks=all (shop/main.py:1)", "!acks=0", PASSES],
    );
    assert_has(
        &repository.observe(&[of_test]),
        &["unknown: the tests never used the producer of shop/app.py:3", "!acks=0"],
    );
}

#[test]
fn a_value_that_only_the_tests_give_decides_nothing() {
    for value in ["all", "0"] {
        let repository = Repository::with(&[(APP, PRODUCER), (TEST, &format!("make(acks='{value}')"))]);
        let seen = repository.observe(&[repository.python("producer", ("acks", value), &[APP, TEST])]);
        assert_has(&seen, &["acks=all (assumed)", &format!("since only the tests have {value}")]);
    }
}

#[test]
fn a_safe_value_that_the_code_works_out_decides_nothing() {
    for (arguments, expected) in [
        ("acks=durability()", "cannot follow the value that shop/app.py:3"),
        ("acks='all' if is_test() else 0", "cannot follow the value that shop/app.py:3"),
        ("acks=('all'\n  if durable\n  else level())", "cannot follow the value that shop/app.py:3"),
        ("acks='all')\nif a:\n  b()\nelse:\n  c(", PASSES),
        ("**more", PASSES),
    ] {
        let repository = Repository::with(&[(
            APP,
            &PRODUCER.replace("Producer(**more)", &format!("Producer({arguments})")),
        )]);
        assert_has(
            &repository.observe(&[repository.python("producer", ("acks", "all"), &[APP, TEST])]),
            &[expected],
        );
    }
}

#[test]
fn another_clients_line_does_not_vouch_for_such_a_value() {
    let with = |arguments: &str| PRODUCER.replace("Producer(**more)", &format!("Producer({arguments})"));
    let repository =
        Repository::with(&[(APP, &with("acks=durability()")), ("shop/audit.py", &with("acks='all'"))]);
    let reports = [APP, "shop/audit.py"].map(|file| repository.python("producer", ("acks", "all"), &[file]));
    assert_has(&repository.observe(&reports), &["cannot follow the value that shop/app.py:3"]);
}

#[test]
fn production_counts_where_the_tests_differ() {
    let code = PRODUCER.replace("Producer(**more)", "Producer(acks=os.getenv('MODE', '0'))");
    let repository = Repository::with(&[(APP, &code)]);
    assert_has(
        &repository.observe(&[repository.python("producer", ("acks", "all"), &[APP, TEST])]),
        &["acks=0 (shop/app.py:3)"],
    );

    repository.save(APP, &code.replace(", '0'", ""));
    let seen = repository.observe(&[repository.python("producer", ("acks", "all"), &[APP, TEST])]);
    assert_has(&seen, &["unknown: assumed acks=all, since shop/app.py:3 gets its value at run time"]);
}

#[test]
fn a_factory_has_productions_files_only_if_it_took_spring_boots() {
    let factory = "import org.springframework.kafka.core.*;\nclass Factories {\nObject a = new DefaultKafkaProducerFactory<>(settings()); }";
    let repository = Repository::with(&[
        (PROPERTIES, "spring.kafka.producer.acks=0"),
        (FACTORY, factory),
        ("src/main/java/Shop.java", SENDER),
    ]);
    let mut report = json!({
        "kind": "producer", "library": "java", "settings": { "acks": "-1", "enable.idempotence": "true" },
        "stacks": { "factory": repository.stack(&[FACTORY]) },
    });
    assert_has(&repository.observe(&[report.clone()]), &["acks=all (observed)", PASSES]);

    report["boot"] = json!({ "acks": "all" });
    report["given"] = json!(["acks"]);
    assert_has(&repository.observe(&[report]), &["acks=0 (src/main/resources/application.properties:1)"]);
}

#[test]
fn a_description_holds_until_its_code_or_a_setting_changes() {
    let repository = Repository::with(&[(APP, PRODUCER), ("shop/main.py", "kafka.make(acks='all')")]);
    repository.observe(&[repository.python("producer", ("acks", "all"), &[APP])]);
    repository.save("shop/other.py", "print('kafka')");
    repository.save(APP, &PRODUCER.replace('\n', "\r\n"));
    assert_has(&repository.import(None, &[]), &["acks=all (shop/main.py:1)", PASSES]);

    for (file, text) in [("shop/main.py", "kafka.make()"), (APP, &format!("{PRODUCER} if more else None"))] {
        let before = fs::read_to_string(repository.0.path().join(file)).unwrap();
        repository.save(file, text);
        assert_has(&repository.import(None, &[]), &["have changed since trial-clients.toml was written"]);
        repository.save(file, &before);
    }

    repository.save("shop/second.py", PRODUCER);
    assert_has(
        &repository.import(None, &[]),
        &["unknown: the tests never used the producer of shop/second.py:3"],
    );
    repository.save(FILE_NAME, "format = 1\n[[client]]\nkynd = 'producer'");
    assert_has(&repository.import(None, &[]), &["trial-clients.toml:3", "kynd"]);
}

#[test]
fn requests_alone_do_not_tell_an_application_from_its_tests() {
    let code = "import \"github.com/IBM/sarama\"\nvar a = sarama.NewSyncProducer(b, c)";
    let repository = Repository::with(&[("shop.go", code)]);
    let seen = || {
        let mut client = Observed {
            kind: Role::Producer,
            topics: ["orders".to_owned()].into_iter().collect(),
            ..Observed::default()
        };
        client.set("acks", "1");
        client.set("enable.idempotence", "false");
        repository.import(Some(Project::read(repository.0.path()).complete(vec![client])), &[])
    };
    assert_has(&seen(), &["acks=1 (observed)", PASSES]);

    repository.save("shop_test.go", code);
    assert_has(&seen(), &["acks=all (assumed)", "the tests build one too"]);
}

#[test]
fn requests_alone_do_not_vouch_for_a_value_that_the_code_works_out() {
    for (acks, expected) in
        [("acksOf(stage)", "cannot follow the value that shop.go:3"), ("sarama.WaitForAll", PASSES)]
    {
        let code = format!(
            "import \"github.com/IBM/sarama\"\nfunc main() {{\nc.Producer.RequiredAcks = {acks}\nsarama.NewSyncProducer(b, c)\n}}"
        );
        let repository = Repository::with(&[("shop.go", &code)]);
        let topics = ["orders".to_owned()].into_iter().collect();
        let mut client = Observed { kind: Role::Producer, topics, ..Observed::default() };
        client.set("acks", "all");
        client.set("enable.idempotence", "false");

        let project = Project::read(repository.0.path()).complete(vec![client]);
        assert_has(&repository.import(Some(project), &[]), &[expected]);
    }
}

#[test]
fn a_log_from_production_overrules_the_files() {
    let dump = "2027-01-01 10:00:00 INFO ProducerConfig values: \n\tacks = 1\n\tenable.idempotence = false\n\
                \tsasl.jaas.config = hunter2\n\tvalue.serializer = class A\n\nINFO acks = 0\n";
    let in_json = json!({ "message": dump }).to_string();
    let of_compose = String::from_iter(dump.lines().map(|line| format!("shop-1  | {line}\r\n")));
    for log in [dump, &in_json, &of_compose, &dump.replace("\n\t", " ")] {
        let repository =
            Repository::with(&[(PROPERTIES, "spring.kafka.producer.acks=all"), ("app.log", log)]);
        assert_has(&repository.import(None, &["app.log"]), &["acks=1 (app.log:1)", PASSES]);
    }

    let start = "%7|1.2|CONF|rdkafka#consumer-1| [thrd:app]:";
    let log = format!(
        "{start} Client configuration:\n{start}   group.id = g\n{start}   auto.offset.reset = smallest\n"
    );
    let repository = Repository::with(&[
        (APP, "from confluent_kafka import Consumer\nConsumer(load())"),
        ("app.log", &log),
    ]);
    assert_has(
        &repository.import(None, &["app.log"]),
        &["earliest (app.log:1)", "enable.auto.offset.store=true", PASSES],
    );
}

#[test]
fn one_broker_of_compose_hides_no_client() {
    let repository = Repository::with(&[
        (PROPERTIES, "spring.kafka.producer.acks=0"),
        ("compose.yaml", super::clients::ONE_BROKER),
    ]);
    assert_has(
        &repository.import(None, &[]),
        &["defect: The Compose file has one broker", "nodes = 3", "acks = 0"],
    );
}

#[test]
fn a_value_from_a_class_of_settings_is_followed_to_production() {
    let code = PRODUCER.replace("Producer(**more)", "Producer(acks=settings.durability)");
    let class = "class Settings:\n    durability: str = os.getenv('MODE', 'all')";
    let repository =
        Repository::with(&[(APP, &code), ("shop/config.py", class), ("Dockerfile", "FROM a\nENV MODE=0")]);
    let report = repository.python("producer", ("acks", "all"), &[APP]);
    assert_has(&repository.observe(std::slice::from_ref(&report)), &["acks=0 (Dockerfile:2)"]);

    repository.save(APP, PRODUCER);
    repository.save("shop/config.py", "class TestingConfig:\n    KAFKA = {'acks': 'all'}");
    assert_has(&repository.observe(&[report]), &["since only the tests have all"]);
}

#[test]
fn a_safe_value_hides_no_risky_one() {
    let code = PRODUCER.replace("Producer(**more)", "Producer(acks='all', **load('producer.properties'))");
    let repository =
        Repository::with(&[(APP, &code), ("producer.properties", "bootstrap.servers=a\nacks=0")]);
    let safe = repository.python("producer", ("acks", "all"), &[APP]);
    assert_has(&repository.observe(std::slice::from_ref(&safe)), &["acks=0 (producer.properties:2)"]);

    let repository = Repository::with(&[(APP, PRODUCER), ("shop/refunds.py", "make(acks=0)")]);
    let safe = repository.python("producer", ("acks", "all"), &[APP]);
    assert_has(&repository.observe(std::slice::from_ref(&safe)), &["unknown: shop/refunds.py:1 has acks=0"]);

    // A doubt about another setting does not excuse it.
    repository.save(TEST, "make(enable_idempotence=False)");
    let mut risky = repository.python("producer", ("acks", "0"), &[APP]);
    risky["given"] = json!(["acks", "enable.idempotence"]);
    assert_has(&repository.observe(&[safe, risky]), &["acks=0 (shop/refunds.py:1)"]);
}

#[test]
fn a_stale_or_mistyped_description_overrules_no_file() {
    let description = "format = 1\n[[client]]\nlibrary = 'java'\nfrom_spring_boot = true\ngiven = ['acks']\nsettings.acks = 'all'";
    let repository =
        Repository::with(&[(PROPERTIES, "spring.kafka.producer.acks=0"), (FILE_NAME, description)]);
    assert_has(&repository.import(None, &[]), &["acks=0", "have changed since"]);

    repository.save(FILE_NAME, &description.replace("'all'", "'al'"));
    assert_has(&repository.import(None, &[]), &["Trial does not know acks, or its value"]);
}

#[test]
fn the_tests_get_three_brokers_if_a_default_asks_for_three_replicas() {
    let needs_three =
        |line: &str| Project::read(Repository::with(&[(APP, line)]).0.path()).needs_three_brokers();
    assert!(needs_three("def create(replication_factor: int = 3): pass"));
    assert!(needs_three("replication_factor: int = Field(default=3)"));
    assert!(!needs_three("def create(replication_factor: int = 1): pass"));
}

#[test]
fn a_spring_application_without_settings_is_told_which_file_to_create() {
    let listener = "import org.springframework.kafka.annotation.*; class Shop { @KafkaListener(topics = \"orders\", groupId = \"g\") void a() {} }";
    let said = Repository::with(&[("src/main/java/Shop.java", listener)]).import(None, &[]);
    assert_has(
        &said,
        &["auto-offset-reset=earliest to a new file src/main/resources/application.properties"],
    );
}
