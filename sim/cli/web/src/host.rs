//! The module's view of the worker around it: a clock, a memory budget and a way to report.

use std::time::Duration;

use trial_node::Time;
use trial_reports::RunRecord;
use trial_runner::spec::Build;
use wasm_bindgen::prelude::wasm_bindgen;

/// A tab that takes much more is likely to be killed, above all on a phone.
const MEMORY_BYTES_MAX: u64 = 1_000_000_000;

#[wasm_bindgen]
extern "C" {
    #[wasm_bindgen(js_namespace = performance, js_name = now)]
    pub(crate) fn now_ms() -> f64;

    #[wasm_bindgen(js_namespace = trialHost)]
    pub(crate) fn progress(done: f64, total: f64);

    #[wasm_bindgen(js_namespace = trialHost)]
    fn panicked(message: &str);
}

/// Prepares the module. Call it once, before anything else.
#[wasm_bindgen]
pub fn start() {
    trial_parts::install();
    std::panic::set_hook(Box::new(|about| panicked(&about.to_string())));
    trial_memory_budget::limit_page(MEMORY_BYTES_MAX);
}

/// Reports a run's progress in simulated seconds, and keeps it within the memory budget.
pub(crate) fn reached(now: Time, planned: Time) {
    trial_memory_budget::poll();
    progress(now.0 as f64 / 1e9, planned.0 as f64 / 1e9);
}

/// Completes the record of a run that began at this reading of [`now_ms`].
pub(crate) fn stamp(record: &mut RunRecord, began_ms: f64) {
    let build = Build::new(env!("CARGO_PKG_VERSION"), option_env!("TRIAL_COMMIT").unwrap_or("unknown"));
    build.stamp(record, Duration::from_micros(((now_ms() - began_ms) * 1e3) as u64));
}
