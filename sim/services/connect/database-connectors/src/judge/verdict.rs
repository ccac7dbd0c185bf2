//! Gathers the figures, harms and remarks at the end of a run.

use trial_node::{Offset, TopicPartition};
use trial_service_api::Reservation;
use trial_service_api::ReservationKind::{AfterDamage, Observation, StatedLimit};
use trial_service_api::RunView;
use trial_text::format::{count, counted};

use super::TableWatcher;
use super::expect::Uncounted;
use super::harm::{self, Harm, Narrator};
use super::record::{CopyFigures, Figures, TableFigures};
use super::sink::{Destination, Intake};
use super::source::Delivered;
use crate::plugins::polling::Mode;
use crate::protocol::ChangeKind;
use crate::server::CHANGES_MAX;
use crate::service::pipeline::{Reader, Route};

#[derive(Default)]
pub(super) struct Verdict {
    pub figures: Vec<Figures>,
    pub harms: Vec<Harm>,
    pub remarks: Vec<Reservation>,
    /// The checks that could not be made.
    pub unjudged: Vec<String>,
    pub uncounted: Uncounted,
    /// The reason why nothing counts as a violation in this run.
    excuse: Option<&'static str>,
}

/// A route whose rows could be followed into their topic.
struct Followed<'a> {
    narrator: Narrator<'a>,
    delivered: Delivered,
}

impl TableWatcher {
    pub(super) fn verdict(&self, run: &dyn RunView) -> Verdict {
        let pipeline = &self.deployment.pipeline;
        let excuse = match (run.has_outside_clients(), self.is_drained) {
            (true, _) => Some("real clients can change the connectors"),
            (false, false) => Some("the run ended before everything had recovered"),
            (false, true) => None,
        };
        let mut verdict = Verdict { excuse, ..Verdict::default() };
        self.count_tables(&mut verdict);

        let mut followed = Vec::new();
        for route in &pipeline.routes {
            match self.judge_route(route, &mut verdict) {
                Some(route) => followed.push(route),
                None => verdict.uncounted.sources.push(route.connector.clone()),
            }
        }

        let offsets = run.committed_offsets();
        for sink in &pipeline.sinks {
            if self.databases[sink.settings.database].is_damaged {
                verdict.uncounted.sinks.push(sink.connector.clone());
            } else {
                self.judge_sink(self.destination(sink, &offsets), &followed, run, &mut verdict);
            }
        }

        if let Some(excuse) =
            verdict.excuse.filter(|_| !pipeline.routes.is_empty() || !pipeline.sinks.is_empty())
        {
            verdict.harms.clear();
            // A run that did not recover has failed, or says that its checks are incomplete.
            let kind = if run.has_outside_clients() { StatedLimit } else { AfterDamage };
            verdict.remarks.push(
                kind.because(format!("tables and topics were counted but not judged, because {excuse}")),
            );
        }
        verdict
    }

    fn count_tables(&self, verdict: &mut Verdict) {
        let catalog = &self.deployment.catalog;
        for (index, (database, seen)) in catalog.databases.iter().zip(&self.databases).enumerate() {
            let (host, store) = (&database.host, &seen.store);
            if seen.is_damaged {
                verdict
                    .unjudged
                    .push(format!("the connectors of {host} were not judged, because its disk lost commits"));
                continue;
            }
            if store.position() >= CHANGES_MAX {
                verdict.remarks.push(StatedLimit.because(format!(
                    "the load on {host} ended at its limit of {} changes",
                    count(CHANGES_MAX)
                )));
            }

            for (own, table) in catalog.tables_of(index).filter(|(_, table)| table.is_source()) {
                let changes = || store.changes.iter().filter(|change| change.table == own);
                let [inserts, updates, deletes] =
                    ChangeKind::ALL.map(|kind| changes().filter(|change| change.kind == kind).count() as u64);
                let late =
                    changes().map(|change| store.times(change)).filter(|times| times.began < times.committed);
                verdict.figures.push(Figures::Table(TableFigures {
                    table: table.name.clone(),
                    rows: store.tables[own].by_id.len() as u64,
                    inserts,
                    updates,
                    deletes,
                    late: late.count() as u64,
                }));
            }
        }
    }

    fn judge_route<'a>(&'a self, route: &'a Route, verdict: &mut Verdict) -> Option<Followed<'a>> {
        let (connector, table) = (&route.connector, &self.deployment.catalog.tables[route.table].name);
        let source = Some(self.source(route)).filter(|source| !source.database.is_damaged)?;
        let topic = match &route.topic {
            Ok(topic) => topic,
            Err(why) => {
                verdict.unjudged.push(format!(
                    "the rows of {table} were not followed through {connector}, because {why}"
                ));
                return None;
            }
        };

        let delivered = source.delivered(topic);
        let comparison = source.compare(topic, table, &delivered);
        let narrator = Narrator { deployment: &self.deployment, source, topic };
        verdict.harms.extend(narrator.missed(&comparison.missed));

        let routes = self.deployment.pipeline.routes.iter();
        let writers = routes.filter(|other| other.table == route.table && other.topic == route.topic).count();
        if writers > 1 {
            verdict.remarks.push(StatedLimit.because(format!(
                "{connector} was not judged alone, because others write {table} to {topic} too"
            )));
        } else if route.is_exactly_once {
            verdict.harms.extend(narrator.repeated(&comparison.repeated, &delivered));
        }

        if comparison.figures.unseen > 0 {
            let why = match &route.reader {
                Reader::Polling(it) if it.mode == Mode::Incrementing => {
                    "polling by id sees no updates or deletions"
                }
                Reader::Polling(_) => "polling sees no deletions, and nothing before timestamp.initial",
                Reader::Log(_) => "its snapshot.mode, skipped.operations or transforms leave them out",
            };
            let rows = counted(comparison.figures.unseen, "row");
            verdict.remarks.push(
                Observation
                    .because(format!("{connector} cannot see the last change of {rows} of {table}: {why}")),
            );
        }
        verdict.figures.push(Figures::Source(comparison.figures));
        Some(Followed { narrator, delivered })
    }

    fn judge_sink(
        &self,
        destination: Destination<'_>,
        followed: &[Followed<'_>],
        run: &dyn RunView,
        verdict: &mut Verdict,
    ) {
        let (sink, connector) = (destination.sink, &destination.sink.connector);
        let intake = destination.intake();
        verdict.figures.push(Figures::Sink(intake.figures.clone()));
        if intake.figures.aborted > 0 {
            let records = counted(intake.figures.aborted, "record");
            verdict.remarks.push(Observation.because(format!(
                "{connector} wrote {records} that Kafka does not have as committed; unless it lost them, \
                 set consumer.override.isolation.level=read_committed"
            )));
        }

        let mut compared = Vec::new();
        for Followed { narrator, delivered } in followed.iter().filter(|it| sink.reads(it.narrator.topic)) {
            let table = &self.deployment.catalog.tables[narrator.source.route.table].name;
            let (figures, wrong) =
                match destination.compare((narrator.source, narrator.topic), delivered, &intake) {
                    Ok(comparison) => comparison,
                    Err(why) => {
                        verdict.remarks.push(StatedLimit.because(format!(
                            "{connector}'s copy of {table} was not compared, because {why}"
                        )));
                        continue;
                    }
                };
            compared.push(narrator.topic);
            verdict.figures.push(Figures::Copy(CopyFigures {
                connector: connector.clone(),
                table: table.clone(),
                ..figures
            }));

            // Records that are still to come again could fix a row.
            if narrator.source.is_finished() && destination.unfinished().is_none() {
                verdict.harms.extend(narrator.wrong_copy(sink, &wrong));
            } else if verdict.excuse.is_none() {
                verdict.unjudged.push(format!(
                    "{connector}'s copy of {table} was not judged, because it is not finished"
                ));
            }
        }
        self.judge_skips(destination, &intake, &compared, run, verdict);
    }

    /// Judges a sink by its records alone, in the topics whose rows were not `compared`.
    fn judge_skips(
        &self,
        Destination { sink, .. }: Destination<'_>,
        intake: &Intake,
        compared: &[&str],
        run: &dyn RunView,
        verdict: &mut Verdict,
    ) {
        let skipped = intake.skipped.iter().filter(|(origin, _)| {
            let partition = TopicPartition::new(origin.topic.clone(), origin.partition);
            !compared.contains(&origin.topic.as_str())
                && !run.may_be_removed(&partition, Offset(origin.offset))
        });
        let skipped = Vec::from_iter(skipped);

        let why = match (sink.is_tolerant, sink.has_transforms, sink.settings.ignores_deletions()) {
            _ if skipped.is_empty() => return,
            (true, ..) => "errors.tolerance=all allows that",
            (_, true, _) => "its transforms may drop records",
            (.., true) => "it ignores deletions",
            _ => return verdict.harms.extend(harm::skipped(&self.deployment, sink, &skipped)),
        };
        let records = counted(skipped.len() as u64, "record");
        verdict.remarks.push(
            Observation
                .because(format!("{} skipped {records}, which was not judged because {why}", sink.connector)),
        );
    }
}
