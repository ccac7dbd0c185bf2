//! Tests that the acknowledged records of external clients count when the cluster loses them, and only then.

use trial_node::Span;
use trial_reports::{Answer, Verdict};
use trial_runner::OutsideHost::Shared;
use trial_serve::ControlCommand;

use super::script::{FILE, Script, records};
use super::{CLUSTER, REWRITING};
use crate::harness::{folder, text, trial_in};

const REPLICATED: &str = r#"
duration = "8s"
cluster = { nodes = 3 }
[[topic]]
name = "in"
partitions = 1
replication_factor = 3
assignments = [["broker-1", "broker-2", "broker-3"]]
"#;
const CUT_OFF: &str = r#"{"partition": {"between": [["broker-1"], ["broker-2", "broker-3"]]}, "for": "20s"}"#;
const POWER_CUT: &str = r#"{"power_off": "broker-1", "for": "2s"}"#;

pub(super) fn inject(script: &mut Script, fault: &str) {
    script.order(ControlCommand::Fault(fault.to_owned()));
}

#[test]
fn a_deposed_leader_loses_what_it_alone_has() {
    for (acks, topic) in [(1, ""), (0, ""), (1, REWRITING), (0, REWRITING)] {
        let folder = folder("sessions-deposed");
        let mut script = Script::start(&folder, &format!("{REPLICATED}{topic}"));
        let write = if acks == 0 { Script::write_without_acks } else { Script::write_to_leader_alone };

        write(&mut script, Shared, "in", &records(&["kept", "too"]));
        inject(&mut script, CUT_OFF);
        assert!(!script.page().contains("acknowledged record"));
        write(&mut script, Shared, "in", &records(&["a", "b", "c"]));
        script.wait(Span::from_secs(40));

        let page = script.page();
        assert!(page.contains("has lost 3 acknowledged records") && !page.contains("is healthy"), "{page}");
        let record = script.stop();
        assert_eq!((record.lost_records, record.lost[0].offset, record.lost[0].outside), (3, 2, true));
        assert_eq!(record.violations, []);

        let answer = Answer::of(&record);
        assert!(
            answer.happened[0].starts_with("3 of 5 acknowledged records were lost from in-0"),
            "{answer:?}"
        );
        assert!(answer.causes[0].contains("cut the network"));

        // The chain of causes follows a batch by its checksum.
        if topic != REWRITING {
            let why = trial_in(&folder).args(["why", FILE, "--lost", "--no-reruns"]).output().unwrap();
            assert!(text(&why.stdout).contains(&format!("acks={acks}")), "{why:?}");
        }
    }
}

#[test]
fn records_without_acks_are_lost_if_they_never_arrive() {
    let mut script = Script::start(&folder("sessions-never-arrived"), REPLICATED);
    script.write_without_acks(Shared, "in", &records(&["kept"]));
    inject(&mut script, r#"{"power_off": "broker-1", "for": "20s"}"#);
    script.write_without_acks(Shared, "in", &records(&["a", "b"]));
    script.wait(Span::from_secs(25));

    assert_eq!(script.stop().lost_records, 2);
}

#[test]
fn only_a_committed_transaction_can_lose_records() {
    for commits in [false, true] {
        // The records' timestamps are old, so their marker would begin a new segment.
        let unrolled =
            CLUSTER.replace("name = \"out\"", "name = 'out'\nconfig = { 'segment.ms' = 9000000000000 }");
        let mut script = Script::start(&folder("sessions-lost-transaction"), &unrolled);
        let mut producer = script.producer(Shared, true);
        // A power cut alone may spare what is unsynced.
        inject(&mut script, r#"{"lost_fsync": {"on": "broker-1"}, "for": "10s"}"#);
        script.produce(&mut producer, "out", &records(&["a"; 500]));
        if commits {
            script.commit_transaction(&producer);
        }
        inject(&mut script, POWER_CUT);

        assert_eq!(script.stop().lost_records, if commits { 500 } else { 0 });
    }
}

#[test]
fn records_that_may_be_removed_are_not_lost() {
    let retention = "config = { 'retention.ms' = 1000, 'segment.ms' = 1000 }";
    let compaction =
        "config = { 'cleanup.policy' = 'compact', 'segment.ms' = 1000, 'min.cleanable.dirty.ratio' = 0 }";
    let mut keyed = records(&["a"]);
    keyed[0].key = Some("key".into());

    for topic in [retention, compaction] {
        let mut script = Script::start(&folder("sessions-removed"), &format!("{CLUSTER}{topic}"));
        for second in 0..5 {
            keyed[0].timestamp = 1_700_000_000_000 + second * 2_000;
            script.write(Shared, "in", &keyed);
            script.write_without_acks(Shared, "in", &keyed);
            script.wait(Span::from_secs(2));
        }
        script.wait(Span::from_secs(400));
        // A restart makes the checkers read what is left.
        inject(&mut script, r#"{"restart": "broker-1"}"#);

        let record = script.stop();
        assert_eq!((record.lost_records, record.verdict), (0, Verdict::Pass), "{topic}");
    }

    let mut script = Script::start(&folder("sessions-removed"), CLUSTER);
    for topic in ["in", "out"] {
        script.write(Shared, topic, &records(&["a", "b"]));
    }
    script.delete_records(Shared, "in");
    script.delete_topic(Shared, "out");
    inject(&mut script, r#"{"restart": "broker-1"}"#);
    let record = script.stop();
    assert_eq!((record.lost_records, record.verdict), (0, Verdict::Pass));
}

#[test]
fn why_names_the_fault_behind_the_first_loss() {
    let topic = |name, broker| {
        format!(
            "{{ name = '{name}', partitions = 1, replication_factor = 1, assignments = [['broker-{broker}']] }}"
        )
    };
    let scenario = format!(
        "duration = '60s'\ncluster = {{ nodes = 3 }}\ntopic = [{}, {}]\n\
         workload = [{{ kind = 'produce', topic = 'later', rate = '5/s' }}]",
        topic("in", 1),
        topic("later", 2)
    );
    let mut script = Script::start(&folder("sessions-why-loss"), &scenario);
    script.write(Shared, "in", &records(&["a", "b", "c"]));
    inject(&mut script, POWER_CUT);
    script.wait(Span::from_secs(15));
    inject(&mut script, r#"{"power_off": "broker-2", "for": "2s"}"#);
    script.wait(Span::from_secs(15));

    let answer = Answer::of(&script.stop());
    let why = &answer.causes[0];
    assert!(answer.happened[0].contains("lost from in-0 and later-0"), "{:?}", answer.happened);
    assert!(why.contains("power of broker-1") && why.contains("in-0") && !why.contains("broker-2"), "{why}");
}
