//! Runs a form, and describes the result for the page.

use serde_json::{Value, json};
use trial_reports::{RunEdit, RunRecord};
use trial_runner::proof::{RERUNS_MIN, affordable_reruns, edited};
use trial_runner::spec::{Changes, ScenarioSource};
use trial_runner::{Capture, Detail, Preloaded, PreparedRun, RunSpec};
use trial_scenarios::Scenario;
use trial_share_link::Link;
use trial_text::format::{count, span};
use wasm_bindgen::prelude::wasm_bindgen;

use crate::form::{Form, command};
use crate::{Refusal, host, proof};

/// The longest that a run may be estimated to take, in minutes.
const MINUTES_MAX: u128 = 2;

/// A finished run.
#[wasm_bindgen]
pub struct PageRun {
    spec: RunSpec,
    scenario: Scenario,
    record: RunRecord,
}

#[wasm_bindgen]
impl PageRun {
    /// Runs a form to its end.
    ///
    /// # Errors
    /// If the form is invalid, or the run too large.
    #[wasm_bindgen(constructor)]
    pub fn new(form: &str) -> Result<PageRun, Refusal> {
        let spec = Form::read(form)?;
        let scenario = spec.scenario()?;
        admit(&scenario)?;

        let record = run(&spec, Detail::Samples)?;
        Ok(PageRun { spec, scenario, record })
    }

    /// Repeats the run with recording on, for its chains of events.
    ///
    /// # Errors
    /// If the recording is too large.
    pub fn explain(&mut self) -> Result<(), Refusal> {
        self.record = RunRecord { wall_ns: self.record.wall_ns, ..run(&self.spec, Detail::Full)? };
        Ok(())
    }

    /// Proves the causes that [`PageRun::explain`] has proposed, and tries fixes.
    ///
    /// # Errors
    /// If memory runs out.
    pub fn prove(&mut self) -> Result<(), Refusal> {
        proof::prove(&self.spec, &self.pinned(), &mut self.record)
    }

    /// Returns the report, and the link for the page at `base`. `opened` is the link that led to the run, if any.
    pub fn outcome(&self, base: &str, opened: Option<String>) -> String {
        let mut record = RunRecord { repeat: Some(command(&self.spec, base)), ..self.record.clone() };
        let mut fixes = Vec::new();
        for fix in record.why.iter_mut().flat_map(|why| why.fixes.iter_mut().flatten()) {
            let fixed = self.with(&fix.edit);
            // Any other command would be a long link, and the page has a button for each fix.
            fix.command = matches!(fixed.source, ScenarioSource::Catalog(_)).then(|| command(&fixed, base));
            fixes.push(
                json!({ "edit": fix.edit, "trades_safety": fix.trades_safety, "form": Form::of(&fixed) }),
            );
        }

        let opened = opened.and_then(|address| address.parse::<Link>().ok());
        let mut notes = Vec::from_iter(opened.and_then(|link| link.trace_note(&record.trace_hash)));
        let link = Link::of(&self.spec).and_then(|link| {
            notes.extend(link.stand_in_note().map(str::to_owned));
            link.with_trace(&record.trace_hash).address(base)
        });
        notes.extend(link.as_ref().err().map(|error| format!("this run has no link: {error}")));

        let has_harm = !record.has_held() || record.qualification().is_some() || record.has_unproved_causes();
        let outcome = json!({
            "name": record.scenario,
            "report": trial_reports::to_html(&record),
            "trace_hash": record.trace_hash,
            "wall_ms": record.wall_ns as f64 / 1e6,
            "figures": figures(&record),
            "link": link.ok(),
            "notes": notes,
            "cures": fixes,
            "proves_unasked": has_harm && affordable_reruns(&record) >= RERUNS_MIN,
        });
        outcome.to_string()
    }
}

impl PageRun {
    /// Returns the scenario with any random faults written out. A nemesis would answer each change with others.
    fn pinned(&self) -> Scenario {
        self.scenario.pinned(self.record.drawn_scenario.as_deref())
    }

    /// Returns the run in which a fix was tried.
    fn with(&self, fix: &RunEdit) -> RunSpec {
        if self.scenario.nemesis.is_none() {
            return edited(&self.spec, fix);
        }
        let source = ScenarioSource::generated(self.pinned().current_text());
        edited(&RunSpec { source, changes: Changes::default(), ..self.spec.clone() }, fix)
    }
}

/// Refuses a run that would take too long. The runner refuses one that needs too much memory.
pub(crate) fn admit(scenario: &Scenario) -> Result<(), Refusal> {
    let minutes = scenario.planned_work_ns().div_ceil(60_000_000_000);
    if minutes <= MINUTES_MAX {
        return Ok(());
    }
    Err(Refusal::too_large(format!(
        "this run is estimated at {minutes} min, and the page's limit is {MINUTES_MAX} min; lower or shorten the \
         load, or run it on your machine"
    )))
}

/// Fails if the memory budget has cut a run short.
pub(crate) fn check_memory() -> Result<(), Refusal> {
    trial_memory_budget::spent().map_or(Ok(()), |reason| Err(Refusal::too_large(reason.to_string())))
}

fn run(spec: &RunSpec, detail: Detail) -> Result<RunRecord, Refusal> {
    let prepared = PreparedRun::new(spec, Preloaded::default(), Capture { detail, ..Capture::default() })?;
    let began_ms = host::now_ms();
    let mut record = prepared.run(&mut host::reached)?.record;
    check_memory()?;

    host::stamp(&mut record, began_ms);
    Ok(record)
}

/// Lists the figures by which two runs are compared.
fn figures(record: &RunRecord) -> Vec<Value> {
    let figure =
        |name: &str, value: &str, is_harm| json!({ "name": name, "value": value, "is_harm": is_harm });
    let verdict = match record.qualification() {
        Some(words) => figure("Verdict", &format!("pass, {words}"), true),
        None => figure("Verdict", record.verdict.word(), !record.has_held()),
    };

    let mut figures = vec![verdict];
    for it in record.record_counts() {
        figures.push(figure(
            &format!("Records {}", it.title()),
            &count(it.count),
            it.is_harm && it.count > 0,
        ));
    }
    for (fate, (records, _)) in record.service_record_counts() {
        figures.push(figure(&format!("Records {fate}"), &count(records), true));
    }
    let slowest = record.series.produce_max.iter().max().filter(|ns| **ns > 0);
    figures.extend(slowest.map(|ns| figure("Slowest write", &span(*ns), false)));
    figures.push(figure("Violations", &count(record.violation_total()), record.violation_total() > 0));
    figures
}
