use std::ffi::OsString;

use trial_node::Span;
use trial_scenarios::ProtocolChoice;
use trial_scenarios::secret::Mask;

use super::*;

const TEXT: &str = "
duration = '9s'
cluster.nodes = 3
topic = [{ name = 'a', partitions = 1, replication_factor = 3 }]
fault = [{ at = '6s', kill = 'broker-1', for = '1s' }, { at = '7s', pause = 'broker-2', for = '1s' }]
";

fn plain() -> RunSpec {
    RunSpec::new(ScenarioSource::File { path: "a.toml".to_owned(), text: TEXT.to_owned() }, 7)
}

fn with_everything() -> RunSpec {
    let changes = Changes {
        nemesis: true,
        allow: vec!["Power_Loss".to_owned()],
        fix_bugs: vec!["all".to_owned()],
        set: vec!["acks=1".parse().unwrap()],
        without_faults: vec![2],
        ..Changes::default()
    };
    let alerts = AlertSpec {
        rules: vec!["rules.yml".into()],
        exporter: Some("strimzi,0.20".to_owned()),
        scrape_interval: Some(Span::from_secs(5)),
        labels: vec![("env".to_owned(), "prod".to_owned())],
        kubernetes: Some("kafka/mine".parse().unwrap()),
    };
    RunSpec {
        changes,
        alerts,
        variant: Variant { group_protocol: Some(ProtocolChoice::Mixed), transaction_version: Some(1) },
        engine: EngineKind::Turmoil,
        wire: Wire::Bytes,
        strict: true,
        judges_design: false,
        corpus: Some("words.txt".into()),
        ..plain()
    }
}

fn command(spec: &RunSpec) -> OsString {
    spec.arguments(&Mask::default(), &|file| Path::new("/in").join(file)).join(" ".as_ref())
}

#[test]
fn every_choice_is_in_the_command() {
    assert_eq!(command(&plain()), "run /in/a.toml --seed 7");
    assert_eq!(
        command(&with_everything()),
        "run /in/a.toml --seed 7 --group-protocol mixed --transaction-version 1 --engine turmoil --fix-bugs all \
         --allow power-loss --nemesis --set acks=1 --without-fault 2 --wire bytes --strict --alerts /in/rules.yml \
         --exporter strimzi,0.20 --scrape-interval 5s --metrics-label env=prod --kubernetes=kafka/mine \
         --payload /in/words.txt"
    );

    let replay = RunSpec { session: Some("s.trial".into()), ..with_everything() };
    assert_eq!(
        command(&replay),
        "replay /in/s.trial --allow power-loss --set acks=1 --without-fault 2 --strict"
    );
}

#[test]
fn a_spec_reaches_another_process_unchanged() {
    let json = serde_json::to_string(&with_everything()).unwrap();
    assert_eq!(serde_json::from_str::<RunSpec>(&json).unwrap(), with_everything());
}

#[test]
fn a_stored_spec_keeps_its_changes_and_the_numbers_of_its_faults() {
    let without = |spec: RunSpec, number| RunSpec {
        changes: Changes { without_faults: vec![number], ..Changes::default() },
        ..spec
    };
    let first = without(plain(), 1);
    let stored = first.stored("recipe.json", &first.scenario().unwrap());

    assert_eq!(stored.scenario().unwrap().faults.len(), 1);
    assert!(without(stored.clone(), 2).scenario().unwrap().faults.is_empty());
    assert!(matches!(without(stored, 3).scenario(), Err(SpecError::NoSuchFault { number: 3, faults: 2 })));
}

#[test]
fn builds_are_ordered_by_the_numbers_of_their_versions() {
    let [first, second, tenth] = ["0.1.0", "0.2.0", "0.10.0"].map(|version| Build::new(version, "abc"));

    assert!(second.is_newer_than(&first) && tenth.is_newer_than(&second));
    assert!(!second.is_newer_than(&tenth) && !second.is_newer_than(&second));
}
