//! Says how far CPU use and headroom may be from the answer's own figures.
//!
//! Two doubts add up: the model's error on published measurements, and the number of clients if nobody gave it. They are
//! independent, so their widths add in squares, on a logarithmic scale.
//!
//! A fit to an observation replaces the first doubt by one that grows with the distance from the observed load. Beyond the
//! distances that were measured, the range also covers that of the general model.
//!
//! If the observed load and the peak differ by a factor above 15, the answer warns. If the observation is mostly the
//! cost of brokers at rest, and the peak is over 1.5 times its load, it is not used.
//!
//! The number of producers at which an answer stops holding is computed, for the peak without headroom.

use trial_size_report::{ClusterHealth, CpuBasis, Ranges};

use crate::arithmetic::candidate::Candidate;
use crate::arithmetic::usage::Usage;
use crate::choice::clients::PLAUSIBLE_TIMES;
use crate::error::Result;
use crate::question::SizeQuestion;
use crate::question::observed::ObservedCpu;

/// The two ends of the model's error and a sentence about it, which `scripts/measure/cpu-accuracy` writes.
const ERRORS: &str = include_str!("cpu-errors.txt");

/// The least error of a fit to the user's own brokers, since their CPU use varies at one and the same load.
const FITTED_ERROR_MIN: f64 = 1.3;

/// The worst error that `scripts/measure/observed-cpu` has found at other loads than the observed one. The fit has
/// done better since, but only on the machine that it was tuned on.
const FITTED_ERROR_MAX: f64 = 1.75;

/// The factor between the observed load and the peak from which that error applies.
const FULL_ERROR_DISTANCE: f64 = 3.0;

/// The largest such factor that the script measures.
const MEASURED_DISTANCE_MAX: f64 = 15.0;

/// Says how far off the general model of CPU was.
pub(crate) fn cpu_accuracy() -> &'static str {
    ERRORS.lines().nth(1).expect("the second line is the sentence")
}

fn general_error() -> [f64; 2] {
    let mut ends = ERRORS.split_whitespace().map(|end| end.parse().expect("the first line has two factors"));
    [(); 2].map(|()| ends.next().expect("the first line has two factors"))
}

/// The factor between the observed load and the peak, in either direction.
fn distance(question: &SizeQuestion, seen: &ObservedCpu) -> f64 {
    (question.demand.rate / seen.rate).max(seen.rate / question.demand.rate)
}

fn observation_error(question: &SizeQuestion, chosen: &Candidate, seen: &ObservedCpu) -> f64 {
    let is_same_cluster = chosen.brokers == seen.brokers && chosen.machine.name == seen.machine.name;
    let way = if is_same_cluster { distance(question, seen).log(FULL_ERROR_DISTANCE).min(1.0) } else { 1.0 };
    FITTED_ERROR_MIN + (FITTED_ERROR_MAX - FITTED_ERROR_MIN) * way
}

fn is_observed_afar(question: &SizeQuestion) -> bool {
    question.observed.as_ref().is_some_and(|it| distance(question, &it.seen) > MEASURED_DISTANCE_MAX)
}

/// Warns of an observation that says little about the peak.
pub(crate) fn weak_observation(asked: &SizeQuestion, question: &SizeQuestion) -> Option<String> {
    let seen = &asked.observed.as_ref()?.seen;
    let flaw = match question.observed {
        None => {
            "Brokers at rest use most of --observed-cpu, so it says nothing about more load, and is not used"
                .to_owned()
        }
        Some(_) if is_observed_afar(question) => format!(
            "The peak and --observed-rate differ by a factor of {:.0}, so the range of CPU use also covers the general model's",
            distance(question, seen)
        ),
        Some(_) => return None,
    };
    Some(format!("{flaw}. Give a figure from a load nearer to the peak."))
}

/// The ranges of the cluster that answers `question`. The clients of `asked` are not yet fitted to an observation.
pub(crate) fn of(asked: &SizeQuestion, question: &SizeQuestion, chosen: &Candidate) -> Result<Ranges> {
    let mut ranges = of_one_model(asked, question, chosen)?;
    if is_observed_afar(question) {
        let mut general = SizeQuestion { observed: None, demand: asked.demand.clone(), ..question.clone() };
        general.demand.rate = question.demand.rate;
        let general = of_one_model(asked, &general, chosen)?;
        ranges.cpu_low = ranges.cpu_low.min(general.cpu_low);
        ranges.cpu_high = ranges.cpu_high.max(general.cpu_high);
        ranges.lowest_headroom =
            ranges.lowest_headroom.into_iter().chain(general.lowest_headroom).reduce(f64::min);
    }
    Ok(ranges)
}

fn of_one_model(asked: &SizeQuestion, question: &SizeQuestion, chosen: &Candidate) -> Result<Ranges> {
    let rate = question.demand.rate;
    let cpu = |of: &SizeQuestion| Usage::of(of, &chosen.under(of), ClusterHealth::Healthy, rate).cores;
    let own = cpu(question);
    let (basis, [below, above]) = match (question.cpu_fit(), &question.observed) {
        (Some(fit), _) => {
            let error = FITTED_ERROR_MIN.max(1.0 + fit.check.map_or(0.0, |check| check.worst_error));
            (CpuBasis::History, [error.recip(), error])
        }
        (None, Some(observed)) => {
            let error = observation_error(question, chosen, &observed.seen);
            (CpuBasis::Observation, [error.recip(), error])
        }
        (None, None) => (CpuBasis::Model, general_error()),
    };
    let mut ranges = Ranges {
        cores: chosen.hardware.cores,
        cpu: own,
        cpu_low: own * below,
        cpu_high: own * above,
        basis,
        ..Ranges::default()
    };
    if !asked.assumes_producers() {
        return Ok(ranges);
    }

    let mut unfitted = SizeQuestion { demand: asked.demand.clone(), ..question.clone() };
    unfitted.demand.rate = rate;
    let ends = [unfitted.with_clients(1)?, unfitted.with_clients(PLAUSIBLE_TIMES)?];
    let all = || ends.iter().chain([question]);
    let least = all().map(cpu).fold(own, f64::min);
    let most = all().map(cpu).fold(own, f64::max);

    let middle = (least * most * below * above).sqrt();
    let reach = ((most / least).ln().hypot((above / below).ln()) / 2.0).exp();
    ranges.cpu_low = (middle / reach).min(own);
    ranges.cpu_high = (middle * reach).max(own);

    let producers = || all().map(|of| chosen.under(of).producers(of, rate));
    ranges.producers = producers().min().zip(producers().max()).map(Into::into);
    let capacity = |of: &SizeQuestion| chosen.under(of).computed_capacity(of);
    ranges.lowest_headroom = all().map(capacity).reduce(f64::min).map(|least| least / rate - 1.0);
    Ok(ranges)
}
