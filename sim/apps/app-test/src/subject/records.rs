//! Reads the file of `--input`.

use std::path::Path;

use bytes::Bytes;
use serde::de::IgnoredAny;
use trial_reports::layout::shortened;
use trial_text::format::{count, counted};

use super::ReadText;
use crate::{InputRecord, Obstacle, RECORDS_MAX};

#[derive(Debug, thiserror::Error)]
enum InputError {
    #[error("cannot be read: {0}")]
    Unreadable(String),
    #[error("is not text; expected one value per line, or a JSON array")]
    Binary,
    #[error("is not valid JSON: {0}")]
    Json(serde_json::Error),
    #[error("has no records; write one value per line")]
    Empty,
    #[error("has more than {} records, and every test case sends all of them; use a sample", count(RECORDS_MAX as u64))]
    TooMany,
}

/// Returns the records of a file; at least one.
pub fn read(file: &Path, read: ReadText<'_>, note: &dyn Fn(&str)) -> Result<Vec<InputRecord>, Obstacle> {
    let records = read(file).map_err(InputError::Unreadable).and_then(|text| parse(&text));
    let records = records.map_err(|error| Obstacle::new(format!("--input {}: {error}", file.display())))?;

    if let Some(strays) = note_on_strays(&records) {
        note(&format!("--input {}: {strays}", file.display()));
    }
    Ok(records)
}

/// Points out text among JSON objects. It may be a comment or a typo, but also a poison pill on purpose.
fn note_on_strays(records: &[InputRecord]) -> Option<String> {
    let values = records.iter().filter_map(|record| std::str::from_utf8(record.value.as_deref()?).ok());
    let (json, strays): (Vec<&str>, Vec<&str>) = values.partition(|value| is_json(value));
    let has_objects = json.iter().any(|value| value.trim_start().starts_with('{'));

    let first = shortened(strays.first().filter(|_| has_objects)?, 60);
    let number = counted(strays.len() as u64, "record");
    Some(format!("Trial will also send {number} of text that is not JSON, starting with: {first}"))
}

fn parse(text: &str) -> Result<Vec<InputRecord>, InputError> {
    if text.contains('\0') {
        return Err(InputError::Binary);
    }

    let records: Vec<InputRecord> = match json_values(text)? {
        Some(values) => values.into_iter().take(RECORDS_MAX + 1).map(json_record).collect(),
        None => filled_lines(text).take(RECORDS_MAX + 1).map(line_record).collect(),
    };
    match records.len() {
        0 => Err(InputError::Empty),
        1..=RECORDS_MAX => Ok(records),
        _ => Err(InputError::TooMany),
    }
}

fn filled_lines(text: &str) -> impl Iterator<Item = &str> {
    text.lines().filter(|line| !line.trim().is_empty())
}

/// Returns the items of a JSON array, or the JSON values of a file in which they take several lines each. Returns
/// `None` for a file with one record per line, which may also be a broken one.
fn json_values(text: &str) -> Result<Option<Vec<&str>>, InputError> {
    let mut lines = filled_lines(text).map(str::trim);
    let first = lines.next().unwrap_or_default();
    let has_more = lines.next().is_some();
    if is_json(first) && has_more || !first.starts_with(['[', '{']) {
        return Ok(None);
    }

    match sequence(text) {
        Ok(values) => Ok(Some(match values[..] {
            [array] if array.starts_with('[') => items(array),
            _ => values,
        })),
        Err(error) if opens_document(first) => Err(InputError::Json(error)),
        Err(_) => Ok(None),
    }
}

/// Tells the start of a JSON document from a line such as `[INFO] started`.
fn opens_document(line: &str) -> bool {
    let inside = line.strip_prefix('[').map(str::trim_start);
    line == "{" || inside.is_some_and(|inside| inside.is_empty() || inside.starts_with(['{', '"']))
}

fn is_json(text: &str) -> bool {
    serde_json::from_str::<IgnoredAny>(text).is_ok()
}

/// Splits text into JSON values. They stay text, so that no number is rounded and no field is moved.
fn sequence(text: &str) -> serde_json::Result<Vec<&str>> {
    let mut stream = serde_json::Deserializer::from_str(text).into_iter::<IgnoredAny>();
    let mut values = Vec::new();
    let mut start = 0;
    while stream.next().transpose()?.is_some() {
        values.push(text[start..stream.byte_offset()].trim());
        start = stream.byte_offset();
    }
    Ok(values)
}

/// Splits a valid JSON array.
fn items(array: &str) -> Vec<&str> {
    let mut items = Vec::new();
    let mut rest = &array[1..];
    loop {
        let mut stream = serde_json::Deserializer::from_str(rest).into_iter::<IgnoredAny>();
        let Some(Ok(IgnoredAny)) = stream.next() else { return items };

        let (item, after) = rest.split_at(stream.byte_offset());
        items.push(item.trim());
        rest = after.trim_start().strip_prefix(',').unwrap_or_default();
    }
}

/// A string stands for its text. Any other value is put on one line.
fn json_record(json: &str) -> InputRecord {
    let value =
        serde_json::from_str(json).unwrap_or_else(|_| json.lines().map(str::trim).collect::<String>());
    InputRecord { value: Some(value.into()), ..InputRecord::default() }
}

fn line_record(line: &str) -> InputRecord {
    // A tab within JSON is white space.
    let (key, value) =
        line.split_once('\t').filter(|_| !is_json(line) || line.ends_with('\t')).unwrap_or(("", line));
    let bytes = |text: &str| Bytes::copy_from_slice(text.as_bytes());
    InputRecord { key: (!key.is_empty()).then(|| bytes(key)), value: Some(bytes(value)), headers: Vec::new() }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns each record as `key=value`.
    fn shown(text: &str) -> Vec<String> {
        let text_of = |bytes: Option<Bytes>| String::from_utf8(bytes.unwrap_or_default().to_vec()).unwrap();
        parse(text)
            .unwrap()
            .into_iter()
            .map(|it| format!("{}={}", text_of(it.key), text_of(it.value)))
            .collect()
    }

    #[test]
    fn each_line_is_a_record() {
        assert_eq!(shown("{\"id\":\t1}\n\n \n{\"id\": 2\n"), ["={\"id\":\t1}", "={\"id\": 2"]);
        assert_eq!(shown("a\t{\"id\": 1}\n7\t8\tx\n\tb"), ["a={\"id\": 1}", "7=8\tx", "=b"]);
        assert_eq!(shown("[INFO] up\n[WARN] down"), ["=[INFO] up", "=[WARN] down"]);
        assert_eq!(shown("[1]\n[2]"), ["=[1]", "=[2]"]);
    }

    #[test]
    fn json_keeps_its_numbers_and_its_order() {
        let array = "[\n {\"z\": 1.10,\n  \"id\": 123456789012345678901},\n \"a, b\" , 7,[8]\n]\n";
        assert_eq!(shown(array), ["={\"z\": 1.10,\"id\": 123456789012345678901}", "=a, b", "=7", "=[8]"]);
        assert_eq!(shown("{\n \"id\": 1\n}\n{\n \"id\": 2\n}"), ["={\"id\": 1}", "={\"id\": 2}"]);
    }

    #[test]
    fn text_among_json_gets_a_note() {
        let note = |text| note_on_strays(&parse(text).unwrap());
        assert!(note("// exported\n{\"id\": 1}").unwrap().ends_with("starting with: // exported"));
        assert_eq!((note("a\n7"), note("k\t{}")), (None, None));
    }

    #[test]
    fn a_useless_file_is_refused() {
        for (text, message) in [
            (" \n", "has no records"),
            ("[]", "has no records"),
            ("a\0b", "is not text"),
            ("[\n{\"id\": 1},\n{\"id\" 2}]", "line 3"),
            (&"x\n".repeat(RECORDS_MAX + 1), "more than 20,000 records"),
        ] {
            let error = parse(text).unwrap_err().to_string();
            assert!(error.contains(message), "{error}");
        }
        assert_eq!(shown(&"x\n".repeat(RECORDS_MAX)).len(), RECORDS_MAX);
    }
}
