//! Reads Strimzi's `KafkaMirrorMaker2`, with a list of `clusters` or with `target` and `source`.

use trial_scenarios::server_properties::Configs;
use trial_text::yaml::Yaml;

use super::connectors::Trio;
use super::{Mirroring, Site};
use crate::ImportError;
use crate::connect::{strimzi_config, strimzi_workers};
use crate::description::settings_note;
use crate::documents::Document;
use crate::fields::configs;

/// The fields of a mirror that override a setting of its connectors.
const PATTERNS: [(&str, &str); 6] = [
    ("topicsPattern", "topics"),
    ("topicsBlacklistPattern", "topics.exclude"),
    ("topicsExcludePattern", "topics.exclude"),
    ("groupsPattern", "groups"),
    ("groupsBlacklistPattern", "groups.exclude"),
    ("groupsExcludePattern", "groups.exclude"),
];

pub(super) fn read(resource: &Document, mirroring: &mut Mirroring) -> Result<(), ImportError> {
    let spec = resource.yaml.at(&["spec"]);
    let workers = strimzi_workers(resource)?;

    for mirror in spec.at(&["mirrors"]).items() {
        let source = cluster(resource, mirror.at(&["source"]), &mirror.at(&["sourceCluster"]))?;
        let target_alias = [mirror.at(&["targetCluster"]), spec.at(&["connectCluster"])];
        let target_alias = target_alias.iter().find(|alias| alias.is_set()).unwrap_or(&target_alias[0]);
        let target = cluster(resource, spec.at(&["target"]), target_alias)?;

        let trio = Trio {
            source: connector(mirror, "sourceConnector", &["topics"]),
            checkpoint: connector(mirror, "checkpointConnector", &["groups", "topics"]),
            heartbeat: connector(mirror, "heartbeatConnector", &[]),
        };

        // Strimzi passes these on behind `source.cluster.`, where MirrorMaker reads only addresses and logins.
        let why = "in the config of a source cluster, settings other than logins have no effect; move them to the \
                   connector's config";
        let of_source = Vec::from_iter(configs(&source.at(&["config"])).into_keys());
        mirroring.notes.extend(settings_note(why, &of_source));

        let restarted = mirror.fields().filter(|(_, connector)| connector.at(&["autoRestart"]).is_set());
        let restarted = Vec::from_iter(restarted.map(|(field, _)| format!("{field}.autoRestart")));
        mirroring.notes.extend(settings_note("a failed task of a [[mirror]] stays failed", &restarted));

        let of_workers = configs(&target.at(&["config"]));
        trio.add_to(mirroring, &resource.place(mirror), [site(&source), site(&target)], workers, of_workers)?;
    }
    Ok(())
}

/// Returns the cluster that stands in its place, or else the one in `clusters` with this alias.
fn cluster(resource: &Document, in_place: Yaml, alias: &Yaml) -> Result<Yaml, ImportError> {
    if in_place.at(&["alias"]).is_set() {
        return Ok(in_place);
    }

    let clusters = resource.yaml.at(&["spec", "clusters"]);
    let wanted = alias.text();
    let found =
        clusters.items().iter().find(|cluster| wanted.is_some() && cluster.at(&["alias"]).text() == wanted);
    found.cloned().ok_or_else(|| {
        let what = wanted
            .map_or("a mirror needs a source and a target, each with an alias".to_owned(), |alias| {
                format!("spec.clusters has no alias {alias:?}")
            });
        ImportError::new(resource.place(alias), what)
    })
}

fn site(cluster: &Yaml) -> Site {
    let text = |field| cluster.at(&[field]).text().unwrap_or_default();
    Site { alias: text("alias"), bootstrap: text("bootstrapServers") }
}

/// Returns the config of a connector that runs, with the mirror's patterns for its `subjects`.
fn connector(mirror: &Yaml, field: &str, subjects: &[&str]) -> Option<Configs> {
    let mut config = strimzi_config(&mirror.at(&[field]))?;
    for (field, name) in
        PATTERNS.into_iter().filter(|(_, name)| subjects.iter().any(|it| name.starts_with(it)))
    {
        config.extend(mirror.at(&[field]).text().map(|pattern| (name.to_owned(), pattern)));
    }
    Some(config)
}
