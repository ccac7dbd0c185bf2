//! Tests of what real loads have besides a rate: many clients, hot keys, short peaks and their own records.

use trial_node::Span;
use trial_scenarios::corpus;
use trial_size_report::{ClusterHealth, GoalVerdict};

use crate::answer::assumptions;
use crate::question::SizeQuestion;
use crate::question::pins::set;
use crate::runs::lab::Lab;
use crate::runs::remedy::{Bottleneck, remedies};
use crate::tests::{
    assert_between, cheapest, cluster, concluded, edit, fewest_brokers, first_choice, machine, question,
    records, until,
};

#[test]
fn no_limit_of_a_run_adds_brokers() {
    let mut question = records(200.0, 1_000);
    edit(&mut question, |topic| (topic.producers, topic.is_keyed) = (Some(1_000), true));
    assert_eq!(cheapest(&question).unwrap().brokers, 3);
}

#[test]
fn the_named_number_of_producers_is_where_a_run_gets_too_busy() {
    let mut question = records(40e3, 200);
    set(&mut question.pins.configs.producer, "linger.ms", 20);
    let most = assumptions::estimate(&question, &cluster(&question, 3)).producers_max.unwrap();

    let holds = |producers| {
        let mut question = question.clone();
        edit(&mut question, |topic| topic.producers = Some(producers));
        assert_eq!(assumptions::estimate(&question, &cluster(&question, 3)).producers_max, None);
        let experiment = cluster(&question, 3).at(ClusterHealth::Healthy, 40e3);
        Lab::new(question, &until("the end")).run(&experiment).unwrap().run.verdict == GoalVerdict::Holds
    };
    assert_eq!([most / 2, most * 2].map(holds), [true, false], "{most}");
}

#[test]
fn busy_brokers_get_larger_batches_before_cores_if_small_ones_keep_them_busy() {
    let first_remedy = |batch_size| {
        let mut question = records(10e3, 1_000);
        question.goal.cpu_max = 0.01;
        edit(&mut question, |topic| (topic.producers, topic.groups) = (Some(1), Some(0.0)));
        set(&mut question.pins.configs.producer, "batch.size", batch_size);
        set(&mut question.pins.configs.producer, "linger.ms", 100);

        let given = cluster(&question, 3);
        let failed = Lab::new(question.clone(), &until("the end"))
            .run(&given.at(ClusterHealth::Healthy, 10e3))
            .unwrap();
        assert_eq!(failed.run.verdict, GoalVerdict::TooBusy);
        remedies(&question, &given, &failed).unwrap()[0].bottleneck
    };
    assert_eq!([1_000, 65_536].map(first_remedy), [Bottleneck::BatchSize, Bottleneck::Cores]);
}

#[test]
fn connections_over_tls_take_a_larger_heap() {
    let mut question = records(100.0, 1_000);
    edit(&mut question, |topic| topic.producers = Some(25_000));
    question.pins.machines.push(machine("m6i.xlarge"));
    assert_eq!(first_choice(&question).machine.name, "m6i.large");
    question.demand.tls = true;
    assert_eq!(first_choice(&question).machine.name, "m6i.xlarge");
}

#[test]
fn a_hot_key_fills_one_disk_and_keeps_its_brokers_busy_in_a_run() {
    let mut question = question(20.0);
    edit(&mut question, |topic| topic.hot_share = Some(0.64));
    let chosen = cluster(&question, 12);
    // The hot partition, and 35 of the other 143.
    assert_between(chosen.space(&question).records_bytes / 72e9, 0.72, 0.73);

    let run =
        Lab::new(question, &until("the end")).run(&chosen.at(ClusterHealth::Healthy, 200.0)).unwrap().run;
    assert_between(run.used_permille["disk_bytes"] as f64 * 81.25e3 / 20e6, 0.68, 0.8);
}

#[test]
fn a_short_peak_takes_less_space_and_may_use_bursts() {
    let mut question = question(50.0);
    edit(&mut question, |topic| (topic.average, topic.groups) = (topic.peak / 10.0, Some(10.0)));
    let needs = |question: &SizeQuestion| {
        (fewest_brokers(question), (cluster(question, 3).fullest_bytes(question) / 1e10).round())
    };
    assert_eq!(needs(&question), (9, 25.0));

    // Ten minutes at the peak, an hour at the average, and 40 GB of open segments.
    question.demand.peak_length = Some(Span::from_secs(600));
    assert_eq!(needs(&question), (3, 9.0));
}

#[test]
fn neither_a_short_sample_nor_the_lack_of_one_flatters_a_codec() {
    let mut question = records(5e3, 1_000);
    for (name, value) in [("compression.type", "zstd"), ("linger.ms", "100"), ("batch.size", "500000")] {
        set(&mut question.pins.configs.producer, name, value);
    }
    let percent = |question: &SizeQuestion| cluster(question, 3).tuning.stored_percent(question);
    assert_between(percent(&question), 100.0, 102.0);
    assert!(concluded(&question, &cluster(&question, 3), &[]).warnings[0].contains("no saving"));

    // Ten records, each half random.
    question.demand.sample = Some(corpus::random(1_000, 50, Some(10)));
    assert_between(percent(&question), 50.0, 62.0);

    let calls_it_short = |question: &SizeQuestion| {
        let chosen = cluster(question, 3);
        let mut record = concluded(question, &chosen, &[]);
        assumptions::add(question, question, &chosen, &mut record);
        record.assumptions.concat().contains("The sample does not fill a batch")
    };
    assert!(calls_it_short(&question));
    question.demand.sample = Some(corpus::random(1_000, 50, Some(2_000)));
    assert!(!calls_it_short(&question));
}
