use trial_metadata::ConfigResource;

use super::*;

/// Gives the leader a second segment with one batch.
fn roll(stage: &mut Stage) {
    stage.set_isr(&[1]);
    stage.append(&[1], ORDERS, &batch(0, 0, b"a").build());
    fs::write(stage.path(1, ORDERS, "1.log"), batch(1, 0, b"b").build().bytes()).unwrap();
    stage.moved(1);
}

fn remove(stage: &Stage, file: &str) {
    fs::remove_file(stage.path(1, ORDERS, file)).unwrap();
}

fn end(stage: &Stage) -> i64 {
    stage.shadows[&1].replicas[&ORDERS].log.end().0
}

#[test]
fn a_segment_is_deleted_too_early() {
    fires(Property::UnwarrantedDeletion, |stage, is_wrong| {
        stage.configure(
            ConfigResource::Topic(name(ORDERS)),
            "retention.bytes",
            if is_wrong { "100" } else { "50" },
        );
        roll(stage);
        remove(stage, "0.log");
        stage.moved(1);
    });
}

#[test]
fn keys_are_read_after_the_cleaner_has_removed_them() {
    let mut stage = Stage::new();
    stage.configure(ConfigResource::Topic(name(ORDERS)), "cleanup.policy", "compact");
    roll(&mut stage);
    remove(&stage, "0.log");
    fs::write(stage.path(1, ORDERS, "0.log.swap"), "").unwrap();
    stage.moved(1);
    stage.acknowledge(1, 1);

    let orders = TopicPartition::new("orders".to_owned(), 0);
    assert_eq!([0, 1].map(|it| stage.judges.checkers.may_be_removed(&orders, Offset(it))), [true, false]);
    assert_eq!(stage.violations(), []);
}

#[test]
fn a_lost_segment_counts_until_the_next_start() {
    let mut stage = Stage::new();
    roll(&mut stage);
    remove(&stage, "1.log");
    stage.shadows.get_mut(&1).unwrap().files_lost();
    stage.moved(1);
    assert_eq!(end(&stage), 2);

    stage.restart(1);
    assert_eq!(end(&stage), 1);
}

#[test]
fn a_segment_expires_before_its_commit_is_seen() {
    fires(Property::UnwarrantedDeletion, |stage, is_wrong| {
        stage.configure(ConfigResource::Topic(name(ORDERS)), "retention.ms", "5000");
        roll(stage);
        stage.judges.now += Span::from_secs(if is_wrong { 4 } else { 6 });
        remove(stage, "0.log");
        stage.moved(1);
    });
}
