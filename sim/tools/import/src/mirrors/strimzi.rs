//! Reads Strimzi's `KafkaMirrorMaker2`, with a list of `clusters` or with `target` and `source`.

use trial_mirror::{ConfigUse, config_use};
use trial_scenarios::server_properties::Configs;
use trial_text::yaml::Yaml;

use super::connectors::Trio;
use super::{Mirroring, Site};
use crate::ImportError;
use crate::connect::{strimzi_config, strimzi_workers};
use crate::fields::configs;
use crate::files::Document;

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
            source: connector(mirror, "sourceConnector", "topics"),
            checkpoint: connector(mirror, "checkpointConnector", "groups"),
            heartbeat: connector(mirror, "heartbeatConnector", "heartbeats"),
        };
        let mut shared = configs(&target.at(&["config"]));
        shared.retain(|name, _| config_use(name) != ConfigUse::Connector);
        let of_source = configs(&source.at(&["config"])).into_iter();
        let of_source = of_source.filter(|(name, _)| config_use(name) == ConfigUse::Client);
        shared.extend(of_source.map(|(name, value)| (format!("source.{name}"), value)));

        trio.add_to(mirroring, &resource.place(mirror), [site(&source), site(&target)], workers, shared)?;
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

/// Returns the config of a connector that runs, with the mirror's patterns for its `subject`.
fn connector(mirror: &Yaml, field: &str, subject: &str) -> Option<Configs> {
    let mut config = strimzi_config(&mirror.at(&[field]))?;
    for (field, name) in PATTERNS.into_iter().filter(|(_, name)| name.starts_with(subject)) {
        config.extend(mirror.at(&[field]).text().map(|pattern| (name.to_owned(), pattern)));
    }
    Some(config)
}
