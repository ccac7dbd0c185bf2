//! Lets many sessions use one set of definitions, as the requests to a server do.

use trial_sorted::SortedMap;
use trial_streams_operators::Type;

use super::Catalog;
use crate::StatementText;
use crate::syntax::Name;

impl Catalog {
    /// Replaces what `SET` and `DEFINE` have said.
    ///
    /// # Errors
    /// The cause and the fix, if a property concerns the compiler and its value is invalid.
    pub fn set_session(
        &mut self,
        properties: SortedMap<String, String>,
        variables: SortedMap<String, String>,
    ) -> Result<(), String> {
        self.variables = variables.into_iter().map(|(name, value)| (name.to_uppercase(), value)).collect();
        self.properties.clear();
        for (name, text) in properties {
            self.set(name.clone(), Some(Name { text, at: 0 }))
                .map_err(|it| format!("{name}: {}", it.message))?;
        }
        Ok(())
    }

    /// Becomes a copy of `newer`, but keeps its own properties and variables.
    pub fn redefine(&mut self, newer: &Catalog) {
        let own = std::mem::replace(self, newer.clone());
        self.properties = own.properties;
        self.variables = own.variables;
    }

    /// Numbers the next statement. Copies of a catalog need different numbers, or `UUID()` repeats itself.
    pub fn set_statement_number(&mut self, number: i64) {
        self.statements_executed = number;
    }

    /// Makes pull queries read the topics of tables, for a session that cannot reach the stores of their queries.
    pub fn forget_stores(&mut self) {
        self.queries.iter_mut().for_each(|query| query.view = None);
    }

    /// Returns a statement's text with the values of its variables.
    pub fn expand(&self, statement: &StatementText) -> String {
        statement.expand(&self.variables)
    }

    /// Returns the partition count of a topic that it knows or has just defined.
    pub fn partition_count(&self, topic: &str) -> Option<u32> {
        self.topics.get(topic).copied()
    }

    /// Returns the variables from `DEFINE`.
    pub fn variables(&self) -> &SortedMap<String, String> {
        &self.variables
    }

    /// Returns the types from `CREATE TYPE`.
    pub fn types(&self) -> &SortedMap<String, Type> {
        &self.types
    }
}
