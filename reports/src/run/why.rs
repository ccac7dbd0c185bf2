//! Renders a run's explanation and its slider.

use maud::html;
use trial_text::format::seconds;

use crate::layout::{Block, Section, Text, ToHtml, marked, scrolling};
use crate::{Chain, RunRecord};

/// The slider's handler. Without it, the page shows one frame.
const SHOW_FRAME: &str = "this.parentNode.querySelectorAll('pre').forEach(function (frame, index) \
                          { frame.hidden = index != this.value }, this)";

/// Renders each problem with its steps and the tests of its causes.
pub(crate) fn chains(record: &RunRecord) -> Section {
    let Some(why) = &record.why else { return Section::default() };
    let mut blocks = Vec::from_iter(why.chains.iter().map(card).map(Block::html));
    blocks.extend(why.effort.as_ref().map(|effort| Block::note(effort.in_words())));
    Section::new("why", "What happened, step by step", blocks)
}

/// Renders all changes that prevented the failure, the best first.
pub(crate) fn fixes(record: &RunRecord) -> Section {
    let Some(why) = &record.why else { return Section::default() };
    let mut blocks = Vec::from_iter(why.no_safe_fix().map(Block::paragraph));

    let tried = why.fixes.as_deref().unwrap_or_default();
    if !tried.is_empty() {
        let list = html! {
            ol.fixes {
                @for fix in tried {
                    li style=[fix.trades_safety.then_some("list-style-type:'! '")] {
                        (marked(&fix.what))
                        @if let Some(command) = &fix.command { br; (Text::code(command).markup()) }
                    }
                    "\n"
                }
            }
        };
        blocks.push(Block::html(list.into()));
    }
    Section::new("fixes", "What would have prevented it", blocks)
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
    let table = html! {
        table {
            @for (index, row) in why.fault_table().iter().enumerate() {
                tr {
                    @for cell in row.iter().take(columns) {
                        @if index == 0 { th.text { (marked(cell)) } } @else { td.text { (marked(cell)) } }
                    }
                }
                "\n"
            }
        }
    };

    let how = Text::code("trial why FOLDER").and(" tests the faults by repeating the run without them.");
    Section::new("mattered", "Which faults mattered", vec![scrolling(&table.into_string()), Block::note(how)])
}

fn card(chain: &Chain) -> String {
    let proof = chain.proof_lines();
    let card = html! {
        div.violation {
            p { b { (marked(&chain.headline)) } }
            @if !chain.steps.is_empty() { ol { @for step in &chain.steps { li { (marked(&step.what)) } "\n" } } }
            @if !proof.is_empty() { (Block::folded("Tested by running again", vec![Block::list(proof)]).markup()) }
        }
        "\n"
    };
    card.into()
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
    let slider = html! {
        input type="range" aria-label="time" autocomplete="off" style="width:100%;margin:0" min="0" max=(last)
            value=(shown) oninput=(SHOW_FRAME);
        @for (index, frame) in record.frames.iter().enumerate() { pre hidden[index != shown] { (frame.text) } "\n" }
    };
    Section::new(
        "inspect",
        "The cluster at one instant",
        vec![Block::paragraph(usage), Block::html(slider.into())],
    )
}
