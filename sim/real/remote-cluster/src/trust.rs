//! Verifies server certificates, and accepts no chain that Java's default trust manager refuses.
//!
//! `webpki` builds and checks the path. Self-made certificates need two exceptions:
//! - a certificate that is itself in the truststore;
//! - an X.509 v1 certificate (`openssl x509 -req`) or one marked as a CA, which `webpki` never accepts for
//!   a server, if a trusted CA signed it directly. The peer's other certificates play no part in this.
//!
//! [`rules`] adds what Java checks and `webpki` does not, and [`names`] has the rules for names.
//!
//! Some chains that Java accepts are refused: a name outside the name constraints of a CA in the truststore,
//! constraints on directory names or email addresses, an extended key usage without `serverAuth` in a certificate or an
//! intermediate, policy constraints, and critical policies.
//!
//! These rules hold too:
//!
//! - Keys must be RSA of 2048 to 8192 bits, ECDSA P-256 or P-384, or Ed25519. Signatures with SHA-1 are refused.
//! - A certificate must not have expired, even if it is in the truststore.
//! - A wildcard cannot be part of a label (`kafka*.example.com`) or directly below the top (`*.local`).
//! - A host name may stand in the common name, but an IP address must be an alternative name.

mod names;
mod refusal;
mod rules;

use std::time::Duration;

use tokio_rustls::rustls::client::danger::{HandshakeSignatureValid, ServerCertVerified, ServerCertVerifier};
use tokio_rustls::rustls::crypto::{WebPkiSupportedAlgorithms, verify_tls13_signature_with_raw_key};
use tokio_rustls::rustls::pki_types::{
    CertificateDer, ServerName, SignatureVerificationAlgorithm, SubjectPublicKeyInfoDer, TrustAnchor,
    UnixTime,
};
use tokio_rustls::rustls::{CertificateError, DigitallySignedStruct, Error, SignatureScheme};
use webpki::{EndEntityCert, KeyUsage, RawPublicKeyEntity, VerifiedPath};
use x509_cert::der::{Any, Decode, Encode};
use x509_cert::{Certificate, Version};

pub(super) use refusal::CertificateRefusal;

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
    trusted: Vec<CertificateDer<'static>>,
    checked: Verification,
    algorithms: WebPkiSupportedAlgorithms,
}

impl Verifier {
    /// Trusts the given certificates, and chains that end at a CA among them.
    pub fn new(
        trusted: Vec<CertificateDer<'static>>,
        checked: Verification,
        algorithms: WebPkiSupportedAlgorithms,
    ) -> Verifier {
        Verifier { trusted, checked, algorithms }
    }

    fn check_signer(
        &self,
        der: &CertificateDer<'_>,
        between: &[CertificateDer<'_>],
        now: UnixTime,
    ) -> Result<(), Error> {
        let leaf = parsed(der)?;
        rules::check_form(&leaf)?;
        check_time(&leaf, now)?;
        if self.trusted.contains(der) {
            return Ok(());
        }

        let is_self_made = leaf.tbs_certificate().version() == Version::V1 || rules::is_authority(&leaf)?;
        let mut refusal = None;
        for (anchor, authority) in self.candidates(&leaf, between) {
            let checked = match is_self_made {
                true => self.check_directly_signed(&leaf, &authority),
                false => self.check_path(der, between, anchor, &authority, now),
            };
            match checked {
                Ok(()) => return Ok(()),
                Err(error) => refusal = refusal.or(Some(error)),
            }
        }
        let issuer = leaf.tbs_certificate().issuer().to_string();
        Err(refusal.unwrap_or(CertificateRefusal::Untrusted { issuer }).into())
    }

    /// The trusted certificates that one of the peer's certificates names as its issuer.
    fn candidates(
        &self,
        leaf: &Certificate,
        between: &[CertificateDer<'_>],
    ) -> Vec<(TrustAnchor<'_>, Certificate)> {
        let between = between.iter().filter_map(|der| parsed(der).ok());
        let mut issuers = vec![leaf.tbs_certificate().issuer().clone()];
        issuers.extend(between.map(|certificate| certificate.tbs_certificate().issuer().clone()));

        let anchors =
            self.trusted.iter().filter_map(|der| webpki::anchor_from_trusted_cert(der).ok().zip(Some(der)));
        let names: Vec<Any> = issuers.iter().filter_map(|name| Any::encode_from(name).ok()).collect();
        let named = anchors.filter(|(anchor, _)| names.iter().any(|name| name.value() == &*anchor.subject));
        named.filter_map(|(anchor, der)| Some((anchor, parsed(der).ok()?))).collect()
    }

    /// Lets `webpki` find a path to `anchor`, which is made from `authority`.
    fn check_path(
        &self,
        der: &CertificateDer<'_>,
        between: &[CertificateDer<'_>],
        anchor: TrustAnchor<'_>,
        authority: &Certificate,
        now: UnixTime,
    ) -> Result<(), CertificateRefusal> {
        let leaf = parsed(der)?;
        let refused = |error| CertificateRefusal::of_webpki(error, &leaf);
        let end_entity = EndEntityCert::try_from(der).map_err(refused)?;

        let anchors = [anchor];
        let algorithms = self.algorithms.all;
        let usage = KeyUsage::server_auth();
        let path = end_entity.verify_for_usage(algorithms, &anchors, between, now, usage, None, None);
        rules::check_path(&leaf, &intermediates(&path.map_err(refused)?)?, authority)
    }

    /// Checks a certificate that `webpki` rejects for a server, and that `authority` must have signed itself.
    fn check_directly_signed(
        &self,
        leaf: &Certificate,
        authority: &Certificate,
    ) -> Result<(), CertificateRefusal> {
        let content = leaf.tbs_certificate();
        if content.issuer() != authority.tbs_certificate().subject() {
            return Err(CertificateRefusal::Indirect { issuer: content.issuer().to_string() });
        }

        let id = Any::encode_from(leaf.signature_algorithm())?;
        let all = self.algorithms.all.iter().copied();
        let algorithms: Vec<_> =
            all.filter(|algorithm| *algorithm.signature_alg_id() == *id.value()).collect();
        if algorithms.is_empty() {
            return Err(CertificateRefusal::Algorithm);
        }

        let signature = leaf.signature().as_bytes().ok_or(CertificateRefusal::Malformed)?;
        if !verifies(&public_key(authority)?, &algorithms, &content.to_der()?, signature) {
            return Err(CertificateRefusal::Signature);
        }
        rules::check_path(leaf, &[], authority)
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
            self.check_signer(end_entity, intermediates, now)?;
        }
        if self.checked == Verification::All {
            names::check_host(end_entity, server_name)?;
        }
        Ok(ServerCertVerified::assertion())
    }

    // Both handshakes are checked against the bare key, because `webpki` cannot parse a v1 certificate.
    fn verify_tls12_signature(
        &self,
        message: &[u8],
        cert: &CertificateDer<'_>,
        dss: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        let mapping = self.algorithms.mapping.iter().find(|(scheme, _)| *scheme == dss.scheme);
        let algorithms = mapping.map_or(&[][..], |(_, algorithms)| algorithms);
        match verifies(&public_key(&parsed(cert)?)?, algorithms, message, dss.signature()) {
            true => Ok(HandshakeSignatureValid::assertion()),
            false => Err(CertificateRefusal::Key.into()),
        }
    }

    fn verify_tls13_signature(
        &self,
        message: &[u8],
        cert: &CertificateDer<'_>,
        dss: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        let key = public_key(&parsed(cert)?)?;
        verify_tls13_signature_with_raw_key(message, &key, dss, &self.algorithms)
            .map_err(|_| CertificateRefusal::Key.into())
    }

    fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
        self.algorithms.supported_schemes()
    }
}

fn parsed(certificate: &CertificateDer<'_>) -> Result<Certificate, CertificateRefusal> {
    Ok(Certificate::from_der(certificate)?)
}

fn intermediates(path: &VerifiedPath<'_>) -> Result<Vec<Certificate>, CertificateRefusal> {
    path.intermediate_certificates().map(|certificate| parsed(&certificate.der())).collect()
}

fn public_key(certificate: &Certificate) -> Result<SubjectPublicKeyInfoDer<'static>, CertificateRefusal> {
    Ok(certificate.tbs_certificate().subject_public_key_info().to_der()?.into())
}

/// Returns true if the signature is valid under one of the algorithms.
fn verifies(
    key: &SubjectPublicKeyInfoDer<'_>,
    algorithms: &[&dyn SignatureVerificationAlgorithm],
    message: &[u8],
    signature: &[u8],
) -> bool {
    let Ok(key) = RawPublicKeyEntity::try_from(key) else { return false };
    algorithms.iter().any(|algorithm| key.verify_signature(*algorithm, message, signature).is_ok())
}

fn check_time(certificate: &Certificate, time: UnixTime) -> Result<(), Error> {
    let validity = certificate.tbs_certificate().validity();
    let at = |time: x509_cert::time::Time| UnixTime::since_unix_epoch(time.to_unix_duration());
    let not_before = at(validity.not_before);
    let not_after = at(validity.not_after);
    if time > not_after {
        return Err(CertificateError::ExpiredContext { time, not_after }.into());
    }
    if time < not_before {
        return Err(CertificateError::NotValidYetContext { time, not_before }.into());
    }
    Ok(())
}

/// Formats a validity date for error messages.
pub(super) fn date(time: UnixTime) -> String {
    let time = Duration::from_secs(time.as_secs());
    x509_cert::der::DateTime::from_unix_duration(time)
        .map_or_else(|_| "?".to_owned(), |date| date.to_string())
}

#[cfg(test)]
mod tests;
