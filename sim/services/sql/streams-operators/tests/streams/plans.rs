//! Names, settings, partition counts and mistakes.

use expect_test::expect;
use trial_streams_operators::serdes::string;
use trial_streams_operators::{Aggregation, JoinKind, Plan, StreamsBuilder, Value, Windows};

use crate::{pair, plan, text, value};

fn tasks(plan: &Plan, left: u32, right: Option<u32>) -> Result<Vec<u32>, String> {
    let counts = plan.partition_counts(|topic| if topic == "r" { right } else { Some(left) });
    counts.map(|counts| counts.tasks).map_err(|error| error.to_string())
}

#[test]
fn internal_topics_have_kafkas_names_and_settings() {
    let plan = plan(|b| {
        let grouped =
            b.stream("l", text()).described("FROM posts").select_key(string(), value).group_by_key();
        let counts = grouped.windowed_by(Windows::tumbling(30)).count().materialized("tags");
        counts.suppress().to_stream()
    });
    let mut text = plan.describe();
    text.extend(plan.topics().iter().map(|topic| format!("{} {:?}\n", topic.name, topic.configs)));
    expect![[r#"
        Sub-topology: 0
          Source: KSTREAM-SOURCE-0000000000 (topic: l)
            FROM posts
            --> KSTREAM-KEY-SELECT-0000000001
          Processor: KSTREAM-KEY-SELECT-0000000001
            --> KSTREAM-SINK-0000000003
          Sink: KSTREAM-SINK-0000000003 (topic: app-tags-repartition)
        Sub-topology: 1
          Source: KSTREAM-SOURCE-0000000005 (topic: app-tags-repartition)
            --> KSTREAM-AGGREGATE-0000000002
          Processor: KSTREAM-AGGREGATE-0000000002 (store: tags)
            tumbling 30 ms, grace 0 ms
            --> KTABLE-SUPPRESS-0000000006
          Processor: KTABLE-SUPPRESS-0000000006 (store: KTABLE-SUPPRESS-STATE-STORE-0000000007)
            --> KTABLE-TOSTREAM-0000000008
          Processor: KTABLE-TOSTREAM-0000000008
            --> KSTREAM-SINK-0000000009
          Sink: KSTREAM-SINK-0000000009 (topic: out)
        l []
        app-tags-repartition [("cleanup.policy", "delete"), ("retention.ms", "-1"), ("segment.bytes", "52428800"), ("message.timestamp.type", "CreateTime")]
        out []
        app-tags-changelog [("cleanup.policy", "compact,delete"), ("retention.ms", "86400030"), ("message.timestamp.type", "CreateTime")]
        app-KTABLE-SUPPRESS-STATE-STORE-0000000007-changelog [("cleanup.policy", "compact"), ("message.timestamp.type", "CreateTime")]
    "#]].assert_eq(&text);
    assert!(plan.has_final_results(plan.topic_id("out").unwrap()));
    assert!(!plan.has_final_results(plan.topic_id("app-tags-repartition").unwrap()));
}

#[test]
fn joined_topics_need_equal_partition_counts() {
    let plan = plan(|b| b.stream("l", text()).join_table(&b.table("r", text()), JoinKind::Left, pair));
    assert_eq!(tasks(&plan, 3, Some(3)), Ok(vec![3]));
    expect!["`r` has fewer partitions (2) than its join partner `l` (3), so equal keys would not meet; give both the same number, or repartition one side"].assert_eq(&tasks(&plan, 3, Some(2)).unwrap_err());
    expect!["the topic `r` does not exist; create it first"].assert_eq(&tasks(&plan, 3, None).unwrap_err());
}

#[test]
fn repartition_topics_follow_their_partner_or_else_their_writer() {
    let rekeyed = plan(|b| {
        let joined = b.stream("l", text()).select_key(string(), value).join_table(
            &b.table("r", text()),
            JoinKind::Left,
            pair,
        );
        joined.select_key(string(), value).group_by_key().count().to_stream()
    });
    assert_eq!(tasks(&rekeyed, 6, Some(2)), Ok(vec![6, 2, 2]));
    let cyclic = plan(|b| {
        b.table("l", text()).join_foreign_key(&b.table("r", text()), JoinKind::Left, value, pair).to_stream()
    });
    assert_eq!(tasks(&cyclic, 6, Some(2)), Ok(vec![6, 2]));
}

#[test]
fn mistakes_are_reported_with_a_fix() {
    fn error(mistake: impl FnOnce(&StreamsBuilder)) -> String {
        let builder = StreamsBuilder::new("app");
        mistake(&builder);
        format!("{}\n", builder.build().unwrap_err())
    }
    let only_adds = || Aggregation::new(Value::Null, |_, _| {});
    let windowed = |windows| {
        error(|b| _ = b.stream("l", text()).group_by_key().windowed_by(windows).aggregate(only_adds()))
    };
    let errors = [
        error(|_| {}),
        windowed(Windows::tumbling(0)),
        windowed(Windows::sliding(i64::MAX)),
        windowed(Windows::hopping(5, 6)),
        windowed(Windows::hopping(86_400_000, 1)),
        windowed(Windows::tumbling(5).grace(5).retention(9)),
        windowed(Windows::session(5)),
        error(|b| {
            _ = b.table("l", text()).group_by(string(), |row| (value(row), value(row))).aggregate(only_adds())
        }),
        error(|b| _ = b.table("l", text()).suppress()),
        error(|b| _ = b.table("l", text()).materialized("my store")),
        error(|b| _ = b.table("l", text()).materialized("s").map_values(value).materialized("s")),
        error(|b| _ = b.stream("l", text()).join_table(&b.table("r", text()), JoinKind::Outer, pair)),
    ];
    expect![[r#"
        the plan has no source; start it with `stream` or `table`
        the window size of 0 ms is too short; use at least 1 ms
        the window size of 9223372036854775807 ms is too long; use at most 576460752303423488 ms
        the advance of 6 ms is too long; use at most 5 ms
        the advance of 1 ms is too short; use at least 864 ms
        the retention of 9 ms is too short; use at least 10 ms
        session windows must be able to merge; give the aggregation a `merger`
        an aggregate of a table must take replaced rows out again; give the aggregation a `subtractor`
        only a windowed aggregate has final results; add a window
        `app-my store-changelog` is not a valid topic name; use 1 to 249 letters, digits, `.`, `_` and `-`
        two parts of the plan would use the topic `app-s-changelog`; give each store and repartition its own name
        a join of a stream with a table cannot be an outer join; use an inner or left join
    "#]].assert_eq(&errors.concat());
}
