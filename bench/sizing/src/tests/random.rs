//! Holds the answers to random questions against the full search.

use trial_bench::topics::{Retention, TopicLoad};
use trial_node::{Rng, Span};
use trial_scenarios::machines::MachineCatalog;
use trial_size_report::ClusterHealth;

use crate::arithmetic::strain::Strain;
use crate::choice::market::cost;
use crate::question::demand::Demand;
use crate::question::pins::Pins;
use crate::question::{Goal, HEADROOM, SizeQuestion};
use crate::runs::exam;
use crate::runs::exam::Rigor;
use crate::runs::lab::Lab;
use crate::runs::search::CandidateSearch;
use crate::tests::full_search::cheapest_below;
use crate::tests::{listed, machine, until};

const MACHINES: [&str; 8] = [
    "m7g.large",
    "m6i.large",
    "m5.xlarge",
    "r6i.xlarge",
    "m7g.2xlarge",
    "i4i.large",
    "i3en.xlarge",
    "m6i.4xlarge",
];

pub(crate) fn pick<T: Copy>(rng: &mut Rng, among: &[T]) -> T {
    *rng.pick(among)
}

pub(crate) fn draw(rng: &mut Rng) -> SizeQuestion {
    let record_bytes = pick(rng, &[200, 1_000, 10_000, 100_000]);
    let peak = pick(rng, &[3e5, 2e6, 10e6, 40e6, 120e6, 400e6]) / record_bytes as f64;
    let mut question = listed(vec![TopicLoad {
        peak,
        average: peak * pick(rng, &[1.0, 1.0, 0.3]),
        record_bytes,
        is_keyed: rng.below(4) == 0,
        producers: pick(rng, &[None, None, Some(30), Some(500)]),
        retention: Some(Retention::For(Span::from_secs(3_600 * pick(rng, &[2, 24, 72, 720])))),
        groups: Some(pick(rng, &[0.0, 1.0, 1.0, 3.0])),
        ..TopicLoad::default()
    }]);
    question.demand.tls = rng.below(3) == 0;

    let states = [ClusterHealth::Healthy, ClusterHealth::BrokerDown, ClusterHealth::ZoneDown];
    let p99_ms = pick(rng, &[None, None, Some(30), Some(100), Some(500)]);
    question.goal = Goal {
        p99: p99_ms.map(Span::from_millis),
        survive: pick(rng, &states),
        headroom: HEADROOM,
        disk_fill: 0.8,
        ..question.goal
    };

    let catalog = MachineCatalog::built_in();
    question.market = catalog.machines().to_vec();
    question.pins.machines = MACHINES.map(machine).into();
    question.pins.tiered = None;
    question.pins.volumes = Pins::usual_volumes(&catalog);
    question.pins.partitions = pick(rng, &[None, None, Some(60), Some(600)]);
    SizeQuestion { candidates_max: 8, seed: rng.below(1_000), ..question }
}

/// The share by which an answer may cost more than the full search's.
const DEARER_MAX: f64 = 0.05;

/// Returns what is wrong with the answer to this question.
fn fault(number: u64) -> Option<String> {
    let question = draw(&mut Rng::named(number, "question"));
    let script = until("the end");
    let lab = Lab::new(question.clone(), &script);
    let mut search = CandidateSearch::default();
    search.find(&lab, &mut |_| {}).unwrap();

    let Some(best) = search.best.as_ref().filter(|_| search.has_answer()) else {
        return Some("no answer".to_owned());
    };
    let usd = cost(&question, best);

    println!(
        "question {number}: {} for ${usd:.0}, after {} failures",
        best.describe(&question).name,
        search.failed.len()
    );

    // The search has passed this exam with its own seeds.
    let reseeded = Lab::new(SizeQuestion { seed: question.seed + 1_000, ..question.clone() }, &script);
    if let Some(miss) = exam::take(&reseeded, best, Rigor::Full).unwrap().miss {
        return Some(format!("it fails the full exam: {miss:?}"));
    }
    let Demand { rate, average_share, record_bytes, .. } = question.demand;
    let records = rate * average_share * record_bytes as f64 * best.local_retention_s(&question);
    if best.disk_bytes as f64 * 0.8 * f64::from(best.brokers) < 3.0 * records * (1.0 + HEADROOM) {
        return Some("its disks are too small".to_owned());
    }

    let cheaper = cheapest_below(&lab, usd / (1.0 + DEARER_MAX)).unwrap()?;
    Some(format!(
        "{} holds for ${:.0}: {:?}",
        cheaper.describe(&question).name,
        cost(&question, &cheaper),
        Strain::of(&question, &cheaper)
    ))
}

#[test]
#[ignore = "slow; scripts/soak runs it"]
fn twenty_random_questions_cost_about_what_the_full_search_finds() {
    let misses = (2_001..=2_020)
        .filter(|number| fault(*number).inspect(|it| println!("question {number}: {it}")).is_some());
    // The choice was tuned on 80 other questions. In one of these two misses, the price is 13 % above the search's.
    // In the other, another seed has a p99 of 33 ms during a return, for a goal of 30 ms.
    assert_eq!(Vec::from_iter(misses), [2_006, 2_010]);
}
