//! Sums up a run on one screen: what happened, why, what to change, and what to type next.
//!
//! Sentences are wrapped. Figures and commands stay on one line each, because people filter and paste them.
//!
//! A figure that the sentences already give has no line, and latencies stand only under a pass without violations.

use std::path::Path;

use trial_text::format::counted;

use super::answer::qualification;
use super::summary;
use crate::answer::FIX;
use crate::layout::Summary;
use crate::{Answer, Explanation, Part, RunRecord};

/// Sums up a run briefly. `html` is the path of its page, if one was written.
pub fn run_brief(record: &RunRecord, html: Option<&Path>) -> Summary {
    let answer = Answer::of(record);
    let mut out = Summary::default();
    summary::verdict(&mut out, record, qualification(record));
    answer.tell(&mut out, &[Part::Happened]);
    summary::leading_services(&mut out, record);

    answer.tell(&mut out, &[Part::Break, Part::Gaps]);
    cause_and_fix(&mut out, record, &answer);
    answer.tell(&mut out, &[Part::Warnings]);
    super::errors::lead(&mut out, record);

    answer.tell(&mut out, &[Part::Break, Part::Figures, Part::Break]);
    summary::hint(&mut out, record, html);
    out.each("report", html.map(Path::display));
    if record.real.is_some() || record.in_real_time() {
        summary::effort(&mut out, record);
    } else {
        out.line("trace hash", &record.trace_hash);
        out.more("(a fingerprint of the run; the same seed gives it again)");
    }
    out
}

/// Sums up briefly what went wrong, why, and what prevents it.
pub fn failure_brief(record: &RunRecord) -> Summary {
    let answer = Answer::of(record);
    let mut out = answer.lines(&[Part::Happened]);
    cause_and_fix(&mut out, record, &answer);
    out
}

/// Adds the best fix with its command, and counts the others.
pub fn best_fix(out: &mut Summary, why: &Explanation) {
    if let Some(fix) = why.best_fix_in_words() {
        out.paragraph(FIX, &fix);
    }
    let others = why.fixes.iter().flatten().skip(1).count() as u64;
    if others > 0 {
        out.more(format!("--details lists {} that worked.", counted(others, "other change")));
    }
    out.each("try it", why.best_fix().and_then(|fix| fix.command.as_ref()));

    if let Some(effort) = why.effort.as_ref().filter(|effort| effort.cut_short.is_some()) {
        out.paragraph("note", &effort.in_words());
    }
}

fn cause_and_fix(out: &mut Summary, record: &RunRecord, answer: &Answer) {
    answer.tell(out, &[Part::Causes, Part::OtherProblems]);
    summary::slow_groups(out, record);

    match &record.why {
        Some(why) if why.effort.is_some() => best_fix(out, why),
        // It may end with flags to paste.
        _ if record.lacks_only_expected_harm() => out.each(FIX, &answer.fixes),
        _ => answer.tell(out, &[Part::Fixes]),
    }
    answer.tell(out, &[Part::Notes]);
}

/// Lists the figures that neither `cause` nor the other sentences have.
pub(super) fn figures(record: &RunRecord, cause: Option<&str>, tells_outage: bool) -> Summary {
    let mut lines = Summary::default();
    let out = &mut lines;
    if record.has_held() && !record.about.trim().is_empty() {
        out.paragraph("scenario", &record.about);
    }
    if let Some(limit) = record.promise.as_ref().and_then(|promise| promise.not_checked()) {
        out.paragraph("not checked", &limit);
    }
    super::observed::summarize(out, record);

    if record.clusters.is_empty() {
        of_cluster(out, record, cause, tells_outage);
        // Beside a failed check, speed is not the subject.
        if record.has_held() && record.violations.is_empty() {
            summary::latencies(out, record);
        }
    }
    for cluster in &record.clusters {
        out.unlabelled(format!("  cluster {}: {}", cluster.name, cluster.in_words()));
        of_cluster(out, &cluster.record, cause, tells_outage);
    }

    summary::idle_faults(out, record);
    if let Some(rules) = &record.alerts {
        summary::alerts(out, rules);
    }
    if let Some(cluster) = &record.guest {
        summary::guest(out, record, cluster);
    }
    lines
}

fn of_cluster(out: &mut Summary, record: &RunRecord, cause: Option<&str>, tells_outage: bool) {
    let is_all_acknowledged = record.acked_records == record.sent_records.max(record.scheduled_records);
    let has_total = record.lost_records > 0 || super::happened::all_is_kept(record).is_some();
    if !(is_all_acknowledged && has_total) {
        summary::sends(out, record);
    }
    summary::clients(out, record, |pipeline| pipeline.lost + pipeline.duplicated == 0 || pipeline.early > 0);

    // A pipeline's duplicates are those reads.
    let duplicated: u64 = record.pipelines.iter().map(|pipeline| pipeline.duplicated).sum();
    if record.read_again_records > duplicated {
        out.line(
            "read again",
            format!("{} delivered to the same group again", counted(record.read_again_records, "record")),
        );
    }

    // These notes count the lost or duplicated records again, with a setting that WHY has.
    let damaged = [record.lost_records, record.duplicated_records];
    let notes = record.notes.iter().filter(|note| !note.unread && !damaged.contains(&note.count));
    let notes = notes.map(|note| &note.what).filter(|note| cause.is_none_or(|cause| !cause.contains(*note)));
    for note in record.remarks.iter().chain(&record.kinder_defaults).chain(notes) {
        out.paragraph("note", note);
    }

    summary::admin_failures(out, record);
    groups_left_behind(out, record);
    summary::peak_lags(out, record);
    if !tells_outage {
        summary::unavailability(out, record);
    }
}

fn groups_left_behind(out: &mut Summary, record: &RunRecord) {
    let behind = record.groups.iter().filter(|group| {
        let never_joined = group.group.is_some() && group.join_ns.is_none();
        never_joined || group.lag.last().is_some_and(|(_, lag)| *lag > 0)
    });
    let lines = behind.filter_map(|group| Some(format!("{}: {}", group.name, group.in_words().first()?)));
    summary::first_few(out, "consumers", lines.collect());
}
