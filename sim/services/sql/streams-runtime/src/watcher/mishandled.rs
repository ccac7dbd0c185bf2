//! Reports the records that queries dropped, failed on or made too many of, with what may be to blame.

use trial_node::Time;
use trial_run_record::{ClientPeriod, Mishandled, Mishandling, Subject, SuspectInput, SuspectSetting};
use trial_streams_operators::Value;
use trial_text::format::{counted, span};

use super::QueryWatcher;
use super::suspects::lax_settings;
use crate::Settings;
use crate::audit::{Differences, Input, Jump, Lateness, Outcome};
use crate::service::{Application, QueryEntry};

const DAY_MS: u64 = 86_400_000;

/// The results of one application.
struct Results<'a> {
    name: String,
    outcome: &'a Outcome,
    settings: &'a Settings,
    end: Time,
}

/// Returns the subject of an expectation that mishandling records in one of these `ways` can break.
pub(super) fn subject(query: &QueryEntry, ways: &[Mishandling]) -> Subject {
    let parts = query.program.applications.iter().map(|application| name(query, application));
    Subject::Service { parts: parts.collect(), ways: ways.to_vec() }
}

fn name(query: &QueryEntry, application: &Application) -> String {
    format!("query {}/{}", query.name, application.id)
}

impl QueryWatcher {
    pub(super) fn mishandled(&self, end: Time) -> Vec<Mishandled> {
        let applications = self
            .queries
            .entries()
            .flat_map(|entry| entry.program.applications.iter().map(move |it| (entry, it)));

        let each = applications.zip(self.audit.outcomes()).flat_map(|((entry, application), outcome)| {
            let results =
                Results { name: name(entry, application), outcome, settings: &application.settings, end };
            [results.stop(), results.late(), results.differences(), results.failed(), results.skipped()]
        });
        each.flatten().collect()
    }
}

impl Results<'_> {
    fn entry(&self, how: Mishandling, count: u64, first: Time) -> Mishandled {
        Mishandled::new(how, self.name.clone(), count, first.0)
    }

    fn stop(&self) -> Option<Mishandled> {
        let stop = self.outcome.mishaps.stop.as_ref()?;
        let first = stop.input.as_ref().map_or(self.end, |input| input.by);
        let input = stop.input.as_ref().map(|input| match stop.is_about_time {
            true => timed_suspect(input, "gave a result whose timestamp the broker refused".to_owned()),
            false => suspect(input, "could not be processed"),
        });

        let entry = self.entry(Mishandling::Failed, 1, first);
        Some(Mishandled { fatal_error: Some(stop.error.clone()), input, ..entry })
    }

    fn late(&self) -> Option<Mishandled> {
        let Lateness { input, stream_ms, grace_ms, jump } = self.outcome.mishaps.late.as_ref()?;
        let grace = grace_ms.map(|ms| format!(", and the grace period is {}", length(ms)));
        let example = format!(
            "the window of {} offset {} had closed: its event time {} was {} behind stream time{}",
            input.partition,
            input.offset,
            Value::Timestamp(input.event_ms),
            length(stream_ms.saturating_sub(input.event_ms)),
            grace.unwrap_or_default()
        );

        let mover = jump.as_ref().map(|Jump { input, from_ms }| {
            let distance = from_ms.map(|from| format!(" by {}", length(input.event_ms.saturating_sub(from))));
            timed_suspect(input, format!("moved stream time ahead{}", distance.unwrap_or_default()))
        });
        let entry = self.entry(Mishandling::Late, self.outcome.counts.late, input.by);
        Some(Mishandled { example: Some(example), input: mover, ..entry })
    }

    fn differences(&self) -> Option<Mishandled> {
        let outcome = self.outcome;
        let (how, count) = match outcome.differences {
            Differences { surplus: surplus @ 1.., .. } => (Mishandling::Surplus, surplus),
            Differences { missing: missing @ 1.., .. } => (Mishandling::Dropped, missing),
            Differences { entries: entries @ 1.., .. } => (Mishandling::Surplus, entries),
            _ => return None,
        };

        let interrupted = outcome.mishaps.interrupted.as_ref().map(|(start, resumed)| ClientPeriod {
            host: start.instance.clone(),
            from_ns: start.at.0,
            to_ns: resumed.0,
        });
        let example = interrupted.as_ref().map(|_| {
            let again = counted(outcome.processed_again, "record");
            format!("a task had started again from its last commit; {again} in all had to be processed again")
        });
        let settings = lax_settings(outcome, self.settings).into_iter();
        let settings =
            settings.map(|(setting, effect)| SuspectSetting { setting, effect: effect.to_owned() });

        let first = interrupted.as_ref().map_or(self.end, |period| Time(period.to_ns));
        Some(Mishandled {
            example,
            settings: settings.collect(),
            interrupted,
            ..self.entry(how, count, first)
        })
    }

    fn failed(&self) -> Option<Mishandled> {
        let Outcome { counts, mishaps, first_error, first_failure, .. } = self.outcome;
        let count =
            Some(counts.undecodable + counts.unencodable + counts.failed).filter(|count| *count > 0)?;
        let first = mishaps.failed.as_ref().map_or(self.end, |input| input.by);

        let error = first_error.as_ref().map(|error| format!("it had skipped a record: {error}"));
        let failure = first_failure.as_ref().map(|failure| format!("it had failed to compute {failure}"));
        let input = mishaps.failed.as_ref().map(|input| suspect(input, "could not be processed"));
        Some(Mishandled {
            example: error.or(failure),
            input,
            ..self.entry(Mishandling::Failed, count, first)
        })
    }

    fn skipped(&self) -> Option<Mishandled> {
        let input = self.outcome.mishaps.skipped.as_ref()?;
        let entry = self.entry(Mishandling::Dropped, self.outcome.counts.skipped, input.by);
        let effect = "had a null key or value where a join or an aggregation needs one";
        Some(Mishandled { input: Some(suspect(input, effect)), ..entry })
    }
}

fn suspect(input: &Input, effect: &str) -> SuspectInput {
    SuspectInput {
        partition: input.partition.clone(),
        offset: input.offset.0,
        marks: format!("key {}", input.key),
        effect: effect.to_owned(),
    }
}

fn timed_suspect(input: &Input, effect: String) -> SuspectInput {
    let marks = format!("key {}, event time {}", input.key, Value::Timestamp(input.event_ms));
    SuspectInput { marks, effect, ..suspect(input, "") }
}

/// Words a difference of event times, which can be longer than any run.
fn length(ms: i64) -> String {
    match ms.unsigned_abs() / DAY_MS {
        0 => span(ms.unsigned_abs() * 1_000_000),
        days @ ..730 => counted(days, "day"),
        days => counted(days / 365, "year"),
    }
}
