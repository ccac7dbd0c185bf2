//! Notices patterns in requests to Connect and the REST proxy that the real services would refuse.

use serde_json::Value;
use trial_java::WholePattern;
use trial_wire::http::HttpRequest;

use crate::hints::shown;

/// Returns a note for each such pattern in a connector's config or in a subscription.
pub(crate) fn pattern_notes(request: &HttpRequest) -> Vec<String> {
    if !request.target.starts_with("/connector") && !request.target.contains("/subscription") {
        return Vec::new();
    }

    let body: Value = serde_json::from_slice(&request.body).unwrap_or_default();
    let settings = body.get("config").unwrap_or(&body).as_object().into_iter().flatten();
    settings
        .filter_map(|(name, value)| {
            Some(format!("{}: {}", shown(name), WholePattern::note_on(value.as_str()?)?))
        })
        .collect()
}
