//! Chooses the clock of a test on real brokers: their seeded scheduler if the application can take turns, or else the real one.

use std::path::Path;
use std::sync::atomic::{AtomicBool, Ordering};

use trial_real_broker_run::{Fitting, Launcher, fit, insight};
use trial_reports::app::TestRecord;

use super::{Sweep, run_all};
use crate::baseline::Baseline;
use crate::rig::Brakes;
use crate::tries::{self, Script};
use crate::{App, Obstacle, Progress, SPEED, TestPlan};

pub(crate) fn run(
    plan: &TestPlan,
    stop: &AtomicBool,
    progress: &mut dyn FnMut(Progress<'_>),
) -> Result<TestRecord, Obstacle> {
    let Some(launcher) = plan.real.as_ref().filter(|it| it.is_seeded()) else {
        return run_all(plan, stop, progress);
    };
    let why = match known_hindrance(plan).map_or_else(|| seen_hindrance(plan, stop), |why| Ok(Some(why)))? {
        Some(why) => {
            progress(Progress::Note(&format!("the test runs on the real clock: {why}")));
            why.to_owned()
        }
        None => match run_all(plan, stop, progress) {
            Err(obstacle) if !stop.load(Ordering::Relaxed) => {
                progress(Progress::Note(&format!("the test starts again on the real clock: {obstacle}")));
                obstacle.what
            }
            result => return result,
        },
    };

    let plan = TestPlan { real: Some(Launcher { has_real_clock: true, ..launcher.clone() }), ..plan.clone() };
    let fitting = Fitting { insight: insight(true, true), may_trim: false };
    if plan.scenario.clone().is_some_and(|mut scenario| fit(&mut scenario, fitting).is_err()) {
        return Err(Obstacle::new(format!("this scenario needs the seeded scheduler, but {why}")));
    }
    Ok(TestRecord { why_real_clock: Some(why), ..run_all(&plan, stop, progress)? })
}

fn known_hindrance(plan: &TestPlan) -> Option<&'static str> {
    let all = [
        (!plan.outside.is_empty(), "the application uses a database or a service outside the schedule"),
        (
            plan.apps.iter().any(|app| app.listens || app.takes_requests),
            "the application takes requests from outside the schedule",
        ),
    ];
    all.into_iter().find_map(|(applies, why)| applies.then_some(why))
}

/// Runs the application once in the simulator. That costs little, and shows what a script starts.
fn seen_hindrance(plan: &TestPlan, stop: &AtomicBool) -> Result<Option<&'static str>, Obstacle> {
    const NO_JVM: &str = "only a JVM can take turns with the brokers";
    let plan = &TestPlan { real: None, speed: SPEED, ..plan.clone() };
    let [has_left_clock, is_called_off] = &[false; 2].map(AtomicBool::new);
    let calm = Script::Calm { is_varied: false }.with_seed(plan.selection.seed);
    let first =
        Sweep::new(plan, Brakes { stop, has_left_clock, is_called_off }, &mut |_| ())?.alone(&calm, None);

    let is_java = |app: &App| app.command.first().is_some_and(|program| Path::new(program).ends_with("java"));
    let Ok(first) = first else { return Ok((!plan.apps.iter().all(is_java)).then_some(NO_JVM)) };
    if first.seen.jvms != first.seen.starts {
        return Ok(Some(if first.seen.jvms < first.seen.starts {
            NO_JVM
        } else {
            "the command starts several JVMs"
        }));
    }

    let Ok(baseline) = Baseline::of_first(plan, &first) else { return Ok(None) };
    let selected = tries::select(tries::all(plan, &baseline), plan)?;
    Ok(selected
        .iter()
        .any(|it| it.script.write().is_some())
        .then_some("a test case stops the application at a write outside the schedule"))
}
