//! Makes up the values of an Avro schema, within the bounds that Datagen's `arg.properties` set.
//!
//! The codec makes any value that fits the schema. Each part that has such a rule is then replaced.
//!
//! The rules `options` (as a list), `range`, `iteration`, `regex`, `length`, `prefix`, `suffix` and `odds` take effect,
//! if they fit their type. They add at most 10,000 items to a record's lists, and a task fails if they add more than 4
//! MiB.

use std::sync::Arc;

use serde_json::{Value, json};
use trial_java::json::Json;
use trial_node::Rng;
use trial_schema_formats::{Codec, Datum, Frame, RecordError, Schema, SchemaError, SchemaType, Shape};

const RULES: &str = "arg.properties";
/// The most letters of a string.
const LETTERS_MAX: i64 = 100_000;
/// The most items that rules add to the lists of one value.
const ITEMS_MAX: u64 = 10_000;
/// The most text that rules add to one value. The bounds above multiply in a list of strings.
const BYTES_MAX: usize = 4 << 20;

/// A source of values of one schema.
#[derive(Debug)]
pub(super) struct Values {
    pub shape: Arc<Shape>,
    /// The rules of the schema that have no effect.
    pub ignored: Vec<String>,
    codec: Codec,
    /// `None` if the schema has no rule.
    root: Option<Part>,
}

/// The rules of one type and of those inside it.
#[derive(Debug, Default)]
struct Part {
    rule: Option<Rule>,
    /// The texts before and after a string.
    affixes: [String; 2],
    fields: Vec<(String, Part)>,
    /// The items of a list, or the values of a map.
    items: Option<Box<Part>>,
}

#[derive(Debug)]
enum Rule {
    Options(Vec<Datum>),
    /// From the first number to just below the second, as all bounds here.
    Integers(i64, i64),
    Fractions(f64, f64),
    Iteration {
        start: f64,
        step: f64,
        restart: Option<f64>,
        initial: f64,
        primitive: String,
    },
    Alternation {
        start: bool,
    },
    Odds(f64),
    /// A codec for strings that match.
    Regex(Codec),
    Letters(i64, i64),
    /// The length of a list, and a codec for its items.
    Items(i64, i64, Codec),
}

/// The state of one value while it is made.
struct Draw<'a> {
    rng: &'a mut Rng,
    position: i64,
    items_left: u64,
    bytes_left: usize,
}

impl Draw<'_> {
    fn spend(&mut self, bytes: usize) -> Result<(), RecordError> {
        self.bytes_left = self.bytes_left.checked_sub(bytes).ok_or_else(|| RecordError::Mismatch {
            path: String::new(),
            reason: format!("the schema's {RULES} make a record of more than {} MiB", BYTES_MAX >> 20),
        })?;
        Ok(())
    }
}

impl Values {
    pub fn parse(text: &str) -> Result<Values, SchemaError> {
        let codec = codec_of(SchemaType::Avro, text)?;
        let json = Json::parse_with_comments(text).ok().filter(|_| text.contains(RULES));
        let json = json.and_then(|json| serde_json::from_str::<Value>(&json.to_string()).ok());

        let mut ignored = Vec::new();
        let root = json.map(|json| Part::read(&json, &mut ignored));
        Ok(Values { shape: Arc::new(codec.shape()?), ignored, codec, root })
    }

    pub fn has_rules(&self) -> bool {
        self.root.is_some()
    }

    /// Makes a task's value number `position`.
    pub fn make(&self, position: i64, rng: &mut Rng) -> Result<Datum, RecordError> {
        let mut value = self.codec.random(&mut || rng.next_u64())?;
        let Some(root) = &self.root else { return Ok(value) };
        root.apply(&mut value, &mut Draw { rng, position, items_left: ITEMS_MAX, bytes_left: BYTES_MAX })?;

        // The rules give plain JSON, such as a number for a date.
        let mut record = Vec::new();
        self.codec.encode_datum(&value, &mut record)?;
        Frame::read(&record, None)?.decode(self.codec.schema())
    }
}

fn codec_of(schema_type: SchemaType, text: &str) -> Result<Codec, SchemaError> {
    Codec::new(&Schema::parse(schema_type, text, &[])?, 0, None)
}

impl Part {
    fn read(schema: &Value, ignored: &mut Vec<String>) -> Part {
        if let Some(branches) = schema.as_array() {
            let others = Vec::from_iter(branches.iter().filter(|branch| *branch != "null"));
            if let [only] = others[..] {
                return Part::read(only, ignored);
            }
            ignored.extend(schema.to_string().contains(RULES).then(|| "those in a union".to_owned()));
            return Part::default();
        }

        let mut part = Part::default();
        for (name, given) in schema[RULES].as_object().into_iter().flatten() {
            match (name.as_str(), given.as_str(), Rule::read(name, given, schema)) {
                ("prefix", Some(text), _) => text.clone_into(&mut part.affixes[0]),
                ("suffix", Some(text), _) => text.clone_into(&mut part.affixes[1]),
                (.., Some(rule)) if part.rule.is_none() || name == "regex" => part.rule = Some(rule),
                _ if ignored.contains(name) => {}
                _ => ignored.push(name.clone()),
            }
        }

        for field in schema["fields"].as_array().into_iter().flatten() {
            let name = field["name"].as_str().unwrap_or_default();
            part.fields.push((name.to_owned(), Part::read(&field["type"], ignored)));
        }
        let items = schema.get("items").or(schema.get("values"));
        Part { items: items.map(|items| Box::new(Part::read(items, ignored))), ..part }
    }

    fn apply(&self, value: &mut Datum, draw: &mut Draw<'_>) -> Result<(), RecordError> {
        if let Some(rule) = self.rule.as_ref().filter(|_| *value != Datum::Null) {
            *value = rule.make(draw)?;
            if matches!(rule, Rule::Options(_)) && !matches!(value, Datum::Text(_)) {
                return Ok(());
            }
        }

        match (value, &self.items) {
            (Datum::Text(text), _) => {
                let [prefix, suffix] = &self.affixes;
                draw.spend(prefix.len() + suffix.len())?;
                *text = format!("{prefix}{text}{suffix}");
            }
            (Datum::Record(values), _) => {
                for (name, value) in values {
                    let part = self.fields.iter().find(|(own, _)| **own == **name);
                    part.map_or(Ok(()), |(_, part)| part.apply(value, draw))?;
                }
            }
            (Datum::List(items), Some(part)) => items.iter_mut().try_for_each(|it| part.apply(it, draw))?,
            (Datum::Map(entries), Some(part)) => {
                entries.iter_mut().try_for_each(|(_, value)| part.apply(value, draw))?;
            }
            _ => {}
        }
        Ok(())
    }
}

impl Rule {
    /// Returns `None` for a rule that is unknown, invalid, or not meant for the type of `schema`.
    fn read(name: &str, given: &Value, schema: &Value) -> Option<Rule> {
        let primitive = schema["type"].as_str()?;
        let number = |key: &str| given[key].as_f64().or_else(|| given[key].as_str()?.parse().ok());
        let bounds = |least: i64, most: i64| {
            let [min, max] =
                [("min", least), ("max", most)].map(|(key, or)| given[key].as_i64().unwrap_or(or));
            (min < max).then_some((min, max))
        };
        let lengths = || {
            let (min, max) =
                given.as_i64().map_or_else(|| bounds(0, 16), |it| Some((it, it.checked_add(1)?)))?;
            (min >= 0 && max <= LETTERS_MAX).then_some((min, max))
        };

        Some(match (name, primitive) {
            ("options", _) => {
                let options = given.as_array().filter(|options| !options.is_empty())?;
                let options = Vec::from_iter(options.iter().map(Datum::from_json));

                // A type that refers to others has no codec of its own.
                let codec = codec_of(SchemaType::Avro, &schema.to_string()).ok();
                let fit =
                    |codec: Codec| options.iter().all(|it| codec.encode_datum(it, &mut Vec::new()).is_ok());
                codec.is_none_or(fit).then_some(Rule::Options(options))?
            }
            ("range", "int") => {
                bounds(i32::MIN.into(), i32::MAX.into()).map(|(min, max)| Rule::Integers(min, max))?
            }
            ("range", "long") => bounds(i64::MIN, i64::MAX).map(|(min, max)| Rule::Integers(min, max))?,
            ("range", "float" | "double") => Rule::Fractions(number("min")?, number("max")?),
            ("iteration", "boolean") => Rule::Alternation { start: given["start"].as_bool()? },
            ("iteration", "int" | "long" | "float" | "double" | "string") => {
                let (start, restart) = (number("start")?, number("restart"));
                let step =
                    number("step").unwrap_or(if restart.is_some_and(|it| it < start) { -1.0 } else { 1.0 });
                let initial = number("initial").unwrap_or(start);
                (restart != Some(start)).then(|| Rule::Iteration {
                    start,
                    step,
                    restart,
                    initial,
                    primitive: primitive.to_owned(),
                })?
            }
            ("odds", "boolean") => Rule::Odds(given.as_f64()?),
            ("regex", "string") => {
                let strings = json!({ "type": "string", "pattern": format!("^(?:{})$", given.as_str()?) });
                let codec = codec_of(SchemaType::Json, &strings.to_string()).ok()?;
                let mut rng = Rng::named(0, "regex");
                codec.random(&mut || rng.next_u64()).ok().map(|_| Rule::Regex(codec.clone()))?
            }
            ("length", "string") => lengths().map(|(min, max)| Rule::Letters(min, max))?,
            ("length", "array") => {
                let (min, max) = lengths()?;
                Rule::Items(min, max, codec_of(SchemaType::Avro, &schema["items"].to_string()).ok()?)
            }
            _ => return None,
        })
    }

    fn make(&self, draw: &mut Draw<'_>) -> Result<Datum, RecordError> {
        let Draw { rng, position, items_left, .. } = draw;
        let mut within = |min: i64, max: i64| min.wrapping_add_unsigned(rng.below(max.abs_diff(min)));
        let value = match self {
            Rule::Options(options) => options[within(0, options.len() as i64) as usize].clone(),
            Rule::Integers(min, max) => Datum::Int(within(*min, *max)),
            Rule::Fractions(min, max) => {
                Datum::Double(min + (max - min) * within(0, 10_000) as f64 / 10_000.0)
            }
            Rule::Iteration { start, step, restart, initial, primitive } => {
                let distance = initial - start + step * *position as f64;
                let number = start + restart.map_or(distance, |restart| distance % (restart - start));
                match primitive.as_str() {
                    "int" => Datum::Int((number as i32).into()),
                    "long" => Datum::Int(number as i64),
                    "string" => Datum::Text((number as i64).to_string()),
                    _ => Datum::Double(number),
                }
            }
            Rule::Alternation { start } => Datum::Bool(*start == (*position % 2 == 0)),
            Rule::Odds(odds) => Datum::Bool((within(0, 1_000_000) as f64) < odds * 1e6),
            Rule::Regex(codec) => codec.random(&mut || rng.next_u64())?,
            Rule::Letters(min, max) => {
                let length = within(*min, *max);
                Datum::Text((0..length).map(|_| char::from(b'a' + within(0, 26) as u8)).collect())
            }
            Rule::Items(min, max, codec) => {
                let length = (within(*min, *max) as u64).min(*items_left);
                *items_left -= length;

                let mut items = Vec::new();
                for _ in 0..length {
                    let item = codec.random(&mut || draw.rng.next_u64())?;
                    draw.spend(item.to_json().len())?;
                    items.push(item);
                }
                return Ok(Datum::List(items));
            }
        };

        draw.spend(value.to_json().len())?;
        Ok(value)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn made(field_type: Value, count: i64) -> (String, Vec<String>) {
        let schema =
            json!({ "type": "record", "name": "r", "fields": [{ "name": "f", "type": field_type }] });
        let values = Values::parse(&schema.to_string()).unwrap();
        let value = |position| values.make(position, &mut Rng::named(position as u64, "")).unwrap();
        let all = Vec::from_iter((0..count).map(|position| value(position).field("f").unwrap().to_string()));
        (all.join(" "), values.ignored)
    }

    #[test]
    fn each_rule_bounds_its_values() {
        for (primitive, rules, expected) in [
            ("int", json!({ "iteration": { "start": 1, "restart": 4, "initial": 2 } }), "2 3 1"),
            ("long", json!({ "iteration": { "start": 0, "step": -5 } }), "0 -5 -10"),
            ("string", json!({ "iteration": { "start": 8 }, "prefix": "n" }), r#""n8" "n9" "n10""#),
            ("boolean", json!({ "iteration": { "start": false } }), "false true false"),
            ("boolean", json!({ "odds": 1.0 }), "true true true"),
            ("long", json!({ "range": { "min": 7, "max": 8 } }), "7 7 7"),
            ("string", json!({ "options": ["a"], "suffix": "!" }), r#""a!" "a!" "a!""#),
            ("string", json!({ "regex": "x[1-1]{2}" }), r#""x11" "x11" "x11""#),
            ("string", json!({ "length": 0 }), r#""" "" """#),
        ] {
            assert_eq!(
                made(json!({ "type": primitive, RULES: rules }), 3),
                (expected.to_owned(), Vec::new())
            );
        }

        let items = json!({ "type": "int", "logicalType": "date", RULES: { "options": [1] } });
        let (list, _) = made(json!({ "type": "array", "items": items, RULES: { "length": 2 } }), 1);
        assert_eq!(list, r#"["1970-01-02","1970-01-02"]"#);
    }

    #[test]
    fn a_rule_without_effect_is_named() {
        let rules = json!({ "options": { "file": "names.json" }, "range": { "min": 2, "max": 1 } });
        assert_eq!(made(json!({ "type": "int", RULES: rules }), 1).1, ["options", "range"]);
        assert_eq!(made(json!({ "type": "int", RULES: { "options": [1, "two"] } }), 9).1, ["options"]);
    }

    #[test]
    fn the_rules_of_a_list_and_its_items_do_not_multiply_without_end() {
        let long = "x".repeat(99_999);
        for rules in [json!({ "length": 99_999 }), json!({ "prefix": long }), json!({ "options": [long] })] {
            let items = json!({ "type": "string", RULES: rules });
            let schema = json!({ "type": "array", "items": items, RULES: { "length": 50 } });

            let made = Values::parse(&schema.to_string()).unwrap().make(0, &mut Rng::named(0, ""));
            assert!(made.is_err_and(|it| it.to_string().ends_with("more than 4 MiB")));
        }
    }
}
