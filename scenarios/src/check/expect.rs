//! Checks `[expect]`.

use trial_client::errors;
use trial_node::TraceEvent;
use trial_text::nearest;

use super::Problems;
use crate::model::{CheckerSelection, Scenario};
use crate::text::meant;

impl Scenario {
    pub(super) fn check_expect(&self, problems: &mut Problems) {
        let expect = &self.expect;
        let properties = || crate::all_properties().map(|p| p.name());
        let named = match &expect.checkers {
            CheckerSelection::All => &[][..],
            CheckerSelection::Named(names) => names,
        };
        for name in named.iter().chain(&expect.violations) {
            if !properties().any(|p| p == name) {
                let what = format!("there is no checker {name:?}{}", meant(nearest(name, properties())));
                problems.add(&format!("\"{name}\""), what);
            }
        }
        for pipeline in &expect.pipelines {
            let groups = || self.workloads.iter().filter_map(|w| Some(w.get_ref().pipeline()?.group));
            let group = &pipeline.group;
            if !groups().any(|g| g == group) {
                let what = format!("no pipeline uses group {group:?}{}", meant(nearest(group, groups())));
                problems.add("pipelines", what);
            }
        }
        for error in expect.failed_min.keys() {
            if !errors::names().any(|name| name == error) {
                let what =
                    format!("unknown client error {error:?}{}", meant(nearest(error, errors::names())));
                problems.add(error, what);
            }
        }
        for kind in &expect.reached {
            if !TraceEvent::KINDS.contains(&kind.as_str()) {
                let meant = match nearest(kind, TraceEvent::KINDS) {
                    None => format!("; expected one of {}", TraceEvent::KINDS.join(", ")),
                    near => meant(near),
                };
                let what = format!("there is no event {kind:?}{meant}");
                problems.add(&format!("\"{kind}\""), what);
            }
        }
    }
}
