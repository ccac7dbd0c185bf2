use serde_json::json;
use trial_connect_api::{Properties, SourceOffset, SourcePartition, TaskId};

use super::*;

fn config(value: &str) -> Properties {
    Properties::from([("k".to_owned(), value.to_owned())])
}

fn replayed(entries: impl IntoIterator<Item = Entry>) -> ConfigState {
    let mut state = ConfigState::default();
    for (offset, entry) in (0..).zip(entries) {
        state.replay(offset, &entry.key, entry.value.as_ref().map(String::as_bytes));
    }
    state
}

fn status(state: State, worker: &str, generation: i32) -> Status {
    Status { state, trace: None, worker_id: worker.to_owned(), generation }
}

#[test]
fn records_have_kafkas_keys_and_values() {
    let id = TaskId { connector: "a-b".to_owned(), task: 0 };
    let partition = SourcePartition::new(&json!({ "file": "f" }));
    let entries = entry::tasks("a-b", &[config("t")]).into_iter().chain([
        entry::connector("a-b", &config("c")),
        entry::target_state("a-b", TargetState::Stopped),
        entry::fenced_count("a-b", 1),
        entry::restart("a-b", RestartScope { include_tasks: true, only_failed: false }),
        entry::session_key(b"key", 7),
        entry::status(&Job::Task(id.clone()), Some(&status(State::Running, "w:8083", 2))),
        entry::used_topic("t", &id, 7),
        entry::offset("a-b", &partition, Some(&SourceOffset::Number("position", 5))),
    ]);

    let lines: Vec<_> = entries.map(|entry| format!("{} {}", entry.key, entry.value.unwrap())).collect();
    let expected = [
        r#"task-a-b-0 {"properties":{"k":"t"}}"#,
        r#"commit-a-b {"tasks":1}"#,
        r#"connector-a-b {"properties":{"k":"c"}}"#,
        r#"target-state-a-b {"state":"PAUSED","state.v2":"STOPPED"}"#,
        r#"tasks-fencing-a-b {"task-count":1}"#,
        r#"restart-connector-a-b {"include-tasks":true,"only-failed":false}"#,
        r#"session-key {"key":"a2V5","algorithm":"HmacSHA256","creation-timestamp":7}"#,
        r#"status-task-a-b-0 {"state":"RUNNING","trace":null,"worker_id":"w:8083","generation":2}"#,
        r#"status-topic-t:connector-a-b {"topic":{"name":"t","connector":"a-b","task":0,"discoverTimestamp":7}}"#,
        r#"["a-b",{"file":"f"}] {"position":5}"#,
    ];
    assert_eq!(lines, expected);
}

#[test]
fn task_configs_count_from_a_commit_of_all_of_them() {
    let connector = entry::connector("a-b", &config("c"));
    let [first, second, commit] =
        <[Entry; 3]>::try_from(entry::tasks("a-b", &[config("0"), config("1")])).unwrap();
    let tasks = |entries: &[&Entry]| replayed(entries.iter().copied().cloned()).connectors["a-b"].tasks.len();

    assert_eq!(tasks(&[&connector, &first, &second, &commit]), 2);
    assert_eq!(tasks(&[&connector, &first, &second]), 0);
    assert_eq!(tasks(&[&connector, &second, &commit]), 0);
    assert_eq!(tasks(&[&first, &second, &commit, &connector]), 0);
}

#[test]
fn only_a_change_of_the_jobs_takes_a_rebalance() {
    let created = [vec![entry::connector("c", &config("old"))], entry::tasks("c", &[config("t")])].concat();
    let later = [entry::connector("c", &config("new")), entry::target_state("c", TargetState::Paused)];
    let state = replayed(created.iter().chain(&later).cloned());

    assert_eq!((state.work_offset, state.offset, state.target_state("c")), (3, 5, TargetState::Paused));
    assert!(replayed(created).connectors["c"].has_tasks(&[config("t")]));
    assert!(!state.connectors["c"].has_tasks(&[config("t")]));
}

#[test]
fn a_deleted_connectors_zombies_are_still_counted() {
    let life =
        [vec![entry::connector("c", &config("c"))], entry::tasks("c", &[config("0"), config("1")])].concat();
    assert!(replayed(life.clone()).connectors["c"].awaits_fencing);
    let fenced = [life, vec![entry::fenced_count("c", 2)]].concat();
    assert!(!replayed(fenced.clone()).connectors["c"].awaits_fencing);

    let state = replayed([fenced, entry::deleted_connector("c")].concat());
    assert_eq!((state.connectors.len(), state.fenced_count("c")), (0, Some(2)));
}

#[test]
fn records_that_make_no_sense_change_nothing() {
    let keys = [
        "",
        "connector-x",
        "task-",
        "task-x-y",
        "commit-c",
        "target-state-c",
        "tasks-fencing-c",
        "session-key",
    ];
    let values = ["", "{", "[]", "7", r#"{"tasks":-1,"properties":3,"state":"ON","key":"!"}"#];
    let sound = replayed([entry::connector("c", &config("c"))]);

    for (key, value) in keys.into_iter().flat_map(|key| values.map(|value| (key, value))) {
        let mut state = sound.clone();
        state.replay(0, key, Some(value.as_bytes()));
        assert_eq!(state, sound, "{key} {value}");
    }
}

#[test]
fn a_late_unassigned_does_not_hide_the_next_owner() {
    let job = Job::Task(TaskId { connector: "c".to_owned(), task: 0 });
    let last = |reports: [Status; 2]| {
        let mut state = StatusState::default();
        for entry in reports.map(|report| entry::status(&job, Some(&report))) {
            state.replay(&entry.key, entry.value.as_ref().map(String::as_bytes));
        }
        state.of(&job).unwrap().state
    };

    assert_eq!(last([status(State::Running, "new", 5), status(State::Unassigned, "old", 5)]), State::Running);
    assert_eq!(
        last([status(State::Running, "old", 5), status(State::Unassigned, "old", 5)]),
        State::Unassigned
    );
}
