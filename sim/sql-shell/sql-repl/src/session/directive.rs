//! The statements that concern the prompt and not the catalog.

use trial_node::Span;
use trial_text::quantity::parse_span;

use super::{AfterScript, SqlSession};
use crate::PromptError;

const WAIT_MAX: Span = Span::from_secs(24 * 3600);
const SCRIPT_DEPTH_MAX: usize = 8;

pub(super) const HELP: &str = "\
Statements end with `;` and may span lines.
  CREATE STREAM posts (author STRING KEY, tag STRING) WITH (KAFKA_TOPIC='posts', VALUE_FORMAT='JSON', PARTITIONS=3);
  CREATE TABLE tags AS SELECT tag, COUNT(*) AS uses FROM posts GROUP BY tag;
  INSERT INTO posts VALUES ('ada', 'kafka');
  SELECT * FROM tags WHERE tag = 'kafka';       the current rows
  SELECT * FROM tags ORDER BY uses DESC LIMIT 5;    the current top five
  SELECT * FROM tags EMIT CHANGES LIMIT 10;     every change; Ctrl-C ends it
  PRINT 'posts' FROM BEGINNING;                 a topic's records
  SHOW STREAMS | TABLES | QUERIES | TOPICS | FUNCTIONS | PROPERTIES;
  DESCRIBE tags;    EXPLAIN query;    TERMINATE query;    DROP TABLE tags [DELETE TOPIC];
  SET 'processing.guarantee' = 'exactly_once_v2';
  WAIT 30s;                                     lets time pass
  RUN SCRIPT 'file.sql';    HELP;    EXIT;";

pub(super) enum Directive {
    Exit,
    Help,
    Wait(Span),
    RunScript(String),
}

impl Directive {
    /// Returns `None` for any other statement.
    pub fn parse(statement: &str) -> Result<Option<Directive>, PromptError> {
        let (word, rest) = first_word(statement.trim().trim_end_matches(';'));
        let (second, operand) = first_word(rest);
        Ok(match (word.as_str(), second.as_str()) {
            ("EXIT" | "QUIT", "") => Some(Directive::Exit),
            ("HELP", _) => Some(Directive::Help),
            ("RUN", "SCRIPT") => Some(Directive::RunScript(unquoted(operand))),
            ("WAIT", _) => {
                let span = parse_span(&unquoted(rest).to_lowercase()).ok().filter(|span| *span <= WAIT_MAX);
                Some(Directive::Wait(span.ok_or(PromptError::Wait)?))
            }
            _ => None,
        })
    }
}

/// Returns true if a prompt should execute `text` and not wait for another line.
pub fn is_complete(text: &str) -> bool {
    matches!(Directive::parse(text), Ok(Some(Directive::Exit | Directive::Help)))
        || trial_sql_compiler::is_complete(text)
}

fn first_word(text: &str) -> (String, &str) {
    let (word, rest) = text.split_once(char::is_whitespace).unwrap_or((text, ""));
    (word.to_ascii_uppercase(), rest.trim())
}

fn unquoted(text: &str) -> String {
    text.trim_matches(['\'', '"']).replace("''", "'")
}

impl SqlSession {
    /// Executes the statements in a file.
    ///
    /// # Errors
    /// If the file cannot be read or a statement fails.
    pub fn run_script(&mut self, file: &str) -> Result<AfterScript, PromptError> {
        let refused = |why| PromptError::failed(format!("run {file}"), why);
        if self.script_depth == SCRIPT_DEPTH_MAX {
            return Err(refused(format!("scripts nest at most {SCRIPT_DEPTH_MAX} deep")));
        }
        let script = (self.read_script)(file).map_err(refused)?;
        self.script_depth += 1;
        let result = self.run(&script, 0);
        self.script_depth -= 1;
        result.map_err(|error| error.at(file.to_owned()))
    }
}
