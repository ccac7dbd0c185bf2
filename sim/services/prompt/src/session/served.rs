//! Takes over the definitions of Trial's ksqlDB port. The server keeps running their queries.

use trial_streams::{Framing, Plan};

use super::SqlSession;
use super::scan::{RecordSink, Scan};
use crate::console::Fetched;
use crate::output::ResultWriter;
use crate::{COMMAND_TOPIC, Definitions, PromptError, Replayed};

impl SqlSession {
    /// Replays the command topic, if the cluster has one. The session goes on without it if that fails.
    pub(super) fn adopt_served_definitions(&mut self) -> Result<(), PromptError> {
        if !self.link.topics.contains_key(COMMAND_TOPIC) {
            return Ok(());
        }
        let scan = Scan {
            topics: vec![(COMMAND_TOPIC.to_owned(), 1)],
            from_start: true,
            follows: false,
            limit: None,
        };
        let mut replay = Replay::default();
        match self.scan(&scan, &mut replay) {
            Ok(()) if replay.definitions.is_outdated() => self.output.warn(&format!(
                "a later version of Trial has written to {COMMAND_TOPIC}, so its newest definitions are missing here"
            )),
            Ok(()) => {}
            Err(error @ (PromptError::Interrupted | PromptError::OutOfMemory(_))) => return Err(error),
            Err(error) => self.output.warn(&format!("{error}; the session starts without its definitions")),
        }

        let mut served = replay.definitions.catalog().clone();
        served.forget_stores();
        self.catalog.adopt(&served);
        for query in self.catalog.queries() {
            self.plans.entry(query.id.clone()).or_insert_with(|| Plan::clone(&query.plan));
        }
        Ok(())
    }
}

#[derive(Default)]
struct Replay {
    definitions: Definitions,
    has_commands: bool,
}

impl RecordSink for Replay {
    fn framing(&self, _topic: &str) -> Framing {
        Framing::default()
    }

    fn accept(&mut self, record: &Fetched, _: i64, _: &mut ResultWriter) -> Result<(), PromptError> {
        match self.definitions.replay(record.value.as_deref()) {
            // The topic of a real ksqlDB can be long, and is not read to its end.
            Replayed::Foreign if !self.has_commands => Err(PromptError::Refused {
                action: format!("use {COMMAND_TOPIC}"),
                why: "it is in ksqlDB's own format".to_owned(),
            }),
            _ => {
                self.has_commands = true;
                Ok(())
            }
        }
    }
}
