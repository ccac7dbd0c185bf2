//! Checks `[[workload]]`.

use trial_client::{Corpus, InvalidField, Workload};
use trial_node::OpenError;

use super::{CLIENTS_MAX, Problems, unknown_topic};
use crate::model::Scenario;
use crate::plan::{ClientNumbers, client_workload};

impl Scenario {
    pub(super) fn check_workload(&self, index: usize, workload: &Workload, problems: &mut Problems) {
        let clients = workload.clients();
        if (1..=CLIENTS_MAX).contains(&clients) {
            problems.extend(self.wrong_client(index));
        } else {
            problems.add("clients", format!("clients = {clients}: must be from 1 to {CLIENTS_MAX}"));
        }
        for topic in workload.topics() {
            let unknown = unknown_topic(topic, || self.topics.iter().map(|t| t.get_ref().name.as_str()));
            problems.extend(unknown.map(|what| (format!("\"{topic}\""), what)));
        }
        problems.extend(self.conflicting_config(workload));
        problems.extend(self.wrong_user(workload));
        for InvalidField { needle, what } in workload.check().err().into_iter().chain(self.misfits(index)) {
            problems.add(needle, what);
        }
    }

    /// Builds one client's config, so that the client's own validation runs too.
    fn wrong_client(&self, index: usize) -> Option<(String, String)> {
        let workload = self.workloads[index].get_ref();
        let corpus = Corpus::new(vec![bytes::Bytes::new()]);
        let error = match client_workload(self, index, 0, ClientNumbers::default(), &corpus) {
            Err(InvalidField { needle, what }) => return Some((needle.to_owned(), what)),
            // The client would only repeat these in other words.
            Ok(_) if workload.check().is_err() || self.wrong_user(workload).is_some() => return None,
            Ok(client) => client.check().err()?,
        };
        let key = if let OpenError::Config { key, .. } = &error { key.clone() } else { String::new() };
        Some((key, error.to_string()))
    }

    /// Finds a consumer config that conflicts with another setting in the file. Returns its key and the
    /// error.
    fn conflicting_config(&self, workload: &Workload) -> Option<(&'static str, String)> {
        let config = workload.consumer().filter(|consumer| consumer.group.is_some())?.config;
        if config.contains_key("group.id") {
            let what = "group.id: differs from the workload's `group`; remove one of them".to_owned();
            return Some(("group.id", what));
        }
        if config.contains_key("group.protocol") && !self.variants.group_protocol.is_empty() {
            let what = "group.protocol: also set in [variants]; remove one of them".to_owned();
            return Some(("group.protocol", what));
        }
        None
    }
}
