use expect_test::expect;

use super::*;
use crate::Junit;
use crate::layout::Length;

fn tried(name: &str, outcome: TryOutcome, why: Option<&str>) -> TryRecord {
    TryRecord {
        name: name.to_owned(),
        about: "the fault".to_owned(),
        seed: 1,
        outcome,
        why: why.map(str::to_owned),
        inputs: 120,
        outputs: 120,
        ..TryRecord::default()
    }
}

fn green() -> TestRecord {
    TestRecord {
        schema: SCHEMA,
        app: "pipeline.py".to_owned(),
        promise: "exactly-once".to_owned(),
        verdict: TestVerdict::Pass,
        checked: vec!["Each input was written once.".to_owned()],
        not_checked: vec!["The order of records.".to_owned()],
        tries: vec![
            tried("join", TryOutcome::Held, None),
            tried("join", TryOutcome::Missed, Some("It never struck.")),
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
        fault_ns: Some(6_250_000_000),
        events: vec![TryEvent { at_ns: 6_250_000_000, what: text("event") }],
        output: vec![OutputLine { at_ns: 6_000_000_000, host: "app-0".to_owned(), text: text("output") }],
        session: Some("my report/tries/kill.trial".into()),
        ..tried("kill-after:EndTxn", TryOutcome::Harmed, Some(&text("why")))
    };

    let mut record = green();
    record.app = words.to_owned();
    record.checked.push(text("checked"));
    record.verdict = TestVerdict::Fail;
    record.why.clone_from(&leading.why);
    record.fix.clone_from(&leading.fix);
    record.mistake.clone_from(&leading.mistake);
    record.repeat.clone_from(&leading.repeat);
    record.leading = Some(3);
    record.tries.extend([tried("pause", TryOutcome::Stuck, Some("It stopped.\nlast line")), leading]);
    record
}

fn unjudged() -> TestRecord {
    let why = Some("No fault hit it.\nIt ended too early.".to_owned());
    TestRecord { verdict: TestVerdict::Unjudged, why, report: None, ..green() }
}

fn junit(record: &TestRecord) -> String {
    let mut document = Junit::default();
    for case in record.junit_cases(false) {
        document.add(&case, None).unwrap();
    }
    let mut xml = Vec::new();
    document.write(None, &mut xml).unwrap();
    String::from_utf8(xml).unwrap()
}

#[test]
fn a_red_summary_leads_with_one_try() {
    expect![[r#"
        pipeline.py: FAIL (exactly-once), in 2 of 4 tries
          WHY     why pipeline.py
          FIX     fix pipeline.py
          repeat  trial test -- pipeline.py
          stall   none of more than a second
          also    pause: It stopped.
          report  my report/report.html
          explain trial why 'my report/tries/kill.trial' --record out-0@8
          inspect trial inspect 'my report/tries/kill.trial' --at 6.249s"#]]
    .assert_eq(&red("pipeline.py").summary(Length::Brief));
}

#[test]
fn a_green_summary_names_its_limits() {
    expect![[r#"
        pipeline.py: pass (exactly-once), in 1 of 2 tries; 1 showed nothing
          checked     Each input was written once.
          not checked The order of records.
          stall       none of more than a second
          report      my report/report.html"#]]
    .assert_eq(&green().summary(Length::Brief));
}

#[test]
fn a_summary_without_a_verdict_claims_nothing() {
    expect![[r#"
        pipeline.py: NOT JUDGED (exactly-once), after 2 tries
          WHY     No fault hit it.
                  It ended too early."#]]
    .assert_eq(&unjudged().summary(Length::Brief));
}

#[test]
fn many_failed_seeds_are_told_apart_and_cut_short() {
    let mut record = red("app");
    record
        .tries
        .extend((1..=25).map(|seed| TryRecord { seed, ..tried("scenario", TryOutcome::Stuck, None) }));

    let summary = record.summary(Length::Full);
    assert!(summary.contains("also    scenario, seed 19: stuck\n  also    6 more\n"), "{summary}");

    let brief = record.summary(Length::Brief);
    assert!(
        brief.contains("also    pause: It stopped.\n  also    25 more failed in the same way"),
        "{brief}"
    );
}

#[test]
fn junit_has_a_case_for_each_try() {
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
                    <skipped message="It never struck."/>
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
fn junit_without_a_verdict_is_not_green() {
    assert!(junit(&green()).contains(r#"tests="2" skipped="1" failures="0" errors="0""#));
    assert!(junit(&unjudged()).contains(r#"tests="3" skipped="1" failures="0" errors="1""#));
}

#[test]
fn the_page_escapes_all_text_and_begins_with_the_failure() {
    let page = red("<script>").to_html();
    assert!(!page.contains("<script>"));

    let body = page.split_once("<main>\n").unwrap().1;
    expect_test::expect_file!["../../tests/golden/test.html"].assert_eq(body);
}

#[test]
fn every_form_of_a_pass_shows_its_reservations() {
    let reservation = crate::ReservationKind::FaultMissed.because("no fault struck in join".to_owned());
    let record = TestRecord { reservations: vec![reservation], ..green() };

    let first_line = "pipeline.py: pass, with reservations: no fault struck in join\n";
    assert!(record.summary(Length::Brief).starts_with(first_line), "{}", record.summary(Length::Brief));
    for form in [junit(&record), record.to_html()] {
        assert!(
            form.contains("pass, with reservations") && form.contains("no fault struck in join"),
            "{form}"
        );
    }
}
