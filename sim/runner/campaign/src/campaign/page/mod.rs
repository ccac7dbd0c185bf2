//! A campaign as one HTML page, which needs no other file.
//!
//! `campaign.html` opens with a grid of all runs by kind of fault and result. In a large campaign, a square stands for
//! several runs, but a single failure still has one. Each shrunk failure has the timeline of its run.

mod squares;

use trial_reports::RunRecord;
use trial_reports::Verdict;
use trial_reports::layout::{
    Block, Column, Labelled, PAGE_END, Section, Table, Text, ToHtml, esc, menu, page_start, prose,
};
use trial_text::format::counted;

use super::grid::Outcome;
use super::words::Total;
use super::{CampaignSummary, FailureGroup};

const STYLE: &str = include_str!("style.css");
/// The anchors of the failures that the menu and the legend lead to.
const ANCHORS: [&str; 6] = ["failure-1", "failure-2", "failure-3", "failure-4", "failure-5", "failure-6"];

/// Renders the page. `shrunk_run` reads the record of a failure's shrunk run.
pub(super) fn of(
    summary: &CampaignSummary,
    shrunk_run: &dyn Fn(&FailureGroup) -> Option<RunRecord>,
) -> String {
    let verdict = summary.verdict.word();
    let class = match summary.verdict {
        Verdict::Pass if summary.reservations.is_empty() && summary.evidence.kafka_bugs.is_empty() => "pass",
        Verdict::Pass | Verdict::Inconclusive => "caveat",
        Verdict::Fail => "fail",
    };
    let mut sections = Vec::new();
    for (index, group) in summary.groups.iter().enumerate() {
        let blocks = failure(summary, group, shrunk_run(group));
        let title =
            Text::drawn(squares::swatch(Outcome::Failed(index)), "").and(format!("Failure {}", index + 1));
        sections.push(Section::new(ANCHORS.get(index).unwrap_or(&""), title, blocks));
    }
    sections.push(Section::new("totals", "What was tested", vec![totals(summary)]));

    let mut page = page_start(&format!("{}: {verdict}", summary.scenario), STYLE);
    page += &menu(&sections);
    page += &format!(
        "<header class=\"run\">\n<h1>{} <span class=\"badge {class}\">{verdict} {}</span></h1>\n{}</header>\n",
        esc(&summary.scenario),
        esc(&summary.extent()),
        answer(summary)
    );
    page += &format!("<div class=\"lead\">\n{}</div>\n", squares::draw(&summary.grid));
    page.extend(sections.iter().map(Section::to_html));
    page + PAGE_END
}

/// Renders what held, or else the first failure with its cause and its fix.
fn answer(summary: &CampaignSummary) -> String {
    let mut happened = summary.happened().into_iter().next().unwrap_or_default();
    if summary.groups.len() > 1 {
        let others = counted(summary.groups.len() as u64 - 1, "other failure");
        happened += &format!(" Below: {others}.");
    }
    let mut reasons = summary.groups.first().map(reasons).unwrap_or_default();
    reasons.add("NOT TESTED", summary.missing());
    let defects = summary.defects().iter().map(|defect| {
        let mut changes = Labelled::default();
        defect.changes.iter().for_each(|it| changes.add("change", Some(it.to_string().as_str())));
        format!("<p class=\"happened\">{}</p>\n{}", prose(&defect.what), changes.to_html())
    });
    defects
        .chain([format!("<p class=\"happened\">{}</p>\n{}", prose(&happened), reasons.to_html())])
        .collect()
}

fn reasons(group: &FailureGroup) -> Labelled {
    let mut lines = Labelled::default();
    if let (Some(finding), _) = group.finding() {
        lines.add("WHY", finding.cause());
        lines.add("FIX", finding.fix().map(|(fix, _)| fix));
    }
    for (label, in_files) in group.in_files() {
        in_files.iter().for_each(|line| lines.add(label, Some(line.as_str())));
    }
    lines
}

fn totals(summary: &CampaignSummary) -> Block {
    let mut table = Table::new([Column::names("about"), Column::words("result")]);
    for Total { label, text, repeat, .. } in summary.totals() {
        let text =
            repeat.into_iter().fold(Text::from(text), |text, repeat| text.and("\n").and(Text::code(repeat)));
        table.push([Text::from(label), text]);
    }
    Block::Table(table)
}

fn failure(summary: &CampaignSummary, group: &FailureGroup, run: Option<RunRecord>) -> Vec<Block> {
    let (finding, repeat) = group.finding();
    let mut blocks = Vec::new();
    // The page opens with the first.
    if !std::ptr::eq(group, &summary.groups[0]) {
        blocks.push(Block::paragraph(Text::bold(&group.happened(summary.runs))));
        blocks.push(Block::html(reasons(group).to_html()));
    }
    blocks.extend(run.map(|run| Block::html(trial_reports::timeline_html(&run))));

    if let Some((_, steps @ [_, ..])) = finding.and_then(|finding| finding.why.split_first()) {
        blocks.push(Block::list(steps));
    }
    let mut commands = Labelled::default();
    commands.commands("repeat", [repeat]);
    commands.commands("try the fix", finding.and_then(|finding| finding.fix()?.1));
    blocks.push(Block::html(commands.to_html()));

    if let Some(finding) = finding {
        for (title, lines) in [("Tested by running again", &finding.proof), ("All fixes", &finding.cures)] {
            if !lines.is_empty() {
                blocks.push(Block::folded(title, vec![Block::Code(lines.join("\n"))]));
            }
        }
    }
    if let Some(saved) = &group.shrunk {
        let title = Text::from("The smallest scenario that shows it").aside(saved.after.to_string());
        blocks.push(Block::folded(title, vec![Block::Code(saved.scenario.clone())]));
    }
    blocks.push(Block::folded("What the checks found", vec![Block::list([&group.title(), &group.evidence])]));
    blocks
}
