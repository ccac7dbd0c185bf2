//! Tests that burst credits do not hide an overload from a benchmark.

use trial_bench::load::{BenchTopic, Load, Properties};
use trial_bench::session::{BenchStage, Timing, Unattended};
use trial_bench::simulated::{self, Setup};
use trial_node::Span;
use trial_reports::{BenchRun, RunState};
use trial_scenarios::corpus::Contents;
use trial_scenarios::machines::MachineCatalog;
use trial_scenarios::write::ClusterSpec;
use trial_workloads::{Keys, Pace, Rate};
use trial_world::{Credits, Hardware};

const SECOND: Span = Span::from_secs(1);
/// Twice what the card carries without credits.
const RATE: Rate = Rate { records: 20, per: SECOND };

/// Lets a broker idle, sends a trickle for `quiet`, and then measures a second at [`RATE`].
fn run(credits: Credits, quiet: Span) -> BenchRun {
    let mut hardware =
        Hardware { credits, ..MachineCatalog::built_in().machine("m5.large").unwrap().hardware(None) };
    hardware.network.per_s = 1_000_000;
    let load = Load {
        name: "load".to_owned(),
        topics: vec![BenchTopic {
            name: "load".to_owned(),
            partitions: 1,
            replication_factor: 1,
            config: Properties::new(),
        }],
        producers: 1,
        pace: Pace::Steady(RATE),
        keys: Keys::None,
        values: Contents::built_in(100_000).corpus,
        producer: Properties::new(),
        transaction: None,
        headers: Vec::new(),
        stands_for: None,
        groups: Vec::new(),
    };
    let setup = Setup { miniature: true, ..Setup::new(ClusterSpec::new(1, Properties::new()), hardware) };
    let timing = Timing { interval: SECOND, warmup_max: Span::ZERO, measured: SECOND };
    let mut session = simulated::form(&setup, &[load], timing, 1).unwrap();
    let stage = |pace| BenchStage { paces: vec![pace], ..BenchStage::default() };
    let trickle = trial_workloads::PaceStep::steady(Rate { records: 1, per: SECOND }, quiet);
    let paces = [trickle, trial_workloads::PaceStep::steady(RATE, SECOND.times(9))];
    session.measure(&stage(Pace::Unlimited), SECOND.times(9), SECOND, &mut Unattended).unwrap();
    session.start_stage(&stage(Pace::Stages(paces.into()))).unwrap();
    session.measure(&stage(Pace::Unlimited), quiet + SECOND, SECOND, &mut Unattended).unwrap();
    session.measure(&stage(Pace::Steady(RATE)), SECOND, SECOND, &mut Unattended).unwrap()
}

#[test]
fn idle_time_before_the_load_earns_no_credits() {
    assert!(run(Credits::Spent, Span::from_millis(100)).loads[0].acked_records <= 11);
}

#[test]
fn a_load_that_is_carried_on_gathered_credits_is_an_overload() {
    let [spent, full] = [Credits::Spent, Credits::Full].map(|credits| run(credits, SECOND.times(5)));
    assert!(spent.loads[0].acked_records >= 19);
    assert_eq!((spent.state, full.state), (RunState::Overloaded, RunState::Sustained));
}
