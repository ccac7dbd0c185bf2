//! Checks that the keys in the files of earlier releases mean what their new names mean.

use std::path::Path;

use trial_runner::ReadScenario;
use trial_scenarios::Scenario;

use crate::harness::{folder, text, trial_in};

fn printed(folder: &Path, line: &str) -> String {
    let output = trial_in(folder).args(line.split(' ')).output().unwrap();
    text(&output.stdout) + &text(&output.stderr)
}

#[test]
fn a_key_is_read_and_stored_under_its_new_name() {
    trial_parts::install();
    for (story, bound, [new, old]) in [
        ("connect-late-commit", "tables", ["duplicated_min", "duplicates_min"]),
        ("connect-late-commit", "tables", ["duplicated_max", "duplicates_max"]),
        ("region-lost", "mirrors", ["duplicated_max", "duplicates_max"]),
        ("streams-three-items", "queries", ["different_max", "differences_max"]),
        ("rest-lost-response", "rest", ["read_again_max", "received_again_max"]),
    ] {
        let (_, file) = trial_scenarios::catalog::FILES.iter().find(|(name, _)| *name == story).unwrap();
        let scenario = Scenario::from_toml(story, file).unwrap();
        let name = if bound == "queries" { "name = 'checkout', " } else { "" };
        let stored = |key: &str| {
            let setting = format!("expect.{bound}=[{{ {name}{key} = 77 }}]").parse().unwrap();
            scenario.with_settings(&[setting]).unwrap().current_text()
        };
        assert!(stored(old).contains(&format!("{new} = 77")), "{}", stored(old));
        assert_eq!(stored(old), stored(new));
    }
}

#[test]
fn todays_flags_change_a_file_with_old_keys() {
    let folder = folder("renamed-keys");
    let run = |keys: &str, flags: &str| {
        let rest = "duration = '6s'\ncluster.nodes = 1\n\
                    topic = [{ name = 'a', partitions = 1, replication_factor = 1 }]\n\
                    workload = [{ kind = 'produce', topic = 'a', rate = '10/s' }]";
        std::fs::write(folder.join("s.toml"), format!("{keys}\n{rest}")).unwrap();
        printed(&folder, &format!("run s.toml --json {flags}")).replace([' ', '\n'], "")
    };

    for flag in ["--set cluster.fix_bugs", "--fix-bugs"] {
        let record = run("cluster.mend = 'sixth-batch'", &format!("{flag}=all"));
        assert!(record.contains(r#""mended":["all"]"#), "{flag}:  {record}");
    }

    let old = "not_obeyed = ['my.setting']\ncluster.mend = 'kafka-faults'\nexpect.allow = ['kafka-faults']\nearly_3_9 = true";
    let record = run(old, "--seed 1");
    for part in [r#""reservations":"#, "my.setting", r#""mended":["all"]"#] {
        assert!(record.contains(part), "{part}: {record}");
    }

    std::fs::write(folder.join("both.toml"), "cluster = { mend = 'all', fix_bugs = 'all' }").unwrap();
    let error = printed(&folder, "run both.toml");
    assert!(error.contains("fix_bugs is set twice (mend means the same)"), "{error}");
}
