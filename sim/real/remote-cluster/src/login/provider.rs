//! Asks an OAuth provider's token endpoint for a token (RFC 6749, RFC 7523).

use std::path::PathBuf;

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use hyper::Method;
use serde_json::Value;

use super::http::{FORM, Http, Reply, encoded, form};
use super::renewed::Lease;
use super::token::Token;
use super::{command, redacted};

/// A field of a token request.
pub(crate) enum Field {
    Public(String),
    Secret(String),
    /// A secret in a file. It is read each time, because Kubernetes replaces such files.
    File(PathBuf),
}

/// A client's id and secret.
pub(crate) struct Client {
    pub id: String,
    pub secret: String,
    /// `sasl.oauthbearer.header.urlencode`.
    pub urlencode: bool,
}

/// A token endpoint, and the request to send to it.
pub(crate) struct Provider {
    pub http: Http,
    pub client: Option<Client>,
    pub fields: Vec<(&'static str, Field)>,
}

impl Provider {
    pub(super) async fn fetch(&self) -> Result<Lease<Token>, String> {
        let mut fields = Vec::new();
        let mut secrets = Vec::new();
        for (name, field) in &self.fields {
            let value = match field {
                Field::Public(value) | Field::Secret(value) => value.clone(),
                Field::File(path) => command::file(path)?,
            };
            if !matches!(field, Field::Public(_)) {
                secrets.push(value.clone());
            }
            fields.push((name, value));
        }

        let mut headers = vec![FORM, ("accept", "application/json")];
        let authorization;
        if let Some(client) = &self.client {
            let basic = client.basic();
            authorization = format!("Basic {basic}");
            headers.push(("authorization", &authorization));
            secrets.extend([basic, client.secret.clone()]);
        }

        let reply = self.http.send(Method::POST, &headers, &form(&fields)).await?;
        if !reply.status.is_success() {
            return Err(self.refusal(&reply, &secrets));
        }

        // A web page that happens to be one word must not pass for a token.
        let is_json = reply.body.trim_start().starts_with('{');
        let token = if is_json { Token::read(&reply.body) } else { Err("is not JSON") };
        token.map_err(|what| {
            format!("the response of {} {what}; check that this is the token endpoint", self.http.url)
        })
    }

    /// Explains an error response. Only OAuth's own fields are quoted: other bodies may echo the request.
    fn refusal(&self, reply: &Reply, secrets: &[String]) -> String {
        let body: Value = serde_json::from_str(&reply.body).unwrap_or_default();
        let said: Vec<&str> =
            ["error", "error_description"].iter().filter_map(|name| body[*name].as_str()).collect();
        let secrets: Vec<&str> = secrets.iter().map(String::as_str).collect();
        let said = match said.is_empty() {
            true => String::new(),
            false => format!(" ({})", redacted(&said.join(": "), &secrets)),
        };

        let fix = match reply.status.as_u16() {
            400 | 401 | 403 => "check the client's id, secret and scope",
            300..=499 => "check that this is the token endpoint",
            _ => "try again later",
        };
        format!("{} answered {}{said}; {fix}", self.http.url, reply.status)
    }
}

impl Client {
    fn basic(&self) -> String {
        STANDARD.encode(match self.urlencode {
            true => format!("{}:{}", encoded(&self.id), encoded(&self.secret)),
            false => format!("{}:{}", self.id, self.secret),
        })
    }
}
