//! Reads the resources of Kafka's operators for Kubernetes: Strimzi and Confluent's.

mod confluent;
mod strimzi;

use trial_sorted::SortedSet;
use trial_text::yaml::Yaml;

use crate::description::{BROKERS_MAX, Description};
use crate::documents::Document;
use crate::notes::Gap;
use crate::{ImportError, ImportOptions};

/// The labels that hold a machine's zone, now and formerly.
pub(crate) const ZONE_LABELS: [&str; 2] =
    ["topology.kubernetes.io/zone", "failure-domain.beta.kubernetes.io/zone"];

#[derive(Clone, Copy, PartialEq, Eq)]
enum Operator {
    Strimzi,
    Confluent,
}

/// Returns the resources in a document, which may be a `List`.
pub(crate) fn items(document: &Document) -> Vec<Document> {
    let list =
        if kind(document).ends_with("List") { document.yaml.at(&["items"]) } else { document.yaml.clone() };
    list.items().iter().map(|item| Document { path: document.path.clone(), yaml: item.clone() }).collect()
}

/// Returns true for a resource of an operator that is read here.
pub(crate) fn is_of_operator(resource: &Document) -> bool {
    operator(resource).is_some()
}

/// Takes out Strimzi's resources of these kinds.
pub(crate) fn take_strimzi(resources: &mut Vec<Document>, kinds: &[&str]) -> Vec<Document> {
    let is_wanted =
        |it: &mut Document| operator(it) == Some(Operator::Strimzi) && kinds.contains(&&*kind(it));
    resources.extract_if(.., is_wanted).collect()
}

/// Returns the first `Kafka` with this name, and its resources.
pub(crate) fn of_kafka(resources: &[Document], wanted: &str) -> Vec<Document> {
    let kafka = resources.iter().find(|it| kind(it) == "Kafka" && name(it) == wanted);
    let parts =
        resources.iter().filter(|it| kind(it) != "Kafka" && kafka.is_some_and(|kafka| belongs(it, kafka)));
    kafka.into_iter().chain(parts).cloned().collect()
}

fn belongs(resource: &Document, kafka: &Document) -> bool {
    match operator(resource) {
        other if other != operator(kafka) => false,
        Some(Operator::Strimzi) => strimzi::belongs(resource, kafka),
        _ => confluent::belongs(resource, kafka),
    }
}

pub(crate) fn read(
    resources: &[Document],
    options: &ImportOptions,
    cluster: &mut Description,
) -> Result<(), ImportError> {
    let kafka = choose(resources, options, cluster)?;
    let mut own = Vec::new();
    let mut foreign = Vec::new();
    for resource in resources.iter().filter(|resource| kind(resource) != "Kafka") {
        if kafka.is_none_or(|kafka| belongs(resource, kafka)) {
            own.push(resource)
        } else {
            foreign.push(title(resource))
        }
    }
    cluster.leave_out(Gap::Harmless, "labelled for another cluster", &foreign);
    keep_last_definitions(&mut own, options, cluster);

    let mut parts = Vec::new();
    let mut others = Vec::new();
    for resource in own {
        match (&*kind(resource), operator(resource)) {
            ("KafkaTopic", Some(Operator::Strimzi)) => cluster.topics.push(strimzi::topic(resource)?),
            ("KafkaTopic", _) => cluster.topics.push(confluent::topic(resource)?),
            ("KafkaNodePool" | "KRaftController" | "Zookeeper", _) => parts.push(resource),
            _ => others.push(title(resource)),
        }
    }
    cluster.leave_out(Gap::Harmless, "users, their quotas and other services are not imported", &others);

    match (kafka, parts.first()) {
        (Some(kafka), _) if operator(kafka) == Some(Operator::Strimzi) => {
            strimzi::read(kafka, &parts, cluster)
        }
        (Some(kafka), _) => confluent::read(kafka, &parts, cluster),
        (None, Some(part)) => {
            let what = format!("a {} needs its Kafka resource; add that file", kind(part));
            Err(ImportError::new(part.place(&part.yaml), what))
        }
        (None, None) => Ok(()),
    }
}

/// A later resource replaces its namesake, as with `kubectl apply`.
fn keep_last_definitions(resources: &mut Vec<&Document>, options: &ImportOptions, cluster: &mut Description) {
    let mut seen = SortedSet::new();
    resources.reverse();
    let replaced = resources.extract_if(.., |resource| {
        !name(resource).is_empty() && !seen.insert((title(resource), namespace(resource)))
    });
    let replaced: SortedSet<String> = replaced.map(title).collect();

    resources.reverse();
    // The files of a folder have no order, and may be for different places.
    let gap = Gap::Files.only_if(options.working_folder.is_some());
    cluster.leave_out(
        gap,
        "earlier definitions of resources that are given twice",
        &Vec::from_iter(replaced),
    );
}

fn operator(resource: &Document) -> Option<Operator> {
    match resource.yaml.at(&["apiVersion"]).text()? {
        api if api.contains("strimzi.io/") => Some(Operator::Strimzi),
        api if api.starts_with("platform.confluent.io/") => Some(Operator::Confluent),
        _ => None,
    }
}

pub(crate) fn kind(resource: &Document) -> String {
    resource.yaml.at(&["kind"]).text().unwrap_or_default()
}

pub(crate) fn name(resource: &Document) -> String {
    resource.yaml.at(&["metadata", "name"]).text().unwrap_or_default()
}

fn namespace(resource: &Document) -> Option<String> {
    resource.yaml.at(&["metadata", "namespace"]).text()
}

fn title(resource: &Document) -> String {
    format!("{} {}", kind(resource), name(resource))
}

/// Returns true unless both names are given and differ.
fn agree(a: Option<String>, b: Option<String>) -> bool {
    a.zip(b).is_none_or(|(a, b)| a == b)
}

/// Picks the `Kafka` resource. Namesakes go by `namespace/name`.
fn choose<'a>(
    resources: &'a [Document],
    options: &ImportOptions,
    cluster: &mut Description,
) -> Result<Option<&'a Document>, ImportError> {
    let all: Vec<&Document> = resources.iter().filter(|resource| kind(resource) == "Kafka").collect();
    if all.is_empty() {
        return Ok(None);
    }
    let title = |kafka: &&Document| {
        let has_namesake = all.iter().filter(|other| name(other) == name(kafka)).count() > 1;
        namespace(kafka).filter(|_| has_namesake).map_or(String::new(), |space| space + "/") + &name(kafka)
    };
    let names: Vec<String> = all.iter().map(title).collect();
    let chosen = cluster.choose(&names, options)?;
    let kafka = all[chosen];
    if let Some((twin, name)) =
        all.iter().zip(&names).skip(chosen + 1).find(|(_, name)| **name == names[chosen])
    {
        let what =
            format!("Kafka {name} is also defined at {}; import one of them", kafka.place(&kafka.yaml));
        return Err(ImportError::new(twin.place(&twin.yaml), what));
    }
    Ok(Some(kafka))
}

/// The fields at `path` other than the `used` ones.
fn unused_fields(resource: &Document, path: &[&str], used: &[&str]) -> Vec<String> {
    let parent = resource.yaml.at(path);
    let fields = parent.fields().filter(|(field, _)| !used.contains(field));
    fields.map(|(field, _)| format!("{}.{field}", path.join("."))).collect()
}

/// The zones that a pod's node affinity allows. None if it may run anywhere.
pub(crate) fn pinned_zones(affinity: &Yaml, labels: &[&str]) -> Vec<String> {
    let terms =
        affinity.at(&["nodeAffinity", "requiredDuringSchedulingIgnoredDuringExecution", "nodeSelectorTerms"]);
    let text = |rule: &Yaml, field| rule.at(&[field]).text().unwrap_or_default();

    // A machine must fit one of the terms, and all of that term's rules.
    let mut zones = Vec::new();
    for term in terms.items() {
        let rules = term.at(&["matchExpressions"]);
        let values = |operator: &'static str| {
            let rules = rules.items().iter().filter(move |rule| {
                labels.contains(&&*text(rule, "key")) && text(rule, "operator") == operator
            });
            rules.map(|rule| rule.at(&["values"]).texts())
        };
        let Some(allowed) = values("In").next() else { return Vec::new() };
        for zone in allowed.into_iter().take(BROKERS_MAX as usize) {
            let fits = values("In").all(|list| list.contains(&zone))
                && !values("NotIn").any(|list| list.contains(&zone));
            if fits && !zones.contains(&zone) {
                zones.push(zone);
            }
        }
    }
    zones
}

/// Warns if the racks come from the pods' placement, but the brokers are not told them by `setting`.
pub(crate) fn warn_of_unused_racks(setting: &str, cluster: &mut Description) {
    if !cluster.has_zones && cluster.nodes.iter().any(|node| node.rack.is_some()) {
        cluster.notes.harmless().push(format!(
            "took racks from the pods' affinity; without {setting}, your cluster ignores them when it places \
             replicas, and may fare worse"
        ));
    }
}
