//! Makes one flow of MirrorMaker's three connectors, each of which has a config of its own on a Connect cluster.

use trial_connect_api::with_prefix;
use trial_mirror_maker::{CHECKPOINT_FILTERS, ConfigUse, config_use};
use trial_scenarios::server_properties::Configs;
use trial_sorted::SortedMap;

use super::settings::{converter_of, route_producers};
use super::{Mirroring, Site};
use crate::ImportError;
use crate::connect::{ConnectSetup, Connector};
use crate::description::settings_note;

/// The starts of the settings that only the checkpoint connector acts on.
const OF_CHECKPOINTS: [&str; 6] = [
    "checkpoints.",
    "emit.checkpoints.",
    "group.filter.",
    "groups",
    "refresh.groups.",
    "sync.group.offsets.",
];
/// The same for the heartbeat connector.
const OF_HEARTBEATS: [&str; 2] = ["emit.heartbeats.", "heartbeats.topic."];
/// The settings by which the checkpoint connector finds the work of the source connector, with their defaults.
const AGREED: [(&str, &str); 3] = [
    ("offset-syncs.topic.location", "source"),
    ("replication.policy.class", "org.apache.kafka.connect.mirror.DefaultReplicationPolicy"),
    ("replication.policy.separator", "."),
];

/// The configs of the connectors of one flow that exist.
#[derive(Default)]
pub(super) struct Trio {
    pub source: Option<Configs>,
    pub checkpoint: Option<Configs>,
    pub heartbeat: Option<Configs>,
}

/// Returns true for one of MirrorMaker's connectors.
pub(crate) fn is_of_mirror(connector: &Connector) -> bool {
    Trio::default().slot(connector).is_some()
}

pub(super) fn read(
    connectors: &[Connector],
    connect: &ConnectSetup,
    mirroring: &mut Mirroring,
) -> Result<(), ImportError> {
    let mut flows: SortedMap<[String; 2], (&Connector, Trio)> = SortedMap::new();
    for connector in connectors {
        let aliases = ["source", "target"].map(|side| site(&connector.config, side).alias);
        let (_, trio) = flows.entry(aliases).or_insert_with(|| (connector, Trio::default()));

        let mut config = connector.config.clone();
        config.retain(|name, _| {
            !name.ends_with(".cluster.alias") && name != "name" && name != "connector.class"
        });
        if trio.slot(connector).is_some_and(|slot| slot.replace(config).is_some()) {
            let what = "another connector of this class has the same two clusters; import one of them";
            return Err(ImportError::new(&connector.place, what));
        }
    }

    for (first, trio) in flows.into_values() {
        let ends = ["source", "target"].map(|side| site(&first.config, side));
        let workers = connect.workers_of(first);
        let count = workers.and_then(|it| it.count).unwrap_or(1);
        trio.add_to(
            mirroring,
            &first.place,
            ends,
            count,
            workers.map(|it| it.config.clone()).unwrap_or_default(),
        )?;
    }
    Ok(())
}

fn site(config: &Configs, side: &str) -> Site {
    let setting = |name: &str| config.get(&format!("{side}.cluster.{name}")).cloned();
    Site {
        alias: setting("alias").unwrap_or_else(|| side.to_owned()),
        bootstrap: setting("bootstrap.servers").unwrap_or_default(),
    }
}

impl Trio {
    fn slot(&mut self, connector: &Connector) -> Option<&mut Option<Configs>> {
        match connector.class().rsplit('.').next()?.trim_end_matches("Connector") {
            "MirrorSource" => Some(&mut self.source),
            "MirrorCheckpoint" => Some(&mut self.checkpoint),
            "MirrorHeartbeat" => Some(&mut self.heartbeat),
            _ => None,
        }
    }

    /// Adds the flow, in which each setting comes from the connector that acts on it.
    pub fn add_to(
        self,
        mirroring: &mut Mirroring,
        place: &str,
        ends: [Site; 2],
        workers: u32,
        of_workers: Configs,
    ) -> Result<(), ImportError> {
        let name = format!("{}->{}", ends[0].alias, ends[1].alias);
        let Some(mut config) = self.source else {
            mirroring.notes.push(format!("left out {name}: without a source connector it copies no records"));
            return Ok(());
        };

        let is_enabled =
            |config: &Configs| config.get("enabled").is_none_or(|it| !it.eq_ignore_ascii_case("false"));
        let mut checkpoint =
            self.checkpoint.filter(|it| is_enabled(it) && agrees(&name, &config, it, &mut mirroring.notes));
        if let Some(checkpoint) = &mut checkpoint {
            for filter in CHECKPOINT_FILTERS {
                let own = checkpoint.remove(filter).filter(|own| config.get(filter) != Some(own));
                checkpoint.extend(own.map(|patterns| (format!("checkpoints.{filter}"), patterns)));
            }
        }

        let mut misplaced = Vec::new();
        let others = [
            ("checkpoint", checkpoint, &OF_CHECKPOINTS[..], "emit.checkpoints.enabled"),
            ("heartbeat", self.heartbeat, &OF_HEARTBEATS[..], "emit.heartbeats.enabled"),
        ];
        for (kind, own, starts, switch) in others {
            let is_own = |name: &String| starts.iter().any(|start| name.starts_with(start));
            let mut own = own.unwrap_or_else(|| Configs::from([(switch.to_owned(), "false".to_owned())]));
            let strays = config.extract_if(.., |name, _| is_own(name));
            misplaced
                .extend(strays.filter(|(name, value)| own.get(name) != Some(value)).map(|(name, _)| name));
            config.extend(own.extract_if(.., |name, _| is_own(name)));

            own.retain(|name, value| config.get(name) != Some(value));
            let why =
                format!("the {kind} connector of {name} ignores them, or gets the source connector's here");
            mirroring.notes.extend(settings_note(&why, &Vec::from_iter(own.into_keys())));
        }

        if !misplaced.is_empty() {
            let why =
                "the source connector ignores them; they belong to the checkpoint or heartbeat connector";
            mirroring.notes.push(format!("left out of {name} ({why}): {}", misplaced.join(", ")));
        }
        add_workers(&mut config, of_workers, mirroring);
        mirroring.add(place, ends, workers, config)
    }
}

/// Adds the workers' settings to those of the connectors, and drops what either has in vain.
fn add_workers(config: &mut Configs, of_workers: Configs, mirroring: &mut Mirroring) {
    let mut misplaced = route_producers(config, with_prefix(&of_workers, "producer."));
    misplaced
        .extend(config.extract_if(.., |name, _| config_use(name) == ConfigUse::Worker).map(|(name, _)| name));
    let why = "a connector ignores them; set them on the workers, or use producer.override. for the copies";
    mirroring.notes.extend(settings_note(why, &misplaced));

    let mut idle = Vec::new();
    let mut converters = Vec::new();
    for (name, value) in of_workers.into_iter().filter(|(name, _)| !name.starts_with("producer.")) {
        // Each mirror gets workers of its own, which cannot share their topics.
        let names_storage = name.ends_with(".storage.topic") || name.ends_with(".filename");
        if config_use(&name) == ConfigUse::Worker && !names_storage {
            config.insert(name, value);
        } else if converter_of(&name) == Some(&name) && !config.contains_key(&name) {
            converters.extend((!value.ends_with("ByteArrayConverter")).then_some(name));
        } else {
            idle.push(name);
        }
    }

    mirroring.notes.extend(settings_note("on the workers, they do not decide what is copied", &idle));
    let why = "the workers' converters change the copies; give the connectors ByteArrayConverter";
    mirroring.notes.extend(settings_note(why, &converters));
    mirroring.not_obeyed.extend(converters);
}

/// Returns false, with a note, if the checkpoint connector cannot translate what the source connector copies.
fn agrees(flow: &str, source: &Configs, checkpoint: &Configs, notes: &mut Vec<String>) -> bool {
    let differs = |(name, default): &(&str, &str)| {
        let [ours, theirs] =
            [source, checkpoint].map(|config| config.get(*name).map_or(*default, String::as_str));
        ours != theirs
    };
    let differing = AGREED.iter().find(|setting| differs(setting));
    notes.extend(differing.map(|(name, _)| {
        format!(
            "left out the checkpoint connector of {flow}: its {name} differs from the source connector's, so it \
             translates no offsets for the copied topics; give both the same"
        )
    }));
    differing.is_none()
}
