//! Formats and parses times with the patterns of Java's `DateTimeFormatter` and `SimpleDateFormat`, in English.
//!
//! Instants are milliseconds since 1970. Dates come from `chrono`, because `jiff` ends with the year 9999, and zones from `jiff`.

mod format;
mod parse;
mod simple;
mod zone;

pub use format::format;
pub use parse::{parse, parse_date, parse_iso, parse_iso_date, parse_leniently, parse_time};
pub use simple::SimpleDateFormat;
pub use zone::Zone;

const LETTERS: &str = "GyuQqMLdDEaHkhKmsSnAVXxZz";
/// The pattern letters for the parts of a date.
pub const DATE_LETTERS: &str = "GyuQqMLdDE";
/// The pattern letters for the parts of a time of day.
pub const TIME_LETTERS: &str = "aHkhKmsSnA";
const MONTHS: [&str; 12] = [
    "January",
    "February",
    "March",
    "April",
    "May",
    "June",
    "July",
    "August",
    "September",
    "October",
    "November",
    "December",
];
const WEEKDAYS: [&str; 7] = ["Monday", "Tuesday", "Wednesday", "Thursday", "Friday", "Saturday", "Sunday"];
const ERAS: [&str; 2] = ["BC", "AD"];
const HALVES: [&str; 2] = ["AM", "PM"];
const QUARTERS: [&str; 4] = ["Q1", "Q2", "Q3", "Q4"];

/// The class of Java that a pattern is written for.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Dialect {
    DateTimeFormatter,
    /// It has no optional sections and no names of one letter, and its `S` counts milliseconds.
    SimpleDateFormat,
}

#[derive(Clone, Copy)]
enum Piece {
    Literal(char),
    /// A letter and the number of times it is repeated.
    Field(char, usize),
    OptionalStart,
    OptionalEnd,
}

fn pieces(pattern: &str, dialect: Dialect) -> impl Iterator<Item = Piece> + Clone {
    let mut chars = pattern.chars().peekable();
    let mut quoted = false;
    std::iter::from_fn(move || {
        let mut c = chars.next()?;
        if c == '\'' && chars.next_if_eq(&c).is_none() {
            c = chars.next()?;
            quoted = !quoted;
        }
        Some(match c {
            '[' | ']' if dialect == Dialect::SimpleDateFormat => Piece::Literal(c),
            '[' if !quoted => Piece::OptionalStart,
            ']' if !quoted => Piece::OptionalEnd,
            _ if quoted || !c.is_ascii_alphabetic() => Piece::Literal(c),
            _ => {
                let width = 1 + std::iter::from_fn(|| chars.next_if_eq(&c)).count();
                match dialect {
                    Dialect::DateTimeFormatter => Piece::Field(c, width),
                    Dialect::SimpleDateFormat => Piece::Field(c, width.min(simple::width_max(c))),
                }
            }
        })
    })
}

/// Refuses a pattern that Java refuses, or that Trial cannot follow.
pub fn check(pattern: &str) -> Result<(), String> {
    if pattern.matches('\'').count() % 2 == 1 {
        return Err("a quote in the pattern is not closed".into());
    }
    pieces(pattern, Dialect::DateTimeFormatter).try_for_each(|piece| {
        let Piece::Field(letter, width) = piece else { return Ok(()) };
        let is_supported = match letter {
            'a' => width == 1,
            'V' => width == 2,
            'd' | 'H' | 'k' | 'h' | 'K' | 'm' | 's' => width <= 2,
            'G' | 'Q' | 'q' | 'D' | 'z' => width <= 3,
            'M' | 'L' | 'E' | 'X' | 'x' => width <= 5,
            'Z' => width <= 3 || width == 5,
            'y' | 'u' | 'S' | 'n' | 'A' => width <= 9,
            'Y' => return Err("`Y` is the year of a week, which is not supported; write `y` for the year".into()),
            _ => {
                return Err(format!(
                    "the pattern letter `{letter}` is not supported; use one of {LETTERS}, or ''{letter}'' for the letter itself"
                ));
            }
        };
        is_supported.then_some(()).ok_or_else(|| {
            let fix = if letter == 'V' { "write `VV`" } else { "use fewer letters" };
            format!("the pattern `{}` is not supported; {fix}", letter.to_string().repeat(width.min(20)))
        })
    })
}

/// Tells whether a pattern needs only fields with these letters. An optional section needs none.
pub fn needs_only(pattern: &str, letters: &str) -> bool {
    let mut depth = 0;
    pieces(pattern, Dialect::DateTimeFormatter).all(|piece| {
        match piece {
            Piece::OptionalStart => depth += 1,
            Piece::OptionalEnd => depth -= 1,
            Piece::Field(letter, _) => return depth > 0 || letters.contains(letter),
            Piece::Literal(_) => {}
        }
        true
    })
}

/// Returns the names of a field that is text at this width.
fn names(letter: char, width: usize) -> Option<&'static [&'static str]> {
    match letter {
        'G' => Some(&ERAS),
        'Q' | 'q' if width >= 3 => Some(&QUARTERS),
        'M' | 'L' if width >= 3 => Some(&MONTHS),
        'E' => Some(&WEEKDAYS),
        'a' => Some(&HALVES),
        _ => None,
    }
}

fn shorten(name: &str, width: usize) -> &str {
    match width {
        4 => name,
        5 => &name[..1],
        _ => name.get(..3).unwrap_or(name),
    }
}
