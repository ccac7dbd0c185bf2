//! Tests of the loads that a list of topics gets.

use super::*;

fn topic(name: &str, peak: f64) -> TopicLoad {
    TopicLoad { name: name.to_owned(), average: peak / 2.0, peak, record_bytes: 100, ..TopicLoad::default() }
}

fn plan(topics: &[TopicLoad], rate: Option<Rate>) -> BenchPlan {
    let request = BenchRequest { brokers: 3, rate, ..BenchRequest::default() };
    BenchPlan::of_topics(&request, "t.csv", &TopicList { topics: topics.to_vec(), notes: Vec::new() })
        .unwrap()
}

fn rate(load: &Load) -> f64 {
    let Pace::Steady(rate) = load.pace else { panic!("{:?}", load.pace) };
    rate.records_per_s()
}

#[test]
fn few_topics_run_one_by_one_and_scale_together() {
    let topics = [topic("a b", 900.0), topic("a-b", 100.0), topic("idle", 0.0)];
    let peaks = plan(&topics, None);
    let loads = Vec::from_iter(peaks.loads.iter().map(|load| (load.topics[0].name.as_str(), rate(load))));
    assert_eq!(loads, [("a-b", 900.0), ("ta-b", 100.0)]);
    assert_eq!(peaks.notes.last().unwrap().what, "Idle topics are left out: idle.");

    let scaled = plan(&topics, Some(Rate::per_second(50)));
    assert_eq!(Vec::from_iter(scaled.loads.iter().map(rate)), [45.0, 5.0]);
}

#[test]
fn many_topics_keep_their_sums() {
    let varied = |n: u32| TopicLoad {
        record_bytes: 50 << (n % 5),
        replicas: Some(1 + n % 3),
        groups: Some((n % 7).into()),
        is_keyed: n.is_multiple_of(2),
        ..topic(&format!("t{n}"), f64::from(1 << (n % 11)))
    };
    let topics: Vec<_> = (0..1_000).map(varied).collect();
    let loads = plan(&topics, None).loads;
    assert!(loads.len() <= 24, "{}", loads.len());

    let figures = |rate: f64, bytes: u64, replicas: u32, groups: f64| {
        let written = rate * bytes as f64;
        [rate, written, written * f64::from(replicas), written * groups]
    };
    let of_topic =
        |it: &TopicLoad| figures(it.peak, it.record_bytes, it.replicas.unwrap(), it.groups.unwrap());
    let of_load = |it: &Load| {
        figures(rate(it), it.mean_value_bytes(), it.topics[0].replication_factor, it.groups.len() as f64)
    };
    for (index, tolerance) in [0.001, 0.005, 0.005, 0.02].into_iter().enumerate() {
        let given: f64 = topics.iter().map(|topic| of_topic(topic)[index]).sum();
        let run: f64 = loads.iter().map(|load| of_load(load)[index]).sum();
        assert!((run / given - 1.0).abs() < tolerance, "figure {index}: {run} for {given}");
    }
}

#[test]
fn records_compress_by_their_ratio() {
    for (bytes, ratio) in [(100, 3.0), (1_000, 1.5), (20_000, 8.0)] {
        let reached = lz4_ratio(bytes, random_percent(bytes, ratio));
        assert!((reached / ratio - 1.0).abs() < 0.1, "{bytes} B: {reached} for {ratio}");
    }

    let codec = |shrinking| {
        let logs = TopicLoad { shrinking, ..topic("logs", 1.0) };
        plan(&[logs], None).loads[0].producer.get("compression.type").cloned()
    };
    assert_eq!(codec(Shrinking::Ratio(3.0)).as_deref(), Some("lz4"));
    assert_eq!(codec(Shrinking::Unknown), None);

    let tiny = TopicLoad { record_bytes: 10, shrinking: Shrinking::Ratio(50.0), ..topic("tiny", 1.0) };
    assert!(plan(&[tiny], None).notes.last().unwrap().what.ends_with("by more than 20 %: tiny."));
}

#[test]
fn keys_and_consumers_run_and_a_hot_partition_gets_a_note() {
    let hot = TopicLoad {
        is_keyed: true,
        keys: Some(5),
        consumers: Some(7),
        hot_share: Some(0.5),
        ..topic("a", 9.0)
    };
    let BenchPlan { loads, notes, .. } = plan(&[hot], None);
    assert_eq!((loads[0].keys, loads[0].groups[0].consumers), (Keys::Uniform(5), 7));
    assert_eq!(notes.last().unwrap().what, "The hot partitions of these topics are left out: a.");
}
