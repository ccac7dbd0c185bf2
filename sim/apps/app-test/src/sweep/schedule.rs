//! Decides whether the application takes turns under the seeded scheduler.
//!
//! The first run without faults is always a free one, and so *scouts*: it shows which process of the command does the work, and
//! whether that needs anything outside the schedule. If it does, the test simply goes on. Otherwise it starts again in turns.
//!
//! The scheduler must never be to blame for a verdict. So the test goes back to free runs if the first run in turns has other
//! results than the scout, or if a try breaks off while none has failed. A hang or a doubtful failure is then still told,
//! since free runs need not meet its order of threads.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use trial_process::Service;
use trial_promises::Comparison;
use trial_real_broker_run::{Fitting, Launcher, fit, insight};
use trial_reports::app::TestRecord;

use super::{Sweep, run_all};
use crate::attempt::Attempt;
use crate::baseline::Baseline;
use crate::plan::Drive;
use crate::rig::Brakes;
use crate::tries::Script;
use crate::{Obstacle, Progress, Route, SPEED, TestPlan};

/// The use of the seeded scheduler in a test.
#[derive(Clone, Debug)]
pub enum Schedule {
    /// The user has switched it off.
    Off,
    /// The application should take turns if it can.
    Wanted,
    /// It does.
    On(Arc<Scouted>),
    /// It cannot, for this reason.
    Unfit(String),
}

/// The facts from a free run that a run in turns needs.
#[derive(Debug)]
pub struct Scouted {
    /// By application.
    pub(crate) services: Vec<Service>,
    pub(crate) cpu_time: Duration,
    /// `None` if their number may depend on the date or the pace.
    outputs: Option<usize>,
    crashes: usize,
}

impl Scouted {
    /// Returns true if a first run in turns has gone as the free one did.
    pub(super) fn agrees_with(&self, first: &Attempt) -> bool {
        self.outputs.is_none_or(|outputs| outputs == first.findings.caught.delivered.outputs.len())
            && first.seen.crashes() <= self.crashes
    }
}

pub(crate) fn run(
    plan: &TestPlan,
    stop: &AtomicBool,
    progress: &mut dyn FnMut(Progress<'_>),
) -> Result<TestRecord, Obstacle> {
    let Some(launcher) = &plan.real else { return run_all(plan, stop, progress) };
    if !launcher.is_seeded() {
        return run_all(&TestPlan { schedule: Schedule::Off, ..plan.clone() }, stop, progress);
    }

    let why = match scout_in_simulator(plan, stop)? {
        Schedule::Unfit(why) => {
            progress(Progress::Note(&format!("the test runs on the real clock: {why}")));
            why
        }
        schedule => match run_all(&TestPlan { schedule, ..plan.clone() }, stop, progress) {
            Err(obstacle) if !stop.load(Ordering::Relaxed) => {
                progress(Progress::Note(&format!("the test starts again on the real clock: {obstacle}")));
                obstacle.what
            }
            result => return result,
        },
    };

    let fitting = Fitting { insight: insight(true, true), may_trim: false };
    if plan.scenario.clone().is_some_and(|mut scenario| fit(&mut scenario, fitting).is_err()) {
        return Err(Obstacle::new(format!("this scenario needs the seeded scheduler, but {why}")));
    }
    let real = Some(Launcher { has_real_clock: true, ..launcher.clone() });
    run_all(&TestPlan { real, schedule: Schedule::Unfit(why), ..plan.clone() }, stop, progress)
}

/// Real brokers take a minute for each run, and cannot wait for a database.
fn scout_in_simulator(plan: &TestPlan, stop: &AtomicBool) -> Result<Schedule, Obstacle> {
    if !plan.outside.is_empty() {
        return Ok(Schedule::Unfit("it uses a database or a service, which keeps real time".to_owned()));
    }

    let plan = &TestPlan { real: None, speed: SPEED, schedule: Schedule::Wanted, ..plan.clone() };
    let [has_left_clock, is_called_off] = &[false; 2].map(AtomicBool::new);
    let calm = Script::Calm { is_varied: false }.with_seed(plan.selection.seed);
    let first =
        Sweep::new(plan, Brakes { stop, has_left_clock, is_called_off }, &mut |_| ())?.alone(&calm, None);

    let scouted =
        first.ok().and_then(|first| Some(choose(plan, &first, &Baseline::of_first(plan, &first).ok()?)));
    Ok(scouted.unwrap_or_else(|| Schedule::Unfit("it did not get through a run in the simulator".to_owned())))
}

/// Judges the scout.
pub(super) fn choose(plan: &TestPlan, first: &Attempt, baseline: &Baseline) -> Schedule {
    let service = |app: usize| first.seen.services.get(&app).cloned().unwrap_or(Err("it never came up"));
    let services = match hindrance(plan, first, baseline) {
        Some(why) => Err(why),
        None => (0..plan.apps.len()).map(service).collect(),
    };

    let has_fixed_outputs =
        matches!(plan.comparison, Comparison::Values | Comparison::Ids) && plan.drive() != Drive::Itself;
    match services {
        Ok(services) => Schedule::On(Arc::new(Scouted {
            services,
            cpu_time: first.seen.cpu_time,
            outputs: has_fixed_outputs.then_some(baseline.outputs.len()),
            crashes: first.seen.crashes(),
        })),
        Err(why) => Schedule::Unfit(why.to_owned()),
    }
}

fn hindrance(plan: &TestPlan, first: &Attempt, baseline: &Baseline) -> Option<&'static str> {
    let has_command = plan.inputs.iter().any(|input| matches!(input.route, Route::Command(_)));
    let has_unseen_writes = (0..plan.apps.len()).any(|app| baseline.misses_writes(plan, app));
    let all = [
        (!cfg!(target_os = "linux"), "the scheduler needs Linux"),
        (baseline.has_go, "it is a Go program"),
        (baseline.is_slow, baseline.why_real_clock.unwrap_or("it keeps the real clock")),
        (first.seen.has_foreign_peer, "it connects to a service that has no proxy"),
        (has_command, "the command of --send runs outside the schedule"),
        (plan.asks_application(), "the command of --result calls it from outside the schedule"),
        (plan.apps.iter().any(|app| app.is_mock), "it calls a mock"),
        (plan.ports.places().next().is_some(), "it may use the ports of a Compose file"),
        (baseline.reads_database_clock, "its statements read the database's clock"),
        (baseline.has_long_poll, "it keeps a call to a service open"),
        (has_unseen_writes, "Trial cannot see its writes, so kills must hit it while it computes"),
    ];
    all.into_iter().find_map(|(applies, why)| applies.then_some(why))
}
