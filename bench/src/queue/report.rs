//! Renders a comparison of queues for the terminal, and as a page.

use trial_reports::layout::{Block, Column, Grid, Section, Table, ToHtml, strip};
use trial_reports::{
    Answer, BENCH_STYLE, MARKDOWN_FILE, PAGE_FILE, Page, Part, ReportFiles, Tolerance, Verdict,
    latency_chart, note_in_words, settings_section, with_verdict,
};
use trial_text::format::{count, precise_span};

use super::record::{Contender, QUEUE_FILE, QueueRecord};

const NONE: &str = "–";
const BEHIND: &str = "* fell behind, so these times reflect the length of the run";
const MEANINGS: &str = "Times count from a job's intended send time to the end of its work. The rate and the idle \
                        workers are averages over the time in which jobs were sent, and the backlog is that at its \
                        end. A consumer group's worker keeps a failed job for its retry; the others hand it back.";

type Line = (&'static str, fn(&Contender) -> String);

const LINES: [Line; 13] = [
    ("times are", |it| it.target.kind.time().to_owned()),
    ("partitions", |it| it.partitions.map_or("1 queue".to_owned(), |partitions| count(partitions.into()))),
    ("jobs finished", |it| it.figures.rate_in_words()),
    ("send to finish, p50", |it| time(it, it.figures.latency.percentile(500_000))),
    ("send to finish, p90", |it| time(it, it.figures.latency.percentile(900_000))),
    ("send to finish, p99", |it| time(it, it.figures.latency.percentile(990_000))),
    ("send to finish, max", |it| time(it, it.figures.latency.max())),
    ("idle workers", |it| it.figures.idle_in_words()),
    ("retries", |it| count(it.figures.retries)),
    ("redeliveries", |it| count(it.figures.redeliveries)),
    ("jobs given up", |it| count(it.figures.given_up)),
    ("backlog", |it| count(it.figures.backlog)),
    ("jobs left undone", |it| count(it.figures.unfinished)),
];

fn time(contender: &Contender, ns: Option<u64>) -> String {
    let mark = if contender.figures.fell_behind() { "*" } else { "" };
    ns.map_or(NONE.to_owned(), |ns| precise_span(ns) + mark)
}

impl QueueRecord {
    /// Renders the targets, the work, the table, the caveats and the answer. An answer that is no pass comes first.
    pub fn to_text(&self, tolerance: &Tolerance) -> String {
        let answer = self.answer(tolerance);
        let mut out = format!("{}\n{}\n\n{}\n", answer.subject, self.work, answer.table);
        for note in &self.notes {
            out += &format!("note: {}\n", note_in_words(note));
        }

        let headline = answer.happened.concat();
        let gaps = answer.lines(&[Part::Gaps, Part::Warnings]).to_text();
        let text = match self.verdict {
            Some(Verdict::Pass) | None => format!("{out}{gaps}\n{headline}"),
            Some(Verdict::Fail | Verdict::Inconclusive) => format!("{headline}\n{gaps}\n{}", out.trim_end()),
        };
        // A server chooses its own name.
        text.chars().filter(|letter| *letter == '\n' || !letter.is_control()).collect()
    }

    /// Renders the record, its Markdown and its page.
    pub fn files(&self, tolerance: &Tolerance) -> ReportFiles {
        let json = serde_json::to_string_pretty(self).expect("a record has string keys only");
        let answer = self.answer(tolerance);
        vec![
            (QUEUE_FILE.to_owned(), json + "\n"),
            (MARKDOWN_FILE.to_owned(), answer.to_markdown()),
            (PAGE_FILE.to_owned(), self.page(answer).to_html()),
        ]
    }

    fn answer(&self, tolerance: &Tolerance) -> Answer {
        let mut answer = Answer::measured(self.targets(), vec![with_verdict(self.verdict, &self.answer)]);
        answer.add_reservations(self.verdict, &self.reservations, tolerance);
        answer.context.paragraph("work", &self.work);
        answer.notes.paragraphs("note", self.notes.iter().map(note_in_words));

        let names = self.contenders.iter().map(|contender| contender.kind.name().to_owned());
        let mut rows = vec![Vec::from_iter([String::new()].into_iter().chain(names))];
        rows.extend(self.rows());
        answer.table = Grid::FIGURES.lines(&rows);
        if self.has_laggard() {
            answer.table += &format!("{BEHIND}\n");
        }
        answer
    }

    fn page(&self, answer: Answer) -> Page {
        let names = self.contenders.iter().map(|contender| Column::figures(contender.kind.name()));
        let mut table = Table::numbers([Column::names("figure")].into_iter().chain(names));
        self.rows().for_each(|row| table.push(row));

        let mut blocks = vec![Block::Table(table)];
        if self.has_laggard() {
            blocks.push(Block::note(format!("{BEHIND}.")));
        }
        blocks.push(Block::note(MEANINGS));
        blocks.push(strip(&[
            ("verdict", self.verdict.map_or("", Verdict::word)),
            ("started", self.started.as_deref().unwrap_or_default()),
            ("commit", &self.commit),
            ("build", self.build.as_deref().unwrap_or_default()),
        ]));

        let curves = self.contenders.iter().map(|Contender { kind, target, figures, .. }| {
            (format!("{}, {} time", kind.name(), target.kind.time()), &figures.latency)
        });
        Page {
            title: format!("queues: {}", answer.subject),
            style: BENCH_STYLE.to_owned(),
            answer,
            picture: latency_chart(curves),
            sections: vec![
                Section::new("queues", "The same jobs on each queue", blocks),
                settings_section(&self.settings),
            ],
            ..Page::default()
        }
    }

    fn targets(&self) -> String {
        let named = |it: &Contender| format!("{}, in {} time", it.target.name, it.target.kind.time());
        let mut targets = Vec::from_iter(self.contenders.iter().map(named));
        targets.dedup();
        targets.join("; ")
    }

    fn rows(&self) -> impl Iterator<Item = Vec<String>> {
        let row = |(name, cell): Line| {
            [name.to_owned()].into_iter().chain(self.contenders.iter().map(cell)).collect()
        };
        LINES.into_iter().map(row)
    }

    fn has_laggard(&self) -> bool {
        self.contenders.iter().any(|it| it.figures.fell_behind())
    }
}
