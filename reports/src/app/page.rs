//! Renders a test as a self-contained HTML page.

use trial_text::format::{count, counted, seconds, span};

use super::answer::Answer;
use super::{HarmRecord, RECORD_FILE, TestRecord, TryOutcome, TryRecord, evidence, sequence};
use crate::Verdict;
use crate::layout::{
    Block, Cell, Column, Labelled, PAGE_END, Section, Table, Text, ToHtml, esc, menu, page_start, prose,
    strip,
};

/// The most test cases on a page. The JSON file holds all.
const CASES_MAX: usize = 200;

const STYLE: &str = "\
.happened code { font-size: 0.9em; }
header.run p { margin: 4px 0; }
header.run .extent { color: var(--label); }
.lead .note { margin: 0 0 6px; }
.lead + .labelled { margin-top: 20px; }
.outcome { text-align: left; }
.outcome.passed { color: var(--good); }
.outcome.failed { color: var(--bad); font-weight: 600; }
.outcome.missed { color: var(--label); }
#cases table { width: 100%; min-width: 820px; }
#cases .strip { margin-top: 12px; }
table.course, .harmed { width: 100%; min-width: 620px; }
.course td:first-child { white-space: nowrap; }
.course .fault td { background: var(--soft); color: var(--bad); font-weight: 600; }
.harmed .input td { background: var(--soft); }
.harmed td:last-child code { white-space: pre-wrap; overflow-wrap: anywhere; }
#details summary { overflow-wrap: anywhere; }
#details summary + * { margin-top: 10px; }
h4 { font-size: 13px; margin: 16px 0 2px; color: var(--label); }
@media screen and (max-width: 640px) { header.run p:not(.happened) { font-size: 14px; line-height: 1.4; } }
";

impl TestRecord {
    /// Renders the HTML report.
    pub fn to_html(&self) -> String {
        let mut cases = self.worst_first();
        cases.truncate(CASES_MAX);

        let checked = &self.checked;
        let warnings = if self.verdict == Verdict::Fail { self.warnings() } else { Vec::new() };
        let sections = [
            self.leading_case().map(|case| self.failure(case)).unwrap_or_default(),
            list("warnings", "Warnings", &warnings),
            self.overview(&cases),
            list("checked", "What was checked", checked),
            list("not-checked", "What was not checked", &self.limits()),
            Section::new("details", "Each test case", cases.iter().map(|case| self.details(case)).collect()),
        ];

        let answer = Answer::of(self);
        let mut out =
            page_start(&format!("{}: {}", self.app, self.badge().1), &[STYLE, sequence::STYLE].concat());
        out += &menu(&sections);
        out += &self.header(&answer);
        out += &self.lead();
        out += &caveats(&answer);
        out.extend(sections.iter().map(Section::to_html));
        out + PAGE_END
    }

    /// Returns the class and the words of the verdict.
    fn badge(&self) -> (&'static str, String) {
        match self.verdict {
            Verdict::Pass if self.has_warnings() => {
                ("caveat", format!("pass, with {}", counted(self.reservations.len() as u64, "warning")))
            }
            Verdict::Pass => ("pass", "✓ pass".to_owned()),
            Verdict::Fail => ("fail", "✗ fail".to_owned()),
            Verdict::Inconclusive => ("caveat", "inconclusive".to_owned()),
        }
    }

    fn header(&self, answer: &Answer) -> String {
        let result = match self.verdict {
            Verdict::Pass => "it passed",
            Verdict::Fail => "it failed",
            Verdict::Inconclusive => "the result is inconclusive",
        };
        let mut about = format!("Tested for {}, {result} {}", self.promise, self.extent());
        if let Some(brokers) = &self.brokers {
            about += &format!(", on {brokers}");
        }

        let (class, badge) = self.badge();
        format!(
            "<header class=\"run\">\n<h1>{} <span class=\"badge {class}\">{badge}</span></h1>\n\
             <p class=\"extent\">{}.</p>\n{}</header>\n",
            esc(&self.app),
            esc(&about),
            finding(answer),
        )
    }

    /// Renders the picture of the leading failure, or else of a fault that the application survived.
    fn lead(&self) -> String {
        let Some(case) = self.leading_case().or_else(|| self.typical_case()) else { return String::new() };
        let Some(picture) = sequence::draw(case) else { return String::new() };
        let caption = match self.verdict {
            Verdict::Fail => String::new(),
            _ => format!("<p class=\"note\">One of the test cases: {}.</p>\n", prose(&case.about)),
        };
        format!("<div class=\"lead\">\n{caption}{picture}</div>\n")
    }

    /// Picks the test case that shows a pass best. That is one with duplicates or losses that the guarantee
    /// allows, or else a kill after a write.
    fn typical_case(&self) -> Option<&TryRecord> {
        let passed =
            self.tries.iter().filter(|case| case.outcome == TryOutcome::Held && case.fault_ns.is_some());
        passed.min_by_key(|case| (case.account.tolerated == 0, !case.name.contains("kill-after:Produce")))
    }

    fn failure(&self, case: &TryRecord) -> Section {
        let mut blocks = Vec::new();
        if let Some(repeat) = &self.repeat {
            blocks.extend([Block::paragraph("Run only this test case again:"), command(repeat)]);
        }
        blocks.extend(course(case));
        Section::new(
            "failure",
            Text::from("The failed test case ").and(Text::code(&self.title(case))),
            blocks,
        )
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

        let note = "Each test case has a new cluster. `no-faults` is the control run. Repeating a test case injects \
                    the same fault at the same request, but the application's own timing may differ.";
        let mut blocks = vec![Block::Table(table), Block::note(note)];
        blocks.extend(Block::left_out(self.tries.len(), CASES_MAX, RECORD_FILE));
        let took = span(self.wall_ns);
        blocks.push(Block::html(strip([("real time", took.as_str()), ("commit", self.commit.as_str())])));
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
            blocks.push(Block::html(finding(&Answer::of_case(case))));
            blocks.extend(course(case));
        }
        blocks.extend(output(case));

        let commands = case.commands();
        if !commands.is_empty() {
            blocks.push(Block::Subheading("Commands".into()));
            blocks.extend(commands.iter().map(|(_, words)| command(words)));
        }

        let summary = Text::code(&self.title(case)).aside(case.outcome.label());
        Block::Details { summary, is_open: is_leading, blocks }
    }
}

fn course(case: &TryRecord) -> Vec<Block> {
    evidence::timeline(case).into_iter().chain(case.harms.iter().flat_map(evidence::harm)).collect()
}

fn list(id: &'static str, title: &str, sentences: &[String]) -> Section {
    if sentences.is_empty() {
        Section::default()
    } else {
        Section::new(id, title, vec![Block::list(sentences)])
    }
}

/// Renders what happened, why, and what to change.
fn finding(answer: &Answer) -> String {
    let mut out = String::new();
    for (index, sentence) in answer.happened.iter().enumerate() {
        let class = if index == 0 { " class=\"happened\"" } else { "" };
        out += &format!("<p{class}>{}</p>\n", prose(sentence));
    }

    let mut rows = Labelled::default();
    rows.add("WHY", &answer.why);
    rows.add("FIX", &answer.fix);
    out + &rows.to_html()
}

fn caveats(answer: &Answer) -> String {
    let mut rows = Labelled::default();
    rows.add("WARNING", &answer.warnings);
    rows.add("ALSO", &answer.also);
    rows.add("recovery", &answer.recovery);
    rows.to_html()
}

fn command(words: &str) -> Block {
    Block::html(format!("<pre class=\"command\">{}</pre>\n", esc(words)))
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
