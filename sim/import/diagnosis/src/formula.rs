//! Works out the formulas in a mechanism's texts, such as `${max.poll.interval.ms / max.poll.records as time}`.
//!
//! Words are separated by spaces, because the names of settings have dots and dashes. A formula is read from left to
//! right, without precedence.

use trial_sorted::SortedMap;
use trial_text::format::{bytes, count, span};

const NS_PER_MS: u64 = 1_000_000;

/// The values of the names that formulas use.
#[derive(Clone, Debug, Default)]
pub(crate) struct Values(pub SortedMap<String, String>);

/// A formula without a result.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub(crate) enum FormulaError {
    #[error("{0} has no value")]
    Unknown(String),
    #[error("{0} is no number")]
    NoNumber(String),
    #[error("`{0}` cannot be worked out")]
    Malformed(String),
}

impl Values {
    /// Replaces each `${formula}` in `text`. Values are never read as formulas.
    pub fn fill(&self, mut text: &str) -> Result<String, FormulaError> {
        let mut filled = String::new();
        while let Some((before, rest)) = text.split_once("${") {
            let (formula, after) = rest.split_once('}').ok_or_else(|| malformed(rest))?;
            filled.push_str(before);
            filled.push_str(&self.shown(formula)?);
            text = after;
        }
        Ok(filled + text)
    }

    /// Decides `A < B` or `A > B` for two formulas, and `NAME is WORD`, `NAME is not WORD` or `NAME has WORD`.
    pub fn holds(&self, condition: &str) -> Result<bool, FormulaError> {
        let has = |name, word: &str| Ok(self.value(name)?.to_lowercase().contains(word));
        let is = |name, word: &str| Ok(self.value(name)?.eq_ignore_ascii_case(word));

        if let Some((low, high)) = condition.split_once(" < ") {
            Ok(self.number(low)? < self.number(high)?)
        } else if let Some((high, low)) = condition.split_once(" > ") {
            Ok(self.number(high)? > self.number(low)?)
        } else if let Some((name, word)) = condition.split_once(" is not ") {
            is(name, word).map(|it: bool| !it)
        } else if let Some((name, word)) = condition.split_once(" is ") {
            is(name, word)
        } else if let Some((name, word)) = condition.split_once(" has ") {
            has(name, word)
        } else {
            Err(malformed(condition))
        }
    }

    /// Lists the names in a condition with their values, as `name=value`.
    pub fn named_in(&self, condition: &str) -> Vec<String> {
        let named = condition.split(' ').filter_map(|word| Some((word, self.0.get(word)?)));
        named.map(|(name, value)| format!("{}={value}", name.rsplit(':').next().unwrap_or(name))).collect()
    }

    fn shown(&self, formula: &str) -> Result<String, FormulaError> {
        let amount = |formula| Ok(self.number(formula)?.max(0).unsigned_abs());
        match formula.rsplit_once(" as ") {
            Some((ms, "time")) => Ok(span(amount(ms)?.saturating_mul(NS_PER_MS))),
            Some((size, "size")) => amount(size).map(bytes),
            Some((number, "count")) => amount(number).map(count),
            Some(_) => Err(malformed(formula)),
            None if formula.contains(' ') => Ok(self.number(formula)?.to_string()),
            None => self.value(formula).map(str::to_owned),
        }
    }

    fn number(&self, formula: &str) -> Result<i64, FormulaError> {
        let mut words = formula.split(' ');
        let mut result = self.operand(words.next().unwrap_or_default())?;
        while let Some(operator) = words.next() {
            let operand = self.operand(words.next().ok_or_else(|| malformed(formula))?)?;
            result = match operator {
                "+" => result.saturating_add(operand),
                "-" => result.saturating_sub(operand),
                "*" => result.saturating_mul(operand),
                "/" => result.checked_div(operand).ok_or_else(|| malformed(formula))?,
                "min" => result.min(operand),
                "max" => result.max(operand),
                _ => return Err(malformed(formula)),
            };
        }
        Ok(result)
    }

    fn operand(&self, word: &str) -> Result<i64, FormulaError> {
        word.parse()
            .or_else(|_| self.value(word)?.parse().map_err(|_| FormulaError::NoNumber(word.to_owned())))
    }

    fn value(&self, name: &str) -> Result<&str, FormulaError> {
        self.0.get(name).map(String::as_str).ok_or_else(|| FormulaError::Unknown(name.to_owned()))
    }
}

fn malformed(formula: &str) -> FormulaError {
    FormulaError::Malformed(formula.to_owned())
}

#[cfg(test)]
mod tests {
    use super::*;

    fn values() -> Values {
        let pairs =
            [("a.ms", "300000"), ("n", "500"), ("zero", "0"), ("group", "${n}"), ("list", "Range,Sticky")];
        Values(pairs.into_iter().map(|(name, value)| (name.to_owned(), value.to_owned())).collect())
    }

    #[test]
    fn formulas_are_read_from_the_left() {
        for (text, filled) in [
            ("${n + 100 * 2}ms", "1200ms"),
            ("${a.ms / n as time} each", "600 ms each"),
            ("${n - 900 max 1} and ${n min 7}", "1 and 7"),
            ("group ${group}", "group ${n}"),
        ] {
            assert_eq!(values().fill(text).as_deref(), Ok(filled));
        }
    }

    #[test]
    fn conditions_compare_numbers_and_words() {
        for (condition, holds) in [
            ("n * 600 < a.ms", false),
            ("a.ms > n", true),
            ("list has sticky", true),
            ("list is sticky", false),
            ("n is not 500", false),
        ] {
            assert_eq!(values().holds(condition), Ok(holds), "{condition}");
        }
    }

    #[test]
    fn a_value_that_does_not_fit_is_an_error() {
        assert_eq!(values().fill("${n / zero}"), Err(malformed("n / zero")));
        assert_eq!(values().fill("${list + 1}"), Err(FormulaError::NoNumber("list".to_owned())));
        assert_eq!(values().holds("b.ms > 1"), Err(FormulaError::Unknown("b.ms".to_owned())));
    }
}
