//! Shows whether a run had the symptoms of a real incident.

use trial_text::format::span;

use crate::RunRecord;
use crate::layout::{Block, Column, Section, Summary, Table};

const DIFFERENCES_MAX: usize = 3;

/// The next step after a run that lacks a symptom. A fix that works ends here too, and a record cannot tell which it was.
pub(super) const AFTER_RUN: &str = "If that went away with your fix, the fix worked in this run. Otherwise, search \
                                    for causes with `trial why FILE` on this scenario, or add the fault or the \
                                    setting that you suspect.";
/// The next step once `trial why` has been tried.
const AFTER_WHY: &str = "Add the fault or the setting that you suspect to the scenario, or import the logs of the \
                         brokers and the clients from the time of the incident.";

/// Opens the answer of `trial why`. It is empty unless the scenario has symptoms.
pub fn reproduction_brief(record: &RunRecord) -> Summary {
    brief(record, AFTER_WHY)
}

/// Gives the answer, the first differences, and the `next` step if there are any.
pub(super) fn brief(record: &RunRecord, next: &str) -> Summary {
    let mut out = Summary::default();
    if let Some(reproduction) = &record.reproduction {
        out.unlabelled(reproduction.headline());
        out.each("differs", reproduction.differences().take(DIFFERENCES_MAX));
    }
    if has_failed(record) {
        out.paragraph("next", next);
    }
    out
}

/// Returns true if the run lacks a symptom of its incident.
pub(super) fn has_failed(record: &RunRecord) -> bool {
    record.reproduction.as_ref().is_some_and(|it| !it.reproduced)
}

pub(crate) fn section(record: &RunRecord) -> Section {
    let Some(reproduction) = &record.reproduction else { return Section::default() };
    let mut table = Table::new(["your cluster had", "this run had it", "reproduced"].map(Column::words));
    for it in &reproduction.symptoms {
        let run = match it.run_ns {
            None => "no".to_owned(),
            Some(0) => "yes".to_owned(),
            Some(ns) => format!("for {}", span(ns)),
        };
        table.push([
            it.symptom.in_words().as_str(),
            run.as_str(),
            if it.difference.is_none() { "yes" } else { "no" },
        ]);
    }
    Section::new("symptoms", "The incident's symptoms", vec![Block::Table(table)])
}
