//! The tables that a connector's config names, which an import has to make up.

use trial_slot::Slot;

use crate::Properties;

/// Lists the tables that a config names, or returns `None` for a class that uses no database.
pub type TablesOf = fn(&Properties) -> Option<Vec<NeededTable>>;

/// The database connectors' way to read a config.
pub static TABLES_OF: Slot<TablesOf> = Slot::new("the database connectors");

/// A table that a connector names.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct NeededTable {
    /// Its name, with a schema if the config gives one.
    pub name: String,
    /// The columns of its key between commas, if the config names them.
    pub key: Option<String>,
    /// The column by which a source polls it.
    pub timestamp: Option<String>,
    /// True if the connector reads it, so that it needs rows. False if it writes to it.
    pub is_read: bool,
    /// The first part of the host's name in the connector's address, which suits `database`.
    pub host: Option<String>,
}
