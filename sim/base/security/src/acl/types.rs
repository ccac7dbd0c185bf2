//! The ACL type and its enums. The numeric codes match the wire protocol and the metadata records.

use trial_wire::StrBytes;

use super::WILDCARD;

macro_rules! codes {
    ($(#[$doc:meta])* $name:ident { $($(#[$variant_doc:meta])* $variant:ident = $code:literal,)* }) => {
        $(#[$doc])*
        #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
        #[repr(i8)]
        pub enum $name {
            $($(#[$variant_doc])* $variant = $code,)*
        }

        impl $name {
            /// All variants.
            pub const ALL: &[$name] = &[$($name::$variant),*];

            /// Looks up a variant by code. Returns `None` for codes that are not valid in an ACL.
            pub fn from_code(code: i8) -> Option<$name> {
                $name::ALL.iter().copied().find(|one| *one as i8 == code)
            }

            /// The wire code.
            pub fn code(self) -> i8 {
                self as i8
            }

            /// The name used by Kafka's tools.
            pub fn name(self) -> &'static str {
                match self {
                    $($name::$variant => stringify!($variant),)*
                }
            }

            /// Looks up a variant by name.
            pub fn named(name: &str) -> Option<$name> {
                $name::ALL.iter().copied().find(|one| one.name() == name)
            }
        }
    };
}

codes! {
    /// The type of resource an ACL applies to.
    ResourceType {
        /// A topic, by name.
        Topic = 2,
        /// A group, by its id.
        Group = 3,
        /// The cluster.
        Cluster = 4,
        /// A transactional id.
        TransactionalId = 5,
        /// A delegation token, by id. Tokens are not supported, but ACLs for them are accepted.
        DelegationToken = 6,
        /// A user, by principal. Accepted in ACLs but unused, like delegation tokens.
        User = 7,
    }
}

codes! {
    /// The way an ACL's resource name is matched (KIP-290).
    PatternType {
        /// Matches the exact name, or every resource if the name is `*`.
        Literal = 3,
        /// Matches every name with this prefix.
        Prefixed = 4,
    }
}

codes! {
    /// An operation on a resource.
    AclOperation {
        /// All operations.
        All = 2,
        /// Fetch from a topic or join a group.
        Read = 3,
        /// Produce to a topic or use a transactional id.
        Write = 4,
        /// Create the resource.
        Create = 5,
        /// Delete the resource.
        Delete = 6,
        /// Modify the resource.
        Alter = 7,
        /// Describe the resource.
        Describe = 8,
        /// Send inter-broker requests.
        ClusterAction = 9,
        /// Read the resource's configs.
        DescribeConfigs = 10,
        /// Change the resource's configs.
        AlterConfigs = 11,
        /// Produce idempotently (superseded by KIP-679).
        IdempotentWrite = 12,
        /// Create delegation tokens for a user.
        CreateTokens = 13,
        /// Describe a user's delegation tokens.
        DescribeTokens = 14,
    }
}

codes! {
    /// The effect of an ACL.
    AclPermission {
        /// Denies access, overriding any allow.
        Deny = 2,
        /// Allows access.
        Allow = 3,
    }
}

impl ResourceType {
    /// The operations this resource type supports, other than `All` (`AclEntry.supportedOperations`).
    pub fn operations(self) -> &'static [AclOperation] {
        use AclOperation::{
            Alter, AlterConfigs, ClusterAction, Create, CreateTokens, Delete, Describe, DescribeConfigs,
            DescribeTokens, IdempotentWrite, Read, Write,
        };
        match self {
            ResourceType::Topic => {
                &[Read, Write, Create, Describe, Delete, Alter, DescribeConfigs, AlterConfigs]
            }
            ResourceType::Group => &[Read, Describe, Delete, DescribeConfigs, AlterConfigs],
            ResourceType::Cluster => {
                &[Create, ClusterAction, DescribeConfigs, AlterConfigs, IdempotentWrite, Alter, Describe]
            }
            ResourceType::TransactionalId => &[Describe, Write],
            ResourceType::DelegationToken => &[Describe],
            ResourceType::User => &[CreateTokens, DescribeTokens],
        }
    }
}

/// An access control rule.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Acl {
    /// The type of resource an ACL applies to.
    pub resource_type: ResourceType,
    /// The resource name or prefix.
    pub resource_name: StrBytes,
    /// The way an ACL's resource name is matched (KIP-290).
    pub pattern_type: PatternType,
    /// The principal, or `User:*` for all users.
    pub principal: StrBytes,
    /// The client host. Nodes cannot see addresses, so any value other than `*` never matches.
    pub host: StrBytes,
    /// The operation to allow or deny.
    pub operation: AclOperation,
    /// Allow or deny.
    pub permission: AclPermission,
}

impl Acl {
    /// Returns true if the ACL's pattern matches the resource name.
    pub fn matches_resource(&self, name: &str) -> bool {
        match self.pattern_type {
            PatternType::Literal => {
                self.resource_name.as_str() == name || self.resource_name.as_str() == WILDCARD
            }
            PatternType::Prefixed => name.starts_with(self.resource_name.as_str()),
        }
    }
}
