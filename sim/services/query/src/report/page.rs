//! Shows queries in a run's report.

use std::cmp::Reverse;

use super::{QueryRecord, QueryResult, TaskRecord, topology};
use crate::RunRecord;
use crate::axis::TimeAxis;
use crate::impact_lanes::{LAG_CURVES_MAX, lag_chart};
use crate::markup::{esc, shortened};
use crate::page::left_out;
use trial_text::format::{bytes, count, counted, seconds, span};

const TASKS_MAX: usize = 48;
const CELL_CHARS_MAX: usize = 300;

pub(crate) fn section(record: &RunRecord, time: TimeAxis) -> String {
    if record.queries.is_empty() {
        return String::new();
    }
    format!(
        "<section id=\"queries\">\n<style>\n{}</style>\n<h2>Queries</h2>\n\
         <p>Each query is a Kafka Streams application, with one task per sub-topology and partition. In the drawings, \
         topics are round, steps with a store are green, and a dashed line is a lookup.</p>\n{}</section>\n",
        include_str!("style.css"),
        String::from_iter(record.queries.iter().map(|query| entry(query, record, time)))
    )
}

fn entry(query: &QueryRecord, record: &RunRecord, time: TimeAxis) -> String {
    let mut tasks = Vec::from_iter(&query.tasks);
    tasks.sort_by_key(|task| Reverse(task.lag_max()));
    let worst = tasks.iter().take(LAG_CURVES_MAX).map(|task| (task.id.as_str(), task.lag.as_slice()));
    format!(
        "<h3>{} <small>{}</small></h3>\n<pre>{}</pre>\n<p>{}.<br>{}.</p>\n{}\
         <h4>Lag per task <small>offsets not yet processed; at most the worst {LAG_CURVES_MAX} tasks</small></h4>\n\
         <div class=\"scroll\">\n{}</div>\n{}{}",
        esc(&query.title()),
        esc(&query.guarantee),
        esc(&query.sql),
        query.records_in_words(),
        esc(&query.tasks_in_words()),
        topology::draw(query),
        lag_chart(
            "Lag per task",
            &Vec::from_iter(worst),
            tasks.first().map_or(0, |task| task.lag_max()),
            record,
            time
        ),
        task_table(&query.tasks),
        result(&query.result),
    )
}

fn task_table(tasks: &[TaskRecord]) -> String {
    format!(
        "<div class=\"scroll\">\n<table class=\"numbers\">\n<thead><tr><th class=\"text\">task</th><th>processed</th>\
         <th>late</th><th>highest lag</th><th>last lag</th><th>restored records</th><th>time restoring</th>\
         <th>stored keys</th><th>store size</th><th class=\"text\">ran on</th></tr></thead>\n<tbody>\n{}</tbody>\n\
         </table>\n</div>\n{}",
        String::from_iter(tasks.iter().take(TASKS_MAX).map(task_row)),
        left_out(tasks.len(), TASKS_MAX, "record.json")
    )
}

fn task_row(task: &TaskRecord) -> String {
    let ((entries, size), (records, took_ns)) = (task.stored(), task.restored());
    let flow =
        [task.processed, task.late, task.lag_max(), task.lag.last().map_or(0, |(_, lag)| *lag)].map(count);
    let pair =
        |applies: bool, cells: [String; 2]| cells.map(|cell| if applies { cell } else { "–".to_owned() });
    let restored = pair(records > 0, [count(records), span(took_ns)]);
    let stored = pair(!task.stores.is_empty(), [count(entries), bytes(size)]);
    let hosts =
        task.restorations.iter().map(|start| format!("{} from {} s", start.instance, seconds(start.at_ns)));
    format!(
        "<tr><th>{}</th><td>{}</td><td class=\"text hosts\">{}</td></tr>\n",
        esc(&task.id),
        [&flow[..], &restored, &stored].concat().join("</td><td>"),
        esc(&shortened(&Vec::from_iter(hosts).join(", "), CELL_CHARS_MAX))
    )
}

fn result(result: &QueryResult) -> String {
    let cell = |text: &Option<String>| {
        format!(
            "<td class=\"text\"><code>{}</code></td>",
            esc(&shortened(text.as_deref().unwrap_or("null"), CELL_CHARS_MAX))
        )
    };
    let rows = result.rows.iter().map(|row| format!("<tr>{}{}</tr>\n", cell(&row.key), cell(&row.value)));
    format!(
        "<details><summary>Result <small>{} of {} in {}</small></summary>\n<table>\n<thead><tr><th class=\"text\">key</th>\
         <th class=\"text\">value</th></tr></thead>\n<tbody>\n{}</tbody>\n</table></details>\n",
        result.rows.len(),
        counted(result.row_count, "row"),
        esc(&result.topic),
        String::from_iter(rows)
    )
}
