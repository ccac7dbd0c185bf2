//! One instance of a real schema registry, and the meaning of its responses.

use bytes::Bytes;
use hyper::Response;
use serde_json::Value as Json;
use trial_wire::http::{HttpRequest, HttpResponse, Method, StatusCode, header};

use super::{Credentials, MEDIA_TYPE};
use crate::error::ConnectFailure;
use crate::login::http::{Http, Url};
use crate::login::redacted;

/// Size limit for a response. A registry that ignores `limit` lists all its subjects.
const BODY_MAX: usize = 32 << 20;

/// One URL of a registry.
pub(super) struct Server {
    pub http: Http,
    pub credentials: Credentials,
}

/// A request that got no answer from a registry.
pub(super) struct Failure {
    /// The URL, the cause and the fix.
    pub what: String,
    /// False if only other settings can help.
    pub may_pass: bool,
}

impl Server {
    /// Makes sure that a registry is there and takes the login.
    pub async fn probe(&self) -> Result<(), Failure> {
        let response = self.send(&HttpRequest::new(Method::GET, "/subjects?limit=1", "")).await?;
        let json = serde_json::from_slice(&response.body).unwrap_or(Json::Null);

        match response.status {
            StatusCode::OK if json.is_array() => Ok(()),
            // A user may have rights only to some subjects.
            StatusCode::FORBIDDEN if json["error_code"] != 403 => Ok(()),
            StatusCode::FORBIDDEN => Err(self.refused_login(response.status)),
            status if status.is_server_error() || status == StatusCode::TOO_MANY_REQUESTS => {
                Err(self.unexpected(status))
            }
            status => Err(self.no_registry(status)),
        }
    }

    /// Sends a request with the login. The response has no header fields.
    pub async fn send(&self, request: &HttpRequest) -> Result<HttpResponse, Failure> {
        let mut fields = vec![("accept", "application/vnd.schemaregistry.v1+json, application/json")];
        fields.extend((!request.body.is_empty()).then_some(("content-type", MEDIA_TYPE)));
        fields.extend(self.credentials.fields.iter().map(|(name, value)| (*name, value.as_str())));

        let target = self.http.url.target_below(&request.target);
        let request = self.http.request(request.method.clone(), &target, &fields, request.body.clone());
        let request = request.map_err(|what| Failure { what, may_pass: false })?;
        match self.http.attempt(request, BODY_MAX).await {
            Ok(response) => self.read(response),
            Err(cause) => Err(Failure { what: self.explain(cause), may_pass: true }),
        }
    }

    /// Lets only a registry's own answers through. A proxy's page may repeat the request, with its login.
    fn read(&self, response: Response<Bytes>) -> Result<HttpResponse, Failure> {
        let status = response.status();
        if status.is_success() {
            return Ok(HttpResponse::new(status, response.into_body()));
        }
        if status.is_redirection() {
            return Err(self.redirected(&response));
        }

        let json = serde_json::from_slice(response.body()).unwrap_or(Json::Null);
        match (status, json["error_code"].as_u64()) {
            (StatusCode::UNAUTHORIZED, _) | (StatusCode::FORBIDDEN, None) => Err(self.refused_login(status)),
            (_, Some(code)) => Ok(super::error_response(
                status,
                code,
                &self.hidden(json["message"].as_str().unwrap_or_default()),
            )),
            (StatusCode::NOT_FOUND, None) => Err(self.no_registry(status)),
            (StatusCode::BAD_REQUEST, None) if !self.http.url.is_https() => {
                Err(self.lasting(format!("the server answers {status}; it may need https://")))
            }
            (_, None) => Err(self.unexpected(status)),
        }
    }

    fn explain(&self, cause: ConnectFailure) -> String {
        let Http { url, trust_hint, .. } = &self.http;
        match cause {
            ConnectFailure::ClientCertificate(_) => {
                format!("{url}: it wants a valid client certificate. {trust_hint}")
            }
            ConnectFailure::Io(what) if !url.is_https() => {
                format!("{url}: {what}; check the port, and whether it needs https://")
            }
            other => self.http.explain(other),
        }
    }

    fn hidden(&self, text: &str) -> String {
        let secrets = self.credentials.secrets.iter().filter(|secret| !secret.is_empty());
        secrets.fold(text.to_owned(), |text, secret| text.replace(secret, "[hidden]"))
    }

    fn refused_login(&self, status: StatusCode) -> Failure {
        self.lasting(match self.credentials.fields.is_empty() {
            true => format!(
                "it wants a login ({status}); put basic.auth.user.info=USER:PASSWORD in --command-config"
            ),
            false => {
                format!("it refuses the login ({status}); check the user and the password, or the token")
            }
        })
    }

    fn no_registry(&self, status: StatusCode) -> Failure {
        self.lasting(format!(
            "this is no schema registry (GET /subjects gives {status}); check the port and the path, which for \
             Apicurio is /apis/ccompat/v7"
        ))
    }

    fn redirected(&self, response: &Response<Bytes>) -> Failure {
        let location = response.headers().get(header::LOCATION).and_then(|location| location.to_str().ok());
        let secrets = Vec::from_iter(self.credentials.secrets.iter().map(String::as_str));
        let place = location.and_then(|location| Url::parse(location).ok());
        let place = place.map_or("another place".to_owned(), |url| redacted(&url.to_string(), &secrets));
        self.lasting(format!(
            "it redirects to {place}, which Trial does not follow; give the registry's own URL"
        ))
    }

    fn unexpected(&self, status: StatusCode) -> Failure {
        let may_pass = status.is_server_error() || status == StatusCode::TOO_MANY_REQUESTS;
        Failure { may_pass, ..self.lasting(format!("the server answers {status}")) }
    }

    fn lasting(&self, what: String) -> Failure {
        Failure { what: format!("{}: {what}", self.http.url), may_pass: false }
    }
}
