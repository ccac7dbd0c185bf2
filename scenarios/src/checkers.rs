//! The properties that a scenario can select: those of the checkers, and those that services bring.

use trial_node::{Property, PropertyInfo};

use crate::CheckerSelection;

/// Lists every property, in the order of `trial list --checkers`.
pub fn all_properties() -> impl Iterator<Item = &'static PropertyInfo> {
    trial_checkers::PROPERTIES.iter().chain(trial_query::properties::ALL)
}

/// Finds a property by its exact name.
pub fn property_named(name: &str) -> Option<Property> {
    all_properties().map(|info| info.property).find(|property| property.name() == name)
}

impl CheckerSelection {
    /// Lists the selected properties. A checked scenario names no unknown one.
    pub fn properties(&self) -> Vec<Property> {
        match self {
            CheckerSelection::All => all_properties().map(|info| info.property).collect(),
            CheckerSelection::Named(names) => names.iter().filter_map(|name| property_named(name)).collect(),
        }
    }
}
