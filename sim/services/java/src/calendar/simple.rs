//! The usual patterns of `SimpleDateFormat`, which Connect's transforms use.

use super::format::format_in;
use super::parse::parse_leniently_in;
use super::{Dialect, Piece, Zone, pieces};

const LETTERS: &str = "yMdDEHhkKamsSXZ";
/// The first year that two digits can mean. Java takes it from the clock, which a transform does not have here.
const FIRST_YEAR: i32 = 1950;

/// A checked pattern, in UTC.
#[derive(Default)]
pub struct SimpleDateFormat(String);

impl SimpleDateFormat {
    /// Refuses a pattern that Java refuses, or that Trial cannot follow.
    pub fn new(pattern: &str) -> Result<SimpleDateFormat, String> {
        if pattern.matches('\'').count() % 2 == 1 {
            return Err("Unterminated quote".to_owned());
        }
        for piece in pieces(pattern, Dialect::SimpleDateFormat) {
            match piece {
                Piece::Field('X', 4..) => return Err("An offset is X, XX or XXX".to_owned()),
                Piece::Field(letter, _) if !LETTERS.contains(letter) => {
                    return Err(format!("Trial has no pattern letter '{letter}', only those in {LETTERS}"));
                }
                _ => {}
            }
        }
        Ok(SimpleDateFormat(pattern.to_owned()))
    }

    /// Formats an instant. Returns `None` beyond the calendar.
    pub fn format(&self, ms: i64) -> Option<String> {
        format_in(Dialect::SimpleDateFormat, ms, &self.0, &Zone::UTC)
    }

    /// Reads an instant. Numbers that are too large carry over, and text after the pattern is ignored.
    pub fn parse(&self, text: &str) -> Option<i64> {
        parse_leniently_in(Dialect::SimpleDateFormat, text, &self.0, &|| Some(FIRST_YEAR))
    }
}

/// Returns the number of repetitions after which a letter's meaning no longer changes.
pub(super) fn width_max(letter: char) -> usize {
    match letter {
        'a' | 'Z' => 1,
        'M' | 'E' => 4,
        _ => 20,
    }
}
