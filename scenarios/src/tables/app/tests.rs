use super::*;
use crate::secret::Mask;
use crate::{Purpose, Services};

const FAULTS: &str = "duration = '30s'\n\
    [[fault]]\nat = '10s'\nkill = 'app-1'\n\
    [[fault]]\nat = '12s'\nkill = { leader_of = 'out-3' }\n";

fn problems(text: &str) -> String {
    Scenario::to_serve("a.toml", text).unwrap_err().to_string()
}

#[test]
fn an_application_alone_is_a_scenario() {
    let scenario = Scenario::from_toml("a.toml", "[[app]]\ncommand = 'a | b'\nout = 'x'").unwrap();
    assert_eq!(scenario.app().unwrap().command, ["sh", "-c", "a | b"]);
    assert_eq!(scenario.cluster.nodes, 3);

    let late =
        Scenario::to_serve("a.toml", "warmup = '5m'\n[[app]]\ncommand = ['a', 1]\ninstances = 65").unwrap();
    assert!(late.duration > late.warmup);
    assert_eq!(late.app().unwrap().command, ["a", "1"]);
}

#[test]
fn faults_need_a_duration() {
    let text = "[[app]]\ncommand = 'a'\n[[fault]]\nat = '10s'\nkill = 'app-0'";
    assert!(problems(text).contains("missing field `duration`"));
}

#[test]
fn mistakes_have_their_lines() {
    let text = "[[app]]\ncommand = []\ninstances = 66\nin = 'a b'\nout = 'x'\nhttp = '/y'\n\
        promise = 'at-most-once'\nresend = true\n[[app]]\ncommand = 'b'\npromise = 'at-least-once'";
    expect_test::expect![[r#"
        a.toml:2: app: `command` is empty; write it as in ["python", "app.py"]
               a.toml:3: app: `instances` must be from 1 to 64
               a.toml:4: app: `in` "a b" is not a topic's name; use up to 249 ASCII letters, digits, dots, dashes or underscores, and do not start with __
               a.toml:6: app: `http` and `in` need a test each; in this one, name the topic with `topic`, or add the [[app]] that writes it
               a.toml:8: app: `resend` needs the guarantee exactly-once, not at-most-once; remove one of them
               a.toml:8: app: `resend` works only with input from a topic; leave it out
               a.toml:11: app: `promise` holds for the whole test, and an earlier [[app]] has another; keep one"#]].assert_eq(&problems(text));
}

#[test]
fn faults_may_name_its_hosts_and_partitions() {
    let with = |fields: &str| format!("{FAULTS}[[app]]\ncommand = 'a'\nout = 'out'\n{fields}");
    Scenario::to_serve("a.toml", &with("instances = 2\npartitions = 4")).unwrap();

    let wrong = problems(&with(""));
    assert!(wrong.contains("no host \"app-1\"") && wrong.contains("no partition out-3"), "{wrong}");
}

#[test]
fn flags_count_before_faults_are_checked_and_outlast_an_edit() {
    let flags = |app: &mut AppEntry| {
        app.command = vec!["a".to_owned()];
        app.instances = Some(2);
        app.output_topics = vec!["out".to_owned()];
        app.partitions = Some(4);
    };
    let edited = Services::default()
        .read_for(Purpose::Test(&flags), None, "a.toml", FAULTS)
        .unwrap()
        .with_settings(&[])
        .unwrap();
    assert_eq!(Vec::from_iter(edited.app_hosts()), ["app-0", "app-1"]);
}

#[test]
fn its_secrets_are_masked() {
    let text = "[[app]]\ncommand = ['a', '--token', 's3', '--db', 'pg://me:s3@db']\nreset = 'PGPASSWORD=s3 psql'\n\
        http = '/a?token=s3'\nheader = { X-Shop = 's3' }\n\
        database = 'postgres://me:s3/@s3@db/a'\nproxy.A = 'http://s3@a'\nproxy.B = 'jdbc:mysql://db/b?password=s3'\ncleanup = 'PGPASSWORD=s3 dropdb'\n\
        env = { API_KEY = 's3 s3', MODE = 'test' }";
    let masked = Scenario::to_serve("a.toml", text).unwrap().masked_text(&Mask::default());
    assert!(!masked.contains("s3") && masked.contains("MODE = \"test\""), "{masked}");
}

#[test]
fn several_applications_make_one_test() {
    let text = "[[app]]\ncommand = 'a'\ninstances = 2\nin = 'orders'\ninput = 'o.txt'\nout = 'mid'\n\
        [[app]]\ncommand = 'b'\nin = ['mid', 'orders', { Topic = 'refunds', records = 7 }]\nout = 'out'\nmax-downtime = '9s'";
    let scenario = Services::default().read_for(Purpose::Test(&|_| ()), None, "a.toml", text).unwrap();
    let app = scenario.app().unwrap();

    let orders = AppInput { input: Some("o.txt".into()), ..AppInput::named("orders") };
    assert_eq!(app.streams, [orders, AppInput { records: Some(7), ..AppInput::named("refunds") }]);
    assert_eq!([&app.links, &app.output_topics], [&["mid"], &["out"]]);
    assert_eq!((app.max_downtime, scenario.app_hosts().count()), (Some(Span::from_secs(9)), 3));
}
