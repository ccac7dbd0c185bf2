//! Fits the brokers' CPU use: an idle cost, and factors on the model's costs of requests, records, bytes and fetches.
//!
//! A daily wave scales all four alike, so most histories cannot tell them apart. The factors are therefore pulled
//! towards their mean, and differ only as far as the history shows it. Users remove brokers on this fit, so a doubt
//! is settled towards more CPU at higher loads.
//!
//! The fit leaves out the ten minutes after a restart and the time before the cores changed, and gives outliers little
//! weight. If it is too low for the busiest tenth or the latest fifth of the time, it is raised.
//!
//! Beyond the highest load that it has seen, the fit goes on in a straight line. To check it, each quarter of the
//! history is predicted from the other three. The check passes if half of the errors are within 15 %, and nine in ten
//! within 30 %. It needs 12 lines and a load that varies by a factor of 1.3.
//!
//! The fit holds for today's machines, replicas, codecs, TLS and kinds of client. More groups add the cost of their
//! bytes, but not of their requests. The idle cost of a broker stays the same when it gets more partitions or peers.
//! CPU time outside the broker's process, such as the kernel's write-back, is not seen.
//!
//! The fit carries over to other machines by the catalog's `cpu_percent`, while network and disks follow the catalog.
//! In runs, a request is slowed by at most twice the model's CPU time.

use super::least_squares::{LeastSquares, TERMS, Terms, dot};
use super::work::{BrokerTraffic, FetchCurve, Observation, Pricing, Work};
use super::{Column, HistoryRow, quantile};

const ROWS_MIN: usize = 3;
/// More rows would take longer and give the same factors.
const ROWS_MAX: usize = 400;
/// The check predicts each of these stretches from the others.
const STRETCHES: usize = 4;
/// A factor that is twice the others weighs as much as the usual error of a row, which counts as at least this.
const NOISE_MIN: f64 = 0.02;
/// A row with this error has half the weight. Compaction and moving partitions cause such rows.
const OUTLIER: f64 = 0.2;
/// The least ratio of high to low load that tells the idle cost from that of traffic.
const VARIATION_MIN: f64 = 1.3;
/// No broker does its work in a smaller share of the model's time.
const SCALE_MIN: f64 = 0.1;
/// CPU use beyond this many times the model's is first taken for an idle cost.
const SCALE_MAX: f64 = 30.0;
/// Beyond the history, 1 % more load takes at least this many percent more CPU. Saturated brokers show less.
const ELASTICITY_MIN: f64 = 0.5;

/// The CPU use of the mean broker as a function of its traffic.
#[derive(Clone, Debug, PartialEq)]
pub struct CpuFit {
    /// `None` if the history is too short or too even for a check.
    pub check: Option<FitCheck>,
    pricing: Pricing,
    curve: CpuCurve,
}

/// The errors in stretches of time that the fit was not made from.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct FitCheck {
    /// The length of those stretches together. Each was left out in turn.
    pub held_out_s: f64,
    /// The median error, as a share of the measured use.
    pub typical_error: f64,
    /// The 90th percentile.
    pub worst_error: f64,
}

impl FitCheck {
    /// Returns true if traffic explains the CPU use well enough to plan with it.
    pub fn is_passed(&self) -> bool {
        self.typical_error <= 0.15 && self.worst_error <= 0.3
    }

    fn of(seen: &[Observation]) -> Option<FitCheck> {
        let mut errors = Vec::new();
        for stretch in 0..STRETCHES {
            let [start, end] = [stretch, stretch + 1].map(|it| it * seen.len() / STRETCHES);
            let curve = CpuCurve::of(&[&seen[..start], &seen[end..]].concat());
            let error = |it: &Observation| {
                curve.as_ref().map_or(1.0, |curve| (curve.cores(&it.work) / it.measured - 1.0).abs())
            };
            errors.extend(seen[start..end].iter().map(error));
        }
        Some(FitCheck {
            held_out_s: seen.iter().map(|it| it.seconds).sum(),
            typical_error: quantile(errors.clone(), 0.5)?,
            worst_error: quantile(errors, 0.9)?,
        })
    }
}

impl CpuFit {
    /// Returns the busy cores, with the idle cost, replication and fetches. It never falls as traffic rises.
    pub fn cores(&self, traffic: &BrokerTraffic) -> f64 {
        self.curve.cores(&self.pricing.work(traffic))
    }

    /// Returns this load over the highest one in the history. Above 1, [`CpuFit::cores`] extrapolates.
    pub fn reach(&self, traffic: &BrokerTraffic) -> f64 {
        self.curve.load(&self.pricing.work(traffic)) / self.curve.load_max
    }

    /// Adds a note if there is no fit, or no check.
    pub(super) fn of(rows: &[&HistoryRow], notes: &mut Vec<String>) -> Option<CpuFit> {
        let measured = Vec::from_iter(rows.iter().copied().filter(|row| row[Column::Cpu].is_some()));
        let pricing = Pricing::of(&measured);
        let seen = Vec::from_iter(measured.iter().filter_map(|row| pricing.observe(row)));
        let mut note = |text: &str| notes.push(text.to_owned());

        let Some(curve) = CpuCurve::of(&seen) else {
            note(
                "The history has too little time with traffic and without restarts, so Trial assumes the model's own CPU costs.",
            );
            return None;
        };
        if mean(&seen, &|it| it.measured) < SCALE_MIN * mean(&seen, &|it| it.work.total()) {
            note(
                "The CPU time is too low for this traffic and may be the exporter's, so Trial assumes the model's own \
                 costs. Export the brokers' ProcessCpuTime.",
            );
            return None;
        }

        let mut check = None;
        if !is_varied(&seen) {
            note(
                "The load hardly varies in the history, so the fit is unchecked and assumes that CPU use grows in proportion.",
            );
        } else if seen.len() < STRETCHES * ROWS_MIN {
            note("The history is too short to check the fit.");
        } else {
            check = FitCheck::of(&seen);
        }
        Some(CpuFit { check, pricing, curve })
    }
}

#[derive(Clone, Debug, PartialEq)]
struct CpuCurve {
    fetches: FetchCurve,
    /// For [`CpuCurve::terms`].
    factors: Terms,
    load_max: f64,
    /// The cores that are added for each `load_max` beyond the first.
    surcharge: f64,
}

impl CpuCurve {
    fn of(all: &[Observation]) -> Option<CpuCurve> {
        if all.len() < ROWS_MIN || all.iter().all(|it| it.work.total() < 1e-9) {
            return None;
        }
        let seen = thinned(all);
        let mut curve =
            CpuCurve { fetches: FetchCurve::of(&seen), factors: [0.0; TERMS], load_max: 0.0, surcharge: 0.0 };
        curve.factors = curve.regress(&seen);

        // The answer is about the peaks of today's cluster, so the fit may be too low for neither.
        let busy = quantile(seen.iter().map(|it| curve.load(&it.work)).collect(), 0.9)?;
        let shortfall = |it: &Observation| it.measured / curve.fitted(&it.work);
        let when_busy =
            quantile(seen.iter().filter(|it| curve.load(&it.work) >= busy).map(shortfall).collect(), 0.5)?;
        let lately = quantile(seen[seen.len() * 4 / 5..].iter().map(shortfall).collect(), 0.5)?;
        curve.factors = curve.factors.map(|factor| factor * when_busy.max(lately).max(1.0));

        let top = all.iter().map(|it| it.work).max_by(|a, b| curve.load(a).total_cmp(&curve.load(b)))?;
        let twice = Work { requests: 2.0 * top.requests, records: 2.0 * top.records, bytes: 2.0 * top.bytes };
        let rise_min = ELASTICITY_MIN * curve.fitted(&top).min(SCALE_MAX * top.total());
        curve.surcharge = (curve.fitted(&top) + rise_min - curve.fitted(&twice)).max(0.0);
        curve.load_max = curve.load(&top);
        Some(curve)
    }

    /// Returns the factors. It solves several times, each time with less weight on the rows that fitted badly.
    fn regress(&self, seen: &[Observation]) -> Terms {
        let usual = mean(seen, &|it| it.measured);
        let modelled = mean(seen, &|it| it.work.total() + self.fetches.at(&it.work));
        let scale = (usual / modelled).min(SCALE_MAX);
        let idle = (usual - scale * modelled).max(0.0);

        let is_varied = is_varied(seen);
        let prior = |noise: f64| {
            let mut prior = LeastSquares::default();
            prior.add(
                &[1.0, 0.0, 0.0, 0.0, 0.0],
                idle,
                (if is_varied { noise } else { 1.0 } / usual).powi(2),
            );
            for index in 1..TERMS {
                let mut over_mean = [0.0, -0.25, -0.25, -0.25, -0.25];
                over_mean[index] += 1.0;
                prior.add(&over_mean, 0.0, (noise / scale).powi(2));
            }
            prior
        };

        let mut factors = [idle, scale, scale, scale, scale];
        // No kind of work is free, whatever the noise suggests.
        let mut bounds = [scale / 10.0; TERMS];
        bounds[0] = 0.0;
        for _ in 0..4 {
            let errors =
                seen.iter().map(|it| (it.measured - dot(&self.terms(&it.work), &factors)).abs() / usual);
            let mut squares = prior(quantile(errors.collect(), 0.5).unwrap_or(0.0).max(NOISE_MIN));
            for row in seen {
                let terms = self.terms(&row.work);
                let predicted = dot(&terms, &factors);
                // Purely relative errors would let the nights decide.
                let unit = (predicted + usual) / 2.0;
                let trust = 1.0 / (1.0 + ((row.measured - predicted) / unit / OUTLIER).powi(2));
                squares.add(&terms, row.measured, trust / unit.powi(2) / seen.len() as f64);
            }
            factors = squares.solve(&bounds);
        }
        factors
    }

    fn terms(&self, work: &Work) -> Terms {
        [1.0, work.requests, work.records, work.bytes, self.fetches.at(work)]
    }

    fn fitted(&self, work: &Work) -> f64 {
        dot(&self.terms(work), &self.factors)
    }

    /// Returns the part of the CPU use that is proportional to traffic.
    fn load(&self, work: &Work) -> f64 {
        let [_, requests, records, bytes, _] = self.factors;
        requests * work.requests + records * work.records + bytes * work.bytes
    }

    fn cores(&self, work: &Work) -> f64 {
        self.fitted(work) + self.surcharge * (self.load(work) / self.load_max - 1.0).max(0.0)
    }
}

/// Keeps the busiest of neighbouring rows, so that no peak is lost.
fn thinned(all: &[Observation]) -> Vec<Observation> {
    let busiest =
        |rows: &[Observation]| rows.iter().copied().max_by(|a, b| a.work.total().total_cmp(&b.work.total()));
    all.chunks(all.len().div_ceil(ROWS_MAX)).filter_map(busiest).collect()
}

fn is_varied(seen: &[Observation]) -> bool {
    let [low, high] =
        [0.02, 0.98].map(|share| quantile(seen.iter().map(|it| it.work.total()).collect(), share));
    low.zip(high).is_some_and(|(low, high)| high > VARIATION_MIN * low)
}

fn mean(seen: &[Observation], of: &dyn Fn(&Observation) -> f64) -> f64 {
    seen.iter().map(of).sum::<f64>() / seen.len() as f64
}
