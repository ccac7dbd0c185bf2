//! Authorizes operations against ACLs, like Kafka's `StandardAuthorizer` (KIP-801).

use trial_sorted::{SortedMap, SortedSet};
use trial_wire::{StrBytes, Uuid};

use super::{Acl, AclOperation, AclPermission, PatternType, ResourceType, WILDCARD};
use crate::KafkaPrincipal;

/// The principal that matches every user.
const WILDCARD_PRINCIPAL: &str = "User:*";
/// An arbitrary resource name that no ACL is expected to mention.
const ANY_NAME: &str = "hardcode";

/// An index of all ACLs, plus the default for resources that have none.
#[derive(Clone, Debug, Default)]
pub struct Authorizer {
    /// `super.users`: principals that bypass all ACLs.
    super_users: SortedSet<StrBytes>,
    /// `allow.everyone.if.no.acl.found`.
    allow_without_acl: bool,
    acls: SortedMap<Uuid, Acl>,
    patterns: SortedMap<ResourceType, Patterns>,
}

/// The ACLs for one resource type, indexed by resource name or prefix.
#[derive(Clone, Debug, Default)]
struct Patterns {
    literal: SortedMap<StrBytes, Vec<Uuid>>,
    prefixed: SortedMap<StrBytes, Vec<Uuid>>,
}

impl Patterns {
    fn of(&mut self, pattern: PatternType) -> &mut SortedMap<StrBytes, Vec<Uuid>> {
        match pattern {
            PatternType::Literal => &mut self.literal,
            PatternType::Prefixed => &mut self.prefixed,
        }
    }

    /// Returns the ACLs that match a resource name.
    fn matching<'a>(&'a self, name: &'a str) -> impl Iterator<Item = &'a Uuid> {
        let wildcard = self.literal.get(WILDCARD.as_bytes()).filter(|_| name != WILDCARD);
        let literal = [self.literal.get(name.as_bytes()), wildcard];
        let ends = if self.prefixed.is_empty() { 0 } else { name.len() + 1 };
        let prefixed = (0..ends).filter_map(move |end| self.prefixed.get(&name.as_bytes()[..end]));
        literal.into_iter().flatten().chain(prefixed).flatten()
    }
}

impl Authorizer {
    /// Creates an authorizer with no ACLs.
    pub fn new(super_users: impl IntoIterator<Item = StrBytes>, allow_without_acl: bool) -> Authorizer {
        Authorizer {
            super_users: super_users.into_iter().collect(),
            allow_without_acl,
            ..Authorizer::default()
        }
    }

    /// Adds or replaces an ACL, or removes it if `acl` is `None`.
    pub fn set(&mut self, id: Uuid, acl: Option<&Acl>) {
        if let Some(old) = self.acls.remove(&id) {
            let patterns = self.patterns.entry(old.resource_type).or_default().of(old.pattern_type);
            let ids = patterns.get_mut(&old.resource_name).expect("every ACL is indexed by its pattern");
            ids.retain(|other| *other != id);
            if ids.is_empty() {
                patterns.remove(&old.resource_name);
            }
        }
        if let Some(acl) = acl {
            let patterns = self.patterns.entry(acl.resource_type).or_default().of(acl.pattern_type);
            patterns.entry(acl.resource_name.clone()).or_default().push(id);
            self.acls.insert(id, acl.clone());
        }
    }

    /// Returns true if the principal may perform the operation on the resource: some ACL allows it and none
    /// denies it.
    pub fn allows(
        &self,
        who: &KafkaPrincipal,
        operation: AclOperation,
        resource_type: ResourceType,
        name: &str,
    ) -> bool {
        if self.super_users.contains(who.text()) {
            return true;
        }
        let mut any = false;
        let mut allowed = false;
        let matching =
            self.patterns.get(&resource_type).into_iter().flat_map(|patterns| patterns.matching(name));
        for id in matching {
            let acl = &self.acls[id];
            any = true;
            if applies(acl, who, operation) {
                match acl.permission {
                    AclPermission::Deny => return false,
                    AclPermission::Allow => allowed = true,
                }
            }
        }
        allowed || !any && self.allow_without_acl
    }

    /// Returns true if the principal may perform the operation on at least one possible resource of this type
    /// (KIP-679). That requires an allow ACL that is not fully covered by a deny.
    pub fn allows_any(
        &self,
        who: &KafkaPrincipal,
        operation: AclOperation,
        resource_type: ResourceType,
    ) -> bool {
        // Probing an arbitrary name covers super users, wildcards and the no-ACL default.
        if self.allows(who, operation, resource_type, ANY_NAME) {
            return true;
        }

        let none = Patterns::default();
        let patterns = self.patterns.get(&resource_type).unwrap_or(&none);
        let says = |ids: &Vec<Uuid>, permission| {
            ids.iter().map(|id| &self.acls[id]).any(|acl| {
                // Implied operations do not count here.
                let exactly = [operation, AclOperation::All].contains(&acl.operation);
                acl.permission == permission && exactly && applies(acl, who, operation)
            })
        };
        let denied = |ids: Option<&Vec<Uuid>>| ids.is_some_and(|ids| says(ids, AclPermission::Deny));
        let denied_by_prefix =
            |name: &str| (0..=name.len()).any(|end| denied(patterns.prefixed.get(&name.as_bytes()[..end])));

        if denied(patterns.literal.get(WILDCARD.as_bytes())) {
            return false;
        }

        let allowed = |(_, ids): &(&StrBytes, &Vec<Uuid>)| says(ids, AclPermission::Allow);
        let mut by_prefix = patterns.prefixed.iter().filter(allowed);
        let mut by_name = patterns.literal.iter().filter(allowed);
        by_prefix.any(|(prefix, _)| !denied_by_prefix(prefix))
            || by_name.any(|(name, _)| {
                name.as_str() == WILDCARD || !denied_by_prefix(name) && !denied(patterns.literal.get(name))
            })
    }
}

/// Returns true if an ACL that matches the resource also matches the principal and operation.
fn applies(acl: &Acl, who: &KafkaPrincipal, operation: AclOperation) -> bool {
    (acl.principal == *who.text() || acl.principal.as_str() == WILDCARD_PRINCIPAL)
        && acl.host.as_str() == WILDCARD
        && (acl.operation == AclOperation::All
            || acl.operation == operation
            || acl.permission == AclPermission::Allow && implies(acl.operation, operation))
}

/// Returns true if permission for `allowed` also grants `operation`.
fn implies(allowed: AclOperation, operation: AclOperation) -> bool {
    use AclOperation::{Alter, AlterConfigs, Delete, Describe, DescribeConfigs, Read, Write};
    match operation {
        Describe => [Read, Write, Delete, Alter].contains(&allowed),
        DescribeConfigs => allowed == AlterConfigs,
        _ => false,
    }
}
