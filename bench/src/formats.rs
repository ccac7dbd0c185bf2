//! Weighs the user's JSON records as Avro and as Protobuf.
//!
//! The schemas are inferred from the first 2 MiB. Text stays text and every fraction is a `double`, so a
//! schema with enums, timestamps and decimals can be smaller.

use serde_json::Value;
use trial_scenarios::corpus::Contents;
use trial_schema_formats::{Codec, Schema, SchemaType};
use trial_text::format::{bytes, counted};
use trial_wire::Compression;

/// The sample ends with the record that reaches this many bytes.
const SAMPLE_BYTES: usize = 2 << 20;

/// The default of `batch.size`.
const BATCH_BYTES: usize = 16 << 10;

/// Returns notes for the report, or none if the records are made up or not all JSON.
pub(crate) fn notes(contents: &Contents) -> Vec<String> {
    let Some((json, values)) = sample(contents).filter(|_| !contents.made_up) else { return Vec::new() };
    let weight = |all: &[u8]| {
        let mean = |total: usize| bytes(total.div_ceil(values.len()) as u64);
        format!("{}, or {} with zstd", mean(all.len()), mean(compressed_size(all)))
    };

    let count = counted(values.len() as u64, "record");
    let mut notes = vec![format!("As JSON, a record takes {} (the mean of {count}).", weight(&json))];
    for (name, schema_type) in [("Avro", SchemaType::Avro), ("Protobuf", SchemaType::Protobuf)] {
        notes.push(match encode(schema_type, &values) {
            Ok(all) => format!("As {name}, it would take {}.", weight(&all)),
            Err(error) => format!("The size as {name} is unknown: {error}."),
        });
    }
    notes
}

/// Returns the first records, as one run of bytes and as values.
fn sample(contents: &Contents) -> Option<(Vec<u8>, Vec<Value>)> {
    let mut json = Vec::new();
    let mut values = Vec::new();

    while json.len() < SAMPLE_BYTES && values.len() < contents.corpus.len() {
        let record = contents.corpus.value(values.len() as u64);
        values.push(serde_json::from_slice(record).ok()?);
        json.extend_from_slice(record);
    }
    Some((json, values))
}

fn encode(schema_type: SchemaType, values: &[Value]) -> Result<Vec<u8>, Box<dyn std::error::Error>> {
    let codec = Codec::new(&Schema::infer(schema_type, values)?, 1, None)?;
    let mut all = Vec::new();
    for value in values {
        codec.encode(value, &mut all)?;
    }
    Ok(all)
}

fn compressed_size(all: &[u8]) -> usize {
    let size = |batch| {
        let mut compressed = Vec::new();
        Compression::Zstd.compress(batch, &mut compressed);
        compressed.len()
    };
    all.chunks(BATCH_BYTES).map(size).sum()
}

#[cfg(test)]
mod tests {
    use trial_workloads::Corpus;

    use super::*;

    fn notes_for(records: &[&'static str]) -> Vec<String> {
        let corpus = Corpus::new(records.repeat(100).into_iter().map(Into::into).collect());
        notes(&Contents { corpus, about: String::new(), made_up: false })
    }

    #[test]
    fn json_is_weighed_in_both_formats_with_their_headers() {
        assert_eq!(
            notes_for(&[r#"{"id":1,"name":"abc"}"#]),
            [
                "As JSON, a record takes 21 B, or 1 B with zstd (the mean of 100 records).",
                "As Avro, it would take 10 B, or 1 B with zstd.",
                "As Protobuf, it would take 13 B, or 1 B with zstd.",
            ]
        );
    }

    #[test]
    fn records_without_a_form_get_no_figure() {
        assert_eq!(
            notes_for(&[r#"{"id":1}"#, r#"{"id":"a"}"#])[2],
            "The size as Protobuf is unknown: `id`: Protobuf has no form for a field with several types."
        );
        assert_eq!(notes_for(&["{}", "plain text"]), [""; 0]);
        assert_eq!(notes(&Contents::built_in(100)), [""; 0]);
    }
}
