//! Compares the parts of outputs that are the same in every run without faults.

use serde_json::Value as Json;
use trial_sorted::{Sort, SortedMap, SortedSet};
use trial_text::name_parts;

use crate::Entry;
use crate::entry::{excerpt, shown};

/// The outputs of a run, by id.
pub(crate) type ById<'a> = SortedMap<&'a str, Vec<&'a Entry>>;

/// The values of one field, by id.
type Values = SortedMap<String, Vec<String>>;

/// A number from here on may be a year, a date or a time.
const DATE_MIN: f64 = 1000.0;

/// The words in names that say where or how often an input was read, which a fault rightly changes.
const OF_DELIVERY: &str = "attempt deliver offset partition retr seq seqno seqnum sequence tries try";
/// Those in further names whose value may be constant only until a fault, or until the clock moves on.
const OF_CIRCUMSTANCES: &str = "age batch cache date day duplicate duration elapsed epoch generation host hour instance lag \
    latency member millis minute month ms node owner pid pod process recover replay restart resume second start thread time \
    took uptime warm week worker";

/// A part of an output.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Field {
    /// The whole of a value that is no JSON object.
    Whole,
    Named(String),
    /// A column of a row. The id is column 1.
    Column(usize),
    Key,
    Header(String),
}

/// The values of each field that two runs agree on. Times and host names drop out.
#[derive(Clone, Debug, Default)]
pub(crate) struct Contents {
    compared: SortedMap<Field, Compared>,
    /// The labels of the fields on which the runs disagree.
    pub unstable: Vec<String>,
    /// The labels of the fields on which they may agree only by chance.
    pub doubtful: Vec<String>,
}

#[derive(Clone, Debug)]
struct Compared {
    values: Values,
    source: Source,
}

/// The place that a field's values come from.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Source {
    /// The same field of the input.
    TakenOver,
    /// Another field of the input, or else a sum that has had only this input.
    Copied,
    Computed,
}

impl Contents {
    pub fn learn(inputs: &ById<'_>, first: &ById<'_>, second: &ById<'_>) -> Contents {
        let names: SortedSet<Field> =
            first.values().flatten().flat_map(|output| fields(output).into_keys()).collect();
        let column = |run: &ById<'_>, name: &Field| -> Values {
            run.iter().map(|(id, outputs)| ((*id).to_owned(), values(outputs, name))).collect()
        };

        let mut contents = Contents::default();
        for name in names {
            let values = column(first, &name);
            if values != column(second, &name) {
                contents.unstable.push(label(&name));
            } else if is_result(&name, &values, inputs) {
                let source = source(&name, &values, inputs);
                contents.compared.insert(name, Compared { values, source });
            } else {
                contents.doubtful.push(label(&name));
            }
        }
        contents
    }

    /// Names the fields that are compared.
    pub fn names(&self) -> Vec<String> {
        self.compared.keys().map(label).collect()
    }

    /// Describes the first field in which the outputs of `id` differ.
    pub fn difference(&self, id: &str, outputs: &[&Entry]) -> Option<String> {
        self.compared.iter().find_map(|(name, field)| {
            let (expected, found) = (field.values.get(id)?, values(outputs, name));
            (found != *expected).then(|| described(id, name, expected, &found))
        })
    }

    /// Describes the first field of the input that no output of `id` has right. Neither a repeated nor a skipped input explains that.
    pub fn corruption(&self, id: &str, outputs: &[&Entry]) -> Option<String> {
        self.compared.iter().find_map(|(name, field)| {
            let (expected, found) = (field.values.get(id)?, values(outputs, name));
            let is_kept = |value: &String| match field.source {
                Source::TakenOver => found.contains(value),
                Source::Copied => found.iter().any(|it| it == value || is_multiple(it, value)),
                Source::Computed => true,
            };
            (!expected.iter().all(is_kept)).then(|| described(id, name, expected, &found))
        })
    }
}

fn source(name: &Field, values: &Values, inputs: &ById<'_>) -> Source {
    if is_named(name, OF_DELIVERY) {
        Source::Computed
    } else if is_taken_over(name, values, inputs) {
        Source::TakenOver
    } else if SortedSet::from_iter(values.values().flatten()).len() > 1
        && !is_numbering(values)
        && is_copied(values, inputs)
    {
        // A constant or a counter may equal a field of the input by chance.
        Source::Copied
    } else {
        Source::Computed
    }
}

/// Returns true if `sum` is the number `once`, added up two or more times.
fn is_multiple(sum: &str, once: &str) -> bool {
    let [Ok(sum), Ok(once)] = [sum, once].map(|it| it.trim_matches('"').parse::<f64>()) else { return false };
    let times = sum / once;
    times > 1.5 && (times - times.round()).abs() < 1e-6
}

fn described(id: &str, name: &Field, expected: &[String], found: &[String]) -> String {
    let list = |values: &[String]| excerpt(Some(values.join(", ").as_bytes()));
    let now = match name {
        Field::Column(_) => format!("{} in {}", list(found), label(name)),
        _ => format!("{} {}", label(name), list(found)),
    };
    format!("id {id} has {now}, and {} without faults", list(expected))
}

/// Returns false for a field on which two runs may agree only by chance.
fn is_result(name: &Field, values: &Values, inputs: &ById<'_>) -> bool {
    let distinct = SortedSet::from_iter(values.values().flatten());
    let varies = distinct.len() > 1;

    // A field that is the same in all outputs may be a date or an hour, which would agree only for now. But a record that is
    // processed twice may show only in a count, which may well be the same in all.
    let is_count = |value: &&String| value.parse::<f64>().is_ok_and(|number| number < DATE_MIN);
    let is_timeless = |value: &&String| is_count(value) || !value.contains(|it: char| it.is_ascii_digit());
    let is_settled = || {
        let is_plain = !is_named(name, OF_CIRCUMSTANCES) && distinct.iter().all(is_timeless);
        !is_named(name, OF_DELIVERY) && (is_plain || is_taken_over(name, values, inputs))
    };

    match name {
        Field::Header(_) if varies => !is_named(name, OF_DELIVERY) && !is_numbering(values),
        Field::Header(_) | Field::Named(_) | Field::Whole | Field::Key => varies || is_settled(),
        Field::Column(_) => {
            is_copied(values, inputs)
                || if varies { !is_numbering(values) } else { distinct.iter().all(is_timeless) }
        }
    }
}

/// Returns true if a field's name has one of `words`. The shorter a word is, the more of the name's word it must be, since
/// `kafkaoffset` is an offset, but `validated` is no date, and an `agent` no age.
fn is_named(name: &Field, words: &str) -> bool {
    let (Field::Named(label) | Field::Header(label)) = name else { return false };
    let fits = |own: &str, word: &str| match word.len() {
        ..=3 => own == word,
        4..=5 => own.starts_with(word),
        _ => own.contains(word),
    };
    name_parts(label).iter().any(|own| words.split_whitespace().any(|word| fits(own, word)))
}

/// Returns true if each value is that of the same field of its input.
fn is_taken_over(name: &Field, values: &Values, inputs: &ById<'_>) -> bool {
    gives_all(name, values, inputs, |given, value| given == value)
}

/// Returns true if the inputs have a field that gives each id its values.
fn is_copied(values: &Values, inputs: &ById<'_>) -> bool {
    let names = SortedSet::from_iter(inputs.values().flatten().flat_map(|input| fields(input).into_keys()));
    let is_alike = |given: &str, value: &str| given.trim_matches('"') == value.trim_matches('"');
    names.iter().any(|name| gives_all(name, values, inputs, is_alike))
}

/// Returns true if each value of an id is like one that its inputs have in the field `name`.
fn gives_all(name: &Field, values: &Values, inputs: &ById<'_>, is_alike: fn(&str, &str) -> bool) -> bool {
    values.iter().all(|(id, found)| {
        let given = inputs.get(id.as_str()).map(|own| self::values(own, name)).unwrap_or_default();
        found.iter().all(|value| given.iter().any(|it| is_alike(it, value)))
    })
}

/// Returns true for consecutive numbers. A database that numbers its rows leaves gaps after a fault.
fn is_numbering(values: &Values) -> bool {
    let numbers: Result<Vec<i64>, _> = values.values().flatten().map(|value| value.parse()).collect();
    let Ok(mut numbers) = numbers else { return false };
    numbers.stable_sort();
    numbers.windows(2).all(|pair| pair[0].abs_diff(pair[1]) == 1)
}

fn label(name: &Field) -> String {
    match name {
        Field::Whole => "the value".to_owned(),
        Field::Named(name) => format!("`{name}`"),
        Field::Column(number) => format!("column {number}"),
        Field::Key => "the key".to_owned(),
        Field::Header(name) => format!("the header `{name}`"),
    }
}

/// Lists a field's values. They are sorted, because the outputs of one id may be in several partitions.
fn values(outputs: &[&Entry], name: &Field) -> Vec<String> {
    let mut values = Vec::from_iter(outputs.iter().filter_map(|output| fields(output).remove(name)));
    values.stable_sort();
    values
}

fn fields(output: &Entry) -> SortedMap<Field, String> {
    let mut fields = value_fields(output);
    // The key of a row is its id.
    if let (Some(key), Some(_)) = (&output.key, &output.place) {
        fields.insert(Field::Key, shown(key));
    }
    // The last header of a name counts, as in Kafka's `lastHeader`.
    for (name, value) in &output.headers {
        fields.insert(Field::Header(shown(name)), shown(value));
    }
    fields
}

fn value_fields(output: &Entry) -> SortedMap<Field, String> {
    let Some(value) = &output.value else { return SortedMap::new() };
    if output.place.is_none() {
        return columns(&String::from_utf8_lossy(value));
    }

    match serde_json::from_slice(value) {
        Ok(Json::Object(fields)) => {
            fields.into_iter().map(|(name, value)| (Field::Named(name), value.to_string())).collect()
        }
        _ => SortedMap::from([(Field::Whole, shown(value))]),
    }
}

/// Splits the rest of a row. A space separates columns only if nothing else does, since a text may have spaces.
fn columns(row: &str) -> SortedMap<Field, String> {
    let texts = match ['|', '\t', ',', ';'].into_iter().find(|separator| row.contains(*separator)) {
        Some(separator) => Vec::from_iter(row.split(separator)),
        None => Vec::from_iter(row.split_whitespace()),
    };
    let bare = |text: &str| text.trim_matches([' ', '"', '\'', '(', ')']).to_owned();
    (2..).zip(texts).map(|(number, text)| (Field::Column(number), bare(text))).collect()
}
