//! Tests of the offers: their sellers' rules, their bills over time, and the choice among them.

use trial_bench::topics::{Retention, Shrinking};
use trial_node::Span;
use trial_scenarios::machines::MachineCatalog;
use trial_size_report::{
    CapacityLimit, ClusterHealth, OfferRow, Simulated, SizeRecord, Standing, dollars, to_text,
};

use crate::answer::answer;
use crate::arithmetic::price;
use crate::arithmetic::usage::Usage;
use crate::question::SizeQuestion;
use crate::question::derived::derived_machine;
use crate::question::planning::YearlyGrowth;
use crate::studies::ceilings::{mark_own_choices, sellers_rule};
use crate::tests::{assert_between, cluster, edit, first_choice, machine, quotes, records, until};

const DAY_S: u64 = 86_400;

/// Asks by arithmetic for so many MB/s of plain records, which are kept for some days.
fn load(megabytes: f64, days: u64, services: &[&str]) -> SizeQuestion {
    let mut question = records(megabytes * 1e3, 1_000);
    edit(&mut question, |topic| topic.retention = Some(Retention::For(Span::from_secs(days * DAY_S))));
    question.simulated = Simulated::Nothing;
    question.pins.tiered = None;
    question.planning.managed = services.iter().map(|name| (*name).to_owned()).collect();
    question
}

fn on_msk(mut question: SizeQuestion, name: &str) -> SizeQuestion {
    question.planning.prices.add_estimate(name, &MachineCatalog::built_in());
    let (machine, volume) =
        question.planning.prices.machines().find(|(it, _)| it.name == name).unwrap().clone();
    (question.pins.machines, question.pins.volumes) = (vec![machine], vec![volume]);
    question
}

fn answered(question: &SizeQuestion) -> SizeRecord {
    answer(question, &until("the end")).unwrap()
}

fn row<'a>(record: &'a SizeRecord, offer: &str) -> &'a OfferRow {
    record.comparison.as_ref().unwrap().rows.iter().find(|row| row.offer == offer).unwrap()
}

fn recommended(record: &SizeRecord) -> &str {
    let comparison = record.comparison.as_ref().unwrap();
    &comparison.rows[comparison.recommended.unwrap()].offer
}

#[test]
fn warpstream_costs_what_its_calculator_says() {
    for (mib_s, agents, usd) in [(10.0, "3 x m6g.medium", 1_149.0), (100.0, "3 x m6i.large", 3_880.0)] {
        let mut question = load(mib_s * 1.048_576, 7, &["WarpStream"]);
        edit(&mut question, |topic| (topic.shrinking, topic.groups) = (Shrinking::Ratio(4.0), Some(3.0)));
        let quote = quotes(&question).remove(0);
        assert_eq!(quote.size, format!("Fundamentals on {agents}"));
        assert_between(quote.usd_per_month.unwrap(), usd * 0.99, usd * 1.01);
    }
}

#[test]
fn the_cheapest_offer_is_taken_only_if_its_latency_is_known_to_do() {
    let taken = |p99_ms: Option<u64>| {
        let mut question = load(50.0, 7, &["MSK Express", "WarpStream"]);
        question.pins.machines = vec![machine("m7g.2xlarge")];
        question.goal.p99 = p99_ms.map(Span::from_millis);
        answered(&question)
    };
    let [any, prompt, tight] = [None, Some(100), Some(60)].map(taken);
    assert_eq!([&any, &prompt, &tight].map(recommended), ["WarpStream", "WarpStream", "self-run"]);
    assert_eq!([&any, &prompt].map(|it| row(it, "WarpStream").p99_ns), [Some(500_000_000), Some(76_000_000)]);

    let express = row(&tight, "MSK Express");
    assert!(express.standing == Standing::LatencyUnknown && express.usd_today < tight.cluster.usd_per_month);
    let text = to_text(&tight);
    assert!(
        text.contains("misses the goal: its seller's p99 is 76.0 ms")
            && text.contains("but its p99 is unknown"),
        "{text}"
    );
}

#[test]
fn sizes_from_brokers_cannot_price_a_service_that_bills_before_compression() {
    let mut question = load(50.0, 7, &["WarpStream"]);
    edit(&mut question, |topic| topic.shrinking = Shrinking::AsStored);
    let record = answered(&question);
    assert_eq!(
        (row(&record, "WarpStream").standing, recommended(&record)),
        (Standing::PriceUnknown, "self-run")
    );
}

#[test]
fn elastic_units_are_billed_by_the_hour() {
    let mut question = load(100.0, 1, &["Confluent Cloud Standard"]);
    edit(&mut question, |topic| topic.average = topic.peak / 10.0);
    let mut capacity = |minutes: u64| {
        question.demand.peak_length = Some(Span::from_secs(minutes * 60));
        quotes(&question)
            .remove(0)
            .costs
            .into_iter()
            .find(|cost| cost.item == "capacity")
            .unwrap()
            .usd_per_month
            .round()
    };
    // Five units for one or two hours of a day, and one for the others.
    assert_eq!([capacity(10), capacity(60), capacity(61)], [630.0, 630.0, 720.0]);
}

#[test]
fn msk_tiers_no_topic_below_three_days() {
    let is_tiered = |days| {
        answered(&on_msk(load(20.0, days, &[]), "kafka.m7g.large")).cluster.local_retention_s.is_some()
    };
    assert_eq!([2, 3].map(is_tiered), [false, true]);
    assert!(!quotes(&load(20.0, 2, &["MSK Standard"]))[0].is_tiered);
    assert_eq!(answered(&on_msk(load(1.0, 30, &[]), "kafka.t3.small")).cluster.local_retention_s, None);
}

#[test]
fn the_rule_of_aws_counts_the_uploads_only_of_a_tiered_cluster() {
    let question = on_msk(load(20.0, 7, &[]), "kafka.m7g.large");
    let rate = |is_tiered| {
        let mut brokers = cluster(&question, 3);
        brokers.choices.is_tiered = is_tiered;
        sellers_rule(&question, &brokers).unwrap().rate
    };
    assert_between(rate(false) / rate(true), 1.2, 1.25);
}

#[test]
fn the_machines_are_never_a_limit_of_trials_own_choice() {
    let question = load(20.0, 1, &[]);
    let mut record = answered(&question);
    record.limits = Vec::from(
        ["network", "partitions"]
            .map(|key| CapacityLimit { key: key.to_owned(), ..CapacityLimit::default() }),
    );

    mark_own_choices(&question, &cluster(&question, 3), &mut record);
    assert_eq!(Vec::from_iter(record.limits.iter().map(|it| it.is_own_choice)), [false, true]);
}

#[test]
fn msk_bills_the_throughput_that_large_brokers_buy() {
    let bought = |mib_s: u64| {
        let mut question = on_msk(load(1.0, 1, &[]), "kafka.m7g.8xlarge");
        question.pins.hardware.disk_bytes_per_s = Some(mib_s << 20);
        let brokers = cluster(&question, 3);
        let item =
            price::bill(&question, &brokers).into_iter().find(|it| it.item == "provisioned throughput");
        (brokers.hardware.disk.bytes.per_s >> 20, item.map(|it| it.usd_per_month.round()))
    };
    assert_eq!([250, 1_000].map(bought), [(250, None), (1_000, Some(240.0))]);
}

#[test]
fn a_growing_load_gets_its_purchases_and_a_total_between_both_ends() {
    let grown = |horizon_years: f64| {
        let mut question = load(30.0 * 2.0_f64.powf(horizon_years), 1, &["MSK Express"]);
        edit(&mut question, |topic| topic.growth = Some(1.0));
        question.planning.growth = Some(YearlyGrowth { per_year: 1.0, horizon_years });
        question.planning.horizon_years = horizon_years;
        answered(&question)
    };
    let [today, later] = [0.0, 2.0].map(grown);
    assert_eq!(row(&today, "self-run").usd_today, today.cluster.usd_per_month);
    assert_between(
        row(&later, "self-run").usd_at_horizon.unwrap() / later.cluster.usd_per_month.unwrap(),
        0.999,
        1.001,
    );

    for row in [&today, &later].into_iter().flat_map(|it| &it.comparison.as_ref().unwrap().rows) {
        let [first, last, total] = [row.usd_today, row.usd_at_horizon, row.usd_in_total].map(Option::unwrap);
        assert_between(last / first, 3.0, 4.5);
        // A load that doubles each year has 2.16 times today's on average.
        assert_between(total / first / 24.0, 1.8, 2.4);
        assert!(row.purchases.len() > 2 && row.purchases.is_sorted_by_key(|it| it.month), "{row:?}");
    }
    assert!(to_text(&today).contains("when to buy   Today: "));

    let comparison = later.comparison.as_ref().unwrap();
    let taken = &comparison.rows[comparison.recommended.unwrap()];
    let first = format!(
        "{} for {} a month",
        taken.purchases[0].order.as_ref().unwrap(),
        dollars(taken.usd_today.unwrap())
    );
    assert!(to_text(&later).lines().next().unwrap().contains(&first), "{}", to_text(&later));
    assert!(later.what_if.iter().any(|row| row.flags == "--average 10.0MB/s"), "{:?}", later.what_if);
}

#[test]
fn a_linger_between_the_usual_ones_is_found_if_it_saves() {
    let mut question = records(16e3, 100);
    edit(&mut question, |topic| (topic.producers, topic.is_keyed) = (Some(200), true));
    question.goal.p99 = Some(Span::from_millis(100));
    assert!((30..100).contains(&first_choice(&question).tuning.producer.linger.as_millis()));
}

#[test]
fn the_assumptions_that_matter_get_the_answer_of_their_flag() {
    let mut question = load(20.0, 7, &[]);
    edit(&mut question, |topic| topic.retention = None);
    let rows = answered(&question).what_if;
    let flags = Vec::from_iter(rows.iter().map(|row| row.flags.as_str()));
    assert!(
        flags.contains(&"--compression 4x") && !flags.contains(&"--groups 3") && flags.len() <= 6,
        "{flags:?}"
    );

    edit(&mut question, |topic| topic.shrinking = Shrinking::Ratio(4.0));
    let given = answered(&question);
    let promised = rows.iter().find(|row| row.flags == "--compression 4x").unwrap().usd_per_month.unwrap();
    assert_between(given.cluster.usd_per_month.unwrap() / promised, 0.97, 1.03);
    assert!(given.what_if.iter().all(|row| !row.flags.starts_with("--compression")));
}

#[test]
fn a_machine_outside_the_catalog_is_estimated_near_its_published_figures() {
    let catalog = MachineCatalog::built_in();
    for (name, cores, gib, usd) in [
        ("m7i.xlarge", 4, 16, 0.2016),
        ("c7a.large", 2, 4, 0.1026),
        ("r5.2xlarge", 8, 64, 0.504),
        ("m5.12xlarge", 48, 192, 2.304),
        ("t3.small", 2, 2, 0.0208),
        ("n2-highmem-8", 8, 64, 0.524),
        ("Standard_E16s_v5", 16, 128, 1.008),
    ] {
        let found = derived_machine(name, &catalog).unwrap();
        assert_eq!((found.vcpu, found.memory_bytes >> 30), (cores, gib), "{name}");
        assert_between(found.usd_per_hour.unwrap(), usd * 0.8, usd * 1.2);
    }
    for name in ["m6i.xlrge", "q5.large", "m5.0xlarge", "m5.4294967295xlarge", "n2-standard-0", "db2", ""] {
        assert_eq!(derived_machine(name, &catalog), None, "{name}");
    }

    for (name, usd) in [("kafka.t3.small", 0.0456), ("kafka.m7g.16xlarge", 6.528)] {
        let question = on_msk(load(0.1, 1, &[]), name);
        assert_between(question.pins.machines[0].usd_per_hour.unwrap(), usd * 0.99, usd * 1.01);
        assert!(answered(&question).warnings.iter().any(|it| it.contains("are an estimate")));
    }
}

#[test]
fn brokers_with_only_published_limits_are_judged_by_those() {
    let passes = |megabytes| {
        let mut question = load(megabytes, 1, &["MSK Express"]);
        question.planning.given_offer = question.planning.prices.unmodelled("express.m7g.large", Some(3));
        answered(&question).passes()
    };
    assert_eq!([40.0, 50.0].map(passes), [true, false]);

    let mut prices = load(1.0, 1, &[]).planning.prices;
    prices.add_estimate("express.t3.small", &MachineCatalog::built_in());
    assert_eq!(prices.unmodelled("express.t3.small", None), None);
}

#[test]
fn an_offer_within_the_budget_is_taken_even_if_no_self_run_cluster_is() {
    let mut question = load(50.0, 7, &["MSK Standard", "MSK Serverless"]);
    question.goal.budget = Some(7_000.0);
    let record = answered(&question);
    assert_eq!((recommended(&record), record.passes()), ("MSK Standard", false));
    assert_eq!(["self-run", "MSK Serverless"].map(|it| row(&record, it).standing), [Standing::Misses; 2]);

    let text = to_text(&record);
    assert!(text.contains("The exit code is 1") && text.contains("--read-from leader"), "{text}");
}

#[test]
fn named_hardware_is_taken_and_a_cheaper_offer_is_named() {
    let mut question = load(50.0, 7, &["WarpStream"]);
    question.planning.is_hardware_named = true;
    let record = answered(&question);
    assert_eq!(recommended(&record), "self-run");
    assert!(to_text(&record).contains("outside them, WarpStream costs"));
}

#[test]
fn the_time_in_a_consumer_counts_against_a_sellers_p99() {
    let standing = |processing_ms| {
        let mut question = load(0.1, 1, &["WarpStream"]);
        question.goal.p99 = Some(Span::from_secs(1));
        question.planning.end_to_end_factor = Some(1.0);
        question.planning.processing_time = Some(Span::from_millis(processing_ms));
        row(&answered(&question), "WarpStream").standing
    };
    assert_eq!([1, 250].map(standing), [Standing::Published, Standing::Misses]);
}

#[test]
fn brokers_without_followers_are_not_limited_by_fetchers() {
    let mut question = load(50.0, 1, &[]);
    edit(&mut question, |topic| topic.replicas = Some(1));
    question.pins.partitions = Some(5);
    let usage = Usage::of(&question, &cluster(&question, 5), ClusterHealth::Healthy, question.demand.rate);
    assert!(usage.threads[2] < 1e-3, "{usage:?}");
}
