//! The usual patterns of Java's `SimpleDateFormat`, in UTC and in English.

use chrono::{DateTime, Datelike, NaiveDate, Timelike};

const LETTERS: &str = "yMdEHhamsSXZ";
const MAX_WIDTH: usize = 20;
const MONTHS: &str = "January February March April May June July August September October November December";
const WEEKDAYS: &str = "Monday Tuesday Wednesday Thursday Friday Saturday Sunday";

/// A checked pattern.
#[derive(Clone, Debug, Default)]
pub(super) struct DateFormat(Vec<Piece>);

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Piece {
    Literal(char),
    /// A letter, and how often it is repeated.
    Field(char, usize),
}

/// The fields of a time that is being read.
#[derive(Default)]
struct Parts {
    year: u32,
    month: u32,
    day: u32,
    /// The time of day, less the zone's offset.
    ms: i64,
}

impl DateFormat {
    pub fn new(pattern: &str) -> Result<DateFormat, String> {
        let mut pieces = Vec::new();
        let mut is_quoted = false;
        let mut rest = pattern.chars().peekable();

        while let Some(next) = rest.next() {
            match next {
                '\'' if rest.next_if_eq(&'\'').is_some() => pieces.push(Piece::Literal(next)),
                '\'' => is_quoted = !is_quoted,
                _ if is_quoted || !next.is_ascii_alphabetic() => pieces.push(Piece::Literal(next)),
                _ if LETTERS.contains(next) => {
                    let width = 1 + std::iter::from_fn(|| rest.next_if_eq(&next)).count();
                    pieces.push(Piece::Field(next, width.min(MAX_WIDTH)));
                }
                _ => return Err(format!("Trial has no pattern letter '{next}', only those in {LETTERS}")),
            }
        }
        if is_quoted { Err("Unterminated quote".to_owned()) } else { Ok(DateFormat(pieces)) }
    }

    /// Prints milliseconds since 1970. Returns `None` beyond the calendar.
    pub fn format(&self, ms: i64) -> Option<String> {
        let time = DateTime::from_timestamp_millis(ms)?;
        let mut text = String::new();

        for piece in &self.0 {
            let (letter, width) = match *piece {
                Piece::Literal(literal) => {
                    text.push(literal);
                    continue;
                }
                Piece::Field(letter, width) => (letter, width),
            };
            let number = |number: u32| format!("{number:0width$}");
            let word = |words: &str, index: u32| {
                words
                    .split(' ')
                    .nth(index as usize)
                    .map(|word| if width > 3 { word } else { &word[..3] }.to_owned())
            };

            text += &match letter {
                'y' if width == 2 => number(time.year_ce().1 % 100),
                'y' => number(time.year_ce().1),
                'M' if width > 2 => word(MONTHS, time.month0())?,
                'M' => number(time.month()),
                'd' => number(time.day()),
                'E' => word(WEEKDAYS, time.weekday().num_days_from_monday())?,
                'H' => number(time.hour()),
                'h' => number(time.hour12().1),
                'a' => if time.hour12().0 { "PM" } else { "AM" }.to_owned(),
                'm' => number(time.minute()),
                's' => number(time.second()),
                'S' => number(time.timestamp_subsec_millis()),
                'X' => "Z".to_owned(),
                _ => "+0000".to_owned(),
            };
        }
        Some(text)
    }

    /// Reads milliseconds since 1970. As in Java, text after the pattern is ignored, and `S` counts milliseconds.
    pub fn parse(&self, mut text: &str) -> Option<i64> {
        let mut parts = Parts { year: 1970, month: 1, day: 1, ..Parts::default() };

        for (index, piece) in self.0.iter().enumerate() {
            match *piece {
                Piece::Literal(literal) => text = text.strip_prefix(literal)?,
                Piece::Field('M', 3..) => parts.month = 1 + take_word(&mut text, MONTHS)?,
                Piece::Field('E', _) => drop(take_word(&mut text, WEEKDAYS)?),
                Piece::Field('a', _) => {
                    parts.ms += i64::from(take_word(&mut text, "AM PM")?) * 12 * 3_600_000
                }
                Piece::Field('X' | 'Z', _) => parts.ms -= take_offset_ms(&mut text)?,
                Piece::Field(letter, width) => {
                    let is_abutted = matches!(self.0.get(index + 1), Some(Piece::Field(next, _)) if "yMdHhmsS".contains(*next));
                    parts.set(
                        letter,
                        width,
                        take_number(&mut text, if is_abutted { width.min(9) } else { 9 })?,
                    );
                }
            }
        }

        let date = NaiveDate::from_ymd_opt(parts.year.try_into().ok()?, parts.month, parts.day)?;
        Some(date.and_hms_opt(0, 0, 0)?.and_utc().timestamp_millis() + parts.ms)
    }
}

impl Parts {
    fn set(&mut self, letter: char, width: usize, number: u32) {
        match letter {
            'y' if width <= 2 && number < 100 => self.year = number + if number < 50 { 2000 } else { 1900 },
            'y' => self.year = number,
            'M' => self.month = number,
            'd' => self.day = number,
            'H' => self.ms += i64::from(number) * 3_600_000,
            'h' => self.ms += i64::from(number % 12) * 3_600_000,
            'm' => self.ms += i64::from(number) * 60_000,
            's' => self.ms += i64::from(number) * 1000,
            _ => self.ms += i64::from(number),
        }
    }
}

fn take_number(text: &mut &str, most_digits: usize) -> Option<u32> {
    let (digits, rest) = text.split_at(text.bytes().take(most_digits).take_while(u8::is_ascii_digit).count());
    *text = rest;
    digits.parse().ok()
}

/// Reads one of `words`, in full or by its first three letters, and returns its index.
fn take_word(text: &mut &str, words: &str) -> Option<u32> {
    let spellings = (0..)
        .zip(words.split(' '))
        .flat_map(|(index, word)| [(index, word), (index, &word[..word.len().min(3)])]);
    let starts = |word: &str| text.get(..word.len()).is_some_and(|start| start.eq_ignore_ascii_case(word));
    let (index, word) = spellings.into_iter().find(|(_, word)| starts(word))?;
    *text = &text[word.len()..];
    Some(index)
}

/// Reads `Z`, `+01`, `+0100` or `+01:00`.
fn take_offset_ms(text: &mut &str) -> Option<i64> {
    let (sign, rest) = text.split_at_checked(1)?;
    *text = rest;
    let sign = match sign {
        "Z" => return Some(0),
        "+" => 1,
        "-" => -1,
        _ => return None,
    };

    let hours = take_number(text, 2)?;
    *text = text.strip_prefix(':').unwrap_or(text);
    let minutes = take_number(text, 2).unwrap_or(0);
    Some(sign * i64::from(hours * 60 + minutes) * 60_000)
}
