//! Renders what the judges found: violations, known causes, notes and expectations.

use maud::html;
use trial_text::format::{count, counted, moment};

use super::overview::command;
use crate::layout::{Block, Section, Text, ToHtml, marked, shortened};
use crate::{RunRecord, ViolationGroup};

/// The most cards of violations.
const GROUPS_MAX: usize = 50;
/// The most lines of evidence that a card shows unfolded.
const EVIDENCE_OPEN_MAX: usize = 3;
/// The most characters in such a line.
const EVIDENCE_CHARS_MAX: usize = 300;

/// Renders the known causes.
pub(crate) fn causes(record: &RunRecord) -> Section {
    let cards = record.causes.iter().map(|cause| {
        let blocks = [
            Block::heading(cause.headline()),
            Block::list_of_class("evidence", &cause.evidence),
            Block::paragraph(cause.advice()),
        ];
        card(cause.allowed || cause.violations == 0, &blocks)
    });
    Section::new("causes", "Known causes that this run matches", cards.collect())
}

pub(crate) fn remarks(record: &RunRecord) -> Section {
    let notes = Vec::from_iter(record.remarks.iter().chain(&record.kinder_defaults));
    let list = (!notes.is_empty()).then(|| Block::list(notes));
    Section::new("remarks", "Notes", Vec::from_iter(list))
}

/// Renders the losses and duplicates that settings allow.
pub(crate) fn allowed(record: &RunRecord) -> Section {
    let list = (!record.notes.is_empty()).then(|| Block::list(record.notes.iter().map(|note| &note.what)));
    Section::new("allowed", "What the settings allow", Vec::from_iter(list))
}

/// Sets a finding off by a bar, which is amber if it was expected and red if not.
fn card(is_expected: bool, blocks: &[Block]) -> Block {
    let class = if is_expected { "expected" } else { "unexpected" };
    Block::html(html! { article class={ "violation " (class) } { (blocks.markup()) } "\n" }.into())
}

/// Renders a card for each group of equal violations.
pub(crate) fn violations(record: &RunRecord) -> Section {
    let groups = record.violation_groups();
    if groups.is_empty() {
        return Section::default();
    }

    let mut blocks = Vec::new();
    let mut traces = Vec::new();
    for group in groups.iter().take(GROUPS_MAX) {
        let mut parts = finding(group);
        // Violations found at the same instant share a trace.
        let trace = &group.first.trace;
        if !trace.is_empty() && !traces.contains(&trace) {
            traces.push(trace);
            parts.push(Block::folded("Trace leading up to it", vec![Block::Code(trace.join("\n") + "\n")]));
        }
        blocks.push(card(group.first.expected, &parts));
    }

    blocks.extend(Block::left_out(groups.len(), GROUPS_MAX, "record.json"));
    blocks.push(Block::paragraph("To see them again, run:"));
    blocks.extend(command(record));
    Section::new("violations", Text::from("Violations").aside(count(record.violation_total())), blocks)
}

/// Renders a group's property, count and first example, and folds the rest away.
fn finding(group: &ViolationGroup<'_>) -> Vec<Block> {
    let first = group.first;
    let note = if first.expected { "the scenario allows this" } else { "not expected" };
    let badge = Text::drawn(html! { " " span.badge.small { (note) } }.into(), &format!(" ({note})"));
    let cause = first.cause.as_ref().map(|name| format!(" It matches the known cause {name}."));
    let mut blocks = vec![
        Block::heading(Text::from(&first.property).and(badge)),
        Block::paragraph(format!("Found {}.{}", group.when(), cause.unwrap_or_default())),
    ];

    let open = first.evidence.iter().take(EVIDENCE_OPEN_MAX).map(|fact| shortened(fact, EVIDENCE_CHARS_MAX));
    let open = Vec::from_iter(open);
    if !open.is_empty() {
        blocks.push(Block::list_of_class("evidence", &open));
    }
    if open != first.evidence {
        blocks
            .push(Block::folded("All the evidence", vec![Block::list_of_class("evidence", &first.evidence)]));
    }

    if !group.others.is_empty() {
        let examples = group
            .others
            .iter()
            .map(|other| format!("at {}, {}", moment(other.at_ns), other.evidence.join("; ")));
        let summary = counted(group.others.len() as u64, "more example");
        blocks.push(Block::folded(summary, vec![Block::list_of_class("evidence", examples)]));
    }
    blocks
}

/// Renders the scenario's expectations and whether they were met.
pub(crate) fn expectations(record: &RunRecord) -> Section {
    if record.expectations.is_empty() {
        return Section::default();
    }

    let groups = record.violation_groups();
    let unexpected = groups.iter().filter(|group| !group.first.expected);
    let violated = unexpected.fold(0u64, |sum, group| sum.saturating_add(group.count));
    let held = match violated {
        0 => "none found".to_owned(),
        n => format!("{} found", count(n)),
    };
    let own = [("no unexpected violations", violated == 0, held.as_str())];
    let listed = record.expectations.iter().map(|e| (e.what.as_str(), e.met, e.found.as_str()));

    let list = html! {
        ul.expect {
            @for (what, met, found) in own.into_iter().chain(listed) {
                li class=(if met { "met" } else { "unmet" }) {
                    span.mark { @if met { "✓" } @else { "✗" } }
                    span.what { (marked(what)) }
                    span.found { @if !met { "not met: " } (marked(found)) }
                }
                "\n"
            }
        }
    };
    Section::new("expectations", "What the scenario expects", vec![Block::html(list.into())])
}
