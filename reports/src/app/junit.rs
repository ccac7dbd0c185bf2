//! Turns the tries of a test into JUnit cases.

use trial_sorted::SortedMap;
use trial_text::format::seconds;

use super::{TestRecord, TryOutcome, TryRecord};
use crate::run::{CaseFailure, CaseResult};
use crate::{JunitCase, Verdict};

impl TestRecord {
    /// Returns one case for each try. An inconclusive test gets an errored one too, so that it never looks green.
    /// A pass with warnings gets one that is skipped.
    pub fn junit_cases(&self) -> Vec<JunitCase> {
        let mut cases = Vec::new();
        let mut uses: SortedMap<String, u32> = SortedMap::new();
        for tried in &self.tries {
            // CI servers merge cases of the same name.
            let title = self.title(tried);
            let number = *uses.entry(title.clone()).and_modify(|number| *number += 1).or_insert(1);
            let name = if number == 1 { title } else { format!("{title} ({number})") };
            cases.push(
                JunitCase::new(self.app.clone(), name, self.result(tried))
                    .with_mistake(tried.mistake.clone()),
            );
        }

        if self.verdict == Verdict::Inconclusive {
            let missing = self.why.iter().flat_map(|why| why.lines()).map(without_escapes).collect();
            cases.push(JunitCase::inconclusive(self.app.clone(), "verdict".to_owned(), 0, missing));
        }
        if self.has_warnings() {
            let warnings = Vec::from_iter(self.reservations.iter().map(|warning| &*warning.what));
            let reason = format!("pass, with warnings: {}", warnings.join("; "));
            let result = CaseResult::Skipped { class: format!("trial.{}", self.app), wall_ns: 0, reason };
            cases.push(JunitCase::new(self.app.clone(), "reservations".to_owned(), result));
        }
        cases
    }

    fn result(&self, tried: &TryRecord) -> CaseResult {
        let class = format!("trial.{}", self.app);
        let wall_ns = tried.wall_ns;
        if tried.outcome == TryOutcome::Missed {
            return CaseResult::Skipped { class, wall_ns, reason: tried.finding().to_owned() };
        }

        let failure = tried.outcome.is_failure().then(|| failure(tried));
        let mut output = format!("{}\n{}\n", tried.about, tried.traffic());
        for line in tried.output.iter().filter(|_| failure.is_some()) {
            output += &format!("{} s {}: {}\n", seconds(line.at_ns), line.host, line.text);
        }
        CaseResult::Ended { class, wall_ns, output: without_escapes(&output), failure }
    }
}

fn failure(tried: &TryRecord) -> CaseFailure {
    let mut text = String::new();
    for sentence in tried.why.iter().chain(&tried.fix) {
        text += &format!("{sentence}\n");
    }
    text.extend(tried.mistake.as_ref().map(|name| format!("mistake: {name}\n")));
    for harm in &tried.harms {
        text += &format!("{}\n", harm.tally());
        text.extend(harm.examples.iter().map(|example| format!("  {example}\n")));
    }
    for (label, command) in tried.commands() {
        text += &format!("{label}: {command}\n");
    }

    let harm = tried.harms.first().filter(|_| tried.outcome == TryOutcome::Harmed);
    let kind = harm.map_or(tried.outcome.word(), |harm| harm.kind);
    CaseFailure {
        kind: kind.to_owned(),
        message: without_escapes(tried.finding()),
        text: without_escapes(&text),
    }
}

/// The XML writer would take a stray ESC for the start of a terminal code, and drop the text after it.
fn without_escapes(text: &str) -> String {
    text.replace('\u{1b}', "\u{fffd}")
}
