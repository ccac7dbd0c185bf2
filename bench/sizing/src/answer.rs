//! Chooses a cluster, studies it, and puts the findings in a record.

use trial_bench::load::Properties;
use trial_size_report::{ClusterHealth, GoalVerdict, SCHEMA, SizeRecord, SizingRun};
use trial_sorted::SortedMap;
use trial_text::format::precise_span;

use super::candidate::Candidate;
use super::error::{Result, SizeError};
use super::lab::{Lab, Supervisor};
use super::question::{ConfigsByOwner, SizeQuestion, set};
use super::search::CandidateSearch;
use super::slice::{require_whole_load, simulated_brokers};
use super::{alternatives, basis, capacity, chance, conclusion, easing, exam, interruption, limits};
use super::{planning, price, restore};

/// A slice is checked by one run of the whole cluster, up to this size.
const WHOLE_BROKERS_MAX: u32 = 45;

/// Answers a sizing question. If the supervisor interrupts, the record holds what was known by then. The
/// caller fills in its `commit`.
///
/// # Errors
/// [`SizeError`]. A goal that cannot be met is no error: the record then describes the nearest one that can.
pub fn answer(asked: &SizeQuestion, supervisor: &dyn Supervisor) -> Result<SizeRecord> {
    asked.check()?;
    let mut lab = Lab::new(asked.with_short_bursts()?, supervisor);
    let mut search = CandidateSearch::default();
    supervisor.say("running a first cluster");
    let chosen = choose(&mut lab, &mut search)?;
    let question = &lab.question;
    require_whole_load(question, &chosen)?;
    let mut record = SizeRecord {
        schema: SCHEMA.to_owned(),
        rate: question.demand.rate,
        record_bytes: question.demand.record_bytes,
        made_up_records: question.demand.contents.made_up,
        p99_goal_ns: question.goal.p99.map(|p99| p99.0),
        end_to_end_goal_ns: question.end_to_end_goal().map(|goal| goal.0),
        cluster: chosen.describe(question),
        runs: at_peak(&lab, &chosen)?,
        space_headroom: chosen.space_capacity(question).map(|fits| fits / question.demand.rate - 1.0),
        rules: basis::rules(question, &chosen),
        costs: price::bill(question, &chosen),
        settings: settings(question, &chosen),
        ..SizeRecord::default()
    };
    record.rests_on = basis::rests_on(question, &chosen, &search, &record);
    let is_partial = record.runs.len() < question.states().len();
    record.interrupted = is_partial || was_interrupted(study(&lab, &chosen, &mut search, &mut record))?;
    record.chance = chance::of(question, &record).filter(|_| !is_partial);
    planning::compute(question, &chosen, &mut record);
    conclusion::draw(asked, question, &chosen, &search, &mut record);
    Ok(record)
}

fn choose(lab: &mut Lab<'_>, search: &mut CandidateSearch) -> Result<Candidate> {
    if let Some(given) = lab.question.given_cluster()? {
        return Ok(given);
    }
    let was_stopped = was_interrupted(search.run(lab))?;
    if search.best.is_none() && !was_stopped {
        let gave_up = !search.complete;
        *search = easing::ease(lab)?;
        search.gave_up = gave_up;
        lab.supervisor.say("searching for the easier goal");
        was_interrupted(search.run(lab))?;
    }
    search.best.clone().ok_or(SizeError::Interrupted)
}

/// Runs the peak load in each state. After an interruption, returns the runs that had finished, if any.
fn at_peak(lab: &Lab<'_>, chosen: &Candidate) -> Result<Vec<SizingRun>> {
    let states = lab.question.states();
    let at = |state: &ClusterHealth| chosen.at(*state, lab.question.demand.rate);
    let ran = lab.in_parallel(&states, |state| {
        lab.supervisor.say(&format!("running the peak load with {}", state.describe()));
        lab.run(&at(state))
    });
    was_interrupted(ran.map(drop))?;
    let runs: Vec<_> = states.iter().filter_map(|state| Some(lab.known(&at(state))?.run)).collect();
    if runs.is_empty() { Err(SizeError::Interrupted) } else { Ok(runs) }
}

fn was_interrupted(result: Result<()>) -> Result<bool> {
    match result {
        Err(SizeError::Interrupted) => Ok(true),
        other => other.map(|()| false),
    }
}

/// Fills in the parts of the record that need more runs, the most useful first.
fn study(
    lab: &Lab<'_>,
    chosen: &Candidate,
    search: &mut CandidateSearch,
    record: &mut SizeRecord,
) -> Result<()> {
    let question = &lab.question;
    let survive = lab.question.goal.survive;
    let peak = record.rate;
    if search.exam.is_none() {
        lab.supervisor.say("repeating the runs");
        search.exam = Some(exam::thoroughly(lab, chosen)?);
    }
    record.spread = exam::spread(lab, chosen)?;
    if let Some(spread) = &mut record.spread {
        spread.long_run = exam::long_run(lab, chosen)?;
    }

    lab.supervisor.say("raising the load");
    let mut states = vec![ClusterHealth::Healthy, survive];
    states.dedup();
    let rates = [peak / 4.0, peak, question.target_rate()];
    record.curves = lab.in_parallel(&states, |state| capacity::curve(lab, chosen, *state, &rates))?;
    let weakest = record.curves.iter().min_by(|a, b| a.capacity.total_cmp(&b.capacity));
    let weakest = weakest.expect("the healthy state has a curve");
    let headroom = weakest.capacity * question.throughput_factor() / peak - 1.0;
    record.throughput_headroom = Some(headroom);
    record.headroom = Some(record.space_headroom.map_or(headroom, |space| space.min(headroom)));

    lab.supervisor.say("confirming the limits");
    limits::find(lab, chosen, weakest, &mut record.limits)?;

    lab.supervisor.say("failing and restoring brokers");
    study_outages(lab, chosen, search, record)?;
    let repeats = [repeats(record), whole_run(lab, chosen, record)?];
    record.rests_on.extend(repeats.into_iter().flatten());

    planning::study(lab, chosen, record)?;
    lab.supervisor.say("trying alternatives");
    alternatives::find(lab, chosen, search, &mut record.alternatives)
}

fn study_outages(
    lab: &Lab<'_>,
    chosen: &Candidate,
    search: &CandidateSearch,
    record: &mut SizeRecord,
) -> Result<()> {
    let carried = record.runs.iter().skip(1).filter(|run| run.verdict != GoalVerdict::Overloaded);
    record.restores = lab.in_parallel(&carried.map(|run| run.state).collect::<Vec<_>>(), |state| {
        let known = search
            .exam
            .as_ref()
            .and_then(|exam| exam.restore.clone())
            .filter(|restore| restore.run.state == *state);
        known.map_or_else(|| restore::unthrottled(lab, chosen, *state), Ok)
    })?;
    let too_slow = record
        .restores
        .iter()
        .rfind(|at| at.run.verdict == GoalVerdict::TooSlow && at.gain_bytes_per_s > 0.0);
    // A throttle cannot meet a goal that the cluster misses anyway.
    if let Some(worst) = too_slow.filter(|_| record.runs.iter().all(|run| run.verdict == GoalVerdict::Holds))
    {
        let throttled = restore::throttled(lab, chosen, worst)?;
        record.restores.extend(throttled);
    }
    if lab.question.goal.survive != ClusterHealth::Healthy {
        record.interruption = Some(interruption::measure(lab, chosen)?);
    }
    Ok(())
}

/// Says what came out of the runs with other seeds, and of the long one.
fn repeats(record: &SizeRecord) -> Option<String> {
    let spread = record.spread.as_ref()?;
    let seeds = format!("With {}, p99 is {}.", spread.state.describe(), conclusion::range(spread));
    Some(match (&spread.long_run, record.p99_goal_ns) {
        (Some(run), _) => format!(
            "{seeds} In a run of {} in which stalls come by themselves, it {}.",
            precise_span(run.measured_ns),
            record.outcome(run)
        ),
        (None, Some(_)) => format!("{seeds} The load is too high for a run that waits for its stalls."),
        (None, None) => seeds,
    })
}

/// Repeats a run without slicing, and says what came out.
fn whole_run(lab: &Lab<'_>, chosen: &Candidate, record: &SizeRecord) -> Result<Option<String>> {
    let whole = SizeQuestion { slice_brokers: WHOLE_BROKERS_MAX, ..lab.question.clone() };
    if record.cluster.simulated_brokers == chosen.brokers
        || simulated_brokers(&whole, chosen) < chosen.brokers
    {
        return Ok(None);
    }
    let state = whole.goal.survive;
    let run = Lab::new(whole, lab.supervisor).run(&chosen.at(state, record.rate))?.run;
    Ok(Some(format!(
        "In a run of all {} brokers with {}, it {}.",
        chosen.brokers,
        state.describe(),
        record.outcome(&run)
    )))
}

/// The configs to paste. Figures that only sum up a running cluster's topics are left out: as a setting, a mean
/// retention would delete records.
pub(super) fn settings(question: &SizeQuestion, chosen: &Candidate) -> SortedMap<String, Properties> {
    let ConfigsByOwner { mut broker, mut topic, producer, mut consumer } = chosen.tuning.configs.clone();
    let read = question.existing.as_ref();
    topic.retain(|name, value| read.is_none_or(|read| read.topic_config.get(name) != Some(value)));
    if read.is_none_or(|read| read.replication_factor.is_none()) {
        set(&mut broker, "default.replication.factor", question.demand.replication_factor);
        set(&mut broker, "min.insync.replicas", question.min_insync_replicas());
    }
    if chosen.is_tiered() {
        set(&mut broker, "remote.log.storage.system.enable", true);
        set(&mut broker, "remote.log.storage.manager.class.name", "<the plugin for your object store>");
        set(&mut topic, "remote.storage.enable", true);
        set(&mut topic, "local.retention.ms", question.local_retention().as_millis());
    }
    if let Some(roll) = chosen.roll {
        set(&mut topic, "segment.ms", roll.as_millis());
    }
    if let Some(retention) =
        question.demand.retention.filter(|_| read.is_none_or(|read| read.retention.is_none()))
    {
        set(&mut broker, "log.retention.ms", retention.as_millis());
    }
    if question.demand.zones > 1 {
        set(&mut broker, "broker.rack", "<the broker's zone>");
    }
    if chosen.tuning.reads_nearest() {
        set(&mut consumer, "client.rack", "<the consumer's zone>");
    }
    let files = [("server", broker), ("topic", topic), ("producer", producer), ("consumer", consumer)];
    files.into_iter().map(|(owner, configs)| (format!("{owner}.properties"), configs)).collect()
}
