//! Prints the results of a campaign.

use std::path::Path;

use trial_campaign::campaign::{
    AllowedHarm, Area, BuildRuns, Campaign, CampaignSummary, FailureGroup, WorstCase,
};
use trial_text::format::counted;

use crate::out::{self, say};

/// Prints the totals, the failures and the coverage. `is_stopped` is true if the search was cut short before any failure.
pub fn print(campaign: &Campaign, is_stopped: bool) {
    let summary = campaign.summary();
    let verdict = if summary.passed() {
        "pass"
    } else if is_stopped {
        "STOPPED"
    } else {
        "FAIL"
    };

    let reserved = match summary.passed_with_reservations {
        0 => String::new(),
        runs => format!(", with reservations in {}", counted(runs, "run")),
    };
    say!(
        "{}: {verdict} ({}, {} failed){reserved}",
        summary.scenario,
        counted(summary.runs, "run"),
        summary.failed
    );
    for reservation in &summary.reservations {
        say!("  RESERVATION   {}", reservation.what);
    }
    print_worst_cases(&summary.worst_cases);
    print_totals(summary);
    say!("  results       {}", campaign.folder().display());

    for group in &summary.groups {
        print_group(group, &campaign.folder_of(group));
    }
    summary.results.values().flatten().for_each(|totals| say!("\n{totals}"));
    print_alerts(summary);
    print_coverage(summary);
}

fn print_worst_cases(cases: &[WorstCase]) {
    for WorstCase { cost, unmeasured_runs, repeat } in cases {
        let runs = if *unmeasured_runs > 0 {
            format!(", in {}", counted(*unmeasured_runs, "run"))
        } else {
            String::new()
        };
        say!("  worst         {}: {}{runs}", cost.name, cost.found);
        if cost.size != Some(0) {
            say!("                {repeat}");
        }
    }
}

fn print_totals(summary: &CampaignSummary) {
    for gap in &summary.gaps {
        say!("  INCOMPLETE    {gap}");
    }
    if !BuildRuns::are_current(&summary.versions) {
        for BuildRuns { version, commit, runs, failed, first_seed, last_seed, .. } in &summary.versions {
            let runs = counted(*runs, "run");
            say!(
                "  version       {version} ({commit}): {runs}, {failed} failed, among seeds {first_seed}-{last_seed}"
            );
        }
    }

    for (cause, runs) in &summary.tolerated {
        say!("  met           {cause} in {}, harmless or allowed", counted(*runs, "run"));
    }
    if summary.passed_with_loss > 0 {
        let runs = counted(summary.passed_with_loss, "run");
        say!("  allowed       {runs} lost acknowledged records; set [expect] lost_max = 0 to fail on that");
    }
    if summary.passed_with_short_wait > 0 {
        let runs = counted(summary.passed_with_short_wait, "run");
        say!("  cut short     {runs} waited only 30 s for recovery after an allowed loss");
    }
    if let Some(AllowedHarm { runs, example, repeat }) = &summary.allowed {
        say!("  allowed       in {}, such as: {example}", counted(*runs, "run"));
        say!("                {repeat}");
    }
    say!(
        "  plans         {} reached something new; {} varied them",
        summary.plans_kept,
        counted(summary.varied, "run")
    );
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

fn print_coverage(summary: &CampaignSummary) {
    say!("\nstates and transitions reached");
    for Area { name, reached, never_reached } in &summary.coverage {
        let is_partial = !reached.is_empty() && !never_reached.is_empty();
        let never = if is_partial { format!("; never: {}", never_reached.join(", ")) } else { String::new() };
        say!("  {name:<16}{} of {}{never}", reached.len(), reached.len() + never_reached.len());
    }
}

fn print_group(group: &FailureGroup, folder: &Path) {
    let failure = group.shrunk.as_ref().map_or(&group.failure, |saved| &saved.failure);
    let settings = trial_explain::list(group.settings.iter().cloned());
    let with = if settings.is_empty() { "" } else { ", with " };
    say!("\n{failure}{with}{settings}: {}, first seed {}", counted(group.runs, "run"), group.seeds[0]);
    if group.example.is_none() && group.shrunk.as_ref().is_none_or(|saved| saved.finding.why.is_empty()) {
        say!("  found         {}", group.evidence);
    }
    if let Some(build) = &group.found_by {
        say!("  found by      trial {build}; in this build the seed may give another run");
    }
    match (&group.shrunk, &group.example) {
        (Some(saved), _) => out::shrunk::print(saved, folder),
        (None, Some(example)) => {
            out::shrunk::print_causes(&example.finding);
            say!("  repeat        {}", example.repeat);
            out::shrunk::print_cures(&example.finding);
        }
        (None, None) => say!("  repeat        {}", group.repeat),
    }
}
