//! Prints the results of a campaign.

use std::path::Path;

use trial_campaign::campaign::{Campaign, CampaignSummary, FailureGroup, PAGE, Total};
use trial_reports::layout::Length;
use trial_text::format::counted;

use crate::out::{self, say};
use crate::results::shrunk;

/// Prints the totals and the failures. `is_stopped` is true if the search was cut short before any failure.
pub fn print(campaign: &Campaign, is_stopped: bool) {
    let summary = campaign.summary();
    let verdict = if summary.passed() {
        "pass"
    } else if is_stopped {
        "STOPPED"
    } else {
        "FAIL"
    };

    say!("{}: {verdict} {}", summary.scenario, summary.extent());

    // Beside a failure, the commands of runs that passed would push its cause off the screen.
    let has_commands = summary.groups.is_empty() || out::length() == Length::Full;
    for Total { label, text, repeat } in summary.totals() {
        let repeat = if has_commands { repeat } else { None };
        shrunk::print_lines(label, &Vec::from_iter(text.lines().chain(repeat).map(str::to_owned)));
    }
    say!("  results       {}", campaign.folder().display());
    let page = campaign.folder().join(PAGE);
    if page.exists() {
        say!("  report        {}", page.display());
    }

    for (index, group) in summary.groups.iter().enumerate() {
        print_group(group, &campaign.folder_of(group), index == 0 || out::length() == Length::Full);
    }
    if !summary.groups.is_empty() {
        out::mention_details("the steps, proofs and fixes of every failure, as in the report");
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

/// Prints a failure. Unless it `is_whole`, it gets only its cause and its command.
fn print_group(group: &FailureGroup, folder: &Path, is_whole: bool) {
    say!("\n{}", group.title());
    if group.example.is_none() && group.shrunk.as_ref().is_none_or(|saved| saved.finding.why.is_empty()) {
        say!("  found         {}", group.evidence);
    }
    if let Some(build) = &group.found_by {
        say!("  found by      trial {build}; in this build the seed may give another run");
    }
    match (&group.shrunk, &group.example) {
        (Some(saved), _) if is_whole => shrunk::print(saved, folder),
        (Some(saved), _) => {
            shrunk::print_causes(&saved.finding);
            say!("  repeat        {}", saved.repeat);
        }
        (None, Some(example)) => {
            shrunk::print_causes(&example.finding);
            if is_whole {
                shrunk::print_cures(&example.finding);
            }
            say!("  repeat        {}", example.repeat);
        }
        (None, None) => say!("  repeat        {}", group.repeat),
    }
}
