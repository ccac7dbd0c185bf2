//! Renders a comparison of queues for the terminal, and as a page.

use trial_reports::layout::{
    Block, Column, Grid, Labelled, PAGE_END, Section, Table, ToHtml, esc, prose, strip, unbroken,
};
use trial_reports::{
    PAGE_FILE, ReportFiles, Reservation, Tolerance, Verdict, head, latency_chart, settings_section,
    with_verdict,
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
        let names = self.contenders.iter().map(|it| it.kind.name().to_owned());
        let mut rows = vec![Vec::from_iter([String::new()].into_iter().chain(names))];
        rows.extend(self.rows());

        let mut out = format!("{}\n{}\n\n{}", self.targets(), self.work, Grid::FIGURES.lines(&rows));
        if self.has_laggard() {
            out += &format!("{BEHIND}\n");
        }
        out.push('\n');
        for note in &self.notes {
            out += &format!("note: {note}\n");
        }

        // A server chooses its own name.
        let is_shown = |letter: &char| *letter == '\n' || !letter.is_control();
        let answer = with_verdict(self.verdict, &self.answer);
        let gaps = self.gaps(tolerance).to_text();
        let text = match self.verdict {
            Some(Verdict::Pass) | None => format!("{out}{gaps}\n{answer}"),
            Some(Verdict::Fail | Verdict::Inconclusive) => format!("{answer}\n{gaps}\n{}", out.trim_end()),
        };
        text.chars().filter(is_shown).collect()
    }

    /// Renders the record and its page.
    pub fn files(&self, tolerance: &Tolerance) -> ReportFiles {
        let json = serde_json::to_string_pretty(self).expect("a record has string keys only");
        vec![(QUEUE_FILE.to_owned(), json + "\n"), (PAGE_FILE.to_owned(), self.to_html(tolerance))]
    }

    fn gaps(&self, tolerance: &Tolerance) -> Labelled {
        let is_open = self.verdict == Some(Verdict::Inconclusive);
        let decides = |reservation: &&Reservation| is_open && tolerance.refuses(reservation);
        let mut lines = Labelled::default();
        lines.add("MISSING", Reservation::explain_all(self.reservations.iter().filter(decides)));
        lines.add("WARNING", self.reservations.iter().filter(|it| !decides(it)).map(Reservation::sentence));
        lines
    }

    fn to_html(&self, tolerance: &Tolerance) -> String {
        let targets = self.targets();
        let facts = [
            ("verdict", self.verdict.map(Verdict::word)),
            ("started", self.started.as_deref()),
            ("commit", Some(self.commit.as_str())),
            ("build", self.build.as_deref()),
        ];
        let header = format!(
            "<header>\n<p class=\"target\">{}</p>\n<h1 class=\"answer\">{}</h1>\n{}{}{}</header>\n",
            esc(&targets),
            prose(&unbroken(&with_verdict(self.verdict, &self.answer))),
            self.gaps(tolerance).to_html(),
            Block::list_of_class("notes", &self.notes).to_html(),
            strip(facts.into_iter().filter_map(|(name, value)| Some((name, value?))))
        );

        let names = self.contenders.iter().map(|it| Column::figures(it.kind.name()));
        let mut table = Table::numbers([Column::names("figure")].into_iter().chain(names));
        self.rows().for_each(|row| table.push(row));

        let mut blocks = vec![Block::paragraph(format!("{}.", self.work)), Block::Table(table)];
        blocks.extend(self.has_laggard().then(|| Block::note(format!("{BEHIND}."))));
        blocks.push(Block::note(MEANINGS));
        let curves = self
            .contenders
            .iter()
            .map(|it| (format!("{}, {} time", it.kind.name(), it.target.kind.time()), &it.figures.latency));
        blocks.push(Block::html(latency_chart(curves)));

        let results = Section::new("queues", "The same jobs on each queue", blocks).to_html();
        let settings = settings_section(&self.settings).to_html();
        format!("{}{header}{results}{settings}{PAGE_END}", head(&format!("queues: {targets}")))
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
