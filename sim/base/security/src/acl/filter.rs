//! Filters that select ACLs, like Kafka's `AclBindingFilter`.

use trial_wire::StrBytes;

use super::{Acl, AclOperation, AclPermission, PatternType, ResourceType};

/// The wire value of `ANY` in every ACL enum.
const ANY: i8 = 1;
/// `PatternType.MATCH` on the wire.
const MATCH: i8 = 2;

/// A filter over ACLs. Fields set to `None` match anything.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct AclFilter {
    resource_type: Option<ResourceType>,
    resource_name: Option<StrBytes>,
    pattern: Pattern,
    principal: Option<StrBytes>,
    host: Option<StrBytes>,
    operation: Option<AclOperation>,
    permission: Option<AclPermission>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Pattern {
    /// Any pattern type.
    Any,
    /// Every ACL that applies to the named resource.
    Match,
    /// Only ACLs with this pattern type.
    Is(PatternType),
}

impl AclFilter {
    /// Builds a filter from its wire fields. Returns `None` if any code is unknown.
    pub fn from_wire(
        (resource_type, resource_name, pattern_type): (i8, Option<StrBytes>, i8),
        (principal, host): (Option<StrBytes>, Option<StrBytes>),
        (operation, permission): (i8, i8),
    ) -> Option<AclFilter> {
        Some(AclFilter {
            resource_type: one_or_any(resource_type, ResourceType::from_code)?,
            resource_name,
            pattern: match pattern_type {
                ANY => Pattern::Any,
                MATCH => Pattern::Match,
                code => Pattern::Is(PatternType::from_code(code)?),
            },
            principal,
            host,
            operation: one_or_any(operation, AclOperation::from_code)?,
            permission: one_or_any(permission, AclPermission::from_code)?,
        })
    }

    /// Returns true if the filter selects `acl`.
    pub fn matches(&self, acl: &Acl) -> bool {
        fn fits<T: PartialEq>(wanted: &Option<T>, given: &T) -> bool {
            wanted.as_ref().is_none_or(|wanted| wanted == given)
        }
        let resource = match (self.pattern, &self.resource_name) {
            (_, None) | (Pattern::Any, _) => fits(&self.resource_name, &acl.resource_name),
            (Pattern::Match, Some(name)) => acl.matches_resource(name),
            (Pattern::Is(_), Some(name)) => *name == acl.resource_name,
        };
        let pattern = match self.pattern {
            Pattern::Is(pattern) => pattern == acl.pattern_type,
            Pattern::Any | Pattern::Match => true,
        };
        resource
            && pattern
            && fits(&self.resource_type, &acl.resource_type)
            && fits(&self.principal, &acl.principal)
            && fits(&self.host, &acl.host)
            && fits(&self.operation, &acl.operation)
            && fits(&self.permission, &acl.permission)
    }
}

fn one_or_any<T>(code: i8, from_code: fn(i8) -> Option<T>) -> Option<Option<T>> {
    if code == ANY { Some(None) } else { from_code(code).map(Some) }
}
