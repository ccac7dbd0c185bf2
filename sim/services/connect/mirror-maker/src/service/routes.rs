//! Follows topics from mirror to mirror, to find their copies and to refuse circles.

use std::sync::Arc;

use trial_service_api::{Problem, ScenarioView};
use trial_sorted::SortedMap;

use super::Flow;
use crate::policy::HEARTBEATS;

/// Each cluster of a mesh gets a copy for every path that leads to it, which soon makes too many.
const COPIES_MAX: usize = 10_000;

/// The partitions of each copy, by its cluster and name.
pub(super) type Copies = SortedMap<(String, String), u32>;

struct Walk<'a> {
    flows: &'a [Arc<Flow>],
    copies: Copies,
    steps: usize,
}

/// Lists the copies of the scenario's topics and of the heartbeats.
pub(super) fn copies(flows: &[Arc<Flow>], scenario: &dyn ScenarioView) -> Result<Copies, Problem> {
    let mut walk = Walk { flows, copies: Copies::new(), steps: 0 };
    for cluster in scenario.clusters() {
        for topic in scenario.cluster(&cluster).map(|it| it.topics()).unwrap_or_default() {
            walk.follow(&mut vec![(cluster.clone(), topic.name)], topic.partitions)?;
        }
    }
    for flow in flows.iter().filter(|flow| flow.settings.emit_heartbeats.is_some()) {
        walk.follow(&mut vec![(flow.to.clone(), HEARTBEATS.to_owned())], 1)?;
    }
    let copies = std::mem::take(&mut walk.copies);

    // Topics can also appear while the scenario runs.
    for flow in flows {
        for name in likely_topics(flow) {
            walk.follow(&mut vec![(flow.from.clone(), name)], 1)?;
        }
    }
    Ok(copies)
}

/// Makes up a name for each pattern in a flow's `topics`: its start, up to the first wildcard.
fn likely_topics(flow: &Flow) -> Vec<String> {
    let patterns = flow.connector_config.get("topics").map_or(".*", String::as_str).split(',');
    let names = patterns.flat_map(|pattern| pattern.split('|')).map(|pattern| {
        let plain = pattern
            .trim()
            .trim_start_matches(['^', '('])
            .replace(".*", "any")
            .replace(".+", "any")
            .replace('\\', "");
        plain.chars().take_while(|it| it.is_ascii_alphanumeric() || "._-".contains(*it)).collect::<String>()
    });
    names.filter(|name| !name.is_empty()).collect()
}

impl Walk<'_> {
    /// Goes on from the last cluster and topic of `path`.
    fn follow(&mut self, path: &mut Vec<(String, String)>, partitions: u32) -> Result<(), Problem> {
        let (cluster, topic) = path[path.len() - 1].clone();
        for flow in self.flows.iter().filter(|flow| flow.from == cluster && flow.settings.copies(&topic)) {
            let copy = (flow.to.clone(), flow.settings.remote_topic(&topic));
            let is_back = path.iter().any(|(visited, _)| *visited == flow.to);
            path.push(copy.clone());
            // A copy may return under a new name, as long as the filters stop it from going round again.
            if path[..path.len() - 1].contains(&copy) || (is_back && path.len() > 2 * self.flows.len() + 1) {
                return Err(Problem::new(flow.position, "from", circle(flow, path)));
            }

            self.steps += 1;
            if self.steps > COPIES_MAX {
                let what = format!(
                    "the mirrors would make more than {COPIES_MAX} copies of topics; narrow their `topics`"
                );
                return Err(Problem::new(flow.position, "from", what));
            }
            self.copies.insert(copy, partitions);
            self.follow(path, partitions)?;
            path.pop();
        }
        Ok(())
    }
}

fn circle(flow: &Flow, path: &[(String, String)]) -> String {
    let has_returned = |end: &usize| path[..*end].iter().any(|(cluster, _)| *cluster == path[*end].0);
    let first_round = &path[..=(1..path.len()).find(has_returned).unwrap_or(0)];
    let stations = Vec::from_iter(first_round.iter().map(|(cluster, topic)| format!("{topic} on {cluster}")));

    let fix = match flow.settings.policy.keeps_names {
        true => {
            "IdentityReplicationPolicy cannot see where a record has been, so give each direction its own `topics`"
        }
        false => "give all of them one replication policy, with a separator that is in no cluster's name",
    };
    format!("the mirrors would copy in a circle without end: {}; {fix}", stations.join(", then "))
}
