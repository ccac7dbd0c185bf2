//! Tests what the commands say about sessions and campaigns whose runs an earlier version made.

use std::fs;
use std::path::Path;
use std::process::Command;

use trial_node::Time;
use trial_serve::session::{Journal, SessionEntry, SessionOutcome};
use trial_serve::{ControlCommand, FaultId};

use crate::harness::{folder, text, trial_in};

#[track_caller]
fn trial(folder: &Path, line: &str, code: i32) -> String {
    let output = trial_in(folder).args(line.split(' ')).output().unwrap();
    assert_eq!(output.status.code(), Some(code), "{line}: {output:?}");
    text(&output.stdout) + &text(&output.stderr)
}

#[test]
fn a_session_that_meets_a_correction_gets_todays_verdict() {
    let folder = folder("earlier-session");
    // Release 0.2.0 called itself 0.1.0. In its run, there was a fault to heal, and the checks failed.
    let header = r#"{"version":"0.1.0","commit":"86d774b60d51","file":"s.toml","revision":2,"seed":1,"wall_start_ms":0,
        "scenario":"warmup = '1s'\nduration = '2s'\ncluster.nodes = 1"}"#;
    let journal = Journal::create(&folder.join("s.trial"), header.to_owned()).unwrap();
    assert!(journal.put(vec![
        SessionEntry::ControlCommand { at: Time(1_000_000_000), order: ControlCommand::Heal(FaultId(0)) },
        SessionEntry::ControlCommand { at: Time(1_500_000_000), order: ControlCommand::CancelManualFaults },
        SessionEntry::Outcome(SessionOutcome { events: 1, hash: 1, passed: false }),
    ]));
    journal.close().unwrap();

    let said = trial(&folder, "replay s.trial", 2);
    assert!(!said.contains("error:"), "{said}");
    for part in [
        "s: INCONCLUSIVE",
        "DIVERGED: the replay diverged at or before 1.000000s, input 1",
        "recorded by trial 0.2.0 (86d774b60d51)",
        "today         the run fails no check with all 2 inputs, of which 1 could not be applied; the recorded run failed",
    ] {
        assert!(said.contains(part), "{part}\n{said}");
    }
    assert!(trial(&folder, "replay s.trial --json", 2).contains(r#""verdict":"inconclusive""#));
    trial(&folder, "replay s.trial --allow replay-diverged", 0);
    assert!(trial(&folder, "inspect s.trial", 0).contains("does not repeat the session exactly"));
}

#[test]
fn a_session_whose_scenario_is_now_refused_can_still_be_read() {
    let folder = folder("earlier-refused");
    let header = r#"{"version":"0.1.0","commit":"03d19e2","file":"s.toml","seed":1,"wall_start_ms":0,
        "scenario":"duration = '2s'\ncluster = { nodes = 1, config = { 'compression.gzip.level' = 0 } }"}"#;
    Journal::create(&folder.join("s.trial"), header.to_owned()).unwrap().close().unwrap();

    let said = trial(&folder, "replay s.trial", 2);
    assert!(said.contains("log dump s.trial` prints its records") && said.contains("gzip.level"), "{said}");
    let dump =
        "Dumping s.trial\nSession recorded by trial 0.1.0 (03d19e2)\nClients sent 0 records and 0 commits\n";
    assert_eq!(trial(&folder, "log dump s.trial", 0), dump);
}

#[test]
fn a_campaign_says_which_version_made_which_runs() {
    let folder = folder("earlier-campaign");
    let scenario = r#"name = "lone"
warmup = "3s"
duration = "6s"
cluster = { nodes = 1 }
topic = [{ name = "orders", partitions = 1, replication_factor = 1 }]
workload = [{ kind = "produce", topic = "orders", rate = "10/s" }]
nemesis = { kinds = ["power_off", "pause"], lasts_max = "1s", vary = [] }"#;
    fs::write(folder.join("lone.toml"), scenario).unwrap();
    let old = Path::new(env!("CARGO_MANIFEST_DIR")).join("../runner/campaign/src/campaign/release-0.2.0");
    fs::create_dir(folder.join("old")).unwrap();
    for file in ["setup.json", "runs.ndjson"] {
        fs::copy(old.join(file), folder.join("old").join(file)).unwrap();
    }

    let continued = trial(&folder, "campaign lone.toml --seeds 5 --shard 1/2 --no-shrink --report old", 1);
    let merged = trial(&folder, "campaign merge old --no-shrink", 1);
    for said in [continued, merged] {
        let versions: Vec<_> =
            said.lines().filter_map(|line| line.strip_prefix("  version       ")).collect();
        let [then, now] = versions[..] else { panic!("{said}") };
        assert_eq!(then, "0.2.0 (86d774b60d51): 2 runs, 1 failed, among seeds 1-3");
        assert!(now.contains(": 1 run, ") && now.ends_with("among seeds 5-5"), "{now}");
        assert!(said.contains("found by      trial 0.2.0 (86d774b60d51)"), "{said}");
    }
}

/// In each session, kcat writes and reads in a group, and a broker stops cleanly and starts again.
#[test]
fn sessions_under_kafka_3_9_keep_their_records() {
    let folder = folder("earlier-3.9");
    let archive = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/golden/sessions-kafka-3.9.tar.gz");
    assert!(Command::new("tar").args(["-xzf", archive]).current_dir(&folder).status().unwrap().success());

    for release in ["0.3.0", "0.4.0"] {
        let dump = trial(&folder, &format!("log dump {release}.trial"), 0);
        assert_eq!(dump.lines().last(), Some("Clients sent 5 records and 1 commit"));
    }
    assert!(trial(&folder, "replay 0.4.0.trial", 0).contains("identical to the recording"));

    // Release 0.4.0 corrected the model of Kafka 3.9. The run is another, but the brokers refuse nothing.
    assert!(trial(&folder, "replay 0.3.0.trial", 2).contains("DIVERGED"));
    trial(&folder, "replay 0.3.0.trial --allow replay-diverged --report old", 0);

    // Releases up to 0.6.0 wrote these keys into the recipe of such a replay.
    let file = folder.join("old/recipe.json");
    let mut recipe: serde_json::Value = serde_json::from_slice(&fs::read(&file).unwrap()).unwrap();
    recipe["scenario"] = format!("early_3_9 = true\n{}", recipe["scenario"].as_str().unwrap()).into();
    recipe["legacy"] = true.into();
    fs::write(&file, recipe.to_string()).unwrap();
    trial(&folder, "inspect old", 0);
}

#[test]
fn groups_that_are_named_as_in_python_work_with_a_note() {
    let folder = folder("earlier-patterns");
    let scenario = r#"duration = "10s"
cluster = [{ name = "A", nodes = 3 }, { name = "B", nodes = 3 }]
topic = [{ name = "orders", partitions = 1, replication_factor = 1 }]
workload = [{ kind = "produce", topic = "orders", rate = "5/s" }]
mirror = [{ from = "A", to = "B", config = { topics = "(?P<name>ord.*)" } }]
expect.mirrors = [{ copied_min = 1 }]"#;
    fs::write(folder.join("mirror.toml"), scenario).unwrap();
    let said = trial(&folder, "run mirror.toml --strict", 0);
    assert!(said.contains("topics: Trial accepts this pattern, but Java refuses"), "{said}");

    let scenario = r#"duration = "10s"
cluster.nodes = 3
connect.workers = 1
topic = [{ name = "orders", partitions = 1, replication_factor = 1 }]
workload = [{ kind = "produce", topic = "orders", rate = "5/s" }]
[[connector]]
name = "copy"
[connector.config]
"connector.class" = "com.example.OurSinkConnector"
"topics.regex" = "(?P<the_name>ord.*)"
"key.converter" = "org.apache.kafka.connect.storage.StringConverter"
"value.converter" = "org.apache.kafka.connect.storage.StringConverter""#;
    fs::write(folder.join("sink.toml"), scenario).unwrap();
    let rules = r"rules: [{ pattern: 'name=(?P<bean>\w+)><>Value', name: 'our_${bean}' }]";
    fs::write(folder.join("jmx.yml"), rules).unwrap();

    let said = trial(&folder, "run sink.toml --exporter jmx.yml --metrics metrics.txt --allow not-judged", 0);
    for place in ["topics.regex", "jmx.yml: rule 1"] {
        assert_eq!(said.matches(&format!("{place}: Trial accepts this pattern")).count(), 1, "{said}");
    }
    assert!(fs::read_to_string(folder.join("metrics.txt")).unwrap().contains("our_LeaderCount"));
}
