//! Recognizes values for Bitnami's kafka chart, and layers several files as Helm does.

use std::ops::RangeInclusive;

use trial_import_inputs::files;
use trial_sorted::SortedMap;
use trial_text::yaml::{Yaml, YamlValue};

use super::layouts::OLD_SETTINGS;
use crate::description::release;
use crate::documents::Document;
use crate::{ImportError, fields, kubernetes};

/// The chart's keys at the top level and for pods, in any version, besides [`OLD_SETTINGS`].
const KNOWN_KEYS: &str = "advertisedListeners affinity allowEveryoneIfNoAclFound allowPlaintextListener apiVersions \
    args auth authorizerClassName automountServiceAccountToken autoscaling broker brokerRackAssignment \
    brokerRackAssignmentApiVersion brokerRackAwareness clusterDomain clusterId command common commonAnnotations \
    commonLabels config containerPorts containerSecurityContext controller controllerOnly customLivenessProbe \
    customReadinessProbe customStartupProbe defaultInitContainers diagnosticMode dnsConfig dnsPolicy enabled \
    enableServiceLinks existingConfigmap existingKraftSecret existingLog4j2ConfigMap existingLog4jConfigMap \
    existingSecretConfig externalAccess externalZookeeper extraConfig extraConfigYaml extraContainerPorts extraDeploy \
    extraEnvVars extraEnvVarsCM extraEnvVarsSecret extraInit extraVolumeMounts extraVolumes fullnameOverride global \
    heapOpts hostAliases hostIPC hostNetwork image initContainerResources initContainers interBrokerListenerName \
    interBrokerProtocolVersion kraft kraftVersion kubeVersion lifecycleHooks listeners listenerSecurityProtocolMap \
    livenessProbe log4j log4j2 logPersistence metrics minBrokerId minId minReadySeconds nameOverride namespaceOverride \
    networkPolicy nodeAffinityPreset nodeSelector overrideConfiguration pdb persistence \
    persistentVolumeClaimRetentionPolicy podAffinityPreset podAnnotations podAntiAffinityPreset podLabels \
    podManagementPolicy podSecurityContext priorityClassName provisioning quorumBootstrapServers rbac readinessProbe \
    replicaCount resources resourcesPreset runtimeClassName sasl schedulerName secretConfig service serviceAccount \
    serviceBindings sidecars startupProbe superUsers terminationGracePeriodSeconds tls tolerations topologyKey \
    topologySpreadConstraints updateStrategy usePasswordFiles volumePermissions zookeeper zookeeperChrootPath \
    zookeeperConnectionTimeoutMs zookeeperMigrationMode";
/// Values that hardly any other chart has.
const SIGNS: [&[&str]; 14] = [
    &["kraft", "enabled"],
    &["provisioning", "topics"],
    &["controller", "controllerOnly"],
    &["controller", "extraConfig"],
    &["controller", "overrideConfiguration"],
    &["broker", "extraConfig"],
    &["broker", "overrideConfiguration"],
    &["listeners", "client", "protocol"],
    &["listeners", "interbroker"],
    &["sasl", "client"],
    &["sasl", "enabledMechanisms"],
    &["auth", "clientProtocol"],
    &["offsetsTopicReplicationFactor"],
    &["deleteTopicEnable"],
];
/// Keys that make a file with only known keys a description of a cluster.
const OF_CLUSTERS: [&str; 7] = [
    "broker",
    "controller",
    "extraConfig",
    "extraConfigYaml",
    "overrideConfiguration",
    "replicaCount",
    "zookeeper",
];

/// The chart's values in one file.
#[derive(Clone)]
pub(crate) struct Source {
    pub document: Document,
    /// False for values that could only add to others.
    pub describes_cluster: bool,
    /// The chart's major version, if the files name it.
    pub version: Option<u32>,
    /// True for a release of Flux that takes more values from Kubernetes.
    pub has_values_elsewhere: bool,
}

impl Source {
    /// Finds the values at the top, under a parent chart's key, or in a release of Flux or Argo CD.
    pub fn recognize(document: &Document, is_named: bool) -> Option<Source> {
        let source = |yaml: Yaml, describes_cluster, version| Source {
            document: Document { path: document.path.clone(), yaml },
            describes_cluster,
            version,
            has_values_elsewhere: document.yaml.at(&["spec", "valuesFrom"]).is_set(),
        };
        if !kubernetes::kind(document).is_empty() {
            let (values, version) = of_release(&document.yaml.at(&["spec"]))?;
            return Some(source(values, true, version));
        }

        let top = &document.yaml;
        let is_about_kafka = is_named || document.path.to_string_lossy().contains("kafka");
        if has_sign(top) || (is_about_kafka && has_only_known_keys(top)) {
            let describes_cluster = has_sign(top)
                || top.fields().any(|(key, _)| OF_CLUSTERS.contains(&key) || is_old_setting(key));
            return (is_named || describes_cluster).then(|| source(top.clone(), describes_cluster, None));
        }

        let is_subchart = |(key, values): &(&str, &Yaml)| {
            has_sign(values)
                || (*key == "kafka" && has_only_known_keys(values) && values.at(&["image"]).text().is_none())
        };
        let (_, values) = top.fields().find(is_subchart)?;
        Some(source(values.clone(), true, dependency_version(document)))
    }
}

fn is_old_setting(key: &str) -> bool {
    OLD_SETTINGS.iter().any(|setting| setting.key == key)
}

pub(super) fn is_known_key(key: &str) -> bool {
    is_old_setting(key) || KNOWN_KEYS.split(' ').any(|known| known == key)
}

fn has_sign(values: &Yaml) -> bool {
    let repository = values.at(&["image", "repository"]).text().unwrap_or_default();
    let counts_both = ["controller", "broker"].iter().all(|pool| values.at(&[pool, "replicaCount"]).is_set());
    (repository.contains("bitnami") && repository.ends_with("/kafka"))
        || counts_both
        || SIGNS.iter().any(|path| values.at(path).is_set())
}

fn has_only_known_keys(values: &Yaml) -> bool {
    let controller = values.at(&["controller"]);
    let is_kafka = values
        .at(&["image", "repository"])
        .text()
        .is_none_or(|name| name.ends_with("kafka") && !name.contains("cp-") && !name.contains("apache"));

    // Helm ignores stray keys, so real files have a few.
    let keys = || values.fields().chain(controller.fields());
    let strays = keys().filter(|(key, _)| !is_known_key(key)).count();
    let has_setting = keys().any(|(key, _)| is_old_setting(key));
    is_kafka && keys().next().is_some() && (strays == 0 || (has_setting && strays * 4 <= keys().count()))
}

fn major(version: &Yaml) -> Option<u32> {
    let text = version.text().filter(|text| !text.starts_with(['>', '<']))?;
    release(text.trim_start_matches(['~', '^', '=', 'v', ' '])).map(|(major, _)| major)
}

/// The values and the version in the `spec` of a `HelmRelease` or an `Application`.
fn of_release(spec: &Yaml) -> Option<(Yaml, Option<u32>)> {
    let is_kafka = |chart: &Yaml| chart.at(&["chart"]).text().is_some_and(|name| name == "kafka");
    let flux = spec.at(&["chart", "spec"]);
    if is_kafka(&flux) {
        let is_bitnami = flux.at(&["sourceRef", "name"]).text().is_some_and(|name| name.contains("bitnami"));
        let values = spec.at(&["values"]);
        return (is_bitnami || has_sign(&values)).then(|| (values, major(&flux.at(&["version"]))));
    }

    let argo = spec.at(&["source"]);
    let text = argo.at(&["helm", "values"]).text().unwrap_or_default();
    let object = Some(argo.at(&["helm", "valuesObject"])).filter(Yaml::is_set);
    let values = object.or_else(|| Yaml::documents(&text).ok()?.pop())?;
    let is_bitnami = argo.at(&["repoURL"]).text().is_some_and(|url| url.contains("bitnami"));
    let is_whole = !argo.at(&["helm", "parameters"]).is_set() && !argo.at(&["helm", "valueFiles"]).is_set();
    (is_kafka(&argo) && is_bitnami && is_whole).then(|| (values, major(&argo.at(&["targetRevision"]))))
}

/// The version on which the `Chart.yaml` beside a parent chart's values depends.
fn dependency_version(values: &Document) -> Option<u32> {
    let path = Some(values.beside("Chart.yaml")).filter(|path| path.is_file())?;
    let chart = Yaml::documents(&files::read(&path).ok()?).ok()?.pop()?;
    let dependencies = chart.at(&["dependencies"]);
    let kafka = dependencies
        .items()
        .iter()
        .find(|entry| entry.at(&["name"]).text().is_some_and(|name| name == "kafka"))?;
    major(&kafka.at(&["version"]))
}

/// Values files in the order of `helm install -f A -f B`. Mappings merge, and anything else replaces.
pub(super) struct Values<'a>(pub &'a [Source]);

impl Values<'_> {
    /// The values at `path` that count, each with its file, the last file first. Only mappings are several.
    fn layers(&self, path: &[&str]) -> Vec<(&Document, Yaml)> {
        let is_mapping = |value: &Yaml| matches!(value.content, YamlValue::Mapping(_));
        let mut layers = Vec::new();
        for Source { document, .. } in self.0.iter().rev() {
            let mut value = Some(&document.yaml).filter(|yaml| yaml.is_set());
            for key in path {
                if value.is_some_and(|parent| !is_mapping(parent)) {
                    return layers;
                }
                value = value
                    .and_then(|parent| parent.fields().rfind(|(name, _)| name == key))
                    .map(|(_, value)| value);
            }

            match value {
                None => {}
                Some(value) if is_mapping(value) => layers.push((document, value.clone())),
                Some(value) if layers.is_empty() => return vec![(document, value.clone())],
                Some(_) => break,
            }
        }
        layers
    }

    /// The last file's value.
    pub fn at(&self, path: &[&str]) -> Yaml {
        self.layers(path).into_iter().next().map(|(_, value)| value).unwrap_or_default()
    }

    /// Returns true for a value that a template's `if` takes as true, or for a non-empty collection.
    pub fn has(&self, path: &[&str]) -> bool {
        let value = self.at(path);
        match &value.content {
            YamlValue::Scalar { text, .. } => {
                !text.trim().is_empty() && fields::switch(&value) != Some(false)
            }
            YamlValue::Mapping(_) => !self.fields(path).is_empty(),
            _ => !value.items().is_empty(),
        }
    }

    pub fn switch(&self, path: &[&str]) -> Option<bool> {
        let value = self.at(path);
        // To a template, "false" in quotes is a text, and so true.
        fields::switch(&value).map(|is_on| is_on || !value.is_plain())
    }

    /// The fields of a merged mapping. A null removes an earlier file's field.
    pub fn fields(&self, path: &[&str]) -> SortedMap<String, Yaml> {
        let mut merged = SortedMap::new();
        for (_, mapping) in self.layers(path).iter().rev() {
            merged.extend(mapping.fields().map(|(name, value)| (name.to_owned(), value.clone())));
        }
        merged.retain(|_, value| value.is_set());
        merged
    }

    pub fn count(&self, path: &[&str], range: RangeInclusive<u32>) -> Result<Option<u32>, ImportError> {
        let (Some((document, _)), Some((field, parent))) =
            (self.layers(path).into_iter().next(), path.split_last())
        else {
            return Ok(None);
        };
        fields::count(document, &document.yaml.at(parent), field, range)
    }

    /// The file that gives the value at `path`, or else the last one.
    pub fn file(&self, path: &[&str]) -> &Document {
        self.layers(path).first().map_or(&self.0[self.0.len() - 1].document, |(document, _)| document)
    }

    pub fn place(&self, path: &[&str]) -> String {
        self.file(path).place(&self.at(path))
    }
}
