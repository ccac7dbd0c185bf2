//! Proposes features that are half set up: the scenario has one setting, and lacks another that it needs.
//!
//! The missing half decides nothing, so no node leaves a note on it.

use trial_run_record::RunEdit;
use trial_scenarios::Scenario;

use super::suspect::{Change, Standing, Suspect};

const RACK_AWARE: &str = "org.apache.kafka.common.replica.RackAwareReplicaSelector";
const STANDBY_READS: &str = "ksql.query.pull.enable.standby.reads";

/// Each setting with the one that it needs, and a value for that.
const NEEDS: [(&str, &str, &str); 11] = [
    ("client.rack", "replica.selector.class", RACK_AWARE),
    ("emit.checkpoints.enabled", "sync.group.offsets.enabled", "true"),
    ("follower.replication.throttled.rate", "follower.replication.throttled.replicas", "*"),
    (STANDBY_READS, "num.standby.replicas", "1"),
    ("leader.replication.throttled.rate", "leader.replication.throttled.replicas", "*"),
    ("max.request.size", "max.message.bytes", SAME),
    ("num.standby.replicas", STANDBY_READS, "true"),
    ("remote.log.storage.system.enable", "remote.storage.enable", "true"),
    ("remote.storage.enable", "local.retention.ms", "1000"),
    ("retention.ms", "segment.ms", SAME),
    ("sync.group.offsets.interval.seconds", "sync.group.offsets.enabled", "true"),
];
/// Stands for the value of the setting that is there.
const SAME: &str = "";

pub(super) fn suspects(scenario: &Scenario) -> Vec<Suspect> {
    let file = toml::Value::Table(scenario.file());
    let pairs = NEEDS.into_iter().filter_map(|(present, missing, value)| {
        let own = switched_on(&file, present).filter(|_| switched_on(&file, missing).is_none())?;
        Some(suspect(present, missing, Change::setting(missing, if value == SAME { &own } else { value })))
    });

    let mut suspects = Vec::from_iter(pairs);
    let selector = "replica.selector.class";
    if switched_on(&file, selector).is_some() && switched_on(&file, "client.rack").is_none() {
        let racks = trial_sorted::SortedSet::from_iter(&scenario.cluster.racks);
        let changes = racks.into_iter().map(|rack| Change::setting("client.rack", rack)).collect();
        suspects.push(Suspect { changes, ..suspect(selector, "client.rack", Change::default()) });
    }
    suspects.extend(missing_acls(scenario));
    suspects
}

fn suspect(present: &str, missing: &str, change: Change) -> Suspect {
    let clause = format!("{present} was set without {missing}");
    Suspect::setting(missing, clause, Standing::Present, vec![change])
}

/// Finds a config anywhere in a file, also under the name of the brokers' default.
fn switched_on(part: &toml::Value, name: &str) -> Option<String> {
    match part {
        toml::Value::Array(entries) => entries.iter().find_map(|entry| switched_on(entry, name)),
        toml::Value::Table(table) => table.iter().find_map(|(key, value)| {
            if key != name && !super::settings::is_synonym(name, key) {
                return switched_on(value, name);
            }
            Some(super::text_of(value)).filter(|text| !["", "0", "-1", "false"].contains(&text.as_str()))
        }),
        _ => None,
    }
}

/// Lets each user in turn past the authorizer.
fn missing_acls(scenario: &Scenario) -> Vec<Suspect> {
    let config = &scenario.cluster.config;
    if !config.contains_key("authorizer.class.name") {
        return Vec::new();
    }

    let known = config.get("super.users").map_or(String::new(), |users| format!("{};", users.text()));
    let users = scenario.cluster.user_names().into_iter();
    let suspects = users.chain(scenario.cluster.users.is_empty().then_some("ANONYMOUS")).map(|user| {
        let edit = RunEdit::setting("super.users", format!("{known}User:{user}"));
        let change = Change::with(edit, format!("all rights for User:{user}"))
            .costing("that user may then do anything, so grant only the ACL that is missing");
        let clause = format!("the ACLs did not allow User:{user} to do its work");
        Suspect::setting(format!("ACLs of User:{user}"), clause, Standing::Noted, vec![change])
    });
    suspects.collect()
}
