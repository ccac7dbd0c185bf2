//! Tests of what an answer recommends, and of what it says was left out.

use trial_size_report::SizedCluster;

use super::*;

/// The record of a cluster with this price, headroom, and verdict while a broker returns.
fn studied(usd: f64, headroom: f64, returning: GoalVerdict) -> SizeRecord {
    let run = SizingRun { verdict: returning, ..SizingRun::default() };
    SizeRecord {
        cluster: SizedCluster { usd_per_month: Some(usd), ..SizedCluster::default() },
        throughput_headroom: Some(headroom),
        restores: vec![Restore { run, extrapolated_empty_s: Some(600.0), ..Restore::default() }],
        ..SizeRecord::default()
    }
}

#[test]
fn the_next_size_is_tried_if_the_cheapest_is_tight_and_pins_and_budget_allow_it() {
    let first = |megabytes, headroom, change: &dyn Fn(&mut SizeQuestion)| {
        let mut question = question(megabytes);
        question.pins.machines.push(machine("m7g.xlarge"));
        change(&mut question);
        let cheapest = cluster(&question, 3);
        let record = studied(price::total(&question, &cheapest).unwrap(), headroom, GoalVerdict::Holds);
        let tried = recommendation::candidates(&question, &cheapest, &record);
        tried.first().map(|it| format!("{} x {}", it.brokers, it.machine.name)).unwrap_or_default()
    };
    assert_eq!(first(50.0, 0.5, &|_| {}), "3 x m7g.xlarge");
    assert_eq!(first(50.0, 0.5, &|it| it.pins.machines.truncate(1)), "6 x m6i.large");
    assert_eq!(first(50.0, 0.5, &|it| it.goal.budget = Some(6_750.0)), "");
    assert_eq!(first(50.0, 1.5, &|_| {}), "");
    // Here machines are most of the bill.
    assert_eq!(first(1.0, 0.5, &|_| {}), "");
}

#[test]
fn a_stronger_cluster_must_earn_its_price_in_runs() {
    use GoalVerdict::{Holds, TooSlow};
    for (cheapest, (usd, headroom, returning), is_better) in [
        (Holds, (105.0, 1.5, Holds), true),
        (Holds, (105.0, 0.6, Holds), false),
        (Holds, (105.0, 1.5, TooSlow), false),
        (TooSlow, (120.0, 0.5, Holds), true),
        (TooSlow, (120.0, 1.5, TooSlow), false),
    ] {
        let found =
            recommendation::is_better(&studied(usd, headroom, returning), &studied(100.0, 0.5, cheapest));
        assert_eq!(found, is_better, "{cheapest:?} {usd} {headroom} {returning:?}");
    }
}

#[test]
fn advice_and_headroom_end_at_the_largest_volume_that_is_sold() {
    let mut question = question(1.0);
    let (machines, volumes): (Vec<_>, Vec<_>) = question.planning.prices.machines().cloned().unzip();
    (question.pins.machines, question.pins.volumes) = (machines[..1].to_vec(), volumes);
    question.market = machines;
    question.demand.retention = Some(Span::from_secs(90 * 86_400));
    let chosen = cluster(&question, 3);
    // 7.8 TB fill 70 % of 11.1 TB, and MSK sells 17.6.
    assert_eq!(purchase::rate_with_largest_volumes(&question, &chosen, 600.0).round(), 16.0);

    let mut raised = chosen.clone();
    raised.hardware.cores *= 4;
    let upgrades = purchase::upgrades(&question, &chosen.at(ClusterHealth::Healthy, 40.0), &raised);
    assert!(!upgrades.is_empty() && upgrades.iter().all(|other| other.disk_bytes <= 16 << 40));
}

#[test]
fn a_failed_calibration_and_options_without_a_price_are_named() {
    let mut question = question(1.0);
    (question.pins.tiered, question.demand.retention) = (None, None);
    let plain = concluded(&question, &cluster(&question, 3), &[]);
    assert!(plain.warnings.is_empty() && plain.unpriced.is_empty(), "{plain:?}");

    question.pins.machines[0].provider = "elsewhere".to_owned();
    question.pins.machines[0].failed_check = Some("p50 was off by 80 %".to_owned());
    question.pins.machines.push(machine("onprem-hdd"));
    let record = concluded(&question, &cluster(&question, 3), &[]);
    assert_eq!(record.unpriced, ["tiered storage", "traffic between zones", "onprem-hdd"]);
    assert!(record.warnings[0].contains("failed its check (p50 was off by 80 %)"));
}

#[test]
fn a_codec_that_the_runs_lack_is_a_warning() {
    let mut question = question(1.0);
    question.demand.compressed = true;
    question.pins.configs.producer.insert("compression.type".to_owned(), "zstd".to_owned());

    let warnings = concluded(&question, &cluster(&question, 3), &[]).warnings;
    assert!(warnings.iter().any(|warning| warning.contains("the runs use no codec")), "{warnings:?}");
}
