//! AWS access keys, and Signature Version 4.

use std::time::{Duration, SystemTime, UNIX_EPOCH};

use aws_credential_types::Credentials;
use aws_sigv4::http_request::{SignableBody, SignableRequest, SignatureLocation, SigningSettings, sign};
use aws_sigv4::sign::v4::SigningParams;
use chrono::DateTime;
use serde_json::Value;

use crate::login::http::{encoded, form};
use crate::login::renewed::Lease;

/// An access key, with a session token if it is temporary.
#[derive(Clone)]
pub(crate) struct Keys {
    pub id: String,
    pub secret: String,
    pub session: Option<String>,
}

/// The parameters of a URL, not yet encoded.
pub(super) type Query = Vec<(&'static str, String)>;

/// The extent of a signature.
pub(super) struct Scope<'a> {
    pub host: &'a str,
    pub region: &'a str,
    pub service: &'a str,
    pub time: SystemTime,
    pub life: Duration,
}

impl Keys {
    /// Reads keys from named values, if the first two are there.
    pub(super) fn named<'a>(names: [&str; 3], get: impl Fn(&str) -> Option<&'a str>) -> Option<Keys> {
        let [id, secret, session] = names.map(|name| get(name).map(str::to_owned));
        Some(Keys { id: id?, secret: secret?, session })
    }

    /// Reads the JSON of a `credential_process`, a container's agent or the instance metadata service.
    pub(super) fn from_json(text: &str, origin: &str) -> Result<Lease<Keys>, String> {
        let fields: Value = serde_json::from_str(text).unwrap_or_default();
        Keys::from_fields(|name| fields[name].as_str(), origin)
    }

    /// Reads the fields that all of AWS's sources use.
    pub(super) fn from_fields<'a>(
        get: impl Fn(&str) -> Option<&'a str>,
        origin: &str,
    ) -> Result<Lease<Keys>, String> {
        let session = if get("Token").is_some() { "Token" } else { "SessionToken" };
        let keys = Keys::named(["AccessKeyId", "SecretAccessKey", session], &get);
        let keys = keys.ok_or_else(|| format!("{origin} gave no AccessKeyId and SecretAccessKey"))?;

        let expires = get("Expiration").map(DateTime::parse_from_rfc3339).transpose();
        let expires = expires.map_err(|_| format!("{origin} gave an Expiration that is no RFC 3339 time"))?;
        let expires =
            expires.map(|time| UNIX_EPOCH + Duration::from_secs(time.timestamp().max(0).unsigned_abs()));
        Ok(Lease { value: keys, expires })
    }

    /// The parts that no message may show.
    pub(super) fn secrets(&self) -> impl Iterator<Item = &str> {
        self.session.as_deref().into_iter().chain([self.secret.as_str()])
    }

    /// Signs `GET /?query`, and returns the query with the signature's parameters added.
    pub(super) fn presign(&self, scope: &Scope<'_>, query: &[(&'static str, &str)]) -> Query {
        let mut settings = SigningSettings::default();
        settings.signature_location = SignatureLocation::QueryParams;
        settings.expires_in = Some(scope.life);
        let identity = Credentials::new(&self.id, &self.secret, self.session.clone(), None, "trial").into();
        let params = SigningParams::builder().identity(&identity).settings(settings).time(scope.time);
        let params =
            params.region(scope.region).name(scope.service).build().expect("every field is set").into();

        // The host is signed as a header. A name from a broker's metadata could otherwise make the URL invalid.
        let host = encoded(scope.host).replace("%3A", ":");
        let url = format!("https://signed.invalid/?{}", form(query));
        let request =
            SignableRequest::new("GET", url, [("host", host.as_str())].into_iter(), SignableBody::empty());
        let signed = request.and_then(|request| sign(request, &params)).expect("the request is encoded");

        let given = query.iter().map(|(name, value)| (*name, (*value).to_owned()));
        let (_, added) = signed.into_parts().0.into_parts();
        given.chain(added.into_iter().map(|(name, value)| (name, value.into_owned()))).collect()
    }
}
