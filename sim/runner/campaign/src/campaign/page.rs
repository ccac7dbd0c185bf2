//! A campaign as one HTML page, which needs no other file.

use trial_reports::layout::{Block, Column, PAGE_END, Section, Table, Text, ToHtml, esc, page_start};

use super::words::Total;
use super::{CampaignSummary, Evidence, FailureGroup};

const STYLE: &str = "pre, td { white-space: pre-wrap; overflow-wrap: anywhere; }\n";

pub(super) fn of(summary: &CampaignSummary) -> String {
    let (class, verdict) = match (summary.passed(), summary.failed) {
        (true, _) => ("pass", "pass"),
        (false, 0) => ("fail", "incomplete"),
        (false, _) => ("fail", "FAIL"),
    };
    let sections = [
        Section::new("totals", "The verdict", vec![totals(summary)]),
        Section::new("failures", "Failures", summary.groups.iter().flat_map(failure).collect()),
        Section::new("faults", "Faults tried", faults(&summary.evidence)),
    ];

    let mut page = page_start(&format!("{}: {verdict}", summary.scenario), STYLE);
    page += &format!(
        "<header>\n<h1>{} <span class=\"badge {class}\">{verdict}</span></h1>\n<p>A campaign {}.</p>\n</header>\n",
        esc(&summary.scenario),
        esc(&summary.extent()),
    );
    page.extend(sections.iter().map(Section::to_html));
    page + PAGE_END
}

fn totals(summary: &CampaignSummary) -> Block {
    let mut table = Table::new([Column::names("about"), Column::words("result")]);
    for Total { label, text, repeat } in summary.totals() {
        let text =
            repeat.into_iter().fold(Text::from(text), |text, repeat| text.and("\n").and(Text::code(repeat)));
        table.push([Text::from(label), text]);
    }
    Block::Table(table)
}

fn failure(group: &FailureGroup) -> Vec<Block> {
    let shrunk = group.shrunk.as_ref().map(|it| (&it.finding, &it.repeat));
    let proved = shrunk.or(group.example.as_ref().map(|it| (&it.finding, &it.repeat)));
    let mut blocks = vec![Block::heading(group.title()), Block::paragraph(&group.evidence)];

    if let Some((finding, _)) = proved {
        for (title, lines) in [("Why", &finding.why), ("Proof", &finding.proof), ("Fixes", &finding.cures)] {
            if !lines.is_empty() {
                blocks.extend([Block::paragraph(Text::bold(title)), Block::list(lines)]);
            }
        }
    }
    if let Some(saved) = &group.shrunk {
        blocks.push(Block::paragraph(Text::bold("The small case").and(format!(" has {}.", saved.after))));
        blocks.push(Block::html(format!("<pre>{}</pre>\n", esc(&saved.scenario))));
    }
    blocks.push(Block::paragraph(Text::code(proved.map_or(&group.repeat, |(_, repeat)| repeat))));
    blocks
}

fn faults(evidence: &Evidence) -> Vec<Block> {
    let mut aimed = Table::new([
        Column::names("aimed run"),
        Column::figures("seed"),
        Column::figures("faults that struck"),
        Column::words("verdict"),
    ]);
    for run in &evidence.aimed {
        let verdict = if run.passed { "pass" } else { "FAIL" };
        aimed.push([run.name.clone(), run.seed.to_string(), run.struck.to_string(), verdict.to_owned()]);
    }

    let mut random = Table::new([Column::names("random fault"), Column::figures("runs")]);
    for (kind, runs) in &evidence.fault_kinds {
        random.push([kind.replace('_', " "), runs.to_string()]);
    }
    [aimed, random].into_iter().filter(|table| !table.rows.is_empty()).map(Block::Table).collect()
}
