//! Lists the worker's plugins and their settings, and validates configs.

use serde_json::{Value, json};
use trial_connect_api::{
    Converter, ConverterRole, DEBEZIUM_RELEASE, Definition, Properties, Transforms, Validation,
};
use trial_sorted::Sort;

use super::call::{Call, Outcome, ok, patched};
use super::{ApiError, VERSION};
use crate::{Herder, task};

const CLASS: &str = "connector.class";
/// The group of all settings, for forms.
const GROUP: &str = "Common";

pub(super) fn list(call: &Call, herder: &Herder) -> Outcome {
    let plugins = herder.config().tasks.plugins.iter();
    let mut classes = Vec::from_iter(plugins.map(|it| (it.class(), it.connector_type().name())));
    classes.stable_sort_by(|(class, kind), (other_class, other_kind)| {
        (kind, class).cmp(&(other_kind, other_class))
    });
    if call.flag("connectorsOnly") == Some(false) {
        classes.extend(Converter::classes(ConverterRole::Value).map(|class| (class, "converter")));
        classes.extend(Converter::classes(ConverterRole::Header).map(|class| (class, "header_converter")));
        classes.extend(Transforms::classes().map(|class| (class, "transformation")));
        classes.extend(Transforms::predicate_classes().map(|class| (class, "predicate")));
    }

    let described =
        |&(class, kind)| json!({ "class": class, "type": kind, "version": version(class, herder) });
    ok(classes.iter().map(described).collect())
}

/// Returns the release that a class follows.
fn version(class: &str, herder: &Herder) -> &'static str {
    let of_others = if class.starts_with("io.debezium.") { DEBEZIUM_RELEASE } else { VERSION };
    herder.config().tasks.plugins.find(class).and_then(|plugin| plugin.version()).unwrap_or(of_others)
}

pub(super) fn definitions(call: &Call, herder: &Herder) -> Outcome {
    let config = Properties::from([(CLASS.to_owned(), call.name().to_owned())]);
    let settings = &herder.config().tasks;
    if settings.plugins.find(call.name()).is_none() {
        return Err(ApiError::NotFound(format!("Unknown plugin {}.", call.name())));
    }
    ok(task::validate(&config, settings).definitions.iter().zip(1..).map(described).collect())
}

pub(super) fn validate(call: &Call, herder: &Herder) -> Outcome {
    let config = patched(Properties::new(), call.body()?)?;
    let stem = |class: &str| class.strip_suffix("Connector").unwrap_or(class).to_owned();
    if let Some(class) = config.get(CLASS).filter(|class| !stem(class).ends_with(&stem(call.name()))) {
        return Err(ApiError::BadRequest(format!(
            "Included connector type {class:.200} does not match request type {}",
            call.name()
        )));
    }

    // Kafka answers an unknown class with 500 here, and with 400 when a connector is created.
    let Validation { mut errors, definitions, .. } =
        validation(&config, herder).map_err(ApiError::Internal)?;
    let error_count: usize = errors.values().map(Vec::len).sum();
    let mut configs = Vec::new();
    for (definition, order) in definitions.iter().zip(1..) {
        let Definition { name, default, choices, .. } = definition;
        let own = errors.remove(name).unwrap_or_default();
        let value = value(name, config.get(name).or(default.as_ref()), choices, &own);
        configs.push(json!({ "definition": described((definition, order)), "value": value }));
    }
    for (name, errors) in errors {
        configs.push(json!({ "definition": null, "value": value(&name, config.get(&name), &[], &errors) }));
    }
    ok(
        json!({ "name": config.get(CLASS), "error_count": error_count, "groups": [GROUP], "configs": configs }),
    )
}

/// Validates a config, or says why no class can.
pub(super) fn validation(config: &Properties, herder: &Herder) -> Result<Validation, String> {
    let settings = &herder.config().tasks;
    let Some(class) = config.get(CLASS) else {
        // Kafka quotes the whole config, passwords included.
        let name = config.get("name").map(|name| format!("name={name:.200}")).unwrap_or_default();
        return Err(format!("Connector config {{{name}}} contains no connector type"));
    };
    if settings.plugins.of(config).is_none() {
        return Err(task::unknown_class(class, &settings.plugins));
    }
    Ok(task::validate(config, settings))
}

fn described((definition, order): (&Definition, u32)) -> Value {
    json!({
        "name": definition.name,
        "type": definition.setting_type.name(),
        "required": definition.is_required,
        "default_value": definition.default,
        "importance": if definition.is_required { "HIGH" } else { "MEDIUM" },
        "documentation": "",
        "group": GROUP,
        "width": "NONE",
        "display_name": definition.name,
        "dependents": [],
        "order": order,
    })
}

fn value(name: &str, value: Option<&String>, choices: &[&str], errors: &[String]) -> Value {
    json!({ "name": name, "value": value, "recommended_values": choices, "errors": errors, "visible": true })
}
