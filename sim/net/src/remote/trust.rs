//! Verifies broker certificates the way Java clients do.
//!
//! Real clusters use certificates that Java accepts but `webpki` rejects:
//! - certificates that are themselves in the truststore;
//! - X.509 v1 certificates, from `openssl x509 -req`;
//! - CA certificates used as server certificates, from `openssl req -x509`;
//! - certificates with the host name only in the common name.
//!
//! This module handles those cases and delegates the rest to `webpki`.

use std::sync::Arc;
use std::time::Duration;

use tokio_rustls::rustls::client::danger::{HandshakeSignatureValid, ServerCertVerified, ServerCertVerifier};
use tokio_rustls::rustls::client::{verify_server_cert_signed_by_trust_anchor, verify_server_name};
use tokio_rustls::rustls::crypto::{
    WebPkiSupportedAlgorithms, verify_tls12_signature, verify_tls13_signature,
};
use tokio_rustls::rustls::pki_types::{CertificateDer, ServerName, SignatureVerificationAlgorithm, UnixTime};
use tokio_rustls::rustls::server::ParsedCertificate;
use tokio_rustls::rustls::{
    CertificateError, DigitallySignedStruct, Error, OtherError, RootCertStore, SignatureScheme,
};
use x509_cert::der::asn1::ObjectIdentifier;
use x509_cert::der::{Any, Decode, Encode};
use x509_cert::ext::pkix::name::GeneralName;
use x509_cert::ext::pkix::{BasicConstraints, SubjectAltName};
use x509_cert::spki::{AlgorithmIdentifier, SubjectPublicKeyInfo};
use x509_cert::{Certificate, Version};

const COMMON_NAME: ObjectIdentifier = ObjectIdentifier::new_unwrap("2.5.4.3");

/// Maximum number of intermediate certificates.
const CHAIN_MAX: u32 = 8;

/// A certificate is not signed by a trusted CA.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{issuer:?} is not trusted")]
pub(super) struct Untrusted {
    pub issuer: String,
}

/// The checks to run on a broker's certificate.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Verification {
    /// Verify the chain and the host name.
    All,
    /// Verify only the chain (empty `ssl.endpoint.identification.algorithm`).
    Signer,
    /// Verify nothing (librdkafka's `enable.ssl.certificate.verification=false`).
    Nothing,
}

/// Verifies brokers' certificates.
#[derive(Debug)]
pub(super) struct Verifier {
    authorities: Vec<CertificateDer<'static>>,
    roots: RootCertStore,
    checked: Verification,
    algorithms: WebPkiSupportedAlgorithms,
}

impl Verifier {
    /// Trusts `authorities` and any certificate they have signed.
    pub fn new(
        authorities: Vec<CertificateDer<'static>>,
        checked: Verification,
        algorithms: WebPkiSupportedAlgorithms,
    ) -> Verifier {
        let mut roots = RootCertStore::empty();
        // A certificate that is unusable as a root may still match the broker's exactly.
        roots.add_parsable_certificates(authorities.iter().cloned());
        Verifier { authorities, roots, checked, algorithms }
    }

    fn check_signer(
        &self,
        certificate: &CertificateDer<'_>,
        between: &[CertificateDer<'_>],
        now: UnixTime,
    ) -> Result<(), Error> {
        let read = parsed(certificate)?;
        if self.authorities.contains(certificate) {
            return check_time(&read, now);
        }
        if read.tbs_certificate().version() == Version::V1 || is_authority(&read) {
            return self.check_chain(&read, between, now, CHAIN_MAX);
        }
        let certificate = ParsedCertificate::try_from(certificate)?;
        let algorithms = self.algorithms.all;
        verify_server_cert_signed_by_trust_anchor(&certificate, &self.roots, between, now, algorithms)
    }

    /// Walks the chain of a certificate that `webpki` rejects as a server certificate.
    fn check_chain(
        &self,
        certificate: &Certificate,
        between: &[CertificateDer<'_>],
        now: UnixTime,
        longest: u32,
    ) -> Result<(), Error> {
        check_time(certificate, now)?;
        let signs = |signer: &Certificate| self.has_signed(signer, certificate).unwrap_or(false);
        if self.authorities.iter().filter_map(|authority| parsed(authority).ok()).any(|signer| signs(&signer))
        {
            return Ok(());
        }
        let mut between_read = between.iter().filter_map(|signer| parsed(signer).ok());
        match between_read.find(|signer| is_authority(signer) && signs(signer)) {
            Some(signer) if longest > 0 => self.check_chain(&signer, between, now, longest - 1),
            _ => Err(CertificateError::UnknownIssuer.into()),
        }
    }

    fn has_signed(&self, signer: &Certificate, certificate: &Certificate) -> Option<bool> {
        let (by, of) = (signer.tbs_certificate(), certificate.tbs_certificate());
        if by.subject() != of.issuer() {
            return Some(false);
        }
        let (content, signature) = (of.to_der().ok()?, certificate.signature().as_bytes()?);
        let algorithms = self.algorithms.all.iter().copied();
        let algorithms = algorithms.filter(|a| is(certificate.signature_algorithm(), &a.signature_alg_id()));
        Some(verifies(by.subject_public_key_info(), algorithms, &content, signature))
    }

    /// Verifies a handshake signature for a certificate that `webpki` cannot parse.
    fn check_handshake(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signed: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        let certificate = parsed(certificate)?;
        let key = certificate.tbs_certificate().subject_public_key_info();
        let mapping = self.algorithms.mapping.iter().find(|(scheme, _)| *scheme == signed.scheme);
        let algorithms = mapping.map_or(&[][..], |(_, algorithms)| algorithms).iter().copied();
        match verifies(key, algorithms, message, signed.signature()) {
            true => Ok(HandshakeSignatureValid::assertion()),
            false => Err(CertificateError::BadSignature.into()),
        }
    }
}

impl ServerCertVerifier for Verifier {
    fn verify_server_cert(
        &self,
        end_entity: &CertificateDer<'_>,
        intermediates: &[CertificateDer<'_>],
        server_name: &ServerName<'_>,
        _ocsp_response: &[u8],
        now: UnixTime,
    ) -> Result<ServerCertVerified, Error> {
        if self.checked != Verification::Nothing {
            self.check_signer(end_entity, intermediates, now).map_err(|error| match error {
                Error::InvalidCertificate(CertificateError::UnknownIssuer) => {
                    let issuer = parsed(end_entity).map(|read| read.tbs_certificate().issuer().to_string());
                    let untrusted = Untrusted { issuer: issuer.unwrap_or_default() };
                    CertificateError::Other(OtherError(Arc::new(untrusted))).into()
                }
                error => error,
            })?;
        }
        if self.checked == Verification::All {
            check_name(end_entity, server_name)?;
        }
        Ok(ServerCertVerified::assertion())
    }

    fn verify_tls12_signature(
        &self,
        message: &[u8],
        cert: &CertificateDer<'_>,
        dss: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        match ParsedCertificate::try_from(cert) {
            Ok(_) => verify_tls12_signature(message, cert, dss, &self.algorithms),
            Err(_) => self.check_handshake(message, cert, dss),
        }
    }

    fn verify_tls13_signature(
        &self,
        message: &[u8],
        cert: &CertificateDer<'_>,
        dss: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        match ParsedCertificate::try_from(cert) {
            Ok(_) => verify_tls13_signature(message, cert, dss, &self.algorithms),
            Err(_) => self.check_handshake(message, cert, dss),
        }
    }

    fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
        self.algorithms.supported_schemes()
    }
}

/// Returns true for a CA certificate.
fn is_authority(certificate: &Certificate) -> bool {
    let constraints = certificate.tbs_certificate().get_extension::<BasicConstraints>();
    constraints.is_ok_and(|found| found.is_some_and(|(_, constraints)| constraints.ca))
}

fn parsed(certificate: &CertificateDer<'_>) -> Result<Certificate, Error> {
    Certificate::from_der(certificate).map_err(|_| CertificateError::BadEncoding.into())
}

/// Compares an algorithm with a `webpki` id, which omits the outer DER tag and length.
fn is(algorithm: &AlgorithmIdentifier<Any>, id: &[u8]) -> bool {
    let Ok(der) = algorithm.to_der() else { return false };
    Any::from_der(&der).is_ok_and(|any| any.value() == id)
}

fn verifies(
    key: &SubjectPublicKeyInfo<Any, x509_cert::der::asn1::BitString>,
    algorithms: impl IntoIterator<Item = &'static dyn SignatureVerificationAlgorithm>,
    message: &[u8],
    signature: &[u8],
) -> bool {
    let Some(public) = key.subject_public_key.as_bytes() else { return false };
    let mut algorithms = algorithms.into_iter().filter(|a| is(&key.algorithm, &a.public_key_alg_id()));
    algorithms.any(|algorithm| algorithm.verify_signature(public, message, signature).is_ok())
}

fn check_time(certificate: &Certificate, time: UnixTime) -> Result<(), Error> {
    let validity = certificate.tbs_certificate().validity();
    let at = |time: x509_cert::time::Time| UnixTime::since_unix_epoch(time.to_unix_duration());
    let (not_before, not_after) = (at(validity.not_before), at(validity.not_after));
    if time > not_after {
        return Err(CertificateError::ExpiredContext { time, not_after }.into());
    }
    if time < not_before {
        return Err(CertificateError::NotValidYetContext { time, not_before }.into());
    }
    Ok(())
}

/// Verifies the host name. As in Java, DNS names fall back to the common name if the certificate has no DNS
/// alternative names; IP addresses do not.
fn check_name(certificate: &CertificateDer<'_>, host: &ServerName<'_>) -> Result<(), Error> {
    let read = parsed(certificate)?;
    let names = read.tbs_certificate().get_extension::<SubjectAltName>().ok().flatten();
    let is_name = |name: &GeneralName| match name {
        GeneralName::DnsName(_) => true,
        GeneralName::IpAddress(_) => matches!(host, ServerName::IpAddress(_)),
        _ => false,
    };
    if names.is_some_and(|(_, names)| names.0.iter().any(is_name)) {
        return verify_server_name(&ParsedCertificate::try_from(certificate)?, host);
    }
    let common = common_name(&read);
    match (host, &common) {
        (ServerName::DnsName(host), Some(name)) if covers(name, host.as_ref()) => Ok(()),
        _ => {
            let presented = common.into_iter().collect();
            Err(CertificateError::NotValidForNameContext { expected: host.to_owned(), presented }.into())
        }
    }
}

fn common_name(certificate: &Certificate) -> Option<String> {
    let parts = certificate.tbs_certificate().subject().iter();
    let value = parts.filter(|part| part.oid == COMMON_NAME).last()?.value.value();
    std::str::from_utf8(value).ok().map(str::to_owned)
}

/// Matches a host against a name whose first label may be a wildcard.
fn covers(name: &str, host: &str) -> bool {
    let host = host.trim_end_matches('.');
    match (name.strip_prefix("*."), host.split_once('.')) {
        (Some(domain), Some((_, rest))) => domain.contains('.') && domain.eq_ignore_ascii_case(rest),
        _ => name.eq_ignore_ascii_case(host),
    }
}

/// Formats a validity date for error messages.
pub(super) fn date(time: UnixTime) -> String {
    let time = Duration::from_secs(time.as_secs());
    x509_cert::der::DateTime::from_unix_duration(time)
        .map_or_else(|_| "?".to_owned(), |date| date.to_string())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn wildcard_matches_one_label() {
        assert!(covers("Kafka-1.example.com", "kafka-1.example.com"));
        assert!(covers("*.example.com", "kafka-1.example.com."));
        assert!(!covers("*.example.com", "a.b.example.com"));
        assert!(!covers("*.example.com", "example.com"));
        assert!(!covers("*.com", "example.com"));
    }
}
