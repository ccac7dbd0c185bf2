//! The users and ACLs that scripts create. Only a cluster that is served gets them.

use trial_import_shell::is_known;
use trial_scenarios::write::{DraftSection, Entry};

use super::{Arguments, Script, added_configs};
use crate::notes::Gap;

/// The options of `kafka-acls` that take a value, and those that take none.
pub(super) const OF_ACLS: [&str; 2] = [
    "allow-host allow-principal authorizer authorizer-properties bootstrap-controller bootstrap-server command-config \
     deny-host deny-principal group operation resource-pattern-type topic transactional-id",
    "add cluster consumer force idempotent list producer remove",
];
/// The same for `kafka-storage`.
pub(super) const OF_STORAGE: [&str; 2] =
    ["S add-scram c cluster-id config f feature t", "ignore-formatted standalone"];

/// The operations for which a role's flag stands, by the option of the resource.
const ROLES: [(&str, &str, &[&str]); 5] = [
    ("producer", "topic", &["Write", "Describe", "Create"]),
    ("producer", "transactional-id", &["Write", "Describe"]),
    ("idempotent", "cluster", &["IdempotentWrite"]),
    ("consumer", "topic", &["Read", "Describe"]),
    ("consumer", "group", &["Read"]),
];

impl Script<'_> {
    /// Applies `kafka-configs --alter` to a user. Returns false unless all that it does is to set passwords.
    pub(super) fn add_scram_user(&mut self, user: &str, arguments: &Arguments) -> bool {
        let added = arguments.all("add-config").filter_map(added_configs).flatten();
        let taken =
            Vec::from_iter(added.map(|(mechanism, options)| self.add_credential(&mechanism, user, &options)));
        !taken.is_empty() && !taken.contains(&false)
    }

    pub(super) fn kafka_storage(&mut self, arguments: &Arguments) {
        let id = arguments.get("cluster-id").or(arguments.get("t")).filter(|id| is_known(id));
        if let Some((wiring, id)) = self.cluster.wiring.as_mut().zip(id) {
            wiring.cluster_id = Some(id.to_owned());
        }
        if arguments.has("feature") || arguments.has("f") {
            self.problems.add(Gap::Harmless, "left out the --feature of kafka-storage".to_owned());
        }

        for (mechanism, options) in
            arguments.all("add-scram").chain(arguments.all("S")).filter_map(added_configs).flatten()
        {
            if !option(&options, "name").is_some_and(|user| self.add_credential(&mechanism, user, &options)) {
                self.problems.add(Gap::Harmless, "left out a user of kafka-storage --add-scram".to_owned());
            }
        }
    }

    fn add_credential(&mut self, mechanism: &str, user: &str, options: &str) -> bool {
        let is_usable = |password: &&str| !password.contains("$(") && !password.contains("${");
        let password = option(options, "password").filter(is_usable);
        let password =
            password.filter(|_| matches!(mechanism, "SCRAM-SHA-256" | "SCRAM-SHA-512") && is_known(user));
        let Some((security, password)) = self.cluster.security().zip(password) else { return false };
        security.users.insert(format!("{mechanism}:{user}"), password.to_owned());
        true
    }

    pub(super) fn kafka_acls(&mut self, arguments: &Arguments, is_certain: bool) {
        let is_for_all_hosts =
            arguments.all("allow-host").chain(arguments.all("deny-host")).all(|host| host == "*");
        let is_plain = arguments.has("add") && is_for_all_hosts && !arguments.has_unread;
        match (self.cluster.security(), acls(arguments).filter(|_| is_plain)) {
            _ if arguments.has("list") => {}
            (Some(security), Some(acls)) => {
                security.acls.extend(acls);
                self.conditional.extend((!is_certain).then(|| "ACLs".to_owned()));
            }
            (Some(security), None) => {
                security.not_obeyed.insert("kafka-acls".to_owned());
                self.problems.add(
                    Gap::Harmless,
                    "left out a kafka-acls command; Trial follows only --add for any host, with known names"
                        .to_owned(),
                );
            }
            (None, _) => self.problems.add(Gap::Harmless, "left out its ACLs".to_owned()),
        }
    }
}

/// Reads one option of `name=alice,password="secret"`.
fn option<'a>(options: &'a str, name: &str) -> Option<&'a str> {
    options
        .split(',')
        .find_map(|pair| Some(pair.trim().strip_prefix(name)?.strip_prefix('=')?.trim_matches('"')))
}

/// Returns an `[[acl]]` for each principal and resource, unless one of those is only known at run time.
fn acls(arguments: &Arguments) -> Option<Vec<DraftSection>> {
    let is_prefixed =
        arguments.get("resource-pattern-type").is_some_and(|it| it.eq_ignore_ascii_case("prefixed"));
    let mut grants = Vec::new();
    for kind in ["topic", "group", "transactional-id"] {
        for name in arguments.all(kind) {
            let resource = is_known(name).then(|| Entry::text(&kind.replace('-', "_"), name))?;
            grants.push((operations(arguments, kind), vec![resource, Entry::value("prefixed", is_prefixed)]));
        }
    }
    if arguments.has("cluster") || arguments.has("idempotent") {
        grants.push((operations(arguments, "cluster"), vec![Entry::value("cluster", true)]));
    }
    grants.retain(|(operations, _)| !operations.is_empty());

    let mut sections = Vec::new();
    for permission in ["allow", "deny"] {
        for principal in arguments.all(&format!("{permission}-principal")) {
            let user = principal.trim().strip_prefix("User:").filter(|user| is_known(user))?;
            for (operations, resource) in &grants {
                let head = [Entry::text(permission, user), Entry::value("operations", operations.clone())];
                sections.push(DraftSection::item("acl", [&head[..], resource].concat()));
            }
        }
    }
    Some(sections)
}

fn operations<'a>(arguments: &'a Arguments, kind: &str) -> Vec<&'a str> {
    if arguments.has("producer") || arguments.has("consumer") {
        let roles = ROLES.iter().filter(|(role, resource, _)| *resource == kind && arguments.has(role));
        return roles.flat_map(|(_, _, operations)| operations.iter().copied()).collect();
    }
    if arguments.has("operation") { arguments.all("operation").collect() } else { vec!["All"] }
}
