//! `trial test --real`: repeats tries of an application on real brokers.

use std::num::NonZeroUsize;
use std::path::Path;

use anyhow::Result;
use trial_app_test::TestPlan;
use trial_commands::flags::brokers::BrokerArgs;
use trial_commands::out::complain;
use trial_real_broker_run::fit;
use trial_reports::Verdict;
use trial_reports::app::{TestRecord, TryOutcome};

/// Makes the tries of `--only` on real brokers. Without that flag, the simulator chooses one, since each takes a minute.
pub fn repeat(
    brokers: &BrokerArgs,
    mut plan: TestPlan,
    report: Option<&Path>,
    sweep: &dyn Fn(&TestPlan) -> Result<TestRecord>,
) -> Result<TestRecord> {
    if let Some(scenario) = &plan.scenario {
        fit(&mut scenario.clone(), brokers.fitting())?;
    }
    let launcher = crate::real::chosen_launcher(brokers, plan.scenario.as_ref(), report)?;
    let software = launcher.software.name();

    let mut simulated = None;
    if plan.selection.only.is_empty() || plan.selection.search_for.is_some() {
        let record = sweep(&plan)?;
        let first_fired =
            record.tries.iter().find(|it| it.fault_ns.is_some() && it.outcome == TryOutcome::Held);
        let chosen = if record.verdict == Verdict::Inconclusive {
            None
        } else {
            record.leading_case().or(first_fired)
        };
        let Some(chosen) = chosen else {
            complain!("note: nothing ran on {software}, because the test is inconclusive in the simulator");
            return Ok(record);
        };
        complain!(
            "note: {} in the simulator; repeating the test case {} on {software}",
            if record.verdict == Verdict::Pass { "all test cases passed" } else { "it fails" },
            chosen.name
        );
        plan.selection.only = vec![chosen.name.clone()];
        plan.selection.seed = chosen.seed;
        plan.selection.seeds = 1;
        plan.selection.orders = chosen.order..=chosen.order;
        simulated = Some(record);
    }

    plan.selection.search_for = None;

    // A recording could not be replayed without these brokers.
    let plan =
        TestPlan { real: Some(launcher), speed: 1, sessions: None, jobs: Some(NonZeroUsize::MIN), ..plan };
    let real = sweep(&plan)?;
    match simulated {
        // Luck in one real try does not make a wrong application right.
        Some(mut failed) if failed.verdict == Verdict::Fail && real.verdict != Verdict::Fail => {
            let outcome = match real.verdict {
                Verdict::Pass => "The test case held".to_owned(),
                _ => format!("It was inconclusive ({})", real.why.unwrap_or_default()),
            };
            failed.remark(format!("This was in the simulator. {outcome} on {software}."));
            Ok(failed)
        }
        _ => Ok(TestRecord { brokers: Some(software), ..real }),
    }
}
