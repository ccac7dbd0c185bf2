//! `[[connector]]` as a service of scenarios. It only holds the entries; the workers of `[connect]` run them.
//!
//! `file` is the body of a POST to `/connectors`, a bare JSON object, or a properties file, in the scenario's folder or
//! below it. `config` can also be any of these as text. A saved scenario has the settings themselves, with passwords
//! hidden.

use trial_node::config::properties;
use trial_node::{Span, Time};
use trial_run_record::promise::Terms;
use trial_service_api::{
    ConfigNames, Deployment, Inventory, Manifest, Original, Problem, Process, ScenarioView, Service,
    ServiceKind, Spanned,
};
use trial_text::nearest;

use super::table::{ConnectorTable, ExpectedConnector, Generates};
use crate::DeclaredConnector;

const CONNECTORS_MAX: usize = 100;
const AUTO_RESTART_MIN: Span = Span::from_millis(100);

/// Reads a scenario's connectors.
#[derive(Clone, Copy, Debug)]
pub struct ConnectorEntries;

/// The connectors of one cluster.
#[derive(Clone, Debug, Default)]
pub struct Connectors {
    declared: Vec<DeclaredConnector>,
    /// The offset of each in its file.
    places: Vec<usize>,
    promises: Vec<Option<Terms>>,
    pub(super) expected: Vec<ExpectedConnector>,
}

impl Service for ConnectorEntries {
    type Entry = ConnectorTable;
    type Expected = ExpectedConnector;

    const MANIFEST: Manifest = Manifest {
        configs: Some(ConfigNames {
            is_own: |name| name.starts_with("errors.") || name == "tasks.max",
            standard: |name| name.trim().to_owned(),
        }),
        kind: ServiceKind::Jobs { workers: super::Connect::MANIFEST.table },
        reader: Some(crate::secret::connector),
        ..Manifest::new("connector", "connectors")
    };

    fn deploy(
        &self,
        entries: Vec<Spanned<ConnectorTable>>,
        expected: Vec<ExpectedConnector>,
        scenario: &dyn ScenarioView,
    ) -> Result<Box<dyn Deployment>, Problem> {
        if entries.is_empty() {
            return Err(Problem::new(
                0,
                "connectors",
                "there is no connector to expect anything of; add a [[connector]]",
            ));
        }
        if let Some(surplus) = entries.get(CONNECTORS_MAX) {
            let what = format!("a cluster can have at most {CONNECTORS_MAX} connectors");
            return Err(Problem::new(surplus.span().start, "", what));
        }

        let places = entries.iter().map(|entry| entry.span().start).collect();
        let promises = entries.iter().map(|entry| entry.get_ref().promise).collect();
        let declared = entries.into_iter().map(|entry| {
            let entry = entry.into_inner();
            let name = entry.name.unwrap_or_default().trim().to_owned();
            let mut config = properties(&entry.config);
            config.insert("name".to_owned(), name.clone());

            DeclaredConnector {
                name,
                config,
                at: Time::ZERO + entry.start.unwrap_or(scenario.warmup()),
                initial_state: entry.initial_state.map(Into::into),
                auto_restart: entry.auto_restart,
                generates_until: match entry.generates {
                    Generates::DuringLoad => Some(Time::ZERO + scenario.duration()),
                    Generates::Always => None,
                    Generates::Never => Some(Time::ZERO),
                },
            }
        });
        Ok(Box::new(Connectors { declared: declared.collect(), places, promises, expected }))
    }
}

impl Connectors {
    /// Returns those of `scenario`'s own cluster. There may be none.
    pub fn of(scenario: &dyn ScenarioView) -> Connectors {
        super::own_deployment(scenario, ConnectorEntries::MANIFEST.table).unwrap_or_default()
    }

    /// Lists them in the order of the file.
    pub fn declared(&self) -> &[DeclaredConnector] {
        &self.declared
    }

    /// Lists them, each after the offset of its entry in the file.
    pub fn placed(&self) -> impl Iterator<Item = (usize, &DeclaredConnector)> {
        self.places.iter().copied().zip(&self.declared)
    }

    /// Returns a connector's own promise, if it has one.
    pub fn promise_of(&self, name: &str) -> Option<Terms> {
        self.promises[self.declared.iter().position(|it| it.name == name)?]
    }

    fn mistakes(&self, index: usize, scenario: &dyn ScenarioView) -> [Option<(&'static str, String)>; 3] {
        let DeclaredConnector { name, at, auto_restart, .. } = &self.declared[index];
        let wrong_name = if name.is_empty() {
            Some("connector: it needs a name, here or in its file".to_owned())
        } else {
            let is_taken = self.declared[..index].iter().any(|other| other.name == *name);
            is_taken.then(|| format!("connector: there is another connector {name:?}"))
        };

        let is_late = *at >= Time::ZERO + scenario.duration() && scenario.duration() > scenario.warmup();
        let is_hasty = auto_restart.is_some_and(|pause| pause < AUTO_RESTART_MIN);
        [
            wrong_name.map(|what| ("", what)),
            is_late.then(|| {
                ("start", format!("connector {name}: start must be before the end, {}", scenario.duration()))
            }),
            is_hasty.then(|| {
                (
                    "auto_restart",
                    format!("connector {name}: auto_restart must be at least {AUTO_RESTART_MIN}"),
                )
            }),
        ]
    }
}

impl Deployment for Connectors {
    fn inventory(&self) -> Inventory {
        Inventory { makes_load: !self.declared.is_empty(), ..Inventory::default() }
    }

    fn check(&self, scenario: &dyn ScenarioView) -> Vec<Problem> {
        let mut problems = Vec::new();
        for (index, from) in self.places.iter().enumerate() {
            let mistakes = self.mistakes(index, scenario).into_iter().flatten();
            problems.extend(mistakes.map(|(key, what)| Problem::new(*from, key, what)));
        }

        let names = || self.declared.iter().map(|declared| declared.name.as_str());
        for name in self
            .expected
            .iter()
            .filter_map(|it| it.name.as_deref())
            .filter(|it| names().all(|name| name != *it))
        {
            let hint =
                nearest(name, names()).map(|near| format!("; did you mean {near:?}?")).unwrap_or_default();
            problems.push(Problem::new(
                0,
                format!("{name:?}"),
                format!("expect: there is no connector {name:?}{hint}"),
            ));
        }
        problems
    }

    fn originals(&self, _: &dyn ScenarioView) -> Result<Vec<Original>, String> {
        Ok(Vec::new())
    }

    fn processes(&self, _: &dyn ScenarioView) -> Vec<Process> {
        Vec::new()
    }

    fn can_keep_data(&self) -> bool {
        true
    }
}
