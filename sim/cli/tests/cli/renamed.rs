//! Checks that the flags and keys of earlier releases mean what their new names mean.

use std::path::Path;

use trial_runner::ReadScenario;
use trial_scenarios::Scenario;

use crate::harness::{folder, text, trial_in};

fn printed(folder: &Path, line: &str) -> String {
    let output = trial_in(folder).args(line.split(' ')).output().unwrap();
    text(&output.stdout) + &text(&output.stderr)
}

#[test]
fn a_flag_works_under_both_names() {
    let folder = folder("renamed-flags");
    for (line, names, answer) in [
        ("list FLAG", ["--kafka-bugs", "--kafka-faults"], "sixth-batch"),
        ("list FLAG", ["--fixed-bugs", "--bugs"], "vote-forgotten"),
        ("run leader-crash FLAG none.txt", ["--payload", "--corpus"], "--payload none.txt: cannot be read"),
        ("bench FLAG x", ["--shard", "--share"], "for '--shard"),
        ("bench FLAG x", ["--processing-time", "--job-time"], "for '--processing-time"),
        ("calibrate FLAG", ["--output", "--out"], "required for '--output"),
        ("confirm FLAG=x", ["--no-fix", "--no-cure"], "for '--no-fix"),
    ] {
        for name in names {
            let printed = printed(&folder, &line.replace("FLAG", name));
            assert!(printed.contains(answer), "{name}: {printed}");
        }
    }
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
fn a_file_and_a_flag_may_differ_in_their_spellings() {
    let folder = folder("renamed-keys");
    let run = |keys: &str, flags: &str| {
        let rest = "duration = '6s'\ncluster.nodes = 1\n\
                    topic = [{ name = 'a', partitions = 1, replication_factor = 1 }]\n\
                    workload = [{ kind = 'produce', topic = 'a', rate = '10/s' }]";
        std::fs::write(folder.join("s.toml"), format!("{keys}\n{rest}")).unwrap();
        printed(&folder, &format!("run s.toml --json {flags}")).replace([' ', '\n'], "")
    };

    for (key, flag) in [
        ("mend", "--set cluster.fix_bugs"),
        ("mend", "--set mend"),
        ("fix_bugs", "--set cluster.mend"),
        ("mend", "--fix-bugs"),
        ("fix_bugs", "--mend"),
    ] {
        let record = run(&format!("cluster.{key} = 'sixth-batch'"), &format!("{flag}=all"));
        assert!(record.contains(r#""mended":["all"]"#), "{key} with {flag}: {record}");
    }

    for (key, causes) in [("unsupported", "kafka-bugs"), ("not_obeyed", "kafka-faults")] {
        let record = run(&format!("{key} = ['my.setting']"), &format!("--allow {causes}"));
        assert!(record.contains(r#""reservations":"#) && record.contains("my.setting"), "{record}");
    }

    std::fs::write(folder.join("both.toml"), "cluster = { mend = 'all', fix_bugs = 'all' }").unwrap();
    let error = printed(&folder, "run both.toml");
    assert!(error.contains("fix_bugs is set twice (mend means the same)"), "{error}");
}
