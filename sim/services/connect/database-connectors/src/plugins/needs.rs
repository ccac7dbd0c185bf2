//! Reads from a connector's config which `[[table]]`s a scenario needs for it.

use std::sync::Arc;

use trial_connect_api::{NeededTable, Properties, Settings};

use super::polling::tables::{columns_of, table_in};
use super::{Kind, Role, TablePlugin, is_plain};

/// Lists the tables that a config names, or returns `None` for a class that uses no database.
///
/// A source that reads all tables, or those that match a pattern, names none. Nor does a sink that creates its own.
pub fn tables_of(config: &Properties) -> Option<Vec<NeededTable>> {
    let plugin = TablePlugin::named_in(config, &Arc::default())?;
    let mut settings = Settings::new(config);
    let address = settings.optional("database.hostname").or_else(|| settings.optional("connection.url"));

    let mut sink_key = None;
    let names = match plugin.read(&mut settings) {
        Role::Sink(sink) => {
            sink_key = Some(sink.key_fields.join(",")).filter(|key| !key.is_empty());
            let topics = settings.list("topics", "").into_iter().filter(|_| !sink.creates_tables);
            topics.map(|topic| sink.table_of(&topic)).collect()
        }
        Role::Polling(_) | Role::Log(_) => {
            let queried = Vec::from_iter(settings.optional("query").and_then(table_in).map(str::to_owned));
            [settings.list("table.whitelist", ""), settings.list("table.include.list", ""), queried].concat()
        }
    };

    let names = names.into_iter().map(|name| name.replace("\\.", ".").replace(['"', '`'], ""));
    let tables = names.filter(|name| is_plain(name)).map(|name| {
        let [key, timestamp] = columns_of(&mut settings, &name);
        let is_read = !matches!(plugin.kind(), Kind::Sink(_));
        NeededTable {
            name,
            key: sink_key.clone().or(key),
            timestamp,
            is_read,
            host: address.and_then(host_in),
        }
    });
    Some(tables.collect())
}

/// Takes `db` from `db.example.com` or `jdbc:postgresql://user:secret@db:5432/shop`.
fn host_in(address: &str) -> Option<String> {
    let place = address.split_once("//").map_or(address, |(_, place)| place);
    let place = place.split(['?', ';']).next()?.rsplit('@').next()?;
    let host = place.split([':', '/', '.']).next()?;
    (is_plain(host) && host.starts_with(char::is_alphabetic) && host != "jdbc").then(|| host.to_owned())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_config_names_its_tables_and_their_host() {
        let config = [
            ("connector.class", "JdbcSource"),
            ("connection.url", "jdbc:postgresql://me:secret@pg.example.com:5432/shop?ssl=true"),
            ("table.include.list", r"shop\.orders, audit_.*"),
            ("timestamp.columns.mapping", "audit_.*:[at], .*orders:[modified|created]"),
        ];
        let config = Properties::from(config.map(|(name, value)| (name.to_owned(), value.to_owned())));

        let orders = NeededTable {
            name: "shop.orders".to_owned(),
            key: None,
            timestamp: Some("modified".to_owned()),
            is_read: true,
            host: Some("pg".to_owned()),
        };
        assert_eq!(tables_of(&config), Some(vec![orders]));
    }
}
