//! Describes the clusters behind MirrorMaker's aliases, from the other files or by assumption.
//!
//! Each alias becomes a cluster in a region of its own, 35 ms from the others. If MirrorMaker runs on a plain Connect
//! cluster, the import also needs the workers' properties. `--cluster` imports one cluster without its mirrors.

use super::Site;
use crate::description::{BROKERS_ASSUMED, BROKERS_MAX, Description};
use crate::sources::Sources;
use crate::{ImportError, ImportOptions};

/// Describes a site. Its topics are those that the files give it, if any.
pub(super) fn describe(
    site: &Site,
    sources: &Sources,
    options: &ImportOptions,
) -> Result<Description, ImportError> {
    let alias = &site.alias;
    let named = sources.kafka_names();
    let is_behind = |name: &&String| site.bootstrap.trim().starts_with(&format!("{name}-kafka-"));
    let chosen = named.iter().find(is_behind).or(named.iter().find(|name| *name == alias));

    let mut cluster = match chosen {
        Some(name) => sources.of_kafka(name).describe(options)?,
        None if named.is_empty() => sources.clone().describe(options)?,
        None => Description::default(),
    };

    if cluster.nodes.is_empty() {
        let addresses = site.bootstrap.split(',').count().min(BROKERS_MAX as usize) as u32;
        cluster.assume_nodes(alias, options.brokers.unwrap_or(addresses.max(BROKERS_ASSUMED)));
    } else if chosen.is_none() {
        cluster
            .notes
            .harmless()
            .push(format!("assumed that {alias} is like the cluster that the other files describe"));
    }
    Ok(cluster)
}
