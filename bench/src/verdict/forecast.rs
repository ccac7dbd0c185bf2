//! Says what a real cluster would show in place of a simulated one.

use trial_reports::{
    Bands, BenchRecord, BenchRun, BenchSubject, Reservation, ReservationKind, Spread, words,
};

use super::{Asked, finding};
use crate::answer::{merged, throughput, was_reached};
use crate::{band, limits};

const MORE: &str = "docs/accuracy.md gives its error, and `trial calibrate` fits it to your machines.";

/// The figures that a real cluster is expected to show.
pub(super) struct Forecast {
    /// The setting that they are for, if several were compared.
    setting: Option<String>,
    /// The figures, in words that follow `to`.
    figures: String,
    /// For the cluster's limit, the factors on p99 at lower rates.
    p99_below: Option<[f64; 2]>,
}

/// Returns the note that the record of a simulated cluster keeps on its model.
pub fn model_note(record: &BenchRecord, asked: &Asked) -> Option<Reservation> {
    record.target.bands.as_ref()?;

    let mut sentences = vec!["These figures come from a model.".to_owned()];
    if !record.runs.is_empty()
        && let Some(forecast) = Forecast::of(record, finding(record, asked).subject, Some(asked))
    {
        sentences.extend([forecast.in_full(), band::track_record().to_owned()]);
    }
    sentences.push(MORE.to_owned());
    Some(ReservationKind::ModelError.because(sentences.join(" ")))
}

impl Forecast {
    /// Chooses the run and the figures to forecast, if the record supports any.
    pub(super) fn of(record: &BenchRecord, subject: BenchSubject, asked: Option<&Asked>) -> Option<Forecast> {
        let bands = record.target.bands.as_ref()?;
        let pooled = (subject == BenchSubject::TradeOff).then(|| record.pooled());
        let record = pooled.as_ref().unwrap_or(record);
        let run = record.runs.get(record.best.unwrap_or(0))?;

        // A run can be interrupted before its first acknowledgement.
        if run.loads.iter().all(|load| load.acked_records == 0) {
            return None;
        }

        let is_uneven = asked.is_some_and(|asked| asked.is_uneven);
        let is_paced = run.offered_per_s().is_some() || is_uneven;
        let mut forecast = match subject {
            BenchSubject::Rates | BenchSubject::TradeOff if record.best.is_none() => return None,
            BenchSubject::Reading => return None,
            BenchSubject::Rates => Forecast::of_limit(run, bands),
            _ if is_paced && was_reached(run) => Forecast::of_latencies(run, bands)?,
            // The mean of a ramp or a burst is not the cluster's limit.
            _ if is_uneven => return None,
            _ => Forecast::of_limit(run, bands),
        };

        if matches!(subject, BenchSubject::Values | BenchSubject::TradeOff) && !run.name.is_empty() {
            forecast.setting = Some(run.name.clone());
        }
        Some(forecast)
    }

    fn of_limit(run: &BenchRun, bands: &Bands) -> Forecast {
        let [low, high] =
            bands.throughput.map(|factor| words::rate(throughput(run).records_per_s() * factor));
        if limits::is_bound_by_application(run) {
            let figures = format!(
                "stay below {high}, and maybe far below: the limit is a client's thread, which a real application also needs for its own work"
            );
            return Forecast { setting: None, figures, p99_below: None };
        }
        Forecast { setting: None, figures: format!("reach {low} to {high}"), p99_below: Some(bands.p99) }
    }

    fn of_latencies(run: &BenchRun, bands: &Bands) -> Option<Forecast> {
        let latencies = merged(run);
        let range = |[low, high]: [f64; 2], ppm| {
            let ns = latencies.percentile(ppm)? as f64;
            Some(Spread { low_ns: (ns * low) as u64, high_ns: (ns * high) as u64 })
        };

        let mut figures = format!("have a p50 of {}", range(bands.p50, 500_000)?);
        if let Some(p99) = range(bands.p99, 990_000) {
            figures += &format!(" and a p99 of {p99}");
        }
        Some(Forecast { setting: None, figures, p99_below: None })
    }

    /// Returns the sentence for an answer.
    pub(super) fn in_brief(&self) -> String {
        self.sentence(&self.figures)
    }

    fn in_full(&self) -> String {
        let Some([faster, slower]) = self.p99_below else { return self.in_brief() };
        self.sentence(&format!(
            "{}, and below that have {faster:.1} to {slower:.1} times the p99",
            self.figures
        ))
    }

    fn sentence(&self, figures: &str) -> String {
        match &self.setting {
            Some(setting) => format!("With {setting}, expect a real cluster to {figures}."),
            None => format!("Expect a real cluster to {figures}."),
        }
    }
}
