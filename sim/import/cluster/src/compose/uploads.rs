//! Finds the connectors that a container's script gives to Connect's REST API.
//!
//! Such a connector reaches no real database or other system, so of the sources only Datagen writes records. None of a
//! script's records, schemas or SQL are sent.

use trial_import_shell::{Upload, is_known};
use trial_service_api::ConfigFile;

use super::broker::Container;
use super::project::Content;
use crate::connect::Connector;
use crate::description::{Companions, Description};

/// Returns true if the container's script sends Connect a connector.
pub(super) fn has_connectors(container: &Container) -> bool {
    container.trace.uploads.iter().any(is_connector)
}

fn is_connector(Upload { url, body }: &Upload) -> bool {
    url.contains("/connectors")
        || (!is_known(url) && body.as_ref().is_some_and(|it| it.contains("connector.class")))
}

/// Adds the connectors of `sender`. A schema file that one names is looked for in the mounts of all `containers`.
pub(super) fn add_connectors(
    sender: &Container,
    containers: &[&Container],
    found: &mut Companions,
    cluster: &mut Description,
) {
    let owner = &sender.service.name;
    for upload in &sender.trace.uploads {
        if !is_connector(upload) {
            if ["/subjects", "/config", "/ksql", "/topics"].iter().any(|path| upload.url.contains(path)) {
                cluster.notes.harmless().push(format!(
                    "{owner}: left out its HTTP requests other than for connectors; send them yourself"
                ));
            }
            continue;
        }

        match connector(upload, containers) {
            // A loop that waits for Connect sends the same one again.
            Ok(new) if found.connectors.iter().any(|known| known.config == new.config) => {}
            Ok(new) => {
                // A PUT replaces the config, while a second POST is refused.
                found
                    .connectors
                    .retain(|known| known.name() != new.name() || !upload.url.contains("/config"));
                found.connectors.push(new);
            }
            Err(why) => {
                cluster
                    .notes
                    .harmless()
                    .push(format!("{owner}: left out a connector that it creates: {why}"));
                cluster.not_obeyed.insert(format!("a connector of {owner}"));
            }
        }
    }
}

fn connector(Upload { url, body }: &Upload, containers: &[&Container]) -> Result<Connector, String> {
    let body = body.as_deref().ok_or("its config is not among the mounted files, or the script edits it")?;
    if !body.trim_start().starts_with('{') {
        return Err("only a run could tell its config".to_owned());
    }
    let ConfigFile { mut config, initial_state } = ConfigFile::parse(body)?;
    if initial_state.is_some_and(|state| !state.eq_ignore_ascii_case("running")) {
        return Err("it is paused or stopped".to_owned());
    }

    let in_url = url
        .split_once("/connectors/")
        .and_then(|(_, rest)| rest.trim_end_matches('/').strip_suffix("/config"));
    config.extend(in_url.filter(|name| is_known(name)).map(|name| ("name".to_owned(), name.to_owned())));

    // The connector counts as lying beside its schema, where `adapt` looks.
    let schema =
        config.get("schema.filename").and_then(|path| containers.iter().find_map(|it| it.mounts.find(path)));
    let place =
        if let Some(Content::File(path)) = schema { path.display().to_string() } else { String::new() };
    Ok(Connector::new(place, config))
}
