//! Shows queries in a run's report.

use std::cmp::Reverse;

use trial_run_record::ResultSet;
use trial_run_record::layout::{Block, Cell, Column, LagChart, Section, Table, Text, Topology, shortened};
use trial_sorted::Sort;
use trial_text::format::{bytes, count, counted, moment, span};

use super::{QueryRecord, TaskRecord};

const LAG_TITLE: &str = "Lag per task";
const TASKS_MAX: usize = 48;
const CELL_CHARS_MAX: usize = 300;

pub(super) fn section(queries: &[QueryRecord]) -> Section {
    let mut blocks = vec![Block::paragraph(
        "Each query is a Kafka Streams application, with one task per sub-topology and partition. In the \
             drawings, topics are round, steps with a store are green, and a dashed line is a lookup.",
    )];
    blocks.extend(queries.iter().flat_map(entry));
    Section::new("queries", "Queries", blocks)
}

fn entry(query: &QueryRecord) -> Vec<Block> {
    let about_lag = format!("offsets not yet processed; at most the worst {} tasks", LagChart::CURVES_MAX);
    let mut blocks = vec![
        Block::heading(Text::from(query.title()).aside(query.guarantee.as_str())),
        Block::Code(query.sql.clone()),
        Block::paragraph(format!("{}.", query.records_in_words())),
        Block::paragraph(format!("{}.", query.tasks_in_words())),
        Block::Topology(Topology {
            application_id: query.application_id.clone(),
            parts: query.topology.clone(),
        }),
        Block::Subheading(Text::from(LAG_TITLE).aside(about_lag)),
        lag(&query.tasks),
        Block::Table(task_table(&query.tasks)),
    ];
    blocks.extend(Block::left_out(query.tasks.len(), TASKS_MAX, "record.json"));
    blocks.push(result(&query.result));
    blocks
}

fn lag(tasks: &[TaskRecord]) -> Block {
    let mut tasks = Vec::from_iter(tasks);
    tasks.stable_sort_by_key(|task| Reverse(task.lag_max()));
    let worst = tasks.iter().take(LagChart::CURVES_MAX).map(|task| (task.id.clone(), task.lag.clone()));
    Block::Lag(LagChart { title: LAG_TITLE.to_owned(), curves: worst.collect() })
}

fn task_table(tasks: &[TaskRecord]) -> Table {
    let figures = [
        "processed",
        "late",
        "highest lag",
        "last lag",
        "restored records",
        "time restoring",
        "stored keys",
        "store size",
    ];
    let columns = [Column::names("task")].into_iter().chain(figures.map(Column::figures));

    let mut table = Table::numbers(columns.chain([Column::words("ran on")]));
    for task in tasks.iter().take(TASKS_MAX) {
        table.push(task_row(task));
    }
    table
}

fn task_row(task: &TaskRecord) -> Vec<Cell> {
    let pair =
        |applies: bool, cells: [String; 2]| cells.map(|cell| if applies { cell } else { "–".to_owned() });
    let (entries, size) = task.stored();
    let (records, took_ns) = task.restored();
    let last_lag = task.lag.last().map_or(0, |(_, lag)| *lag);

    let mut cells = vec![Cell::from(task.id.as_str())];
    cells.extend([task.processed, task.late, task.lag_max(), last_lag].map(count).map(Cell::from));
    cells.extend(pair(records > 0, [count(records), span(took_ns)]).map(Cell::from));
    cells.extend(pair(!task.stores.is_empty(), [count(entries), bytes(size)]).map(Cell::from));

    let hosts =
        task.restorations.iter().map(|start| format!("{} from {}", start.instance, moment(start.at_ns)));
    cells.push(Cell::of_class("text hosts", shortened(&Vec::from_iter(hosts).join(", "), CELL_CHARS_MAX)));
    cells
}

fn result(result: &ResultSet) -> Block {
    let cell =
        |text: &Option<String>| Text::code(&shortened(text.as_deref().unwrap_or("null"), CELL_CHARS_MAX));
    let mut table = Table::new(["key", "value"].map(Column::words));
    for row in &result.rows {
        table.push([cell(&row.key), cell(&row.value)]);
    }

    let shown = format!("{} of {} in {}", result.rows.len(), counted(result.row_count, "row"), result.topic);
    Block::folded(Text::from("Result").aside(shown), vec![Block::Table(table)])
}
