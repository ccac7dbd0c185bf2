//! The answer that each command makes of its record, and its three forms.
//!
//! `text` renders it for the terminal, `page` for a browser, and `markdown` for a ticket or a CI job's summary. They
//! all take their labelled lines from [`Answer::tell`], so they cannot disagree.

mod markdown;
mod page;
mod text;

pub use page::Page;
pub use text::{ALSO, FIX, NOT_TESTED, Part, WARNING, WHY};

use crate::layout::Summary;
use crate::{Reservation, Tolerance, Verdict};

/// What happened, why, and what to change, in whole sentences.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Answer {
    /// The kind of question that it answers.
    pub kind: AnswerKind,
    /// The name of the scenario, application or cluster, or empty.
    pub subject: String,
    /// The verdict, unless a headline has it.
    pub verdict: Option<Badge>,
    /// What was asked, and what a reader must know first.
    pub context: Summary,
    /// What happened, the gravest first.
    pub happened: Vec<String>,
    /// The reasons why the result is inconclusive, each with its way out.
    pub gaps: Vec<String>,
    /// The causes of what happened.
    pub causes: Vec<String>,
    /// The changes to make or to try.
    pub fixes: Vec<String>,
    /// Further problems, with their causes.
    pub other_problems: Vec<String>,
    /// What was not tried or not checked, although it does not decide the verdict.
    pub warnings: Vec<String>,
    /// The other caveats and advice.
    pub notes: Summary,
    /// The figures that the sentences do not give.
    pub figures: Summary,
    /// Figures in columns. A page leaves them out, because its sections have the whole tables.
    pub table: String,
    /// The commands that take the reader further.
    pub next: Summary,
}

/// The kind of question that an [`Answer`] answers.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum AnswerKind {
    /// Did a run, a test or a campaign pass? The subject and the verdict are the heading.
    #[default]
    Check,
    /// How fast or how large is a cluster? What happened is the heading.
    Measurement,
}

/// A verdict in words.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Badge {
    /// A pass without a caveat.
    Pass(String),
    /// A pass with a caveat, or a result that is not final.
    Caveat(String),
    /// Too little was tested for a verdict.
    Inconclusive(String),
    /// A failure.
    Fail(String),
}

impl Badge {
    /// Words the verdict of a check. `qualification` continues "pass, ".
    pub fn of(verdict: Verdict, qualification: Option<String>) -> Badge {
        match (verdict, qualification) {
            (Verdict::Pass, None) => Badge::Pass("pass".to_owned()),
            (Verdict::Pass, Some(words)) => Badge::Caveat(format!("pass, {words}")),
            (Verdict::Inconclusive, _) => Badge::Inconclusive("inconclusive".to_owned()),
            (Verdict::Fail, _) => Badge::Fail("fail".to_owned()),
        }
    }

    /// Returns the CSS class, and the words after their sign.
    fn look(&self) -> (&'static str, String) {
        match self {
            Badge::Pass(words) => ("pass", format!("✓ {words}")),
            Badge::Caveat(words) => ("caveat", format!("⚠ {words}")),
            Badge::Inconclusive(words) => ("caveat", format!("? {words}")),
            Badge::Fail(words) => ("fail", format!("✗ {words}")),
        }
    }
}

impl Answer {
    /// Begins the answer of a measurement.
    pub fn measured(subject: String, headlines: Vec<String>) -> Answer {
        Answer { kind: AnswerKind::Measurement, subject, happened: headlines, ..Answer::default() }
    }

    /// Takes the reservations that make `verdict` inconclusive as gaps, and the others as warnings.
    pub fn add_reservations(&mut self, verdict: Option<Verdict>, all: &[Reservation], tolerance: &Tolerance) {
        let is_gap = |reservation: &&Reservation| {
            verdict == Some(Verdict::Inconclusive) && tolerance.refuses(reservation)
        };
        self.gaps.extend(Reservation::explain_all(all.iter().filter(is_gap)));
        self.warnings
            .extend(all.iter().filter(|reservation| !is_gap(reservation)).map(Reservation::sentence));
    }
}
