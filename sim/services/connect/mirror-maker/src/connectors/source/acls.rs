//! Copies the ACLs of topics, but gives nobody the right to write to a copy.

use std::task::{Poll, ready};

use trial_client::admin::{AdminCall, Recipient};
use trial_kit::wait::raw;
use trial_node::Now;
use trial_security::acl::{AclOperation, AclPermission, PatternType, ResourceType};
use trial_wire::messages::create_acls_request::AclCreation;
use trial_wire::messages::describe_acls_response::{AclDescription, DescribeAclsResource};
use trial_wire::messages::{CreateAclsRequest, DescribeAclsRequest};
use trial_wire::{ResponseKind, StrBytes};

use crate::connectors::scheduler::Admins;
use crate::{FlowSettings, Side};

/// The code that matches every value of a field in a filter.
const ANY: i8 = 1;

/// Asks for the ACLs that name single topics. Those for prefixes are not copied.
fn describe() -> AdminCall {
    let request = DescribeAclsRequest::default()
        .with_resource_type_filter(ResourceType::Topic as i8)
        .with_resource_name_filter(None)
        .with_pattern_type_filter(PatternType::Literal as i8)
        .with_principal_filter(None)
        .with_host_filter(None)
        .with_operation(ANY)
        .with_permission_type(ANY);
    raw(Recipient::AnyBroker, request)
}

/// Creates the copies of the source's ACLs. None is ever deleted.
pub(super) fn sync(settings: &FlowSettings, now: Now, admins: &mut Admins) -> Poll<()> {
    let mut source = admins.on(now, Side::Source);
    let Ok(ResponseKind::DescribeAcls(found)) = ready!(source.call(&describe())) else {
        return Poll::Ready(());
    };

    let topics = found.resources.iter().filter(|topic| settings.copies(&topic.resource_name));
    let copies = topics.flat_map(|topic| topic.acls.iter().filter_map(|acl| copy(settings, topic, acl)));
    let request = CreateAclsRequest::default().with_creations(copies.collect());
    if !request.creations.is_empty() {
        admins.on(now, Side::Target).start(&raw(Recipient::AnyBroker, request));
    }
    Poll::Ready(())
}

fn copy(settings: &FlowSettings, topic: &DescribeAclsResource, acl: &AclDescription) -> Option<AclCreation> {
    let allows = |operation: AclOperation| {
        acl.permission_type == AclPermission::Allow as i8 && acl.operation == operation as i8
    };
    let creation = AclCreation::default()
        .with_resource_type(topic.resource_type)
        .with_resource_name(StrBytes::from_string(settings.remote_topic(&topic.resource_name)))
        .with_resource_pattern_type(topic.pattern_type)
        .with_principal(acl.principal.clone())
        .with_host(acl.host.clone())
        .with_operation(if allows(AclOperation::All) { AclOperation::Read as i8 } else { acl.operation })
        .with_permission_type(acl.permission_type);
    (!allows(AclOperation::Write)).then_some(creation)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::settings::tests::settings;

    #[test]
    fn a_grant_to_write_is_dropped_and_all_becomes_read() {
        use AclOperation::{All, Read, Write};
        use AclPermission::{Allow, Deny};

        let flow = settings(&[]).unwrap();
        let topic = DescribeAclsResource::default().with_resource_name("orders".into());
        let copied =
            [(Allow, Write), (Allow, All), (Deny, Write), (Deny, All)].map(|(permission, operation)| {
                let acl = AclDescription::default()
                    .with_permission_type(permission as i8)
                    .with_operation(operation as i8);
                copy(&flow, &topic, &acl)
                    .filter(|it| it.resource_name.as_str() == "A.orders")
                    .map(|it| it.operation)
            });
        assert_eq!(copied, [None, Some(Read as i8), Some(Write as i8), Some(All as i8)]);
    }
}
