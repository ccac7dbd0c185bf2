//! The shortcuts of a proof's repetitions change no answer.

use trial_explain::{FixesWanted, ProofScope, Repeater, Repetition};
use trial_run_record::{Explanation, RunRecord, Trouble};
use trial_runner::{Detail, ReadScenario, Run, RunOptions};
use trial_scenarios::{Scenario, Setting};

const OUTAGE: &str = r#"duration = "30s"
cluster = { nodes = 1, controllers = 1 }
topic = [{ name = "t", partitions = 1, replication_factor = 1 }]
workload = [{ kind = "produce", topic = "t", rate = "2/s" }]
fault = [{ at = "6s", pause = "controller-1", for = "100ms" }, { at = "8s", kill = "broker-1", for = "10s" }]
expect.write_outage_max = "5s""#;

struct InTurn {
    scenario: Scenario,
    takes_shortcuts: bool,
    stopped: usize,
    proved: Vec<String>,
}

impl Repeater for InTurn {
    fn repeat(&mut self, runs: &[Repetition]) -> Option<Vec<Option<RunRecord>>> {
        let repeat = |Repetition { seed, edit, needs, .. }: &Repetition| {
            let settings: Vec<Setting> = edit.set.iter().map(|it| it.try_into().unwrap()).collect();
            let scenario =
                self.scenario.with_settings(&settings).ok()?.without_faults(&edit.without_faults).ok()?;
            let options = RunOptions {
                seed: *seed,
                rerun: self.takes_shortcuts.then(|| needs.clone()),
                ..RunOptions::default()
            };
            let record = Run::new(scenario, options).ok()?.finish(&mut |_| {}).ok()?.record;
            self.stopped += usize::from(record.stopped.is_some());
            Some(record)
        };
        Some(runs.iter().map(repeat).collect())
    }

    fn proved(&mut self, clause: String) {
        self.proved.push(clause);
    }
}

fn prove(text: &str, takes_shortcuts: bool) -> (Explanation, InTurn) {
    let scenario = Scenario::from_toml("outage.toml", text).unwrap();
    let options = RunOptions { seed: 1, detail: Detail::Full, ..RunOptions::default() };
    let mut record = Run::new(scenario.clone(), options).unwrap().finish(&mut |_| {}).unwrap().record;

    let scope = ProofScope {
        reruns_max: 100,
        chains: 1,
        fixes: FixesWanted::Several,
        has_other_seeds: true,
        has_all_figures: takes_shortcuts,
    };
    let mut repeater = InTurn { scenario: scenario.clone(), takes_shortcuts, stopped: 0, proved: Vec::new() };
    trial_explain::prove(&mut record, &scenario, scope, &mut repeater);
    (record.why.unwrap(), repeater)
}

#[test]
fn runs_that_stop_early_prove_the_same_and_causes_are_told_on_the_way() {
    let [(whole, _), (quick, repeater)] = [false, true].map(|it| prove(OUTAGE, it));
    assert!(repeater.stopped > 0);
    assert_eq!((&quick.chains, &quick.fixes), (&whole.chains, &whole.fixes));
    assert_eq!(quick.chains[0].faults, [2]);
    assert_eq!(repeater.proved[0], "broker-1 was killed at 8 s (fault 2)");
}

#[test]
fn a_wait_that_breaks_no_bound_is_seen_early_too() {
    let (unbounded, _) = OUTAGE.split_once("expect.").unwrap();
    let [(whole, _), (quick, repeater)] = [false, true].map(|it| prove(unbounded, it));
    assert!(matches!(quick.chains[0].trouble, Some(Trouble::Outage { .. })) && repeater.stopped > 0);
    assert_eq!((&quick.chains, &quick.fixes), (&whole.chains, &whole.fixes));
    assert_eq!(quick.chains[0].faults, [2]);
}
