//! Renders a sizing record as a self-contained HTML page without scripts.

use crate::lead::lead;
use crate::outline::sections;
use crate::{SizeRecord, opening, to_strimzi, verdict};
use trial_reports::layout::{Length, PAGE_END, ToHtml, esc, menu, page_start, prose, unbroken};
use trial_reports::{PAGE_FILE, ReportFiles};

/// The file with the node pools, which only some answers have.
pub const STRIMZI_FILE: &str = "node-pools.yaml";

/// The main file of the report.
pub const SIZE_FILE: &str = "size.json";

/// Renders the record, any [`STRIMZI_FILE`] and the page.
pub fn files(record: &SizeRecord) -> ReportFiles {
    let json = serde_json::to_string_pretty(record).expect("a record has string keys only");
    let mut files = vec![(SIZE_FILE.to_owned(), json + "\n")];
    files.extend(to_strimzi(record).map(|yaml| (STRIMZI_FILE.to_owned(), yaml)));
    files.push((PAGE_FILE.to_owned(), to_html(record)));
    files
}

/// Renders the answer as a page.
pub fn to_html(record: &SizeRecord) -> String {
    let (class, badge) = match (record.interrupted, record.met) {
        (true, _) => ("caveat", "⚠ interrupted"),
        _ if record.runs.is_empty() && record.suffices() => ("caveat", "⚠ not simulated"),
        _ if record.is_undecided() => ("caveat", "⚠ only a measurement can decide"),
        (false, true) => ("pass", "✓ meets the goal in simulation"),
        (false, false) => ("fail", "✗ misses the goal"),
    };
    let headline = record.first_sentence();
    let sections = Vec::from_iter(sections(record));

    let mut out = page_start(&format!("Sizing: {}", record.cluster.name), include_str!("style.css"));
    out += &menu(&sections);
    out += &format!(
        "<header>\n<p><span class=\"badge {class}\">{badge}</span></p>\n<h1 class=\"answer\">{}</h1>\n",
        prose(&unbroken(&headline))
    );
    out += &verdict::reasons(record).to_html();
    out += &lead(record);
    out += &verdict::figures(record).to_html();
    out += &opening::caveats(record, Length::Full).to_html();
    out += "</header>\n";
    out.extend(sections.iter().map(ToHtml::to_html));

    let commit = esc(&record.commit);
    out + &format!("<footer class=\"note\">Trial {commit}</footer>\n") + PAGE_END
}
