//! `add_acls` and `remove_acls` in `[[admin]]`.
//!
//! A client that loses a right reacts as follows:
//!
//! - For a producer, to its topic: Its sends fail with `TOPIC_AUTHORIZATION_FAILED`, without retries. Bound them with
//!   `expect.failed_max`.
//! - For a consumer, to its topic: It gets no records, and keeps trying. A classic group that rebalances while it may
//!   not describe the topic can stay without partitions for `metadata.max.age.ms`.
//! - For a classic member, to its group: Its commits fail, but it reads on until `session.timeout.ms` is over. Then it
//!   fails.
//! - For a member with `group.protocol=consumer`, to its group: It loses its partitions at the next heartbeat, and
//!   fails.
//!
//! A consumer that has failed is started again after 500 ms. `--real` refuses a cluster with an authorizer, and a run
//! on someone else's cluster skips all steps and says so.

use trial_client::admin::{AdminCall, RawCall, Recipient};
use trial_security::acl::Acl;
use trial_wire::RequestKind;
use trial_wire::messages::create_acls_request::AclCreation;
use trial_wire::messages::delete_acls_request::DeleteAclsFilter;
use trial_wire::messages::{CreateAclsRequest, DeleteAclsRequest};

use super::{AdminEntry, Subjects};
use crate::check::Mistake;
use crate::tables::acl::AclEntry;

impl AdminEntry {
    /// Adds before it removes, so that replacing an ACL leaves no gap.
    pub(super) fn acl_calls(&self) -> Vec<AdminCall> {
        let mut requests: Vec<RequestKind> = Vec::new();
        if !self.add_acls.is_empty() {
            let creations = self.add_acls.iter().flat_map(expanded).map(creation);
            requests.push(CreateAclsRequest::default().with_creations(creations.collect()).into());
        }
        if !self.remove_acls.is_empty() {
            let filters = self.remove_acls.iter().flat_map(expanded).map(filter);
            requests.push(DeleteAclsRequest::default().with_filters(filters.collect()).into());
        }

        let call = |request| AdminCall::Raw(Box::new(RawCall { to: Recipient::AnyBroker, request }));
        requests.into_iter().map(call).collect()
    }

    pub(super) fn wrong_acls(&self, subjects: &Subjects<'_>) -> Vec<Mistake> {
        let entries = || self.add_acls.iter().chain(&self.remove_acls);
        let mut errors =
            Vec::from_iter(entries().next().and_then(|_| subjects.scenario.missing_authorizer()));
        errors.extend(entries().filter_map(|entry| entry.acls().err()));

        // Kafka reports success for a filter that matches nothing.
        for entry in &self.remove_acls {
            if !expanded(entry)
                .iter()
                .all(|acl| subjects.acls_from.get(acl).is_some_and(|from| *from <= self.at))
            {
                let acl = entry.in_words();
                errors.push((
                    "remove_acls",
                    format!("no [[acl]] or earlier step adds {acl}; write it as it was added"),
                ));
            }
        }
        errors.into_iter().map(Mistake::from).collect()
    }
}

fn expanded(entry: &AclEntry) -> Vec<Acl> {
    entry.acls().unwrap_or_default()
}

fn creation(acl: Acl) -> AclCreation {
    AclCreation::default()
        .with_resource_type(acl.resource_type.code())
        .with_resource_name(acl.resource_name)
        .with_resource_pattern_type(acl.pattern_type.code())
        .with_principal(acl.principal)
        .with_host(acl.host)
        .with_operation(acl.operation.code())
        .with_permission_type(acl.permission.code())
}

fn filter(acl: Acl) -> DeleteAclsFilter {
    DeleteAclsFilter::default()
        .with_resource_type_filter(acl.resource_type.code())
        .with_resource_name_filter(Some(acl.resource_name))
        .with_pattern_type_filter(acl.pattern_type.code())
        .with_principal_filter(Some(acl.principal))
        .with_host_filter(Some(acl.host))
        .with_operation(acl.operation.code())
        .with_permission_type(acl.permission.code())
}
