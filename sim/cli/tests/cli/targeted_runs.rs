//! The targeted runs of a campaign meet the clients at work, or else the campaign does not pass.

use std::fs;

use crate::harness::{folder, text, trial_in};

const CLUSTER: &str = r#"
duration = "20s"
cluster = { nodes = 3, config = { "min.insync.replicas" = 2 } }
topic = [{ name = "in", partitions = 1, replication_factor = 3 }, { name = "out", partitions = 1, replication_factor = 3 }]
"#;
const WRITER: &str = "kind = 'produce', topic = 'in', rate = '10/s'";
const PIPELINE: &str = "kind = 'pipeline', from = 'in', to = 'out', group = 'p'";
const FEW_RECORDS: &str = "records = { count = 15, fields = [{ name = 'id', sequence = 1 }] }";

/// Runs the first seeds of a campaign, and returns its answer on one line.
#[track_caller]
fn campaign(test: &str, design: &str, flags: &str, code: i32) -> String {
    let folder = folder(test);
    fs::write(folder.join("s.toml"), format!("{CLUSTER}{design}")).unwrap();

    let line = format!("campaign s.toml --fresh --no-shrink --no-reruns --allow fault-skipped {flags}");
    let output = trial_in(&folder).args(line.split(' ')).output().unwrap();
    let answer = text(&output.stdout);
    assert_eq!(output.status.code(), Some(code), "{design}: {answer}{}", text(&output.stderr));
    Vec::from_iter(answer.split_whitespace()).join(" ")
}

#[test]
fn a_killed_pipeline_resumes_although_it_has_a_stop() {
    for (semantics, code) in [("at-least-once", 1), ("exactly-once", 0)] {
        let design =
            format!("workload = [{{ {WRITER} }}, {{ {PIPELINE}, semantics = '{semantics}', stop = '20s' }}]");
        campaign("targeted-stop", &design, "--promise exactly-once --seeds 3", code);
    }
}

#[test]
fn a_writer_with_a_stop_still_writes_to_a_lone_leader() {
    let design = format!("workload = [{{ {WRITER}, stop = '20s' }}]");
    let flags = "--promise at-least-once --set min.insync.replicas=1 --seeds 12";
    campaign("targeted-writer", &design, flags, 1);
}

#[test]
fn a_group_that_must_stop_for_an_admin_step_is_untested() {
    let design = format!(
        "workload = [{{ {WRITER} }}, {{ {PIPELINE}, semantics = 'at-least-once', stop = '12s' }}]
        admin = [{{ at = '18s', delete_topics = ['out'] }}]"
    );
    let answer = campaign("targeted-admin", &design, "--promise exactly-once --seeds 1", 2);
    assert!(answer.contains("group p stops for good"), "{answer}");
}

#[test]
fn records_that_end_before_the_faults_are_untested() {
    let reader = "{ kind = 'consume', topic = 'in', group = 'g', config.auto.offset.reset = 'earliest' }";
    let table = [
        (format!("{{ {WRITER}, {FEW_RECORDS}, config.acks = 1 }}, {reader}"), 2),
        (format!("{{ {WRITER}, records.rows = [{{ key = 'a', value = '1' }}] }}"), 2),
        (format!("{{ {WRITER}, rate_changes = [{{ at = '6s', rate = '0/s' }}] }}"), 2),
        (format!("{{ {WRITER}, {FEW_RECORDS} }}, {{ {PIPELINE}, semantics = 'at-least-once' }}"), 2),
        (format!("{{ {WRITER}, {FEW_RECORDS}, config.enable.idempotence = false }}, {reader}"), 0),
    ];
    for (workloads, code) in table {
        let design = format!("workload = [{workloads}]");
        let answer = campaign("targeted-few", &design, "--promise at-least-once --seeds 2", code);
        assert_eq!(answer.contains("stops before the faults begin"), code == 2, "{answer}");
    }
}

#[test]
fn an_offset_that_is_stored_early_is_committed_during_its_record() {
    for (stores, interval, code) in [(true, 5_000, 1), (true, 30_000, 1), (false, 5_000, 0)] {
        let design = format!(
            "[[workload]]
            kind = 'consume'
            topic = 'in'
            group = 'g'
            processing_time = '1ms'
            config = {{ auto.offset.reset = 'earliest', enable.auto.offset.store = {stores}, auto.commit.interval.ms = {interval} }}
            [[workload]]
            {}",
            WRITER.replace(", ", "\n")
        );
        campaign("targeted-store", &design, "--promise at-least-once --seeds 4", code);
    }
}
