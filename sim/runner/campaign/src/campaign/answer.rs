//! The answers of a campaign and of each of its failures.

use std::path::Path;

use trial_reports::layout::Summary;
use trial_reports::{Answer, Badge, Part, Verdict};
use trial_text::format::counted;

use super::words::Total;
use super::{CampaignSummary, FailureGroup};
use crate::Finding;
use crate::command::portable;

impl Finding {
    /// Answers with its causes and its best fix.
    pub fn answer(&self) -> Answer {
        let causes = Vec::from_iter(self.cause().map(str::to_owned));
        Answer { causes, fixes: Vec::from_iter(self.fix.clone()), ..Answer::default() }
    }
}

impl FailureGroup {
    /// Answers with what happened in how many of all `runs`, its causes and its best fix.
    pub fn answer(&self, runs: u64) -> Answer {
        let explained = self.finding().0.map(Finding::answer).unwrap_or_default();
        Answer { happened: vec![self.happened(runs)], ..explained }
    }

    /// Adds its lines in the imported files, and its commands.
    pub(super) fn full_answer(&self, runs: u64, folder: &Path) -> Answer {
        let mut answer = self.answer(runs);
        for (label, lines) in self.in_files() {
            answer.notes.paragraphs(label, lines);
        }

        let (finding, repeat) = self.finding();
        answer.next.commands("repeat", [portable(repeat, folder)]);
        let fix = finding.and_then(|finding| finding.fix()?.1);
        answer.next.commands("try the fix", fix.map(|command| portable(command, folder)));
        answer
    }
}

impl CampaignSummary {
    /// Answers with what held, or else with the first failure, without its commands.
    pub(super) fn answer(&self, folder: &Path) -> Answer {
        let mut answer = match self.groups.first() {
            Some(group) => Answer { next: Summary::default(), ..group.full_answer(self.runs, folder) },
            None => Answer { happened: self.happened(), ..Answer::default() },
        };
        if self.groups.len() > 1 {
            answer.happened[0] +=
                &format!(" Below: {}.", counted(self.groups.len() as u64 - 1, "other failure"));
        }
        for defect in self.defects() {
            answer.context.statement(&defect.what);
            answer.context.paragraphs("change", defect.changes.iter().map(ToString::to_string));
        }

        let words = format!("{} {}", self.verdict.word(), self.extent());
        let badge = match self.verdict {
            Verdict::Pass if self.reservations.is_empty() && self.evidence.kafka_bugs.is_empty() => {
                Badge::Pass
            }
            Verdict::Pass => Badge::Caveat,
            Verdict::Inconclusive => Badge::Inconclusive,
            Verdict::Fail => Badge::Fail,
        };
        Answer { subject: self.scenario.clone(), verdict: Some(badge(words)), gaps: self.missing(), ..answer }
    }

    /// Renders the answer, every failure and the totals. `folder` is the campaign's.
    pub(super) fn to_markdown(&self, folder: &Path) -> String {
        let mut answer = self.answer(folder);
        let out = &mut answer.next;
        for (index, group) in self.groups.iter().enumerate() {
            let parts = [Part::Happened, Part::Causes, Part::Fixes, Part::Notes, Part::Next];
            group.full_answer(self.runs, folder).tell(out, if index == 0 { &[Part::Next] } else { &parts });
        }
        for Total { label, text, repeat, .. } in self.totals() {
            out.paragraph(label, &portable(&text, folder));
            out.commands("", repeat.map(|command| portable(command, folder)));
        }
        out.unlabelled(WHERE_TO_RUN);
        answer.to_markdown()
    }
}

/// The remark that goes with [`portable`] commands.
pub(super) const WHERE_TO_RUN: &str = "Commands start from the campaign's folder, which has this file.";
