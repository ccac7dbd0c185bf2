//! Reads the summaries and pages of real runs as a colleague would: counts agree, and sentences are plain.

use std::fs;

use trial_reports::RunRecord;
use trial_text::format::{count, counted};

use crate::harness::{folder, text, trial_in};

const CLUSTER: &str = r#"
duration = "14s"
cluster = { nodes = 3, config = { "min.insync.replicas" = 1, "broker.session.timeout.ms" = 2000, "broker.heartbeat.interval.ms" = 500 } }
topic = [{ name = "orders", partitions = 1, replication_factor = 3, assignments = [["broker-1", "broker-2", "broker-3"]] }]
"#;
const DISKS_GONE: &str = r#"
workload = [{ kind = "produce", topic = "orders", rate = "400/s" }]
fault = [
  { at = "6s", link_delay = { on = { into = "produce-0" }, add = "600ms" }, for = "1s" },
  { at = "9s", power_off = "all_brokers", for = "2s" },
  { at = "10s", file_lost = { on = "all_brokers", partition = "orders-0", file = "*" } },
]
"#;
const ACKS_ONE: &str = r#"
workload = [{ kind = "produce", topic = "orders", rate = "20/s", config = { acks = "1" } }]
fault = [{ at = "6s", partition = { between = [["broker-1", "produce-0"], ["broker-2", "broker-3"]] }, for = "7s" }]
"#;

/// The outputs of one run.
struct Report {
    summary: String,
    page: String,
    junit: String,
    record: RunRecord,
}

impl Report {
    /// Runs a scenario of the catalog, or one with these `tables`, and checks what holds for every report.
    fn of(name: &str, tables: Option<&str>) -> Report {
        let folder = folder(&format!("wording-{name}"));
        let scenario = if tables.is_some() { "s.toml" } else { name };
        fs::write(folder.join("s.toml"), format!("{CLUSTER}{}", tables.unwrap_or_default())).unwrap();
        let arguments = ["run", scenario, "--report", "out", "--junit", "junit.xml"];
        let output = trial_in(&folder).args(arguments).output().unwrap();
        assert_ne!(output.status.code(), Some(2), "{}", text(&output.stderr));

        let read = |file: &str| fs::read_to_string(folder.join(file)).unwrap();
        let report = Report {
            summary: text(&output.stdout),
            page: read("out/report.html"),
            junit: read("junit.xml"),
            record: serde_json::from_str(&read("out/record.json")).unwrap(),
        };
        report.assert_counts_agree();
        for words in [&report.summary, &report.junit, &prose(&report.page)] {
            assert_plain(words);
        }
        report
    }

    fn lines(&self, label: &str) -> Vec<&str> {
        let label = format!("  {label:<14}");
        self.summary.lines().filter_map(|line| line.strip_prefix(&label)).collect()
    }

    fn verdict(&self) -> &str {
        self.summary.lines().next().unwrap()
    }

    fn assert_counts_agree(&self) {
        let Report { summary, page, record, .. } = self;

        let times = |line: &&str| number(line.split(' ').nth(1).unwrap()).unwrap_or(1);
        let violations: u64 = self.lines("VIOLATION").iter().map(times).sum();
        let matched: u64 = record.causes.iter().map(|cause| cause.violations).sum();
        let unmatched = record.violation_counts.iter().filter(|it| it.cause.is_none()).map(|it| it.count);
        assert_eq!(violations, matched + unmatched.sum::<u64>(), "{summary}");

        let found = match violations {
            0 if page.contains("<li class=\"some") && page.contains("the damage below") => {
                "nothing of that kind".to_owned()
            }
            0 => "no violations".to_owned(),
            _ => counted(violations, "violation"),
        };
        assert!(page.contains(&format!("found {found}.")), "{found}");
        assert_eq!(page.matches("<p>Found ").count(), self.lines("VIOLATION").len(), "{summary}");

        let sends = self.lines("records")[0].split(';').next().unwrap();
        let parts =
            Vec::from_iter(sends.split(", ").map(|part| number(part.split(' ').next().unwrap()).unwrap()));
        assert_eq!(parts[0], parts[1..].iter().sum::<u64>(), "{summary}");
        assert!(page.contains(sends) && !sends.contains("of 0 scheduled"), "{sends}");

        let pipelines = || record.pipelines.iter();
        let lost = record.lost_records + pipelines().map(|it| it.lost).sum::<u64>();
        let duplicated = record.duplicated_records + pipelines().map(|it| it.duplicated).sum::<u64>();
        for (name, records) in [("lost", lost), ("duplicated", duplicated)] {
            let shown =
                self.lines(name).into_iter().map(|line| number(line.split(' ').next().unwrap()).unwrap());
            assert_eq!(shown.sum::<u64>(), records, "{summary}");
            assert_eq!(page.contains(&format!("<b>0</b> {name}<")), records == 0, "{name}");
        }
    }
}

fn number(word: &str) -> Option<u64> {
    word.replace(',', "").parse().ok()
}

/// Returns a page's sentences, without its markup, code and trace.
fn prose(page: &str) -> String {
    let (_, body) = page.split_once("<main>").unwrap();
    let (body, _) = body.split_once("<section id=\"details\">").unwrap();
    let is_code = |tag: &str| ["pre", "code", "title"].iter().any(|name| tag.starts_with(name));
    let parts = body.split('<').filter_map(|part| part.split_once('>'));
    parts.filter(|(tag, _)| !is_code(tag)).map(|(_, words)| format!("{words}\n")).collect()
}

/// Rejects keys of ours, unproved blame, and times that nobody would say.
#[track_caller]
fn assert_plain(words: &str) {
    const KAFKAS_OWN: [&str; 2] = ["read_committed", "read_uncommitted"];
    let is_trace = |line: &str| line.trim_start().split(' ').next().is_some_and(is_raw_time);

    for line in words.lines().filter(|line| !is_trace(line) && !line.contains("trial ")) {
        assert!(!line.to_lowercase().contains("caused by") && !line.contains("[broker-"), "{line}");

        let words =
            Vec::from_iter(line.split(' ').map(|word| word.trim_matches([',', '.', ';', ':', '(', ')'])));
        for word in &words {
            let is_key = word.contains('_') && word.chars().all(|c| c.is_ascii_lowercase() || c == '_');
            assert!(!is_key || word.starts_with("__") || KAFKAS_OWN.contains(word), "{line}");
            assert!(!is_raw_time(word), "{line}");
        }
        for pair in words.windows(2).filter(|pair| pair[1] == "ms") {
            assert!(pair[0].trim_start_matches(['0', '.']).replace('.', "").len() <= 4, "{line}");
        }
    }
}

/// Returns true for a time as trace lines have it: `50.036100s` or `600.000ms`.
fn is_raw_time(word: &str) -> bool {
    let digits = word.strip_suffix("ms").or(word.strip_suffix('s')).unwrap_or_default();
    digits.parse::<f64>().is_ok() && digits.split_once('.').is_some_and(|(_, fraction)| fraction.len() >= 3)
}

#[test]
fn a_red_run_counts_equal_violations_and_prints_one_trace() {
    let report = Report::of("disks-gone", Some(DISKS_GONE));
    let lost = count(report.record.lost_records);
    assert!(lost.contains(','), "{lost}");
    assert!(report.summary.contains(&format!("lost-write {lost} times, first at ")), "{}", report.summary);
    assert!(report.junit.contains(&format!("lost-write {lost} times")), "{}", report.junit);
    assert_eq!(report.summary.matches("the last lines before").count(), 1);
    assert!(!report.summary.contains("consumers read up to"), "{}", report.summary);
}

#[test]
fn a_loss_that_the_user_accepts_is_not_plainly_green() {
    let accepted = format!("{ACKS_ONE}expect.allow = 'lost-records'\n");
    let report = Report::of("acks-one", Some(&accepted));
    let caveat = format!("but with {} records lost", report.record.lost_records);
    assert_eq!(report.verdict(), format!("s: pass (seed 1), {caveat}"));
    assert!(report.page.contains("badge caveat\">⚠ pass, but with damage") && report.junit.contains(&caveat));
    assert!(report.summary.contains(", during F1 (cut the network between "), "{}", report.summary);
    assert_eq!(report.lines("find a fix").len(), 1);
}

#[test]
fn harm_that_a_scenario_demands_is_called_expected() {
    for name in ["kafka-zombie-rejoins", "kafka-late-marker", "kill-before-commit", "kafka-clock-behind"] {
        let report = Report::of(name, None);
        assert!(report.verdict().contains(" as expected"), "{}", report.verdict());
        assert!(!report.page.contains("class=\"badge pass\""), "{name}");
    }
}

#[test]
fn a_run_without_harm_is_plainly_green() {
    let report =
        Report::of("calm", Some(r#"workload = [{ kind = "produce", topic = "orders", rate = "5/s" }]"#));
    assert_eq!(report.verdict(), "s: pass (seed 1)");
    assert!(report.page.contains("class=\"badge pass\"") && report.lines("find a fix").is_empty());
}

#[test]
fn the_return_of_a_static_member_is_not_called_a_rebalance() {
    let Report { page, .. } = Report::of("static-member-bounce", None);
    assert!(page.contains("3 later joins or rebalances") && !page.contains("3 rebalances"));
}
