//! Renders a sizing record for the terminal.

use crate::outline::{SectionKind, sections, sections_by_kind};
use crate::{SizeRecord, opening, verdict};
use trial_reports::layout::{Labelled, Length};

/// Renders the answer with all its sections.
pub fn to_text(record: &SizeRecord) -> String {
    let mut out = answer(record, &opening::caveats(record, Length::Full));
    for section in sections(record) {
        out += &format!("\n{}", section.to_text());
    }
    out
}

/// Renders the answer with its warnings, and only the sections that were `asked` for. `notes` are about the input.
pub fn to_brief_text(record: &SizeRecord, asked: &[SectionKind], notes: &[String]) -> String {
    let mut caveats = opening::caveats(record, Length::Brief);
    caveats.add("note", notes);
    let mut out = answer(record, &caveats);

    for (kind, section) in sections_by_kind(record) {
        let is_needed = match kind {
            SectionKind::Answer => true,
            SectionKind::Certainty => record.interrupted,
            SectionKind::Offers | SectionKind::Alternatives | SectionKind::Background => false,
        };
        if is_needed || asked.contains(&kind) {
            out += &format!("\n{}", section.to_text());
        }
    }

    let step = match record.suffices() {
        _ if record.runs.is_empty() => "Leave out --simulate none before you buy, to check the latency.",
        false if record.is_undecided() => {
            "Measure it with the command above, and the \"Settings\" in the report."
        }
        false if record.nearest.is_some() => {
            "Repeat this with the nearest goal, or with a change that lowers the need."
        }
        true => "Before you buy, read \"Settings\" and \"After a failure\" in the report.",
        false => "Repeat this with the change. The report has more under \"What limits it\".",
    };
    let mut next = Labelled::default();
    next.add("next", [step]);
    out + "\n" + &next.to_text()
}

fn answer(record: &SizeRecord, caveats: &Labelled) -> String {
    let headline = record.first_sentence();
    let parts = [
        format!("{headline}\n"),
        verdict::reasons(record).to_text() + &verdict::figures(record).to_text(),
        caveats.to_text(),
    ];
    Vec::from_iter(parts.into_iter().filter(|part| !part.is_empty())).join("\n")
}
