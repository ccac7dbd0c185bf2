use expect_test::expect;
use trial_run_record::promise::HarmKind;

use super::*;
use crate::layout::Length;
use crate::{Junit, ReservationKind, Verdict};

fn tried(name: &str, outcome: TryOutcome, why: Option<&str>) -> TryRecord {
    TryRecord {
        name: name.to_owned(),
        about: "the fault".to_owned(),
        seed: 1,
        outcome,
        why: why.map(str::to_owned),
        inputs: 120,
        outputs: 120,
        fault_ns: (outcome != TryOutcome::Missed).then_some(6_250_000_000),
        account: Account {
            happened: why.filter(|_| outcome.is_failure()).map(str::to_owned),
            fault: Some("a broker was killed".to_owned()),
            fault_kind: Some("broker failures"),
            sample: sample(None),
            ..Account::default()
        },
        ..TryRecord::default()
    }
}

/// Returns the ids 0 to 29, of which 20 has this harm.
fn sample(harm: Option<HarmKind>) -> Sample {
    let record =
        |id: u32| Traced { name: id.to_string(), is_input: true, control: 1, outputs: 1, harm: None };
    let mut records = Vec::from_iter((0..30).map(record));
    records[20].harm = harm;
    records[20].outputs = match harm {
        Some(HarmKind::Lost) => 0,
        Some(HarmKind::Twice) => 2,
        _ => 1,
    };
    Sample {
        input: "120 records from topic `in`".to_owned(),
        sink: "topic `out`".to_owned(),
        matched_by: "id",
        control_outputs: Some(120),
        totals: Vec::from_iter(harm.map(|harm| (harm, 7))),
        records,
    }
}

/// Lists the class and the label of each box in a row of the narrow picture.
fn boxes(record: &TestRecord, row: &str) -> Vec<String> {
    let page = record.to_html();
    let line = page.lines().rfind(|line| line.starts_with(&format!("<g data-row=\"{row}\">"))).unwrap();
    let of_box = |shapes: &str| {
        let class = shapes.split('"').next().unwrap();
        let label = shapes.split_once("</text>").unwrap().0.rsplit_once('>').unwrap().1;
        format!("{label}{class}")
    };
    line.split("<g class=\"record").skip(1).map(of_box).collect()
}

fn green() -> TestRecord {
    TestRecord {
        schema: SCHEMA,
        app: "pipeline.py".to_owned(),
        promise: "exactly-once".to_owned(),
        verdict: Verdict::Pass,
        kept: Some("None of 120 input records was lost or written twice.".to_owned()),
        checked: vec!["Each input was written once.".to_owned()],
        not_checked: vec!["The order of records.".to_owned()],
        tries: vec![
            tried("join", TryOutcome::Held, None),
            tried("join", TryOutcome::Missed, Some("It never fired.")),
        ],
        report: Some("my report/report.html".into()),
        ..TestRecord::default()
    }
}

/// Returns a failed test with `words` in every place that takes text from outside.
fn red(words: &str) -> TestRecord {
    let text = |start: &str| format!("{start} {words}");
    let leading = TryRecord {
        about: text("about"),
        fix: Some(text("fix")),
        mistake: Some("early-commit".to_owned()),
        requests: vec![
            RequestRecord {
                at_ns: 6_100_000_000,
                host: "Trial".to_owned(),
                what: text("POST"),
                response: Some(text("201")),
            },
            RequestRecord {
                at_ns: 6_250_000_000,
                host: "app-0".to_owned(),
                what: text("EndTxn"),
                response: None,
            },
        ],
        repeat: Some(text("trial test --")),
        harms: vec![HarmRecord {
            kind: "twice",
            count: 7,
            examples: vec![text("example")],
            record: Some("out-0@8".to_owned()),
            records: vec![ShownRecord {
                role: "output",
                id: Some(text("id")),
                place: "out-0@8".to_owned(),
                key: Some(text("key")),
                value: Some(text("value")),
            }],
        }],
        account: Account {
            happened: Some(text("happened")),
            fault: Some(text("fault")),
            cause: Some(text("Cause")),
            fix: Some(text("fix")),
            steps: vec![Step {
                at_ns: 6_250_000_000,
                what: text("step"),
                detail: text("detail"),
                is_fault: true,
            }],
            sample: Sample {
                input: words.to_owned(),
                sink: words.to_owned(),
                records: vec![Traced { name: words.to_owned(), is_input: true, ..Traced::default() }],
                ..sample(Some(HarmKind::Twice))
            },
            ..Account::default()
        },
        events: vec![TryEvent { at_ns: 6_250_000_000, what: text("event") }],
        output: vec![OutputLine { at_ns: 6_000_000_000, host: "app-0".to_owned(), text: text("output") }],
        session: Some("my report/tries/kill.trial".into()),
        ..tried("kill-after:EndTxn", TryOutcome::Harmed, Some(&text("why")))
    };

    let mut record = green();
    record.app = words.to_owned();
    record.checked.push(text("checked"));
    record.verdict = Verdict::Fail;
    record.why.clone_from(&leading.why);
    record.fix.clone_from(&leading.fix);
    record.mistake.clone_from(&leading.mistake);
    record.repeat.clone_from(&leading.repeat);
    record.leading = Some(3);
    record.tries.extend([tried("pause", TryOutcome::Stuck, Some("It stopped.\nlast line")), leading]);
    record
}

fn inconclusive() -> TestRecord {
    let why = Some("No fault hit it.\nIt ended too early.".to_owned());
    TestRecord { verdict: Verdict::Inconclusive, why, report: None, ..green() }
}

fn junit(record: &TestRecord) -> String {
    let mut document = Junit::default();
    for case in record.junit_cases() {
        document.add(&case, None).unwrap();
    }
    let mut xml = Vec::new();
    document.write(None, &mut xml).unwrap();
    String::from_utf8(xml).unwrap()
}

#[test]
fn a_red_summary_answers_for_one_test_case() {
    expect![[r#"
        pipeline.py: FAIL (exactly-once), in 2 of 4 test cases
          happened pipeline.py

          WHY           Records were written twice after this fault: fault pipeline.py. Cause pipeline.py
          FIX           fix pipeline.py
          ALSO          It stopped.
                        last line The fault: a broker was killed.

          repeat        trial test -- pipeline.py
          report        my report/report.html
          more          --details lists every failed test case"#]]
    .assert_eq(&red("pipeline.py").summary(Length::Brief));
}

#[test]
fn a_green_summary_names_its_limits() {
    expect![[r#"
        pipeline.py: pass (exactly-once), in 1 of 2 test cases; in 1 the fault never fired
          None of 120 input records was lost or written twice.
          Trial injected broker failures.

          not checked   The order of records.
          report        my report/report.html"#]]
    .assert_eq(&green().summary(Length::Brief));
}

#[test]
fn an_inconclusive_summary_claims_nothing() {
    expect![[r#"
        pipeline.py: INCONCLUSIVE (exactly-once), after 2 test cases

          WHY           No fault hit it.
                        It ended too early."#]]
    .assert_eq(&inconclusive().summary(Length::Brief));
}

#[test]
fn many_failed_seeds_are_told_apart_and_cut_short() {
    let mut record = red("app");
    record
        .tries
        .extend((1..=25).map(|seed| TryRecord { seed, ..tried("scenario", TryOutcome::Stuck, None) }));

    let summary = record.summary(Length::Full);
    assert!(summary.contains("also failed   scenario, seed 19: stuck"), "{summary}");
    assert!(summary.contains("also failed   6 more\n") && summary.contains("trial inspect"), "{summary}");

    let brief = record.summary(Length::Brief);
    assert_eq!(brief.matches("ALSO").count(), 1, "{brief}");
}

#[test]
fn a_pass_tells_each_hang_once_and_folds_long_limits() {
    let mut record = green();
    record.not_checked.push("a long limit ".repeat(10));
    for (name, stall_seconds) in [("broker-kill", 128), ("broker-gone", 130)] {
        let mut case = tried(name, TryOutcome::Held, Some("It hung."));
        case.longest_stall_ns = stall_seconds * 1_000_000_000;
        case.account.happened = case.why.clone();
        case.account.cause = Some("That is a bug of its client.".to_owned());
        record.not_checked.push(format!("{name}: It hung."));
        record.tries.push(case);
    }
    record.tries[0].longest_stall_ns = 41_000_000_000;
    record.tries[0].account.stall_cause = Some("That fits a timeout.".to_owned());

    expect![[r#"
        pipeline.py: pass (exactly-once), in 3 of 4 test cases; in 1 the fault never fired
          None of 120 input records was lost or written twice.
          Trial injected broker failures.

          ALSO          After a broker was killed (and in 1 more test case), the application hung until
                        Trial restarted it. That is a bug of its client.
          recovery      Where it recovered by itself, input waited up to 41 s to be processed, after a
                        broker was killed. That fits a timeout.

          not checked   The order of records.
                        a long limit a long limit a long limit a long limit a long limit a long limit a long
                        limit a long limit a long limit a long limit 
          report        my report/report.html"#]]
    .assert_eq(&record.summary(Length::Brief));
}

#[test]
fn the_picture_marks_the_records_that_went_wrong() {
    let with = |harm: HarmKind| {
        let mut record = red("app");
        record.tries[3].harms[0].kind = harm.name();
        record.tries[3].account.sample = sample(Some(harm));
        record
    };

    assert_eq!(boxes(&with(HarmKind::Twice), "output")[..5], ["18", "19", "20", "20 wrong", "21"]);
    assert_eq!(boxes(&with(HarmKind::Lost), "output")[..4], ["18", "19", "lost lost", "21"]);
    assert_eq!(boxes(&with(HarmKind::Lost), "control")[..4], ["18", "19", "20", "21"]);
}

#[test]
fn a_pass_draws_allowed_duplicates_before_its_warnings() {
    let warning = ReservationKind::CaseMissed.because("the fault never fired in test case join".to_owned());
    let mut record = TestRecord { reservations: vec![warning], ..green() };
    record.tries[0].account.sample = sample(Some(HarmKind::Twice));
    assert_eq!(boxes(&record, "output")[3], "20 wrong allowed");

    let page = record.to_html();
    assert!(page.find("class=\"lead\"").unwrap() < page.find("WARNING").unwrap());
}

#[test]
fn junit_has_a_case_for_each_test_case() {
    expect![[r#"
        <?xml version="1.0" encoding="UTF-8"?>
        <testsuites name="trial" tests="4" skipped="1" failures="2" errors="0">
            <testsuite name="app" tests="4" skipped="1" errors="0" failures="2">
                <testcase name="join" classname="trial.app" time="0.000">
                    <system-out>the fault
        120 inputs, 120 outputs
        </system-out>
                </testcase>
                <testcase name="join (2)" classname="trial.app" time="0.000">
                    <skipped message="It never fired."/>
                </testcase>
                <testcase name="pause" classname="trial.app" time="0.000">
                    <failure message="It stopped." type="stuck">It stopped.
        last line
        </failure>
                    <system-out>the fault
        120 inputs, 120 outputs
        </system-out>
                </testcase>
                <testcase name="kill-after:EndTxn" classname="trial.app" time="0.000">
                    <properties>
                        <property name="mistake" value="early-commit"/>
                    </properties>
                    <failure message="why &lt;a&gt;�&amp;" type="twice">why &lt;a&gt;�&amp;
        fix &lt;a&gt;�&amp;
        mistake: early-commit
        7 twice
          example &lt;a&gt;�&amp;
        repeat: trial test -- &lt;a&gt;�&amp;
        explain: trial why &apos;my report/tries/kill.trial&apos; --record out-0@8
        inspect: trial inspect &apos;my report/tries/kill.trial&apos; --at 6.249s
        </failure>
                    <system-out>about &lt;a&gt;�&amp;
        120 inputs, 120 outputs
        6.000 s app-0: output &lt;a&gt;�&amp;
        </system-out>
                </testcase>
            </testsuite>
        </testsuites>
    "#]]
    .assert_eq(&junit(&TestRecord { app: "app".to_owned(), ..red("<a>\u{1b}&") }));
}

#[test]
fn inconclusive_junit_is_not_green() {
    assert!(junit(&green()).contains(r#"tests="2" skipped="1" failures="0" errors="0""#));
    assert!(junit(&inconclusive()).contains(r#"tests="3" skipped="1" failures="0" errors="1""#));
}

#[test]
fn the_page_escapes_all_text_and_begins_with_the_failure() {
    let page = red("<script>").to_html();
    assert!(!page.contains("<script>"));

    let body = page.split_once("<main>\n").unwrap().1;
    expect_test::expect_file!["../../tests/golden/test.html"].assert_eq(body);
}

#[test]
fn every_form_of_a_pass_shows_its_warnings() {
    let warning = ReservationKind::CaseMissed.because("the fault never fired in test case join".to_owned());
    let record = TestRecord { reservations: vec![warning], ..green() };

    for form in [record.summary(Length::Brief), record.to_html()] {
        assert!(form.contains("with 1 warning"), "{form}");
        assert!(form.contains("The fault never fired in test case join."), "{form}");
    }
    assert!(junit(&record).contains("pass, with warnings: the fault never fired in test case join"));
}

#[test]
fn the_json_has_nothing_of_the_account() {
    let (mut bare, whole) = (red("app"), red("app"));
    bare.kept = None;
    bare.tries.iter_mut().for_each(|case| case.account = Account::default());
    assert_eq!(bare.files().unwrap()[0], whole.files().unwrap()[0]);
}

#[test]
fn every_form_says_what_a_gap_leaves_open_until_it_is_allowed() {
    let mut record = green();
    record.add(ReservationKind::UnaskedExit.because("it exited".to_owned()));
    let mut allowed = record.clone();

    record.decide(None);
    for form in [
        record.summary(Length::Brief),
        record.to_html().replace("</span>", ""),
        record.to_markdown(),
        junit(&record),
        record.files().unwrap()[0].1.clone(),
    ] {
        assert!(form.to_lowercase().contains("inconclusive"), "{form}");
        assert!(form.contains("It exited.") && form.contains("--allow unasked-exit"), "{form}");
    }

    allowed.tolerance.allowed.push(ReservationKind::UnaskedExit);
    allowed.decide(None);
    assert_eq!((allowed.verdict, allowed.warnings()), (Verdict::Pass, vec!["It exited.".to_owned()]));
}
