//! Tests benchmark reports against sample records.

use std::sync::LazyLock;

use expect_test::{expect, expect_file};
use trial_reports::{
    BenchRecord, BenchReport, BenchSubject, bench_files, bench_json, bench_latency_csv, bench_series_csv,
    bench_text, brief_bench_text, groups_csv, runs_csv,
};
use trial_sorted::Sort;

use crate::{bench_records as records, markup};

/// Shared because the samples are slow to build.
static SWEEP: LazyLock<BenchRecord> = LazyLock::new(records::sweep);
static SIMULATED: LazyLock<BenchRecord> = LazyLock::new(records::simulated);
static INTERRUPTED: LazyLock<BenchRecord> = LazyLock::new(records::interrupted);

fn every_record() -> [&'static BenchRecord; 3] {
    [&SWEEP, &SIMULATED, &INTERRUPTED]
}

fn to_text(record: &BenchRecord) -> String {
    bench_text(&BenchReport::stored(record))
}

fn bench_html(record: &BenchRecord) -> String {
    trial_reports::bench_html(&BenchReport::stored(record))
}

fn explained(record: &BenchRecord, subject: BenchSubject) -> BenchReport<'_> {
    let mut report = BenchReport::new(record, subject, &record.answer, &[]);
    report.answer.notes = BenchReport::stored(record).answer.notes;
    report.answer.causes.push("The <reason>.".to_owned());
    report.answer.fixes.push("The change.".to_owned());
    report
}

/// Returns the picture that a page opens with, and what follows it in the header.
fn lead(html: &str) -> &str {
    &html[html.find("class=\"lead\"").unwrap()..html.find("</header>").unwrap()]
}

#[test]
fn a_brief_result_has_its_reason_and_its_fix_before_the_notes() {
    let sweep = brief_bench_text(&explained(&SWEEP, BenchSubject::Values));
    let loads = brief_bench_text(&explained(&SIMULATED, BenchSubject::Run));
    expect_file!["../golden/bench/brief.txt"].assert_eq(&format!("{sweep}\n{loads}"));
}

#[test]
fn the_warm_up_leaves_no_trace_in_the_picture() {
    let shape = records::Shape { warmup: 3, measured: 2, ..records::Shape::default() };
    let runs = vec![records::run("", &[("orders", shape, &["billing"])])];
    let record = BenchRecord { runs, best: Some(0), ..records::interrupted() };

    let mut stormy = record.clone();
    for interval in &mut stormy.runs[0].loads[0].series[..3] {
        interval.acked_records *= 30;
        interval.produce_p99_ns = Some(9_000_000_000);
    }
    let html = bench_html(&record);
    assert_eq!(lead(&html), lead(&bench_html(&stormy)));
    for chart in ["Throughput", "Latency", "Latency by percentile"] {
        assert!(lead(&html).contains(&format!("aria-label=\"{chart}\"")), "{chart}");
    }
    assert!(
        lead(&html).contains(">2 s<") && !lead(&html).contains(">5 s<"),
        "time starts with the measurement"
    );
}

#[test]
fn a_sweep_opens_with_one_bar_for_each_setting_and_figure() {
    let mut record = SWEEP.clone();
    record.runs[1].name = "<zstd>".to_owned();
    for (run, brokers_cpu_ns) in record.runs.iter_mut().zip((1..).map(|n| n * 1_000_000_000)) {
        run.cost = Some(trial_reports::RunCost { brokers_cpu_ns, ..Default::default() });
    }
    let settings = record.runs.len();
    record.runs.extend(record.runs.clone());

    let verdict = explained(&record, BenchSubject::TradeOff);
    let html = trial_reports::bench_html(&verdict);
    markup::assert_page(&html);
    assert_eq!(lead(&html).matches("<th scope=\"row\">").count(), settings, "repetitions share a row");
    assert!(lead(&html).contains("class=\"best\"><th scope=\"row\">&lt;zstd&gt;<"), "the best is marked");
    assert!(lead(&html).contains("CPU/MB") && brief_bench_text(&verdict).contains("brokers'"));
}

/// Returns a sweep of one setting, in which every run kept up.
fn sweep_of(setting: &str, values: &[&str]) -> BenchRecord {
    let run = |value: &&str| trial_reports::BenchRun {
        name: format!("{setting}={value}"),
        varied: [(setting.to_owned(), (*value).to_owned())].into(),
        cost: Some(trial_reports::RunCost::default()),
        ..SWEEP.runs[1].clone()
    };
    BenchRecord { runs: values.iter().map(run).collect(), ..SWEEP.clone() }
}

fn picture(record: &BenchRecord, subject: BenchSubject) -> String {
    let html = trial_reports::bench_html(&explained(record, subject));
    let (_, bars) = html.split_once("class=\"bars\"").unwrap();
    bars.split_once("</figure>").unwrap().0.to_owned()
}

/// Lists the text of the elements that open with `tag`.
fn texts<'a>(html: &'a str, tag: &str) -> Vec<&'a str> {
    html.split(tag).skip(1).map(|rest| rest.split_once('<').unwrap().0).collect()
}

#[test]
fn the_picture_of_codecs_shows_ratio_and_cpu_on_a_phone_and_explains_only_what_it_has() {
    let mut record = sweep_of("compression.type", &["none", "zstd", "zstd", "gzip"]);
    for (run, codec) in [(1, "zstd"), (3, "gzip")] {
        record.runs[run].name += " 1";
        record.runs[run].varied.insert(format!("compression.{codec}.level"), "1".to_owned());
    }
    let html = picture(&record, BenchSubject::TradeOff);
    assert_eq!(
        texts(&html, "<th scope=\"col\">"),
        ["compression.type", "compr. ratio", "clients' CPU/MB", "brokers' CPU/MB", "cost"]
    );
    let notes =
        |record: &BenchRecord| texts(&picture(record, BenchSubject::TradeOff), "class=\"note\">").join(" ");
    assert_eq!(notes(&record), "A codec without a number has its default level: 3 for zstd.");

    record.runs[0].state = trial_reports::RunState::Overloaded;
    record.settings[4].name = "compression.zstd.level".to_owned();
    assert_eq!(notes(&record), "Red rows fell behind.");
}

#[test]
fn every_bar_of_a_long_sweep_has_its_name() {
    let values = Vec::from_iter((1..=14).map(|power| (16_384u64 << power).to_string()));
    let values = Vec::from_iter(values.iter().map(String::as_str));
    let html = picture(&sweep_of("batch.size", &values), BenchSubject::Values);
    assert_eq!(texts(&html, "<th scope=\"row\">"), values);
    assert_eq!(texts(&html, "<tr class=\"best\"><th scope=\"row\">"), [values[1]]);
}

#[test]
fn repetitions_add_up_and_one_overload_counts() {
    let once = &SWEEP.runs[1];
    let again = trial_reports::BenchRun { state: trial_reports::RunState::Overloaded, ..once.clone() };
    let [pool] = &trial_reports::pooled(&[once.clone(), again.clone()])[..] else { panic!("one name") };
    assert_eq!((pool.state, pool.measured_ns), (again.state, 2 * once.measured_ns));
    assert_eq!(pool.loads[0].produce.count(), 2 * once.loads[0].produce.count());
    assert_eq!(pool.compression(), once.compression());
}

#[test]
fn a_terminal_shows_the_answer_first() {
    expect_file!["../golden/bench/sweep.txt"].assert_eq(&to_text(&SWEEP));
    expect_file!["../golden/bench/simulated.txt"].assert_eq(&to_text(&SIMULATED));
    expect![[r#"
        Simulated cluster, 3 brokers on m6i.large; all times are simulated
        It was interrupted before anything was measured.
    "#]]
    .assert_eq(&to_text(&INTERRUPTED));
}

#[test]
fn tables_match_golden_files() {
    expect_file!["../golden/bench/runs.csv"].assert_eq(&runs_csv(&SWEEP));
    expect_file!["../golden/bench/groups.csv"].assert_eq(&groups_csv(&SIMULATED));
    let beginning = |csv: String| csv.lines().take(8).map(|line| format!("{line}\n")).collect::<String>();
    expect_file!["../golden/bench/series.csv"].assert_eq(&beginning(bench_series_csv(&SWEEP)));
    expect_file!["../golden/bench/latency.csv"].assert_eq(&beginning(bench_latency_csv(&SWEEP)));
}

#[test]
fn a_page_is_well_formed_and_opens_with_the_answer() {
    for record in every_record() {
        let html = bench_html(record);
        markup::assert_page(&html);
        let place = |text: &str| html.find(text).unwrap_or_else(|| panic!("{text} is missing"));
        assert!(place("<h1 class=\"answer\">") < place("id=\"runs\""));
    }
    let html = bench_html(&SWEEP);
    let place = |text: &str| html.find(text).unwrap_or_else(|| panic!("{text} is missing"));
    assert!(place("class=\"lead\"") < place("it was overloaded</dd>"));
    assert!(place("it was overloaded</dd>") < place("id=\"runs\""));
    assert!(place(" s*<") < place("* overloaded: the backlog grew"));
    assert!(place("<code>partitions</code>") < place("<summary>Defaults"));
    assert!(place("<summary>Defaults") < place("<code>linger.ms</code>"));
}

#[test]
fn runs_at_several_rates_are_drawn_against_their_rate() {
    let run = |records_per_s, too_many| {
        let shape = records::Shape { records_per_s, too_many, warmup: 0, measured: 1, ..Default::default() };
        records::run("", &[("orders", shape, &[])])
    };
    let runs = vec![run(20_000, 0), run(21_000, 4_000), run(5_000, 0)];
    let html = bench_html(&BenchRecord { runs, best: Some(0), ..records::interrupted() });
    markup::assert_page(&html);
    assert!(html.contains("Produce latency by rate") && html.contains("p99 of a real cluster"));
    assert!(!bench_html(&SWEEP).contains("Produce latency by rate"), "its runs have one rate");
}

#[test]
fn page_matches_golden_file() {
    let shape = records::Shape { warmup: 1, measured: 2, ..records::Shape::default() };
    let runs = vec![records::run("", &[("orders", shape, &["billing"])])];
    let record = BenchRecord { runs, best: Some(0), ..records::interrupted() };
    expect_file!["../golden/bench/report.html"].assert_eq(&bench_html(&record));
}

#[test]
fn names_are_escaped_everywhere() {
    let name = "</svg><img src=x onerror=alert(1)>&\"'";
    let mut record = SWEEP.clone();
    record.runs.truncate(2);
    record.best = Some(0);
    for run in &mut record.runs {
        name.clone_into(&mut run.name);
        name.clone_into(&mut run.loads[0].name);
        name.clone_into(&mut run.loads[0].groups[0].name);
        run.loads[0].failed.insert(name.into(), 1);
    }
    for text in [&mut record.question, &mut record.answer, &mut record.notes[0].what, &mut record.target.name]
    {
        name.clone_into(text);
    }
    name.clone_into(&mut record.settings[0].value);
    let html = bench_html(&record);
    markup::assert_balanced(&html);
    assert!(!html.contains("<img") && !html.contains("</svg><img"), "the name was not escaped");
    assert!(runs_csv(&record).contains("\"</svg><img src=x onerror=alert(1)>&\"\"'\""));
}

#[test]
fn a_page_of_many_runs_stays_small() {
    let mut record = SWEEP.clone();
    record.runs = record.runs.iter().cycle().take(60).cloned().collect();
    let bytes = bench_html(&record).len();
    assert!(bytes < 3_000_000, "{bytes}");
}

#[test]
fn json_reads_back_as_the_same_record() {
    for record in every_record() {
        assert_eq!(serde_json::from_str::<BenchRecord>(&bench_json(record)).unwrap(), *record);
    }
}

#[test]
fn each_file_has_its_name_and_the_page_comes_last() {
    let mut files = bench_files(&BenchReport::stored(&SIMULATED));
    assert_eq!(files.pop(), Some(("report.html".to_owned(), bench_html(&SIMULATED))));
    assert!(files.contains(&("groups.csv".to_owned(), groups_csv(&SIMULATED))));

    let mut names = Vec::from_iter(files.into_iter().map(|(name, _)| name));
    names.stable_sort();
    let expected = [
        "bench.json",
        "groups.csv",
        "hlog/run-1-clicks__b_-2-produce.hlog",
        "hlog/run-1-orders-1-end-to-end.hlog",
        "hlog/run-1-orders-1-produce.hlog",
        "latency.csv",
        "partitions.csv",
        "runs.csv",
        "series.csv",
        "trial-summary.md",
    ];
    assert_eq!(names, expected);
}

#[test]
fn no_run_of_a_tie_is_marked() {
    let marks = |record: &BenchRecord| {
        [to_text(record).contains("\n> "), bench_html(record).contains("class=\"best\"")]
    };
    assert_eq!(marks(&SWEEP), [true; 2]);
    assert_eq!(marks(&BenchRecord { tied: vec![1, 2], ..SWEEP.clone() }), [false; 2]);
}
