//! Substitutes `$NAME` and `${NAME:-default}` as Docker Compose does, and reads `.env` files.

use std::path::Path;

use trial_scenarios::server_properties::Configs;
use trial_sorted::SortedSet;

use crate::shell::name_length;
use crate::{ImportError, files};

/// The deepest nesting of defaults that is substituted.
const NESTING_MAX: u32 = 16;
/// The longest value of a variable, which Linux limits too. Lines that refer to each other can double it.
const VALUE_MAX: usize = 128 << 10;

/// Variables in order of precedence, and the names that were asked for in vain.
pub(super) struct Scope<'a> {
    pub layers: &'a [&'a Configs],
    pub unset: &'a mut SortedSet<String>,
}

impl Scope<'_> {
    pub fn get(&self, name: &str) -> Option<&String> {
        self.layers.iter().find_map(|layer| layer.get(name))
    }

    /// Substitutes the variables in `text`. Those that are not set are empty.
    pub fn substitute(&mut self, text: &str) -> String {
        self.substitute_at(text, 0)
    }

    fn substitute_at(&mut self, mut text: &str, depth: u32) -> String {
        let mut out = String::new();
        while let Some((before, rest)) =
            text.split_once('$').filter(|_| depth < NESTING_MAX && out.len() <= VALUE_MAX)
        {
            let (length, value) = match rest.as_bytes().first() {
                Some(b'$') => (1, "$".to_owned()),
                Some(b'{') => match closing_brace(rest) {
                    Some(end) => (end + 1, self.evaluate(&rest[1..end], depth)),
                    None => break,
                },
                Some(b'A'..=b'Z' | b'a'..=b'z' | b'_') => {
                    (name_length(rest), self.evaluate(&rest[..name_length(rest)], depth))
                }
                _ => (0, "$".to_owned()),
            };
            out += before;
            out += &value;
            text = &rest[length..];
        }
        out + text
    }

    /// Evaluates the text between the braces. With a colon, an empty variable counts as unset.
    fn evaluate(&mut self, expression: &str, depth: u32) -> String {
        let (name, rule) = expression.split_at(name_length(expression));
        let value = self.get(name).filter(|value| !(rule.starts_with(':') && value.is_empty())).cloned();
        let (operator, operand) = rule.trim_start_matches(':').split_at_checked(1).unwrap_or_default();
        match (operator, value) {
            ("-", None) | ("+", Some(_)) => self.substitute_at(operand, depth + 1),
            ("+", None) => String::new(),
            ("" | "-" | "?", Some(value)) => value,
            ("" | "?", None) => {
                self.unset.insert(name.to_owned());
                String::new()
            }
            // Compose refuses other operators, so the text is probably meant for a shell.
            _ => format!("${{{expression}}}"),
        }
    }

    /// Adds the entries of an environment file to `entries`, to which its values may refer.
    pub fn read_file(&mut self, path: &Path, entries: &mut Configs) -> Result<(), ImportError> {
        let text = files::read(path)?;
        self.parse(&text, entries).map_err(|rest| {
            let line = 1 + text[..text.len() - rest.len()].matches('\n').count();
            let what = "expected NAME=value, with closed quotes and at most 128 KiB";
            ImportError::new(format!("{}:{line}", path.display()), what)
        })
    }

    /// The error is the text from the faulty entry on.
    fn parse<'t>(&mut self, mut text: &'t str, entries: &mut Configs) -> Result<(), &'t str> {
        loop {
            text = text.trim_start();
            let (line, next_lines) = text.split_once('\n').unwrap_or((text, ""));
            if line.is_empty() {
                return Ok(());
            }
            if line.starts_with('#') {
                text = next_lines;
                continue;
            }

            let end = line.find(['=', ':']).unwrap_or(line.len());
            let name = line[..end].trim_start_matches("export ").trim();
            if !name.chars().all(|c| c.is_alphanumeric() || "_.-[]".contains(c)) {
                return Err(text);
            }
            if end == line.len() {
                entries.extend(self.get(name).map(|value| (name.to_owned(), value.clone())));
                text = next_lines;
                continue;
            }

            let (template, rest) =
                value_template(text[end + 1..].trim_start_matches([' ', '\t'])).ok_or(text)?;
            let layers = [self.layers, &[&*entries]].concat();
            let value = Scope { layers: &layers, unset: self.unset }.substitute(&template);
            if value.len() > VALUE_MAX {
                return Err(text);
            }
            entries.insert(name.to_owned(), value);
            text = rest;
        }
    }
}

fn closing_brace(text: &str) -> Option<usize> {
    let mut open = 0;
    text.find(|c| {
        open += i32::from(c == '{') - i32::from(c == '}');
        open == 0
    })
}

/// Reads a value of an environment file as a text to substitute in, and returns what follows it.
fn value_template(text: &str) -> Option<(String, &str)> {
    let Some(quote) = text.chars().next().filter(|first| ['"', '\''].contains(first)) else {
        let (line, rest) = text.split_once('\n').unwrap_or((text, ""));
        return Some((line.split(" #").next()?.trim_end().to_owned(), rest));
    };

    let mut template = String::new();
    let mut characters = text[1..].chars();
    loop {
        match (characters.next()?, quote) {
            (character, _) if character == quote => return Some((template, characters.as_str())),
            ('$', '\'') => template += "$$",
            ('\\', _) => match (characters.next()?, quote) {
                (escaped, _) if escaped == quote => template.push(quote),
                ('$', '"') => template += "$$",
                ('$', _) => template += "\\$$",
                ('n', '"') => template.push('\n'),
                ('t', '"') => template.push('\t'),
                ('\\', '"') => template.push('\\'),
                (other, _) => template.extend(['\\', other]),
            },
            (character, _) => template.push(character),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn substitutes_like_compose() {
        let file = "# A=0\nexport A = 1 # one\nB='x # $A'\nEMPTY=\r\nC: \"${A}\\$\n2\" # two\nS=file\nD=$S${NO:-7}\n";
        let shell = Configs::from([("S".to_owned(), "shell".to_owned())]);
        let mut entries = Configs::new();
        let mut unset = SortedSet::new();
        Scope { layers: &[&shell], unset: &mut unset }.parse(file, &mut entries).unwrap();

        let mut scope = Scope { layers: &[&entries], unset: &mut unset };
        for (text, expected) in [
            ("$A.${A}$B", "1.1x # $A"),
            ("$C $D", "1$\n2 shell7"),
            ("${EMPTY:-d} ${EMPTY-d}.", "d ."),
            ("${NONE:-${NEITHER:-$A}}", "1"),
            ("${A:+on}${NONE:+off}${A:?needed}", "on1"),
            ("$$A 7${NONE} $ü $1 ${open", "$A 7 $ü $1 ${open"),
        ] {
            assert_eq!(scope.substitute(text), expected);
        }
        assert_eq!(Vec::from_iter(unset), ["NONE"]);
    }
}
