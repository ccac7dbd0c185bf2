//! Expands words: quotes, braces, variables, arrays and command substitution.

use trial_text::wildcard::matches;

use super::syntax::{Command, parse};
use super::tokens::length;
use super::{Shell, UNKNOWN, is_known};

/// The most words that a range or `seq` gives.
const RANGE_MAX: i64 = 2_000;
/// The longest text that is trimmed by a pattern, which takes quadratic time.
const TRIMMED_MAX: usize = 1_000;

/// The words that one word turns into.
#[derive(Default)]
struct Fields {
    done: Vec<String>,
    current: Option<String>,
}

impl Fields {
    fn push(&mut self, text: &str) {
        self.current.get_or_insert_default().push_str(text);
    }

    fn end(&mut self) {
        self.done.extend(self.current.take());
    }
}

impl Shell<'_> {
    /// Expands the words of a command or a loop.
    pub(super) fn expand_all(&mut self, words: &[String]) -> Vec<String> {
        words.iter().flat_map(|word| self.expand(word, true)).collect()
    }

    /// Expands a word without splitting it, as in an assignment.
    pub(super) fn expand_one(&mut self, word: &str) -> String {
        self.expand(word, false).join(" ")
    }

    fn expand(&mut self, word: &str, splits: bool) -> Vec<String> {
        let words = self.nested(|shell| shell.fields(word, splits));
        let size = words.iter().flatten().map(|word| 1 + word.len() / 64).sum();
        words.filter(|_| self.spend(size)).unwrap_or_else(|| vec![UNKNOWN.to_owned()])
    }

    fn fields(&mut self, word: &str, splits: bool) -> Vec<String> {
        let mut fields = Fields::default();
        let mut in_quotes = false;
        let mut rest = word;
        while let Some(first) = rest.chars().next() {
            rest = &rest[first.len_utf8()..];
            match first {
                '"' => in_quotes = !in_quotes,
                '\'' if !in_quotes => {
                    let (literal, after) = rest.split_once('\'').unwrap_or((rest, ""));
                    fields.push(literal);
                    rest = after;
                }
                '\\' if !in_quotes || rest.starts_with(['$', '"', '\\', '`', '\n']) => {
                    let (escaped, after) = rest.split_at(rest.chars().next().map_or(0, char::len_utf8));
                    if escaped != "\n" {
                        fields.push(escaped);
                    }
                    rest = after;
                }
                '$' | '`' => {
                    let (values, after) = self.substitution(first, rest);
                    self.add_values(&mut fields, &values, splits && !in_quotes);
                    // An empty array leaves no word, even in quotes.
                    if values.is_empty() && after == "\"" && word.len() == rest.len() + 2 {
                        return fields.done;
                    }
                    rest = after;
                }
                '{' if splits
                    && !in_quotes
                    && let Some((choices, after)) = braces(rest) =>
                {
                    let before = &word[..word.len() - rest.len() - 1];
                    let words: Vec<String> =
                        choices.iter().map(|choice| format!("{before}{choice}{after}")).collect();
                    return self.expand_all(&words);
                }
                _ => fields.push(first.encode_utf8(&mut [0; 4])),
            }

            if first == '"' && !in_quotes {
                fields.push("");
            }
        }

        fields.end();
        fields.done
    }

    fn add_values(&self, fields: &mut Fields, values: &[String], splits: bool) {
        let separators = self.separators();
        for (index, value) in values.iter().enumerate() {
            if index > 0 {
                fields.end();
            }
            if !splits {
                fields.push(value);
                continue;
            }

            for (index, part) in value.split(&separators[..]).enumerate() {
                if index > 0 {
                    fields.end();
                }
                if !part.is_empty() {
                    fields.push(part);
                }
            }
        }
    }

    /// The characters of `IFS`.
    pub(super) fn separators(&self) -> Vec<char> {
        self.variable("IFS").filter(|text| is_known(text)).unwrap_or(" \t\n").chars().collect()
    }

    /// Evaluates what follows a `$` or a backtick, and returns the text after it.
    fn substitution<'t>(&mut self, sign: char, text: &'t str) -> (Vec<String>, &'t str) {
        let enclosed = |text: &'t str, closer| match length(text, Some(closer)) {
            Some(end) => (&text[..end - 1], &text[end..]),
            None => (text, ""),
        };

        if sign == '`' {
            let (script, rest) = enclosed(text, b'`');
            (vec![self.output_of(script)], rest)
        } else if let Some(inner) = text.strip_prefix('(') {
            let (script, rest) = enclosed(inner, b')');
            let value = match script.strip_prefix('(').and_then(|sum| sum.strip_suffix(')')) {
                Some(sum) => self.arithmetic(sum).map_or(UNKNOWN.to_owned(), |number| number.to_string()),
                None => self.output_of(script),
            };
            (vec![value], rest)
        } else if let Some(inner) = text.strip_prefix('{') {
            let (expression, rest) = enclosed(inner, b'}');
            (self.parameter(expression), rest)
        } else if let Some(inner) = text.strip_prefix('\'') {
            let (literal, rest) = enclosed(inner, b'\'');
            (vec![literal.replace("\\n", "\n").replace("\\t", "\t")], rest)
        } else {
            let is_special = text.starts_with(|c: char| c.is_ascii_digit() || "@*#?!$".contains(c));
            let (name, rest) = text.split_at(if is_special { 1 } else { name_length(text) });
            (if name.is_empty() { vec!["$".to_owned()] } else { self.parameter(name) }, rest)
        }
    }

    fn output_of(&mut self, script: &str) -> String {
        let Some(command) = parse(script) else { return UNKNOWN.to_owned() };
        self.output = None;
        self.in_subshell(|shell| shell.run(&command));

        // Only the last command's output is kept.
        let is_single = matches!(&command, Command::List(pipelines) if pipelines.len() == 1);
        self.output.take().filter(|_| is_single).unwrap_or_else(|| UNKNOWN.to_owned())
    }

    /// Computes an operand, or one operation on two.
    fn arithmetic(&mut self, expression: &str) -> Option<i64> {
        let expression = self.expand_one(expression);
        let operand = |text: &str| self.variable(text.trim()).unwrap_or(text).trim().parse::<i64>().ok();
        let Some(at) = expression.find(['+', '-', '*', '/']) else { return operand(&expression) };

        let left = operand(&expression[..at])?;
        match (&expression[at..=at], &expression[at + 1..]) {
            ("*", right) if right.contains('*') && !right.contains(['+', '-', '/']) => {
                right.split('*').try_fold(left, |product, factor| product.checked_mul(operand(factor)?))
            }
            ("*", right) => left.checked_mul(operand(right)?),
            ("+", right) => left.checked_add(operand(right)?),
            ("-", right) => left.checked_sub(operand(right)?),
            (_, right) => left.checked_div(operand(right)?),
        }
    }

    /// Evaluates the text between the braces of `${...}`.
    fn parameter(&mut self, expression: &str) -> Vec<String> {
        let unknown = || vec![UNKNOWN.to_owned()];
        match expression {
            "@" | "*" => return self.arguments.clone(),
            "#" => return vec![self.arguments.len().to_string()],
            _ => {}
        }
        if let Some(name) = expression.strip_suffix("[@]").or(expression.strip_suffix("[*]")) {
            let Some(entries) = self.variables.get(name.trim_start_matches(['!', '#'])) else {
                return unknown();
            };
            return match name.chars().next() {
                Some('!' | '#') if !entries.iter().all(|entry| is_known(&entry.value)) => unknown(),
                Some('!') => entries.iter().map(|entry| entry.key.clone()).collect(),
                Some('#') => vec![entries.len().to_string()],
                _ => entries.iter().map(|entry| entry.value.clone()).collect(),
            };
        }

        let (name, mut rule) = expression.split_at(name_length(expression));
        let value = if let Some((index, rest)) = rule.strip_prefix('[').and_then(|rest| rest.split_once(']'))
        {
            rule = rest;
            let key = self.expand_one(index);
            let entry =
                self.variables.get(name).and_then(|entries| entries.iter().find(|entry| entry.key == key));
            Some(entry.map_or(UNKNOWN.to_owned(), |entry| entry.value.clone()))
        } else if let Ok(position @ 1..) = name.parse::<usize>() {
            self.arguments.get(position - 1).cloned().or(rule.is_empty().then(String::new))
        } else {
            self.variable(name).map(str::to_owned)
        };
        if name.is_empty() || (!rule.is_empty() && value.as_ref().is_some_and(|value| !is_known(value))) {
            return unknown();
        }
        vec![self.apply_rule(name, value, rule)]
    }

    fn apply_rule(&mut self, name: &str, value: Option<String>, rule: &str) -> String {
        let value = value.filter(|value| !(rule.starts_with(':') && value.is_empty()));
        let (operator, operand) = rule.trim_start_matches(':').split_at_checked(1).unwrap_or_default();
        match (operator, value) {
            ("" | "-" | "=" | "?", Some(value)) => value,
            ("-", None) | ("+", Some(_)) => self.expand_one(operand),
            ("+", None) => String::new(),
            ("=", None) => {
                let value = self.expand_one(operand);
                self.set(name, value.clone());
                value
            }
            ("#" | "%", Some(value)) if value.len() <= TRIMMED_MAX && !operand.contains(['?', '[', '$']) => {
                let pattern = self.expand_one(operand.trim_start_matches(operator));
                trimmed(&value, &pattern, operator == "#", operand.starts_with(operator))
            }
            // The image may set variables that the files do not show.
            (_, None) => format!("${{{name}}}"),
            _ => UNKNOWN.to_owned(),
        }
    }
}

/// Returns the length of the variable's name with which a text starts.
pub fn name_length(text: &str) -> usize {
    text.bytes().take_while(|byte| byte.is_ascii_alphanumeric() || *byte == b'_').count()
}

/// Removes the shortest or longest match of `pattern` from the start or the end.
fn trimmed(value: &str, pattern: &str, at_start: bool, is_longest: bool) -> String {
    let cuts = (0..=value.len()).filter_map(|at| value.split_at_checked(at));
    let cuts = cuts.map(|(start, end)| if at_start { (start, end) } else { (end, start) });
    let remainders = cuts.filter(|(cut, _)| matches(pattern, cut)).map(|(_, kept)| kept);
    let kept = if is_longest {
        remainders.min_by_key(|kept| kept.len())
    } else {
        remainders.max_by_key(|kept| kept.len())
    };
    kept.unwrap_or(value).to_owned()
}

/// Reads `a,b}` or `1..3}`, and returns the text after it.
fn braces(text: &str) -> Option<(Vec<String>, &str)> {
    let (inner, rest) = text.split_once('}').filter(|(inner, _)| !inner.contains(['{', '$', '"', '\'']))?;
    let choices = match inner.split_once("..") {
        Some((first, last)) => range(first, last).unwrap_or_else(|| vec!["$(?)".to_owned()]),
        None if inner.contains(',') => inner.split(',').map(str::to_owned).collect(),
        None => return None,
    };
    Some((choices, rest))
}

/// The numbers from `first` to `last`, unless they are padded, descending or too many.
pub(super) fn range(first: &str, last: &str) -> Option<Vec<String>> {
    let is_padded = first.len() > 1 && first.starts_with('0');
    let first: i64 = first.parse().ok().filter(|_| !is_padded)?;
    let last: i64 = last.parse().ok()?;
    (0..RANGE_MAX)
        .contains(&last.checked_sub(first)?)
        .then(|| (first..=last).map(|n| n.to_string()).collect())
}
