//! Tests of plans and tasks. `scripts/real/streams/differential` compares the same operators with Kafka Streams.

#[path = "../../examples/differential/functions.rs"]
mod functions;
mod operators;
mod plans;
#[path = "../../examples/differential/random_plan.rs"]
mod random_plan;
mod recovery;
mod tasks;

use trial_streams_operators::serdes::{native, string};
use trial_streams_operators::{Consumed, KStream, Plan, Produced, Record, StreamsBuilder, Value};

fn text() -> Consumed {
    Consumed::with(string(), string())
}

fn value(record: &Record) -> Value {
    record.value.clone()
}

fn pair(left: &Record, right: &Value) -> Value {
    format!("{}+{right}", left.value).into()
}

/// Builds a plan that writes its result to the topic `out`.
fn plan(result: impl FnOnce(&StreamsBuilder) -> KStream<'_>) -> Plan {
    let builder = StreamsBuilder::new("app");
    result(&builder).to("out", Produced::with(string(), native()));
    builder.build().unwrap()
}
