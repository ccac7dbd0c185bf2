//! Tests of the crate through its public interface.

mod avro;
mod decoding;
mod encoding;
mod json_schema;
mod limits;
mod protobuf;
mod random;
mod shapes;
mod validation;

use trial_schema_formats::{Schema, SchemaType};

fn parsed(schema_type: SchemaType, text: &str) -> Schema {
    Schema::parse(schema_type, text, &[]).unwrap_or_else(|error| panic!("{error}: {text}"))
}

fn refusal(schema_type: SchemaType, text: &str) -> String {
    Schema::parse(schema_type, text, &[]).expect_err("the schema is invalid").to_string()
}

fn problems(reader: &Schema, writer: &Schema) -> Vec<String> {
    reader.can_read(writer).iter().map(ToString::to_string).collect()
}

fn codes(reader: &Schema, writer: &Schema) -> String {
    reader.can_read(writer).iter().map(|problem| problem.code()).collect::<Vec<_>>().join(" ")
}
