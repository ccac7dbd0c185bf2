//! Hands the services their parts of a file.

use trial_service_api::Manifest;

use super::findings::Findings;
use super::lenient::{ReadError, Reader};
use super::tree::{Content, Node};

/// A file whose other tables have been read, so that its keys have their documented spelling.
pub(crate) struct ServiceTables<'a> {
    pub(super) root: &'a mut Node,
    pub(super) findings: &'a mut Findings,
}

impl ServiceTables<'_> {
    /// Returns true if there is anything but an empty list at `path`.
    pub(crate) fn has_entries(&mut self, path: &[&str]) -> bool {
        let node = path.iter().try_fold(&mut *self.root, |table, key| entry(table, key));
        node.is_some_and(|node| !matches!(&node.content, Content::List(items) if items.is_empty()))
    }

    /// Reads the list at `path` for a service. A missing list is empty.
    pub(crate) fn read<T>(
        &mut self,
        service: &Manifest,
        path: &[&str],
        deserialize: impl FnOnce(Reader<'_>) -> Result<Vec<T>, ReadError>,
    ) -> Result<Vec<T>, ReadError> {
        let Some(node) = path.iter().try_fold(&mut *self.root, |table, key| entry(table, key)) else {
            return Ok(Vec::new());
        };

        self.findings.reading = Some(*service);
        let list = deserialize(Reader { node, findings: self.findings });
        self.findings.reading = None;
        list.map_err(|error| self.findings.blame(node, error))
    }
}

fn entry<'a>(table: &'a mut Node, key: &str) -> Option<&'a mut Node> {
    let Content::Table(entries) = &mut table.content else { return None };
    entries.iter_mut().find(|entry| entry.key == key && !entry.rejected)
}
