//! Answers questions about schemas for the scripts that compare Trial with other libraries.
//!
//! Each line of the input is a JSON object with `type`, `reader` and `writer`. Each line of the output has either
//! `error`, or the reader's `canonical`, `normalized` and `serialized` text with its `problems`.

use std::error::Error;
use std::io::{BufRead, Write};

use serde_json::{Value, json};
use trial_schema_formats::{Schema, SchemaType};

fn main() -> Result<(), Box<dyn Error>> {
    let mut output = std::io::stdout().lock();
    for line in std::io::stdin().lock().lines() {
        let question: Value = serde_json::from_str(&line?)?;
        let answer = answer(&question).unwrap_or_else(|error| json!({ "error": error.to_string() }));
        writeln!(output, "{answer}")?;
    }
    Ok(())
}

fn answer(question: &Value) -> Result<Value, Box<dyn Error>> {
    let text = |key| question[key].as_str().ok_or_else(|| format!("`{key}` is missing"));
    let schema_type = SchemaType::named(text("type")?).ok_or("unknown type")?;
    let reader = Schema::parse(schema_type, text("reader")?, &[])?;
    let writer = Schema::parse(schema_type, text("writer")?, &[])?;

    let problems: Vec<_> =
        reader.can_read(&writer).iter().map(|problem| format!("{} {problem}", problem.code())).collect();
    Ok(json!({
        "canonical": reader.canonical(),
        "normalized": reader.normalized().canonical(),
        "serialized": reader.serialized(),
        "problems": problems,
    }))
}
