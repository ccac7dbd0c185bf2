//! The command topic of Trial's ksqlDB port: its records, and the catalog that they make.
//!
//! No transaction fences a writer. Instead a command has its place in the order, and counts only if that is still
//! free when it is replayed. A write that arrives after its timeout or its process's death can thus do no harm.

use serde::{Deserialize, Serialize};
use trial_sorted::SortedMap;
use trial_sql_compiler::{Catalog, Insert, SchemaAnswer, SchemaRequest, SqlError, Statement, StatementText};
use trial_streams_operators::TopicKind;

/// The topic, which has one partition.
pub const COMMAND_TOPIC: &str = "_confluent-ksql-default__command_topic";
/// The format of commands. A change to it, or to the plan that a statement compiles to, needs a new number.
const VERSION: u32 = 1;

/// A statement that changes definitions, with all that is needed to compile it to the same result again.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Command {
    /// The format. Its name tells the record from those of ksqlDB.
    #[serde(rename = "trialCommand")]
    pub version: u32,
    /// The number of commands that it was compiled after.
    pub sequence: u64,
    /// ksqlDB's `commandId`.
    pub id: String,
    /// The text, with the values of its variables.
    pub statement: String,
    /// The properties of its session.
    pub properties: SortedMap<String, String>,
    /// The partition counts of the topics that it names.
    pub partitions: SortedMap<String, u32>,
    /// The schema registry's answers.
    pub schemas: Vec<(SchemaRequest, SchemaAnswer)>,
}

/// The fields that every format has.
#[derive(Deserialize)]
struct Head {
    #[serde(rename = "trialCommand")]
    version: u32,
    sequence: u64,
}

impl Command {
    /// Describes a statement that `catalog` has just `compiled`. The caller adds the id and the schemas.
    pub fn new(sequence: u64, catalog: &Catalog, text: &StatementText<'_>, compiled: &Statement) -> Command {
        let topics = match compiled {
            Statement::CreateSource { source, .. } => vec![&source.topic],
            Statement::Persistent { query, .. } => {
                let external = query.plan.topics().iter().filter(|topic| topic.kind == TopicKind::External);
                external.map(|topic| &topic.name).collect()
            }
            _ => Vec::new(),
        };
        let counts =
            topics.into_iter().filter_map(|name| Some((name.clone(), catalog.partition_count(name)?)));

        Command {
            version: VERSION,
            sequence,
            statement: catalog.expand(text),
            properties: catalog.properties().clone(),
            partitions: counts.collect(),
            ..Command::default()
        }
    }

    /// Returns its record.
    pub fn to_record(&self) -> Insert {
        Insert {
            topic: COMMAND_TOPIC.to_owned(),
            key: Some(self.id.clone().into()),
            value: Some(serde_json::to_vec(self).expect("all its keys are text").into()),
            timestamp: None,
            unregistered: Default::default(),
        }
    }
}

/// The catalog that a command topic has made so far.
#[derive(Clone, Debug, Default)]
pub struct Definitions {
    catalog: Catalog,
    next_sequence: u64,
    is_outdated: bool,
}

/// The effect of one record.
#[derive(Debug)]
pub enum Replayed {
    /// The command counts.
    Applied {
        /// The command.
        command: Box<Command>,
        /// Its statement, unless this version of Trial cannot compile it.
        result: Box<Result<Statement, SqlError>>,
    },
    /// The command does not count.
    Skipped,
    /// The record is no command of Trial's.
    Foreign,
}

impl Definitions {
    /// Returns the streams, tables, queries and types.
    pub fn catalog(&self) -> &Catalog {
        &self.catalog
    }

    /// Returns true once it has met a command of a later format. It applies none from there on.
    pub fn is_outdated(&self) -> bool {
        self.is_outdated
    }

    /// Takes the value of the topic's next record.
    pub fn replay(&mut self, value: Option<&[u8]>) -> Replayed {
        let value = value.unwrap_or_default();
        let Ok(head) = serde_json::from_slice::<Head>(value) else { return Replayed::Foreign };
        if self.is_outdated || head.sequence != self.next_sequence {
            return Replayed::Skipped;
        }

        let command = serde_json::from_slice::<Command>(value).ok().filter(|_| head.version == VERSION);
        let Some((result, command)) = command.and_then(|command| Some((self.compile(&command)?, command)))
        else {
            self.is_outdated = true;
            return Replayed::Skipped;
        };
        self.next_sequence += 1;
        Replayed::Applied { command: Box::new(command), result: Box::new(result) }
    }

    /// Returns `None` for a command that this version would not have written.
    fn compile(&mut self, command: &Command) -> Option<Result<Statement, SqlError>> {
        let text = *trial_sql_compiler::split(&command.statement).first()?;
        let known =
            Vec::from_iter(self.catalog.sources().map(|source| (source.topic.clone(), source.partitions)));
        self.catalog.set_topics(known.into_iter().chain(command.partitions.clone()));
        self.catalog.set_session(command.properties.clone(), SortedMap::new()).ok()?;

        Some(self.catalog.execute_with(&text, |request| {
            let answer =
                command.schemas.iter().rfind(|(asked, _)| asked == request).map(|(_, answer)| answer.clone());
            answer.unwrap_or_else(|| SchemaAnswer::Refused("the command does not have the answer".to_owned()))
        }))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn stream(sequence: u64, name: &str) -> Command {
        let sql = format!("CREATE STREAM {name} (n INT) WITH (KAFKA_TOPIC='t', VALUE_FORMAT='JSON');");
        let text = trial_sql_compiler::split(&sql)[0];
        let mut catalog = Catalog::default();
        catalog.set_topics([("t".to_owned(), 4)]);
        let compiled = catalog.execute(&text).unwrap();
        Command::new(sequence, &catalog, &text, &compiled)
    }

    fn replayed(commands: &[Command]) -> (Vec<(String, u32)>, bool) {
        let mut definitions = Definitions::default();
        assert!(matches!(
            definitions.replay(Some(br#"{"statement": "x", "version": 9}"#)),
            Replayed::Foreign
        ));
        for command in commands {
            definitions.replay(command.to_record().value.as_deref());
        }
        let sources = definitions.catalog().sources().map(|source| (source.name.clone(), source.partitions));
        (sources.collect(), definitions.is_outdated())
    }

    #[test]
    fn a_command_whose_place_is_taken_does_not_count() {
        let found = replayed(&[stream(0, "a"), stream(0, "late"), stream(1, "b")]);
        assert_eq!(found, (vec![("A".to_owned(), 4), ("B".to_owned(), 4)], false));
    }

    #[test]
    fn nothing_counts_after_a_command_of_a_later_format() {
        let later = Command { version: VERSION + 1, ..stream(1, "b") };
        assert_eq!(replayed(&[stream(0, "a"), later, stream(1, "c")]), (vec![("A".to_owned(), 4)], true));
    }
}
