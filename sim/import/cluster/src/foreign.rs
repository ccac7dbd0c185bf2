//! Names the formats that describe a Kafka cluster but are not read, each with the way out.

use crate::documents::Document;
use crate::images::Image;
use crate::kubernetes;

/// The way out that works for every format.
pub(crate) const LIVE: &str = "import the running cluster with --bootstrap, or a broker's server.properties";
/// Top-level keys of values for other charts.
const OTHER_CHARTS: [(&str, &str); 6] = [
    ("cp-kafka", "Confluent's cp-helm-charts"),
    ("configurationOverrides", "Confluent's cp-kafka chart or the incubator's kafka chart"),
    ("watchNamespaces", "Strimzi's operator chart, which starts no cluster"),
    ("watchAnyNamespace", "Strimzi's operator chart, which starts no cluster"),
    ("statefulset", "another chart than Bitnami's"),
    ("kafka", "another chart than Bitnami's"),
];

/// Recognizes a format by its text, which need not be valid YAML.
pub(crate) fn by_text(text: &str) -> Option<String> {
    let has = |marks: &[&str]| marks.iter().any(|mark| text.contains(mark));
    let is_code = |line: &&str| !line.trim_start().starts_with('#');
    let is_action = |line: &str| {
        line.trim_start().starts_with("{{") || line.contains("{{ .") || line.contains("{{ include")
    };

    Some(if has(&["AWS::MSK::"]) {
        format!("is a CloudFormation template, which is not read; {LIVE}")
    } else if has(&["aws_msk_"]) && text.trim_start().starts_with('{') {
        format!("is Terraform's JSON syntax, plan or state, which is not read; name the .tf files, or {LIVE}")
    } else if text.lines().any(|line| line.starts_with("apiVersion:"))
        && text.lines().filter(is_code).any(is_action)
    {
        "is a Helm template; import the output of `helm template`, or the values if the chart is Bitnami's"
            .to_owned()
    } else {
        return None;
    })
}

/// Recognizes a YAML document that no reader took.
pub(crate) fn by_content(document: &Document) -> Option<String> {
    let yaml = &document.yaml;
    let api = yaml.at(&["apiVersion"]).text().unwrap_or_default();
    let kind = kubernetes::kind(document);
    let containers = [yaml.at(&["spec", "template", "spec", "containers"]), yaml.at(&["spec", "containers"])];
    let images: Vec<String> =
        containers.iter().flat_map(|list| list.items()).filter_map(|pod| pod.at(&["image"]).text()).collect();

    Some(match &*kind {
        _ if images.iter().any(|image| Image(image).is_kafka()) && kind != "Job" => {
            format!("is a plain {kind}, whose start scripts are not read; import the values if it comes from Bitnami's chart, or {LIVE}")
        }
        "Kustomization" => "is a Kustomization, whose patches are not applied; pipe `kubectl kustomize` into `trial import -`".to_owned(),
        "HelmRelease" | "Application" => format!("is a release of another chart than Bitnami's kafka; pipe `helm template` into `trial import -`, or {LIVE}"),
        _ if (api.contains("kafka") || api.contains("redpanda")) && (kind.ends_with("Cluster") || kind == "Redpanda") => {
            format!("is a {kind} of {api}, an operator whose resources are not read; {LIVE}")
        }
        "" if document.path.ends_with("Chart.yaml") => "is a Helm chart's description; name the values file".to_owned(),
        "" if yaml.at(&["kafka_broker"]).is_set() || yaml.at(&["all", "children", "kafka_broker"]).is_set() => {
            format!("is an Ansible inventory, which is not read; {LIVE}")
        }
        "" if yaml.at(&["spring"]).is_set() => return None,
        "" => {
            let (_, chart) = OTHER_CHARTS.iter().find(|(key, _)| yaml.at(&[key]).is_set())?;
            format!("looks like Helm values for {chart}; pipe `helm template` into `trial import -` if it makes resources for Strimzi or Confluent, or {LIVE}")
        }
        _ => return None,
    })
}
