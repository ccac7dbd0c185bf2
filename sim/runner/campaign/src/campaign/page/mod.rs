//! A campaign as one HTML page, which needs no other file.
//!
//! `campaign.html` opens with a grid of all runs by kind of fault and result. In a large campaign, a square stands for
//! several runs, but a single failure still has one. A failed run's square leads to its failure, with a timeline.

mod squares;

use std::path::Path;

use maud::html;
use trial_reports::layout::{Block, Column, Section, Table, Text, ToHtml};
use trial_reports::{PAGE_FILE, Page, Part, RunRecord};

use super::answer::WHERE_TO_RUN;
use super::grid::Outcome;
use super::words::Total;
use super::{Campaign, CampaignSummary, FailureGroup};
use crate::command::portable;
use crate::json::get_json;
use crate::shrink::RECORD;

pub(super) fn of(campaign: &Campaign) -> String {
    let (summary, folder) = (campaign.summary(), campaign.folder());
    let mut sections = Vec::new();
    for (index, group) in summary.groups.iter().enumerate() {
        let title =
            Text::drawn(squares::swatch(Outcome::Failed(index)), "").and(format!("Failure {}", index + 1));
        sections.push(Section::new(&anchor(index), title, failure(campaign, group, index == 0)));
    }
    sections.push(Section::new("totals", "What was tested", vec![totals(summary, folder)]));

    let page = Page {
        title: format!("{}: {}", summary.scenario, summary.verdict.word()),
        style: include_str!("style.css").to_owned(),
        answer: summary.answer(folder),
        picture: squares::draw(&summary.grid),
        sections,
        footer: Block::note(WHERE_TO_RUN).to_html(),
    };
    page.to_html()
}

/// Returns the anchor of the failure with this index.
fn anchor(index: usize) -> String {
    format!("failure-{}", index + 1)
}

fn totals(summary: &CampaignSummary, folder: &Path) -> Block {
    let mut table = Table::new([Column::names("about"), Column::words("result")]);
    for Total { label, text, repeat, .. } in summary.totals() {
        let mut text = Text::from(portable(&text, folder));
        if let Some(command) = repeat {
            text = text.and("\n").and(Text::code(&portable(command, folder)));
        }
        table.push([Text::from(label), text]);
    }
    Block::Table(table)
}

/// Renders a failure. The page has opened with the answer of the first.
fn failure(campaign: &Campaign, group: &FailureGroup, is_first: bool) -> Vec<Block> {
    let folder = campaign.folder();
    let answer = group.full_answer(campaign.summary().runs, folder);
    let mut blocks = Vec::new();
    if !is_first {
        blocks.push(Block::html(html! { (answer.finding()) (answer.notes.markup()) }.into()));
    }
    blocks.extend(timeline(campaign, group));

    let finding = group.finding().0;
    if let Some((_, steps @ [_, ..])) = finding.and_then(|finding| finding.why.split_first()) {
        blocks.push(Block::list(steps));
    }
    blocks.push(Block::html(answer.lines(&[Part::Next]).to_html()));

    if let Some(finding) = finding {
        for (title, lines) in [("Tested by running again", &finding.proof), ("All fixes", &finding.fixes)] {
            if !lines.is_empty() {
                blocks.push(Block::folded(title, vec![Block::Code(portable(&lines.join("\n"), folder))]));
            }
        }
    }
    if let Some(saved) = &group.shrunk {
        let title = Text::from("The smallest scenario that shows it").aside(saved.after.to_string());
        blocks.push(Block::folded(title, vec![Block::Code(saved.scenario.clone())]));
    }
    blocks.push(Block::folded("What the checks found", vec![Block::list([&group.kind(), &group.evidence])]));
    blocks
}

/// Draws the run that a failure's command repeats, with a link to its report if it has one.
fn timeline(campaign: &Campaign, group: &FailureGroup) -> Vec<Block> {
    let draw = |run: &RunRecord| Block::html(trial_reports::timeline_html(run));
    if group.shrunk.is_none() {
        return Vec::from_iter(group.run.as_deref().map(draw));
    }

    let folder = campaign.folder_of(group);
    let Some(run) = get_json(&folder.join(RECORD)) else { return Vec::new() };
    let name = folder.file_name().unwrap_or_default().to_string_lossy();
    let address = format!("failures/{}/{PAGE_FILE}", percent_encoded(&name));
    let link = html! { p { a href=(address) { "The whole report of this run" } } };
    vec![draw(&run), Block::html(link.into())]
}

fn percent_encoded(name: &str) -> String {
    let encode = |byte: u8| match byte {
        b'-' | b'.' | b'_' | b'0'..=b'9' | b'a'..=b'z' | b'A'..=b'Z' => char::from(byte).to_string(),
        _ => format!("%{byte:02X}"),
    };
    name.bytes().map(encode).collect()
}
