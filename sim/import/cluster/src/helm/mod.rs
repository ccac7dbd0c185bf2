//! Reads values for Bitnami's kafka chart, as its templates do.
//!
//! Bitnami's values may stand at the top, under a parent chart's `kafka:`, or in a release of Flux or Argo
//! CD. Later files override earlier ones. The keys tell which layout applies (version 23 or older, 24 to 31,
//! or 32), and a note names it and the keys that it ignores.

mod layouts;
mod provisioning;
mod values;

use trial_scenarios::server_properties::Configs;
use trial_text::yaml::Yaml;

use crate::description::{BROKERS_MAX, Description, Node, release};
use crate::fields::{self, config_value, scalar};
use crate::images::Maker;
use crate::kubernetes::{ZONE_LABELS, pinned_zones, warn_of_unused_racks};
use crate::notes::Gap;
use crate::{ImportError, properties};
use layouts::{Layout, OLD_SETTINGS};
use values::Values;

pub(crate) use values::Source;

/// The first version whose default is KRaft.
const KRAFT_SINCE: u32 = 22;
/// Values that name configs kept elsewhere in Kubernetes.
const REFERENCES: [&str; 4] =
    ["existingConfigmap", "existingSecretConfig", "extraEnvVarsCM", "extraEnvVarsSecret"];
const KEPT_ELSEWHERE: &str = "kept in Kubernetes, so your configs may differ";

pub(crate) fn read(sources: &[Source], cluster: &mut Description) -> Result<(), ImportError> {
    let values = Values(sources);
    if values.switch(&["enabled"]) == Some(false) {
        let what = "the kafka chart is switched off; add the values file that sets enabled: true";
        return Err(ImportError::new(values.place(&["enabled"]), what));
    }

    let version = sources.iter().find_map(|source| source.version);
    let layout = version.map_or_else(|| Layout::guess(&values), Layout::of_version);
    cluster.notes.harmless().push(match version {
        Some(version) => format!("took the defaults of Bitnami's kafka chart, version {version}"),
        None => format!("assumed Bitnami's kafka chart, version {}, and its defaults", layout.versions()),
    });
    cluster.leave_out_settings(
        Gap::Harmless,
        "that version of the chart ignores them",
        &layout.ignored_keys(&values),
    );
    if sources.iter().any(|source| source.has_values_elsewhere) {
        cluster.leave_out(Gap::Files, KEPT_ELSEWHERE, &["valuesFrom".to_owned()]);
    }
    cluster.has_zones =
        values.has(&["brokerRackAssignment"]) || values.has(&["brokerRackAwareness", "enabled"]);

    let chart = Chart { values, layout, version };
    chart.add_nodes(cluster)?;
    warn_of_unused_racks("the chart's rack awareness", cluster);
    let tagged = chart.values.at(&["image", "tag"]).text().and_then(|tag| release(&tag));
    cluster.set_release(tagged.unwrap_or(layout.release()));
    provisioning::read(&chart.values, cluster)
}

struct Chart<'a> {
    values: Values<'a>,
    layout: Layout,
    version: Option<u32>,
}

impl Chart<'_> {
    fn add_nodes(&self, cluster: &mut Description) -> Result<(), ImportError> {
        let values = &self.values;
        let has_kraft = self.has_kraft();
        if self.layout == Layout::Flat {
            let roles =
                values.at(&["kraft", "processRoles"]).text().unwrap_or("broker,controller".to_owned());
            self.add_pool(&[], 1, if has_kraft { &roles } else { "broker" }, cluster)?;
        } else {
            let is_dedicated = values.switch(&["controller", "controllerOnly"]) == Some(true);
            if has_kraft {
                self.add_pool(
                    &["controller"],
                    3,
                    if is_dedicated { "controller" } else { "broker,controller" },
                    cluster,
                )?;
            }
            self.add_pool(&["broker"], 0, "broker", cluster)?;
        }
        if !cluster.nodes.iter().any(|node| node.is_broker) {
            let what = "these values give no brokers; set broker.replicaCount, or add the file that does";
            return Err(ImportError::new(values.place(&[]), what));
        }

        if !has_kraft {
            let external = values.at(&["externalZookeeper", "servers"]).texts().join(",");
            let is_external = !external.is_empty() && values.switch(&["zookeeper", "enabled"]) != Some(true);
            let own = values.count(&["zookeeper", "replicaCount"], 1..=BROKERS_MAX)?.unwrap_or(1);
            cluster.replace_zookeeper(if is_external { external.split(',').count() } else { own as usize });
        }
        Ok(())
    }

    fn has_kraft(&self) -> bool {
        let values = &self.values;
        let zookeeper = values
            .switch(&["zookeeper", "enabled"])
            .filter(|is_on| *is_on || !values.has(&["externalZookeeper", "servers"]));
        match (self.layout, values.switch(&["kraft", "enabled"])) {
            (Layout::Override, _) => true,
            (_, Some(false)) => false,
            (Layout::ExtraConfig, _) => {
                let has_zookeeper = zookeeper == Some(true) || values.has(&["externalZookeeper", "servers"]);
                !has_zookeeper
                    || values.at(&["controller", "replicaCount"]).text().is_none_or(|count| count != "0")
            }
            (Layout::Flat, Some(true)) => true,
            (Layout::Flat, None) => {
                zookeeper.map_or(self.version.is_some_and(|version| version >= KRAFT_SINCE), |is_on| !is_on)
            }
        }
    }

    /// Adds the pods whose values are under `pool`.
    fn add_pool(
        &self,
        pool: &[&str],
        default_count: u32,
        roles: &str,
        cluster: &mut Description,
    ) -> Result<(), ImportError> {
        let values = &self.values;
        let count = values.count(&under(pool, &["replicaCount"]), 0..=BROKERS_MAX)?.unwrap_or(default_count);
        if count == 0 {
            return Ok(());
        }

        let mut config = self.config(pool, cluster)?;
        config.insert("process.roles".to_owned(), roles.to_owned());
        let node = properties::node(values.place(pool), config);
        let mut zones = self.zones(pool).into_iter().cycle();
        cluster.has_zones |= node.rack.is_some();
        cluster.nodes.extend((0..count).map(|_| Node {
            id: None,
            rack: node.rack.clone().or(zones.next()),
            ..node.clone()
        }));

        if values.switch(&under(pool, &["persistence", "enabled"])) == Some(false) {
            cluster.warn_of_ephemeral_storage(&under(pool, &["persistence.enabled is false"]).join("."));
        }
        let references = REFERENCES.iter().flat_map(|key| [vec![*key], under(pool, &[key])]);
        let mut references: Vec<String> =
            references.filter(|path| values.has(path)).map(|path| path.join(".")).collect();
        references.dedup();
        cluster.leave_out(Gap::Files, KEPT_ELSEWHERE, &references);

        let commands = ["command", "args"].map(|key| under(pool, &[key]));
        let commands = commands.iter().filter(|path| values.has(path)).map(|path| path.join("."));
        cluster.leave_out(
            Gap::Files,
            "not followed, so any configs that they override are missing",
            &Vec::from_iter(commands),
        );
        Ok(())
    }

    fn config(&self, pool: &[&str], cluster: &mut Description) -> Result<Configs, ImportError> {
        let values = &self.values;
        let both = |key| if pool.is_empty() { vec![vec![key]] } else { vec![vec![key], under(pool, &[key])] };
        let whole = both("config").into_iter().rfind(|path| values.has(path));
        let variables = both("extraEnvVars").iter().flat_map(|path| environment(&values.at(path))).collect();
        let mut translation = Maker::Bitnami.translate(&variables);

        let mut config = whole.as_ref().map(|path| self.properties(path)).transpose()?.unwrap_or_default();
        let mut additions = Vec::new();
        match self.layout {
            Layout::Flat if whole.is_none() => {
                config = self.flat_settings();
                config.append(&mut translation.config);
                cluster.leave_out_settings(
                    Gap::Harmless,
                    Maker::Bitnami.prefix_rule(),
                    &std::mem::take(&mut translation.ignored),
                );
            }
            Layout::Flat => {
                cluster.leave_out_settings(Gap::Harmless, "`config` replaces them", &self.given_settings())
            }
            Layout::ExtraConfig if whole.is_some() => {
                let extras = [both("extraConfig"), both("extraConfigYaml")].concat();
                let extras = extras.iter().filter(|path| values.has(path)).map(|path| path.join("."));
                cluster.leave_out_settings(Gap::Harmless, "`config` replaces them", &Vec::from_iter(extras));
            }
            Layout::ExtraConfig => additions = [both("extraConfig"), both("extraConfigYaml")].concat(),
            Layout::Override => additions = both("overrideConfiguration"),
        }

        additions.extend(both("secretConfig").into_iter().rfind(|path| values.has(path)));
        for path in additions {
            config.extend(self.properties(&path)?);
        }

        // The chart mounts a finished properties file, and the image then skips its variables.
        let unused: Vec<String> = translation.config.into_keys().chain(translation.ignored).collect();
        cluster.leave_out_settings(
            Gap::Harmless,
            "with this chart, the image ignores configs in extraEnvVars",
            &unused,
        );
        Ok(config)
    }

    /// Reads configs from a mapping, or from the text of a properties file.
    fn properties(&self, path: &[&str]) -> Result<Configs, ImportError> {
        let place = self.values.place(path);
        let Some(text) = self.values.at(path).text() else {
            if self.values.has(path) && self.values.fields(path).is_empty() {
                return Err(ImportError::new(
                    place,
                    format!("{}: expected a mapping or a text, not a list", path.join(".")),
                ));
            }
            return Ok(self
                .values
                .fields(path)
                .into_iter()
                .map(|(name, value)| (name, config_value(&value)))
                .collect());
        };
        if self.layout != Layout::Override || path.ends_with(&["secretConfig"]) || text.trim().is_empty() {
            return properties::embedded(&place, &text);
        }

        match Yaml::documents(&text).ok().and_then(|mut documents| documents.pop()) {
            Some(mapping) if mapping.fields().next().is_some() => Ok(fields::configs(&mapping)),
            // Only the older versions take a whole properties file, and the keys may not have told.
            _ if path.ends_with(&["config"]) && self.version.is_none() => properties::embedded(&place, &text),
            _ => Err(ImportError::new(
                place,
                format!("{}: the chart reads this as YAML; write `name: value`", path.join(".")),
            )),
        }
    }

    fn flat_settings(&self) -> Configs {
        let settings = OLD_SETTINGS.iter().filter_map(|setting| {
            let given = self.values.at(&[setting.key]);
            // A leading underscore keeps Helm from printing a large number as a float.
            let given = given.is_set().then(|| config_value(&given).trim_start_matches('_').to_owned());
            Some((setting.config.to_owned(), given.or(setting.default.map(str::to_owned))?))
        });
        settings.collect()
    }

    fn given_settings(&self) -> Vec<String> {
        let given = OLD_SETTINGS.iter().filter(|setting| self.values.at(&[setting.key]).is_set());
        given.map(|setting| setting.key.to_owned()).collect()
    }

    fn zones(&self, pool: &[&str]) -> Vec<String> {
        let at = |path: &[&str]| self.values.at(&under(pool, path));
        if let Some(zone) = ZONE_LABELS.iter().find_map(|label| at(&["nodeSelector", label]).text()) {
            return vec![zone];
        }
        if self.values.has(&under(pool, &["affinity"])) {
            return pinned_zones(&at(&["affinity"]), &ZONE_LABELS);
        }

        let preset = |field| at(&["nodeAffinityPreset", field]).text().unwrap_or_default();
        let is_pinned = preset("type") == "hard" && ZONE_LABELS.contains(&&*preset("key"));
        if is_pinned { at(&["nodeAffinityPreset", "values"]).texts() } else { Vec::new() }
    }
}

fn under<'a>(parent: &[&'a str], path: &[&'a str]) -> Vec<&'a str> {
    [parent, path].concat()
}

/// Reads a container's `env`. A value from elsewhere in Kubernetes becomes a placeholder.
fn environment(list: &Yaml) -> Configs {
    let entry = |entry: &Yaml| {
        Some((entry.at(&["name"]).text()?, scalar(&entry.at(&["value"])).unwrap_or("$(?)".to_owned())))
    };
    list.items().iter().filter_map(entry).collect()
}
