//! Keeps only the values that a service reads in the requests to it. The edge has dropped the unread headers.

use serde::de::IgnoredAny;
use serde_json::{Deserializer, Value};
use trial_kit::http::{Target, without_byte_order_mark};
use trial_node::{ConnId, Endpoint};
use trial_scenarios::secret::{AllowList, HIDDEN, Reader};
use trial_scenarios::{HttpService, Scenario};
use trial_service_api::secret::{self, Script, SettingsReader};
use trial_service_api::stream::{comes_in_pieces, goes_on};
use trial_sorted::{SortedMap, SortedSet};
use trial_wire::http::{HttpRequest, Method};

use super::connect::SentConfigs;
use super::json::{hide, members, rewrite};

/// Masks the requests on all connections to services.
#[derive(Debug, Default)]
pub(super) struct HttpMasker {
    ports: Vec<(Endpoint, HttpService)>,
    connections: SortedMap<ConnId, HttpService>,
    /// The connections whose next request has more rows for `/inserts-stream`.
    inserting: SortedSet<ConnId>,
    connectors: SentConfigs,
    sql: Option<SqlRules>,
}

/// The rules for the statements and settings in requests to ksqlDB, which are those of `[[query]]`.
#[derive(Clone, Copy, Debug)]
struct SqlRules {
    script: Script,
    settings: SettingsReader,
}

impl HttpMasker {
    pub fn of(scenario: &Scenario) -> HttpMasker {
        let mut ports = Vec::new();
        for cluster in scenario.each_cluster() {
            for service in scenario.known_services.with_ports() {
                ports.extend(cluster.ports_of(service.name).into_iter().map(|port| (port, service)));
            }
        }
        let queries = scenario.known_services.manifests().find(|service| service.table == "query");
        let sql =
            queries.and_then(|queries| Some(SqlRules { script: queries.script?, settings: queries.reader? }));
        HttpMasker { ports, connectors: SentConfigs::of(scenario), sql, ..HttpMasker::default() }
    }

    pub fn connect(&mut self, conn: ConnId, to: &Endpoint) {
        self.connections.extend(self.ports.iter().find(|(port, _)| port == to).map(|(_, it)| (conn, *it)));
    }

    /// Notes that a request has failed, so that no more pieces of its body follow.
    pub fn fail(&mut self, conn: ConnId) {
        self.inserting.remove(&conn);
    }

    pub fn close(&mut self, conn: ConnId) {
        self.fail(conn);
        self.connections.remove(&conn);
    }

    /// Masks a request. A body with nothing to hide keeps its bytes, and so do streamed records.
    pub fn request(&mut self, conn: ConnId, request: &mut HttpRequest, allowed: &AllowList) {
        // The relay of the file connectors gets only records.
        let Some(&service) = self.connections.get(&conn) else { return };
        request.target = masked_target(&request.target, service);

        let body = without_byte_order_mark(&request.body);
        let is_streamed =
            comes_in_pieces(&request.method, request.target.split('?').next().unwrap_or_default());
        let length = match service.name {
            "rest" if is_streamed => 0,
            "ksql" if is_streamed => self.bytes_before_rows(conn, body, goes_on(request)),
            _ => body.len(),
        };
        let (arguments, records) = body.split_at(length);
        if arguments.trim_ascii().is_empty() {
            return;
        }

        let Ok(sent) = serde_json::from_slice::<Value>(arguments) else {
            // Nothing in it can be told from a secret, and the stand-in is no JSON either.
            request.body = HIDDEN.into();
            return;
        };
        let mut masked = sent.clone();
        let path = Target::new(&request.target).segments;
        // The bodies of these three also hold settings or SQL.
        match service.name {
            "rest" => rest(service, &mut masked, path.last().map_or("", String::as_str), allowed),
            "ksql" if let Some(rules) = self.sql => ksql(service, rules, &mut masked, allowed),
            "connect" => {
                self.connector(service, &mut masked, &path, request.method == Method::PATCH, allowed)
            }
            _ => members(&mut masked).for_each(|(name, it)| field(service, name, it)),
        }
        if masked != sent {
            request.body = [masked.to_string().as_bytes(), records].concat().into();
        }
    }

    fn bytes_before_rows(&mut self, conn: ConnId, piece: &[u8], goes_on: bool) -> usize {
        let has_begun = self.inserting.remove(&conn);
        if goes_on && (has_begun || !piece.trim_ascii().is_empty()) {
            self.inserting.insert(conn);
        }
        if has_begun {
            return 0;
        }

        let mut values = Deserializer::from_slice(piece).into_iter::<IgnoredAny>();
        if matches!(values.next(), Some(Ok(_))) { values.byte_offset() } else { piece.len() }
    }

    fn connector(
        &mut self,
        service: HttpService,
        body: &mut Value,
        path: &[String],
        is_patch: bool,
        allowed: &AllowList,
    ) {
        if let [_, name, last, ..] = path
            && last == "config"
        {
            return self.connectors.mask(name, body, is_patch, allowed);
        }

        let connector = body["name"].as_str().unwrap_or_default().to_owned();
        for (name, value) in members(body) {
            match name.as_str() {
                "config" => self.connectors.mask(&connector, value, false, allowed),
                _ => field(service, name, value),
            }
        }
    }
}

fn masked_target(target: &str, service: HttpService) -> String {
    let Some((path, query)) = target.split_once('?') else { return target.to_owned() };
    let pairs = query.split('&').map(|pair| match pair.split_once('=') {
        Some((name, _)) if !lists(service.port.parameters, name) => format!("{name}={HIDDEN}"),
        None if !pair.is_empty() => HIDDEN.to_owned(),
        _ => pair.to_owned(),
    });
    format!("{path}?{}", Vec::from_iter(pairs).join("&"))
}

fn field(service: HttpService, name: &str, value: &mut Value) {
    if !lists(service.port.fields, name) {
        hide(value);
    }
}

fn lists(list: &str, name: &str) -> bool {
    list.split_whitespace().any(|known| known == name)
}

/// Masks an object for the REST proxy. Its `value` is that of `config`.
fn rest(service: HttpService, object: &mut Value, config: &str, allowed: &AllowList) {
    for (name, value) in members(object) {
        match (name.as_str(), value) {
            ("value", value) => rewrite(value, &|text| allowed.value(Reader::Server, config, text)),
            ("configs" | "data", Value::Array(items)) => {
                for item in items {
                    let config = item["name"].as_str().unwrap_or_default().to_owned();
                    rest(service, item, &config, allowed);
                }
            }
            (name, value) => field(service, name, value),
        }
    }
}

fn ksql(service: HttpService, rules: SqlRules, body: &mut Value, allowed: &AllowList) {
    let mut script = String::new();
    for (name, value) in members(body) {
        match name.as_str() {
            "ksql" | "sql" => {
                rewrite(value, &|text| (rules.script.mask)(text, "", allowed));
                script += &value.as_str().unwrap_or_default().to_uppercase();
            }
            "streamsProperties" | "properties" => {
                for (name, value) in members(value) {
                    rewrite(value, &|text| allowed.value(Reader::Service(rules.settings), name, text));
                }
            }
            "sessionVariables" => {}
            _ => field(service, name, value),
        }
    }

    for (name, value) in body.get_mut("sessionVariables").into_iter().flat_map(members) {
        rewrite(value, &|text| secret::variable(name, text, &script, allowed));
    }
}
