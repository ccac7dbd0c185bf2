//! Renders a test as a self-contained HTML page.

use trial_text::format::{count, seconds, span};

use super::{HarmRecord, RECORD_FILE, TestRecord, TestVerdict, TryOutcome, TryRecord, evidence};
use crate::layout::{
    Block, Cell, Column, PAGE_END, Section, Table, Text, ToHtml, blocks_to_html, esc, page_start, strip,
};

/// The most tries on a page. The JSON file holds all.
const TRIES_MAX: usize = 200;

const STYLE: &str = "\
.badge.unjudged { background: var(--soft); color: var(--amber); }
.finding { border-left: 4px solid var(--bad); padding-left: 14px; white-space: pre-wrap; overflow-wrap: anywhere; }
.finding.open { border-color: var(--amber); }
.outcome { text-align: left; }
.outcome.held { color: var(--good); }
.outcome.failed { color: var(--bad); font-weight: 600; }
.outcome.missed { color: var(--label); }
header .strip { margin-top: 20px; }
#tries table { width: 100%; }
#tries tbody th { white-space: nowrap; }
.course, .harmed { width: 100%; }
.course td:first-child { white-space: nowrap; }
.course .strike td { background: var(--soft); color: var(--bad); font-weight: 600; }
.harmed .input td { background: var(--soft); }
.harmed td:last-child code { white-space: pre-wrap; overflow-wrap: anywhere; }
#details summary + * { margin-top: 10px; }
h4 { font-size: 13px; margin: 16px 0 2px; color: var(--label); }
";

impl TestRecord {
    /// Renders the HTML report.
    pub fn to_html(&self) -> String {
        let mut tries = self.worst_first();
        tries.truncate(TRIES_MAX);

        let details = tries.iter().map(|tried| self.details(tried)).collect();
        let reservations = Vec::from_iter(self.reservations.iter().map(|it| it.what.clone()));
        let failure = |tried| {
            Section::new(
                "failure",
                Text::from("The failure in ").and(Text::code(&self.title(tried))),
                course(tried),
            )
        };
        let sections = [
            self.leading_try().map(failure).unwrap_or_default(),
            sentences("reservations", "Reservations", &reservations),
            sentences("checked", "What was checked", &self.checked),
            sentences("not-checked", "What was not checked", &self.not_checked),
            self.overview(&tries),
            Section::new("details", "Each try", details),
        ];

        let mut out = page_start(&format!("{}: {}", self.app, self.badge()), STYLE);
        out += &self.header();
        out.extend(sections.iter().map(Section::to_html));
        out + PAGE_END
    }

    fn badge(&self) -> &'static str {
        if self.reserved_pass().is_some() { "pass, with reservations" } else { self.verdict.word() }
    }

    fn header(&self) -> String {
        let (class, result) = match self.verdict {
            TestVerdict::Pass if !self.reservations.is_empty() => ("unjudged", "It kept"),
            TestVerdict::Pass => ("pass", "It kept"),
            TestVerdict::Fail => ("fail", "It did not keep"),
            TestVerdict::Unjudged => ("unjudged", "There is no verdict on"),
        };
        let about = format!("{result} the promise {}, {}.", self.promise, self.extent());

        let mut blocks = vec![Block::Paragraph { class: "about", text: about.into() }];
        blocks.extend(finding(
            self.why.as_deref(),
            self.fix.as_ref().zip(self.mistake.as_ref()),
            self.verdict == TestVerdict::Fail,
        ));
        blocks.extend(self.repeat.as_deref().map(command));

        let took = span(self.wall_ns);
        format!(
            "<header>\n<h1>{} <span class=\"badge {class}\">{}</span></h1>\n{}{}</header>\n",
            esc(&self.app),
            self.badge(),
            blocks_to_html(&blocks),
            strip([("real time", took.as_str()), ("commit", self.commit.as_str())]),
        )
    }

    fn overview(&self, tries: &[&TryRecord]) -> Section {
        if tries.is_empty() {
            return Section::default();
        }
        let mut table = Table::new([
            Column::names("try"),
            Column::words("outcome"),
            Column::words("fault"),
            Column::figures("inputs"),
            Column::figures("outputs"),
            Column::words("harm"),
            Column::figures("longest stall"),
            Column::figures("real time"),
        ]);
        for tried in tries {
            let harms: Vec<String> = tried.harms.iter().map(HarmRecord::tally).collect();
            table.push([
                Text::code(&self.title(tried)).into(),
                outcome(tried.outcome),
                Cell::from(&tried.about),
                count(tried.inputs).into(),
                count(tried.outputs).into(),
                harms.join(", ").into(),
                tried.stall().into(),
                span(tried.wall_ns).into(),
            ]);
        }

        let note = "Each try has a new cluster. A missed try shows nothing. Repeating a \
                    try aims the same fault at the same request, but the application's own timing may differ.";
        let mut blocks = vec![Block::Table(table), Block::note(note)];
        blocks.extend(Block::left_out(self.tries.len(), TRIES_MAX, RECORD_FILE));
        Section::new("tries", "Tries", blocks)
    }

    fn details(&self, tried: &TryRecord) -> Block {
        let is_failure = tried.outcome.is_failure();
        let facts = format!(
            "{}; {} of simulated time; seed {}",
            tried.traffic(),
            span(tried.simulated_ns),
            tried.seed
        );
        let mut blocks = vec![Block::paragraph(Text::from(&tried.about).aside(facts))];
        blocks.extend(finding(
            tried.why.as_deref(),
            tried.fix.as_ref().zip(tried.mistake.as_ref()),
            is_failure,
        ));

        let is_leading = self.leading_try().is_some_and(|leading| std::ptr::eq(leading, tried));
        blocks.extend(if is_leading { Vec::new() } else { course(tried) });
        blocks.extend(output(tried));

        let commands = tried.commands();
        blocks.extend((!commands.is_empty()).then(|| Block::Subheading("Commands".into())));
        blocks.extend(commands.iter().map(|(_, words)| command(words)));

        let summary = Text::code(&self.title(tried)).aside(tried.outcome.word());
        Block::Details { summary, is_open: is_leading, blocks }
    }
}

fn course(tried: &TryRecord) -> Vec<Block> {
    evidence::timeline(tried).into_iter().chain(tried.harms.iter().flat_map(evidence::harm)).collect()
}

fn sentences(id: &'static str, title: &str, sentences: &[String]) -> Section {
    Section::new(id, title, Vec::from_iter((!sentences.is_empty()).then(|| Block::list(sentences))))
}

fn finding(why: Option<&str>, fix: Option<(&String, &String)>, is_failure: bool) -> Vec<Block> {
    let class = if is_failure { "finding" } else { "finding open" };
    let why = why.map(|why| Block::Paragraph { class, text: why.into() });
    let fix = fix.map(|(fix, name)| Block::paragraph(Text::bold("Fix: ").and(fix).aside(Text::code(name))));
    why.into_iter().chain(fix).collect()
}

fn command(words: &str) -> Block {
    Block::html(format!("<pre class=\"command\">{}</pre>\n", esc(words)))
}

fn outcome(outcome: TryOutcome) -> Cell {
    let class = match outcome {
        TryOutcome::Held => "outcome held",
        TryOutcome::Harmed | TryOutcome::Stuck => "outcome failed",
        TryOutcome::Missed => "outcome missed",
    };
    Cell::of_class(class, outcome.word())
}

fn output(tried: &TryRecord) -> [Block; 2] {
    let lines =
        tried.output.iter().map(|line| format!("{:>9} s  {}  {}", seconds(line.at_ns), line.host, line.text));
    let lines: Vec<String> = lines.collect();
    let shown =
        if lines.is_empty() { Block::nothing("It printed nothing.") } else { Block::Code(lines.join("\n")) };
    [Block::Subheading("The application's last lines".into()), shown]
}
