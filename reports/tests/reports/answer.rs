//! Tests what a run's text and page open with.

use trial_reports::{Answer, Chain, Explanation, RunRecord, Trouble, Verdict, run_brief, to_html};

use crate::run_records as records;

fn chain(harm: &str, cause: &str, faults: &[usize]) -> Chain {
    Chain {
        headline: format!("{harm} because of something."),
        harm: harm.to_owned(),
        cause: cause.to_owned(),
        faults: faults.to_vec(),
        ..Chain::default()
    }
}

fn explained(chains: Vec<Chain>) -> RunRecord {
    let why = Explanation { chains, ..Explanation::default() };
    RunRecord { verdict: Verdict::Fail, lost_records: 77, why: Some(why), ..records::small() }
}

#[test]
fn a_loss_stands_once_and_before_its_cause() {
    let record = explained(vec![chain("orders-0 lost 77 records", "The leader was <cut off>.", &[1])]);

    let text = run_brief(&record, None).to_string();
    assert_eq!(text.matches("77 ").count(), 1, "{text}");
    assert!(text.find("were lost").unwrap() < text.find("WHY").unwrap(), "{text}");

    let page = to_html(&record);
    let places = ["were lost", "&lt;cut off&gt;", "class=\"lead\""].map(|words| page.find(words).unwrap());
    assert!(places.is_sorted(), "{places:?}");
}

#[test]
fn two_problems_share_a_reason_only_if_one_is_known() {
    let also = |faults: &[usize]| {
        let chains = vec![chain("A was lost", "First.", faults), chain("B was late", "Second.", faults)];
        Answer::of(&explained(chains)).other_problems
    };
    assert_eq!(also(&[1]), ["B was late, for the same reason."]);
    assert_eq!(also(&[]), ["B was late. Second."]);
}

#[test]
fn damage_that_two_checks_found_is_told_once() {
    let found = |harm, trouble| Chain { trouble: Some(trouble), ..chain(harm, "The cause.", &[1]) };
    let violation = Trouble::Violation { property: "leader-completeness".to_owned() };
    let chains = vec![found("A was lost", Trouble::Lost), found("A leader lacked records", violation)];
    assert!(Answer::of(&explained(chains)).other_problems.is_empty());
}

#[test]
fn a_chain_of_an_earlier_release_gives_its_headline() {
    let answer = Answer::of(&explained(vec![chain("A was lost", "", &[1])]));
    assert_eq!(answer.causes, ["A was lost because of something."]);
}

#[test]
fn records_are_called_safe_only_after_an_audit() {
    let is_called_safe = |checker: &str| {
        let record = RunRecord { acked_records: 9, checkers: vec![checker.to_owned()], ..records::empty() };
        Answer::of(&record).happened.concat().contains("None of the 9 acknowledged records was lost")
    };
    assert!(is_called_safe("lost-write"));
    assert!(!is_called_safe("log-matching"));
}

#[test]
fn the_checkers_do_not_seem_to_deny_a_loss() {
    let denies = |lost_records| {
        let record = RunRecord { lost_records, checkers: vec!["lost-write".to_owned()], ..records::empty() };
        to_html(&record).contains("found no violations")
    };
    assert!(denies(0) && !denies(77));
}

#[test]
fn markdown_has_the_whole_answer() {
    let files = trial_reports::run_files(&records::unclean());
    let (_, markdown) = files.iter().find(|(name, _)| name == "trial-summary.md").unwrap();
    expect_test::expect_file!["../golden/trial-summary.md"].assert_eq(markdown);
}
