//! Regular expressions that must match a whole name.

use std::sync::Arc;

use fancy_regex::Regex;

/// The longest pattern, in bytes.
const MAX_LENGTH: usize = 100_000;

/// A regular expression as Java's `Matcher.matches` uses it.
#[derive(Clone, Debug)]
pub struct Pattern(Arc<Regex>);

impl Pattern {
    /// Compiles a pattern, or says why it is invalid.
    pub fn new(text: &str) -> Result<Pattern, String> {
        if text.len() > MAX_LENGTH {
            return Err(format!("Invalid regex: it is longer than {MAX_LENGTH} bytes"));
        }

        // Alone first, since `a)(b` would be valid inside the parentheses.
        let whole = Regex::new(text).and_then(|_| Regex::new(&format!("^(?:{text})$")));
        whole.map(|regex| Pattern(Arc::new(regex))).map_err(|error| format!("Invalid regex: {error}"))
    }

    /// Returns true if it matches all of `name`. A search that backtracks too long does not match.
    pub fn matches(&self, name: &str) -> bool {
        self.0.is_match(name).unwrap_or(false)
    }

    /// Returns `replacement` with the groups of the match filled in, if it matches all of `name`.
    ///
    /// As in Java, `$1` and `${name}` stand for groups, and a backslash quotes the next character.
    pub fn replace(&self, name: &str, replacement: &str) -> Result<Option<String>, String> {
        let Ok(Some(groups)) = self.0.captures(name) else { return Ok(None) };
        let mut replaced = String::new();
        let mut rest = replacement.chars().peekable();

        while let Some(next) = rest.next() {
            let group = match next {
                '$' if rest.next_if_eq(&'{').is_some() => {
                    groups.name(&rest.by_ref().take_while(|c| *c != '}').collect::<String>())
                }
                '$' => {
                    let digit = |c: &char| c.to_digit(10).map(|digit| digit as usize);
                    let mut number = rest.next().as_ref().and_then(digit).ok_or("Illegal group reference")?;
                    while let Some(longer) = rest.peek().and_then(digit).map(|last| number * 10 + last)
                        && longer < groups.len()
                    {
                        number = longer;
                        rest.next();
                    }
                    if number >= groups.len() {
                        return Err(format!("No group {number}"));
                    }
                    groups.get(number)
                }
                _ => {
                    replaced.extend(if next == '\\' { rest.next() } else { Some(next) });
                    None
                }
            };
            replaced += group.map_or("", |group| group.as_str());
        }
        Ok(Some(replaced))
    }
}
