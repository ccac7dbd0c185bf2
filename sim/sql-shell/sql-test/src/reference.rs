//! The run that checks a test's assertions: on one partition, without faults, and one row at a time.
//!
//! An expected error is checked in these steps:
//!
//! - The test must fail. With `AssertionError`, an `ASSERT VALUES` or `ASSERT NULL VALUES` must find a wrong row or
//!   none. With any other exception, the failure must be of another kind.
//! - If Trial's message contains the expected text, the test passes. With `--@trial.message:`, only that text counts,
//!   and without it the test fails.
//! - Otherwise the test passes only if its *last* statement is the one that fails. A wrong row also needs
//!   `--@expected.error:`. Trial prints both texts, and the summary counts such tests. A syntax error passes only if
//!   the expected class or text is that of one, such as `ParseFailedException`, `Syntax Error` or `mismatched input`.
//!
//! Assertions on topics and schemas accept a `TIMEOUT`, but never need to wait. The run differs from ksqlDB's test tool
//! in these ways:
//!
//! - `ASSERT VALUES` without a list of columns compares all of them; ksqlDB's tool compares none. It can also compare
//!   `NULL`, and a tombstone's `ROWTIME`.
//! - As in that tool, a query does not see the rows from before its start. Unlike there,
//!   `SET 'auto.offset.reset' = 'earliest'` changes that.
//! - Two streams on one topic each have their own next record.
//! - `ASSERT STREAM` and `ASSERT TABLE` refuse the properties that name a schema or its id.
//! - `CREATE OR REPLACE` can add a filter to some joins and aggregates for which ksqlDB refuses that.

use std::collections::VecDeque;

use trial_sorted::{SortedMap, SortedSet};
use trial_sql_compiler::{Assertion, Catalog, ExpectedRow, Row, Source};
use trial_sql_repl::{ExecError, PromptError};
use trial_text::format::counted;

use crate::file::{ExpectedError, Place, Step, StepKind};
use crate::stage::{Conditions, Stage};
use crate::syntax::is_typo;
use crate::{Failure, FailureKind, Outcome, Plan, Test};

/// The rows that the assertions have seen, for other runs to compare theirs with.
#[derive(Default)]
pub(crate) struct Reference {
    pub checkpoints: Vec<Checkpoint>,
    /// The columns that any assertion names, by source.
    pub asserted: SortedMap<String, SortedSet<String>>,
    /// True if a query ran without exactly-once.
    pub has_at_least_once: bool,
}

/// The rows that a source has got since its last checkpoint.
pub(crate) struct Checkpoint {
    /// The index of the assertion that looked at them first.
    pub step: usize,
    pub source: Source,
    pub rows: Vec<Row>,
}

/// The way in which a statement has ended its test.
pub(crate) struct Stop {
    kind: StopKind,
    is_about_tokens: bool,
    pub message: String,
    /// The lines after the message.
    pub details: Vec<String>,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum StopKind {
    /// ksqlDB throws an `AssertionError`.
    WrongRow,
    /// ksqlDB throws an exception.
    Refused,
    /// The cluster or the queries did not get done. No test can expect that.
    Unfinished,
}

impl Stop {
    fn refused(message: String) -> Stop {
        Stop { kind: StopKind::Refused, is_about_tokens: false, message, details: Vec::new() }
    }
}

impl From<PromptError> for Stop {
    fn from(error: PromptError) -> Stop {
        match error.cause() {
            PromptError::Sql(error) => Stop {
                is_about_tokens: error.is_about_tokens,
                details: error.excerpt().lines().map(str::to_owned).collect(),
                ..Stop::refused(error.message.clone())
            },
            cause @ (PromptError::Exec(ExecError::Stuck { .. } | ExecError::RareCommits { .. })
            | PromptError::Restless
            | PromptError::OutOfMemory(_)
            | PromptError::Backend(_)) => {
                Stop { kind: StopKind::Unfinished, ..Stop::refused(cause.to_string()) }
            }
            cause => Stop::refused(cause.to_string()),
        }
    }
}

/// Runs a test, and adds its verdict to `outcome`.
pub(crate) fn run(test: &Test, outcome: &mut Outcome) -> Reference {
    let stage = match Stage::open(test, test.steps.len(), Conditions::REFERENCE) {
        Ok(stage) => stage,
        Err(error) => {
            outcome.failures.push(failure(&test.place, error.into()));
            return Reference::default();
        }
    };
    let mut checker = Checker {
        stage,
        reference: Reference::default(),
        unread: SortedMap::new(),
        current: SortedSet::new(),
    };
    let mut steps = test.steps.iter().enumerate();
    let stopped = steps.find_map(|(index, step)| Some((index, checker.step(index, step).err()?)));

    let failed = match (stopped, &test.expected) {
        (Some((index, stop)), Some(expected)) => {
            judge_error(test, index, stop, expected, checker.stage.session.catalog(), outcome)
        }
        (Some((index, stop)), None) => Some(failure(&test.steps[index].place, stop)),
        (None, Some(_)) => {
            let message = "the test expects an error, but every statement succeeded".to_owned();
            Some(failure(&test.place, Stop::refused(message)))
        }
        (None, None) => {
            outcome.notes.extend(checker.unasserted_rows());
            without_assertion(test)
        }
    };
    outcome.failures.extend(failed);
    outcome.warnings = checker.stage.take_warnings();
    Reference { has_at_least_once: checker.stage.session.has_run_at_least_once(), ..checker.reference }
}

fn failure(place: &Place, Stop { kind, message, details, .. }: Stop) -> Failure {
    let (kind, headline) = match kind {
        StopKind::Unfinished => (FailureKind::Unfinished, "did not finish, even without faults"),
        _ => (FailureKind::Wrong, "wrong even on one partition and without faults"),
    };
    let lines = [vec![format!("{place}: {message}")], details].concat();
    Failure { kind, headline: headline.to_owned(), lines, repeat: Plan::default() }
}

fn without_assertion(test: &Test) -> Option<Failure> {
    let may_lack_one = test.skip.assertions && !test.steps.is_empty();
    let fix = "add an ASSERT, or `--@trial.skip: assertions` if its statements only have to succeed";
    (!may_lack_one && test.steps.iter().all(|step| step.kind != StepKind::Assert)).then(|| Failure {
        kind: FailureKind::NoAssertion,
        headline: "it has no assertion".to_owned(),
        lines: vec![format!("{}: {fix}", test.place)],
        repeat: Plan::default(),
    })
}

/// Decides whether an error is the expected one. Trial's words are not ksqlDB's, so where they differ, only an error
/// of the last statement counts: any other could be a mistake in the test's preparation.
fn judge_error(
    test: &Test,
    index: usize,
    mut stop: Stop,
    expected: &ExpectedError,
    catalog: &Catalog,
    outcome: &mut Outcome,
) -> Option<Failure> {
    let place = &test.steps[index].place;
    let has = |text: &String| stop.message.to_lowercase().contains(&text.to_lowercase());
    let expected_kind = match expected.class.as_deref().and_then(|class| class.rsplit('.').next()) {
        None | Some("Throwable") => None,
        Some("AssertionError" | "Error") => Some(StopKind::WrongRow),
        Some(_) => Some(StopKind::Refused),
    };
    let has_words = expected.own_message.as_ref().or(expected.message.as_ref()).is_some_and(has);

    let objection = match &expected.own_message {
        _ if stop.kind == StopKind::Unfinished => return Some(failure(place, stop)),
        _ if expected_kind == Some(StopKind::WrongRow) && stop.kind != StopKind::WrongRow => {
            "the test expects an AssertionError, which means a wrong row".to_owned()
        }
        _ if expected_kind == Some(StopKind::Refused) && stop.kind != StopKind::Refused => {
            "the test expects a refused statement, not a wrong row".to_owned()
        }
        _ if has_words => return None,
        Some(text) => format!("the test expects an error that says: {text}"),
        None if expected.class.is_none() && stop.kind == StopKind::WrongRow => {
            "a wrong row counts as the expected error only with `--@expected.error: java.lang.AssertionError`"
                .to_owned()
        }
        None if index + 1 < test.steps.len() => {
            "this may not be the error that the test expects, since statements follow; \
             if it is, put some of its words after `--@trial.message:`"
                .to_owned()
        }
        None if stop.is_about_tokens && is_typo(catalog, &test.steps[index].sql, expected) => {
            "this is a syntax error, and the test expects another kind; \
             if it is meant, put some of its words after `--@trial.message:`"
                .to_owned()
        }
        None => {
            outcome.has_other_message = expected.message.is_some();
            let words = expected.message.as_ref().map(|text| format!(", but in other words than \"{text}\""));
            outcome.notes.push(format!("the last statement fails{}:", words.unwrap_or_default()));
            outcome.notes.push(format!("  {place}: {}", stop.message));
            return None;
        }
    };
    stop.details.push(objection);
    Some(failure(place, stop))
}

struct Checker<'a> {
    stage: Stage<'a>,
    reference: Reference,
    /// The rows that no assertion has taken yet, by source.
    unread: SortedMap<String, VecDeque<Row>>,
    /// The sources that have been read since the last statement that could write.
    current: SortedSet<String>,
}

impl Checker<'_> {
    fn step(&mut self, index: usize, step: &Step) -> Result<(), Stop> {
        if step.kind != StepKind::Assert {
            self.current.clear();
            self.stage.execute(index)?;
            let session = &self.stage.session;
            self.unread.retain(|name, _| session.catalog().source(name).is_some());
            return Ok(());
        }

        let statement = trial_sql_compiler::split(&step.sql)[0];
        let difference =
            match self.stage.session.catalog().assertion(&statement).map_err(PromptError::from)? {
                Assertion::Row(expected) => return self.check_row(index, &expected),
                Assertion::Definition(difference) => difference,
                Assertion::Topic { name, exists, partitions, replicas } => topic_difference(
                    &name,
                    exists,
                    [partitions, replicas],
                    self.stage.session.declared_topic(&name),
                ),
                Assertion::Schema { subject, id, exists } => {
                    let found = self.stage.session.has_schema(subject.as_deref(), id)?;
                    let subject = subject.map(|subject| format!(" under the subject `{subject}`"));
                    let id = id.map(|id| format!(" with the id {id}"));
                    let article = if found { "a" } else { "no" };
                    (found != exists).then(|| {
                        format!(
                            "there is {article} schema{}{}",
                            id.unwrap_or_default(),
                            subject.unwrap_or_default()
                        )
                    })
                }
            };
        difference.map(Stop::refused).map_or(Ok(()), Err)
    }

    fn check_row(&mut self, step: usize, expected: &ExpectedRow) -> Result<(), Stop> {
        let mut listed = SortedSet::new();
        for (column, _) in &expected.cells {
            if !listed.insert(&column.name) {
                return Err(Stop::refused(format!(
                    "the column `{}` is listed twice; remove one",
                    column.name
                )));
            }
        }

        let name = &expected.source;
        let is_new = self.current.insert(name.clone());
        let rows = if is_new { self.stage.new_rows(name)? } else { Vec::new() };
        let unread = self.unread.entry(name.clone()).or_default();
        unread.extend(rows.iter().cloned());

        let columns = Vec::from_iter(expected.cells.iter().map(|(column, _)| column.clone()));
        let wanted = Row {
            cells: expected
                .cells
                .iter()
                .map(|(column, value)| (column.name.clone(), value.clone()))
                .collect(),
            is_tombstone: expected.is_tombstone,
        };
        let mut details = vec![format!("  expected  {}", wanted.to_text(&columns))];
        let message = match unread.pop_front() {
            None => format!("{name} has no further row"),
            Some(found) if found.only(&columns) != wanted => {
                details.push(format!("  found     {}", found.to_text(&columns)));
                format!("the next row of {name} is not the asserted one")
            }
            Some(_) => {
                self.reference.asserted.entry(name.clone()).or_default().extend(wanted.cells.into_keys());
                let source = self.stage.session.catalog().source(name).filter(|_| is_new).cloned();
                self.reference.checkpoints.extend(source.map(|source| Checkpoint { step, source, rows }));
                return Ok(());
            }
        };
        Err(Stop { kind: StopKind::WrongRow, is_about_tokens: false, message, details })
    }

    fn unasserted_rows(&self) -> impl Iterator<Item = String> {
        let left = self.unread.iter().filter(|(_, rows)| !rows.is_empty());
        left.map(|(name, rows)| {
            format!("{name} has {} after the asserted ones", counted(rows.len() as u64, "row"))
        })
    }
}

/// Compares a topic's numbers of partitions and replicas.
fn topic_difference(
    name: &str,
    exists: bool,
    asserted: [Option<i64>; 2],
    found: Option<[u32; 2]>,
) -> Option<String> {
    let found = match (exists, found) {
        (true, Some(found)) => found,
        (true, None) => return Some(format!("there is no topic `{name}`")),
        (false, found) => return found.map(|_| format!("the topic `{name}` exists")),
    };
    ["partition", "replica"].into_iter().zip(asserted).zip(found).find_map(|((noun, asserted), found)| {
        let asserted = asserted.filter(|asserted| *asserted != i64::from(found))?;
        Some(format!("the topic `{name}` has {}, not {asserted}", counted(found.into(), noun)))
    })
}
