//! Makes one try, from a new cluster to its record.

#[cfg(test)]
mod tests;

use std::path::Path;
use std::time::Instant;

use trial_node::Span;
use trial_process::WriteKind;
use trial_promises::{Harm, judge_order};
use trial_reports::ReservationKind;
use trial_reports::app::{TryEvent, TryOutcome, TryRecord};
use trial_sorted::{Sort, SortedSet};
use trial_text::format::{listed, moment};

use crate::baseline::Baseline;
use crate::catch_up::{Caught, Goal, catch_up};
use crate::chain::Verb;
use crate::conduct::Conduct;
use crate::diagnosis::{Evidence, excuse_for_stall, mistake};
use crate::feed::{Feed, WAVES};
use crate::input::Prepared;
use crate::mistake::{Mention, Mistake};
use crate::obstacle::{Halt, Obstacle};
use crate::plan::Drive;
use crate::reading::unfed;
use crate::real_time::{self, Doubt};
use crate::rig::{ClusterSetup, Oddity, Oversight, Rig, Seen};
use crate::script::{Player, Strike};
use crate::share_group::ShareGroup;
use crate::stall_limit::{self, StallLimit};
use crate::tries::{Script, Try, WriteRates};
use crate::{Outside, TestPlan, account, client_bugs, evidence, warnings, words};

/// A varied run has another date, hour and minute, so that no time in an output passes for a result.
const VARIED_CLOCK: Span = Span::from_secs(26 * 3600 + 7 * 60);

/// The things that all tries have in common.
#[derive(Clone, Copy)]
pub(crate) struct Shared<'a> {
    pub plan: &'a TestPlan,
    pub input: &'a [Prepared],
    pub oversight: Oversight<'a>,
    /// See [`Halt::Stalled`].
    pub stall_limit: Option<Span>,
}

/// A try that has run to its end.
pub(crate) struct Attempt {
    pub record: TryRecord,
    pub findings: Findings,
    pub seen: Seen,
}

/// The facts of a try, before they are put into words.
#[cfg_attr(test, derive(Default))]
pub(crate) struct Findings {
    /// Its harms are only those that break the promise, the gravest first.
    pub caught: Caught,
    /// The harms that the guarantee allows.
    pub tolerated: Vec<Harm>,
    /// By application.
    pub conducts: Vec<Conduct>,
    /// By application. Only the first run has them.
    pub writes: Vec<WriteRates>,
    /// The kinds of service that each application reaches through a proxy.
    pub proxied: Vec<Vec<WriteKind>>,
    /// See [`Rig::statements_per_commit`].
    pub statements: Vec<u32>,
    /// True if a statement has depended on a database's own clock.
    pub reads_database_clock: bool,
    /// The flags of the services to which a connection goes around the proxy.
    pub bypassed: Vec<String>,
    pub share_groups: Vec<ShareGroup>,
    pub strike: Option<Strike>,
    /// The faults that found nothing to strike, in words.
    pub idle_faults: Vec<String>,
    /// See [`unfed`].
    pub unfed: SortedSet<String>,
    /// The last answer to a request that was no success.
    pub last_refusal: Option<String>,
    /// The sign that the application needs another version of Kafka.
    pub version_hint: Option<String>,
    /// True if it ended with the offset of each partition's last record committed, and not the next one.
    pub commits_one_short: bool,
}

/// Makes a try. `baseline` is `None` for the first run without faults.
pub(crate) fn attempt(
    shared: Shared<'_>,
    it: &Try,
    baseline: Option<&Baseline>,
    session: Option<&Path>,
) -> Result<Attempt, Halt> {
    let mut made = attempt_once(shared, it, baseline, session)?;
    let Attempt { record, findings, seen } = &mut made;

    match baseline.and_then(|usual| real_time::doubt(shared.plan, usual, record.outcome, findings, seen)) {
        // The inputs are dated for the scheduler, and no free run has stalls. So the whole test starts again.
        Some(Doubt::Repeat | Doubt::Inconclusive(_)) if shared.plan.takes_turns() => {
            let what = "it failed while a database or a service kept real time";
            return Err(Halt::Blocked(Obstacle::new(what).leaving(doubt_of(record.outcome))));
        }
        Some(Doubt::Repeat) => {
            (shared.oversight.notice)(Oddity::NeedsRealTime, &[]);
            let plan = &TestPlan { speed: 1, ..shared.plan.clone() };
            let mut again = attempt(Shared { plan, ..shared }, it, baseline, session)?;
            // A race need not come again, but a lease that has ended in real time explains the first outcome.
            if seen.has_hurried_call && !again.record.outcome.is_failure() {
                again.record.reservations.push(doubt_of(record.outcome).because(format!(
                    "test case {} failed while a service was slow, but not on the real clock; repeat it with --speed 1",
                    it.name
                )));
            }
            return Ok(again);
        }
        Some(Doubt::Inconclusive(why)) => {
            return Err(Halt::Blocked(Obstacle::new(why).with_output(&seen.output)));
        }
        Some(Doubt::Unwatched) => record.remark(real_time::UNWATCHED.to_owned()),
        None => {}
    }
    Ok(made)
}

/// A hurried clock makes a sound application stall, but it should not make it harm records.
fn doubt_of(outcome: TryOutcome) -> ReservationKind {
    if outcome == TryOutcome::Harmed { ReservationKind::NotJudged } else { ReservationKind::NotRepeated }
}

fn attempt_once(
    shared: Shared<'_>,
    it: &Try,
    baseline: Option<&Baseline>,
    session: Option<&Path>,
) -> Result<Attempt, Halt> {
    tracing::debug!("try {} started, with seed {}", it.name, it.seed);
    let began = Instant::now();
    let is_varied = it.script == Script::Calm { is_varied: true };
    let setup = ClusterSetup {
        seed: it.seed.wrapping_add(it.order - 1),
        is_repetition: it.is_repetition,
        is_as_written: it.script == Script::AsWritten,
        has_faults: !matches!(it.script, Script::Calm { .. }),
        clock_shift: if is_varied { VARIED_CLOCK } else { Span::ZERO },
        baseline,
        input: shared.input,
        // Every client reads gzip without a further package.
        compression: if matches!(it.script, Script::Chain(_)) { "gzip" } else { "none" },
        stall_limit: shared.stall_limit,
        target: it.target,
    };
    let mut rig = Rig::new(shared.plan, setup, session, shared.oversight).map_err(Halt::Blocked)?;

    let findings = match rig.with_fixtures(|rig| find(rig, shared.input, it)) {
        Ok(findings) => findings,
        Err(Halt::Blocked(mut obstacle)) if obstacle.output.is_empty() => {
            // All instances would get the same hint.
            obstacle.what.extend(rig.version_hints().first().map(|hint| format!("\nhint: {hint}")));
            return Err(Halt::Blocked(Obstacle::with_output(obstacle, &rig.seen.output)));
        }
        Err(halt) => return Err(halt),
    };
    let simulated_ns = rig.now().0;
    let faults = rig
        .run()
        .spans
        .iter()
        .map(|span| TryEvent { at_ns: span.from_ns, what: format!("fault: {}", span.what) });
    let mut events = Vec::from_iter(faults);
    let fired = rig.run().spans.iter().filter(|span| !span.had_no_effect);
    let schedule = Vec::from_iter(fired.map(|span| format!("{} at {}", span.what, moment(span.from_ns))));
    let is_overloaded = rig.is_overloaded();
    let (cluster, seen) = rig.close()?;

    events.extend(seen.events.iter().cloned());
    events.stable_sort_by_key(|event| event.at_ns);
    let caught = &findings.caught;
    let rows = caught.delivered.outputs.iter().filter(|output| output.place.is_none());
    let mut rows = Vec::from_iter(rows.filter_map(|row| row.id.as_ref()));
    rows.stable_sort();
    let mut record = TryRecord {
        inputs: (caught.delivered.inputs.len() + caught.offers.iter().filter(|it| it.is_accepted).count())
            as u64,
        outputs: caught.delivered.outputs.len() as u64,
        harms: evidence::harms(&caught.harms),
        downtime_ns: it.script.downtime().map(|downtime| downtime.0),
        fault_ns: findings.strike.as_ref().map(|strike| strike.at.0),
        longest_stall_ns: seen.longest_stall.0,
        events,
        output: seen.output.clone(),
        session: session.map(Path::to_owned),
        trace_hash: shared.plan.takes_turns().then(|| seen.transcript.hash(&cluster.trace_hash, &rows)),
        simulated_ns,
        wall_ns: began.elapsed().as_nanos() as u64,
        ..blank_record(shared.plan, it)
    };

    let conduct = &findings.conducts[it.target];
    let own_group = cluster.share_groups.iter().find(|it| Some(&it.group) == conduct.group.as_ref());
    let exhausted = own_group.map_or(0, |group| group.exhausted);
    let evidence = Evidence {
        plan: shared.plan,
        script: &it.script,
        target: it.target,
        conduct,
        findings: &findings,
        seen: &seen,
        baseline,
        exhausted,
    };
    let broken = cluster.violations.first().map(|violation| violation.property.to_string());
    let told = as_told(it, &seen);
    record.about = words::about(shared.plan, &told);
    conclude(&mut record, &told, &evidence, broken);
    record.reservations = warnings::of_try(&cluster.reservations, &evidence);
    if it.script == Script::AsWritten && !schedule.is_empty() {
        record.account.fault = Some(format!("the scenario's fault schedule ran ({})", listed(&schedule, 3)));
    }
    if record.outcome.is_failure() {
        record.requests = evidence::requests_around(&seen.requests, &record);
        record.log = evidence::lines_around(seen.log.clone(), &record);
    }
    if is_overloaded && record.outcome == TryOutcome::Stuck {
        return Err(Halt::because(trial_real_broker_run::TOO_SLOW));
    }
    tracing::debug!("try {} ended: {:?}", it.name, record.outcome);
    Ok(Attempt { record, findings, seen })
}

/// Leaves out of the words for a try the rounds that it never reached, and a `kill-at-risk` that never fired.
fn as_told(it: &Try, seen: &Seen) -> Try {
    let mut told = it.clone();
    let Script::Chain(chain) = &mut told.script else { return told };

    chain.rounds.truncate(seen.played.len().max(1));
    if seen.hazard.is_none() {
        for round in &mut chain.rounds {
            round.retain(|step| step.verb != Verb::KillAtRisk);
            if round.is_empty() {
                round.push(Verb::Input.step());
            }
        }
    }
    told
}

/// Describes a try that has shown nothing yet.
pub(crate) fn blank_record(plan: &TestPlan, it: &Try) -> TryRecord {
    TryRecord {
        name: it.name.clone(),
        about: words::about(plan, it),
        seed: it.seed,
        order: it.order,
        ..TryRecord::default()
    }
}

fn find(rig: &mut Rig<'_>, input: &[Prepared], it: &Try) -> Result<Findings, Halt> {
    let (plan, baseline) = (rig.plan, rig.baseline);
    let unknown = Conduct::default();
    let usual = baseline.map_or(&unknown, |baseline| &baseline.conducts[it.target]);
    // Requests have no partitions or offsets to vary, and their order matters.
    let feed = Feed::new(
        plan,
        input,
        it.script == Script::Calm { is_varied: true } && plan.drive() == Drive::Streams,
    );
    let (waves, first_wave) = (feed.waves_left(), feed.peek().len());
    let strike = Player { rig, feed, usual, focus: it.focus.as_ref() }.play(&it.script)?;
    rig.count_writes();
    let fed_writes = rig.seen.writes.clone();

    let known = baseline.filter(|_| !matches!(it.script, Script::Calm { .. }));
    let goal = known.and_then(|it| {
        Some(Goal { expected: it.expected.as_ref()?, inputs: &it.inputs, commits: it.commits(plan) })
    });
    let mut caught = catch_up(rig, goal)?;
    if baseline.is_none() {
        rig.check_proxies_used()?;
    }

    if plan.ordered {
        caught.harms.extend(judge_order(&caught.delivered));
    }
    let tolerated = caught.harms.extract_if(.., |harm| !harm.breaks(plan.promise)).collect();
    caught.harms.stable_sort_by_key(|harm| harm.kind);

    let records = (caught.delivered.inputs.len() + caught.offers.len()).saturating_sub(first_wave);
    let rates =
        rig.seen.first_writes.iter().zip(fed_writes).zip(&rig.seen.writes).map(|((first, fed), last)| {
            match plan.drive() {
                Drive::Itself => WriteRates::of([*first, *last, *last], WAVES, records),
                Drive::Streams | Drive::Requests => WriteRates::of([*first, fed, *last], waves - 1, records),
            }
        });
    let idle_faults = rig.run().spans.iter().filter(|span| span.had_no_effect).map(|span| span.what.clone());
    let last_offsets = &rig.clients.feeder.last_offsets;
    Ok(Findings {
        caught,
        tolerated,
        conducts: rig.conducts().to_vec(),
        writes: rates.collect(),
        proxied: (0..plan.apps.len()).map(|app| rig.proxied(app)).collect(),
        statements: (0..plan.apps.len()).map(|app| rig.statements_per_commit(app)).collect(),
        reads_database_clock: rig.reads_database_clock(),
        bypassed: rig.bypassed().map(Outside::flag).collect(),
        share_groups: rig.conducts().iter().filter_map(|conduct| ShareGroup::of(rig, conduct)).collect(),
        strike,
        idle_faults: idle_faults.collect(),
        unfed: unfed(rig.conducts(), &rig.log_ends()),
        last_refusal: rig.requests.last_refusal.clone(),
        version_hint: rig.version_hints().into_iter().next(),
        commits_one_short: !last_offsets.is_empty() && rig.reading().committed() == *last_offsets,
    })
}

/// Fills in the outcome and its reason. `broken` is a property that the cluster itself broke.
fn conclude(record: &mut TryRecord, it: &Try, evidence: &Evidence<'_>, broken: Option<String>) {
    let Evidence { plan, script, findings, seen, .. } = *evidence;
    let limit = StallLimit::exceeded(evidence);
    let moment = words::moment(plan, it, findings.strike.as_ref());

    (record.outcome, record.why) = if !findings.caught.harms.is_empty() {
        (TryOutcome::Harmed, Some(format!("{}, {moment}.", words::harm(plan, &findings.caught.harms))))
    } else if evidence.is_stuck() {
        let stall = words::stall(findings, &moment);
        let exceeds_given_limit = matches!(limit, Some(StallLimit::Given(_)));
        match excuse_for_stall(evidence, Mention::Pronoun) {
            Some(excuse) if !exceeds_given_limit => (TryOutcome::Held, Some(format!("{stall} {excuse}"))),
            _ => (TryOutcome::Stuck, Some(stall)),
        }
    } else if let Some(limit) = limit {
        (TryOutcome::Stuck, Some(limit.in_words(seen, &moment)))
    } else if findings.strike.is_none() && !matches!(script, Script::Calm { .. }) {
        let why = if seen.lacks_spare {
            "One more instance did not come up beside the others; each needs ports and files of its own."
        } else {
            "The request or the write that the fault waited for did not come."
        };
        (TryOutcome::Missed, Some(why.to_owned()))
    } else if *script == Script::AsWritten && !findings.idle_faults.is_empty() {
        (TryOutcome::Held, Some(format!("Not every fault fired: {}.", listed(&findings.idle_faults, 3))))
    } else if let (Script::Chain(_), Some(fault)) = (script, seen.healed.first()) {
        (TryOutcome::Held, Some(format!("{}.", words::healed(fault))))
    } else if let Script::Chain(chain) = script
        && seen.reactions.len() < chain.rounds.len()
    {
        (
            TryOutcome::Held,
            Some("The application was slow to catch up, so the later faults were left out.".to_owned()),
        )
    } else {
        (TryOutcome::Held, None)
    };

    record.account = account::of(it, evidence, record.outcome);
    if matches!(limit, Some(StallLimit::Explained(_)))
        && record.outcome == TryOutcome::Stuck
        && !evidence.is_stuck()
    {
        record.fix = Some(stall_limit::FIX.to_owned());
        record.account.fix.clone_from(&record.fix);
    }

    match broken {
        Some(property) if record.why.is_some() => {
            record.remark(format!(
                "The Kafka cluster itself failed Trial's check `{property}` in this test case."
            ));
        }
        _ => {
            if let Some(found) = mistake(evidence) {
                found.note_in(record);
            } else if let Some(advice) = client_bugs::advice(evidence).filter(|_| record.outcome.is_failure())
            {
                Mistake::ClientBug.note_with(&|_| advice.clone(), record);
            }
        }
    }
}
