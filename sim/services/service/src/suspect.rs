//! The settings that a service offers to `trial why` as possible causes.

use trial_node::Property;

/// A setting that may cause a harm. `trial why` names it only if the harm goes in runs with one of its remedies.
#[derive(Clone, Debug)]
pub struct ServiceSuspect {
    /// The setting with its present value, as `--set` takes them: `registry.eligible=2`.
    pub setting: String,
    /// Its effect, as a predicate in the past tense.
    pub effect: String,
    /// The properties for whose violations it is tried. It is also tried for any harm whose
    /// [`Mishandled`](trial_records::Mishandled) or [`Account`](trial_records::Account) names the same `setting`.
    pub properties: Vec<Property>,
    /// The ways to take it away, the mildest first.
    pub remedies: Vec<Remedy>,
}

/// A change that may prevent a harm.
#[derive(Clone, Debug)]
pub struct Remedy {
    /// The setting with its new value, as `--set` takes them.
    pub setting: String,
    /// Its cost, as a clause.
    pub price: &'static str,
}
