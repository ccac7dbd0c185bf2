//! Puts a diagnosis into words.

use trial_reports::layout::{Length, Summary, wrap};
use trial_reports::words::shell_word;
use trial_text::format::{counted, listed};

use crate::diagnosis::{Cause, Diagnosis, LoggedError};

/// The columns that a sentence may fill, with its indentation.
const SCREEN_WIDTH: usize = 100;
/// The names in one list on the first screen.
const LISTED_MAX: usize = 6;

const SCENARIO_KEYS: [&str; 4] = ["workload.", "admin.", "acl.", "cluster."];

const COLLECT: &str = "Pass the client's log from five minutes before the first error, the brokers' logs of that time, the configs of both, \
    and the output of `kafka-topics --describe`. With the brokers' logs, `trial import` can also replay the incident.";

impl Diagnosis {
    /// Returns the answer for a terminal.
    pub fn summary(&self, length: Length) -> Summary {
        let mut out = Summary::default();
        out.unlabelled(self.headline());
        if !self.causes.is_empty() {
            out.statement(self.standing());
        }
        for (index, cause) in self.causes.iter().enumerate() {
            tell(&mut out, index + 1, cause);
        }

        out.gap();
        self.tell_basis(&mut out, length);
        out
    }

    fn headline(&self) -> String {
        let Some(first) = self.errors.first() else {
            return "Trial knows no error in this input.".to_owned();
        };
        let basis = if self.settings.is_empty() { "Kafka's defaults" } else { "your configs" };
        match self.causes.len() {
            0 => format!("{}: no cause that Trial knows fits {basis}.", placed(first)),
            1 => format!("{}: 1 cause fits {basis}.", placed(first)),
            count => format!("{}: {count} causes fit {basis}.", placed(first)),
        }
    }

    /// Says what the runs have shown, and what they have not.
    fn standing(&self) -> &'static str {
        let reproduced = self.causes.iter().filter(|it| it.replay.is_some()).count();
        match (reproduced, self.causes.len()) {
            (0, 1) => "Trial has not reproduced it, so it is only a guess. Do its check first.",
            (0, _) => {
                "Trial has not reproduced any of them, so they are only guesses. Do their checks first."
            }
            (1, 1) => {
                "It gave this error in a simulated cluster. That does not prove it for yours, so do its check first."
            }
            (some, all) if some == all => {
                "Each gave this error in a simulated cluster. That does not prove it for yours, so do its check first."
            }
            _ => {
                "Those with a replay gave this error in a simulated cluster. That does not prove them for yours, so do their checks first."
            }
        }
    }

    /// Says what the answer rests on, and what it leaves open.
    fn tell_basis(&self, out: &mut Summary, length: Length) {
        let is_full = length == Length::Full;
        let all = |names: &[String]| listed(names, if is_full { names.len() } else { LISTED_MAX });
        let is_explained =
            |error: &&LoggedError| self.causes.iter().any(|cause| cause.explains.contains(&error.id));

        let (explained, open): (Vec<_>, Vec<_>) = self.errors.iter().skip(1).partition(is_explained);
        if !explained.is_empty() {
            let titles = Vec::from_iter(explained.iter().map(|it| it.title.clone()));
            out.paragraph("also logged", &all(&titles));
        }
        for error in open.iter().take(if is_full { open.len() } else { LISTED_MAX }) {
            out.line(
                "not explained",
                format!("{}; add the argument {} to ask about it", error.title, error.id),
            );
        }

        match &self.settings[..] {
            [] => out.paragraph(
                "configs",
                "Trial found none to use; add your clients' and brokers' files to rule causes out",
            ),
            settings => out.paragraph("configs", &all(settings)),
        }
        if is_full || self.causes.is_empty() {
            for ruled_out in &self.ruled_out {
                out.paragraph("ruled out", &format!("{}: {}", ruled_out.id, ruled_out.reason));
            }
        }
        if self.causes.is_empty() {
            out.paragraph("collect", COLLECT);
        } else if self.not_tried > 0 {
            out.line(
                "more",
                format!("--details also tries {}", counted(self.not_tried as u64, "rarer cause")),
            );
        } else if !is_full && !self.ruled_out.is_empty() {
            out.line(
                "more",
                format!(
                    "--details says why {} did not fit",
                    counted(self.ruled_out.len() as u64, "other cause")
                ),
            );
        }
    }
}

fn placed(error: &LoggedError) -> String {
    match (&error.group, &error.topic) {
        (Some(group), _) => format!("{} in group {group}", error.title),
        (None, Some(topic)) if !error.title.contains(topic) => format!("{} for topic {topic}", error.title),
        (None, _) => error.title.clone(),
    }
}

fn tell(out: &mut Summary, number: usize, cause: &Cause) {
    out.gap();
    hang(out, &format!("  {:<3}", format!("{number}.")), &cause.cause);
    hang(out, "     Check:  ", &cause.check);
    hang(out, "     Fix:    ", &cause.fix);

    let mut remarks = Vec::new();
    if !cause.assumed.is_empty() {
        remarks.push(format!("Trial assumed {}.", listed(&cause.assumed, cause.assumed.len())));
    }
    let Some(replay) = &cause.replay else {
        remarks.splice(..0, cause.obstacle.clone());
        return hang(out, "     Replay: ", &format!("None. {}", remarks.join(" ")));
    };

    // A change to the scenario's own workloads or steps would tell a reader nothing.
    let is_of_kafka = |set: &String| !SCENARIO_KEYS.iter().any(|key| set.starts_with(key));
    remarks.extend(replay.differences.iter().cloned());
    if !replay.fixed_by.is_empty() && replay.fixed_by.iter().all(is_of_kafka) {
        remarks.push(format!("With {}, the error is gone.", listed(&replay.fixed_by, replay.fixed_by.len())));
    }

    if let Some(file) = &replay.file {
        out.unlabelled(format!("     Replay: trial run {} --no-reruns", shell_word(file)));
    }
    hang(out, "             ", &remarks.join(" "));
}

/// Adds sentences whose later lines stand below the first one's text.
fn hang(out: &mut Summary, head: &str, text: &str) {
    for (index, line) in wrap(text, SCREEN_WIDTH - head.len()).iter().filter(|it| !it.is_empty()).enumerate()
    {
        out.unlabelled(format!("{:width$}{line}", if index == 0 { head } else { "" }, width = head.len()));
    }
}
