//! `trial sql --test`, and scenarios that name a SQL file and expect rows.

use std::path::{Path, PathBuf};

use crate::harness::{folder, text, trial_in};

const ORDERS: &str = include_str!("../../../../scenarios/sql/orders/orders.sql");
const TESTS: &str = include_str!("../../../../scenarios/sql/orders/orders-test.sql");
const SCENARIO: &str = include_str!("../../../../scenarios/sql/orders/orders.toml");

/// Copies the example into the folder `sql` of a new folder, with `change` made to its query and its scenario.
fn example(test: &str, change: (&str, &str)) -> PathBuf {
    let root = folder(test);
    std::fs::create_dir_all(root.join("sql")).unwrap();
    for (name, text) in [("orders.sql", ORDERS), ("orders-test.sql", TESTS), ("orders.toml", SCENARIO)] {
        std::fs::write(root.join("sql").join(name), text.replace(change.0, change.1)).unwrap();
    }
    root
}

/// Returns the exit code and all output.
fn trial(folder: &Path, arguments: &[&str]) -> (i32, String) {
    let output = trial_in(folder).args(arguments).output().unwrap();
    (output.status.code().unwrap(), text(&output.stdout) + &text(&output.stderr))
}

#[test]
fn the_example_passes_on_partitions_and_under_faults() {
    let root = example("sql-tests-pass", ("", ""));
    let (code, said) =
        trial(&root, &["sql", "--test", "sql", "--partitions", "3", "--faults", "--seed", "1"]);
    assert!(code == 0 && said.contains("3 tests: 3 passed, 0 failed"), "{said}");
}

#[test]
fn a_failure_is_in_the_junit_file_with_a_command_that_repeats_it() {
    let root = example("sql-tests-fail", ("exactly_once_v2", "at_least_once"));
    let (code, said) = trial(&root, &["sql", "--test", "sql", "--faults", "--junit", "out.xml"]);
    let junit = std::fs::read_to_string(root.join("out.xml")).unwrap();
    assert_eq!(code, 1, "{said}");
    assert!(junit.contains(r#"tests="3""#) && junit.contains(r#"type="depends-on-faults""#), "{junit}");

    let repeat = said.lines().find_map(|line| line.trim().strip_prefix("repeat  ")).unwrap();
    let (_, arguments) = repeat.split_once(" sql ").unwrap();
    let command = format!("'{}' sql {arguments}", crate::harness::binary());
    let again = std::process::Command::new("sh").args(["-c", &command]).output().unwrap();
    let headline = said.lines().find(|line| line.contains("FAIL")).unwrap();
    assert!(text(&again.stdout).contains(headline), "{}", text(&again.stdout));
}

#[test]
fn input_without_a_test_is_never_green() {
    let root = example("sql-tests-input", ("", ""));
    std::fs::create_dir_all(root.join("empty")).unwrap();
    for (arguments, error) in [
        (&["sql/orders.sql"][..], "it has no test"),
        (&["empty"], "there is no .sql or .ksql file"),
        (&["none.sql"], "none.sql"),
        (&["sql", "--only", "totals ad up"], "did you mean \"totals add up\"?"),
        (&["sql", "--seeds", "1-9"], "--partitions and --faults"),
    ] {
        let (code, said) = trial(&root, &[&["sql", "--junit", "out.xml", "--test"], arguments].concat());
        let junit = std::fs::read_to_string(root.join("out.xml")).unwrap();
        assert!(code == 2 && said.contains(error) && junit.contains(r#"errors="1""#), "{said}{junit}");
    }
}

#[test]
fn a_scenario_names_a_file_and_expects_rows() {
    let run = |test, change| trial(&example(test, change), &["run", "sql/orders.toml", "--no-reruns"]);
    for (test, change, code, words) in [
        ("sql-rows-met", ("", ""), 0, "orders: pass"),
        ("sql-rows-other", ("total = 4200", "total = 4201"), 1, "1 missing: (CUSTOMER='ada', TOTAL=4201)"),
        ("sql-rows-more", ("rows_include", "rows"), 1, "99 not listed"),
        ("sql-rows-column", ("total = 4200", "totl = 4200"), 2, "did you mean TOTAL?"),
        ("sql-rows-file", ("amount >= 100", "amont >= 100"), 2, "orders.sql:7: unknown column"),
    ] {
        let said = run(test, change);
        assert!(said.0 == code && said.1.contains(words), "{test}: {said:?}");
    }
}
