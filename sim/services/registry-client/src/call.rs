//! The requests of Confluent's API, and their responses.

use std::sync::Arc;

use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, utf8_percent_encode};
use serde::Deserialize;
use serde::de::DeserializeOwned;
use serde_json::json;
use trial_schema_formats::{SchemaId, SchemaType};
use trial_wire::http::{HeaderValue, HttpRequest, HttpResponse, Method, header};

use crate::{NewSchema, Reference, RegistryError};

const MEDIA_TYPE: &str = "application/vnd.schemaregistry.v1+json";
const ESCAPED: &AsciiSet = &NON_ALPHANUMERIC.remove(b'-').remove(b'_').remove(b'.');
/// The most characters of a body that is no error of the API, such as a proxy's page, to show.
const EXCERPT: usize = 200;

/// One request.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Call {
    /// The subject lets the registry choose among its contexts, each of which has its own ids. It may be empty.
    ById(SchemaId, String),
    Latest(String),
    Version(String, u32),
    /// A version that a schema refers to, which may have been soft-deleted since.
    Referenced(String, u32),
    Register(String, NewSchema),
    LookUp(String, NewSchema),
    Delete(String, bool),
}

/// A successful response. Each call fills the fields that it needs.
#[derive(Debug, Default, Deserialize)]
#[serde(default)]
pub(crate) struct Reply {
    pub id: Option<u32>,
    pub version: Option<u32>,
    pub schema: Option<String>,
    #[serde(rename = "schemaType")]
    schema_type: Option<String>,
    references: Option<Vec<Reference>>,
}

#[derive(Deserialize)]
struct Failure {
    error_code: Option<u32>,
    message: String,
}

impl Call {
    pub fn subject(&self) -> Option<&str> {
        match self {
            Call::ById(..) => None,
            Call::Latest(subject)
            | Call::Version(subject, _)
            | Call::Referenced(subject, _)
            | Call::Register(subject, _)
            | Call::LookUp(subject, _)
            | Call::Delete(subject, _) => Some(subject),
        }
    }

    /// Tells whether a successful answer stays true.
    pub fn is_lasting(&self) -> bool {
        !matches!(self, Call::Latest(_) | Call::Delete(..))
    }

    pub fn request(&self) -> HttpRequest {
        let subject =
            format!("/subjects/{}", utf8_percent_encode(self.subject().unwrap_or_default(), ESCAPED));
        let bare = |method, target| HttpRequest::new(method, target, "");

        let mut request = match self {
            Call::ById(guid @ SchemaId::Guid(_), _) => bare(Method::GET, format!("/schemas/guids/{guid}")),
            Call::ById(id, subject) if subject.is_empty() => bare(Method::GET, format!("/schemas/ids/{id}")),
            Call::ById(id, subject) => bare(
                Method::GET,
                format!("/schemas/ids/{id}?subject={}", utf8_percent_encode(subject, ESCAPED)),
            ),
            Call::Latest(_) => bare(Method::GET, format!("{subject}/versions/latest")),
            Call::Version(_, version) => bare(Method::GET, format!("{subject}/versions/{version}")),
            Call::Referenced(_, version) => {
                bare(Method::GET, format!("{subject}/versions/{version}?deleted=true"))
            }
            Call::Register(_, schema) => post(&format!("{subject}/versions"), schema),
            Call::LookUp(_, schema) => post(&subject, schema),
            Call::Delete(_, is_permanent) => {
                bare(Method::DELETE, format!("{subject}?permanent={is_permanent}"))
            }
        };
        request.headers.insert(header::ACCEPT, HeaderValue::from_static(MEDIA_TYPE));
        request
    }

    pub fn read(&self, response: &HttpResponse) -> Result<Arc<Reply>, RegistryError> {
        match self {
            _ if !response.status.is_success() => Err(failure(response)),
            Call::Delete(..) => Ok(Arc::default()),
            _ => body(response).map(Arc::new),
        }
    }
}

fn post(path: &str, schema: &NewSchema) -> HttpRequest {
    // Old registries know only Avro, and refuse fields that they do not know.
    let mut body = json!({ "schema": *schema.text });
    if schema.schema_type != SchemaType::Avro {
        body["schemaType"] = schema.schema_type.name().into();
    }
    if !schema.references.is_empty() {
        body["references"] = json!(schema.references);
    }

    let mut request =
        HttpRequest::new(Method::POST, format!("{path}?normalize={}", schema.normalize), body.to_string());
    request.headers.insert(header::CONTENT_TYPE, HeaderValue::from_static(MEDIA_TYPE));
    request
}

fn body<T: DeserializeOwned>(response: &HttpResponse) -> Result<T, RegistryError> {
    serde_json::from_slice(&response.body)
        .map_err(|error| RegistryError::BadAnswer { reason: error.to_string() })
}

fn failure(response: &HttpResponse) -> RegistryError {
    let status = response.status.as_u16();
    let Ok(Failure { error_code, message }) = body(response) else {
        let text = String::from_utf8_lossy(&response.body);
        let excerpt: String = text.chars().filter(|c| !c.is_control()).take(EXCERPT).collect();
        let message = if excerpt.is_empty() { response.status.to_string() } else { excerpt };
        return RegistryError::Refused { status, code: status.into(), message };
    };

    let code = error_code.unwrap_or(status.into());
    match status {
        // A plain 404 means an unknown path, as with a wrong URL.
        404 if code != 404 => RegistryError::NotFound { code, message },
        409 => RegistryError::Incompatible { message },
        _ => RegistryError::Refused { status, code, message },
    }
}

impl Reply {
    pub fn schema_type(&self) -> Result<SchemaType, RegistryError> {
        let Some(name) = &self.schema_type else { return Ok(SchemaType::Avro) };
        SchemaType::named(name)
            .ok_or_else(|| RegistryError::BadAnswer { reason: format!("unknown schema type `{name}`") })
    }

    pub fn references(&self) -> &[Reference] {
        self.references.as_deref().unwrap_or_default()
    }
}

pub(crate) fn needed<T>(field: Option<T>, name: &str) -> Result<T, RegistryError> {
    field.ok_or_else(|| RegistryError::BadAnswer { reason: format!("`{name}` is missing") })
}
