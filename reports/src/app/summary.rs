//! The lines that `trial test` prints at its end, and their Markdown.
//!
//! Sentences are wrapped. Commands stay on one line each, because people paste them.

use trial_text::format::count;

use super::TestRecord;
use super::answer::recovery;
use crate::Part::{Break, Causes, Fixes, Happened, Next, Notes, OtherProblems, Warnings};
use crate::Verdict;
use crate::layout::{Length, Summary};

/// The most failed test cases that `--details` lists after the leading one.
const OTHERS_MAX: usize = 20;
/// The most limits of a pass that the brief form names.
const LIMITS_MAX: usize = 3;

impl TestRecord {
    /// Returns the summary, without a newline at its end.
    pub fn summary(&self, length: Length) -> String {
        let mut out = Summary::default();
        out.unlabelled(self.first_line());
        let answer = self.answer();
        answer.tell(&mut out, &[Happened, Break, Causes, Fixes, OtherProblems, Warnings, Notes, Break]);

        match length {
            Length::Brief => self.add_first_limits(&mut out),
            Length::Full => self.add_details(&mut out),
        }
        if length == Length::Full || self.brokers.is_some() {
            let last = self.leading_case().or(self.tries.last());
            out.each("trace hash", last.and_then(|case| case.trace_hash.as_ref()));
        }

        answer.tell(&mut out, &[Next]);
        out.each("report", self.report.as_ref().map(|page| page.display()));
        match (length, self.leading_case()) {
            (Length::Brief, Some(_)) => out.line("more", "--details lists every failed test case"),
            (Length::Full, Some(case)) => {
                case.looks().iter().for_each(|(label, command)| out.line(label, command));
            }
            (_, None) => {}
        }
        out.to_string().trim_end().to_owned()
    }

    /// Renders the answer, and all that a pass has not checked.
    pub(super) fn to_markdown(&self) -> String {
        let mut answer = self.answer();
        if self.verdict == Verdict::Pass {
            answer.notes.paragraphs("not checked", self.limits());
        }
        // The terminal leaves them out beside a failure, and the page has a section for them.
        if self.verdict == Verdict::Fail {
            answer.warnings.extend(self.warnings());
        }
        answer.to_markdown()
    }

    fn first_line(&self) -> String {
        let mut line = format!("{}: {} ({}), {}", self.app, self.verdict.word(), self.promise, self.extent());
        if let Some(brokers) = &self.brokers {
            line += &format!(", on {brokers}");
        }
        if let Some(qualification) = self.qualification() {
            line += &format!(", {qualification}");
        }
        line
    }

    fn add_first_limits(&self, out: &mut Summary) {
        if self.verdict != Verdict::Pass {
            return;
        }
        let all = self.limits();
        for (index, limit) in all.iter().take(LIMITS_MAX).enumerate() {
            out.paragraph(if index == 0 { "not checked" } else { "" }, limit);
        }
        if all.len() > LIMITS_MAX {
            out.more(format!("--details lists {} more", count((all.len() - LIMITS_MAX) as u64)));
        }
    }

    fn add_details(&self, out: &mut Summary) {
        if self.verdict == Verdict::Pass {
            self.checked.iter().for_each(|sentence| out.paragraph("checked", sentence));
            self.limits().iter().for_each(|limit| out.paragraph("not checked", limit));
        }
        let Some(leading) = self.leading_case() else { return };

        out.line("test case", self.title(leading));
        out.each("mistake", &leading.mistake);
        let mut others = self.worst_first().split_off(1);
        others.retain(|case| case.outcome.is_failure());
        for case in others.iter().take(OTHERS_MAX) {
            out.paragraph("also failed", &format!("{}: {}", self.title(case), case.in_words()));
        }
        if others.len() > OTHERS_MAX {
            out.line("also failed", format!("{} more", count((others.len() - OTHERS_MAX) as u64)));
        }
        if let Some(recovery) = recovery(self) {
            out.paragraph("recovery", &recovery);
        }
    }
}
