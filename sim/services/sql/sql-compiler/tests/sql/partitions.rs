//! A query gives the same results on many partitions as on one, and repartitions only when it must.

use std::collections::VecDeque;
use std::sync::Arc;

use bytes::Bytes;
use trial_sorted::{Sort, SortedMap};
use trial_sql_compiler::{Catalog, Insert, Statement};
use trial_streams_operators::{Plan, Position, Route, SourceRecord, Task, TopicKind};
use xxhash_rust::xxh3::{xxh3_64, xxh3_64_with_seed};

/// The kind, name, key format and partition count of each source. All have the columns `k`, `a` and `b`.
const SOURCES: [(&str, &str, &str, u32); 7] = [
    ("STREAM", "s", "KAFKA", 5),
    ("STREAM", "s2", "KAFKA", 5),
    ("STREAM", "sj", "JSON", 5),
    ("TABLE", "t", "KAFKA", 5),
    ("TABLE", "t2", "KAFKA", 5),
    ("TABLE", "td", "DELIMITED", 5),
    ("TABLE", "narrow", "JSON", 3),
];

/// Declares the windowed streams `w` and `wj`, whose keys differ in format.
const WINDOWED: &str = "
CREATE TABLE c AS SELECT k, COUNT(*) n FROM s WINDOW TUMBLING (SIZE 1 SECOND) GROUP BY k;
CREATE TABLE cj AS SELECT a, COUNT(*) n FROM sj WINDOW TUMBLING (SIZE 1 SECOND) GROUP BY a;
CREATE STREAM w (k INT KEY, n BIGINT)
  WITH (KAFKA_TOPIC='C', VALUE_FORMAT='JSON', WINDOW_TYPE='TUMBLING', WINDOW_SIZE='1 SECOND');
CREATE STREAM wj (k INT KEY, n BIGINT)
  WITH (KAFKA_TOPIC='CJ', FORMAT='JSON', WINDOW_TYPE='TUMBLING', WINDOW_SIZE='1 SECOND');";
const REKEYED: &str = "CREATE STREAM p AS SELECT * FROM s PARTITION BY a;";
const RESIZED: &str =
    "CREATE TABLE wide WITH (KAFKA_TOPIC='wide', KEY_FORMAT='KAFKA') AS SELECT * FROM narrow;";

/// Preparing statements, the number of repartition topics, and the query.
const CASES: &[(&str, usize, &str)] = &[
    ("", 0, "k, COUNT(*) FROM s GROUP BY k"),
    ("", 1, "a, COUNT(*) FROM s GROUP BY a"),
    ("", 1, "k % 2, COUNT(*) FROM s GROUP BY k % 2"),
    ("", 1, "k, a, COUNT(*) FROM s GROUP BY k, a"),
    ("", 1, "COUNT(*) FROM s"),
    ("", 1, "a, COUNT(*) FROM s WINDOW SESSION (1 SECOND) GROUP BY a"),
    ("", 0, "k, SUM(b) FROM s WINDOW HOPPING (SIZE 2 SECONDS, ADVANCE BY 1 SECOND) GROUP BY k"),
    ("", 1, "a, SUM(b) FROM t GROUP BY a"),
    ("", 0, "* FROM s PARTITION BY a"),
    ("", 0, "* FROM s JOIN t ON s.k = t.k"),
    ("", 1, "* FROM s LEFT JOIN t ON s.a = t.k"),
    ("", 1, "* FROM sj JOIN t ON sj.k = t.k"),
    ("", 1, "* FROM s JOIN t ON s.a = t.k JOIN t2 ON s.a = t2.k"),
    ("", 2, "* FROM s JOIN t ON s.a = t.k JOIN t2 ON s.k = t2.k"),
    ("", 2, "* FROM s JOIN td ON s.k = td.k JOIN t ON s.k = t.k"),
    ("", 1, "s.k, COUNT(*) FROM s JOIN td ON s.k = td.k GROUP BY s.k"),
    ("", 2, "s.k, COUNT(*) FROM s JOIN t ON s.a = t.k GROUP BY s.k"),
    ("", 0, "* FROM s FULL JOIN s2 WITHIN 1 SECOND ON s.k = s2.k"),
    ("", 1, "* FROM s RIGHT JOIN sj WITHIN 1 SECOND ON s.k = sj.k"),
    ("", 1, "* FROM s JOIN sj WITHIN 1 SECOND ON s.a = sj.k"),
    ("", 2, "* FROM s FULL JOIN sj WITHIN 1 SECOND ON s.a = sj.b"),
    ("", 1, "* FROM s FULL JOIN s2 WITHIN 1 SECOND ON s.k = s2.k JOIN t ON s.k = t.k"),
    ("", 0, "* FROM t FULL JOIN t2 ON t.k = t2.k"),
    ("", 1, "* FROM t RIGHT JOIN td ON t.k = td.k"),
    ("", 2, "* FROM t LEFT JOIN narrow ON t.a = narrow.k"),
    ("", 2, "* FROM narrow JOIN t ON narrow.a = t.k"),
    ("", 3, "* FROM t JOIN narrow ON t.a = narrow.k JOIN td ON t.k = td.k"),
    (REKEYED, 0, "* FROM p JOIN t ON p.a = t.k"),
    (RESIZED, 0, "* FROM s JOIN wide ON s.k = wide.k"),
    (WINDOWED, 1, "* FROM w JOIN wj WITHIN 1 SECOND ON w.k = wj.k"),
    (WINDOWED, 1, "WINDOWSTART, SUM(n) FROM w GROUP BY WINDOWSTART"),
];

struct Message {
    topic: String,
    partition: u32,
    key: Option<Bytes>,
    value: Option<Bytes>,
    timestamp: i64,
}

/// Runs each record to its end before the next, so that nothing races.
#[derive(Default)]
struct Cluster {
    partitions: SortedMap<String, u32>,
    plans: Vec<Arc<Plan>>,
    /// By plan, sub-topology and partition.
    tasks: SortedMap<(usize, usize, u32), Task>,
    results: Vec<(Option<Bytes>, Option<Bytes>, i64)>,
}

impl Cluster {
    fn run(script: &str, partitions_max: u32) -> Cluster {
        let (mut cluster, mut catalog) = (Cluster::default(), Catalog::default());
        let topics = SOURCES.iter().map(|source| (source.1, source.3)).chain([("wide", 5)]);
        cluster.partitions.extend(topics.map(|(name, count)| (name.into(), count.min(partitions_max))));
        catalog.set_topics(cluster.partitions.clone());
        for statement in catalog.execute_script(script).unwrap() {
            match statement {
                Statement::Persistent { query, .. } => cluster.start(query.plan, query.sink.partitions),
                Statement::Push(push) => cluster.start(push.plan, 1),
                Statement::Insert(insert) => cluster.insert(insert),
                _ => {}
            }
        }
        cluster.results.stable_sort();
        cluster
    }

    fn start(&mut self, plan: Arc<Plan>, sink_partitions: u32) {
        self.partitions.insert(plan.output_topics()[0].into(), sink_partitions);
        let counts = plan.partition_counts(|name| self.partitions.get(name).copied()).unwrap();
        self.partitions.extend(plan.topics().iter().map(|topic| topic.name.clone()).zip(counts.topics));
        self.plans.push(plan);
    }

    fn partition_of(&self, topic: &str, key: &[u8]) -> u32 {
        xxh3_64(key) as u32 % self.partitions[topic]
    }

    fn insert(&mut self, Insert { topic, key, value, timestamp, .. }: Insert) {
        let partition = self.partition_of(&topic, key.as_ref().unwrap());
        let mut pending =
            VecDeque::from([Message { topic, partition, key, value, timestamp: timestamp.unwrap() }]);
        while let Some(message) = pending.pop_front() {
            (0..self.plans.len()).for_each(|plan| pending.extend(self.deliver(plan, &message)));
            if message.topic == trial_sql_compiler::PushQuery::TOPIC {
                self.results.push((message.key, message.value, message.timestamp));
            }
        }
    }

    fn deliver(&mut self, index: usize, message: &Message) -> Vec<Message> {
        let (plan, mut emitted) = (&self.plans[index], Vec::new());
        if let Some(topic) = plan.topic_id(&message.topic)
            && let Some(part) = plan.sub_topologies().iter().position(|part| part.sources.contains(&topic))
        {
            let task = self
                .tasks
                .entry((index, part, message.partition))
                .or_insert_with(|| Task::new(plan, part, 0));
            let position = Position { partition: message.partition as i32, offset: 0 };
            let (key, value, timestamp) =
                (message.key.as_deref(), message.value.as_deref(), message.timestamp);
            task.process(
                &SourceRecord { headers: &[], topic, position, key, value, timestamp },
                &mut emitted,
            )
            .unwrap();
        }
        let routed = emitted.into_iter().map(|record| {
            let topic = plan.topic(record.topic).name.clone();
            let partition = match record.route() {
                Route::Key(key) => self.partition_of(&topic, key),
                Route::Partition(partition) => partition as u32,
                Route::TaskPartition => message.partition,
                Route::Any => 0,
            };
            Message { topic, partition, key: record.key, value: record.value, timestamp: record.timestamp }
        });
        routed.collect()
    }

    /// Checks that a pull query would ask the task that holds each row.
    fn assert_lookups_find_rows(&self) {
        for (&(plan, part, partition), task) in &self.tasks {
            let plan = &self.plans[plan];
            for &id in &plan.sub_topologies()[part].stores {
                let store = plan.store(id);
                let changelog = &plan.topic(store.changelog).name;
                for row in task.scan(id) {
                    let asked = self.partition_of(changelog, &store.partition_key(&row.key).unwrap());
                    assert_eq!(asked, partition, "{} in\n{}", store.name, plan.describe());
                }
            }
        }
    }
}

fn declarations() -> String {
    String::from_iter(SOURCES.map(|(kind, name, format, _)| {
        let key = if kind == "TABLE" { "PRIMARY KEY" } else { "KEY" };
        format!(
            "CREATE {kind} {name} (k INT {key}, a INT, b INT)
             WITH (KAFKA_TOPIC='{name}', KEY_FORMAT='{format}', VALUE_FORMAT='JSON');"
        )
    }))
}

fn inserts() -> String {
    String::from_iter((0..140).map(|index| {
        let [k, a, b] = [0, 1, 2].map(|column| xxh3_64_with_seed(&[column], index as u64) % 7);
        let (name, time) = (SOURCES[index % SOURCES.len()].1, index * 20);
        format!("INSERT INTO {name} (ROWTIME, k, a, b) VALUES ({time}, {k}, NULLIF({a}, 0), {b});")
    }))
}

#[test]
fn results_do_not_depend_on_the_partition_count() {
    for (preparation, repartitions, query) in CASES {
        let script = format!("{} {preparation} SELECT {query} EMIT CHANGES; {}", declarations(), inserts());
        let (one, many) = (Cluster::run(&script, 1), Cluster::run(&script, u32::MAX));
        assert!(one.results.len() >= 5, "too few results of {query}");
        assert!(one.results == many.results, "{query}");
        many.assert_lookups_find_rows();
        let topics = many.plans.last().unwrap().topics().iter();
        assert_eq!(
            topics.filter(|topic| topic.kind == TopicKind::Repartition).count(),
            *repartitions,
            "{query}"
        );
    }
}
