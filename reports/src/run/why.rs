//! Renders a run's explanation and its slider.

use trial_text::format::seconds;

use crate::layout::{Block, Section, Text, esc, prose, scrolling};
use crate::{Chain, RunRecord};

/// The slider's handler. Without it, the page shows one frame.
const SHOW_FRAME: &str = "this.parentNode.querySelectorAll('pre').forEach(function (frame, index) \
                          { frame.hidden = index != this.value }, this)";

/// Renders the first chain and the cures, for the top of the page.
pub(crate) fn lead(record: &RunRecord) -> String {
    let Some((why, first)) = record.why.as_ref().and_then(|why| Some((why, why.chains.first()?))) else {
        return String::new();
    };

    let mut cures = String::from_iter(why.no_safe_cure().map(|line| format!("<p>{}</p>\n", prose(line))));
    let tried = why.cures.as_deref().unwrap_or_default();
    if !tried.is_empty() {
        let items = String::from_iter(tried.iter().map(|cure| {
            let command = cure.command.iter().map(|command| format!("<br/><code>{}</code>", esc(command)));
            let unranked = if cure.trades_safety { " style=\"list-style-type:'! '\"" } else { "" };
            format!("<li{unranked}>{}{}</li>\n", prose(&cure.what), String::from_iter(command))
        }));
        cures += &format!("<p>What would have prevented it:</p>\n<ol>\n{items}</ol>\n");
    }

    let mut proof = first.proof_lines();
    proof.extend(why.effort.as_ref().map(crate::ProofEffort::in_words));
    card(first, &cures, &proof)
}

/// Renders the chains after the first.
pub(crate) fn other_chains(record: &RunRecord) -> Section {
    let others = record.why.iter().flat_map(|why| why.chains.iter().skip(1));
    Section::new("why", "What else went wrong", others.map(chain).map(Block::html).collect())
}

/// Renders the table of faults.
pub(crate) fn faults(record: &RunRecord) -> Section {
    let Some(why) = record.why.as_ref().filter(|why| !why.faults.is_empty()) else {
        return Section::default();
    };
    // The columns after the third are the results of runs without a fault.
    let is_tested = why.faults.iter().any(|fault| fault.without.is_some());
    let columns = if is_tested { usize::MAX } else { 3 };

    // Unlike that of a `Block::Table`, its heading is a row of the body, which makes it bold.
    let mut table = String::from("<table>\n");
    for (index, row) in why.fault_table().iter().enumerate() {
        let tag = if index == 0 { "th" } else { "td" };
        let cells =
            row.iter().take(columns).map(|cell| format!("<{tag} class=\"text\">{}</{tag}>", prose(cell)));
        table += &format!("<tr>{}</tr>\n", String::from_iter(cells));
    }
    table += "</table>\n";

    let how = Text::code("trial why FOLDER").and(" tests the faults by repeating the run without them.");
    Section::new("mattered", "Which faults mattered", vec![scrolling(&table), Block::note(how)])
}

fn chain(chain: &Chain) -> String {
    card(chain, "", &chain.proof_lines())
}

/// Renders a chain with the markup of its `cures`. All else is folded, so that the timeline fits on the screen.
fn card(chain: &Chain, cures: &str, proof: &[String]) -> String {
    let folded = |title: &str, tag: &str, lines: Vec<&String>| {
        let items = String::from_iter(lines.iter().map(|line| format!("<li>{}</li>\n", prose(line))));
        match lines.is_empty() {
            true => String::new(),
            false => format!("<details><summary>{title}</summary>\n<{tag}>\n{items}</{tag}>\n</details>\n"),
        }
    };

    let steps = folded("What happened", "ol", chain.steps.iter().map(|step| &step.what).collect());
    let proof = folded("Tested by running again", "ul", proof.iter().collect());
    format!(
        "<div class=\"violation\">\n<p><b>{}</b></p>\n{cures}{steps}{proof}</div>\n",
        prose(&chain.headline)
    )
}

/// Renders the slider. It starts at the first link of the first chain, or else at the first fault.
pub(crate) fn slider(record: &RunRecord) -> Section {
    let Some(last) = record.frames.len().checked_sub(1) else { return Section::default() };
    let link = record.why.as_ref().and_then(|why| Some(why.chains.first()?.steps.first()?.at_ns));
    let start_ns = link.or(record.timeline.faults.first().map(|fault| fault.from_ns + 1)).unwrap_or(u64::MAX);
    let shown = record.frames.partition_point(|frame| frame.at_ns < start_ns).min(last);

    let usage = Text::from("Drag the slider or use the arrow keys. ")
        .and(Text::code("trial inspect FOLDER --at TIME"))
        .and(format!(
            " shows any time up to {} s, with the requests in flight.",
            seconds(record.simulated_ns)
        ));
    let mut slider = format!(
        "<input type=\"range\" aria-label=\"time\" autocomplete=\"off\" style=\"width:100%;margin:0\" min=\"0\" max=\"{last}\" \
         value=\"{shown}\" oninput=\"{SHOW_FRAME}\"/>\n",
    );
    for (index, frame) in record.frames.iter().enumerate() {
        slider +=
            &format!("<pre{}>{}</pre>\n", if index == shown { "" } else { " hidden" }, esc(&frame.text));
    }
    Section::new("inspect", "The cluster at one instant", vec![Block::paragraph(usage), Block::html(slider)])
}
