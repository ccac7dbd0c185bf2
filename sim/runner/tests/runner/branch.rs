//! A run that goes on from the clone of another has the record of the same run from the start.

use trial_faults::{FaultEntry, FaultPlan};
use trial_node::{Rng, Span};
use trial_reports::RunRecord;
use trial_runner::spec::ScenarioSource;
use trial_runner::{Beginnings, Capture, Detail, Forks, Preloaded, PreparedRun, ReadScenario, RunSpec};
use trial_scenarios::write::render;
use trial_scenarios::{Scenario, catalog};

const PIPELINE: &str = r#"
duration = "16s"
cluster = { nodes = 3, config = { "offsets.topic.num.partitions" = 1, "transaction.state.log.num.partitions" = 1 } }
topic = [{ name = "pay", partitions = 2, replication_factor = 3 }]
workload = [
  { kind = "produce", topic = "pay", rate = "50/s", records = { fields = [{ name = "shop", choice = ["a", "b"] }] } },
  { kind = "consume", topic = "pay", group = "books" },
]

[[query]]
sql = """
CREATE STREAM pay (shop STRING) WITH (KAFKA_TOPIC='pay', VALUE_FORMAT='JSON');
CREATE TABLE sales AS SELECT shop, COUNT(*) AS n FROM pay GROUP BY shop;
"""
"#;

fn prepared(text: &str, seed: u64, detail: Detail) -> Option<PreparedRun> {
    let spec = RunSpec::new(ScenarioSource::generated(text.to_owned()), seed);
    PreparedRun::new(&spec, Preloaded::default(), Capture { detail, coverage: true, ..Capture::default() })
        .ok()
}

/// Makes the run in both ways. Returns its record, and the number of events that branching saved.
fn compare(beginnings: &mut Beginnings, run: PreparedRun) -> (RunRecord, u64) {
    let text = run.scenario.current_text();
    let before = beginnings.saved_events();
    let branched = beginnings.run(run.clone(), Forks::Each, &mut || ()).unwrap();
    let whole = run.run(&mut |_, _| ()).unwrap();

    assert_eq!(branched.record.trace_hash, whole.record.trace_hash, "{text}");
    let [one, other] = [&branched, &whole].map(|it| serde_json::to_string_pretty(&it.record).unwrap());
    let parting = one.lines().zip(other.lines()).find(|(one, other)| one != other);
    assert!(one == other && branched.reached == whole.reached, "{parting:?}\n{text}");
    (whole.record, beginnings.saved_events() - before)
}

/// Makes one of the edits of shrinking, more often to a late fault.
fn edit(faults: &mut Vec<FaultEntry>, rng: &mut Rng) {
    let index = rng.below(faults.len() as u64).max(rng.below(faults.len() as u64)) as usize;
    let shift = Span::from_millis(rng.between(1, 1_500));
    match rng.below(5) {
        0 => faults[index].at += shift,
        1 => faults[index].at = Span(faults[index].at.0.saturating_sub(shift.0)),
        2 if faults[index].lasts.is_some() => faults[index].lasts = Some(shift),
        3 => faults.truncate(index),
        _ => drop(faults.remove(index)),
    }
}

/// Compares a scenario, with the faults of its nemesis written out, and `edits` changed plans. Returns the number of
/// those runs that branched.
fn compare_edits(text: &str, seed: u64, detail: Detail, edits: usize) -> usize {
    let Some(first) = prepared(text, seed, Detail::Off).filter(|it| it.scenario.app().is_none()) else {
        return 0;
    };
    let drawn = first.clone().run(&mut |_, _| ()).unwrap().record.drawn_scenario;
    let scenario = first.scenario.pinned(drawn.as_deref());
    let mut file = scenario.file();
    file.remove("fault");

    let mut rng = Rng::named(seed, &scenario.name);
    let mut beginnings = Beginnings::default();
    let mut branched = 0;
    for round in (0..=edits).filter(|_| !scenario.faults.is_empty()) {
        let mut entries = scenario.plan().entries;
        if round > 0 {
            edit(&mut entries, &mut rng);
        }
        let Some(run) = prepared(&render(&file, &FaultPlan { entries }), seed, detail) else { continue };
        branched += usize::from(compare(&mut beginnings, run).1 > 0);
    }
    branched
}

#[test]
#[ignore = "slow; scripts/soak runs it"]
fn random_plans_give_the_records_that_they_have_from_the_start() {
    let text = format!("{PIPELINE}\n[nemesis]\n");
    for (seed, detail) in [(1, Detail::Off), (2, Detail::Full), (3, Detail::Samples)] {
        assert!(compare_edits(&text, seed, detail, 4) >= 2, "seed {seed}");
    }
}

#[test]
fn a_nemesis_draws_anew_from_a_clone_as_it_does_from_the_start() {
    let mut beginnings = Beginnings::default();
    let mut run = |branches: &str| {
        let text = format!("{PIPELINE}\n[nemesis]\nbranches = [{branches}]\n");
        compare(&mut beginnings, prepared(&text, 4, Detail::Off).unwrap())
    };

    let (first, _) = run("{ at = '9s', seed = 1 }");
    let (second, saved) = run("{ at = '9s', seed = 2 }, { at = '13s', seed = 3 }");
    assert!(saved > 0 && first.trace_hash != second.trace_hash);
    assert!(run("{ at = '9s', seed = 2 }, { at = '13s', seed = 4 }").1 > saved);
    assert_eq!(run("{ at = '1ms', seed = 2 }").1, 0);
}

#[test]
fn a_run_with_another_setup_starts_from_the_beginning() {
    let mut beginnings = Beginnings::default();
    let mut saved = |seed, text: &str, late: &str| {
        let faults =
            format!("[[fault]]\nat = '12s'\nkill = 'broker-1'\nfor = '1s'\n[[fault]]\nat = '14s'\n{late}\n");
        compare(&mut beginnings, prepared(&format!("{text}\n{faults}"), seed, Detail::Off).unwrap()).1
    };
    let pause = "pause = 'broker-2'\nfor = '1s'";

    assert_eq!(saved(1, PIPELINE, pause), 0);
    assert!(saved(1, PIPELINE, "kill = 'broker-2'\nfor = '1s'") > 0);
    assert_eq!(saved(2, PIPELINE, pause), 0);
    assert_eq!(saved(1, &PIPELINE.replace("50/s", "51/s"), pause), 0);
    assert_eq!(saved(1, PIPELINE, "transfer_leadership = { partition = 'pay-0' }"), 0);
    assert_eq!(saved(1, PIPELINE, &format!("when = {{ before = 'Produce' }}\n{pause}")), 0);
}

#[test]
fn a_run_leaves_clones_only_where_it_is_asked_to() {
    let with_kills = |seconds: &[u32]| {
        let faults =
            seconds.iter().map(|at| format!("[[fault]]\nat = '{at}s'\nkill = 'broker-1'\nfor = '1s'\n"));
        prepared(&format!("{PIPELINE}\n{}", String::from_iter(faults)), 1, Detail::Off).unwrap()
    };

    for (forks, expected) in [
        (Forks::Each, [true, true]),
        (Forks::EachIfFirst, [true, true]),
        (Forks::Last, [true, false]),
        (Forks::None, [false, false]),
    ] {
        let mut beginnings = Beginnings::default();
        beginnings.run(with_kills(&[8, 12]), forks, &mut || ()).unwrap();
        let has_branched = [&[8, 12, 14][..], &[9]].map(|seconds| {
            let before = beginnings.saved_events();
            beginnings.run(with_kills(seconds), Forks::None, &mut || ()).unwrap();
            beginnings.saved_events() > before
        });
        assert_eq!(has_branched, expected, "{forks:?}");
    }
}

#[test]
fn an_aimed_fault_that_outlasts_the_load_does_not_move_the_end_of_aiming() {
    let aimed = "[[fault]]\nat = '6s'\nwhen = { before = 'Produce', nth = 150 }\npause = 'broker-2'\nfor = '20s'\n\
        [[fault]]\nat = '7s'\nwhen = { before = 'EndTxn' }\nkill = 'broker-3'\nfor = '1s'\n";
    let mut beginnings = Beginnings::default();
    for late in ["[[fault]]\nat = '12s'\nkill = 'broker-1'\nfor = '1s'", ""] {
        compare(&mut beginnings, prepared(&format!("{PIPELINE}\n{aimed}{late}"), 1, Detail::Off).unwrap());
    }
}

#[test]
#[ignore = "runs each scenario of the catalog seven times"]
fn every_service_and_judge_of_the_catalog_survives_branching() {
    let runs = catalog::FILES.iter().filter(|(name, text)| {
        Scenario::from_toml(name, text).is_ok_and(|it| it.nemesis.is_some() || !it.faults.is_empty())
    });
    let branched: usize = runs.map(|(_, text)| compare_edits(text, 1, Detail::Off, 2)).sum();
    assert!(branched >= 100, "{branched}");
}
