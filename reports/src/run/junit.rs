//! Exports runs as JUnit XML for CI servers.
//!
//! A case's output lists its warnings. An inconclusive run is an `error` of the type `inconclusive`; a campaign has one
//! such case for all its runs.
//!
//! - Each scenario and variant is a test suite, such as
//!   `pipeline-zombie (group.protocol=classic, transaction.version=2)`.
//! - Each seed is a test case, such as `seed 7` in class `trial.pipeline-zombie`. `time` is wall time in seconds, and
//!   `system-out` holds the trace hash and record counts.
//! - A failure's `type` is the first violated property, or `expectation`. Its text has all the evidence, the last trace
//!   lines and the command that reproduces the run.
//! - A seed that crashes Trial is an errored case. If the run never starts, the file holds one errored case. It never
//!   shows stale results: on a full disk it is empty.
//! - Each result is written when it arrives, and the file is replaced in one step, so it is always valid. Until the end
//!   it has one more errored case, "the run did not finish". Beyond 500 cases, rewriting is limited to 2 % of the time,
//!   so a killed job's file can lack the newest few.
//!
//! For `trial test`, the application is the suite of its test cases, which are written when the test ends. One whose
//! fault never fired is skipped. A failure's `type` is its first kind of damage, or `stuck`. A test without a verdict
//! has one more errored case, so it never looks like a pass.

use std::io::{self, Read, Seek, SeekFrom, Write};
use std::time::Duration;

use quick_junit::{NonSuccessKind, Report, TestCase, TestCaseStatus, TestSuite};
use serde::{Deserialize, Serialize};
use tempfile::SpooledTempFile;
use trial_text::format::{count, counted, moment};

use crate::layout::{NOT_IN_XML, printable};
use crate::{RunRecord, Verdict};

/// The size in bytes from which a suite's cases are kept on disk.
const SUITE_IN_MEMORY: usize = 1 << 20;

/// One run as a test case. A run that is inconclusive, aborted or never started is an error, not a failure.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct JunitCase {
    suite: String,
    name: String,
    result: CaseResult,
    /// The name of an application's mistake. Only campaigns store their cases, and those have none.
    #[serde(skip)]
    mistake: Option<String>,
}

#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub(crate) enum CaseResult {
    Ended { class: String, wall_ns: u64, output: String, failure: Option<CaseFailure> },
    Aborted(String),
    Inconclusive { class: String, wall_ns: u64, missing: Vec<String> },
    Skipped { class: String, wall_ns: u64, reason: String },
}

/// The reason why a case is red.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct CaseFailure {
    /// A name for its kind.
    pub kind: String,
    /// One line.
    pub message: String,
    /// The evidence.
    pub text: String,
}

/// A growing JUnit document with one test suite per scenario and variant. Its memory use is bounded.
#[derive(Debug, Default)]
pub struct Junit {
    suites: Vec<Suite>,
}

#[derive(Debug)]
struct Suite {
    name: String,
    counts: Counts,
    cases: SpooledTempFile,
}

#[derive(Clone, Copy, Debug, Default)]
struct Counts {
    tests: u64,
    skipped: u64,
    failures: u64,
    errors: u64,
}

impl JunitCase {
    pub(crate) fn new(suite: String, name: String, result: CaseResult) -> JunitCase {
        JunitCase { suite, name, result, mistake: None }
    }

    pub(crate) fn with_mistake(self, mistake: Option<String>) -> JunitCase {
        JunitCase { mistake, ..self }
    }

    /// Describes a completed run. Its time is wall time, as CI servers expect.
    pub fn ended(name: String, record: &RunRecord) -> JunitCase {
        let suite = suite_name(&record.scenario, &record.variant);
        let class = format!("trial.{}", record.scenario);
        if record.verdict == Verdict::Inconclusive {
            let stop = record.stopped.iter().map(|why| format!("The run was stopped: {why}."));
            let missing = stop.chain(record.missing()).collect();
            return JunitCase::new(
                suite,
                name,
                CaseResult::Inconclusive { class, wall_ns: record.wall_ns, missing },
            );
        }

        let mut output = format!(
            "trace hash {}\n{} acknowledged, {} read, {} of {} time\n",
            record.trace_hash,
            counted(record.acked_records, "record"),
            count(record.read_records),
            moment(record.simulated_ns),
            record.kind_of_time()
        );
        output.extend(record.clusters.iter().map(|it| format!("cluster {}: {}\n", it.name, it.in_words())));
        output.extend(record.qualification().map(|words| format!("pass, {words}\n")));
        output.extend(record.reservations.iter().map(|it| format!("warning: {}\n", it.what)));

        let result = CaseResult::Ended {
            class,
            wall_ns: record.wall_ns,
            output,
            failure: (record.verdict == Verdict::Fail).then(|| failure(record)),
        };
        JunitCase::new(suite, name, result)
    }

    /// Describes a test that has a verdict of its own.
    pub fn judged(
        suite: String,
        name: String,
        wall_ns: u64,
        output: String,
        failure: Option<CaseFailure>,
    ) -> JunitCase {
        let class = format!("trial.{suite}");
        JunitCase::new(suite, name, CaseResult::Ended { class, wall_ns, output, failure })
    }

    /// Describes a test without a verdict. `missing` says why, in whole sentences.
    pub fn inconclusive(suite: String, name: String, wall_ns: u64, missing: Vec<String>) -> JunitCase {
        let class = format!("trial.{suite}");
        JunitCase::new(suite, name, CaseResult::Inconclusive { class, wall_ns, missing })
    }

    /// Describes a run that aborted or never started. `variant` may be empty.
    pub fn aborted(name: String, scenario: &str, variant: &str, error: &str) -> JunitCase {
        JunitCase::new(suite_name(scenario, variant), name, CaseResult::Aborted(error.to_owned()))
    }

    fn counts(&self) -> Counts {
        let failures = matches!(self.result, CaseResult::Ended { failure: Some(_), .. }).into();
        let skipped = matches!(self.result, CaseResult::Skipped { .. }).into();
        let errors = matches!(self.result, CaseResult::Aborted(_) | CaseResult::Inconclusive { .. }).into();
        Counts { tests: 1, skipped, failures, errors }
    }

    fn test_case(&self, repeat: Option<&str>) -> TestCase {
        let repeat = repeat.map(|repeat| format!("repeat: {repeat}\n"));
        let mut case = TestCase::new(&self.name, TestCaseStatus::success());
        case.add_properties(self.mistake.as_deref().map(|name| ("mistake", name)));
        match &self.result {
            CaseResult::Ended { class, wall_ns, output, failure } => {
                case.set_classname(class).set_time(Duration::from_nanos(*wall_ns)).set_system_out(output);
                if let Some(CaseFailure { kind, message, text }) = failure {
                    let text = format!("{text}{}", repeat.unwrap_or_default());
                    case.status = TestCaseStatus::non_success(NonSuccessKind::Failure);
                    case.status.set_type(kind).set_message(message).set_description(text);
                }
            }
            CaseResult::Skipped { class, wall_ns, reason } => {
                case.set_classname(class).set_time(Duration::from_nanos(*wall_ns));
                case.status = TestCaseStatus::skipped();
                case.status.set_message(reason);
            }
            CaseResult::Inconclusive { class, wall_ns, missing } => {
                let message = format!(
                    "{}: {}",
                    Verdict::Inconclusive.word(),
                    missing.first().map_or("", String::as_str)
                );
                let text = format!("{}\n{}", missing.join("\n"), repeat.unwrap_or_default());
                case.set_classname(class).set_time(Duration::from_nanos(*wall_ns));
                case.status = TestCaseStatus::non_success(NonSuccessKind::Error);
                case.status.set_type("inconclusive").set_message(message).set_description(text);
            }
            CaseResult::Aborted(error) => {
                case.status = TestCaseStatus::non_success(NonSuccessKind::Error);
                case.status.set_message(error);
                if let Some(repeat) = repeat {
                    case.status.set_description(repeat);
                }
            }
        }
        case
    }

    /// Renders the `testcase` element. The library only writes whole documents, so it is cut out of one.
    fn xml(&self, repeat: Option<&str>) -> String {
        let mut report = Report::new("");
        let mut suite = TestSuite::new("");
        suite.add_test_case(self.test_case(repeat));
        let document = report.add_test_suite(suite).to_string().expect("writing XML to memory cannot fail");
        let document = document.replace(NOT_IN_XML, "\u{fffd}");
        let lines = document.split_inclusive('\n').skip_while(|line| !line.contains("<testcase"));
        lines.take_while(|line| !line.contains("</testsuite>")).collect()
    }
}

impl Counts {
    fn plus(self, other: Counts) -> Counts {
        Counts {
            tests: self.tests + other.tests,
            skipped: self.skipped + other.skipped,
            failures: self.failures + other.failures,
            errors: self.errors + other.errors,
        }
    }
}

impl Junit {
    /// Adds a case. `repeat` is the command that reproduces it.
    ///
    /// # Errors
    /// If a temporary file cannot be written.
    pub fn add(&mut self, case: &JunitCase, repeat: Option<&str>) -> io::Result<()> {
        let index = self.suites.iter().position(|suite| suite.name == case.suite).unwrap_or_else(|| {
            let cases = SpooledTempFile::new(SUITE_IN_MEMORY);
            self.suites.push(Suite { name: case.suite.clone(), counts: Counts::default(), cases });
            self.suites.len() - 1
        });
        let suite = &mut self.suites[index];
        suite.counts = suite.counts.plus(case.counts());
        suite.cases.seek(SeekFrom::End(0))?;
        suite.cases.write_all(case.xml(repeat).as_bytes())
    }

    /// Writes the document so far. `provisional` is one more case, in a suite of its own, that is not kept.
    ///
    /// # Errors
    /// Any I/O error.
    pub fn write(&mut self, provisional: Option<&JunitCase>, out: &mut dyn Write) -> io::Result<()> {
        let counts = self.suites.iter().map(|suite| suite.counts).chain(provisional.map(JunitCase::counts));
        let Counts { tests, skipped, failures, errors } = counts.fold(Counts::default(), Counts::plus);
        writeln!(out, r#"<?xml version="1.0" encoding="UTF-8"?>"#)?;
        writeln!(
            out,
            r#"<testsuites name="trial" tests="{tests}" skipped="{skipped}" failures="{failures}" errors="{errors}">"#
        )?;
        for suite in &mut self.suites {
            suite.cases.rewind()?;
            write_suite(&suite.name, suite.counts, &mut suite.cases, out)?;
        }
        if let Some(case) = provisional {
            write_suite(&case.suite, case.counts(), &mut case.xml(None).as_bytes(), out)?;
        }
        writeln!(out, "</testsuites>")
    }
}

fn write_suite(name: &str, counts: Counts, cases: &mut dyn Read, out: &mut dyn Write) -> io::Result<()> {
    let name = printable(maud::html! { (name) });
    let Counts { tests, skipped, failures, errors } = counts;
    writeln!(
        out,
        r#"    <testsuite name="{name}" tests="{tests}" skipped="{skipped}" errors="{errors}" failures="{failures}">"#
    )?;
    io::copy(cases, out)?;
    writeln!(out, "    </testsuite>")
}

fn suite_name(scenario: &str, variant: &str) -> String {
    if variant.is_empty() { scenario.to_owned() } else { format!("{scenario} ({variant})") }
}

fn failure(record: &RunRecord) -> CaseFailure {
    let mut text = String::new();
    let mut first = None;
    for cause in record.causes.iter().filter(|cause| cause.violations > 0 && !cause.allowed) {
        text += &format!("{}\n", cause.headline());
        for line in cause.evidence.iter().chain([&cause.advice()]) {
            text += &format!("  {line}\n");
        }
    }

    let mut groups = record.violation_groups();
    groups.retain(|group| !group.first.expected);
    for group in &groups {
        let evidence = group.first.evidence.first().map_or("", String::as_str);
        first.get_or_insert((group.first.property.as_str(), evidence.to_owned()));
        text += &format!("{}\n", group.headline());

        let others = group.other_symptoms().into_iter().filter_map(|other| other.evidence.first());
        text.extend(group.first.evidence.iter().map(|line| format!("  {line}\n")));
        text.extend(others.map(|line| format!("  also: {line}\n")));
    }
    if let Some(traced) = groups.iter().map(|group| group.first).find(|it| !it.trace.is_empty()) {
        text += &format!("last trace lines before {}:\n", traced.property);
        text.extend(traced.trace.iter().map(|line| format!("  {line}\n")));
    }

    for expectation in record.expectations.iter().filter(|expectation| !expectation.met) {
        let line = format!("expected: {}; found: {}", expectation.what, expectation.found);
        text += &format!("{line}\n");
        first.get_or_insert(("expectation", line));
    }

    text.extend(record.way_to_accept_loss().map(|way| format!("{way}\n")));

    let (kind, message) = first.unwrap_or(("failure", String::new()));
    CaseFailure { kind: kind.to_owned(), message, text }
}
