//! SASL authentication and ACL authorization, without any I/O.
//!
//! - [`KafkaPrincipal`] identifies a client.
//! - [`SaslServer`] and [`SaslClient`] run PLAIN and SCRAM exchanges one token at a time.
//! - [`JaasEntry`] and [`JaasConfig`] parse a client's login settings.
//! - [`acl`] defines ACLs, and [`acl::Authorizer`] enforces them.

pub mod acl;
mod jaas;
mod principal;
mod sasl;
pub mod scram;

pub use jaas::{JaasConfig, JaasEntry, JaasError};
pub use principal::KafkaPrincipal;
pub use sasl::{Credentials, SaslClient, SaslError, SaslMechanism, SaslServer, SaslServerStep};
pub use scram::{ScramCredential, ScramMechanism};
