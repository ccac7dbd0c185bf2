//! Exports runs as JUnit XML for CI servers.

use std::collections::BTreeSet;
use std::time::Duration;

use quick_junit::{NonSuccessKind, Report, TestCase, TestCaseStatus, TestSuite};

use crate::{RunRecord, Verdict};

/// A completed run.
#[derive(Clone, Copy, Debug)]
pub struct JunitRun<'a> {
    /// The run's record.
    pub record: &'a RunRecord,
    /// The command that reproduces the run.
    pub repeat: &'a str,
}

/// A run that aborted or never started.
#[derive(Clone, Copy, Debug)]
pub struct JunitAbortedRun<'a> {
    /// The scenario's name, with any variant in parentheses; the user's argument if no scenario was loaded.
    pub scenario: &'a str,
    /// The aborted run's seed and the command that reproduces it; `None` if no run started.
    pub run: Option<(u64, &'a str)>,
    /// The error message.
    pub error: &'a str,
}

/// Renders JUnit XML with one test suite per scenario and variant, and one test case per seed.
///
/// A failure lists the violations and unmet expectations, their evidence, the last trace lines and the
/// command to reproduce the run. A run that aborted or never started is an error, not a failure. Times are
/// wall time, as CI servers expect.
pub fn junit(runs: &[JunitRun<'_>], broken: Option<JunitAbortedRun<'_>>) -> String {
    let mut suites: Vec<TestSuite> = Vec::new();
    let ended = runs.iter().map(|run| (suite_name(run.record), test_case(run)));
    let broken = broken.iter().map(|broken| (broken.scenario.to_owned(), broken_case(broken)));
    for (name, case) in ended.chain(broken) {
        match suites.iter_mut().find(|suite| suite.name.as_str() == name) {
            Some(suite) => {
                suite.add_test_case(case);
            }
            None => {
                let mut suite = TestSuite::new(name);
                suite.add_test_case(case);
                suites.push(suite);
            }
        }
    }
    // Add the suites last, because the report sums their case counts when they are added.
    let mut report = Report::new("trial");
    report.add_test_suites(suites);
    report.to_string().expect("writing XML to memory cannot fail")
}

fn suite_name(record: &RunRecord) -> String {
    match record.variant.as_str() {
        "" => record.scenario.clone(),
        variant => format!("{} ({variant})", record.scenario),
    }
}

fn test_case(JunitRun { record, repeat }: &JunitRun<'_>) -> TestCase {
    let mut case = TestCase::new(format!("seed {}", record.seed), status(record, repeat));
    case.set_classname(format!("trial.{}", record.scenario))
        .set_time(Duration::from_nanos(record.wall_ns))
        .set_system_out(format!(
            "trace hash {}\n{} records acknowledged, {} read, {} {} ms\n",
            record.trace_hash,
            record.acked_records,
            record.read_records,
            record.simulated_ns / 1_000_000,
            record.kind_of_time()
        ));
    case
}

fn broken_case(broken: &JunitAbortedRun<'_>) -> TestCase {
    let mut status = TestCaseStatus::non_success(NonSuccessKind::Error);
    status.set_message(broken.error);
    let Some((seed, repeat)) = broken.run else { return TestCase::new("input", status) };
    status.set_description(format!("repeat: {repeat}\n"));
    TestCase::new(format!("seed {seed}"), status)
}

fn status(record: &RunRecord, repeat: &str) -> TestCaseStatus {
    if record.verdict == Verdict::Pass {
        return TestCaseStatus::success();
    }
    let mut text = String::new();
    let mut first = None;
    let mut traced = BTreeSet::new();
    for cause in record.causes.iter().filter(|cause| cause.violations > 0 && !cause.allowed) {
        text += &format!("{}\n", cause.headline());
        cause.evidence.iter().chain([&cause.advice()]).for_each(|line| text += &format!("  {line}\n"));
    }
    for violation in record.violations.iter().filter(|violation| !violation.expected) {
        let evidence = violation.evidence.first().map_or("", String::as_str);
        first.get_or_insert((violation.property.as_str(), evidence.to_owned()));
        text += &format!("{} at {} ns\n", violation.property, violation.at_ns);
        violation.evidence.iter().for_each(|line| text += &format!("  {line}\n"));
        // Violations found at the same instant share a trace.
        if traced.insert(&violation.trace) {
            text += "last trace lines:\n";
            violation.trace.iter().for_each(|line| text += &format!("  {line}\n"));
        }
    }
    for expectation in record.expectations.iter().filter(|expectation| !expectation.met) {
        let line = format!("expected: {}; found: {}", expectation.what, expectation.found);
        text += &format!("{line}\n");
        first.get_or_insert(("expectation", line));
    }
    text += &format!("repeat: {repeat}\n");
    let mut status = TestCaseStatus::non_success(NonSuccessKind::Failure);
    let (kind, message) = first.unwrap_or(("failure", String::new()));
    status.set_type(kind).set_message(message).set_description(text);
    status
}
