//! The interruption that a failure causes, and the return of its brokers.

use trial_reports::bytes_rate;
use trial_reports::layout::Block;
use trial_text::format::precise_span;

use super::{assignments, paragraph, table, time};
use crate::{Interruption, Restore, Returning, SizeRecord, duration};

const EXTRAPOLATED: &str = "The time until all replicas are back is extrapolated from how fast a broker catches up under the peak load.";
const SLOW_RESTORE: &str =
    "While replicas catch up, p99 is above the goal. Bring brokers back outside the peak.";

pub(super) fn blocks(record: &SizeRecord) -> Vec<Block> {
    let mut blocks = Vec::from_iter(record.interruption.iter().map(interruption));
    if record.restores.is_empty() {
        return blocks;
    }
    let figures = ["p99", "gain", "after 10 min away", "with empty disks"];
    blocks.push(table(&["restoring", "goal"], &figures, record.restores.iter().map(restore)));

    let mut notes = vec![EXTRAPOLATED.to_owned()];
    let throttles = record.restores.iter().filter(|at| !at.throttle.is_empty());
    notes.extend(throttles.map(|at| {
        format!("The throttle is {}; set the rate through kafka-configs.sh.", assignments(&at.throttle, ", "))
    }));
    if record.returning() == Some(Returning::Misses) {
        notes.push(SLOW_RESTORE.to_owned());
    }
    blocks.push(Block::note(notes.join(" ")));
    blocks
}

fn interruption(interruption: &Interruption) -> Block {
    let wait =
        |ns: Option<u64>| ns.map_or("time out".to_owned(), |ns| format!("wait up to {}", precise_span(ns)));
    paragraph(format!(
        "When {} loses power, records {} (run under a light load). With {}, they {}, but a \
         short pause then counts as a failure.",
        interruption.state.casualty(),
        wait(interruption.wait_ns),
        assignments(&interruption.settings, ", "),
        wait(interruption.shortened_ns)
    ))
}

fn restore(restore: &Restore) -> Vec<String> {
    let run = &restore.run;
    let until = |seconds: Option<f64>| seconds.map_or("not at the peak".to_owned(), duration);
    vec![
        format!("{}{}", run.state.casualty(), if restore.throttle.is_empty() { "" } else { ", throttled" }),
        run.verdict.describe().to_owned(),
        time(run.p99_ns),
        bytes_rate(restore.gain_bytes_per_s),
        until(restore.extrapolated_outage_s),
        until(restore.extrapolated_empty_s),
    ]
}
