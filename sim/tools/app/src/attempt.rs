//! Makes one try, from a new cluster to its record.

use std::path::Path;
use std::time::Instant;

use trial_delivery::{Delivered, Harm, HarmKind, Promise, judge_acknowledged, judge_order};
use trial_node::Span;
use trial_reports::app::{HarmRecord, TryEvent, TryOutcome, TryRecord};
use trial_reports::{Reservation, ReservationKind, RunRecord};
use trial_sorted::Sort;
use trial_text::format::listed;

use crate::TestPlan;
use crate::baseline::Baseline;
use crate::catch_up::{Goal, Stall, catch_up, finish_producer, is_missing, is_passed_over};
use crate::conduct::Conduct;
use crate::diagnosis::{Evidence, excuse_for_stall, mistake};
use crate::feed::{Feed, committed};
use crate::input::Prepared;
use crate::obstacle::{Halt, Obstacle};
use crate::rig::{ClusterSetup, Oversight, Rig, Seen, shares_state};
use crate::script::{Player, Strike};
use crate::share_group::ShareGroup;
use crate::tries::{Script, Try};
use crate::words;

/// The number of examples for each kind of harm.
const EXAMPLES: usize = 5;
/// A varied run has another date, hour and minute, so that no time in an output passes for a result.
const VARIED_CLOCK: Span = Span::from_secs(26 * 3600 + 7 * 60);

/// The things that all tries have in common.
#[derive(Clone, Copy)]
pub(crate) struct Shared<'a> {
    pub plan: &'a TestPlan,
    pub input: &'a [Prepared],
    pub oversight: Oversight<'a>,
}

/// A try that has run to its end.
pub(crate) struct Attempt {
    pub record: TryRecord,
    pub findings: Findings,
    pub seen: Seen,
}

/// The facts of a try, before they are put into words.
pub(crate) struct Findings {
    pub delivered: Delivered,
    pub conduct: Conduct,
    pub share_group: Option<ShareGroup>,
    pub strike: Option<Strike>,
    /// The faults that found nothing to strike, in words.
    pub idle_faults: Vec<String>,
    /// The harm that breaks the promise, the gravest first.
    pub harms: Vec<Harm>,
    /// The number of expected outputs that the application never got to.
    pub unreached: usize,
    pub stall: Option<Stall>,
    /// See [`Caught::has_idled`](crate::catch_up::Caught::has_idled).
    pub has_idled: bool,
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
    let began = Instant::now();
    let is_varied = it.script == Script::Calm { is_varied: true };
    let setup = ClusterSetup {
        seed: it.seed,
        is_as_written: it.script == Script::AsWritten,
        clock_shift: if is_varied { VARIED_CLOCK } else { Span::ZERO },
        share_group: baseline.and_then(|baseline| baseline.share_group.as_ref()),
    };
    let mut rig = Rig::new(shared.plan, setup, session, shared.oversight).map_err(Halt::Blocked)?;
    rig.seeks_peers = baseline.is_none();
    rig.seen.has_other_peers =
        shares_state(shared.plan) || baseline.is_some_and(|baseline| baseline.has_other_peers);

    let findings = match find(&mut rig, shared.input, &it.script, baseline) {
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
    let is_overloaded = rig.is_overloaded();
    let (cluster, seen) = rig.close()?;

    events.extend(seen.events.iter().cloned());
    events.stable_sort_by_key(|event| event.at_ns);
    let inputs = if shared.plan.input_topic.is_some() {
        findings.delivered.inputs.len()
    } else {
        seen.acknowledged.len()
    };
    let mut record = TryRecord {
        inputs: inputs as u64,
        outputs: findings.delivered.outputs.len() as u64,
        harms: harm_records(&findings.harms),
        fault_ns: findings.strike.as_ref().map(|strike| strike.at.0),
        reservations: reservations(&cluster, &it.script),
        events,
        output: seen.output.clone(),
        session: session.map(Path::to_owned),
        simulated_ns,
        wall_ns: began.elapsed().as_nanos() as u64,
        ..blank_record(it)
    };

    let own_group = cluster.share_groups.iter().find(|it| Some(&it.group) == findings.conduct.group.as_ref());
    let exhausted = own_group.map_or(0, |group| group.exhausted);
    let evidence = Evidence {
        plan: shared.plan,
        script: &it.script,
        findings: &findings,
        seen: &seen,
        baseline,
        exhausted,
    };
    let broken = cluster.violations.first().map(|violation| violation.property.to_string());
    conclude(&mut record, &evidence, broken);
    if is_overloaded && record.outcome == TryOutcome::Stuck {
        return Err(Halt::because(trial_confirm::TOO_SLOW));
    }
    Ok(Attempt { record, findings, seen })
}

/// Describes a try that has shown nothing yet.
pub(crate) fn blank_record(it: &Try) -> TryRecord {
    TryRecord {
        name: it.name.clone(),
        about: words::fault(&it.script, "an instance"),
        seed: it.seed,
        ..TryRecord::default()
    }
}

fn find(
    rig: &mut Rig<'_>,
    input: &[Prepared],
    script: &Script,
    baseline: Option<&Baseline>,
) -> Result<Findings, Halt> {
    let unknown = Conduct::default();
    let usual = baseline.map_or(&unknown, |baseline| &baseline.conduct);
    let feed = Feed::new(input, *script == Script::Calm { is_varied: true });
    let strike = Player { rig, feed, usual }.play(script)?;

    let known = baseline.filter(|_| !matches!(script, Script::Calm { .. }));
    let goal = known.and_then(|baseline| {
        Some(Goal {
            expected: baseline.expected.as_ref()?,
            inputs: &baseline.inputs,
            commits: usual.commit().is_some(),
        })
    });
    let plan = rig.plan;
    let caught = match plan.input_topic {
        Some(_) => catch_up(rig, goal)?,
        None => finish_producer(rig, known.is_some_and(|baseline| baseline.never_idles))?,
    };

    let mut harms = match goal {
        Some(goal) => goal.expected.judge(&caught.delivered),
        None if plan.input_topic.is_some() => Vec::new(),
        None => {
            let copies_max = if rig.seen.repeats_ids { rig.seen.starts } else { 1 };
            judge_acknowledged(rig.seen.acknowledged.keys(), &caught.delivered.outputs, copies_max)
        }
    };
    let is_unreached = |harm: &mut Harm| {
        goal.is_some_and(|it| is_missing(harm, plan.comparison) && !is_passed_over(rig, harm, it.commits))
    };
    let unreached = harms.extract_if(.., is_unreached).count();

    if plan.ordered {
        harms.extend(judge_order(&caught.delivered));
    }
    harms.retain(|harm| harm.kind.breaks(plan.promise));
    harms.stable_sort_by_key(|harm| harm.kind);

    let idle_faults = rig.run().spans.iter().filter(|span| span.had_no_effect).map(|span| span.what.clone());
    let last_offsets = &rig.clients.feeder.last_offsets;
    Ok(Findings {
        commits_one_short: !last_offsets.is_empty() && committed(rig) == *last_offsets,
        delivered: caught.delivered,
        conduct: rig.conduct().clone(),
        share_group: ShareGroup::of(rig),
        strike,
        idle_faults: idle_faults.collect(),
        harms,
        unreached,
        has_idled: caught.has_idled,
        stall: caught.stall,
    })
}

/// Fills in the outcome and its reason. `broken` is a property that the cluster itself broke.
fn conclude(record: &mut TryRecord, evidence: &Evidence<'_>, broken: Option<String>) {
    let Evidence { plan, script, findings, .. } = *evidence;
    let moment = words::moment(script, findings.strike.as_ref());
    let is_stuck =
        findings.stall.is_some() || (findings.unreached > 0 && plan.promise != Promise::AtMostOnce);

    (record.outcome, record.why) = if !findings.harms.is_empty() {
        (TryOutcome::Harmed, Some(format!("{}, {moment}.", words::harm(plan, &findings.harms))))
    } else if is_stuck {
        let stall = words::stall(findings, &moment);
        match excuse_for_stall(evidence) {
            Some(excuse) => (TryOutcome::Held, Some(format!("{stall} {excuse}"))),
            None => (TryOutcome::Stuck, Some(stall)),
        }
    } else if findings.strike.is_none() && !matches!(script, Script::Calm { .. }) {
        let why = if evidence.seen.lacks_spare {
            "One more instance did not come up beside the others; each needs ports and files of its own."
        } else {
            "The fault never struck, because the request that it waited for did not come."
        };
        (TryOutcome::Missed, Some(why.to_owned()))
    } else if *script == Script::AsWritten && !findings.idle_faults.is_empty() {
        (TryOutcome::Held, Some(format!("Not every fault struck: {}.", listed(&findings.idle_faults, 3))))
    } else {
        (TryOutcome::Held, None)
    };

    match (broken, &mut record.why) {
        (Some(property), Some(why)) => {
            *why += &format!(" The cluster itself broke `{property}` in this try.")
        }
        _ => {
            let found = mistake(evidence);
            record.mistake = found.map(|it| it.name());
            record.fix = found.map(|it| it.to_string());
        }
    }
}

/// Picks the cluster's reservations that bear on the application. The scenario's own checks decide no try.
fn reservations(cluster: &RunRecord, script: &Script) -> Vec<Reservation> {
    let relevant = cluster.reservations.iter().filter(|it| match it.kind {
        ReservationKind::FaultSkipped | ReservationKind::FaultMissed => *script == Script::AsWritten,
        ReservationKind::SettingIgnored | ReservationKind::KnownDifference => true,
        ReservationKind::NotJudged => false,
    });
    relevant.cloned().collect()
}

fn harm_records(harms: &[Harm]) -> Vec<HarmRecord> {
    let of_kind = |harms: &[Harm]| HarmRecord {
        kind: HarmKind::name(harms[0].kind),
        count: harms.len() as u64,
        examples: harms.iter().take(EXAMPLES).map(|harm| harm.what.clone()).collect(),
        record: harms.iter().find_map(|harm| Some(harm.place.as_ref()?.to_string())),
    };
    harms.chunk_by(|a, b| a.kind == b.kind).map(of_kind).collect()
}
