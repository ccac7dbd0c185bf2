//! Takes over the definitions of Trial's ksqlDB port. The server keeps running their queries.
//!
//! The prompt reads the command topic once, before its first statement. It reads tables from their topics, and cannot
//! stop or replace the server's queries. The command topic of a real ksqlDB has another format, and is ignored with a
//! warning.

use trial_sql_executor::{COMMAND_TOPIC, Definitions, Replayed, Scan, ScanItem};
use trial_streams_operators::{Framing, Plan};

use super::SqlSession;
use crate::PromptError;

impl SqlSession {
    /// Replays the command topic, if the cluster has one. The session goes on without it if that fails.
    pub(super) fn adopt_served_definitions(&mut self) -> Result<(), PromptError> {
        if self.link.cluster().partition_count(COMMAND_TOPIC).is_none() {
            return Ok(());
        }

        let mut definitions = Definitions::default();
        let mut is_first = true;
        let mut scan = Scan::records(self.link.cluster(), COMMAND_TOPIC, Framing::default());
        // The server reads only the first partition.
        scan.starts[0].partitions = 1;
        let replayed = self.scan(&mut scan, &mut |item, _| {
            let ScanItem::Record(record) = item else { return Ok(()) };
            let is_foreign = matches!(definitions.replay(record.value.as_deref()), Replayed::Foreign);
            // The topic of a real ksqlDB can be long, and is not read to its end.
            if std::mem::take(&mut is_first) && is_foreign {
                return Err(PromptError::failed(
                    format!("use {COMMAND_TOPIC}"),
                    "it is in ksqlDB's own format".to_owned(),
                ));
            }
            Ok(())
        });

        match replayed {
            Ok(()) if definitions.is_outdated() => self.output.warn(&format!(
                "a later version of Trial has written to {COMMAND_TOPIC}, so its newest definitions are missing here"
            )),
            Ok(()) => {}
            Err(error @ (PromptError::Interrupted | PromptError::OutOfMemory(_))) => return Err(error),
            Err(error) => self.output.warn(&format!("{error}; the session starts without its definitions")),
        }

        let mut served = definitions.catalog().clone();
        served.forget_stores();
        self.catalog.adopt(&served);
        for query in self.catalog.queries() {
            self.plans.entry(query.id.clone()).or_insert_with(|| Plan::clone(&query.plan));
        }
        Ok(())
    }
}
