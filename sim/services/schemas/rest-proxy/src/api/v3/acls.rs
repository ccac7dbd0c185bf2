//! Finds, creates and deletes ACLs.

use serde::Deserialize;
use serde_json::{Value, json};
use trial_client::admin::Recipient;
use trial_kit::response;
use trial_kit::wait::raw;
use trial_security::acl::{AclOperation, AclPermission, PatternType, ResourceType};
use trial_wire::http::{HttpResponse, StatusCode};
use trial_wire::messages::create_acls_request::AclCreation;
use trial_wire::messages::delete_acls_request::DeleteAclsFilter;
use trial_wire::messages::{CreateAclsRequest, DeleteAclsRequest, DescribeAclsRequest};

use super::{Cluster, constant_name, list, located};
use crate::api::kafka;
use crate::http::{ApiError, Request, encode};
use crate::node::{Call, Reply, Step};

/// The codes that only filters have.
const ANY: i8 = 1;
const MATCH: i8 = 2;

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct NewAcl {
    resource_type: String,
    resource_name: String,
    pattern_type: String,
    principal: String,
    host: String,
    operation: String,
    permission: String,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct NewAcls {
    data: Vec<NewAcl>,
}

/// A field of an ACL whose values have codes.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Field {
    ResourceType,
    PatternType,
    Operation,
    Permission,
}

impl Field {
    fn name(self) -> &'static str {
        match self {
            Field::ResourceType => "resource_type",
            Field::PatternType => "pattern_type",
            Field::Operation => "operation",
            Field::Permission => "permission",
        }
    }

    fn word(self, code: i8) -> Option<String> {
        let name = match self {
            _ if code == ANY => Some("Any"),
            Field::PatternType if code == MATCH => Some("Match"),
            Field::ResourceType => ResourceType::from_code(code).map(ResourceType::name),
            Field::PatternType => PatternType::from_code(code).map(PatternType::name),
            Field::Operation => AclOperation::from_code(code).map(AclOperation::name),
            Field::Permission => AclPermission::from_code(code).map(AclPermission::name),
        };
        name.map(constant_name)
    }

    fn code(self, word: &str) -> Result<i8, ApiError> {
        let all = || (ANY..).map_while(|code| Some((code, self.word(code)?)));
        all().find(|(_, known)| known.eq_ignore_ascii_case(word)).map(|(code, _)| code).ok_or_else(|| {
            let words = Vec::from_iter(all().map(|(_, known)| known));
            ApiError::bad(format!("{} must be one of {}", self.name(), words.join(", ")))
        })
    }
}

pub(crate) fn search(call: &mut Call<'_>) -> Reply {
    let cluster = Cluster::in_path(call)?;
    let filter = filter(call.request, "ANY")?;
    let request = DescribeAclsRequest::default()
        .with_resource_type_filter(filter.resource_type_filter)
        .with_resource_name_filter(filter.resource_name_filter)
        .with_pattern_type_filter(filter.pattern_type_filter)
        .with_principal_filter(filter.principal_filter)
        .with_host_filter(filter.host_filter)
        .with_operation(filter.operation)
        .with_permission_type(filter.permission_type);
    let found = response!(DescribeAcls, call.kafka(&raw(Recipient::AnyBroker, request))?);
    ApiError::check(found.error_code, found.error_message.as_ref())?;

    let mut acls = Vec::new();
    for resource in &found.resources {
        acls.extend(resource.acls.iter().map(|acl| {
            let codes = [resource.resource_type, resource.pattern_type, acl.operation, acl.permission_type];
            describe(&cluster, codes, [&resource.resource_name, &acl.principal, &acl.host])
        }));
    }
    list(call, "KafkaAcl", acls)
}

pub(crate) fn create(call: &mut Call<'_>) -> Reply {
    let cluster = Cluster::in_path(call)?;
    let acl = &create_all(call, &[call.request.body()?])?[0];

    let codes = [acl.resource_type, acl.resource_pattern_type, acl.operation, acl.permission_type];
    let created = describe(&cluster, codes, [&acl.resource_name, &acl.principal, &acl.host]);
    located(HttpResponse::new(StatusCode::CREATED, ""), &created)
}

pub(crate) fn create_batch(call: &mut Call<'_>) -> Reply {
    Cluster::in_path(call)?;
    create_all(call, &call.request.body::<NewAcls>()?.data)?;
    call.no_content()
}

fn create_all(call: &mut Call<'_>, acls: &[NewAcl]) -> Step<Vec<AclCreation>> {
    let mut creations = Vec::new();
    for acl in acls {
        let creation = AclCreation::default()
            .with_resource_type(Field::ResourceType.code(&acl.resource_type)?)
            .with_resource_name(kafka::text(&acl.resource_name)?)
            .with_resource_pattern_type(Field::PatternType.code(&acl.pattern_type)?)
            .with_principal(kafka::text(&acl.principal)?)
            .with_host(kafka::text(&acl.host)?)
            .with_operation(Field::Operation.code(&acl.operation)?)
            .with_permission_type(Field::Permission.code(&acl.permission)?);
        let codes = [
            creation.resource_type,
            creation.resource_pattern_type,
            creation.operation,
            creation.permission_type,
        ];
        if codes.contains(&ANY) || creation.resource_pattern_type == MATCH {
            return Err(ApiError::bad("ANY and MATCH are only for finding and deleting ACLs").into());
        }
        creations.push(creation);
    }

    let request = CreateAclsRequest::default().with_creations(creations.clone());
    for result in response!(CreateAcls, call.kafka(&raw(Recipient::AnyBroker, request))?).results {
        ApiError::check(result.error_code, result.error_message.as_ref())?;
    }
    Ok(creations)
}

pub(crate) fn delete(call: &mut Call<'_>) -> Reply {
    let cluster = Cluster::in_path(call)?;
    // A request must say ANY itself, so that none deletes all ACLs by mistake.
    let request = DeleteAclsRequest::default().with_filters(vec![filter(call.request, "")?]);

    let mut deleted = Vec::new();
    for result in response!(DeleteAcls, call.kafka(&raw(Recipient::AnyBroker, request))?).filter_results {
        ApiError::check(result.error_code, result.error_message.as_ref())?;
        for acl in &result.matching_acls {
            ApiError::check(acl.error_code, acl.error_message.as_ref())?;
            let codes = [acl.resource_type, acl.pattern_type, acl.operation, acl.permission_type];
            deleted.push(describe(&cluster, codes, [&acl.resource_name, &acl.principal, &acl.host]));
        }
    }
    call.ok(&json!({ "data": deleted }))
}

/// Reads the query. `default` stands for each missing field that has codes.
fn filter(request: &Request, default: &str) -> Result<DeleteAclsFilter, ApiError> {
    let code = |field: Field| field.code(request.parameter(field.name()).unwrap_or(default));
    let text = |name| request.parameter(name).map(kafka::text).transpose();
    Ok(DeleteAclsFilter::default()
        .with_resource_type_filter(code(Field::ResourceType)?)
        .with_resource_name_filter(text("resource_name")?)
        .with_pattern_type_filter(code(Field::PatternType)?)
        .with_principal_filter(text("principal")?)
        .with_host_filter(text("host")?)
        .with_operation(code(Field::Operation)?)
        .with_permission_type(code(Field::Permission)?))
}

/// Takes the codes in the order of [`Field`], and then the resource's name, the principal and the host.
fn describe(cluster: &Cluster, codes: [i8; 4], texts: [&str; 3]) -> Value {
    let fields = [Field::ResourceType, Field::PatternType, Field::Operation, Field::Permission];
    let words = fields
        .into_iter()
        .zip(codes)
        .map(|(field, code)| (field.name(), field.word(code).unwrap_or_default()));
    let texts = ["resource_name", "principal", "host"].into_iter().zip(texts.map(str::to_owned));

    let mut acl = json!({ "kind": "KafkaAcl", "cluster_id": cluster.id });
    let mut query = Vec::new();
    for (name, value) in words.chain(texts) {
        query.push(format!("{name}={}", encode(&value)));
        acl[name] = value.into();
    }
    acl["metadata"] = json!({ "self": format!("{}/acls?{}", cluster.url, query.join("&")) });
    acl
}
