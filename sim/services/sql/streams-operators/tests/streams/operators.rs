//! One small example for each stateful operator.

use trial_streams_operators::serdes::string;
use trial_streams_operators::{
    JoinKind, JoinWindows, KStream, KTable, StreamsBuilder, TopologyDriver, Value, Windows,
};

use crate::{pair, plan, text, value};

/// Pipes records written as `topic key value timestamp`, and lists the results as `key[window]=value@timestamp`.
fn run(input: &str, result: impl FnOnce(&StreamsBuilder) -> KStream<'_>) -> String {
    let mut driver = TopologyDriver::new(&plan(|builder| {
        result(builder).map_values(|record| {
            let window = record.window.map(|window| format!("[{},{}]", window.start, window.end));
            format!("{}{}={}@{}", record.key, window.unwrap_or_default(), record.value, record.timestamp)
                .into()
        })
    }));
    for record in input.split(", ") {
        let words: Vec<&str> = record.split(' ').collect();
        let bytes = |index: usize| (words[index] != "null").then_some(words[index].as_bytes());
        driver.pipe(words[0], bytes(1), bytes(2), words[3].parse().unwrap()).unwrap();
    }
    let values =
        driver.read("out").into_iter().map(|record| Value::decode(&mut &*record.value.unwrap()).unwrap());
    values.map(|value| value.to_string()).collect::<Vec<_>>().join(" ")
}

fn counts(builder: &StreamsBuilder, windows: Windows) -> KTable<'_> {
    builder.stream("l", text()).group_by_key().windowed_by(windows).count()
}

#[test]
fn count_skips_nulls_and_keeps_the_latest_timestamp() {
    let output = run("l a x 5, l null x 6, l a null 7, l a x 3", |b| {
        b.stream("l", text()).group_by_key().count().to_stream()
    });
    assert_eq!(output, "a=1@5 a=2@5");
}

#[test]
fn hopping_windows_close_one_by_one() {
    let output = run("l a x 7, l b x 10, l a x 8", |b| counts(b, Windows::hopping(10, 5)).to_stream());
    assert_eq!(output, "a[0,10]=1@7 a[5,15]=1@7 b[5,15]=1@10 b[10,20]=1@10 a[5,15]=2@8");
}

#[test]
fn sliding_windows_cover_each_set_of_close_records() {
    let output = run("l a x 20, l a x 24", |b| counts(b, Windows::sliding(10)).to_stream());
    assert_eq!(output, "a[10,20]=1@20 a[21,31]=1@24 a[14,24]=2@24");
}

#[test]
fn a_record_between_two_sessions_merges_them() {
    let output = run("l a x 0, l a x 10, l a x 5", |b| counts(b, Windows::session(5).grace(20)).to_stream());
    assert_eq!(output, "a[0,0]=1@0 a[10,10]=1@10 a[0,0]=null@0 a[10,10]=null@10 a[0,10]=3@10");
}

#[test]
fn a_final_result_waits_for_the_grace_period() {
    let output = run("l a x 1, l b x 11, l a x 2, l b x 12, l a x 3", |b| {
        counts(b, Windows::tumbling(10).grace(2)).suppress().to_stream()
    });
    assert_eq!(output, "a[0,10]=2@2");
}

#[test]
fn a_left_join_waits_for_a_partner_only_with_a_grace_period() {
    let join = |grace_ms| {
        run("l a x 1, l b y 2, r a z 3, r c z 20", |b| {
            let windows = JoinWindows { before_ms: 5, after_ms: 5, grace_ms };
            b.stream("l", text()).join(&b.stream("r", text()), JoinKind::Left, windows, pair)
        })
    };
    assert_eq!(join(Some(0)), "a=x+z@3 b=y+null@2");
    assert_eq!(join(None), "a=x+null@1 b=y+null@2 a=x+z@3");
}

#[test]
fn a_stream_joins_the_current_row() {
    let input = "l a a 1, r a x 9, l a a 2, l b a 3, r a null 4, l a a 5";
    let output =
        run(input, |b| b.stream("l", text()).join_table(&b.table("r", text()), JoinKind::Inner, pair));
    assert_eq!(output, "a=a+x@2");
}

#[test]
fn an_outer_join_of_tables_lasts_until_both_rows_are_gone() {
    let output = run("l a x 1, r a y 2, l a null 3, r a null 4", |b| {
        b.table("l", text()).join(&b.table("r", text()), JoinKind::Outer, pair).to_stream()
    });
    assert_eq!(output, "a=x+null@1 a=x+y@2 a=null+y@3 a=null@4");
}

#[test]
fn a_foreign_key_join_follows_both_sides() {
    let output = run("l a f 1, l b f 2, r f x 3, l a g 4, r f y 5", |b| {
        b.table("l", text()).join_foreign_key(&b.table("r", text()), JoinKind::Inner, value, pair).to_stream()
    });
    assert_eq!(output, "a=f+x@3 b=f+x@3 a=null@4 b=f+y@5");
}

#[test]
fn an_updated_row_leaves_its_old_group() {
    let output = run("l a x 1, l a x 2, l a y 3, l a null 4", |b| {
        b.table("l", text()).group_by(string(), |row| (value(row), value(row))).count().to_stream()
    });
    assert_eq!(output, "x=1@1 x=1@2 x=0@3 y=1@3 y=0@4");
}

#[test]
fn a_new_key_can_keep_its_window_through_a_repartition() {
    let output = run("l a x 1, l b x 2, l a x 11", |b| {
        let updates = counts(b, Windows::tumbling(10)).to_stream();
        let rekeyed = updates.flat_map_in_window(string(), |record| vec![("all".into(), value(record))]);
        rekeyed.group_by_key().count().to_stream()
    });
    assert_eq!(output, "all[0,10]=1@1 all[0,10]=2@2 all[10,20]=1@11");
}
