//! Learns from runs without faults what the application sends and what it should write.
//!
//! There are at least two such runs, with different batches, offsets and dates.

use std::collections::VecDeque;
use std::time::Duration;

use trial_node::Span;
use trial_process::WriteKind;
use trial_promises::{Comparison, Entry, Expected, Offer, Spread, Unlearnable};
use trial_sorted::{SortedMap, SortedSet};

use crate::attempt::{Attempt, Findings};
use crate::conduct::Conduct;
use crate::input::Prepared;
use crate::obstacle::Obstacle;
use crate::plan::Drive;
use crate::share_group::ShareGroup;
use crate::tries::WriteRates;
use crate::{TestPlan, words};

const NO_ROWS: &str =
    "the command of --result printed nothing after a run without faults; it must print one id per line";

/// The application as it is without faults.
#[derive(Clone, Debug)]
#[cfg_attr(test, derive(Default))]
pub(crate) struct Baseline {
    /// By application.
    pub conducts: Vec<Conduct>,
    /// By application.
    pub writes: Vec<WriteRates>,
    /// See [`Findings::proxied`].
    pub proxied: Vec<Vec<WriteKind>>,
    /// See [`Findings::statements`].
    pub statements: Vec<u32>,
    /// See [`Findings::reads_database_clock`].
    pub reads_database_clock: bool,
    /// See [`Seen::longest_call`](crate::rig::Seen::longest_call).
    pub longest_call: Duration,
    /// True if a call to a service was still open when all work was done. Such a call waits for news, and not for an answer.
    pub has_long_poll: bool,
    /// See [`Seen::longest_stall`](crate::rig::Seen::longest_stall).
    pub longest_stall: Span,
    /// See [`Seen::unexplained_stall`](crate::rig::Seen::unexplained_stall).
    pub unexplained_stall: Span,
    /// See [`Seen::start_waited`](crate::rig::Seen::start_waited).
    pub start_waited: Span,
    /// See [`Seen::commits_late`](crate::rig::Seen::commits_late).
    pub commits_late: bool,
    /// See [`Seen::has_own_connection`](crate::rig::Seen::has_own_connection).
    pub has_own_connection: bool,
    /// See [`Delivered::unsettled`](trial_promises::Delivered::unsettled).
    pub unsettled: SortedSet<String>,
    /// See [`Seen::waiting_for_input`](crate::rig::Seen::waiting_for_input).
    pub waiting_for_input: SortedSet<String>,
    /// See [`Findings::bypassed`].
    pub bypassed: Vec<String>,
    pub share_groups: Vec<ShareGroup>,
    /// See [`Seen::start_took`](crate::rig::Seen::start_took).
    pub start_took: Duration,
    /// See [`Seen::lull`](crate::rig::Seen::lull).
    pub lull: Span,
    /// The topics that it never read to their end. No later try waits for those.
    pub unfinished: SortedSet<String>,
    /// See [`Seen::endless`](crate::rig::Seen::endless).
    pub endless: SortedSet<String>,
    /// See [`unfed`](crate::reading::unfed).
    pub unfed: SortedSet<String>,
    /// The topics of `--out` that got nothing.
    pub empty_outputs: Vec<String>,
    /// True if `--result` prints more than ids.
    pub has_wide_rows: bool,
    /// True if its clock cannot skip.
    pub is_slow: bool,
    pub has_go: bool,
    pub why_real_clock: Option<&'static str>,
    /// True if it talks to a database or another service.
    pub has_other_peers: bool,
    /// True if it has no input, and either ends by itself or keeps producing.
    pub never_idles: bool,
    /// `None` for an application without a stream, which is held to `spread`.
    pub expected: Option<Expected>,
    pub inputs: Vec<Entry>,
    pub outputs: Vec<Entry>,
    pub spread: Spread,
    pub offers: Vec<Offer>,
    /// See [`Findings::commits_one_short`](crate::attempt::Findings::commits_one_short).
    pub commits_one_short: bool,
}

/// The result of an input record in a run without faults.
pub(crate) enum Fate {
    Filtered,
    /// An output with this id.
    Output(String),
}

/// The fates of the records, by their input and timestamp.
pub(crate) type Fates = SortedMap<(usize, i64), Fate>;

impl Baseline {
    /// Takes the first run as it is, unless it already shows that the application cannot be judged.
    pub fn of_first(plan: &TestPlan, first: &Attempt) -> Result<Baseline, Obstacle> {
        let Attempt { findings, seen, .. } = first;
        let hint = findings.version_hint.as_ref().map(|hint| format!("\nhint: {hint}")).unwrap_or_default();
        let refuse = |what: String| Obstacle::inconclusive(what + &hint).with_output(&seen.output);
        if findings.caught.stall.is_some() && plan.drive() == Drive::Streams {
            let first = findings.caught.delivered.inputs.first();
            let records = first.map_or("these".to_owned(), |input| format!("({input})"));
            let how = match words::exit(seen, "again and again") {
                Some(ended) => format!("{ended}{}", words::leftover_state(plan)),
                None => "stops making progress".to_owned(),
            };
            let clock = match seen.has_other_peers && seen.follows_clock() == Some(true) {
                true => {
                    ". If it waits for a slow service, put that behind --proxy or --database, or add --speed 1"
                }
                false => "",
            };
            return Err(refuse(format!(
                "even without faults the application never catches up with the input: it {how}. If it needs other records \
                 than {records}, give them with --input FILE{clock}"
            )));
        }

        let caught = &findings.caught;
        let unlearnable = |why| refuse(explain(plan, &findings.conducts, &why));
        let spread = Spread::learn(&caught.offers, &caught.delivered.outputs);
        let expected = match plan.drive() {
            Drive::Streams => {
                Some(Expected::of_run(plan.comparison, &caught.delivered).map_err(unlearnable)?)
            }
            Drive::Requests | Drive::Itself => {
                check_offers(plan, findings).map_err(refuse)?;
                check_matches(plan, &spread, &caught.delivered.outputs).map_err(unlearnable)?;
                None
            }
        };

        // A topic for failures may stay empty, but a query that finds nothing is wrong.
        if plan.sink.command.is_some() && caught.delivered.outputs.iter().all(|output| output.place.is_some())
        {
            return Err(refuse(NO_ROWS.to_owned()));
        }
        let is_empty = |topic: &&String| caught.delivered.outputs.iter().all(|it| it.topic() != Some(topic));

        Ok(Baseline {
            expected,
            spread,
            offers: caught.offers.clone(),
            conducts: findings.conducts.clone(),
            share_groups: findings.share_groups.clone(),
            writes: findings.writes.clone(),
            proxied: findings.proxied.clone(),
            statements: findings.statements.clone(),
            reads_database_clock: findings.reads_database_clock,
            longest_call: seen.longest_call,
            has_long_poll: seen.has_open_call,
            longest_stall: seen.longest_stall,
            unexplained_stall: seen.unexplained_stall,
            start_waited: seen.start_waited,
            commits_late: seen.commits_late,
            has_own_connection: seen.has_own_connection,
            unsettled: caught.delivered.unsettled.clone(),
            waiting_for_input: seen.waiting_for_input.clone(),
            bypassed: findings.bypassed.clone(),
            has_go: seen.has_go,
            why_real_clock: seen.why_real_clock,
            is_slow: seen.follows_clock() != Some(true),
            has_other_peers: seen.has_other_peers,
            start_took: seen.start_took,
            lull: seen.lull,
            never_idles: !caught.has_idled,
            inputs: caught.delivered.inputs.clone(),
            outputs: caught.delivered.outputs.clone(),
            commits_one_short: findings.commits_one_short,
            unfinished: caught.unfinished.clone(),
            has_wide_rows: caught
                .delivered
                .outputs
                .iter()
                .any(|it| it.place.is_none() && it.value.as_ref().is_some_and(|rest| !rest.is_empty())),
            endless: seen.endless.clone(),
            unfed: findings.unfed.clone(),
            empty_outputs: plan.sink.topics.iter().filter(is_empty).cloned().collect(),
        })
    }

    /// Returns true if the readers of the streams commit their offsets in Kafka.
    pub fn commits(&self, plan: &TestPlan) -> bool {
        self.conducts
            .iter()
            .any(|it| it.commit().is_some() && plan.streams().any(|stream| it.fetches(stream)))
    }

    /// Says what the records lead to, where that is known. Without ids, any of them may be filtered.
    pub fn fates(&self, plan: &TestPlan, input: &[Prepared]) -> Fates {
        let has_ids = matches!(plan.comparison, Comparison::Values | Comparison::Ids);
        let answered = SortedSet::from_iter(self.outputs.iter().filter_map(|output| output.id.as_ref()));
        let fate = |entry: &Entry| {
            if !has_ids {
                return (self.outputs.len() < self.inputs.len()).then_some(Fate::Filtered);
            }
            Some(entry.id.clone().filter(|id| answered.contains(&id)).map_or(Fate::Filtered, Fate::Output))
        };

        // A partition has its records in the order in which they were prepared.
        let mut read: SortedMap<_, VecDeque<&Entry>> = SortedMap::new();
        for entry in &self.inputs {
            let Some(place) = &entry.place else { continue };
            read.entry((plan.input_in(&place.topic), place.partition)).or_default().push_back(entry);
        }

        let mut fates = Fates::new();
        for record in input {
            let entry = read.get_mut(&(Some(record.input), record.partition)).and_then(VecDeque::pop_front);
            if let Some(fate) = entry.and_then(fate) {
                fates.insert((record.input, record.timestamp), fate);
            }
        }
        fates
    }

    /// Returns true if there are outputs outside Kafka, and an application may write them unseen.
    pub fn misses_writes(&self, plan: &TestPlan, app: usize) -> bool {
        // Go bypasses libc for its writes, and so does any program that keeps the real clock.
        let is_explained = !self.is_slow
            && !self.has_go
            && plan.apps.iter().zip(&self.writes).any(|(it, rates)| !it.is_mock && !rates.is_empty());
        plan.sink.command.is_some() && !plan.apps[app].is_mock && self.writes[app].is_empty() && !is_explained
    }

    /// Compares a later run with the first, and keeps only what both agree on.
    pub fn confirmed(&self, plan: &TestPlan, first: &Attempt, later: &Attempt) -> Result<Baseline, Obstacle> {
        if self.expected.is_none() {
            // A report without its record is wrong in any run, but the outputs of a request are only learned.
            return match later.findings.caught.harms.first().filter(|_| plan.drive() == Drive::Requests) {
                Some(harm) => Err(Obstacle::inconclusive(explain(
                    plan,
                    &self.conducts,
                    &Unlearnable::Differ(harm.what.clone()),
                ))),
                None => Ok(self.clone()),
            };
        }
        let has_marker = |run: &Attempt| {
            run.findings.caught.delivered.outputs.iter().find(|output| is_marker(output)).cloned()
        };
        if let (None, Some(marker)) = (has_marker(first), has_marker(later)) {
            return Err(Obstacle::inconclusive(format!(
                "the application took the marker of a transaction in its input for a record, and copied it to its output: \
                 {marker}. A consumer must skip control batches; upgrade its client library"
            )));
        }

        let expected = Expected::learn(
            plan.comparison,
            &first.findings.caught.delivered,
            &later.findings.caught.delivered,
        );
        let expected = expected.map_err(|why| Obstacle::inconclusive(explain(plan, &self.conducts, &why)))?;
        Ok(Baseline { expected: Some(expected), ..self.clone() })
    }
}

/// Returns true for the content of a control record: a version and a type as the key, and a version and an epoch as the value.
fn is_marker(output: &Entry) -> bool {
    matches!(
        (output.key.as_deref(), output.value.as_deref()),
        (Some([0, 0, 0, 0 | 1]), Some([0, 0, _, _, _, _]))
    )
}

/// Checks that the application has accepted something that can be looked for.
fn check_offers(plan: &TestPlan, findings: &Findings) -> Result<(), String> {
    let accepted = Vec::from_iter(findings.caught.offers.iter().filter(|offer| offer.is_accepted));
    if accepted.is_empty() && plan.drive() == Drive::Itself {
        Err("the application reported no ids; without --in, --http or --send it must print a line `acked ID` for each \
             record that it promises to deliver".to_owned())
    } else if accepted.is_empty() || findings.caught.stall.is_some() {
        Err(format!(
            "even without faults the application accepted only {} of the first {} requests; the last answer was: {}. If it \
             needs other records, give them with --input FILE; if it needs a login, add --header",
            accepted.len(),
            findings.caught.offers.len(),
            findings.last_refusal.as_deref().unwrap_or("none"),
        ))
    } else if accepted.iter().all(|offer| offer.entry.id.is_none()) {
        Err(format!(
            "neither the requests nor their answers have an id in {}; name its field with --id, or with --in-id if the \
             outputs have it in another place",
            plan.inputs.last().map_or(&plan.id, |input| &input.id)
        ))
    } else {
        Ok(())
    }
}

/// Checks that each place with outputs has some of an accepted id. Otherwise nothing would be expected there.
fn check_matches(plan: &TestPlan, spread: &Spread, outputs: &[Entry]) -> Result<(), Unlearnable> {
    let first = outputs.first().ok_or(Unlearnable::NoOutputs)?;
    let unmatched = match plan.drive() {
        Drive::Itself if first.id.is_none() => Some(first),
        Drive::Itself => outputs.iter().find(|output| output.place.is_none() && !spread.reaches(None)),
        _ => outputs.iter().find(|output| !spread.reaches(output.topic())),
    };
    match unmatched {
        Some(output) if output.id.is_none() => Err(Unlearnable::NoIds(output.clone().into())),
        Some(output) => Err(Unlearnable::ForeignId(output.clone().into())),
        None => Ok(()),
    }
}

fn explain(plan: &TestPlan, conducts: &[Conduct], why: &Unlearnable) -> String {
    const WITHOUT_IDS: &str = "or compare without ids: --compare outputs takes all outputs, and --compare table the \
                               last value of each key";
    let id = &plan.id;
    let otherwise = if plan.drive() == Drive::Streams {
        WITHOUT_IDS
    } else {
        "and its field in requests or answers with --in-id"
    };

    match (why, &plan.sink.topics[..]) {
        (Unlearnable::NoOutputs, []) => NO_ROWS.to_owned(),
        (Unlearnable::NoOutputs, topics) => {
            let others = conducts.iter().flat_map(Conduct::written).map(String::as_str);
            let others = others.filter(|topic| !topics.iter().any(|own| own == topic));
            // The internal topics of a stream processor.
            let others =
                Vec::from_iter(others.filter(|it| !it.contains("changelog") && !it.contains("repartition")));
            let hint = match &others[..] {
                [] => format!(
                    "if it needs other records, give them with --input FILE; if it waits for a full batch, raise --records. Trial has \
                     also spread the inputs' timestamps, so that windows close. Those need --compare outputs, and event time in a field \
                     needs --input{}",
                    crate::words::leftover_state(plan)
                ),
                _ => format!("it writes to `{}`, so check --out", others.join("`, `")),
            };
            format!(
                "the application committed nothing to `{}` in a run without faults; {hint}",
                topics.join("`, `")
            )
        }
        (Unlearnable::NoIds(output), _)
            if output.value.as_ref().is_some_and(|value| value.starts_with(&[0])) =>
        {
            format!(
                "the outputs have no id in {id}; the first has {output}. If it has a schema, add --registry and let the \
             application use SCHEMA_REGISTRY_URL. Otherwise use --id-key or --id-header NAME, {otherwise}"
            )
        }
        (Unlearnable::NoIds(output), _) => format!(
            "the outputs have no id in {id}; the first has {output}. Name the id's place with --id FIELD, --id-key or \
             --id-header NAME, {otherwise}"
        ),
        (Unlearnable::ForeignId(output), _) => format!(
            "an output has an id that no input has in {id}: {output}. Name the place of the input's id with --id \
             FIELD, --id-key or --id-header NAME, {otherwise}"
        ),
        (Unlearnable::NoKeys, _) => {
            "--compare table: the outputs have no keys; try --compare outputs".to_owned()
        }
        (Unlearnable::Differ(difference), _) => {
            let table = match plan.streams().count() {
                2.. => "; if one input must be there before another, give it with --table",
                1 if plan.comparison != Comparison::Table => "; for an aggregate, use --compare table",
                _ => "",
            };
            format!(
                "Trial cannot judge this application, because two runs without faults differ: {difference}. If it \
                 keeps state between runs, remove that with --reset COMMAND, or add --own-folder; if it holds \
                 a batch back until it is full, let it flush on SIGTERM{table}"
            )
        }
    }
}
