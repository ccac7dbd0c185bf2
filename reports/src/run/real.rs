//! Shows a run on real brokers beside the simulated ones.

use trial_text::format::{counted, moment, span};

use crate::layout::{Block, Column, Section, Summary, Table};
use crate::{RealRecord, RunRecord};

pub(crate) fn section(record: &RunRecord) -> Section {
    let Some(real) = &record.real else { return Section::default() };
    let mut rows = real.rows().into_iter();
    let [name, simulated, own] = rows.next().unwrap_or_default();
    let mut table = Table::new([Column::words(name), Column::figures(simulated), Column::figures(own)]);
    rows.for_each(|row| table.push(row));

    let about = format!(
        "The verdict is {} {}. The clients and the network are Trial's. Times are on {}. The brokers' logs are in the \
         folder brokers beside this page.",
        record.verdict.word(),
        real.in_words(),
        real.clock_in_words()
    );
    let skipped = Block::Details {
        summary: "Not judged, because Trial cannot see a real broker's memory".into(),
        is_open: false,
        blocks: vec![Block::list(&real.not_judged)],
    };

    let mut blocks = vec![Block::paragraph(about), Block::Table(table)];
    let exceptions = Vec::from_iter(
        real.exceptions.iter().map(|it| format!("{}, after \"{}\"", it.in_words(), it.message)),
    );
    for (summary, lines) in [
        ("Where the faults took another course", &real.plan_differences),
        ("Unexpected exceptions in the brokers' logs", &exceptions),
    ] {
        if !lines.is_empty() {
            blocks.push(Block::Details {
                summary: summary.into(),
                is_open: true,
                blocks: vec![Block::list(lines)],
            });
        }
    }
    blocks.push(skipped);
    Section::new("real", "Simulated and real", blocks)
}

pub(crate) fn effort(out: &mut Summary, record: &RunRecord, real: &RealRecord) {
    if !real.not_judged.is_empty() {
        out.line(
            "not judged",
            format!(
                "{} of a broker's inner state; see the report",
                counted(real.not_judged.len() as u64, "check")
            ),
        );
    }
    out.line(
        "time",
        format!(
            "{} on {}; {} in all",
            moment(record.simulated_ns),
            real.clock_in_words(),
            span(record.wall_ns)
        ),
    );
    if !record.trace_hash.is_empty() {
        out.line("trace hash", &record.trace_hash);
    }
}
