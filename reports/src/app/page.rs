//! Renders a test as a self-contained HTML page.

use trial_text::format::{count, seconds, span};

use super::{HarmRecord, RECORD_FILE, TestRecord, TryOutcome, TryRecord, evidence, sequence};
use crate::layout::{Block, Cell, Column, Section, Table, Text, ToHtml, strip};
use crate::{Answer, Page, Verdict};

/// The most test cases on a page. The JSON file holds all.
const CASES_MAX: usize = 200;

const STYLE: &str = "\
.happened code { font-size: 0.9em; }
.lead .note { margin: 0 0 6px; }
.outcome { text-align: left; }
.outcome.passed { color: var(--good); }
.outcome.failed { color: var(--bad); font-weight: 600; }
.outcome.missed { color: var(--label); }
#cases table { width: 100%; min-width: 820px; }
#cases .strip { margin-top: 12px; }
table.course, .harmed { width: 100%; min-width: 620px; }
.course td:first-child { white-space: nowrap; }
.course .line code { white-space: pre-wrap; overflow-wrap: anywhere; color: var(--label); }
.course .fault td { background: var(--soft); color: var(--bad); font-weight: 600; }
.harmed .input td { background: var(--soft); }
.harmed td:last-child code { white-space: pre-wrap; overflow-wrap: anywhere; }
#details summary { overflow-wrap: anywhere; }
#details summary + * { margin-top: 10px; }
h4 { font-size: 13px; margin: 16px 0 2px; color: var(--label); }
";

impl TestRecord {
    /// Renders the HTML report.
    pub fn to_html(&self) -> String {
        let mut cases = self.worst_first();
        cases.truncate(CASES_MAX);

        let checked = &self.checked;
        let warnings = if self.verdict == Verdict::Fail { self.warnings() } else { Vec::new() };
        let sections = vec![
            self.leading_case().map(|case| self.failure(case)).unwrap_or_default(),
            list("warnings", "Warnings", &warnings),
            self.overview(&cases),
            list("checked", "What was checked", checked),
            list("not-checked", "What was not checked", &self.limits()),
            Section::new("details", "Each test case", cases.iter().map(|case| self.details(case)).collect()),
        ];

        let qualification = self.qualification().map_or(String::new(), |words| format!(", {words}"));
        let page = Page {
            title: format!("{}: {}{qualification}", self.app, self.verdict.word()),
            style: [STYLE, sequence::STYLE].concat(),
            answer: self.answer(),
            picture: self.picture().unwrap_or_default(),
            sections,
            ..Page::default()
        };
        page.to_html()
    }

    /// Renders the picture of the leading failure, or else of a fault that the application survived.
    fn picture(&self) -> Option<String> {
        let case = self.leading_case().or_else(|| self.typical_case())?;
        let picture = sequence::draw(case)?;
        Some(match self.verdict {
            Verdict::Fail => picture,
            _ => Block::note(format!("One of the test cases: {}.", case.about)).to_html() + &picture,
        })
    }

    /// Picks the test case that shows a pass best. That is one with duplicates or losses that the guarantee
    /// allows, or else a kill after a write.
    fn typical_case(&self) -> Option<&TryRecord> {
        let passed =
            self.tries.iter().filter(|case| case.outcome == TryOutcome::Held && case.fault_ns.is_some());
        passed.min_by_key(|case| (case.account.tolerated == 0, !case.name.contains("kill-after:Produce")))
    }

    fn failure(&self, case: &TryRecord) -> Section {
        let title = Text::from("The failed test case ").and(Text::code(&self.title(case)));
        Section::new("failure", title, course(case))
    }

    fn overview(&self, cases: &[&TryRecord]) -> Section {
        if cases.is_empty() {
            return Section::default();
        }
        let mut table = Table::new([
            Column::names("test case"),
            Column::words("result"),
            Column::words("fault"),
            Column::figures("inputs"),
            Column::figures("outputs"),
            Column::words("damage"),
            Column::figures("longest stall"),
            Column::figures("real time"),
        ]);
        for case in cases {
            let harms: Vec<String> = case.harms.iter().map(HarmRecord::tally).collect();
            table.push([
                Text::code(&self.title(case)).into(),
                outcome(case.outcome),
                case.about.clone().into(),
                count(case.inputs).into(),
                count(case.outputs).into(),
                harms.join(", ").into(),
                case.stall().into(),
                span(case.wall_ns).into(),
            ]);
        }

        let timing = if cases.iter().all(|case| case.trace_hash.is_some()) {
            "The seed decides the order of the application's threads."
        } else {
            "Repeating a test case injects the same fault at the same request, but the application's own timing may differ."
        };
        let note = format!("Each test case has a new cluster. `no-faults` is the control run. {timing}");
        let mut blocks = vec![Block::Table(table), Block::note(note)];
        blocks.extend(Block::left_out(self.tries.len(), CASES_MAX, RECORD_FILE));
        blocks.push(strip(&[("real time", &span(self.wall_ns)), ("commit", &self.commit)]));
        Section::new("cases", "Test cases", blocks)
    }

    fn details(&self, case: &TryRecord) -> Block {
        let mut facts =
            format!("{}; {} of simulated time; seed {}", case.traffic(), span(case.simulated_ns), case.seed);
        if let Some(mistake) = &case.mistake {
            facts += &format!("; mistake `{mistake}`");
        }
        let mut blocks = vec![Block::paragraph(Text::from(&case.about).aside(facts))];

        // The top of the page has the rest of the leading one.
        let is_leading = self.leading_case().is_some_and(|leading| std::ptr::eq(leading, case));
        if !is_leading {
            blocks.push(Block::html(Answer::of_case(case).finding().into()));
            blocks.extend(course(case));
        }
        blocks.extend(output(case));

        let commands = case.commands();
        if !commands.is_empty() {
            blocks.push(Block::Subheading("Commands".into()));
            blocks.extend(commands.iter().map(|(_, words)| Block::Command(words.clone())));
        }

        let summary = Text::code(&self.title(case)).aside(case.outcome.label());
        Block::Details { summary, is_open: is_leading, blocks }
    }
}

fn course(case: &TryRecord) -> Vec<Block> {
    evidence::timeline(case).into_iter().chain(case.harms.iter().flat_map(evidence::harm)).collect()
}

fn list(id: &str, title: &str, sentences: &[String]) -> Section {
    if sentences.is_empty() {
        Section::default()
    } else {
        Section::new(id, title, vec![Block::list(sentences)])
    }
}

fn outcome(outcome: TryOutcome) -> Cell {
    let class = match outcome {
        TryOutcome::Held => "outcome passed",
        TryOutcome::Harmed | TryOutcome::Stuck => "outcome failed",
        TryOutcome::Missed => "outcome missed",
    };
    Cell::of_class(class, outcome.label())
}

fn output(case: &TryRecord) -> [Block; 2] {
    let lines =
        case.output.iter().map(|line| format!("{:>9} s  {}  {}", seconds(line.at_ns), line.host, line.text));
    let lines: Vec<String> = lines.collect();
    let shown =
        if lines.is_empty() { Block::nothing("It printed nothing.") } else { Block::Code(lines.join("\n")) };
    [Block::Subheading("The application's last lines".into()), shown]
}
