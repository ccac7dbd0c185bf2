//! Reads a time as a pattern says, and resolves its fields as Java's `ResolverStyle.SMART` does.

use std::ops::RangeInclusive;

use chrono::{Datelike, Days, NaiveDate, NaiveTime};

use super::zone::{DAY_MS, HOUR_MS, MINUTE_MS, Zone, offset_of};
use super::{DATE_LETTERS, Dialect, Piece, TIME_LETTERS, names, pieces, shorten};

const ISO: &str = "yyyy[-MM][-dd]['T'][HH][:mm][:ss][.][SSSSSSSSS][SSSSSSSS][SSSSSSS][SSSSSS][SSSSS][SSSS][SSS][SS][S][XXX][X][z]";

/// Parses `2024-01-31T12:30:00.000+01:00`, or any beginning of it.
pub fn parse_iso(text: &str) -> Option<i64> {
    parse(&text.replacen(' ', "T", 1), ISO, &Zone::UTC)
}

/// Like [`parse_iso`], but refuses a day that its month does not have.
pub fn parse_iso_date(text: &str) -> Option<i64> {
    let text = text.replacen(' ', "T", 1);
    let reading = read(&text, ISO)?;
    let day = reading.date()?.day();
    reading.get('d').is_none_or(|written| written == i64::from(day)).then(|| reading.instant(&Zone::UTC))?
}

/// Returns the instant that `text` names. Missing fields are those of midnight on 1 January 1970.
pub fn parse(text: &str, pattern: &str, zone: &Zone) -> Option<i64> {
    read(text, pattern)?.instant(zone)
}

/// Returns the start of the day that `text` names in full.
pub fn parse_date(text: &str, pattern: &str) -> Option<i64> {
    let reading = read(text, pattern).filter(Reading::has_full_date)?;
    Some(start_ms(reading.date()?) + reading.time_ms()? / DAY_MS * DAY_MS)
}

/// Returns the time of day that `text` names. It must have an hour and no date.
pub fn parse_time(text: &str, pattern: &str) -> Option<i64> {
    let reading = read(text, pattern)?;
    let has_hour = reading.has_any("HkA") || (reading.has_any("hK") && reading.has_any("a"));
    let has_gap =
        (reading.has_any("sS") && !reading.has_any("m")) || (reading.has_any("S") && !reading.has_any("s"));
    (has_hour && !has_gap && !reading.has_any(DATE_LETTERS)).then(|| Some(reading.time_ms()? % DAY_MS))?
}

/// Parses as `PARSE_DATE` does, which uses Java's old, lenient calendar: numbers need no leading zeros, too large
/// ones carry over, and text after the date is ignored. A year of two digits is at most 20 years ahead of `now_ms`.
pub fn parse_leniently(text: &str, pattern: &str, now_ms: &dyn Fn() -> i64) -> Option<i64> {
    let first_year = || Some(chrono::DateTime::from_timestamp_millis(now_ms())?.year() - 80);
    parse_leniently_in(Dialect::DateTimeFormatter, text, pattern, &first_year)
}

/// A year of two digits lies in the century from `first_year` on.
pub(super) fn parse_leniently_in(
    dialect: Dialect,
    text: &str,
    pattern: &str,
    first_year: &dyn Fn() -> Option<i32>,
) -> Option<i64> {
    let reading = read_in(dialect, text, pattern, true)?;
    let mut year = reading.get('y').or(reading.get('u')).unwrap_or(1970);
    if year < 100 && pieces(pattern, dialect).any(|piece| matches!(piece, Piece::Field('y', 1 | 2))) {
        let first = i64::from(first_year()?);
        year = first + (year - first).rem_euclid(100);
    }
    if reading.get('G') == Some(1) {
        year = 1 - year;
    }

    let months = year * 12 + reading.get('M').unwrap_or(1) - 1;
    let month =
        NaiveDate::from_ymd_opt(months.div_euclid(12).try_into().ok()?, months.rem_euclid(12) as u32 + 1, 1)?;
    let days = reading.get('d').or(reading.get('D')).unwrap_or(1) - 1;
    let local_ms = start_ms(month) + days * DAY_MS + reading.lenient_time_ms();
    Some(reading.zone.unwrap_or(Zone::UTC).instant(local_ms - reading.offset_ms.unwrap_or(0), false))
}

fn start_ms(date: NaiveDate) -> i64 {
    date.and_time(NaiveTime::MIN).and_utc().timestamp_millis()
}

fn read<'a>(text: &'a str, pattern: &str) -> Option<Reading<'a>> {
    read_in(Dialect::DateTimeFormatter, text, pattern, false)
}

fn read_in<'a>(dialect: Dialect, text: &'a str, pattern: &str, lenient: bool) -> Option<Reading<'a>> {
    let mut reading = Some(Reading { rest: text, lenient, ..Reading::default() });
    let mut pieces = pieces(pattern, dialect);
    let mut before_optional = Vec::new();
    while let Some(piece) = pieces.next() {
        let step = |so_far: &mut Reading| match piece {
            Piece::Literal(c) if dialect == Dialect::SimpleDateFormat && !so_far.rest.starts_with(c) => None,
            Piece::Literal(c) => so_far.eat(c.encode_utf8(&mut [0; 4])).then_some(()),
            Piece::Field(letter, width) => so_far.field(letter, width, pieces.clone()),
            Piece::OptionalStart | Piece::OptionalEnd => Some(()),
        };
        match piece {
            Piece::OptionalStart => before_optional.push(reading.clone()),
            Piece::OptionalEnd => reading = reading.or(before_optional.pop()?),
            _ => _ = reading.take_if(|so_far| step(so_far).is_none()),
        }
    }

    // Java closes the sections that are still open.
    let reading = reading.or_else(|| before_optional.into_iter().flatten().next_back());
    reading.filter(|reading| lenient || reading.rest.is_empty())
}

/// Returns the fewest and the most digits of a numeric field.
fn digits_of(letter: char, width: usize) -> Option<RangeInclusive<usize>> {
    match (letter, width) {
        ('V' | 'X' | 'x' | 'Z' | 'z', _) => None,
        _ if names(letter, width).is_some() => None,
        ('D', 2) => Some(2..=3),
        ('n' | 'A', _) => Some(width..=9),
        ('S', _) | ('D', 3) | (_, 2) => Some(width..=width),
        _ => Some(width..=9),
    }
}

#[derive(Clone, Default)]
struct Reading<'a> {
    rest: &'a str,
    lenient: bool,
    /// The numbers that the text has given, by the place of their letter. Names count from 1.
    fields: [Option<i32>; DATE_LETTERS.len() + TIME_LETTERS.len()],
    offset_ms: Option<i64>,
    zone: Option<Zone>,
    /// The text names standard time, as `PST` does.
    standard_time: bool,
}

fn place(letter: char) -> Option<usize> {
    DATE_LETTERS.chars().chain(TIME_LETTERS.chars()).position(|known| known == letter)
}

impl Reading<'_> {
    fn field(
        &mut self,
        letter: char,
        width: usize,
        mut following: impl Iterator<Item = Piece>,
    ) -> Option<()> {
        let number = match (letter, digits_of(letter, width)) {
            // The old classes read a zone's name here too, but not the `Z` of ISO 8601.
            ('Z', _) if self.lenient && !self.rest.starts_with(['+', '-', 'Z']) => return self.zone('z'),
            ('X' | 'x' | 'Z', _) => return self.offset(letter, width),
            ('V' | 'z', _) => return self.zone(letter),
            (_, None) => self.name(names(letter, width)?, width)?,
            (_, Some(digits)) => {
                let mut next_digits = || match following.next()? {
                    Piece::Field(letter, width) => digits_of(letter, width),
                    _ => None,
                };
                if self.lenient {
                    self.rest = self.rest.trim_ascii_start();
                    self.number(1..=next_digits().map_or(9, |_| width), 0)?
                } else {
                    // In `yyyyMMdd`, the year leaves four digits to the fields of fixed width that follow it.
                    let fixed = std::iter::from_fn(next_digits).take_while(|it| it.start() == it.end());
                    self.strict_number(letter, digits, fixed.map(|it| *it.start()).sum())?
                }
            }
        };

        let (letter, number) = match letter {
            'y' | 'u' if width == 2 && !self.lenient => (letter, 2000 + number),
            'S' if !self.lenient => ('S', number * 10i32.pow(9 - width as u32)),
            'n' => ('S', number),
            'L' => ('M', number),
            'q' => ('Q', number),
            _ => (letter, number),
        };
        (*self.fields[place(letter)?].get_or_insert(number) == number).then_some(())
    }

    fn strict_number(&mut self, letter: char, digits: RangeInclusive<usize>, reserved: usize) -> Option<i32> {
        let width = *digits.start();
        if !matches!(letter, 'y' | 'u') || width == 2 {
            return self.number(digits, reserved);
        }

        // From `yyyy` on, a year with more digits than letters has a sign.
        let (sign, digits) = match () {
            () if self.eat("-") => (-1, digits),
            () if width < 4 => (1, digits),
            () if self.eat("+") => (1, width + 1..=9),
            () => (1, width..=width),
        };
        Some(sign * self.number(digits, reserved)?)
    }

    fn number(&mut self, digits: RangeInclusive<usize>, reserved: usize) -> Option<i32> {
        let present = self.rest.bytes().take_while(u8::is_ascii_digit).count();
        let count = present.saturating_sub(reserved).min(*digits.end()).max(*digits.start());
        let (number, rest) = self.rest.split_at_checked(count).filter(|_| count <= present)?;
        self.rest = rest;
        number.parse().ok()
    }

    fn name(&mut self, names: &[&str], width: usize) -> Option<i32> {
        // Depending on its version, Java reads the full or the short name for four letters.
        let widths = if self.lenient || width == 4 { [4, 3] } else { [width; 2] };
        let mut numbered =
            widths.into_iter().flat_map(|width| names.iter().map(move |it| shorten(it, width)).zip(1..));
        numbered.find(|(name, _)| self.eat(name)).map(|(_, number)| number)
    }

    fn offset(&mut self, letter: char, width: usize) -> Option<()> {
        if (letter == 'X' || (letter, width) == ('Z', 5)) && self.eat("Z") {
            self.offset_ms = Some(0);
            return Some(());
        }
        let width = if letter == 'Z' && width < 4 { 2 } else { width };
        let is_negative = self.eat("-");
        let hours = (is_negative || self.eat("+")).then(|| self.number(2..=2, 0))??;

        let has_only_hours = self.lenient && width == 1;
        let mut part = || {
            let before = self.rest;
            let number = (!matches!(width, 3 | 5) || self.eat(":")).then(|| self.number(2..=2, 0)).flatten();
            self.rest = if number.is_some() { self.rest } else { before };
            number
        };
        let minutes = if has_only_hours { 0 } else { part().or((width == 1).then_some(0))? };
        let seconds = (width >= 4).then(part).flatten().unwrap_or(0);
        self.offset_ms = Some(offset_of([hours, minutes, seconds].map(i64::from), is_negative)?);
        Some(())
    }

    /// Reads the longest name of a zone.
    fn zone(&mut self, letter: char) -> Option<()> {
        let end = self
            .rest
            .bytes()
            .take(40)
            .take_while(|c| c.is_ascii_alphanumeric() || b"+-:/_".contains(c))
            .count();
        let whole_words = (1..=end).rev().filter(|end| !self.rest[*end..].starts_with(char::is_alphanumeric));
        let (end, (zone, standard_time)) = whole_words.into_iter().find_map(|end| {
            let name = &self.rest[..end];
            let abbreviated = Zone::abbreviated(name).filter(|_| letter == 'z');
            Some((end, abbreviated.or_else(|| Some((Zone::parse(name).ok()?, false)))?))
        })?;
        self.rest = &self.rest[end..];
        self.zone = Some(zone);
        self.standard_time = standard_time;
        Some(())
    }

    fn eat(&mut self, text: &str) -> bool {
        let found =
            self.rest.split_at_checked(text.len()).filter(|(start, _)| start.eq_ignore_ascii_case(text));
        found.map(|(_, rest)| self.rest = rest).is_some()
    }

    fn get(&self, letter: char) -> Option<i64> {
        self.fields[place(letter)?].map(i64::from)
    }

    fn has_any(&self, letters: &str) -> bool {
        letters.chars().any(|letter| self.get(letter).is_some())
    }

    fn has_full_date(&self) -> bool {
        self.has_any("yu") && (self.has_any("D") || (self.has_any("M") && self.has_any("d")))
    }

    fn instant(&self, zone: &Zone) -> Option<i64> {
        let time_ms = if self.has_full_date() { self.time_ms()? } else { self.time_ms()? % DAY_MS };
        let local_ms = start_ms(self.date()?) + time_ms;
        Some(match self.offset_ms {
            Some(offset_ms) => local_ms - offset_ms,
            None => self.zone.as_ref().unwrap_or(zone).instant(local_ms, self.standard_time),
        })
    }

    fn date(&self) -> Option<NaiveDate> {
        let year = match self.get('y') {
            Some(..1) => return None,
            Some(year) if self.get('G') == Some(1) => 1 - year,
            year => year.or(self.get('u')).unwrap_or(1970),
        };
        let month = self.get('M').or(self.get('Q').map(|quarter| quarter * 3 - 2)).unwrap_or(1);
        let first = NaiveDate::from_ymd_opt(year.try_into().ok()?, month.try_into().ok()?, 1)?;

        let date = match (self.get('d'), self.get('D')) {
            // The 30th of February is its last day.
            (Some(day @ 29..=31), _) if self.has_full_date() => {
                first.with_day((day as u32).min(first.num_days_in_month().into()))?
            }
            (Some(day), _) => first.with_day(day as u32)?,
            (None, Some(ordinal)) => first.with_ordinal(ordinal as u32)?,
            (None, None) => first,
        };

        let weekday = date.weekday().number_from_monday();
        if !self.has_full_date() {
            // ksqlDB moves to the named day of the same week, and then to the day of the month.
            let Some(named) = self.get('E').filter(|_| !self.has_any("dD")) else { return Some(date) };
            return date
                .checked_add_days(Days::new(named as u64))?
                .checked_sub_days(Days::new(weekday.into()));
        }
        let derived = [('E', weekday), ('D', date.ordinal()), ('M', date.month()), ('Q', date.quarter())];
        let agrees =
            |(letter, number): &(char, u32)| self.get(*letter).is_none_or(|it| it == i64::from(*number));
        derived.iter().all(agrees).then_some(date)
    }

    /// Adds up the time of day. A number that is too large carries over.
    fn lenient_time_ms(&self) -> i64 {
        let from_zero = |letter, last| self.get(letter).map(|hour| if hour == last { 0 } else { hour });
        let of_half = self.get('K').or(from_zero('h', 12)).unwrap_or(0);
        let afternoon = if self.get('a') == Some(2) { 12 } else { 0 };
        let hour = self.get('H').or(from_zero('k', 24)).unwrap_or(of_half + afternoon);

        let [minute, second, ms] = ['m', 's', 'S'].map(|letter| self.get(letter).unwrap_or(0));
        hour * HOUR_MS + minute * MINUTE_MS + second * 1000 + ms
    }

    /// Returns the time since midnight, which is a whole day for 24:00.
    fn time_ms(&self) -> Option<i64> {
        let bounded =
            |letter, most| self.get(letter).map_or(Some(None), |it| (it <= most).then_some(Some(it)));
        let afternoon = self.get('a').map(|half| half == 2);
        let of_day = bounded('H', 24)?.or(bounded('k', 24)?.map(|hour| hour % 24));
        let of_half = bounded('K', 11)?.or(bounded('h', 12)?.map(|hour| hour % 12));
        let hour = match (of_day, of_half, afternoon) {
            (Some(hour), ..) => hour,
            (None, Some(hour), _) => hour + if afternoon == Some(true) { 12 } else { 0 },
            // Java takes the middle of the morning or the afternoon.
            (None, None, Some(afternoon)) => 6 + if afternoon { 12 } else { 0 },
            (None, None, None) => 0,
        };
        if afternoon.is_some_and(|it| it != (hour % 24 >= 12)) || of_half.is_some_and(|it| it != hour % 12) {
            return None;
        }

        let [minute, second] = [bounded('m', 59)?, bounded('s', 59)?].map(|it| it.unwrap_or(0));
        let ms = hour * HOUR_MS + minute * MINUTE_MS + second * 1000 + self.get('S').unwrap_or(0) / 1_000_000;
        bounded('A', DAY_MS - 1)?.or((ms <= DAY_MS).then_some(ms))
    }
}
