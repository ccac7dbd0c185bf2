//! Prints random plans, their input and our output, for `scripts/real/streams/Differential.java` to check.
//!
//! Usage: `differential FIRST_SEED LAST_SEED [--plant]`

mod functions;
mod random_plan;

use std::error::Error;
use std::io::{BufWriter, Write, stdout};

use random_plan::Case;
use trial_sorted::Sort;
use trial_streams_operators::{Emitted, Plan, TopicKind, TopologyDriver};

fn main() -> Result<(), Box<dyn Error>> {
    let arguments: Vec<String> = std::env::args().skip(1).collect();
    let (first, last, grace_error_ms) = match &arguments[..] {
        [first, last] => (first, last, 0),
        [first, last, flag] if flag == "--plant" => (first, last, 1),
        _ => return Err("usage: differential FIRST_SEED LAST_SEED [--plant]".into()),
    };
    let mut out = BufWriter::new(stdout().lock());
    for seed in first.parse()?..=last.parse()? {
        print_case(seed, &Case::draw(seed, grace_error_ms), &mut out)?;
    }
    Ok(out.flush()?)
}

fn print_case(seed: u64, case: &Case, out: &mut impl Write) -> Result<(), Box<dyn Error>> {
    writeln!(out, "plan {seed} {} {}", case.cache_bytes, case.plan.sub_topologies().len())?;
    for step in &case.steps {
        writeln!(out, "step {step}")?;
    }
    let mut driver = TopologyDriver::with_cache(&case.plan, case.cache_bytes);
    for input in &case.inputs {
        let value = input.value.map_or("-".into(), |value| value.to_string());
        writeln!(out, "in {} {} {value} {}", input.topic, input.key.unwrap_or("-"), input.timestamp)?;
        let mut output = input.pipe(&mut driver);
        output.stable_sort_by_key(|record| &case.plan.topic(record.topic).name);
        for line in output.iter().filter_map(|record| comparable(&case.plan, record)) {
            writeln!(out, "out {line}")?;
        }
    }
    Ok(writeln!(out, "end")?)
}

/// Shows the parts of a record that must equal Kafka's. Values in internal topics have a format of our own.
fn comparable(plan: &Plan, record: &Emitted) -> Option<String> {
    let topic = plan.topic(record.topic);
    let (name, key, timestamp) = (&topic.name, hex(record.key.as_deref()), record.timestamp);
    match topic.kind {
        TopicKind::External => Some(format!("{name} {key} {timestamp} {}", hex(record.value.as_deref()))),
        TopicKind::Repartition => Some(format!("{name} {key} {timestamp}")),
        // Kafka logs this store only when it commits.
        TopicKind::Changelog(_) if name.contains("SUPPRESS") => None,
        TopicKind::Changelog(_) => {
            Some(format!("{name} {}", if record.value.is_some() { "put" } else { "delete" }))
        }
    }
}

fn hex(bytes: Option<&[u8]>) -> String {
    let digits =
        |byte: &u8| [byte >> 4, byte & 15].map(|digit| char::from(b"0123456789abcdef"[usize::from(digit)]));
    bytes.map_or("-".into(), |bytes| bytes.iter().flat_map(digits).collect())
}
