//! Brings the `size.json` of earlier releases into today's form as it is read. No other code knows what those lack.

use crate::{Assumption, AssumptionKind, RunBand, SizeRecord, dollars};

impl SizeRecord {
    /// Reads the `size.json` of any release.
    ///
    /// # Errors
    /// If the text is no such record.
    pub fn from_json(text: &str) -> serde_json::Result<SizeRecord> {
        let mut record: SizeRecord = serde_json::from_str(text)?;
        split_sentences(&mut record);
        complete_figures(&mut record);
        Ok(record)
    }
}

/// Fills in the parts that were stored only within a longer sentence.
fn split_sentences(record: &mut SizeRecord) {
    if record.headline.is_empty() {
        record.headline.clone_from(&record.answer);
    }
    if record.goal.is_empty() {
        record.goal.clone_from(&record.question);
    }
    if record.advice.is_none() {
        record.advice.clone_from(&record.next_step);
    }
    record.headline_has_price =
        record.cluster.usd_per_month.is_some_and(|usd| record.headline.contains(&dollars(usd)));

    if record.typed_assumptions.is_empty() {
        let typed = |text: &String| match text.strip_prefix("Assumed: ") {
            Some(what) => Assumption { kind: AssumptionKind::Guessed, what: what.to_owned() },
            None => Assumption { kind: AssumptionKind::Fitted, what: text.clone() },
        };
        record.typed_assumptions = record.assumptions.iter().map(typed).collect();
    }

    // A saving without a drawback was measured on made-up records, and assumed no ratio.
    for saving in &mut record.savings {
        if saving.is_guess && saving.drawback.is_empty() {
            saving.is_guess = false;
            saving.drawback = "only if your records compress as well as Trial's sample data".to_owned();
        }
    }
}

fn complete_figures(record: &mut SizeRecord) {
    if let Some(pod) = &mut record.kubernetes {
        pod.volumes = pod.volumes.max(1);
    }
    for band in record.runs.iter_mut().filter_map(|run| run.band.as_mut()) {
        band.regime = band.regime.replace("calm", "lightly loaded");
    }

    // There was one band for all runs.
    let Some(usual) = record.band else { return };
    for run in record.curves.iter_mut().flat_map(|curve| &mut curve.runs) {
        if run.p99_ns.is_some() && run.band.is_none() {
            run.band = Some(RunBand { low: usual.p99_low, high: usual.p99_high, ..RunBand::default() });
        }
    }
}
