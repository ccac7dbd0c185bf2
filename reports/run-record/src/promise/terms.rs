//! The question that a scenario asks: what it promises, and which failure it must survive.

use std::fmt;
use std::str::FromStr;

use serde::{Deserialize, Serialize};
use trial_node::{Promise, Span};
use trial_text::folded;
use trial_text::quantity::{format_span, parse_span};

/// A promise with its optional parts, written as in `exactly-once, ordered, recover in 30s`.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schemars", derive(schemars::JsonSchema))]
#[serde(try_from = "String", into = "String")]
pub struct Terms {
    /// The delivery guarantee; `None` exempts a part from the file's promise.
    pub delivery: Option<Promise>,
    /// True if records must stay in order.
    pub ordered: bool,
    /// The longest time for which a fault may keep a record waiting.
    pub recovery_max: Option<Span>,
}

/// The failure of servers under which a promise must hold.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schemars", derive(schemars::JsonSchema))]
#[serde(try_from = "String", into = "String")]
pub enum Survive {
    /// This many brokers or controllers of a cluster at once. It may be zero.
    Brokers(u32),
    /// All servers of one zone.
    Zone,
}

/// A kind of harm to records, from the gravest on.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, serde::Serialize, serde::Deserialize)]
pub enum HarmKind {
    /// An expected output is missing.
    Lost,
    /// A request that was not accepted has some of its outputs, but not all.
    Partial,
    /// An output is there more often than expected.
    Twice,
    /// An output belongs to no committed input.
    Invented,
    /// An output, or a key's last value, differs from that of a run without faults.
    Changed,
    /// An output overtook that of an earlier input.
    OutOfOrder,
}

impl HarmKind {
    /// The name in JSON.
    pub fn name(self) -> &'static str {
        match self {
            HarmKind::Lost => "lost",
            HarmKind::Partial => "partial",
            HarmKind::Twice => "twice",
            HarmKind::Invented => "invented",
            HarmKind::Changed => "changed",
            HarmKind::OutOfOrder => "out-of-order",
        }
    }

    /// Returns true if the promise rules this harm out. Order is only looked at if it was promised.
    pub fn breaks(self, promise: Promise) -> bool {
        match self {
            HarmKind::Lost | HarmKind::Partial => promise != Promise::AtMostOnce,
            HarmKind::Twice => promise != Promise::AtLeastOnce,
            // A repeated or skipped input may change any later result.
            HarmKind::Changed => promise == Promise::ExactlyOnce,
            HarmKind::Invented | HarmKind::OutOfOrder => true,
        }
    }
}

impl Terms {
    /// Returns true if this harm breaks the promise.
    pub fn forbid(self, harm: HarmKind) -> bool {
        self.delivery.is_some_and(|it| harm.breaks(it)) && (self.ordered || harm != HarmKind::OutOfOrder)
    }
}

impl FromStr for Terms {
    type Err = String;

    fn from_str(text: &str) -> Result<Terms, String> {
        const DELIVERIES: [Promise; 3] = [Promise::ExactlyOnce, Promise::AtLeastOnce, Promise::AtMostOnce];
        let unknown = || {
            format!(
                "{text:?} is no guarantee; write exactly-once, at-least-once, at-most-once or none, or add to one \
                 as in \"exactly-once, ordered, recover in 30s\""
            )
        };

        let mut terms = Terms::default();
        if folded(text) == "none" {
            return Ok(terms);
        }
        for part in text.to_lowercase().split([',', ';']).map(str::trim).filter(|part| !part.is_empty()) {
            let (words, time) = part.split_at(part.find(|c: char| c.is_ascii_digit()).unwrap_or(part.len()));
            match (folded(words).as_str(), time) {
                ("ordered" | "inorder", "") => terms.ordered = true,
                ("recoverin" | "recoverwithin", _) if terms.recovery_max.is_none() => {
                    terms.recovery_max = Some(recovery_time(time)?);
                }
                (name, "") if terms.delivery.is_none() => {
                    let named = DELIVERIES.into_iter().find(|it| folded(it.name()) == name);
                    terms.delivery = Some(named.ok_or_else(unknown)?);
                }
                _ => return Err(unknown()),
            }
        }
        terms.delivery.map(|_| terms).ok_or_else(unknown)
    }
}

/// Waits are sampled once a second, and a campaign keeps a broker down for longer than this time.
fn recovery_time(text: &str) -> Result<Span, String> {
    let time =
        parse_span(text).ok().filter(|time| (Span::from_secs(1)..=Span::from_secs(3_600)).contains(time));
    time.ok_or_else(|| "the time to recover must be from 1s to 1h, as in \"recover in 30s\"".to_owned())
}

impl fmt::Display for Terms {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.delivery.map_or("none", Promise::name))?;
        if self.ordered {
            f.write_str(", ordered")?;
        }
        self.recovery_max.map_or(Ok(()), |time| write!(f, ", recover in {}", format_span(time)))
    }
}

impl Survive {
    /// One broker, which a promise alone means.
    pub const BROKER: Survive = Survive::Brokers(1);

    /// Names the servers that fail, as in `one broker`.
    pub fn in_words(self) -> String {
        match self {
            Survive::Brokers(0) => "no broker".to_owned(),
            Survive::BROKER | Survive::Zone => format!("one {self}"),
            Survive::Brokers(_) => self.to_string(),
        }
    }
}

impl FromStr for Survive {
    type Err = String;

    fn from_str(text: &str) -> Result<Survive, String> {
        let lower = text.trim().to_lowercase();
        let words = Vec::from_iter(lower.split([' ', '-', '_']));
        let count_of = |word: &str| match word {
            "a" | "one" => Some(1),
            "two" => Some(2),
            "three" => Some(3),
            digits => digits.parse().ok(),
        };

        let counted = match words[..] {
            ["none"] => Some((0, "brokers")),
            [noun @ ("broker" | "node" | "zone" | "az" | "rack")] => Some((1, noun)),
            [count] => count_of(count).zip(Some("brokers")),
            [count, noun] => count_of(count).zip(Some(noun)),
            _ => None,
        };
        match counted {
            Some((count, "broker" | "brokers" | "node" | "nodes")) => Ok(Survive::Brokers(count)),
            Some((1, "zone" | "az" | "rack")) => Ok(Survive::Zone),
            _ => Err(format!(
                "{text:?} is no failure to survive; write broker, zone, none, or a number as in \"2 brokers\""
            )),
        }
    }
}

impl fmt::Display for Survive {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match *self {
            Survive::Brokers(0) => f.write_str("none"),
            Survive::BROKER => f.write_str("broker"),
            Survive::Brokers(count) => write!(f, "{count} brokers"),
            Survive::Zone => f.write_str("zone"),
        }
    }
}

macro_rules! stored_as_text {
    ($($name:ident)*) => {$(
        impl TryFrom<String> for $name {
            type Error = String;

            fn try_from(text: String) -> Result<$name, String> {
                text.parse()
            }
        }

        impl From<$name> for String {
            fn from(value: $name) -> String {
                value.to_string()
            }
        }
    )*};
}

stored_as_text!(Terms Survive);

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_promise_is_read_as_people_write_it() {
        let read = |text: &str| text.parse::<Terms>().ok().map(String::from);

        assert_eq!(read(" Exactly_Once ").unwrap(), "exactly-once");
        assert_eq!(
            read("in order; at least once, recover within 30 s").unwrap(),
            "at-least-once, ordered, recover in 30s"
        );
        assert_eq!(read("NONE").unwrap(), "none");
        for wrong in
            ["", "ordered", "exactly-once, at-most-once", "exactly-once, recover in 30", "none, ordered"]
        {
            assert_eq!(read(wrong), None, "{wrong}");
        }
    }

    #[test]
    fn a_failure_is_read_as_people_write_it() {
        let read = |text: &str| text.parse::<Survive>().ok();

        assert_eq!(["2", "2 Brokers", "two-brokers"].map(read), [Some(Survive::Brokers(2)); 3]);
        assert_eq!(["AZ", "a zone"].map(read), [Some(Survive::Zone); 2]);
        assert_eq!(["brokers", "2 zones", "-1", "1.5", ""].map(read), [None; 5]);
    }
}
