//! Puts a violation into words, with the events that led to it.

use trial_node::{Property, Time};
use trial_run_record::{Account, ChainStep, ClientPeriod, SuspectSetting};
use trial_service_api::{CauseScope, ServiceSuspect, ServiceViolation};
use trial_sorted::Sort;
use trial_text::format::counted;

use super::logs::Noted;
use super::sink::WrongRow;
use super::source::{Delivered, Source};
use super::{DUPLICATE_ROW, MISSED_ROW, WRONG_COPY};
use crate::plugins::polling::Mode;
use crate::protocol::{Change, Origin};
use crate::server::Attachment;
use crate::service::TableDeployment;
use crate::service::pipeline::{Reader, Sink};
use crate::service::suspects::STEADY_CLOCK;

#[derive(Debug)]
pub(super) struct Harm {
    property: Property,
    summary: String,
    /// The story of the first case. It is never empty.
    steps: Vec<(Time, String)>,
    causes: CauseScope,
    suspects: Vec<ServiceSuspect>,
    /// The hosts whose faults during the story may be to blame.
    hosts: Vec<String>,
}

impl Harm {
    fn ordered_steps(&self) -> Vec<(Time, String)> {
        let mut steps = self.steps.clone();
        steps.stable_sort_by_key(|(at, _)| *at);
        steps
    }

    fn at(&self) -> Time {
        self.steps.iter().map(|(at, _)| *at).max().unwrap_or_default()
    }

    pub fn violation(&self) -> ServiceViolation {
        let steps =
            self.ordered_steps().into_iter().map(|(at, what)| format!("at {}, {what}", at.in_words()));
        let evidence = [self.summary.clone()].into_iter().chain(steps).collect();
        ServiceViolation { property: self.property, at: self.at(), evidence, causes: self.causes.clone() }
    }

    pub fn account(&self) -> Account {
        let steps = self.ordered_steps();
        let (from_ns, to_ns) = (steps.first().map_or(0, |(at, _)| at.0), self.at().0);
        let suspects = self.suspects.iter().filter(|suspect| suspect.properties.contains(&self.property));
        // Nothing in the chain shows a clock that jumped, so only a repeated run may blame one.
        let suspects = suspects.filter(|suspect| !suspect.setting.contains(STEADY_CLOCK));
        Account {
            property: self.property.name().to_owned(),
            expectation: None,
            at_ns: to_ns,
            steps: steps.into_iter().map(|(at, what)| ChainStep { at_ns: at.0, what }).collect(),
            settings: suspects
                .map(|it| SuspectSetting { setting: it.setting.clone(), effect: it.effect.clone() })
                .collect(),
            hindered: self
                .hosts
                .iter()
                .map(|host| ClientPeriod { host: host.clone(), from_ns, to_ns })
                .collect(),
        }
    }
}

/// Tells the harms on one route.
#[derive(Clone, Copy)]
pub(super) struct Narrator<'a> {
    pub deployment: &'a TableDeployment,
    pub source: Source<'a>,
    pub topic: &'a str,
}

impl Narrator<'_> {
    fn table(&self) -> &str {
        &self.deployment.catalog.tables[self.source.route.table].name
    }

    fn committed(self, change: &Change) -> (Time, String) {
        let what =
            format!("the {} of row {} was committed to {}", change.kind.noun(), change.row.id, self.table());
        (self.source.database.store.times(change).committed, what)
    }

    fn harm(self, property: Property, summary: String, steps: Vec<(Time, String)>) -> Harm {
        let Narrator { deployment, source, .. } = self;
        let database = deployment.catalog.databases[source.route.database].host.clone();
        Harm {
            property,
            summary,
            steps,
            causes: CauseScope::Service,
            suspects: deployment.suspects_of_route(source.route),
            hosts: deployment.pipeline.worker_hosts.iter().cloned().chain([database]).collect(),
        }
    }

    pub fn missed(self, missed: &[Change]) -> Option<Harm> {
        let first = missed.first()?;
        let (connector, changes) = (&self.source.route.connector, counted(missed.len() as u64, "change"));
        let summary = format!(
            "{connector} moved past {changes} of {} that the topic {} lacks",
            self.table(),
            self.topic
        );
        let mut harm = self.harm(MISSED_ROW, summary, vec![self.committed(first)]);

        let is_never_read = match &self.source.route.reader {
            Reader::Polling(settings) => self.tell_poll(settings.mode, first, &mut harm.steps),
            Reader::Log(_) => self.tell_attachment(first, &mut harm.steps),
        };
        if is_never_read {
            harm.causes = CauseScope::Nowhere;
        }
        Some(harm)
    }

    /// Tells of the query that first went past a change. Returns true if it could not see it.
    fn tell_poll(self, mode: Mode, change: &Change, steps: &mut Vec<(Time, String)>) -> bool {
        let (connector, id) = (&self.source.route.connector, change.row.id);
        let mut answers = self.source.polls().into_iter().flat_map(|polls| &polls.answers);
        let Some(&(at, last)) = answers.find(|(_, last)| mode.cursor_of(*last) >= mode.cursor_of(change.row))
        else {
            return false;
        };
        if last.position >= change.row.position || at > self.source.database.store.times(change).committed {
            steps.push((
                at,
                format!("a query of {connector} returned row {id}, but no record of it is in the topic"),
            ));
            return false;
        }

        let order = match last.timestamp_ms - change.row.timestamp_ms {
            _ if !mode.has_timestamps() => "a higher id".to_owned(),
            0 => "the same timestamp".to_owned(),
            later_ms => {
                format!("a timestamp {} later", trial_text::format::span(later_ms.unsigned_abs() * 1_000_000))
            }
        };
        let times = self.source.database.store.times(change);
        if times.began < times.committed {
            steps.push((times.began, format!("a transaction began that wrote row {id}")));
        }
        steps.push((
            at,
            format!(
                "the connector {connector} read up to row {}, which has {order}, and went on from there",
                last.id
            ),
        ));
        true
    }

    /// Tells of the start that went past a change, if one did. Returns true if no fault of the cluster can be to blame.
    fn tell_attachment(self, change: &Change, steps: &mut Vec<(Time, String)>) -> bool {
        let position = change.row.position;
        let mut restarts =
            self.source.stream().into_iter().flat_map(|stream| stream.attachments.iter().skip(1));
        let Some(&Attachment { at, snapshot, stored, has_lost_slot, .. }) =
            restarts.find(|it| it.position >= position && it.stored < Some(position))
        else {
            return false;
        };

        let reason = match (has_lost_slot, stored) {
            (true, _) => "found its replication slot gone",
            (false, None) => "started without a stored offset",
            (false, Some(_)) => "did not go on from its offset",
        };
        let outcome = match snapshot {
            Some(_) => "took a new snapshot, which has no deleted rows",
            None => "went to the end of the log",
        };
        steps.push((at, format!("the connector {} {reason}, and {outcome}", self.source.route.connector)));

        // The cluster may have lost a stored offset.
        has_lost_slot || stored.is_some()
    }

    pub fn repeated(self, repeated: &[Change], delivered: &Delivered) -> Option<Harm> {
        let first = repeated.first()?;
        let (connector, changes) = (&self.source.route.connector, counted(repeated.len() as u64, "change"));
        let summary = format!(
            "{connector} wrote {changes} of {} more than once, in committed transactions",
            self.table()
        );

        let copies = delivered.copies[&first.row.position].iter().take(2);
        let steps = copies.map(|(at, origin)| (*at, format!("a record of it was at {origin}")));
        let (committed_at, what) = self.committed(first);
        let steps = steps.map(|(at, what)| (at.max(committed_at), what));
        Some(self.harm(DUPLICATE_ROW, summary, [(committed_at, what)].into_iter().chain(steps).collect()))
    }

    pub fn wrong_copy(self, sink: &Sink, wrong: &[WrongRow<'_>]) -> Option<Harm> {
        let WrongRow { change, found, record } = wrong.first()?;
        let (connector, rows) = (&sink.connector, counted(wrong.len() as u64, "row"));
        let summary = format!(
            "{connector} left {rows} unlike the table {}, although {} has the last change",
            self.table(),
            self.topic
        );

        let (committed_at, what) = self.committed(change);
        let mut steps = vec![(committed_at, what)];
        steps.extend(
            record.iter().map(|(at, origin)| (committed_at.max(*at), format!("its record was at {origin}"))),
        );
        steps.push(match found {
            Some(row) => (
                row.written_at,
                format!(
                    "the connector {connector} last wrote that row, from the older record at {}",
                    row.origin
                ),
            ),
            None => (steps[steps.len() - 1].0, format!("the connector {connector} wrote no such row")),
        });

        let mut harm = self.harm(WRONG_COPY, summary, steps);
        harm.suspects = self.deployment.suspects_of_sink(sink);
        if found
            .zip(record.as_ref())
            .is_some_and(|(row, (_, origin))| row.origin.partition != origin.partition)
        {
            harm.causes = CauseScope::Nowhere;
        }
        Some(harm)
    }
}

/// Tells of records that come from no table, and that a sink went past.
pub(super) fn skipped(
    deployment: &TableDeployment,
    sink: &Sink,
    skipped: &[&(Origin, Noted)],
) -> Option<Harm> {
    let (origin, record) = skipped.iter().min_by_key(|(_, record)| record.at)?;
    Some(Harm {
        property: WRONG_COPY,
        summary: format!(
            "{} went past {} without writing them",
            sink.connector,
            counted(skipped.len() as u64, "record")
        ),
        steps: vec![(record.at, format!("the first of them was at {origin}"))],
        causes: CauseScope::Service,
        suspects: deployment.suspects_of_sink(sink),
        hosts: deployment.pipeline.worker_hosts.clone(),
    })
}
