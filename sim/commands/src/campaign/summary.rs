//! Prints the results of a campaign.

use std::path::Path;

use trial_campaign::campaign::{Campaign, CampaignSummary, FailureGroup, PAGE, Total};
use trial_reports::Part;
use trial_reports::answer::NOT_TESTED;
use trial_reports::layout::{Length, Summary};
use trial_text::format::counted;

use super::files;
use crate::out::{self, say};
use crate::results::shrunk;

/// Prints the totals and the failures.
pub fn print(campaign: &Campaign) {
    let summary = campaign.summary();
    say!("{}: {} {}", summary.scenario, summary.verdict.word(), summary.extent());
    let (first, last) = summary.defects_in_order();
    for defect in first {
        print_statement(&defect.what);
        files::print("change", &Vec::from_iter(defect.changes.iter().map(ToString::to_string)));
        say!("");
    }
    if summary.groups.is_empty() {
        summary.happened().iter().for_each(|sentence| print_statement(sentence));
    }
    for (index, group) in summary.groups.iter().enumerate() {
        match out::length() {
            Length::Brief => print_failure(summary, group, index),
            Length::Full => print_failure_in_full(group, &campaign.folder_of(group)),
        }
    }

    if !summary.groups.is_empty() || summary.defects().is_empty() {
        say!("");
    }
    files::print("also", &Vec::from_iter(last.iter().map(|it| it.in_one_line())));
    summary.missing().iter().for_each(|gap| shrunk::print_paragraph(NOT_TESTED, gap));
    print_totals(summary);
    let page = campaign.folder().join(PAGE);
    if out::length() == Length::Full || !page.exists() {
        say!("  results       {}", campaign.folder().display());
    }
    if page.exists() {
        say!("  report        {}", page.display());
    }
    if !summary.groups.is_empty() {
        out::mention_details("every failure step by step, and the runs that passed");
    }
    summary.results.values().flatten().for_each(|totals| say!("\n{totals}"));
    print_alerts(summary);
}

fn print_alerts(summary: &CampaignSummary) {
    if let Some(alerts) = &summary.alerts {
        say!(
            "\nalerts: clients suffered in {}, and in {} of them no alert fired",
            counted(alerts.harmed, "run"),
            alerts.missed
        );
        for rule in &alerts.rules {
            say!("  {rule}");
        }
        if let Some(repeat) = &alerts.first_missed {
            say!("  first missed: {repeat}");
        }
    }
}

fn print_totals(summary: &CampaignSummary) {
    // Beside a failure, the runs that passed would push its cause off the screen.
    let has_all = summary.groups.is_empty() || out::length() == Length::Full;
    for Total { label, text, repeat, is_of_passes } in summary.totals() {
        if is_of_passes && !has_all {
            continue;
        }
        if out::length() == Length::Full || text.contains('\n') {
            shrunk::print_lines(label, &Vec::from_iter(text.lines().map(str::to_owned)));
        } else {
            shrunk::print_paragraph(label, &text);
        }
        if has_all && let Some(repeat) = repeat {
            say!("                {repeat}");
        }
    }
}

/// Prints what happened, its cause, its best fix and a command. Only the first failure gets the fix's command too.
fn print_failure(summary: &CampaignSummary, group: &FailureGroup, index: usize) {
    let answer = group.answer(summary.runs);
    let (finding, repeat) = group.finding();
    let mut out = Summary::default();
    if index == 0 {
        answer.tell(&mut out, &[Part::Happened, Part::Break, Part::Causes, Part::Fixes]);
        out.commands("try it", finding.and_then(|finding| finding.fix()?.1));
    } else {
        out.blank();
        answer.tell(&mut out, &[Part::Happened, Part::Causes, Part::Fixes]);
    }
    shrunk::print_all(&out);

    print_in_files(group);
    print_build(group);
    say!("  repeat        {repeat}");
    if let Some(saved) = group.shrunk.as_ref().filter(|saved| saved.real) {
        say!("                {} on real brokers; its folder has a bug report", saved.after);
    }
}

fn print_failure_in_full(group: &FailureGroup, folder: &Path) {
    say!("\n{}", group.title());
    let (finding, repeat) = group.finding();
    if finding.is_none_or(|finding| finding.why.is_empty()) {
        say!("  found         {}", group.evidence);
    }
    print_in_files(group);
    print_build(group);

    if let Some(saved) = &group.shrunk {
        return shrunk::print(saved, folder);
    }
    if let Some(finding) = finding {
        shrunk::print_finding(finding);
    }
    say!("  repeat        {repeat}");
}

fn print_in_files(group: &FailureGroup) {
    group.in_files().iter().for_each(|(label, lines)| files::print(label, lines));
}

fn print_build(group: &FailureGroup) {
    if let Some(build) = &group.found_by {
        say!("  found by      trial {build}; in this build the seed may give another run");
    }
}

fn print_statement(text: &str) {
    let mut out = Summary::default();
    out.statement(text);
    say!("{out}");
}
