//! Brings the entries of jobs, such as connectors, into one form: a name, a table of settings, and workers to run them.

use trial_service_api::ConfigFile;
use trial_sorted::SortedSet;

use super::clusters::child;
use super::configs::join_dotted_keys;
use super::fields::spelled;
use super::files::read_for_scenario;
use super::findings::Findings;
use super::lenient::ReadError;
use super::tree::{Content, Node};

/// Takes in the files of the table `jobs`, and adds the table `workers` to each cluster that has jobs but lacks it.
pub(super) fn complete(root: &mut Node, jobs: &'static str, workers: &'static str, findings: &mut Findings) {
    let first = field(root, "cluster")
        .and_then(|clusters| items(clusters).first())
        .and_then(|it| text_of(it, "name"));
    let home = |entry: &Node| text_of(entry, "cluster").or(first.clone()).map(|name| name.to_lowercase());
    let mut staffed: SortedSet<_> = field(root, workers).map_or(&[][..], items).iter().map(home).collect();

    let mut implied = Vec::new();
    for entry in child(root, jobs).map(as_list).into_iter().flatten() {
        if let Err(error) = take_in(entry, findings) {
            findings
                .problems
                .push((field(entry, "file").map_or(entry.at, |file| file.at), format!("{jobs}: {error}")));
            entry.rejected = true;
        }
        if staffed.insert(home(entry)) {
            let cluster = Vec::from_iter(field(entry, "cluster").cloned());
            implied.push(Node::new(workers, entry.at, Content::Table(cluster)));
        }
    }

    let Some(at) = implied.first().map(|entry| entry.at) else { return };
    if let Some(written) = child(root, workers) {
        as_list(written).extend(implied);
    } else if let Content::Table(tables) = &mut root.content {
        tables.push(Node::new(workers, at, Content::List(implied)));
    }
}

/// Moves the settings of an entry's file or pasted text into its `config`, and their `name` into the entry.
fn take_in(entry: &mut Node, findings: &Findings) -> Result<(), ReadError> {
    let mut read = Vec::new();
    if let Some(file) = field(entry, "file") {
        let name =
            file.text().ok_or_else(|| ReadError::Invalid("file must be the name of a file".to_owned()))?;
        let text = read_for_scenario(&findings.folder.join(name.trim()), &findings.folder)?;
        read.push((
            file.at,
            ConfigFile::parse(&text).map_err(|why| ReadError::Invalid(format!("{name}: {why}")))?,
        ));
    }

    let mut config =
        field(entry, "config").cloned().unwrap_or(Node::new("config", entry.at, Content::Table(Vec::new())));
    if let Some(text) = config.text() {
        read.push((
            config.at,
            ConfigFile::parse(&text).map_err(|why| ReadError::Invalid(format!("config: {why}")))?,
        ));
        config.content = Content::Table(Vec::new());
    }
    join_dotted_keys(&mut config);
    let (Content::Table(fields), Content::Table(settings)) = (&mut entry.content, &mut config.content) else {
        return Ok(());
    };

    for (at, file) in read.into_iter().rev() {
        let unset: Vec<_> =
            file.config.iter().filter(|(key, _)| settings.iter().all(|it| it.key != **key)).collect();
        settings.extend(unset.into_iter().map(|(key, value)| Node::of_text(key, at, value)));
        fill(
            fields,
            file.initial_state.map(|state| Node::of_text("initial_state", at, &state)),
            "initial_state",
        );
    }
    fill(fields, settings.extract_if(.., |setting| setting.key == "name").next(), "name");

    fields.retain(|field| spelled(&field.key, &["file", "config"]).is_none());
    fields.push(config);
    Ok(())
}

/// Adds a field, unless the entry has it.
fn fill(fields: &mut Vec<Node>, value: Option<Node>, key: &'static str) {
    if fields.iter().all(|field| spelled(&field.key, &[key]).is_none()) {
        fields.extend(value);
    }
}

fn field<'a>(table: &'a Node, key: &'static str) -> Option<&'a Node> {
    table.children().iter().find(|field| spelled(&field.key, &[key]).is_some())
}

fn text_of(table: &Node, key: &'static str) -> Option<String> {
    field(table, key)?.text()
}

/// Returns the items of a list, or the one table that stands for it.
fn items(list: &Node) -> &[Node] {
    if let Content::List(items) = &list.content { items } else { std::slice::from_ref(list) }
}

fn as_list(list: &mut Node) -> &mut Vec<Node> {
    if !matches!(list.content, Content::List(_)) {
        list.content = Content::List(vec![list.clone()]);
    }
    let Content::List(items) = &mut list.content else { unreachable!("it was just made a list") };
    items
}
