//! Runs the mechanisms that fit an incident, and keeps those that give its errors.
//!
//! A cause is dropped if the user's settings exclude it, if its run on them does not give the error, or if another
//! error in the log contradicts it. It is also dropped if the error stays when the cause is taken away, since the
//! settings then give it anyway. A whole config file tells that all other settings have their defaults. `--details`
//! also tries the rarer causes.

use toml::Table;
use trial_runner::spec::ScenarioSource;
use trial_runner::{Capture, Preloaded, PreparedRun, RunError, RunSpec};
use trial_scenarios::Setting;
use trial_text::format::listed;

use crate::diagnosis::{Cause, Diagnosis, LoggedError, Replay, RuledOut};
use crate::formula::FormulaError;
use crate::incident::{Incident, SeenError};
use crate::mechanism::Mechanism;
use crate::rank::{explained, ranked};
use crate::setup::{Part, Setup, is_taken};
use crate::stage::Stage;

/// The limits of one run, in ns of simulated time and in events. Each is a few seconds of work.
const DURATION_MAX_NS: u64 = 7_200 * 1_000_000_000;
const EVENTS_MAX: u64 = 1_500_000;

/// A search for the causes of an incident's errors.
pub struct Search<'a> {
    /// The errors and the settings.
    pub incident: &'a Incident,
    /// The number of causes after which the search stops.
    pub causes_max: usize,
    /// Receives the name of each mechanism before it is tried.
    pub progress: &'a mut dyn FnMut(&str),
}

/// The reason why a mechanism is no candidate.
#[derive(Debug, thiserror::Error)]
pub enum Misfit {
    /// The log has this error too, which the mechanism cannot go with.
    #[error("the log also has: {0}")]
    Contradicted(String),
    /// These settings fail one of its conditions.
    #[error("it cannot happen with {0}")]
    Excluded(String),
    /// Its run had none of the errors.
    #[error("its run on your configs did not give the error")]
    NoError,
    /// A run without its faults, or with its cure, had the errors too.
    #[error("your configs give the error without it too")]
    NotNeeded,
}

/// The reason why a mechanism has no run. It says nothing against the mechanism.
#[derive(Debug, thiserror::Error)]
enum Obstacle {
    #[error("Trial cannot simulate this.")]
    NoModel,
    #[error("Its run would be too large on your configs.")]
    TooLarge,
    #[error("It cannot be set up on your configs: {0}.")]
    Formula(#[from] FormulaError),
    #[error("It cannot be set up on your configs: {0}.")]
    Invalid(String),
}

/// An error, with the symptom by which a run showed it.
type Shown<'a> = (&'a SeenError, &'static Table);

impl Search<'_> {
    /// Tries the mechanisms, the likeliest first.
    pub fn run(self) -> Diagnosis {
        let mut diagnosis = Diagnosis { notes: self.incident.notes.clone(), ..Diagnosis::default() };
        let setup = runnable(self.incident, &mut diagnosis.notes);
        diagnosis.settings = given_settings(&setup);

        for mechanism in ranked(self.incident, &setup.known_values()) {
            if diagnosis.causes.len() >= self.causes_max {
                diagnosis.not_tried += 1;
                continue;
            }
            (self.progress)(&mechanism.id);
            match candidate(mechanism, &setup) {
                Ok(cause) => diagnosis.causes.push(cause),
                Err(misfit) => diagnosis
                    .ruled_out
                    .push(RuledOut { id: mechanism.id.clone(), reason: misfit.to_string() }),
            }
        }

        diagnosis.errors = self.incident.errors.iter().map(logged).collect();
        let first = diagnosis.causes.iter().find_map(|it| it.explains.first());
        if let Some(index) = diagnosis.errors.iter().position(|it| Some(&it.id) == first) {
            diagnosis.errors[..=index].rotate_right(1);
        }
        diagnosis
    }
}

/// Tries one mechanism on an incident, however unlikely it is.
///
/// # Errors
/// [`Misfit`].
pub fn try_mechanism(mechanism: &Mechanism, incident: &Incident) -> Result<Cause, Misfit> {
    candidate(mechanism, &Setup::of(incident))
}

fn candidate(mechanism: &Mechanism, setup: &Setup<'_>) -> Result<Cause, Misfit> {
    if let Some(error) = setup.incident.errors.iter().find(|it| mechanism.against.contains(&it.known.id)) {
        return Err(Misfit::Contradicted(error.known.title.clone()));
    }

    let unfit = |error: FormulaError| Misfit::Excluded(format!("your configs, where {error}"));
    let setup = setup.assuming(&mechanism.assume).map_err(unfit)?;
    let values = setup.values();
    for condition in &mechanism.needs {
        if !values.holds(condition).map_err(unfit)? {
            return Err(Misfit::Excluded(listed(&values.named_in(condition), 3)));
        }
    }

    let mut cause = Cause {
        id: mechanism.id.clone(),
        cause: values.fill(&mechanism.cause).map_err(unfit)?,
        check: values.fill(&mechanism.check).map_err(unfit)?,
        fix: values.fill(&mechanism.fix).map_err(unfit)?,
        explains: explained(mechanism, setup.incident).iter().map(|it| it.known.id.clone()).collect(),
        assumed: setup.assumed.clone(),
        replay: None,
        obstacle: None,
    };
    match reproduce(mechanism, &setup, &mut cause) {
        Ok(verdict) => verdict?,
        Err(obstacle) => cause.obstacle = Some(obstacle.to_string()),
    }
    Ok(cause)
}

/// Runs a mechanism, and gives the cause its replay. The outer error means that nothing could be shown either way.
fn reproduce(
    mechanism: &Mechanism,
    setup: &Setup<'_>,
    cause: &mut Cause,
) -> Result<Result<(), Misfit>, Obstacle> {
    let run = mechanism.run.as_ref().ok_or(Obstacle::NoModel)?;
    let (short, shortened) = setup.shortened(&mechanism.shorten)?;
    let values = short.values();
    for condition in &mechanism.runs_if {
        if !values.holds(condition)? {
            return Err(Obstacle::TooLarge);
        }
    }

    let stage = Stage::new(&mechanism.id, run, &short)?.about(&cause.cause);
    let had = symptoms_in(&stage, &[], &explained(mechanism, setup.incident))?;
    if had.is_empty() {
        return Ok(Err(Misfit::NoError));
    }

    let cure = mechanism.cure.iter().map(|it| values.fill(it)).collect::<Result<_, _>>()?;
    let (own, fixed_by) = own_errors(&stage, cure, &had)?;
    if own.is_empty() {
        return Ok(Err(Misfit::NotNeeded));
    }

    let mut differences =
        Vec::from_iter(mechanism.stand_in.as_deref().map(|it| values.fill(it)).transpose()?);
    for (opening, settings) in [
        ("To be quick, the run has", shortened),
        ("In place of your values, the run has", Vec::from_iter(stage.replaced.iter().cloned())),
    ] {
        if !settings.is_empty() {
            differences.push(format!("{opening} {}.", listed(&settings, settings.len())));
        }
    }

    let forbidden = |(_, symptom): &Shown<'_>| {
        (*symptom).clone().into_iter().chain([("max".to_owned(), "0s".into())]).collect()
    };
    cause.explains = own.iter().map(|(error, _)| error.known.id.clone()).collect();
    cause.replay =
        Some(Replay { scenario: stage.text(own.iter().map(forbidden)), file: None, differences, fixed_by });
    Ok(Ok(()))
}

/// Keeps the errors that go away with the cure, or else without the faults, and returns the cure if it was that.
/// The user's settings may give an error whatever else happens, and it then says nothing for the mechanism.
fn own_errors<'a>(
    stage: &Stage,
    cure: Vec<String>,
    had: &[Shown<'a>],
) -> Result<(Vec<Shown<'a>>, Vec<String>), Obstacle> {
    let errors = Vec::from_iter(had.iter().map(|(error, _)| *error));
    let gone = |stage: &Stage, set: &[String]| -> Result<Vec<Shown<'a>>, Obstacle> {
        let left = symptoms_in(stage, set, &errors)?;
        let is_gone =
            |(error, _): &&Shown<'_>| left.iter().all(|(other, _)| other.known.id != error.known.id);
        Ok(Vec::from_iter(had.iter().filter(is_gone).copied()))
    };

    let cured = if cure.is_empty() { Ok(Vec::new()) } else { gone(stage, &cure) };
    match (cured, stage.without_faults()) {
        (Ok(own), _) if own.len() == had.len() => Ok((own, cure)),
        (_, Some(healthy)) => Ok((gone(&healthy, &[])?, Vec::new())),
        (cured, None) => Ok((cured?, cure)),
    }
}

/// Runs a stage, and lists the errors that it gave, each with the symptom that showed it.
fn symptoms_in<'a>(
    stage: &Stage,
    set: &[String],
    errors: &[&'a SeenError],
) -> Result<Vec<Shown<'a>>, Obstacle> {
    let wanted =
        Vec::from_iter(errors.iter().flat_map(|it| it.known.symptoms.iter().map(move |own| (*it, own))));
    let mut prepared = prepared(stage.text(wanted.iter().map(|(_, symptom)| (*symptom).clone())), set)?;
    if prepared.scenario.duration.0 > DURATION_MAX_NS {
        return Err(Obstacle::TooLarge);
    }

    prepared.options.events_max = Some(EVENTS_MAX);
    let record = match prepared.run(&mut |_, _| {}) {
        Err(RunError::TooLong(_)) => return Err(Obstacle::TooLarge),
        finished => finished.map_err(invalid)?.record,
    };
    let compared = record.reproduction.into_iter().flat_map(|it| it.symptoms);
    let mut had = Vec::from_iter(wanted.into_iter().zip(compared).filter(|(_, it)| it.difference.is_none()));
    had.dedup_by_key(|((error, _), _)| &error.known.id);
    Ok(had.into_iter().map(|(wanted, _)| wanted).collect())
}

fn prepared(text: String, set: &[String]) -> Result<PreparedRun, Obstacle> {
    let mut spec = RunSpec::new(ScenarioSource::generated(text), 1);
    spec.changes.set =
        set.iter().map(|it| it.parse::<Setting>()).collect::<Result<_, _>>().map_err(invalid)?;
    PreparedRun::new(&spec, Preloaded::default(), Capture::default()).map_err(invalid)
}

fn invalid(error: impl ToString) -> Obstacle {
    Obstacle::Invalid(error.to_string())
}

/// Returns the user's setup, without the settings that would keep any scenario from starting.
fn runnable<'a>(incident: &'a Incident, notes: &mut Vec<String>) -> Setup<'a> {
    let symptoms = incident.errors.iter().flat_map(|it| &it.known.symptoms);
    let problem = |setup: &Setup<'_>| match Stage::new("setup", &Table::new(), setup) {
        Ok(stage) => prepared(stage.text(symptoms.clone().cloned()), &[]).err(),
        Err(error) => Some(error.into()),
    };
    let whole = Setup::of(incident);
    if problem(&whole).is_none() {
        return whole;
    }

    let parts: [Part; 4] =
        [|it| &mut it.broker, |it| &mut it.topic, |it| &mut it.producer, |it| &mut it.consumer];
    let mut setup = whole;
    let mut waiting = Vec::new();
    for part in parts {
        waiting.extend(std::mem::take(part(&mut setup)).into_iter().map(|(name, value)| (part, name, value)));
    }

    // A setting may be valid only together with a later one, so each has a second chance.
    for _ in 0..2 {
        waiting.retain(|(part, name, value)| {
            part(&mut setup).insert(name.clone(), value.clone());
            let is_refused = problem(&setup).is_some();
            if is_refused {
                part(&mut setup).remove(name);
            }
            is_refused
        });
    }
    for (_, name, value) in waiting {
        notes.push(format!("left out {name}={value}, which is invalid beside the other settings"));
    }
    setup
}

fn given_settings(setup: &Setup<'_>) -> Vec<String> {
    let Incident { brokers, broker, topic, producer, consumer, .. } = setup.incident;
    let mut settings = Vec::from_iter(brokers.map(|count| format!("brokers={count}")));
    for (known, taken) in [
        (consumer, &setup.consumer),
        (producer, &setup.producer),
        (topic, &setup.topic),
        (broker, &setup.broker),
    ] {
        let given = known.given.iter().filter(|(name, _)| is_taken(name) && taken.contains_key(*name));
        settings.extend(given.map(|(name, value)| format!("{name}={value}")));
    }
    settings
}

fn logged(error: &SeenError) -> LoggedError {
    LoggedError {
        id: error.known.id.clone(),
        title: error.known.title.clone(),
        times: error.times,
        group: error.group.clone(),
        topic: error.topic.clone(),
    }
}
