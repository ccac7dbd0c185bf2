//! Finds the time in a line of any layout.

use trial_java::calendar::{self, Zone};
use trial_text::sieve::{integer, shaped};

use crate::evidence::clock::whole_zone;

/// The forms of `date` and of Kibana, each with its number of words.
const SPELLED: [(&str, usize); 4] = [
    ("EEE MMM d HH:mm:ss z yyyy", 6),
    ("EEE MMM d hh:mm:ss a z yyyy", 7),
    ("EEE d MMM yyyy HH:mm:ss z", 6),
    ("MMM d, yyyy '@' HH:mm:ss.SSS", 5),
];

/// A time as it was written.
#[derive(Clone, Copy)]
pub(in crate::evidence) struct Stamp {
    pub at: i64,
    /// False if `at` only pretends that the writer's clock shows UTC.
    pub has_zone: bool,
}

/// A parser that remembers the last date, since parsing one is slow.
#[derive(Default)]
pub(in crate::evidence) struct Stamps {
    date: String,
    midnight: Option<i64>,
}

impl Stamp {
    /// Gives a time in whole seconds the fraction that a container's runtime saw a moment later.
    fn refined(self, outer: Stamp) -> Stamp {
        let ahead = outer.at - self.at;
        match ahead - whole_zone(ahead) {
            delay @ 0..2_000 => Stamp { at: self.at + delay.min(999), ..self },
            _ => self,
        }
    }
}

impl Stamps {
    /// Returns the time of a line whose message is at `message`. Kafka's own time follows that of a container.
    pub fn of_line(&mut self, line: &str, message: usize) -> Option<Stamp> {
        const SHAPE: &str = "0000?00?00?00:00:00";
        let (prefix, rest) = line.split_at(message);
        match shaped(prefix, SHAPE)[..] {
            [ref outer @ .., at] => {
                let own = self.iso(&prefix[at..])?;
                if matches!(prefix.as_bytes()[at + SHAPE.len()..], [b',' | b'.', b'0'..=b'9', ..]) {
                    return Some(own);
                }
                let outer =
                    outer.last().and_then(|at| self.iso(&prefix[*at..])).or_else(|| since_1970(prefix));
                Some(outer.map_or(own, |outer| own.refined(outer)))
            }
            [] => since_1970(prefix)
                .or_else(|| spelled(prefix))
                .or_else(|| self.iso(&rest[*shaped(rest, SHAPE).last()?..])),
        }
    }

    /// Parses the start of a text that has the shape of a date and a time.
    fn iso(&mut self, text: &str) -> Option<Stamp> {
        if self.date != text[..10] {
            self.date = text[..10].to_owned();
            self.midnight = calendar::parse_iso_date(&self.date.replace(['/', '.'], "-"));
        }
        let seconds =
            integer(&text[11..13])? * 3_600 + integer(&text[14..16])? * 60 + integer(&text[17..19])?;
        let mut at = self.midnight? + seconds * 1_000;

        let mut rest = &text.as_bytes()[19..];
        if let [b',' | b'.', fraction @ ..] = rest {
            rest = fraction;
            let mut weight = 100;
            while let [digit @ b'0'..=b'9', more @ ..] = rest {
                at += i64::from(digit - b'0') * weight;
                weight /= 10;
                rest = more;
            }
        }

        let zone = text[text.len() - rest.len()..].trim_ascii_start();
        let offset = match zone.as_bytes() {
            [b'Z', ..] | [b'U', b'T', b'C', ..] => Some(0),
            [b'+' | b'-', b'0' | b'1', ..] => {
                let name = zone.split(|c: char| !c.is_ascii_digit() && !"+-:".contains(c)).next()?;
                Zone::parse(name).ok().map(|zone| zone.offset_ms(at))
            }
            _ => None,
        };
        Some(Stamp { at: at - offset.unwrap_or(0), has_zone: offset.is_some() })
    }
}

/// Reads a leading count of seconds, or of any fraction of them.
fn since_1970(text: &str) -> Option<Stamp> {
    let number = text.trim_start_matches('"').split(|c: char| !c.is_ascii_digit() && c != '.').next()?;
    let is_time = number.starts_with('1') && matches!(number.split('.').next()?.len(), 10 | 13 | 16 | 19);
    let digits = format!("{}000", number.replace('.', ""));
    Some(Stamp { at: digits.get(..13).filter(|_| is_time)?.parse().ok()?, has_zone: true })
}

fn spelled(text: &str) -> Option<Stamp> {
    shaped(text, " 00:00:00").first()?;
    let words = Vec::from_iter(text.split([' ', '"', '\t']).filter(|word| !word.is_empty()).take(7));
    SPELLED.iter().find_map(|(pattern, count)| {
        let at = calendar::parse(&words.get(..*count)?.join(" "), pattern, &Zone::UTC)?;
        Some(Stamp { at, has_zone: pattern.contains('z') })
    })
}
