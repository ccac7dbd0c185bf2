//! Datagen's built-in schemas. The names and types of their fields are the original's, and the values are ours.
//!
//! A line of `quickstarts.txt` has the quickstart, its file without `.avro`, its key field, its record's name, and its
//! fields as `NAME[:TYPE][=VALUES]`. The default type is a string, whose values are a regular expression. Those of a
//! number are `MIN..MAX`, `+` for a counter, or `TIME`. The fields of a nested record follow it, up to `}`.

use serde_json::{Value, json};

/// Values that several quickstarts share, so that their records can be joined.
const SHARED: [(&str, &str); 8] = [
    ("CITY", "city-[1-9]"),
    ("EMAIL", r"[a-z]{5}@example\.com"),
    ("GENDER", "female|male|other"),
    ("HOST", "host-[1-9]"),
    ("IP", r"192\.0\.2\.[1-4][0-9]"),
    ("SHOE", "shoe-[1-9][0-9]"),
    ("URL", r"https://example\.com/[a-z]{5}"),
    ("USER", "user-[1-9]"),
];
/// The start of 2025.
const FIRST_MS: i64 = 1_735_689_600_000;

/// One built-in schema.
pub(super) struct Quickstart {
    pub name: &'static str,
    file: &'static str,
    pub key: &'static str,
    record: &'static str,
}

impl Quickstart {
    pub fn all() -> impl Iterator<Item = Quickstart> {
        include_str!("quickstarts.txt").lines().filter_map(|line| {
            let [name, file, key, record] = Vec::from_iter(line.splitn(4, ' '))[..] else { return None };
            Some(Quickstart { name, file, key, record })
        })
    }

    /// Finds the one that Datagen's jar has under this name.
    pub fn in_file(name: &str) -> Option<Quickstart> {
        Quickstart::all().find(|it| name.strip_suffix(".avro") == Some(it.file))
    }

    /// Returns its Avro schema.
    pub fn schema(&self) -> String {
        let mut words = self.record.split(' ');
        record(words.next().unwrap_or_default(), &mut words).to_string()
    }
}

fn record<'a>(name: &str, words: &mut impl Iterator<Item = &'a str>) -> Value {
    let mut fields = Vec::new();
    while let Some(word) = words.next().filter(|word| *word != "}") {
        let (field, values) = word.split_once('=').unwrap_or((word, ""));
        let (field, kind) = field.split_once(':').unwrap_or((field, "string"));

        let mut schema = match kind {
            "record" => record(values, words),
            "records" => json!({ "type": "array", "items": record(values, words) }),
            "array" => json!({ "type": "array", "items": "string" }),
            "map" => json!({ "type": "map", "values": "string" }),
            "date" => json!({ "type": "int", "logicalType": "date" }),
            "timestamp" => json!({ "type": "long", "logicalType": "timestamp-millis" }),
            "decimal" => json!({ "type": "bytes", "logicalType": "decimal", "precision": 4, "scale": 2 }),
            primitive => json!({ "type": primitive }),
        };
        schema["arg.properties"] = rule(kind, values);
        fields.push(json!({ "name": field, "type": schema }));
    }
    json!({ "type": "record", "name": name, "fields": fields })
}

fn rule(kind: &str, values: &str) -> Value {
    let shared = SHARED.iter().find(|(name, _)| *name == values).map(|(_, regex)| *regex);
    match (kind, values, values.split_once("..")) {
        ("records", ..) => json!({ "length": { "min": 1, "max": 5 } }),
        ("record", ..) | (_, "", _) => json!({}),
        ("string", ..) => json!({ "regex": shared.unwrap_or(values) }),
        (_, "TIME", _) => json!({ "iteration": { "start": FIRST_MS, "step": 250 } }),
        (.., Some((min, max))) => {
            json!({ "range": { "min": min.parse::<i64>().ok(), "max": max.parse::<i64>().ok() } })
        }
        _ => json!({ "iteration": { "start": 1 } }),
    }
}

#[cfg(test)]
mod tests {
    use trial_node::Rng;

    use super::Quickstart;
    use crate::generator::values::Values;

    #[test]
    fn each_quickstart_makes_records_with_its_key() {
        assert_eq!(Quickstart::all().count(), 38);
        for quickstart in Quickstart::all() {
            let values = Values::parse(&quickstart.schema()).unwrap();
            assert_eq!(values.ignored, [""; 0], "{}", quickstart.name);

            for position in 0..20 {
                let value = values.make(position, &mut Rng::named(position as u64, "")).unwrap();
                assert!(value.field(quickstart.key).is_some(), "{}: {value}", quickstart.name);
            }
        }
    }
}
