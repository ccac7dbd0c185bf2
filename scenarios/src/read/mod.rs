//! Reads a scenario file as people type it, and reports all of its problems at once.

mod app;
mod client_set;
mod clusters;
mod configs;
mod doubts;
mod fields;
mod files;
mod findings;
mod jobs;
mod lenient;
pub(crate) mod migrate;
mod references;
mod services;
mod syntax;
mod tree;
mod undeployed;

use std::fmt;
use std::path::Path;

use serde::Deserialize;
use trial_node::KafkaVersion;
use trial_run_record::promise::Terms;
use trial_service_api::ServiceKind;
use trial_sorted::Sort;

pub use self::migrate::migrate_link_option;
pub use self::references::read_schema;
use crate::check::{Basis, CheckError, Mistake};
use crate::server_properties::{self, LeftOut};
use crate::services::{Services, Undeployed};
use crate::write::{Draft, document};
use crate::{AppEntry, Scenario};

use doubts::Doubts;
pub(crate) use fields::spelled;
use findings::{Findings, is_unread};
pub(crate) use lenient::ReadError;
use lenient::Reader;
pub(crate) use services::ServiceTables;
use tree::{Content, Node};

/// The most problems in one message. Each may take a pass over the file.
const PROBLEMS_MAX: usize = 100;
const NO_TOPIC: &str =
    "no [[topic]] found; add a topic and a workload, or use `trial serve`, which needs neither";

/// The problems of a scenario file.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub struct ScenarioError {
    /// The path as the user typed it.
    pub file: String,
    /// The 1-based line number of the first problem, or 0 for a [`Draft`].
    pub line: usize,
    /// The first problem and how to fix it.
    pub what: String,
    /// The lines and messages of the other problems.
    pub more: Vec<(usize, String)>,
}

impl fmt::Display for ScenarioError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let place = |line: usize| if line == 0 { self.file.clone() } else { format!("{}:{line}", self.file) };
        write!(f, "{}: {}", place(self.line), self.what)?;
        for (line, what) in &self.more {
            write!(f, "\n       {}: {what}", place(*line))?;
        }
        if self.is_cut_short() {
            write!(f, "\n       stopped after {PROBLEMS_MAX} problems")?;
        }
        Ok(())
    }
}

impl ScenarioError {
    /// Lists the line and the message of each problem.
    pub fn problems(&self) -> impl Iterator<Item = (usize, &str)> {
        let more = self.more.iter().map(|(line, what)| (*line, what.as_str()));
        [(self.line, self.what.as_str())].into_iter().chain(more)
    }

    /// Returns true if there were too many problems to list them all.
    pub fn is_cut_short(&self) -> bool {
        self.more.len() + 1 >= PROBLEMS_MAX
    }

    fn new(file: &str, text: &str, mut problems: Vec<(usize, String)>) -> ScenarioError {
        problems.stable_sort();
        problems.dedup();
        let mut problems =
            problems.into_iter().take(PROBLEMS_MAX).map(|(at, what)| (line_of(text, at), what));
        let (line, what) = problems.next().expect("every rejection is reported");
        ScenarioError { file: file.to_owned(), line, what, more: problems.collect() }
    }
}

/// The use of a scenario, which decides what it must contain.
#[derive(Clone, Copy)]
pub enum Purpose<'a> {
    /// A run, which needs a topic.
    Run,
    /// `trial serve`, whose clients create their own topics.
    Serve,
    /// `trial test`. The function changes the file's application, or else an empty one, before faults are checked
    /// against its hosts and topics. The caller checks the changed entry.
    Test(&'a dyn Fn(&mut AppEntry)),
    /// A saved run, which has to be repeated as it was read then.
    Replay,
}

impl Services {
    /// Parses and validates a scenario to run, which may use these services. `file` appears in error messages, and
    /// names a scenario without a `name`.
    ///
    /// # Errors
    /// [`ScenarioError`] with every problem found.
    pub fn read(&self, file: &str, text: &str) -> Result<Scenario, ScenarioError> {
        self.read_for(Purpose::Run, None, file, text)
    }

    /// Like [`Services::read`], for any purpose. A version of `kafka` takes the place of the one in each `[cluster]`.
    ///
    /// # Errors
    /// [`ScenarioError`] with every problem found.
    pub fn read_for(
        &self,
        purpose: Purpose<'_>,
        kafka: Option<KafkaVersion>,
        file: &str,
        text: &str,
    ) -> Result<Scenario, ScenarioError> {
        let read = |text: &str, left_out, root| {
            read_tree(TreeOrigin { file, text, left_out, kafka }, root, purpose, self)
        };
        let unreadable = match server_properties::embed(text, file, kafka) {
            Ok((text, left_out)) => match syntax::parse(&text) {
                Ok(root) => return read(&text, left_out, root),
                Err(problems) => ScenarioError::new(file, &text, problems),
            },
            Err(error) => error,
        };

        // A second reading, with other values on the lines that stopped the first, finds the other problems.
        let broken = Vec::from_iter(unreadable.problems().map(|(line, _)| line));
        let rest = syntax::patched(text, &broken).and_then(|text| {
            let (text, left_out) = server_properties::embed(&text, file, kafka).ok()?;
            read(&text, left_out, syntax::parse_rest(&text)?).err()
        });
        let others = rest.iter().flat_map(ScenarioError::problems).filter(|(line, _)| !broken.contains(line));
        let mut all =
            Vec::from_iter(unreadable.problems().chain(others).map(|(line, what)| (line, what.to_owned())));
        all.truncate(PROBLEMS_MAX);
        all.stable_sort_by_key(|(line, _)| *line);

        let (line, what) = all.remove(0);
        Err(ScenarioError { file: file.to_owned(), line, what, more: all })
    }

    /// Validates a scenario that was built in code. `origin` stands for it in error messages.
    ///
    /// # Errors
    /// [`ScenarioError`] with every problem found.
    pub fn read_draft(&self, origin: &str, draft: &Draft) -> Result<Scenario, ScenarioError> {
        let root = Node::of_value("", draft.to_table().into(), &mut 0);
        let source = TreeOrigin { file: origin, text: "", left_out: Vec::new(), kafka: None };
        read_tree(source, root, Purpose::Run, self).map_err(|error| {
            let more = error.more.into_iter().map(|(_, what)| (0, what)).collect();
            ScenarioError { line: 0, more, ..error }
        })
    }
}

impl Scenario {
    /// Parses an edited copy of the scenario's text.
    pub(crate) fn read_edited(&self, text: &str) -> Result<Scenario, ScenarioError> {
        let read = self.known_services.read_for(Purpose::Serve, None, &self.name, text)?;
        Ok(Scenario { strict: self.strict, judges_design: self.judges_design, ..read })
    }
}

/// The origin of a tree.
struct TreeOrigin<'a> {
    file: &'a str,
    /// The file's text. A draft has none.
    text: &'a str,
    /// The part of each cluster's `properties` that was left out.
    left_out: Vec<LeftOut>,
    /// The version of Kafka that a flag asks for.
    kafka: Option<KafkaVersion>,
}

fn read_tree(
    source: TreeOrigin<'_>,
    mut root: Node,
    purpose: Purpose<'_>,
    known: &Services,
) -> Result<Scenario, ScenarioError> {
    let TreeOrigin { file, text, left_out, kafka } = source;
    let failed = |problems| ScenarioError::new(file, text, problems);
    let as_written = (!text.is_empty()).then(|| root.to_value());
    name_after_file(&mut root, file);
    if matches!(purpose, Purpose::Test(_)) || app::has(&root, "app") {
        app::add_defaults(&mut root, text.len());
    }
    if let Some(kafka) = kafka {
        clusters::set_kafka(&mut root, kafka);
    }

    let services = known.manifests().collect();
    let folder = Path::new(file).with_file_name("");
    let mut findings = Findings { source: text.to_owned(), folder, services, ..Findings::default() };
    if let Some(misplaced) = clusters::child(&mut root, "kafka").filter(|it| it.text().is_some()) {
        findings.reject(misplaced, "kafka belongs under [cluster]; move it there".to_owned());
    }
    reject_misplaced_question(&mut root, &mut findings);
    for service in known.manifests() {
        if let ServiceKind::Jobs { workers } = service.kind {
            jobs::complete(&mut root, service.table, workers, &mut findings);
        }
    }

    let Some(read) = clusters::read_each(&mut root, known, &mut findings) else {
        return Err(failed(findings.problems));
    };
    let (mut clusters, services): (Vec<Scenario>, Vec<_>) = read.into_iter().unzip();

    let nodes = root.descendants();
    findings.not_obeyed.extend(left_out.iter().flat_map(|it| it.not_obeyed.iter().cloned()));
    let mut left_out = left_out.into_iter();
    for scenario in &mut clusters {
        scenario.source = text.to_owned();
        scenario.known_services = known.clone();
        scenario.has_kafka_from_flag = kafka.is_some();
        scenario.cluster.adopt_properties(scenario.behavior(), left_out.next().unwrap_or_default());
        scenario.fit_variants();
        if promises_anything(&root) {
            scenario.adopt_promise();
        }
        if let Err(error) = scenario.machine.load(file) {
            let table = place(text, &nodes, 0, "machine");
            findings
                .problems
                .push((place(text, &nodes, table, error.culprit()), format!("machine: {error}")));
        }
    }
    for CheckError { from, mistake: Mistake { needle, what, basis } } in
        check(&mut clusters, services, purpose, &root)
    {
        if findings.problems.len() < PROBLEMS_MAX
            && !basis.is_some_and(|basis| is_unread(basis, &findings.services, &nodes, from))
        {
            findings.problems.push((place(text, &nodes, from, &needle), what));
        }
    }

    let doubts = Doubts::of(text, &root);
    if matches!(purpose, Purpose::Run | Purpose::Serve | Purpose::Test(_)) {
        let is_new = |(at, _): &(usize, String)| !nodes.iter().any(|node| node.rejected && node.at == *at);
        findings.problems.extend(doubts.problems.into_iter().filter(is_new));
    }
    if !findings.problems.is_empty() {
        return Err(failed(findings.problems));
    }

    // Code that edits a scenario's text then needs to know only one spelling.
    let mut standard = root.to_value();
    if let (Purpose::Test(_), Some(app), Some(table)) = (purpose, clusters[0].app(), standard.as_table_mut())
    {
        // An edited copy is read without the flags, and must still have the same hosts and topics.
        table.insert("app".to_owned(), vec![app.outline()].into());
    }
    if let Some(table) = standard.as_table_mut().filter(|_| !findings.not_obeyed.is_empty()) {
        // The settings themselves are gone from the text, and an edited copy must still have their reservations.
        findings.not_obeyed.extend(clusters[0].not_obeyed.clone());
        let names = Vec::from_iter(findings.not_obeyed);
        clusters.iter_mut().for_each(|scenario| scenario.not_obeyed.clone_from(&names));
        table.insert("unsupported".to_owned(), names.into());
    }
    if let Some(table) = standard.as_table().filter(|_| as_written.as_ref() != Some(&standard)) {
        let source = document(table);
        clusters.iter_mut().for_each(|scenario| scenario.source.clone_from(&source));
    }

    Scenario::acquaint(&mut clusters);
    let mut scenario = clusters.swap_remove(0);
    findings.notes.extend(doubts.notes);
    findings.notes.stable_sort();
    findings.notes.dedup();
    scenario.doubts = findings.notes.into_iter().map(|(_, note)| note).collect();
    scenario.ignored_properties = findings.ignored.into_iter().collect();
    Ok(scenario)
}

/// Lines that were added at the end of a file land in its last table.
fn reject_misplaced_question(root: &mut Node, findings: &mut Findings) {
    let Content::Table(parts) = &mut root.content else { return };
    for part in parts {
        let has_no_promise = ["cluster", "topic", "fault", "nemesis", "expect"].contains(&part.key.as_str());
        let tables = match part {
            Node { content: Content::List(entries), .. } => &mut entries[..],
            one => std::slice::from_mut(one),
        };
        for table in tables {
            for key in ["survive", "longest_outage"].into_iter().chain(has_no_promise.then_some("promise")) {
                if let Some(misplaced) = clusters::child(table, key) {
                    findings.reject(
                        misplaced,
                        format!("{key} belongs at the top of the file; move it above the first table"),
                    );
                }
            }
        }
    }
}

/// Services need the answer before they are deployed, so it comes from the tree. `trial test` judges an `[[app]]`.
fn promises_anything(root: &Node) -> bool {
    let parts = root.children().iter().filter(|part| part.key != "app");
    let promises = parts
        .flat_map(|part| [part].into_iter().chain(part.descendants()))
        .filter(|node| node.key == "promise");
    promises.filter_map(|node| node.text()?.parse::<Terms>().ok()).any(|terms| terms.delivery.is_some())
}

fn name_after_file(root: &mut Node, file: &str) {
    if let Content::Table(entries) = &mut root.content
        && entries.iter().all(|entry| fields::spelled(&entry.key, &["name"]).is_none())
    {
        let stem = Path::new(file).file_stem().unwrap_or_default().to_string_lossy();
        entries.push(Node::of_text("name", 0, &stem.replace(char::is_control, " ")));
    }
}

/// Reads the tree again and again, each time without the nodes that were rejected so far.
fn deserialize(
    root: &mut Node,
    services: &Services,
    findings: &mut Findings,
) -> Option<(Scenario, Vec<Undeployed>)> {
    while !root.rejected && findings.problems.len() < PROBLEMS_MAX {
        let scenario = Scenario::deserialize(Reader { node: root, findings });
        match scenario
            .and_then(|scenario| Ok((scenario, services.entries(&mut ServiceTables { root, findings })?)))
        {
            Ok(read) => return Some(read),
            Err(error) => findings.blame(root, error),
        };
    }
    None
}

/// Checks every variant, the default one last so that it stays selected.
fn check(
    clusters: &mut [Scenario],
    services: Vec<Vec<Undeployed>>,
    purpose: Purpose<'_>,
    root: &Node,
) -> Vec<CheckError> {
    let failed = Scenario::deploy_all(clusters, services);
    clusters.iter_mut().for_each(Scenario::introduce_writers);
    let mut errors = clusters[0].check_written_app();
    if let Purpose::Test(amend) = purpose {
        clusters[0].amend_app(amend);
    }
    Scenario::acquaint(clusters);
    if !failed.is_empty() {
        errors.extend(undeployed::check(clusters, failed, root));
        return errors;
    }

    for scenario in clusters.iter_mut() {
        errors.extend(scenario.check_brokers());
        for variant in scenario.variants.all().into_iter().rev() {
            scenario.variant = variant;
            errors.extend(scenario.check());
        }
    }
    let is_idle = |it: &Scenario| {
        it.topics.is_empty() && it.apps.is_empty() && !it.inventories().any(|it| it.makes_load)
    };
    if matches!(purpose, Purpose::Run) && clusters.iter().all(is_idle) {
        errors.push(CheckError {
            from: 0,
            mistake: Mistake::based_on(Basis::Topics, "topic", NO_TOPIC.to_owned()),
        });
    }
    errors.stable_sort();
    errors.dedup();
    errors
}

/// Returns the offset of the first key named `word` at or after `from`, or of the first such value if `word` is in
/// quotes. Falls back to the first mention of `word`, then to `from`.
fn place(text: &str, nodes: &[&Node], from: usize, word: &str) -> usize {
    let value = word.strip_prefix('"').and_then(|word| word.strip_suffix('"'));
    let matches =
        |node: &Node| if value.is_some() { node.text().as_deref() == value } else { node.key == word };
    let keys = nodes.iter().filter(|node| node.at >= from && !node.rejected && matches(node));
    let mention = || from + text.get(from..).and_then(|rest| rest.find(word)).unwrap_or(0);
    keys.map(|node| node.at).min().unwrap_or_else(mention)
}

fn line_of(text: &str, at: usize) -> usize {
    1 + text.bytes().take(at).filter(|byte| *byte == b'\n').count()
}

#[cfg(test)]
mod tests;
