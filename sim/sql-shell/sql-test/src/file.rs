//! Reads a file of tests: its directives, its statements, and the scripts that they run.
//!
//! Every file must hold a test or be run by one. A file has at most 100,000 statements, with its scripts. For `--only`,
//! the second test named `x` in a file is `x (2)`. ksqlDB's tool ignores the directives that start with `--@trial.`.
//! Trial ignores directives that it does not know, unless they look like a misspelling.

use std::fmt;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use trial_sorted::SortedMap;
use trial_text::nearest;

const SCRIPT_DEPTH_MAX: usize = 8;
/// The most statements in a file, with those of its scripts.
const STATEMENTS_MAX: usize = 100_000;
const DIRECTIVES: [&str; 5] = ["test", "expected.error", "expected.message", "trial.message", "trial.skip"];

/// Returns the text of a file, or the reason why not.
pub type ReadFile<'a> = &'a dyn Fn(&Path) -> Result<String, String>;

/// A mistake that keeps a file's tests from running.
#[derive(Debug, thiserror::Error)]
#[error("{place}: {what}")]
pub struct FileError {
    place: String,
    what: String,
}

/// The contents of a file.
#[derive(Debug, Default)]
pub struct TestFile {
    /// The tests, in order. A file without `--@test:` has none.
    pub tests: Vec<Test>,
    /// The files that they name in `RUN SCRIPT`.
    pub scripts: Vec<PathBuf>,
}

/// The statements after one `--@test:`.
#[derive(Debug)]
pub struct Test {
    /// The name. A repeated one gets a number.
    pub name: String,
    pub(crate) place: Place,
    pub(crate) steps: Vec<Step>,
    pub(crate) expected: Option<ExpectedError>,
    pub(crate) skip: Skip,
}

/// The error that a test must end with.
#[derive(Debug, Default)]
pub(crate) struct ExpectedError {
    /// The name of a Java class.
    pub class: Option<String>,
    /// A part of ksqlDB's message.
    pub message: Option<String>,
    /// A part of Trial's message.
    pub own_message: Option<String>,
}

/// The checks that a test has opted out of.
#[derive(Debug, Default)]
pub(crate) struct Skip {
    pub assertions: bool,
    pub partitions: bool,
    pub faults: bool,
}

/// A statement.
#[derive(Debug)]
pub(crate) struct Step {
    pub kind: StepKind,
    /// The text, indented as in its file.
    pub sql: String,
    pub place: Place,
}

#[derive(Debug, PartialEq, Eq)]
pub(crate) enum StepKind {
    Assert,
    /// An `INSERT INTO` this stream or table.
    Insert(String),
    Other,
}

#[derive(Clone, Debug)]
pub(crate) struct Place {
    pub file: Arc<Path>,
    pub line: usize,
}

impl fmt::Display for Place {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}:{}", self.file.display(), self.line)
    }
}

impl Place {
    fn error(&self, what: impl Into<String>) -> FileError {
        FileError { place: self.to_string(), what: what.into() }
    }
}

/// A part of a file.
enum Item<'a> {
    /// The text after `--@`.
    Directive(&'a str),
    Statement {
        indent: usize,
        text: &'a str,
    },
}

impl TestFile {
    /// Reads the file at `path`.
    ///
    /// # Errors
    /// If it or one of its scripts cannot be read, or a directive is wrong. Wrong SQL only fails its test.
    pub fn read(path: &Path, read: ReadFile<'_>) -> Result<TestFile, FileError> {
        let text = read(path).map_err(|what| FileError { place: path.display().to_string(), what })?;
        let items = items(&text, path)?;
        let mut loader = Loader { read, file: TestFile::default(), statements: 0, names: SortedMap::new() };
        if items.iter().any(|(_, item)| matches!(item, Item::Directive(_))) {
            items.iter().try_for_each(|(place, item)| loader.add(place, item, 0))?;
        }
        Ok(loader.file)
    }
}

struct Loader<'a> {
    read: ReadFile<'a>,
    file: TestFile,
    statements: usize,
    /// The number of tests with each name.
    names: SortedMap<String, u32>,
}

impl Loader<'_> {
    fn add(&mut self, place: &Place, item: &Item<'_>, depth: usize) -> Result<(), FileError> {
        let (indent, text) = match *item {
            Item::Directive(text) => return self.obey(place, text, depth),
            Item::Statement { indent, text } => (indent, text),
        };
        self.statements += 1;
        if self.statements > STATEMENTS_MAX {
            return Err(place.error("there are more than 100,000 statements; split the file"));
        }

        let mut words =
            text.split(|c: char| c.is_whitespace() || "(;'".contains(c)).filter(|it| !it.is_empty());
        let [first, second, third] = [(); 3].map(|()| words.next().unwrap_or_default().to_uppercase());
        let kind = match (first.as_str(), second.as_str()) {
            ("RUN", "SCRIPT") => return self.include(place, text, depth),
            ("EXIT" | "QUIT", "") => return Err(place.error("a test cannot end the session; remove this")),
            ("ASSERT", _) => StepKind::Assert,
            ("INSERT", _) => StepKind::Insert(third),
            _ => StepKind::Other,
        };
        let sql = " ".repeat(indent) + text;
        self.test(place)?.steps.push(Step { kind, sql, place: place.clone() });
        Ok(())
    }

    fn test(&mut self, place: &Place) -> Result<&mut Test, FileError> {
        let outside = "this belongs to no test; put `--@test: NAME` before it. Tests share statements through RUN SCRIPT";
        self.file.tests.last_mut().ok_or_else(|| place.error(outside))
    }

    fn obey(&mut self, place: &Place, directive: &str, depth: usize) -> Result<(), FileError> {
        let end = directive.find(|c: char| c == ':' || c.is_whitespace()).unwrap_or(directive.len());
        let name = directive[..end].to_lowercase();
        if !DIRECTIVES.contains(&name.as_str()) {
            // As in ksqlDB, people can have directives of their own.
            let meant = nearest(&name, DIRECTIVES);
            return meant.map_or(Ok(()), |meant| {
                Err(place.error(format!("unknown directive `--@{name}`; did you mean `--@{meant}`?")))
            });
        }
        let value =
            directive[end..].trim_start().strip_prefix(':').map(str::trim).filter(|it| !it.is_empty());
        let value = value.ok_or_else(|| place.error(format!("write `--@{name}: TEXT`")))?.to_owned();

        match name.as_str() {
            "test" if depth > 0 => return Err(place.error("a script that a test runs cannot hold tests")),
            "test" => self.begin_test(place, value),
            "trial.skip" => skip(&value, &mut self.test(place)?.skip).map_err(|what| place.error(what))?,
            _ => {
                let expected = self.test(place)?.expected.get_or_insert_default();
                *match name.as_str() {
                    "expected.error" => &mut expected.class,
                    "expected.message" => &mut expected.message,
                    _ => &mut expected.own_message,
                } = Some(value);
            }
        }
        Ok(())
    }

    fn begin_test(&mut self, place: &Place, name: String) {
        // CI servers merge cases of the same name.
        let number = *self.names.entry(name.clone()).and_modify(|number| *number += 1).or_insert(1);
        let name = if number == 1 { name } else { format!("{name} ({number})") };
        let test =
            Test { name, place: place.clone(), steps: Vec::new(), expected: None, skip: Skip::default() };
        self.file.tests.push(test);
    }

    /// Takes in a script's statements. It is looked for beside the file that names it, then in the current folder.
    fn include(&mut self, place: &Place, statement: &str, depth: usize) -> Result<(), FileError> {
        if depth == SCRIPT_DEPTH_MAX {
            return Err(place.error(format!("scripts nest at most {SCRIPT_DEPTH_MAX} deep")));
        }
        let quoted = statement.split_once('\'').and_then(|(_, rest)| rest.rsplit_once('\''));
        let (name, _) = quoted.ok_or_else(|| place.error("write RUN SCRIPT 'file.sql';"))?;
        let name = PathBuf::from(name.replace("''", "'"));

        let beside = place.file.parent().unwrap_or(Path::new("")).join(&name);
        let (path, text) = match (self.read)(&beside) {
            Ok(text) => (beside, text),
            Err(why) => {
                let unread = |_| place.error(format!("cannot run {}: {why}", beside.display()));
                let text = (self.read)(&name).map_err(unread)?;
                (name, text)
            }
        };

        items(&text, &path)?.iter().try_for_each(|(place, item)| self.add(place, item, depth + 1))?;
        if !self.file.scripts.contains(&path) {
            self.file.scripts.push(path);
        }
        Ok(())
    }
}

fn skip(list: &str, skip: &mut Skip) -> Result<(), String> {
    for word in list.to_lowercase().split([',', ' ']).filter(|word| !word.is_empty()) {
        *match word {
            "assertions" => &mut skip.assertions,
            "partitions" => &mut skip.partitions,
            "faults" => &mut skip.faults,
            _ => return Err(format!("cannot skip `{word}`; write partitions, faults or assertions")),
        } = true;
    }
    Ok(())
}

/// Lists the statements, and the directives among the comments between them.
fn items<'a>(script: &'a str, path: &Path) -> Result<Vec<(Place, Item<'a>)>, FileError> {
    let mut place = Place { file: path.into(), line: 1 };
    let mut items = Vec::new();
    let mut at = 0;
    for statement in trial_sql_compiler::split(script) {
        let start = statement.start();
        add_directives(&script[at..start], &mut place, &mut items);

        let text = statement.text();
        let is_on_its_line = |gap: &&str| gap.len() < start - at || at == 0;
        let before = script[at..start].rsplit('\n').next().filter(is_on_its_line);
        let indent = before.map_or(0, |before| before.trim_start_matches('\u{feff}').chars().count());
        // Otherwise the statement would swallow the next test, unnoticed if an error is expected.
        if text.lines().any(|line| line.trim_start().starts_with("--@")) {
            return Err(
                place.error("this statement runs into a directive; end it with `;`, and close its quotes")
            );
        }
        items.push((place.clone(), Item::Statement { indent, text }));
        place.line += text.matches('\n').count();
        at = start + text.len();
    }
    add_directives(&script[at..], &mut place, &mut items);
    Ok(items)
}

fn add_directives<'a>(mut gap: &'a str, place: &mut Place, items: &mut Vec<(Place, Item<'a>)>) {
    while let Some(first) = gap.chars().next() {
        let length = match first {
            '-' => gap.find('\n').unwrap_or(gap.len()),
            '/' => gap.get(2..).and_then(|rest| rest.find("*/")).map_or(gap.len(), |end| end + 4),
            _ => first.len_utf8(),
        };
        let (part, rest) = gap.split_at(length);
        items.extend(part.strip_prefix("--@").map(|text| (place.clone(), Item::Directive(text))));
        place.line += part.matches('\n').count();
        gap = rest;
    }
}
