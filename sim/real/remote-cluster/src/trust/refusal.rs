//! The reasons to refuse a server's certificate.

use std::sync::Arc;

use tokio_rustls::rustls::pki_types::UnixTime;
use tokio_rustls::rustls::{CertificateError, Error, OtherError};
use x509_cert::Certificate;

use super::date;

/// A reason to refuse a certificate. The text continues "the broker's certificate ...".
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub(crate) enum CertificateRefusal {
    #[error(
        "is signed by {issuer:?}, which is not trusted here; add that authority's certificate with \
         ssl.truststore.location (or ssl.ca.location)"
    )]
    Untrusted { issuer: String },
    #[error(
        "is an X.509 v1 or CA certificate, which a trusted authority must sign directly; add {issuer:?} to the \
         truststore, or issue an ordinary server certificate"
    )]
    Indirect { issuer: String },
    #[error(
        "is signed by {issuer:?}, which may not sign certificates (it lacks CA:TRUE or keyCertSign); have a CA \
         sign it, or add the certificate itself to the truststore"
    )]
    NoAuthority { issuer: String },
    #[error("is signed through a certificate that is not a CA; have a CA sign it")]
    IntermediateNoAuthority,
    #[error("has more intermediate CAs than one of them allows (pathlen); issue it from a CA higher up")]
    PathLength,
    #[error("has a name that its CA may not sign (name constraints); issue it from another CA")]
    NameConstraints,
    #[error("or its CA is not meant for servers; issue it with the extended key usage serverAuth")]
    Purpose,
    #[error("may not sign a handshake; issue it with the key usage digitalSignature")]
    KeyUsage,
    #[error("or its CA has a critical or policy extension that is not supported; issue it without that")]
    Extension,
    #[error("is signed through a CA whose certificate has expired ({}); renew that on the broker", date(*.0))]
    IntermediateExpired(UnixTime),
    #[error("is signed through a CA whose certificate is not valid before {}; check the clocks", date(*.0))]
    IntermediateEarly(UnixTime),
    #[error(
        "is not signed by the trusted CA of its issuer's name, or that CA's key is unsupported ({KEYS} work); \
         check that the truststore has the current CA"
    )]
    Signature,
    #[error("or its CA is signed with an unsupported hash or key; use SHA-256 or SHA-384, and {KEYS}")]
    Algorithm,
    #[error("has a key that is unsupported or did not sign the handshake; use {KEYS}")]
    Key,
    #[error("or its CA is malformed, or lacks a subject or issuer; issue it again")]
    Malformed,
    #[error("cannot be used: {0}")]
    Other(webpki::Error),
}

/// The key types that `ring` verifies.
const KEYS: &str = "RSA with 2048 to 8192 bits, ECDSA P-256 or P-384, or Ed25519";

impl CertificateRefusal {
    /// Translates `webpki`'s verdict on a chain. The leaf's own dates have been checked before.
    pub(super) fn of_webpki(error: webpki::Error, leaf: &Certificate) -> CertificateRefusal {
        use webpki::Error as Webpki;
        match error {
            Webpki::UnknownIssuer => {
                CertificateRefusal::Untrusted { issuer: leaf.tbs_certificate().issuer().to_string() }
            }
            Webpki::EndEntityUsedAsCa => CertificateRefusal::IntermediateNoAuthority,
            Webpki::PathLenConstraintViolated => CertificateRefusal::PathLength,
            Webpki::NameConstraintViolation => CertificateRefusal::NameConstraints,
            Webpki::RequiredEkuNotFoundContext(_) => CertificateRefusal::Purpose,
            Webpki::UnsupportedCriticalExtension => CertificateRefusal::Extension,
            Webpki::CertExpired { not_after, .. } => CertificateRefusal::IntermediateExpired(not_after),
            Webpki::CertNotValidYet { not_before, .. } => CertificateRefusal::IntermediateEarly(not_before),
            Webpki::InvalidSignatureForPublicKey => CertificateRefusal::Signature,
            Webpki::UnsupportedSignatureAlgorithmContext(_)
            | Webpki::UnsupportedSignatureAlgorithmForPublicKeyContext(_) => CertificateRefusal::Algorithm,
            Webpki::BadDer | Webpki::BadDerTime | Webpki::TrailingData(_) => CertificateRefusal::Malformed,
            other => CertificateRefusal::Other(other),
        }
    }
}

impl From<x509_cert::der::Error> for CertificateRefusal {
    fn from(_: x509_cert::der::Error) -> CertificateRefusal {
        CertificateRefusal::Malformed
    }
}

impl From<CertificateRefusal> for Error {
    fn from(refusal: CertificateRefusal) -> Error {
        CertificateError::Other(OtherError(Arc::new(refusal))).into()
    }
}
