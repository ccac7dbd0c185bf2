//! Shows what happened in one test case: its requests, and the records that went wrong.

use trial_sorted::Sort;
use trial_text::format::seconds;

use super::{HarmRecord, TryRecord};
use crate::layout::{Block, Cell, Column, Row, Table, Text};

/// Lays out the events, the requests and the application's lines by time. Each host has a column, and the events have the last.
///
/// Under the scheduler, the lines of one instant come before the requests that leave then, and a fault that a request sets off
/// comes after it. The sort keeps that order.
pub(super) fn timeline(case: &TryRecord) -> Vec<Block> {
    if case.events.is_empty() {
        return Vec::new();
    }
    let mut hosts = Vec::from_iter(case.requests.iter().map(|request| &request.host));
    hosts.stable_sort();
    hosts.dedup();

    let row = |at_ns: u64, class, lane: usize, text: Text| {
        let mut cells = vec![Cell::from(String::new()); hosts.len() + 2];
        cells[0] = format!("{} s", seconds(at_ns)).into();
        cells[lane + 1] = text.into();
        (at_ns, Row { class, cells })
    };
    let requests = case.requests.iter().map(|request| {
        let lane = hosts.iter().position(|host| **host == request.host).unwrap_or(0);
        let response = request.response.as_ref().map_or(Text::bold("no response"), Text::from);
        row(request.at_ns, "", lane, Text::from(&request.what).and(" → ").and(response))
    });
    let events = case.events.iter().map(|event| {
        let class = if Some(event.at_ns) == case.fault_ns { "fault" } else { "" };
        row(event.at_ns, class, hosts.len(), Text::from(&event.what))
    });
    let lines = case.log.iter().map(|line| {
        row(
            line.at_ns,
            "line",
            hosts.len(),
            Text::from(format!("{} printed ", line.host)).and(Text::code(&line.text)),
        )
    });
    let mut rows = Vec::from_iter(lines.chain(requests).chain(events));
    rows.stable_sort_by_key(|(at_ns, _)| *at_ns);

    let mut columns = vec![Column::figures("simulated time")];
    columns.extend(hosts.iter().map(|host| Column::words(format!("requests of {host}"))));
    columns.push(Column::words("event"));
    let table = Table { class: "course", columns, rows: rows.into_iter().map(|(_, row)| row).collect() };

    let note = "Only the requests and lines around the fault and after the application's return are shown, without heartbeats and empty fetches.";
    let mut blocks = vec![Block::Subheading("Requests and events".into()), Block::Table(table)];
    blocks.extend((!hosts.is_empty()).then(|| Block::note(note)));
    blocks
}

/// Lists the first cases of one kind of harm, in words and with their contents.
pub(super) fn harm(harm: &HarmRecord) -> Vec<Block> {
    let columns = ["id", "", "where", "key", "value"].map(Column::words);
    let mut table = Table { class: "harmed", ..Table::new(columns) };
    for record in &harm.records {
        let code = |text: &Option<String>| text.as_deref().map_or(Text::from(""), Text::code);
        let texts = [
            code(&record.id),
            record.role.into(),
            Text::from(&record.place),
            code(&record.key),
            code(&record.value),
        ];
        table.rows.push(Row { class: record.role, cells: texts.map(Cell::from).into() });
    }

    let mut blocks =
        vec![Block::Subheading(harm.tally().into()), Block::list_of_class("evidence", &harm.examples)];
    blocks.extend((!table.rows.is_empty()).then_some(Block::Table(table)));
    blocks
}
