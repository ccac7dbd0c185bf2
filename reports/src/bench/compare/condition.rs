//! Parses the conditions that make a comparison fail, such as `p99 > +10%` or `throughput < 100MB/s`.

use std::fmt;

use super::figure::{ALL, Figure};

/// A condition that is met when a figure crosses a bound.
#[derive(Clone, Debug, PartialEq)]
pub struct Condition {
    /// The original text.
    pub text: String,
    /// The figure.
    pub figure: Figure,
    /// True for `>`, false for `<`.
    pub above: bool,
    /// The bound.
    pub bound: Bound,
}

/// A condition's threshold.
#[derive(Clone, Copy, Debug, PartialEq)]
pub enum Bound {
    /// A change relative to the baseline: 0.1 means 10 % more.
    Change(f64),
    /// A value in the figure's unit.
    Value(f64),
}

/// An invalid condition.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{0}")]
pub struct ConditionError(String);

const EXAMPLES: &str =
    "expected a figure, > or <, and a bound, such as 'p99 > +10%', 'p99.9 > 20ms' or 'throughput < 100MB/s'";
const FIGURES: &str = "throughput, p50, p99, p99.9 (any percentile), max, end to end p99, CPU, compression";

impl std::str::FromStr for Condition {
    type Err = ConditionError;

    fn from_str(text: &str) -> Result<Condition, ConditionError> {
        let at =
            text.find(['>', '<', '≥', '≤', '＞', '＜']).ok_or_else(|| ConditionError(EXAMPLES.to_owned()))?;
        let above = text[at..].starts_with(['>', '≥', '＞']);
        let bound = text[at..].trim_start_matches(['>', '<', '≥', '≤', '＞', '＜', '=']).trim();
        let name = text[..at].trim();
        if name.is_empty() || bound.is_empty() {
            return Err(ConditionError(EXAMPLES.to_owned()));
        }
        let figure = figure(name)
            .ok_or_else(|| ConditionError(format!("unknown figure {name:?}; expected one of {FIGURES}")))?;
        let (figure, bound) = self::bound(figure, above, bound).map_err(ConditionError)?;
        Ok(Condition { text: text.trim().to_owned(), figure, above, bound })
    }
}

impl fmt::Display for Condition {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.text)
    }
}

/// Parses a figure's name, accepting common synonyms.
fn figure(name: &str) -> Option<Figure> {
    let lower = name.to_lowercase();
    let words: Vec<&str> = lower.split([' ', '_', '-', '\t']).filter(|word| !word.is_empty()).collect();
    let mut end_to_end = false;
    let mut percentile = None;
    let mut rest = Vec::new();
    for word in &words {
        match *word {
            "e2e" | "endtoend" | "end" | "to" | "consume" | "consumer" => end_to_end = true,
            "produce" | "producer" | "publish" | "latency" | "lat" | "time" | "percentile" => {}
            word => match quantile(word) {
                Some(ppm) if percentile.is_none() => percentile = Some(ppm),
                _ => rest.push(word),
            },
        }
    }
    match (&rest[..], percentile) {
        ([], Some(ppm)) if end_to_end => Some(Figure::EndToEnd(ppm)),
        ([], Some(ppm)) => Some(Figure::Produce(ppm)),
        (["throughput" | "rate" | "records" | "messages" | "records/s" | "msg/s" | "tput"], None) => {
            Some(Figure::Records)
        }
        (["bytes" | "bandwidth" | "mb/s" | "bytes/s"], None) => Some(Figure::Bytes),
        (["cpu"] | ["cpu", "per", "mb"], None) => Some(Figure::Cpu),
        (["compression" | "ratio"] | ["compression", "ratio"], None) => Some(Figure::Compression),
        _ => None,
    }
}

/// Parses `p99.9`, `99.9%`, `p999` or `99.9th` into millionths.
fn quantile(word: &str) -> Option<u32> {
    match word {
        "median" => return Some(500_000),
        "max" | "maximum" | "p100" => return Some(ALL),
        _ => {}
    }
    let marked = word.strip_prefix('p').or(word.strip_suffix("th")).or(word.strip_suffix('%'))?;
    let (whole, nines) = marked.split_once(['.', ',']).unwrap_or((marked, ""));
    let digits = |text: &str| text.chars().all(|c| c.is_ascii_digit());
    if !digits(whole) || !digits(nines) || whole.is_empty() {
        return None;
    }
    // p999 is short for p99.9.
    let (whole, nines) = if nines.is_empty() && whole.len() > 2 { whole.split_at(2) } else { (whole, nines) };
    let ppm = format!("{whole}{nines:0<4}").parse().ok()?;
    (nines.len() <= 4 && whole.len() <= 2 && ppm > 0).then_some(ppm)
}

/// Parses a bound. For throughput, the unit selects between records and bytes.
fn bound(figure: Figure, above: bool, text: &str) -> Result<(Figure, Bound), String> {
    let sign = text.starts_with(['+', '-', '−', '–']);
    let (number, unit) =
        number(text).ok_or_else(|| format!("{text:?} is not a number with a unit; {EXAMPLES}"))?;
    let unit: String = unit.chars().filter(|c| !c.is_whitespace()).collect::<String>().to_lowercase();

    if matches!(unit.as_str(), "%" | "percent" | "pct" | "％") {
        let fits = if sign { text.starts_with('+') == above } else { above || number == 0.0 };
        if !fits {
            let name = figure.name();
            let size = number.abs();
            return Err(if above {
                format!("write '{name} > +{size}%' to fail when it is over {size} % higher than the baseline")
            } else {
                format!("write '{name} < -{size}%' to fail when it is over {size} % lower than the baseline")
            });
        }
        return Ok((figure, Bound::Change(number / 100.0)));
    }

    if sign {
        return Err(format!("only a percentage can have a sign; write {}", example(figure)));
    }

    let scale = match figure {
        Figure::Produce(_) | Figure::EndToEnd(_) => duration(&unit),
        Figure::Cpu => duration(unit.trim_end_matches("/mb").trim_end_matches("permb")),
        Figure::Compression => matches!(unit.as_str(), "" | "x" | ":1").then_some(1.0),
        Figure::Records | Figure::Bytes => {
            return match (per_second(&unit), figure) {
                (Some((scale, true)), _) => Ok((Figure::Bytes, Bound::Value(number * scale))),
                (Some((scale, false)), Figure::Records) => {
                    Ok((Figure::Records, Bound::Value(number * scale)))
                }
                _ => Err(format!("{text:?} is not a rate; write {}", example(figure))),
            };
        }
    };
    match scale {
        Some(scale) => Ok((figure, Bound::Value(number * scale))),
        None if unit.is_empty() => Err(format!("{text:?} needs a unit: write {}", example(figure))),
        None => Err(format!("{text:?} has the wrong unit for {}: write {}", figure.name(), example(figure))),
    }
}

fn example(figure: Figure) -> &'static str {
    match figure {
        Figure::Produce(_) | Figure::EndToEnd(_) => "a time such as 20ms, or a change such as +10%",
        Figure::Cpu => "a time per MB such as 5ms, or a change such as +10%",
        Figure::Compression => "a ratio such as 3.5, or a change such as -5%",
        Figure::Records | Figure::Bytes => "100MB/s, 50k/s, or a change such as -5%",
    }
}

/// Parses a leading number and returns the rest. A comma before three digits is a thousands separator;
/// otherwise it is a decimal comma.
fn number(text: &str) -> Option<(f64, &str)> {
    let end = text.find(|c: char| !(c.is_ascii_digit() || "+-−–.,_'".contains(c))).unwrap_or(text.len());
    let (number, unit) = text.split_at(end);
    let number = number.trim_matches('\'').replace(['_', '\''], "").replace(['−', '–'], "-");
    let groups: Vec<&str> = number.split(',').collect();
    let grouped =
        groups.len() > 2 || groups.len() == 2 && groups[1].split('.').next()?.len() == 3 && groups[0] != "0";
    let number = if grouped { number.replace(',', "") } else { number.replace(',', ".") };
    Some((number.parse().ok().filter(|n: &f64| n.is_finite())?, unit))
}

/// Returns the length of a time unit in ns.
fn duration(unit: &str) -> Option<f64> {
    Some(match unit {
        "ns" => 1.0,
        "us" | "µs" | "μs" | "usec" | "micros" => 1e3,
        "ms" | "msec" | "millis" | "milliseconds" => 1e6,
        "s" | "sec" | "secs" | "seconds" | "second" => 1e9,
        "m" | "min" | "minutes" => 60e9,
        _ => return None,
    })
}

/// Returns the factor of a lower-case throughput unit, and whether it counts bytes.
fn per_second(unit: &str) -> Option<(f64, bool)> {
    let amount =
        ["/s", "/sec", "/second", "persecond", "ps"].iter().find_map(|end| unit.strip_suffix(end))?;
    let amount = amount.trim_end_matches("records").trim_end_matches("record").trim_end_matches("messages");
    let amount = amount.trim_end_matches("msgs").trim_end_matches("msg").trim_end_matches("rec");
    Some(match amount {
        "" => (1.0, false),
        "k" => (1e3, false),
        "m" => (1e6, false),
        "b" | "bytes" => (1.0, true),
        "kb" => (1e3, true),
        "mb" => (1e6, true),
        "gb" => (1e9, true),
        "kib" => (1_024.0, true),
        "mib" => (1_048_576.0, true),
        "gib" => (1_073_741_824.0, true),
        _ => return None,
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    fn read(text: &str) -> (Figure, bool, Bound) {
        let condition: Condition = text.parse().unwrap_or_else(|error| panic!("{error}"));
        (condition.figure, condition.above, condition.bound)
    }

    #[test]
    fn parses_conditions() {
        let p99 = Figure::Produce(990_000);
        let rise = (p99, true, Bound::Change(0.1));
        for text in [
            "p99 > +10%",
            "p99>10%",
            " P99 >= 10 %",
            "produce p99 > +10 percent",
            "99th > 10%",
            "latency_p99>+10,0%",
        ] {
            assert_eq!(read(text), rise, "{text}");
        }
        let bound = (p99, true, Bound::Value(20e6));
        for text in
            ["p99 > 20ms", "p99 > 20 ms", "p99>0.02s", "p99 > 0,02 s", "p99 > 20,000us", "p99 > 20_000 µs"]
        {
            assert_eq!(read(text), bound, "{text}");
        }
        let slow = (Figure::Bytes, false, Bound::Value(100e6));
        for text in ["throughput < 100MB/s", "bytes<100 mb/s", "THROUGHPUT < 0.1 GB/s", "rate < 100MBps"] {
            assert_eq!(read(text), slow, "{text}");
        }
        let few = (Figure::Records, false, Bound::Value(50e3));
        for text in [
            "throughput < 50k/s",
            "throughput < 50,000/s",
            "records < 50000 msg/s",
            "rate < 50_000 records/s",
        ] {
            assert_eq!(read(text), few, "{text}");
        }
        assert_eq!(read("throughput < -5%"), (Figure::Records, false, Bound::Change(-0.05)));
        assert_eq!(read("p99.9 > +5%").0, Figure::Produce(999_000));
        assert_eq!(read("p999 > +5%").0, Figure::Produce(999_000));
        assert_eq!(read("p99.99 > +5%").0, Figure::Produce(999_900));
        assert_eq!(read("p5 > +5%").0, Figure::Produce(50_000));
        assert_eq!(read("max > 1s"), (Figure::Produce(ALL), true, Bound::Value(1e9)));
        for text in ["end to end p99 > 1s", "e2e p99 > 1s", "end-to-end p99 > 1s", "p99 e2e > 1s"] {
            assert_eq!(read(text).0, Figure::EndToEnd(990_000), "{text}");
        }
        assert_eq!(read("compression < 3"), (Figure::Compression, false, Bound::Value(3.0)));
        assert_eq!(read("cpu > 5ms/MB"), (Figure::Cpu, true, Bound::Value(5e6)));
    }

    #[test]
    fn invalid_conditions_suggest_a_fix() {
        let error = |text: &str| text.parse::<Condition>().unwrap_err().to_string();
        for text in ["", "p99", "p99 10%", "> 10%", "p99 >", "p99 = 10%"] {
            assert!(error(text).contains("such as 'p99 > +10%'"), "{}", error(text));
        }
        assert!(error("p98x > 1ms").contains("unknown figure \"p98x\"; expected one of throughput, p50"));
        assert!(error("p99 > 20").contains("needs a unit: write a time such as 20ms"));
        assert!(error("p99 > 20MB/s").contains("has the wrong unit for produce p99: write a time"));
        assert!(error("p99 > ms").contains("is not a number with a unit"));
        assert!(error("p99 > +20ms").contains("only a percentage can have a sign"));
        assert!(error("throughput < 5ms").contains("is not a rate; write 100MB/s"));
        assert!(error("throughput < +5%").contains("write 'throughput < -5%' to fail when"));
        assert!(error("p99 > -10%").contains("write 'produce p99 > +10%' to fail when"));
        assert!(
            error("throughput < 95%").contains("write 'throughput < -95%'"),
            "an unsigned lower bound is ambiguous"
        );
        assert_eq!(read("throughput < 0%").2, Bound::Change(0.0));
    }

    #[test]
    fn binary_units_count_in_powers_of_1024() {
        for (unit, bytes) in [("KiB", 1 << 10), ("MiB", 1 << 20), ("GiB", 1 << 30)] {
            let bound = Bound::Value(f64::from(bytes));
            assert_eq!(read(&format!("throughput < 1{unit}/s")), (Figure::Bytes, false, bound));
        }
    }
}
