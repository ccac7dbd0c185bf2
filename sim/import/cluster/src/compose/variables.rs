//! Substitutes `$NAME` and `${NAME:-default}` as Docker Compose does, and reads `.env` files.

use std::path::{Path, PathBuf};

use trial_import_inputs::files;
use trial_import_shell::name_length;
use trial_scenarios::server_properties::Configs;
use trial_sorted::SortedSet;
use trial_text::yaml::YamlValue;

use super::service::is_reset;
use crate::ImportError;
use crate::documents::Document;

/// The deepest nesting of defaults that is substituted.
const NESTING_MAX: u32 = 16;
/// The longest value of a variable, which Linux limits too. Lines that refer to each other can double it.
const VALUE_MAX: usize = 128 << 10;
/// The most values of one file that are searched for variables. Aliases can multiply them without end.
const VALUES_MAX: usize = 100_000;
/// Stands for each `$word` that is not set.
const UNNAMED: &str = "a $NAME without braces (not shown, since it may be part of a password)";

/// The things from outside that a part of a project has asked for.
#[derive(Clone, Default)]
pub(super) struct Usage {
    pub variables: SortedSet<String>,
    /// The variables that had neither a value nor a default.
    pub unset: SortedSet<String>,
    /// Such a variable in the form `${NAME:?}`.
    required: Option<String>,
    pub files: SortedSet<PathBuf>,
}

impl Usage {
    fn check_required(&mut self, place: impl FnOnce() -> String) -> Result<(), ImportError> {
        let Some(name) = self.required.take() else { return Ok(()) };
        let what = format!("{name} needs a value, so Compose would stop too; set it in the shell or in .env");
        Err(ImportError::new(place(), what))
    }
}

/// Variables in order of precedence.
pub(super) struct Scope<'a> {
    pub layers: &'a [&'a Configs],
    pub usage: &'a mut Usage,
}

impl Scope<'_> {
    pub fn get(&mut self, name: &str) -> Option<String> {
        self.usage.variables.insert(name.to_owned());
        self.layers.iter().find_map(|layer| layer.get(name)).cloned()
    }

    /// Like [`Scope::get`], for a word that may just as well be a token, or the end of a password with a `$`. The override
    /// prints the names that were asked for.
    fn get_doubtful(&mut self, word: &str) -> Option<String> {
        self.layers.iter().any(|layer| layer.contains_key(word)).then(|| self.get(word))?
    }

    /// Counts a file as read, and refuses it if any of its values lacks a required variable.
    pub fn admit(&mut self, file: &Document) -> Result<(), ImportError> {
        let mut usage = Usage::default();
        let mut values = vec![&file.yaml];
        let mut next = 0;
        while let Some(&value) = values.get(next) {
            next += 1;
            match &value.content {
                _ if is_reset(value) => {}
                YamlValue::Scalar { text, .. } => {
                    Scope { layers: self.layers, usage: &mut usage }.substitute(text);
                    usage.check_required(|| file.place(value))?;
                }
                _ if values.len() > VALUES_MAX => {}
                YamlValue::List(items) => values.extend(items.iter()),
                _ => values.extend(value.fields().map(|(_, value)| value)),
            }
        }

        self.usage.variables.extend(usage.variables);
        self.usage.files.insert(file.path.clone());
        Ok(())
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
                    let name = &rest[..name_length(rest)];
                    let value = self.get_doubtful(name);
                    self.usage.unset.extend(value.is_none().then(|| UNNAMED.to_owned()));
                    (name.len(), value.unwrap_or_default())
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
        let value = self.get(name).filter(|value| !(rule.starts_with(':') && value.is_empty()));
        let (operator, operand) = rule.trim_start_matches(':').split_at_checked(1).unwrap_or_default();

        // In another shell, the operand may count.
        for rest in operand.replace("$$", "").split('$').skip(1) {
            match rest.strip_prefix('{') {
                Some(braced) => self.get(&braced[..name_length(braced)]),
                None => self.get_doubtful(&rest[..name_length(rest)]),
            };
        }

        match (operator, value) {
            ("-", None) | ("+", Some(_)) => self.substitute_at(operand, depth + 1),
            ("+", None) => String::new(),
            ("" | "-" | "?", Some(value)) => value,
            ("?", None) => {
                self.usage.required = Some(name.to_owned());
                String::new()
            }
            ("", None) => {
                self.usage.unset.insert(name.to_owned());
                String::new()
            }
            // Compose refuses other operators, so the text is probably meant for a shell.
            _ => format!("${{{expression}}}"),
        }
    }

    /// Adds the entries of an environment file to `entries`, to which its values may refer.
    pub fn read_file(&mut self, path: &Path, entries: &mut Configs) -> Result<(), ImportError> {
        let text = files::read(path)?;
        self.usage.files.insert(path.to_owned());
        self.parse(&text, entries).map_err(|rest| {
            let line = 1 + text[..text.len() - rest.len()].matches('\n').count();
            let what = "expected NAME=value, with closed quotes and at most 128 KiB";
            ImportError::new(format!("{}:{line}", path.display()), what)
        })?;
        self.usage.check_required(|| files::shown(path))
    }

    /// Adds the entries of a file with `format: raw`, whose values are taken as they are written.
    pub fn read_raw_file(&mut self, path: &Path, entries: &mut Configs) -> Result<(), ImportError> {
        self.usage.files.insert(path.to_owned());
        for line in files::read(path)?.lines().map(str::trim_start).filter(|line| !line.starts_with('#')) {
            entries.extend(match line.split_once('=') {
                Some((name, value)) => Some((name.to_owned(), value.to_owned())),
                None => self.get_doubtful(line).map(|value| (line.to_owned(), value)),
            });
        }
        Ok(())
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
            let name = line[..end].trim_start_matches("export ").trim_start_matches("export\t").trim();
            if !name.chars().all(|c| c.is_alphanumeric() || "_.-[]".contains(c)) {
                return Err(text);
            }
            if end == line.len() {
                entries.extend(self.get_doubtful(name).map(|value| (name.to_owned(), value)));
                text = next_lines;
                continue;
            }

            let (template, rest) =
                value_template(text[end + 1..].trim_start_matches([' ', '\t'])).ok_or(text)?;
            let layers = [self.layers, &[&*entries]].concat();
            let value = Scope { layers: &layers, usage: self.usage }.substitute(&template);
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
        let mut usage = Usage::default();
        Scope { layers: &[&shell], usage: &mut usage }.parse(file, &mut entries).unwrap();

        let mut scope = Scope { layers: &[&entries], usage: &mut usage };
        for (text, expected) in [
            ("pa$sword $ECRET", "pa "),
            ("$A.${A}$B", "1.1x # $A"),
            ("$C $D", "1$\n2 shell7"),
            ("${EMPTY:-d} ${EMPTY-d}.", "d ."),
            ("${NONE:-${NEITHER:-$A}}", "1"),
            ("${A:+on}${NONE:+off}${A:?needed}", "on1"),
            ("$$A 7${NONE} $ü $1 ${open", "$A 7 $ü $1 ${open"),
        ] {
            assert_eq!(scope.substitute(text), expected);
        }
        assert_eq!(Vec::from_iter(usage.unset), ["NONE", UNNAMED]);
    }
}
