// SHIM
pub(crate) use trial_scenarios::write::{pin_variant, render, section, tables, tables_mut};
