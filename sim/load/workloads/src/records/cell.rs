//! One drawn value and its encodings.

use std::io::Write;

use serde::Serialize;
use serde_json::Value as Json;

use super::Format;

/// A value that borrows its text from the workload's description.
#[derive(Clone, Copy, Debug)]
pub(super) enum Cell<'a> {
    Literal(&'a Json),
    Integer(i64),
    Decimal(f64),
    /// Text made of a prefix and a number.
    Label(&'a str, i64),
}

impl Cell<'_> {
    pub fn integer(self) -> Option<i64> {
        match self {
            Cell::Literal(literal) => literal.as_i64(),
            Cell::Integer(number) => Some(number),
            Cell::Decimal(_) | Cell::Label(..) => None,
        }
    }

    pub fn write(self, format: Format, out: &mut Vec<u8>) {
        match (format, self.integer(), self.float()) {
            (Format::Json, ..) => self.write_json(out),
            (Format::Delimited, ..) => self.write_delimited(out),
            (Format::Int, Some(number), _) => out.extend((number as i32).to_be_bytes()),
            (_, Some(number), _) => out.extend(number.to_be_bytes()),
            (_, _, Some(number)) => out.extend(number.to_be_bytes()),
            _ => self.write_text(out),
        }
    }

    fn float(self) -> Option<f64> {
        match self {
            Cell::Literal(literal) => literal.as_f64(),
            Cell::Decimal(number) => Some(number),
            Cell::Integer(_) | Cell::Label(..) => None,
        }
    }

    fn write_json(self, out: &mut Vec<u8>) {
        match self {
            Cell::Literal(literal) => json(literal, out),
            Cell::Integer(number) => json(&number, out),
            Cell::Decimal(number) => json(&number, out),
            Cell::Label(prefix, number) => json(&format_args!("{prefix}{number}"), out),
        }
    }

    fn write_text(self, out: &mut Vec<u8>) {
        match self {
            Cell::Literal(Json::String(text)) => out.extend(text.as_bytes()),
            Cell::Label(prefix, number) => write!(out, "{prefix}{number}").expect("a Vec takes any bytes"),
            _ => self.write_json(out),
        }
    }

    /// Writes the text, in quotes where RFC 4180 asks for them.
    fn write_delimited(self, out: &mut Vec<u8>) {
        let start = out.len();
        self.write_text(out);
        if out[start..].iter().any(|byte| b",\"\r\n".contains(byte)) {
            for at in (start..out.len()).rev() {
                if out[at] == b'"' {
                    out.insert(at, b'"');
                }
            }
            out.insert(start, b'"');
            out.push(b'"');
        }
    }
}

pub(super) fn json(value: &impl Serialize, out: &mut Vec<u8>) {
    serde_json::to_writer(out, value).expect("a Vec takes any bytes");
}
