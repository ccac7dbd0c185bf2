//! Tests of reading and writing lists of topics.

use trial_node::Rng;
use trial_node::partitioning::partition_for_key;
use trial_workloads::Keys;

use super::*;

const DAY: Span = Span::from_secs(86_400);

fn list(text: &str) -> TopicList {
    table::parse("t.csv", text).unwrap_or_else(|error| panic!("{text}: {error}"))
}

/// The topics in their written form, without the header.
fn lines(topics: &[TopicLoad]) -> Vec<String> {
    to_csv(topics).lines().skip(1).map(str::to_owned).collect()
}

#[test]
fn every_spelling_gives_the_same_topic() {
    let orders = TopicLoad {
        name: "orders".to_owned(),
        average: 1_500.0,
        peak: 4_500.0,
        record_bytes: 2_000,
        shrinking: Shrinking::Ratio(4.0),
        replicas: Some(2),
        retention: Some(Retention::For(DAY.times(90))),
        groups: Some(5.0),
        ..TopicLoad::default()
    };
    for text in [
        "topic,rate,peak,size,compression,replicas,retention,groups\norders,3MB/s,3x,2kB,4,2,3 months,5",
        "Kafka topics\n\n#,Topic Name,Avg. msgs/s,Peak (MB/s),Record size (KB),Compression ratio,RF,retention.ms,\
         Consumer groups\n1,orders,\"1,500\",9,2,4:1,2,7.776E+09,5\n,Total,\"1,500\",9\n",
        "sep=;\rname;GB per day;peak factor;size_bytes;ratio;Replication factor;retention_days;fan-out\r\
         orders;259,2;3;2.000;0,25;2;90;5",
        "topicName\tMessagesInPerSec\tBytesInPerSec\tpeak\tcompression\tcompression %\treplicas\tTTL\tgroups\n\
         orders\t1.5k\t3 000 000\t72 Mbps\tlz4\t25\t2.0\t89d24h\t5",
    ] {
        assert_eq!(lines(&list(text).topics), lines(std::slice::from_ref(&orders)), "{text}");
    }
}

#[test]
fn a_mistake_gets_its_line_and_cause() {
    for (text, start) in [
        ("", "1: no column is named topic"),
        ("topic,rate\n\n# note\na,500", "4: rate: \"500\" is not a rate with a clear unit"),
        ("topic,rate_mbps\na,5", "2: rate_mbps: \"5\" is not a rate with a clear unit"),
        ("topic,rate\na,2B/day", "2: rate: \"2B/day\" is not"),
        ("topic,rate\na,5/s", "2: a rate in records needs their size"),
        ("topic,rate,size\na,1e999/s,1kB", "2: the rate is above"),
        ("topic,rate,size\na,5/s,2", "2: size: \"2\" is not a size"),
        ("topic,rate,size\na,5/s,2MB", "2: size: \"2MB\" is not a size"),
        ("topic,rate,retention\na,0,7", "2: retention: \"7\" is not a time"),
        ("topic,rate,retention\na,0,compact", "2: a compacted topic needs its size"),
        ("topic,rate,retention\na,0,-1", "2: a topic that is kept forever needs"),
        ("topic,rate,growth\na,0,0.2", "2: growth: \"0.2\" is not"),
        ("topic,rate,peak\na,2MB/s,1MB/s", "2: peak: \"1MB/s\" is below the average"),
        ("topic;MB/s\na;1.500", "2: MB/s: \"1.500\" can be read in two ways; write 1500 or 1.5"),
        ("topic,rate\na,0\na,0", "3: \"a\" is already on line 2"),
        ("topic,rate\na,0\n,0", "3: the topic needs a name"),
        ("topic,rate\na,0\n#REF!,0", "3: a formula has failed"),
        ("topic,rate,note\na,0,\"new\nb,0,old", "2: a quote is never closed"),
        ("topic,rate,retension\na,0,7d", "1: unknown column \"retension\"; did you mean \"retention\"?"),
        ("topic,rate,RF,replicas\na,0,2,3", "1: the columns \"RF\" and \"replicas\" mean the same"),
    ] {
        let error = table::parse("t.csv", text).unwrap_err().to_string();
        assert!(error.starts_with(&format!("t.csv:{start}")), "{text}: {error}");
    }
}

#[test]
fn nothing_is_skipped_without_a_note() {
    let read = list("topic,rate,size,max.message.bytes\na,5/s,1kB,9\ntotals,2/s,1kB\nsum,7/s,2kB\nAs of May");
    assert_eq!(Vec::from_iter(read.topics.iter().map(|topic| topic.name.as_str())), ["a", "totals"]);
    let notes = [
        "In t.csv, these columns are not used: \"max.message.bytes\".",
        "In t.csv, totals and text are skipped: line 4 and line 5.",
    ];
    assert_eq!(read.notes, notes);
}

#[test]
fn the_policy_decides_what_limits_a_log() {
    let read = list(
        "topic,rate,size,compression,cleanup.policy,retention,stored,keys\na,0,1kB,4x,compact,7d,,1M\n\
         b,0,,,\"compact,delete\",1d\nc,0,,,\"compact,delete\",-1,5kB\nd,0,,,delete,9223372036854775807ms,6kB",
    );
    assert_eq!(
        Vec::from_iter(read.topics.iter().filter_map(|topic| topic.retention)),
        [
            Retention::Compacted(500_000_000),
            Retention::For(DAY),
            Retention::Compacted(5_000),
            Retention::Forever(6_000)
        ]
    );
}

#[test]
fn a_written_list_reads_back() {
    let topic = |name: &str, shrinking, retention| TopicLoad {
        bytes_min: 0,
        name: name.to_owned(),
        average: 1.125,
        peak: 123_456.0,
        record_bytes: 1_024,
        shrinking,
        replicas: Some(3),
        min_insync: Some(2),
        partitions: Some(1_200),
        retention,
        groups: Some(1.75),
        producers: Some(7),
        is_keyed: shrinking == Shrinking::AsStored,
        growth: Some(-0.25),
        keys: (shrinking == Shrinking::AsStored).then_some(1),
        hot_share: Some(0.375),
        batch_records: Some(1.125),
        consumers: retention.map(|_| 6),
        is_compacted: shrinking != Shrinking::Unknown,
    };
    let topics = [
        topic("007", Shrinking::AsStored, Some(Retention::For(Span::from_millis(1_500)))),
        topic("Total", Shrinking::Ratio(2.5), Some(Retention::Compacted(1_234_000_000))),
        topic("mar-1", Shrinking::Unknown, Some(Retention::Forever(0))),
        topic("-a1", Shrinking::Ratio(1.0), None),
    ];
    assert!(lines(&topics).iter().all(|line| line.starts_with('\'')));
    for delimiter in [",", ";"] {
        assert_eq!(list(&to_csv(&topics).replace(',', delimiter)).topics, topics);
    }
}

fn scenario(workloads: &str) -> Result<TopicList, ScenarioLoadError> {
    let text = format!(
        r#"duration = "25s"
        topic = [
          {{ name = "a", partitions = 2, replication_factor = 3, config = {{ "min.insync.replicas" = 2 }} }},
          {{ name = "b", partitions = 1, replication_factor = 2 }},
        ]
        workload = [{workloads}]
        cluster = {{ nodes = 3, config = {{ "log.retention.hours" = 6 }} }}"#
    );
    of_scenario(&trial_runner::built_in::services().read("t.toml", &text).unwrap())
}

#[test]
fn the_workloads_of_a_scenario_add_up() {
    let read = scenario(
        r#"{ kind = "produce", topic = "a", rate = "100/s", rate_changes = [{ at = "15s", rate = "300/s" }] },
        { kind = "produce", topic = "a", rate = "50/s", keys = 9, config = { "compression.type" = "lz4" } },
        { kind = "consume", topic = "a", group = "g" },
        { kind = "consume", topic = "a", group = "g" },
        { kind = "consume", topic = "a" }"#,
    );
    let read = read.unwrap();
    assert_eq!(
        lines(&read.topics),
        ["a,250/s,350/s,200B,,3,2,2,6h,,2,2,yes,,2", "b,0/s,0/s,1000B,,2,,1,6h,,0,,no,,"]
    );
    assert!(read.notes[0].contains("count as uncompressed: a."), "{:?}", read.notes);
}

#[test]
fn a_load_that_shows_only_in_a_run_is_refused() {
    let read = scenario(
        r#"{ kind = "produce", topic = "a", rate = "1/s" },
        { kind = "pipeline", from = "a", to = "b", group = "g", semantics = "at_least_once" }"#,
    );
    assert!(read.unwrap_err().to_string().starts_with("the load of a pipeline workload is not known"));
}

#[test]
fn clients_are_read_under_their_usual_headers() {
    for (headers, cells) in [
        ("keys,hot,batch,consumers", "2k,30%,2.5,6"),
        ("Distinct keys,Busiest partition (%),Records per batch,Consumers per group", "2000,30,2.5,6"),
        ("key count,hot_key_share,Batch size (msgs),Consumers,Group members", "2k,0.3,2.5,billing,6"),
        ("keys,Hottest key,msgs/batch,consumers/group,batch.size", "2k,30 %,2.5,6,500"),
    ] {
        let read = list(&format!("topic,rate,Consumer groups,{headers}\na,0,2,{cells}"));
        assert_eq!(
            lines(&read.topics),
            ["a,0/s,0/s,1000B,,,,,,,2,,yes,,2000,30%,2.5 records,6"],
            "{headers}"
        );
    }
}

#[test]
fn a_column_that_means_something_else_gets_a_note() {
    for column in
        "batch.size=500 batch_bytes=500 batch.num.messages=500 batch=16384 batch=16kB batch=nightly hot=yes \
                   hot=7d hot=130% hot_partition=1 consumers=billing consumed=5 key=id_v2"
            .split(' ')
    {
        let (header, cell) = column.split_once('=').unwrap();
        let read = list(&format!("topic,rate,keyed,{header}\na,0,yes,{cell}"));
        assert_eq!(read.topics, list("topic,rate,keyed\na,0,yes").topics, "{column}");
        assert_eq!(read.notes.len(), 1, "{column}");
    }
}

fn produced(keys: &str) -> TopicList {
    let text = format!(
        r#"duration = "25s"
        topic = [{{ name = "a", partitions = 48, replication_factor = 3, config = {{ "cleanup.policy" = "compact,delete" }} }}]
        workload = [{{ kind = "produce", topic = "a", rate = "9/s", {keys} }}]
        cluster = {{ nodes = 3 }}"#
    );
    of_scenario(&trial_runner::built_in::services().read("t.toml", &text).unwrap()).unwrap()
}

#[test]
fn the_hot_share_of_a_scenario_is_that_of_its_producers() {
    for (keys, percent) in [(12, 80), (100, 51), (1_000_000_000, 95)] {
        let mut rng = Rng::named(1, "keys");
        let mut shares = [0.0; 48];
        for number in 0..100_000 {
            let key = Keys::Skewed { keys, percent }.key(number, &mut rng).unwrap();
            shares[partition_for_key(&key, 48)] += 1e-5;
        }
        let drawn = shares.into_iter().fold(0.0, f64::max);

        let topic = &produced(&format!("keys = {keys}, key_skew = {percent}")).topics[0];
        assert!((topic.hot_share.unwrap() - drawn).abs() < 0.005, "{topic:?}: {drawn}");
        assert_eq!((topic.keys, topic.is_compacted), (Some(keys), true));
    }

    let hot_share = |keys| produced(keys).topics[0].hot_share;
    assert_eq!(hot_share("keys = 1"), Some(1.0));
    assert_eq!(hot_share("records = { rows = [{ key = 'k', value = 'v' }] }"), Some(1.0));
    assert_eq!(hot_share("keys = 1000000"), None);
    assert_eq!(hot_share("keys = 1, config = { 'partitioner.class' = 'RoundRobinPartitioner' }"), None);
}

#[test]
fn the_settings_that_a_list_cannot_hold_are_named() {
    let notes =
        produced("keys = 9, records_per_producer = 1, config = { 'linger.ms' = 50, retries = 9 }").notes;
    assert!(notes[0].ends_with(": --producer-config linger.ms=50."), "{notes:?}");
    assert!(notes[1].ends_with(": records_per_producer."), "{notes:?}");
}
