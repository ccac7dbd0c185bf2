//! Turns an answer into labelled lines. The pytest and JUnit plugins read these labels.

use super::{Answer, AnswerKind};
use crate::layout::{Summary, one_line};

/// The label of a cause.
pub const WHY: &str = "WHY";
/// The label of a fix.
pub const FIX: &str = "FIX";
/// The label of a further problem.
pub const ALSO: &str = "ALSO";
/// The label of a warning.
pub const WARNING: &str = "WARNING";
/// The label of a check's gap.
pub const NOT_TESTED: &str = "NOT TESTED";
/// The label of a measurement's gap.
const MISSING: &str = "MISSING";

/// A field of an [`Answer`]. Each command lists them in the order that suits its terminal output.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[allow(missing_docs, reason = "the fields have the descriptions")]
pub enum Part {
    Context,
    Happened,
    Gaps,
    Causes,
    Fixes,
    OtherProblems,
    Warnings,
    Notes,
    Figures,
    Table,
    Next,
    /// An empty line between two parts.
    Break,
}

impl Answer {
    /// Adds the lines of `parts` to `out`.
    pub fn tell(&self, out: &mut Summary, parts: &[Part]) {
        let is_check = self.kind == AnswerKind::Check;
        for part in parts {
            match part {
                Part::Context => out.append(&self.context),
                Part::Happened if is_check => {
                    self.happened.iter().flat_map(|text| text.lines()).for_each(|line| out.statement(line));
                }
                Part::Happened => self.happened.iter().for_each(|text| out.unlabelled(one_line(text))),
                Part::Gaps => self.label(out, if is_check { NOT_TESTED } else { MISSING }, &self.gaps),
                Part::Causes => self.label(out, WHY, &self.causes),
                Part::Fixes => self.label(out, FIX, &self.fixes),
                Part::OtherProblems => self.label(out, ALSO, &self.other_problems),
                Part::Warnings => self.label(out, WARNING, &self.warnings),
                Part::Notes => out.append(&self.notes),
                Part::Figures => out.append(&self.figures),
                Part::Table => self.table.lines().for_each(|line| out.unlabelled(line)),
                Part::Next => out.append(&self.next),
                Part::Break => out.gap(),
            }
        }
    }

    /// Returns the lines of `parts`.
    pub fn lines(&self, parts: &[Part]) -> Summary {
        let mut out = Summary::default();
        self.tell(&mut out, parts);
        out
    }

    /// A check labels each of its findings, so that a filter on the label gets them all.
    fn label(&self, out: &mut Summary, label: &str, texts: &[String]) {
        if self.kind == AnswerKind::Measurement {
            return out.paragraphs(label, texts);
        }
        for text in texts {
            for (index, line) in text.lines().enumerate() {
                out.paragraph(if index == 0 { label } else { "" }, line);
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_check_labels_each_finding_and_a_measurement_only_the_first() {
        let text = |kind| {
            let [gaps, warnings] = [["a", "b"], ["c", "d"]].map(|texts| texts.map(String::from).to_vec());
            let answer = Answer { kind, gaps, warnings, ..Answer::default() };
            let parts = [Part::Break, Part::Gaps, Part::Break, Part::Causes, Part::Break, Part::Warnings];
            answer.lines(&parts).to_text()
        };
        assert_eq!(
            text(AnswerKind::Check),
            "  NOT TESTED    a\n  NOT TESTED    b\n\n  WARNING       c\n  WARNING       d\n"
        );
        assert_eq!(
            text(AnswerKind::Measurement),
            "  MISSING       a\n                b\n\n  WARNING       c\n                d\n"
        );
    }
}
