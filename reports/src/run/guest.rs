//! Renders the report section for a run against an external cluster.

use crate::layout::esc;
use crate::{GuestRecord, RunRecord};
use trial_text::format::counted;

impl GuestRecord {
    /// Describes the cluster: `Kafka 4.1 at broker:9092, 3 brokers`.
    pub fn cluster(&self) -> String {
        format!("{} at {}, {}", self.software, self.bootstrap, counted(u64::from(self.brokers), "broker"))
    }
}

/// Renders the cluster's description and lists anything that the run skipped or left behind.
pub(crate) fn section(record: &RunRecord) -> String {
    let Some(guest) = &record.guest else { return String::new() };
    let mut out = String::from("<section id=\"guest\">\n<h2>The cluster</h2>\n");
    out += &format!(
        "<p>{}. The run's topics, groups and transactional ids used the prefix <code>{}</code>.</p>\n",
        esc(&guest.cluster()),
        esc(&guest.prefix)
    );
    for (about, list) in [
        ("Could not be removed", &guest.left_behind),
        ("Skipped: needs a cluster run by Trial", &guest.skipped),
        ("Checkers skipped: they need access to broker internals", &guest.not_judged),
    ] {
        if !list.is_empty() {
            let items: String = list.iter().map(|item| format!("<li>{}</li>\n", esc(item))).collect();
            out += &format!("<details open><summary>{about}</summary>\n<ul>\n{items}</ul></details>\n");
        }
    }
    out + "</section>\n"
}
