//! Tests that no run passes because it ended before a client had learned of an error.

use crate::promise::Design;

const CLUSTER: &str = r#"
duration = "20s"
settle = "20s"
cluster = { nodes = 1, kafka = "4.2", config = { "offsets.topic.num.partitions" = 1, "offsets.topic.replication.factor" = 1, "share.coordinator.state.topic.num.partitions" = 1, "share.coordinator.state.topic.replication.factor" = 1, "share.coordinator.state.topic.min.isr" = 1 } }
topic = [{ name = "jobs", partitions = 1, replication_factor = 1 }]
[[workload]]
kind = "produce"
topic = "jobs"
rate = "10/s"
stop = "8s"
"#;
/// Takes all records in its first poll.
const READER: &str = "[[workload]]\nkind = 'consume'\ntopic = 'jobs'\ngroup = 'g'\nstart = '9s'\n\
    config = { 'max.poll.interval.ms' = 10000 }\n";
const UNCHECKED: &str = "[expect]\ncheckers = []\n";
const EXPELLED: &str = "[[symptom]]\nkind = 'expelled'\nmax = '0s'\n";
const RUN: &str = "run s.toml --no-reruns";

fn never(symptom: &str) -> String {
    format!("[[symptom]]\nkind = 'error'\n{symptom}\nmax = '0s'\n")
}

#[test]
fn a_consumer_that_is_still_inside_its_poll_has_not_recovered() {
    let design = Design::new("inside-poll", &[CLUSTER, READER]);

    design.expect(&format!("{RUN} --set workload.2.processing_time=100ms"), 0, &[]);
    design.expect(&format!("{RUN} --set workload.2.processing_time=100s"), 1, &["still at work on its poll"]);
}

#[test]
fn a_slower_batch_still_loses_its_partitions() {
    let design = Design::new("slower-batch", &[CLUSTER, READER, UNCHECKED, EXPELLED]);

    for (each, code) in [("100ms", 0), ("500ms", 1), ("5s", 1), ("50s", 1)] {
        design.expect(&format!("{RUN} --set workload.2.processing_time={each}"), code, &[]);
    }
    design.expect(
        &format!("{RUN} --set workload.2.processing_time=5h"),
        1,
        &["never has an expelled consumer", "inside a poll"],
    );
}

#[test]
fn a_longer_timeout_only_puts_off_the_expiry_of_a_batch() {
    let fault = "[[fault]]\nat = '7s'\npartition = { around = 'produce-0' }\n";
    let design =
        Design::new("later-expiry", &[CLUSTER, fault, UNCHECKED, &never("reason = 'batch-expired'")]);

    design.expect(&format!("{RUN} --set delivery.timeout.ms=600000"), 1, &[]);
}

#[test]
fn a_worker_that_still_holds_records_has_not_recovered() {
    let worker = |rest: &str| format!("[[workload]]\nkind = 'share'\ntopic = 'jobs'\ngroup = 'g'\n{rest}\n");
    let parts = [CLUSTER, &worker("processing_time = '200s'"), &worker("start = '15s'")];
    let design = Design::new("held-records", &parts);

    design.expect(&format!("{RUN} --set settle=60s"), 1, &["still at work on its poll"]);
}

#[test]
fn a_removed_member_finds_out_before_the_run_ends() {
    let fault = "[[fault]]\nat = '15s'\npartition = { around = 'consume-0' }\nfor = '60s'\n";
    for symptom in [never("error = 'UNKNOWN_MEMBER_ID'"), EXPELLED.to_owned()] {
        Design::new("removed-member", &[CLUSTER, READER, fault, UNCHECKED, &symptom]).expect(RUN, 1, &[]);
    }
}
