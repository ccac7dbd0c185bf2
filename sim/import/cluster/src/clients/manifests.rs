//! Finds the container of a Kubernetes workload that runs an application, and the variables that it starts with.
//!
//! A container runs a module if it, its image or its workload has the module's name or `spring.application.name`. Its
//! variables come from the ConfigMaps of `envFrom`, and then from `env`. An entry of `env` that refers to anything else is unknown.
//! A Secret in `envFrom` is taken to hold only secrets.

use trial_import_inputs::files::shown;
use trial_text::folded;
use trial_text::yaml::Yaml;

use super::containers::Launch;
use super::settings::{Setting, UNKNOWN};
use super::tree::Module;
use crate::documents::Document;
use crate::images::Image;
use crate::{Place, kubernetes};

/// The ways from a resource to its containers.
const CONTAINERS: [&[&str]; 3] = [
    &["spec", "template", "spec", "containers"],
    &["spec", "jobTemplate", "spec", "template", "spec", "containers"],
    &["spec", "containers"],
];

/// The resources of a repository that may be production's.
#[derive(Default)]
pub(super) struct Manifests(pub Vec<Document>);

impl Manifests {
    /// Adds what the module's container gets, and returns false if it has none.
    pub fn apply_to(&self, launch: &mut Launch, module: &mut Module) -> bool {
        let Some((resource, container)) = self.container_of(module) else { return false };

        for source in container.at(&["envFrom"]).items() {
            let prefix = source.at(&["prefix"]).text().unwrap_or_default();
            let entries = self.config_map(&source.at(&["configMapRef"]));
            let name = source.at(&["configMapRef", "name"]).text().filter(|_| entries.is_empty());
            module.missing_variables.extend(name.map(|name| format!("the ConfigMap {name}")));
            launch
                .variables
                .extend(entries.into_iter().map(|it| Setting { key: format!("{prefix}{}", it.key), ..it }));
        }
        for variable in container.at(&["env"]).items() {
            let Some(name) = variable.at(&["name"]).text() else { continue };
            let reference = variable.at(&["valueFrom", "configMapKeyRef"]);
            let key = reference.at(&["key"]).text();
            let referred = self.config_map(&reference).into_iter().find(|it| Some(&it.key) == key.as_ref());
            let unknown = Setting { value: UNKNOWN.to_owned(), ..setting(resource, &name, variable) };

            let own = variable.at(&["value"]);
            let given =
                if own.is_set() { setting(resource, &name, &own) } else { referred.unwrap_or(unknown) };
            launch.variables.push(Setting { key: name, ..given });
        }

        let pieces = |field: &str| {
            Vec::from_iter(container.at(&[field]).items().iter().map(|it| setting(resource, field, it)))
        };
        if container.at(&["command"]).is_set() {
            launch.entrypoint = pieces("command");
            launch.command.clear();
        }
        if container.at(&["args"]).is_set() {
            launch.command = pieces("args");
        }
        true
    }

    fn container_of(&self, module: &Module) -> Option<(&Document, Yaml)> {
        let settings = module.files.iter().flat_map(|file| file.documents.iter().flatten());
        let own =
            settings.filter(|it| folded(&it.key) == folded("spring.application.name")).map(|it| &it.value);
        let names = Vec::from_iter(own.chain([&module.name]));

        for resource in &self.0 {
            let containers =
                CONTAINERS.iter().map(|path| resource.yaml.at(path)).find(Yaml::is_set).unwrap_or_default();
            for container in containers.items() {
                let image = container.at(&["image"]).text().unwrap_or_default();
                let is_alone = containers.items().len() == 1;
                let called = [
                    container.at(&["name"]).text().unwrap_or_default(),
                    Image(&image).name_and_tag().0.to_owned(),
                    if is_alone { kubernetes::name(resource) } else { String::new() },
                ];
                if called.iter().any(|it| names.contains(&it)) {
                    return Some((resource, container.clone()));
                }
            }
        }
        None
    }

    fn config_map(&self, reference: &Yaml) -> Vec<Setting> {
        let name = reference.at(&["name"]).text();
        let is_meant =
            |it: &&Document| kubernetes::kind(it) == "ConfigMap" && Some(kubernetes::name(it)) == name;
        let Some(map) = self.0.iter().find(is_meant) else { return Vec::new() };
        map.yaml.at(&["data"]).fields().map(|(key, value)| setting(map, key, value)).collect()
    }
}

fn setting(resource: &Document, key: &str, value: &Yaml) -> Setting {
    Setting {
        key: key.to_owned(),
        value: value.text().unwrap_or_default().trim().to_owned(),
        place: Place::new(&shown(&resource.path), value.line),
    }
}
