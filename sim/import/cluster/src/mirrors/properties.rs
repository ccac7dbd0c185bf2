//! Reads `mm2.properties`. As in MirrorMaker, a setting counts only in the places where it is looked for.

use trial_connect_api::with_prefix;
use trial_mirror_maker::{ConfigUse, config_use, is_unobeyed};
use trial_scenarios::server_properties::Configs;
use trial_sorted::SortedSet;

use super::settings::{IDENTITY_POLICY, POLICY, SEPARATOR, converter_of, route_producers};
use super::{Flow, Mirroring, Site};
use crate::ImportError;
use crate::description::settings_note;

/// The most clusters in a file. Each pair of them is looked at.
const CLUSTERS_MAX: usize = 32;
/// The starts of the workers' settings that need no cluster's prefix, and even override those that have it.
const SHARED_BY_WORKERS: [&str; 6] =
    ["config.storage", "dedicated.mode.", "offset.storage", "status.storage", "task.", "worker."];
/// The starts of the connectors' settings that count only behind a flow's prefix.
const ONLY_OF_FLOWS: [&str; 8] = [
    "exactly.once.support",
    "header.converter.",
    "key.converter.",
    "predicates.",
    "transaction.boundary",
    "transforms.",
    "use.defaults.from",
    "value.converter.",
];

/// Tells MirrorMaker's properties from those of a server or a client.
pub(crate) fn is_of_mirror_maker(file: &Configs) -> bool {
    let has_cluster = file.keys().any(|name| name.ends_with(".bootstrap.servers"));
    has_cluster && (file.contains_key("clusters") || file.keys().any(|name| name.contains("->")))
}

pub(super) fn read(place: &str, file: &Configs, mirroring: &mut Mirroring) -> Result<(), ImportError> {
    let aliases = aliases(place, file)?;
    let mut misplaced = SortedSet::new();
    let known_flows = mirroring.flows.len();

    let pairs = aliases.iter().flat_map(|from| aliases.iter().map(move |to| (*from, *to)));
    for (from, to) in pairs.filter(|(from, to)| from != to) {
        let switch = file.get(&format!("{from}->{to}.enabled")).or(file.get("enabled"));
        if !switch.is_some_and(|it| it.eq_ignore_ascii_case("true")) {
            continue;
        }

        let site = |alias: &str| Site {
            alias: alias.to_owned(),
            bootstrap: file.get(&format!("{alias}.bootstrap.servers")).cloned().unwrap_or_default(),
        };
        let mut config = flow_config(file, &aliases, (from, to), &mut misplaced);
        let mut transforms = config.get("transforms").into_iter().flat_map(|list| list.split(','));
        let lacks = |name: &String| misplaced.contains(name) && !config.contains_key(name);
        if let Some(name) =
            transforms.find_map(|it| Some(format!("transforms.{}.type", it.trim())).filter(lacks))
        {
            let what = format!(
                "MirrorMaker does not find {name}; put {from}->{to}. before each setting of a transform"
            );
            return Err(ImportError::new(place, what));
        }

        let alias =
            file.get(&format!("{from}->{to}.source.cluster.alias")).or(file.get("source.cluster.alias"));
        if alias.is_some_and(String::is_empty) && config.get(SEPARATOR).is_some_and(String::is_empty) {
            config.insert(POLICY.to_owned(), IDENTITY_POLICY.to_owned());
            mirroring.notes.push(
                "took the empty alias and separator as IdentityReplicationPolicy, which keeps names too"
                    .to_owned(),
            );
        }
        mirroring.add(place, [site(from), site(to)], 1, config)?;
    }

    if mirroring.flows.len() == known_flows {
        let what =
            format!("MirrorMaker would copy nothing; add {}->{}.enabled = true", aliases[0], aliases[1]);
        return Err(ImportError::new(place, what));
    }
    misplaced.extend(file.keys().filter(|name| names_unknown_flow(name, &aliases)).cloned());
    if !misplaced.is_empty() {
        let names = Vec::from_iter(misplaced).join(", ");
        mirroring.notes.push(format!(
            "left out, since MirrorMaker does not look for them there either (a worker's or client's setting needs \
             its cluster's alias in front, and a connector's needs the flow's, or for most of them none): {names}"
        ));
    }
    let flows = &mirroring.flows[known_flows..];
    let idle =
        file.keys().filter(|name| !names_unknown_flow(name, &aliases) && is_idle(name, &aliases, flows));
    mirroring.notes.extend(settings_note("no enabled flow reads them", &Vec::from_iter(idle.cloned())));
    mirroring.notes.push(
        "assumed one MirrorMaker process; if you run more, set `workers` in each [[mirror]]".to_owned(),
    );
    Ok(())
}

fn aliases<'a>(place: &str, file: &'a Configs) -> Result<Vec<&'a str>, ImportError> {
    let mut aliases: Vec<&str> = Vec::new();
    for alias in file.get("clusters").into_iter().flat_map(|list| list.split(',')).map(str::trim) {
        if !alias.is_empty() && !aliases.contains(&alias) && aliases.len() <= CLUSTERS_MAX {
            aliases.push(alias);
        }
    }

    if !(2..=CLUSTERS_MAX).contains(&aliases.len()) {
        let what =
            format!("clusters: expected 2 to {CLUSTERS_MAX} aliases between commas, as in clusters = A, B");
        return Err(ImportError::new(place, what));
    }
    Ok(aliases)
}

fn names_unknown_flow(name: &str, aliases: &[&str]) -> bool {
    name.split_once("->").is_some_and(|(from, rest)| {
        !aliases.contains(&from) || !aliases.iter().any(|to| rest.starts_with(&format!("{to}.")))
    })
}

/// Returns true for a setting of a flow that is off, of a cluster without flows, or of the workers of a mere source.
fn is_idle(name: &str, aliases: &[&str], flows: &[Flow]) -> bool {
    let behind = |prefix: &str| name.strip_prefix(prefix)?.strip_prefix('.');
    if let Some((_, rest)) = name.split_once("->") {
        let is_switch = aliases.iter().any(|to| rest == format!("{to}.enabled"));
        return !is_switch && flows.iter().all(|flow| behind(&flow.name()).is_none());
    }

    let reads =
        |flow: &Flow| behind(&flow.to).is_some() || behind(&flow.from).is_some_and(|it| !is_of_workers(it));
    aliases.iter().any(|alias| behind(alias).is_some()) && !flows.iter().any(reads)
}

fn is_of_workers(name: &str) -> bool {
    config_use(name) == ConfigUse::Worker || converter_of(name).is_some()
}

/// Collects the settings of one flow. Later places override earlier ones.
fn flow_config(
    file: &Configs,
    aliases: &[&str],
    (from, to): (&str, &str),
    misplaced: &mut SortedSet<String>,
) -> Configs {
    let mut config = Configs::new();
    for (side, alias) in [("source", from), ("target", to)] {
        for (name, value) in with_prefix(file, &format!("{alias}.")) {
            let is_of_client = ["admin.", "consumer.", "producer."].iter().any(|it| name.starts_with(it));
            if is_of_client {
                config.insert(format!("{side}.{name}"), value);
            } else if is_of_workers(&name) {
                config.extend((alias == to).then_some((name, value)));
            } else if matches!(config_use(&name), ConfigUse::Connector | ConfigUse::Client)
                || is_unobeyed(&name, &value)
            {
                misplaced.insert(format!("{alias}.{name}"));
            } else {
                config.insert(name, value);
            }
        }
    }

    let has_prefix = |name: &str| {
        name.contains("->") || aliases.iter().any(|alias| name.starts_with(&format!("{alias}.")))
    };
    for (name, value) in file.iter().filter(|(name, _)| *name != "clusters" && !has_prefix(name)) {
        let is_shared = SHARED_BY_WORKERS.iter().any(|start| name.starts_with(start));
        let needs_alias = matches!(config_use(name), ConfigUse::Worker | ConfigUse::Client) && !is_shared;
        if needs_alias || ONLY_OF_FLOWS.iter().any(|start| name.starts_with(start)) {
            misplaced.insert(name.clone());
        } else {
            config.insert(name.clone(), value.clone());
        }
    }

    let prefix = format!("{from}->{to}.");
    for (name, value) in with_prefix(file, &prefix) {
        if config_use(&name) == ConfigUse::Worker {
            misplaced.insert(format!("{prefix}{name}"));
        } else {
            config.insert(name, value);
        }
    }
    config.remove("enabled");

    let idle = route_producers(&mut config, with_prefix(file, &format!("{to}.producer.")));
    misplaced.extend(idle.iter().map(|name| format!("{prefix}{name}")));
    config
}
