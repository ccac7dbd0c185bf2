//! Puts the figures into the first lines of the summary, and on top of the report's page.

use trial_run_record::layout::{Block, Column, Section, Summary, Table};
use trial_run_record::{Mishandling, Presentation, Work};
use trial_sorted::Sort;
use trial_text::format::{count, counted, moment, span};

use super::{FailoverRecord, Figure, GroupCost, StepCost, TopicCost};

/// The most topics, and the most groups, that the summary lists for one step.
const LISTED_MAX: usize = 10;

impl Figure {
    pub(super) fn in_words(&self, show: impl FnOnce(u64) -> String) -> String {
        match self {
            Figure::Measured(value) => show(*value),
            Figure::Missing { not_measured } => format!("not measured ({not_measured})"),
        }
    }

    /// Orders figures by harm. One that is missing may be the worst.
    fn severity(&self) -> u64 {
        self.value().unwrap_or(u64::MAX)
    }

    fn time_away(&self, who: &str) -> String {
        match self {
            Figure::Measured(ns) => format!("{who} were back after {}", span(*ns)),
            Figure::Missing { not_measured } => format!("{who} were NOT SEEN BACK: {not_measured}"),
        }
    }
}

impl StepCost {
    fn headline(&self) -> String {
        let (at, from) = (moment(self.at_ns), &self.from);
        let notice = if self.notice_ns == 0 {
            String::new()
        } else {
            format!(", after {} to notice", span(self.notice_ns))
        };
        match &self.to {
            Some(to) if self.planned => format!("at {at}, a planned move from {from} to {to}{notice}"),
            Some(to) => format!("at {at}, from {from} to {to}{notice}"),
            None => format!("at {at}, within {from}; the clients stay"),
        }
    }

    fn of_topic(&self, cost: &TopicCost) -> Vec<String> {
        let acked = counted(cost.acked, "acknowledged record");
        let fate = self.to.as_ref().map_or("were lost".to_owned(), |to| format!("never reached {to}"));
        let rpo = cost.rpo_ns.value().filter(|ns| *ns > 0).map(|ns| format!(" (RPO {})", span(ns)));
        let lost = match &cost.lost {
            Figure::Measured(lost) => {
                format!("{} of {acked} {fate}{}", count(*lost), rpo.unwrap_or_default())
            }
            Figure::Missing { not_measured } => {
                format!("the loss among {acked} is NOT MEASURED: {not_measured}")
            }
        };
        let away = cost.producers_away_ns.as_ref().map(|away| away.time_away("producers"));
        let away = away.unwrap_or("its producers were not moved".to_owned());

        let latency = cost.latency_p50_ns.zip(cost.latency_p99_ns);
        let details = [
            (cost.late > 0)
                .then(|| format!("{} arrived only after the first new one", counted(cost.late, "record"))),
            (cost.failed > 0).then(|| format!("{} failed", counted(cost.failed, "send"))),
            latency.map(|(p50, p99)| format!("before, a write took {} (p99 {})", span(p50), span(p99))),
        ];
        [Some(format!("{}: {lost}; {away}", cost.topic)), joined(details)].into_iter().flatten().collect()
    }

    fn of_group(&self, cost: &GroupCost) -> Vec<String> {
        let reads = match cost.read_again.value().zip(cost.skipped.value()) {
            Some((again, skipped)) => {
                format!("{} read again, {} skipped", counted(again, "record"), count(skipped))
            }
            None => "records read again and skipped are NOT MEASURED".to_owned(),
        };
        let away = cost.consumers_away_ns.time_away("consumers");

        let lost = cost.lost_unread.value().filter(|lost| *lost > 0);
        let details = [
            lost.map(|lost| format!("it had not read {}", counted(lost, "lost record"))),
            (cost.unread > 0).then(|| format!("{} still unread at the end", counted(cost.unread, "record"))),
            self.to
                .as_ref()
                .filter(|_| cost.had_offsets == Some(false))
                .map(|to| format!("{to} had no synced offsets for it")),
        ];
        [Some(format!("{}: {reads}; {away}", cost.group)), joined(details)].into_iter().flatten().collect()
    }

    fn topic_table(&self) -> Table {
        let figures = [
            "acknowledged",
            "lost",
            "RPO",
            "arrived late",
            "failed sends",
            "producers away",
            "p50 before",
            "p99 before",
        ];
        let mut table =
            Table::numbers([Column::names("topic")].into_iter().chain(figures.map(Column::figures)));
        for cost in &self.topics {
            let [p50, p99] =
                [cost.latency_p50_ns, cost.latency_p99_ns].map(|it| it.map_or("no writes".to_owned(), span));
            table.push([
                cost.topic.clone(),
                count(cost.acked),
                cost.lost.in_words(count),
                cost.rpo_ns.in_words(span),
                count(cost.late),
                count(cost.failed),
                cost.producers_away_ns.as_ref().map_or("not moved".to_owned(), |it| it.in_words(span)),
                p50,
                p99,
            ]);
        }
        table
    }

    fn group_table(&self) -> Table {
        let figures = ["read again", "skipped", "lost unread", "unread at the end", "consumers away"];
        let mut table =
            Table::numbers([Column::names("group")].into_iter().chain(figures.map(Column::figures)));
        for cost in &self.groups {
            table.push([
                cost.group.clone(),
                cost.read_again.in_words(count),
                cost.skipped.in_words(count),
                cost.lost_unread.in_words(count),
                count(cost.unread),
                cost.consumers_away_ns.in_words(span),
            ]);
        }
        table
    }
}

fn joined<const N: usize>(clauses: [Option<String>; N]) -> Option<String> {
    let clauses = Vec::from_iter(clauses.into_iter().flatten());
    (!clauses.is_empty()).then(|| clauses.join("; "))
}

/// Adds the lines of the worst few, by `severity`.
fn list<T, K: Ord>(
    summary: &mut Summary,
    label: &str,
    costs: &[T],
    severity: impl Fn(&T) -> K,
    lines: impl Fn(&T) -> Vec<String>,
) {
    let mut worst = Vec::from_iter(costs);
    worst.stable_sort_by_key(|cost| std::cmp::Reverse(severity(cost)));
    for cost in worst.into_iter().take(LISTED_MAX) {
        for (index, line) in lines(cost).into_iter().enumerate() {
            summary.line(if index == 0 { label } else { "" }, line);
        }
    }
    if costs.len() > LISTED_MAX {
        summary.more(format!("and {} more; see the report", costs.len() - LISTED_MAX));
    }
}

impl Presentation for FailoverRecord {
    fn record_counts(&self) -> Vec<(u64, Mishandling, &'static str)> {
        let topics = self.0.iter().flat_map(|step| &step.topics);
        let groups = self.0.iter().flat_map(|step| &step.groups);
        vec![
            (topics.filter_map(|it| it.lost.value()).sum(), Mishandling::Dropped, "lost in failover"),
            (
                groups.clone().filter_map(|it| it.skipped.value()).sum(),
                Mishandling::Dropped,
                "skipped in failover",
            ),
            (
                groups.filter_map(|it| it.read_again.value()).sum(),
                Mishandling::Repeated,
                "read again after failover",
            ),
        ]
    }

    fn work(&self) -> Vec<Work> {
        let repeats = self.0.iter().map(|step| {
            let counts = step.groups.iter().filter_map(|group| match group.read_again {
                Figure::Measured(count) => Some(count),
                Figure::Missing { .. } => None,
            });
            Work::Surplus { cluster: step.to.clone(), count: counts.max().unwrap_or(0) }
        });
        repeats.collect()
    }

    fn summarize(&self, summary: &mut Summary) {
        for step in &self.0 {
            summary.line("FAILOVER", step.headline());
            list(summary, "  topic", &step.topics, |it| it.lost.severity(), |it| step.of_topic(it));
            let severity = |it: &GroupCost| (it.skipped.severity(), it.read_again.severity());
            list(summary, "  group", &step.groups, severity, |it| step.of_group(it));
        }
    }

    fn sections(&self) -> Vec<Section> {
        let mut blocks = Vec::new();
        for step in &self.0 {
            blocks.push(Block::heading(format!("Failover {}", step.headline())));
            blocks.extend((!step.topics.is_empty()).then(|| Block::Table(step.topic_table())));
            blocks.extend((!step.groups.is_empty()).then(|| Block::Table(step.group_table())));
        }
        blocks.push(Block::note(
            "Counted from the ids of records in the clients' histories and the brokers' logs. Times are simulated.",
        ));
        vec![Section::new("failover", "What the failover cost", blocks)]
    }
}
