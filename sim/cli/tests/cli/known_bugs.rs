//! Replays the cases in `scenarios/known-bugs`, which `scripts/check/known-bugs --cases` writes.

use std::path::Path;

use serde_json::Value;
use trial_node::KnownBug;

use crate::harness::{folder, text, trial_in};

/// Checks that each case of an area is red with its bug, by the expected checker, and green without.
fn replay(area: &str) {
    let folder = folder(&format!("known-bugs-{area}"));
    let names: Vec<_> = KnownBug::ALL.iter().filter(|bug| bug.area() == area).map(|bug| bug.name()).collect();
    assert!(!names.is_empty());
    for name in names {
        let path =
            Path::new(env!("CARGO_MANIFEST_DIR")).join(format!("../../scenarios/known-bugs/{name}.toml"));
        let case = std::fs::read_to_string(&path).expect(name);
        let header = |key| case.lines().find_map(|line| line.strip_prefix(key)).expect(name);
        let run = |flags: &[&str]| {
            let mut command = trial_in(&folder);
            command.arg("run").arg(&path).args(["--json", "--no-reruns", "--seed", header("# seed: ")]);
            command.args(flags).output().unwrap()
        };
        assert_eq!(run(&[]).status.code(), Some(0), "{name} is red without its bug");
        let red = run(&["--bug", name]);
        assert_eq!(
            red.status.code(),
            Some(1),
            "{name} is not found; run scripts/check/known-bugs --cases {name}"
        );
        let record: Value = serde_json::from_slice(&red.stdout).unwrap();
        let is_expected = |it: &Value| it["property"] == header("# checker: ") && it["cause"].is_null();
        assert!(
            record["violations"].as_array().unwrap().iter().any(is_expected),
            "{name}: {}",
            record["violations"]
        );
    }
}

macro_rules! areas {
    ($($area:ident),*) => {$(
        #[test]
        #[cfg_attr(not(feature = "known-bugs"), ignore = "needs --features known-bugs")]
        fn $area() {
            replay(&stringify!($area).replace('_', " "));
        }
    )*};
}

areas!(replication, quorum, transactions, groups, share_groups, cleaning, recovery);

#[test]
fn a_bug_that_the_build_lacks_is_refused() {
    let folder = folder("known-bugs-refused");
    let advice = if KnownBug::ARE_BUILT_IN { "trial list --fixed-bugs" } else { "--features known-bugs" };
    std::fs::write(
        folder.join("a.toml"),
        "name = 'a'\nduration = '9s'\ncluster = { nodes = 3, bug = 'y2k' }",
    )
    .unwrap();
    for line in ["run a.toml", "run leader-crash --bug y2k", "campaign random-faults --bug y2k"] {
        let output = trial_in(&folder).args(line.split(' ')).output().unwrap();
        assert_eq!(output.status.code(), Some(2));
        assert!(text(&output.stderr).contains(advice), "{}", text(&output.stderr));
    }
}

#[test]
#[cfg_attr(not(feature = "known-bugs"), ignore = "needs --features known-bugs")]
fn a_bug_that_only_the_probe_meets_breaks_a_contract() {
    let folder = folder("known-bugs-probe");
    let scenario = r#"
duration = "12s"
cluster = { nodes = 3, config = { "offsets.topic.num.partitions" = 1, "transaction.state.log.num.partitions" = 1 } }
topic = [{ name = "a", partitions = 2, replication_factor = 1 }, { name = "b", partitions = 2, replication_factor = 1 }]
workload = [{ kind = "probe", transactions = "a", groups = "b" }]
"#;
    std::fs::write(folder.join("a.toml"), scenario).unwrap();
    let broken = |flags: &[&str]| {
        let output =
            trial_in(&folder).args(["run", "a.toml", "--json", "--no-reruns"]).args(flags).output().unwrap();
        let record: Value = serde_json::from_slice(&output.stdout).unwrap();
        Vec::from_iter(record["violations"].as_array().unwrap().iter().map(|it| it["property"].clone()))
    };

    assert_eq!(broken(&[]), [] as [Value; 0]);
    assert!(broken(&["--bug", "zombie-commit"]).contains(&"group-rules".into()));
    assert!(broken(&["--bug", "unverified-write"]).contains(&"transaction-rules".into()));
}
