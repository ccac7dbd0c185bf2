//! Makes up for the two settings that a share consumer cannot choose, because they belong to its group.
//!
//! The application or a scenario can set them. Otherwise the verdict lists them under `not checked`, and this happens:
//!
//! - `share.auto.offset.reset`: The test uses `earliest`. With Kafka's default, `latest`, a fault before a partition's
//!   first acknowledgement can skip input, whatever the worker does.
//! - `share.isolation.level`: The test skips `aborted-input`. With Kafka's default, `read_uncommitted`, every worker
//!   would get aborted records.
//!
//! The fault `error:Produce` makes a write fail permanently. A worker should then release the record or exit.

use toml::{Table, Value, toml};
use trial_scenarios::write::tables;

use crate::conduct::Conduct;
use crate::rig::Rig;

const OFFSET_RESET: &str = "share.auto.offset.reset";
const ISOLATION_LEVEL: &str = "share.isolation.level";

/// The application's share group, as the scenario or the application itself has configured it.
#[derive(Clone, Debug)]
pub(crate) struct ShareGroup {
    pub name: String,
    has_offset_reset: bool,
    /// Without one, every application gets aborted records, so a try with those would show nothing about this one.
    pub has_isolation_level: bool,
}

impl ShareGroup {
    /// Returns `None` unless the application is a share consumer.
    pub fn of(rig: &Rig<'_>, conduct: &Conduct) -> Option<ShareGroup> {
        let name = conduct.group.clone().filter(|_| conduct.is_in_share_group())?;
        let has = |config| rig.run().group_config(&name, config).is_some();
        Some(ShareGroup {
            has_offset_reset: has(OFFSET_RESET),
            has_isolation_level: has(ISOLATION_LEVEL),
            name,
        })
    }

    /// Lets the group start at the earliest record, unless it has a start of its own. Kafka stores `latest` only with
    /// a partition's first acknowledgement, so a fault before that would skip input through no mistake of the
    /// application.
    pub fn add_offset_reset(&self, scenario: &mut Table) {
        if self.has_offset_reset {
            return;
        }

        let name = self.name.as_str();
        let mut groups = Vec::from_iter(tables(scenario, "share_group").cloned());
        let written = groups.iter().position(|group| group.get("name").and_then(Value::as_str) == Some(name));
        let mut own = written.map_or_else(|| toml! { name = name }, |index| groups.remove(index));
        if let Value::Table(config) = own.entry("config").or_insert(Table::new().into()) {
            config.insert(OFFSET_RESET.to_owned(), "earliest".into());
        }

        groups.push(own);
        scenario.insert("share_group".to_owned(), groups.into());
    }

    /// Lists what the tries cannot show without the group's real configs.
    pub fn limits(&self) -> Vec<String> {
        let name = &self.name;
        let start = format!(
            "where share group `{name}` starts: the test cases set its {OFFSET_RESET} to earliest, but Kafka's default skips \
             earlier input"
        );
        let aborted = format!(
            "aborted input, which share group `{name}` delivers by default; to try it, set {ISOLATION_LEVEL} in a \
             scenario's [[share_group]]"
        );
        let limits = [(self.has_offset_reset, start), (self.has_isolation_level, aborted)];
        limits.into_iter().filter(|(is_set, _)| !is_set).map(|(_, what)| what).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn with_offset_reset(has_offset_reset: bool, scenario: &str) -> Table {
        let mut table = scenario.parse().unwrap();
        ShareGroup { name: "w".to_owned(), has_offset_reset, has_isolation_level: false }
            .add_offset_reset(&mut table);
        table
    }

    #[test]
    fn only_a_group_without_a_start_gets_one_and_keeps_its_other_configs() {
        let written = "share_group = [{ name = 'other' }, { name = 'w', config = { a = 1 } }]";
        let amended = written.replace("a = 1", "a = 1, 'share.auto.offset.reset' = 'earliest'");
        let added = "share_group = [{ name = 'w', config = { 'share.auto.offset.reset' = 'earliest' } }]";

        assert_eq!(with_offset_reset(true, written), written.parse().unwrap());
        assert_eq!(with_offset_reset(false, written), amended.parse().unwrap());
        assert_eq!(with_offset_reset(false, ""), added.parse().unwrap());
    }
}
