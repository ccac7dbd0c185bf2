//! Writes a time as a pattern says.

use chrono::{DateTime, Datelike, NaiveDateTime, Timelike};

use super::zone::{HOUR_MS, MINUTE_MS, Zone};
use super::{Dialect, Piece, names, pieces, shorten};

/// Formats an instant with a checked pattern. Returns `None` beyond the year 262,142.
pub fn format(ms: i64, pattern: &str, zone: &Zone) -> Option<String> {
    format_in(Dialect::DateTimeFormatter, ms, pattern, zone)
}

pub(super) fn format_in(dialect: Dialect, ms: i64, pattern: &str, zone: &Zone) -> Option<String> {
    let offset_ms = zone.offset_ms(ms);
    let time = DateTime::from_timestamp_millis(ms.checked_add(offset_ms)?)?.naive_utc();

    let mut out = String::new();
    for piece in pieces(pattern, dialect) {
        match piece {
            Piece::Literal(c) => out.push(c),
            Piece::Field('z', _) => {
                out += &zone.abbreviation(ms).unwrap_or_else(|| offset_name(zone, offset_ms))
            }
            Piece::Field('V', _) => out += zone.region().unwrap_or(&offset_name(zone, offset_ms)),
            Piece::Field(letter @ ('X' | 'x' | 'Z'), width) => out += &offset(offset_ms, letter, width),
            Piece::Field(letter, width) => out += &field(time, letter, width, dialect)?,
            Piece::OptionalStart | Piece::OptionalEnd => {}
        }
    }
    Some(out)
}

fn field(time: NaiveDateTime, letter: char, width: usize, dialect: Dialect) -> Option<String> {
    let number = match letter {
        'y' if dialect == Dialect::SimpleDateFormat && width != 2 => time.year_ce().1,
        'S' if dialect == Dialect::SimpleDateFormat => time.nanosecond() / 1_000_000,
        'y' => return Some(year(time.year_ce().1.into(), width)),
        'u' => return Some(year(time.year().into(), width)),
        'G' => 1 + u32::from(time.year_ce().0),
        'Q' | 'q' => time.quarter(),
        'M' | 'L' => time.month(),
        'd' => time.day(),
        'D' => time.ordinal(),
        'E' => time.weekday().number_from_monday(),
        'a' => 1 + time.hour() / 12,
        'H' => time.hour(),
        'k' => (time.hour() + 23) % 24 + 1,
        'h' => time.hour12().1,
        'K' => time.hour() % 12,
        'm' => time.minute(),
        's' => time.second(),
        'S' => time.nanosecond() / 10u32.pow(9 - width as u32),
        'n' => time.nanosecond(),
        'A' => time.num_seconds_from_midnight() * 1000 + time.nanosecond() / 1_000_000,
        _ => return None,
    };
    Some(match names(letter, width) {
        Some(names) => shorten(names[number as usize - 1], width).to_owned(),
        None => format!("{number:0width$}"),
    })
}

fn year(year: i64, width: usize) -> String {
    match year.abs() {
        size if width == 2 => format!("{:02}", size % 100),
        size if year < 0 => format!("-{size:0width$}"),
        size if width >= 4 && size >= 10i64.pow(width as u32) => format!("+{size}"),
        size => format!("{size:0width$}"),
    }
}

/// Names a zone by its offset, as in `GMT+02:00`.
fn offset_name(zone: &Zone, offset_ms: i64) -> String {
    let prefix = if let Zone::Fixed { prefix, .. } = zone { prefix } else { "GMT" };
    if offset_ms == 0 && !prefix.is_empty() {
        prefix.into()
    } else {
        format!("{prefix}{}", offset(offset_ms, 'X', 5))
    }
}

fn offset(offset_ms: i64, letter: char, width: usize) -> String {
    let (letter, width) = match (letter, width) {
        ('Z', 5) => ('X', 5),
        ('Z', _) => ('x', 2),
        other => other,
    };
    let shown_ms = if width < 4 { offset_ms / MINUTE_MS * MINUTE_MS } else { offset_ms };
    if letter == 'X' && shown_ms == 0 {
        return "Z".into();
    }

    let minutes = shown_ms.abs() % HOUR_MS / MINUTE_MS;
    let seconds = shown_ms.abs() % MINUTE_MS / 1000;
    let colon = if matches!(width, 3 | 5) { ":" } else { "" };
    let hours = format!("{}{:02}", if shown_ms < 0 { '-' } else { '+' }, shown_ms.abs() / HOUR_MS);
    match (width, minutes, seconds) {
        (1, 0, _) => hours,
        (_, _, 0) => format!("{hours}{colon}{minutes:02}"),
        _ => format!("{hours}{colon}{minutes:02}{colon}{seconds:02}"),
    }
}
