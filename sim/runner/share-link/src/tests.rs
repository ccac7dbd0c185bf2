use trial_runner::spec::{EngineKind, ScenarioSource};
use trial_scenarios::catalog;

use super::*;
use crate::address::compress;

const BASE: &str = "https://example.org/trial/";
const HASH: &str = "486183f9aa0cbdb82e7072a3bc0b6a8a";
const SMALL: &str =
    "duration = '10s'\n[[topic]]\nname = 'a'\npartitions = 1\nreplication_factor = 1\n[cluster]\nnodes = 1\n";

fn built_in(name: &str, set: &[&str]) -> RunSpec {
    let mut spec = RunSpec::new(ScenarioSource::Catalog(name.to_owned()), u64::MAX);
    spec.changes.set = set.iter().map(|setting| setting.parse().unwrap()).collect();
    spec
}

fn address(spec: &RunSpec) -> String {
    Link::of(spec).unwrap().with_trace(HASH).address(BASE).unwrap()
}

fn open(address: &str) -> Result<RunSpec, LinkError> {
    address.parse::<Link>()?.spec()
}

fn forged(json: &serde_json::Value) -> String {
    format!("#a/seed-1/with-{}/v{VERSION}", compress(json.to_string().as_bytes()))
}

#[test]
fn a_built_in_scenario_goes_by_its_name() {
    let expected = format!("{BASE}#leader-crash/seed-{}/trace-486183f9aa0c/v{VERSION}", u64::MAX);
    assert_eq!(address(&built_in("leader-crash", &[])), expected);
}

#[test]
fn a_link_survives_mail_and_chat() {
    let spec = built_in("leader-crash", &["acks=1"]);
    let link = address(&spec);
    let (start, end) = link.split_at(80);
    let encoded = link.replace('#', "%23").replace('/', "%2F").replace(':', "%3A");

    for handed_on in [
        link.clone(),
        format!("\u{feff}<{link}>."),
        format!("[this run]({link}),"),
        format!("> {start}\r\n> {end}\r\n"),
        format!("{start}=\r\n{end}"),
        format!("{start}%20{end}"),
        format!("https://example.com/?url={}&data=1", encoded.replace('%', "%25")),
        link.replace("https://", ""),
        encoded,
    ] {
        assert!(is_link(&handed_on), "{handed_on}");
        assert_eq!(open(&handed_on).unwrap(), spec, "{handed_on}");
    }
    assert!(!is_link("runs/seed-1/issue#2.toml"));
}

#[test]
fn a_link_that_lacks_anything_is_refused() {
    let link = address(&built_in("leader-crash", &["acks=1"]));
    for end in 0..=link.rfind('.').unwrap() + 1 {
        assert!(matches!(open(&link[..end]), Err(LinkError::CutOff)), "{}", &link[..end]);
    }
    for gap in link.find("with-").unwrap()..link.rfind("/v").unwrap() {
        let damaged = format!("{}{}", &link[..gap], &link[gap + 1..]);
        assert!(matches!(open(&damaged), Err(LinkError::Damaged(_))), "{damaged}");
    }
}

#[test]
fn limits_hold_before_and_after_unpacking() {
    let bomb = forged(&serde_json::json!({ "allow": [" ".repeat(600_000)] }));
    let many = forged(&serde_json::json!({ "set": vec!["acks=1"; 51] }));
    for link in [bomb, many, "#".repeat(100_001)] {
        assert!(matches!(open(&link), Err(LinkError::TooLarge)));
    }
}

#[test]
fn another_version_and_another_run_are_named() {
    let link: Link = "#leader-crash/seed-1/trace-486183f9aa0c/v0.2.9".parse().unwrap();
    assert!(link.version_note().unwrap().starts_with("this link is from Trial 0.2.9"));
    assert_eq!(link.trace_note(HASH), None);
    assert!(link.trace_note(&HASH[1..]).is_some());
    assert!(matches!(open("#leader-crash/seed-1/new-part/v9.0.0"), Err(LinkError::OtherVersion(_))));
}

#[test]
fn a_link_reads_no_file_and_starts_no_program() {
    let folder = tempfile::tempdir().unwrap();
    let file = folder.path().join("any.sql");
    std::fs::write(&file, "num.partitions=2\n").unwrap();
    let file = file.display();

    let texts =
        [format!("properties = '{file}'"), format!("[machine]\ntype = 'm7g.large'\nmachines = '{file}'")];
    let mut links = Vec::from(texts.map(|rest| serde_json::json!({ "text": format!("{SMALL}{rest}") })));
    let overridden = [format!("cluster.properties={file}"), "cluster.properties=\"\\n\"".to_owned()];
    links.push(serde_json::json!({ "text": SMALL, "set": overridden }));
    for link in &links {
        let error = open(&forged(link)).unwrap_err().to_string();
        assert!(error.contains("cannot read the file"), "{link}: {error}");
    }

    let app = format!("{SMALL}[[app]]\ncommand = 'true'\nin = 'in'\nout = 'out'");
    let refused = open(&forged(&serde_json::json!({ "text": app })));
    assert!(matches!(refused, Err(LinkError::App)), "{refused:?}");

    let exec = format!("{SMALL}[[fault]]\nat = '6s'\nexec = 'true'");
    let refused = open(&forged(&serde_json::json!({ "text": exec })));
    assert!(matches!(refused, Err(LinkError::Exec)), "{refused:?}");

    // Without the mark, the backslash swallows both line breaks, and what is left is a path.
    let hidden = format!("{SMALL}properties = \"\"\"\\\n\u{feff}\n{file}\"\"\"");
    let refused = open(&forged(&serde_json::json!({ "text": hidden })));
    assert!(matches!(refused, Err(LinkError::HiddenCharacter)), "{refused:?}");
}

#[test]
fn the_authors_files_are_taken_in() {
    let folder = tempfile::tempdir().unwrap();
    let file = folder.path().join("server.properties");
    std::fs::write(&file, "num.partitions=7\n").unwrap();
    let link = address(&built_in("leader-crash", &[&format!("cluster.properties={}", file.display())]));

    drop(folder);
    assert!(open(&link).unwrap().source.text().unwrap().contains("num.partitions=7"));
}

#[test]
fn a_link_holds_no_secret() {
    let (_, text) = catalog::FILES.iter().find(|(name, _)| *name == "sasl-and-acls").unwrap();
    let commented = RunSpec::new(ScenarioSource::generated(format!("# hunter2\n{text}")), 1);

    for spec in [commented, built_in("sasl-and-acls", &["cluster.users.extra=hunter2"])] {
        let link: Link = address(&spec).parse().unwrap();
        assert!(!format!("{link:?}").contains("hunter2"));
        let users = link.spec().unwrap().scenario().unwrap().cluster.users;
        assert!(!users.is_empty());
        assert!(users.values().all(|password| password.starts_with("stand-in-")));
        assert_eq!(link.trace, None);
    }
}

#[test]
fn only_the_simulated_world_has_links() {
    let spec = RunSpec { engine: EngineKind::Tcp, ..built_in("leader-crash", &[]) };
    assert!(matches!(Link::of(&spec), Err(LinkError::Unportable("--engine"))));
}

#[test]
fn options_keep_the_form_of_released_links() {
    let json = serde_json::json!({
        "text": format!("{SMALL}[[fault]]\nat = '6s'\nkill = 'broker-1'"),
        "kafka": "4.4", "set": ["cluster.nodes=3"], "mend": ["all"], "allow": ["power-loss"], "without_faults": [1],
    });
    for json in [json, serde_json::json!({ "text": SMALL, "nemesis": true })] {
        let spec = open(&forged(&json)).unwrap();
        assert_eq!(serde_json::to_value(Choices::of(&spec)).unwrap(), json);
    }
}

#[test]
fn a_link_has_no_other_options() {
    for json in
        [r#"{"engine": "tcp"}"#, r#"{"bug": "vote-forgotten"}"#, r#"{"set": "a=1"}"#, r#"{"nemesis": 1}"#]
    {
        let link = forged(&json.parse().unwrap()).parse::<Link>();
        assert!(matches!(link, Err(LinkError::Damaged("scenario"))), "{json}");
    }
}

#[test]
fn a_link_of_an_earlier_release_has_todays_names() {
    let old = r#"{"allow": ["kafka-faults"], "mend": ["kafka-faults"], "set": ["cluster.mend=sixth-batch"]}"#;
    let choices: Choices = serde_json::from_str(old).unwrap();
    let changes = choices.spec("leader-crash", 1).unwrap().changes;

    assert_eq!([changes.allow, changes.fix_bugs], [["kafka-bugs"], ["kafka-bugs"]]);
    assert_eq!(changes.set, ["cluster.fix_bugs=sixth-batch".parse().unwrap()]);
}
