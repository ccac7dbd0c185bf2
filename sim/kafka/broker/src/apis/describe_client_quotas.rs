//! DescribeClientQuotas (KIP-546): lists the quotas of entities that match a filter.

use trial_metadata::{QuotaEntity, QuotaName};
use trial_sorted::SortedMap;
use trial_wire::messages::describe_client_quotas_response::{EntityData, EntryData, ValueData};
use trial_wire::messages::{DescribeClientQuotasRequest, DescribeClientQuotasResponse};
use trial_wire::{ErrorCode, ResponseKind, StrBytes};

use super::Call;

const MATCH_EXACT: i8 = 0;
const MATCH_DEFAULT: i8 = 1;
const MATCH_SPECIFIED: i8 = 2;

/// A filter on one entity component; `None` matches any name.
type NameFilter = Option<QuotaName>;

pub(super) fn serve(call: &mut Call<'_, '_>, request: &DescribeClientQuotasRequest) {
    let response = match filter(request) {
        Ok(wanted) => {
            let quotas = call.broker.published.image.quotas().iter();
            let matching = quotas.filter(|(entity, _)| matches(entity, &wanted, request.strict));
            let entries = matching.map(|(entity, quotas)| {
                let values = quotas.iter().map(|(key, value)| {
                    ValueData::default().with_key(key.clone()).with_value(value.to_wire())
                });
                EntryData::default().with_entity(shown(entity)).with_values(values.collect())
            });
            DescribeClientQuotasResponse::default().with_entries(Some(entries.collect()))
        }
        Err((error, message)) => DescribeClientQuotasResponse::default()
            .with_error_code(error.code())
            .with_error_message(Some(StrBytes::from(message)))
            .with_entries(None),
    };
    call.respond(ResponseKind::DescribeClientQuotas(response));
}

/// Validates the request's filters and indexes them by entity type.
fn filter(request: &DescribeClientQuotasRequest) -> Result<SortedMap<&str, NameFilter>, (ErrorCode, String)> {
    let invalid = |what: String| Err((ErrorCode::InvalidRequest, what));
    let mut wanted = SortedMap::new();
    for component in &request.components {
        let entity_type = component.entity_type.as_str();
        if QuotaEntity::default().part_mut(entity_type).is_none() {
            return match entity_type {
                "" => invalid("Invalid empty entity type.".to_owned()),
                _ => Err((ErrorCode::UnsupportedVersion, format!("Unsupported entity type {entity_type}"))),
            };
        }

        let name = match (component.match_type, &component._match) {
            (MATCH_EXACT, Some(name)) => Some(QuotaName::Named(name.clone())),
            (MATCH_DEFAULT, None) => Some(QuotaName::Default),
            (MATCH_SPECIFIED, None) => None,
            (MATCH_EXACT, None) => {
                return invalid(
                    "Request specified MATCH_TYPE_EXACT, but set match string to null.".to_owned(),
                );
            }
            (MATCH_DEFAULT | MATCH_SPECIFIED, Some(_)) => {
                let kind = if component.match_type == MATCH_DEFAULT { "DEFAULT" } else { "SPECIFIED" };
                return invalid(format!(
                    "Request specified MATCH_TYPE_{kind}, but also specified a match string."
                ));
            }
            (other, _) => return invalid(format!("Unknown match type {other}")),
        };

        if wanted.insert(entity_type, name).is_some() {
            return invalid(format!("Entity type {entity_type} cannot appear more than once in the filter."));
        }
    }

    if wanted.contains_key(QuotaEntity::IP) && wanted.len() > 1 {
        let what = "Invalid entity filter component combination. IP filter component should not be used \
                    with user or clientId filter component.";
        return invalid(what.to_owned());
    }
    Ok(wanted)
}

fn matches(entity: &QuotaEntity, wanted: &SortedMap<&str, NameFilter>, strict: bool) -> bool {
    if strict && entity.parts().count() != wanted.len() {
        return false;
    }
    wanted.iter().all(|(wanted_type, wanted)| {
        let mut parts = entity.parts();
        parts.any(|(entity_type, name)| {
            entity_type == *wanted_type && wanted.as_ref().is_none_or(|wanted| wanted == name)
        })
    })
}

fn shown(entity: &QuotaEntity) -> Vec<EntityData> {
    let parts = entity.parts().map(|(entity_type, name)| {
        EntityData::default()
            .with_entity_type(StrBytes::from_static_str(entity_type))
            .with_entity_name(name.to_wire())
    });
    parts.collect()
}
