//! Renders the section on share groups.

use trial_text::format::{count, span};

use crate::ShareGroupRecord;
use crate::layout::{Block, Column, Section, Table};

pub(super) fn section(groups: &[ShareGroupRecord]) -> Section {
    let section = |blocks| Section::new("share-groups", "Share groups", blocks);
    if groups.is_empty() {
        return section(Vec::new());
    }

    let names =
        ["accepted", "rejected", "exhausted", "unfinished", "redelivered", "dead letters", "workers", "idle"];
    let group = Column { names_rows: true, ..Column::words("group") };
    let mut table = Table::numbers(
        [group].into_iter().chain(names.map(Column::figures)).chain(["p50", "p99"].map(Column::figures)),
    );
    for it in groups {
        let counts = [
            it.accepted,
            it.rejected,
            it.exhausted,
            it.unfinished,
            it.redelivered,
            it.dead_letters,
            it.workers,
        ];
        let time = |ns| if it.latency_ns.count == 0 { "–".to_owned() } else { span(ns) };
        let rest = [it.idle_in_words(), time(it.latency_ns.p50), time(it.latency_ns.p99)];
        table.push([it.group.clone()].into_iter().chain(counts.map(count)).chain(rest));
    }

    let explanation = "A record is exhausted once it has reached the delivery limit. A worker is idle while it holds \
                       no record; the figure is the average from the first delivery to the last acknowledgement. \
                       The percentiles are of the time from a record's intended send time to its \
                       acceptance, for the records sent once the group had started on their partition.";
    section(vec![Block::paragraph(explanation), Block::Table(table)])
}
