//! End-to-end tests of `trial compare`.

#[allow(dead_code, reason = "tests of the reports need the rest")]
#[path = "../../../../reports/tests/records/bench.rs"]
mod records;

use std::path::{Path, PathBuf};
use std::process::Command;

use expect_test::{Expect, expect, expect_file};
use records::Shape;
use trial_reports::{BenchRecord, BenchReport, bench_files};

use crate::harness::binary;

/// A folder with two reports: `before` and the slower `after`.
fn reports(test: &str) -> PathBuf {
    let folder = Path::new(env!("CARGO_TARGET_TMPDIR")).join(test);
    if folder.exists() {
        std::fs::remove_dir_all(&folder).expect("the folder is removable");
    }
    let fast = Shape { records_per_s: 5_000, warmup: 2, measured: 10, ..Shape::default() };
    for (name, shape) in [("before", fast), ("after", Shape { p50_ns: 3 * fast.p50_ns, seed: 8, ..fast })] {
        let runs = vec![records::run("", &[("orders", shape, &[])])];
        let record = BenchRecord { runs, best: Some(0), ..records::interrupted() };
        let report = folder.join(name);
        trial_user_files::OutputFolder::at(&report)
            .put_all(&bench_files(&BenchReport::stored(&record)))
            .expect("the write succeeds");
    }
    folder
}

/// Runs `trial compare` in a folder; returns its exit code, standard output and standard error.
fn compare(folder: &Path, arguments: &[&str]) -> (Option<i32>, String, String) {
    let mut command = Command::new(binary());
    let output =
        command.current_dir(folder).arg("compare").args(arguments).output().expect("the binary starts");
    let text = |bytes| String::from_utf8(bytes).expect("it prints text");
    (output.status.code(), text(output.stdout), text(output.stderr))
}

#[test]
fn conditions_decide_the_exit_code() {
    let folder = reports("compare-conditions");
    let judged = |arguments: &[&str], code: i32, expected: Expect| {
        let (found, _, errors) = compare(&folder, arguments);
        assert_eq!(found, Some(code), "{arguments:?}: {errors}");
        expected.assert_eq(&errors);
    };
    judged(&["before", "after"], 0, expect![""]);
    judged(&["before", "after", "--fail-if", "throughput < -5%"], 0, expect![""]);
    judged(&["after", "before", "--fail-if", "p99 > +10%"], 0, expect![""]);
    judged(
        &["before", "after", "--fail-if", "p99 > +10%", "--fail-if", "p50 > 1s"],
        1,
        expect![[r#"
            failed: p99 > +10%: produce p99 of after is 27.7 ms, +204 % against 9.10 ms
        "#]],
    );
    judged(
        &["after", "--fail-if", "p99 > 10ms", "--fail-if", "throughput < 1MB/s"],
        1,
        expect![[r#"
            failed: p99 > 10ms: produce p99 of after is 27.7 ms
        "#]],
    );
    judged(
        &["before", "after", "--fail-if", "e2e p99 > 10ms"],
        2,
        expect![[r#"
            error: --fail-if e2e p99 > 10ms: end to end p99 of after cannot be judged: after did not measure it, or has too few samples
        "#]],
    );
    judged(
        &["before", "after", "--fail-if", "p99 > 10"],
        2,
        expect![[r#"
            error: invalid value 'p99 > 10' for '--fail-if <CONDITION>': "10" needs a unit: write a time such as 20ms, or a change such as +10%

            For more information, try '--help'.
        "#]],
    );
    judged(
        &["before"],
        2,
        expect![[r#"
        error: nothing to compare; pass a second report, or a condition such as --fail-if 'p99 > 20ms'
    "#]],
    );
    judged(
        &["before", "nowhere"],
        2,
        expect![[r#"
            error: nowhere: no such file or folder; pass a report folder
        "#]],
    );
}

#[test]
fn the_comparison_is_printed_as_text_and_json_and_written_as_a_page() {
    let folder = reports("compare-forms");
    let (code, text, _) = compare(&folder, &["before", "after", "--html", "compared.html"]);
    assert_eq!(code, Some(0));
    assert!(text.starts_with("B is worse than A in produce latency."), "{text}");
    let page = std::fs::read_to_string(folder.join("compared.html")).expect("it was written");
    assert!(page.contains("B is worse than A in produce latency"));
    let (code, json, errors) = compare(&folder, &["before", "after", "--json", "--fail-if", "p99 > +10%"]);
    assert_eq!(code, Some(1), "{errors}");
    assert!(
        json.starts_with(r#"{"schema":"trial.compare/1","#) && json.contains(r#""failed":["p99 > +10%: "#),
        "{json}"
    );
    let (_, help, _) = compare(&folder, &["--help"]);
    expect_file!["../golden/compare-help.txt"].assert_eq(&help);
}

#[test]
fn a_loss_comes_before_the_speed() {
    let folder = crate::harness::folder("compare-loss");
    let scenario = r#"duration = "30s"
cluster = { nodes = 3, config = { "min.insync.replicas" = 2 } }
topic = [{ name = "orders", partitions = 1, replication_factor = 3 }]
workload = [{ kind = "produce", topic = "orders", rate = "5/s", config = { acks = "1" } }]
fault = [{ at = "10s", partition = { between = [{ leader_of = "orders-0" }, { followers_of = "orders-0" }] }, for = "15s" }]"#;
    std::fs::write(folder.join("orders.toml"), scenario).unwrap();
    let (_, text, _) = compare(&folder, &["orders.toml", "--set", "acks=all", "--html", "page.html"]);

    let first = text.lines().next().unwrap();
    assert!(first.starts_with("A has ") && first.ends_with(" records lost and B has none."), "{text}");
    assert!(
        std::fs::read_to_string(folder.join("page.html")).unwrap().contains("<h1 class=\"answer\">A has")
    );
}
