//! Prints records per CPU-second for four plans and for restoring. `scripts/real/streams/Speed.java` runs the same plans.

use std::error::Error;
use std::io::{Write, stdout};

use rustix::time::{ClockId, clock_gettime};
use trial_streams_operators::serdes::{long, string};
use trial_streams_operators::{
    Consumed, JoinKind, JoinWindows, Plan, Produced, StoreId, StreamsBuilder, Task, TopologyDriver, Value,
    Windows,
};

const RECORDS: usize = 1_000_000;
/// Odd, so that each key alternates between the two sides of the join.
const KEYS: usize = 1001;

fn main() -> Result<(), Box<dyn Error>> {
    for name in ["filter", "count", "windowed-count", "join"] {
        writeln!(stdout(), "{name} {:.0}", process(&plan(name)))?;
    }
    Ok(writeln!(stdout(), "restore {:.0}", restore(&plan("count")))?)
}

fn plan(name: &str) -> Plan {
    let builder = StreamsBuilder::new("speed");
    let source = |topic| builder.stream(topic, Consumed::with(string(), long()));
    let number = |value: &Value| value.as_i64().unwrap_or(0);
    let left = source("left");
    let result = match name {
        "filter" => left.filter(move |record| number(&record.value) % 2 == 0),
        "count" => left.group_by_key().count().to_stream(),
        "windowed-count" => left.group_by_key().windowed_by(Windows::tumbling(100)).count().to_stream(),
        _ => {
            let windows = JoinWindows { before_ms: 20, after_ms: 20, grace_ms: Some(0) };
            left.join(&source("right"), JoinKind::Inner, windows, move |left, right| {
                (number(&left.value) + number(right)).into()
            })
        }
    };
    result.to("out", Produced::with(string(), long()));
    builder.build().expect("the plan is valid")
}

fn process(plan: &Plan) -> f64 {
    let keys: Vec<String> = (0..KEYS).map(|index| format!("key-{index}")).collect();
    let topics = ["left", plan.topic_id("right").map_or("left", |_| "right")];
    let (mut driver, mut outputs) = (TopologyDriver::new(plan), 0);
    let rate = per_cpu_second(|index| {
        let (key, value) = (keys[index % KEYS].as_bytes(), (index as i64).to_be_bytes());
        driver
            .pipe(topics[index % 2], Some(key), Some(&value), index as i64 / 100)
            .expect("the input is valid");
        if index % 1000 == 999 {
            outputs += driver.read("out").len();
            driver.take_output();
        }
    });
    assert!(outputs >= RECORDS / 2);
    rate
}

fn restore(plan: &Plan) -> f64 {
    let keys: Vec<String> = (0..RECORDS).map(|index| format!("customer-{index}")).collect();
    let mut value = Vec::new();
    Value::BigInt(1).encode(&mut value);
    let mut task = Task::new(plan, 0, 0);
    let rate = per_cpu_second(|index| task.restore(StoreId(0), keys[index].as_bytes(), Some(&value), 0));
    assert_eq!(task.store(StoreId(0)).len(), RECORDS);
    rate
}

fn per_cpu_second(work: impl FnMut(usize)) -> f64 {
    let start = clock_gettime(ClockId::ThreadCPUTime);
    (0..RECORDS).for_each(work);
    let spent = clock_gettime(ClockId::ThreadCPUTime) - start;
    RECORDS as f64 / (spent.tv_sec as f64 + spent.tv_nsec as f64 / 1e9)
}
