//! `trial check`. In the files here, `# wrong` marks each line that must get an error, and no other may get one.

use std::fs;

use trial_sorted::SortedSet;

use crate::harness::{folder, text, trial_in};

const SOUND: &str =
    "duration = '20s'\ncluster.nodes = 3\ntopic = { name = 'a', partitions = 1, replicas = 3 }\n";

#[track_caller]
fn assert_marked_lines(test: &str, file: &str) {
    let folder = folder(test);
    fs::write(folder.join("s.toml"), file).unwrap();
    let output = trial_in(&folder).args(["check", "s.toml"]).output().unwrap();
    let said = text(&output.stderr);

    let found = said.lines().filter_map(|line| line.strip_prefix("s.toml:")?.split(':').next());
    let marked = (1..).zip(file.lines()).filter(|(_, line)| line.ends_with("# wrong"));
    let marked = SortedSet::from_iter(marked.map(|(number, _)| format!("{number}")));
    assert_eq!(output.status.code(), Some(if marked.is_empty() { 0 } else { 2 }), "{said}");
    assert_eq!(SortedSet::from_iter(found.map(str::to_owned)), marked, "{said}");
    assert_eq!(folder.read_dir().unwrap().count(), 1);
}

#[test]
fn no_kind_of_error_hides_another() {
    let file = r#"duration = 20s # wrong
        promise = "exactly-onc" # wrong
        [cluster]
        brokers = three # wrong
        config = { "min.insync.replica" = 2 } # wrong
        [[topic]]
        name = "orders"
        partitions = 3
        partitions = 4 # wrong
        replication_factor = "all" # wrong
        [[workload]]
        kind = "produce"
        topic = "ordres" # wrong
        rate = “10/s” # wrong
        [[workload]]
        kind = "consume"
        topic = "TOTALS"
        grup = "billing" # wrong
        [[query]]
        sql = "CREATE TABLE totals AS SELECT a FROM nothing;" # wrong
        [connect]
        workers = 0 # wrong
        [[fault]]
        at = "8s"
        kill = "broker-100" # wrong
        [[fault]]
        at = "9s"
        kill = "query-0"
    "#;
    assert_marked_lines("check-mixed", file);
    assert_marked_lines(
        "check-properties",
        &format!("{SOUND}cluster.properties = 'none' # wrong\nsetle = '1s' # wrong"),
    );
}

#[test]
fn a_wrong_table_is_not_blamed_on_its_connectors() {
    let cdc = include_str!("../../../commands/src/init/templates/cdc.toml");
    assert_marked_lines("check-table", &cdc.replace("name = \"orders\"", "name = orders # wrong"));
    assert_marked_lines(
        "check-table",
        &cdc.replace("key = \"id\"", "").replace("[[table]]", "[[table]] # wrong"),
    );
}

#[test]
fn the_keys_below_a_broken_header_are_not_blamed() {
    assert_marked_lines("check-header", &format!("{SOUND}[[fault] # wrong\nat = '8s'\nkill = 'broker-1'"));
}

#[test]
fn what_a_run_refuses_after_reading_has_a_line_too() {
    for rest in [
        "[[fault]]\nat = '8s'\nexec = 'touch started' # wrong",
        "[[fault]]\nat = '8s'\nisolate = 'outside' # wrong",
        "[expect]\nalerts = ['Down'] # wrong",
    ] {
        assert_marked_lines("check-late", &format!("{SOUND}{rest}"));
    }
}

#[test]
fn the_settings_of_a_test_are_checked_without_starting_it() {
    let sound = "[[app]]\ncommand = 'touch started'\nin = 'a'\nout = 'b'\n";
    assert_marked_lines("check-app", sound);
    let wrong =
        ["speed = 0", "jobs = 0", "input = 'none'", "schema = 'none'", "promis = 1", "max_delay = 5s"];
    assert_marked_lines("check-app", &format!("{sound}{} # wrong", wrong.join(" # wrong\n")));
    assert_marked_lines("check-app", "[[app]] # wrong\ncommand = 'true'\nin = 'a'\njobs = 0 # wrong");
}

#[test]
fn a_missing_file_does_not_hide_the_notes_on_the_next() {
    let folder = folder("check-several");
    fs::write(
        folder.join("s.toml"),
        format!("{SOUND}workload = {{ kind = 'produce', topic = 'a', rate = '1.500/s' }}"),
    )
    .unwrap();
    let output = trial_in(&folder).args(["check", "none.toml", "s.toml"]).output().unwrap();

    let said = text(&output.stderr);
    assert_eq!((output.status.code(), text(&output.stdout).as_str()), (Some(2), "s.toml: ok\n"));
    assert!(said.starts_with("none.toml: cannot be read") && said.contains("note: s.toml: rate"), "{said}");
}

#[test]
fn settings_without_an_app_need_neither_a_duration_nor_a_topic() {
    assert_marked_lines("check-no-app", "[cluster]\nnodes = 3");
    assert_marked_lines("check-no-app", "[cluster]\nnodes = 3\nrakcs = 3 # wrong");

    let load = "workload = [{ kind = 'produce', topic = 'a', rate = '1/s' }] # wrong";
    assert_marked_lines("check-no-app", &SOUND.replace("duration = '20s'", load));
}
