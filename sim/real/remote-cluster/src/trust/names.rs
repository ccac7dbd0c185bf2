//! Host names and name constraints. Java reads the common name where a certificate has no alternative name of
//! that kind. `webpki` never does, so it does not hold the common name to constraints either.

use std::mem::discriminant;
use std::net::IpAddr;

use tokio_rustls::rustls::client::verify_server_name;
use tokio_rustls::rustls::pki_types::{CertificateDer, ServerName};
use tokio_rustls::rustls::server::ParsedCertificate;
use tokio_rustls::rustls::{CertificateError, Error};
use x509_cert::Certificate;
use x509_cert::der::asn1::{Ia5String, ObjectIdentifier, OctetString};
use x509_cert::ext::pkix::name::GeneralName;
use x509_cert::ext::pkix::{NameConstraints, SubjectAltName};

use super::rules::extension;
use super::{CertificateRefusal, parsed};

const COMMON_NAME: ObjectIdentifier = ObjectIdentifier::new_unwrap("2.5.4.3");
const EMAIL_ADDRESS: ObjectIdentifier = ObjectIdentifier::new_unwrap("1.2.840.113549.1.9.1");

/// Verifies the host name. DNS names fall back to the common name; IP addresses do not.
pub(super) fn check_host(der: &CertificateDer<'_>, host: &ServerName<'_>) -> Result<(), Error> {
    let certificate = parsed(der)?;
    let is_name = |name: &GeneralName| match name {
        GeneralName::DnsName(_) => true,
        GeneralName::IpAddress(_) => matches!(host, ServerName::IpAddress(_)),
        _ => false,
    };
    if alternative_names(&certificate)?.iter().any(is_name) {
        return verify_server_name(&ParsedCertificate::try_from(der)?, host);
    }

    match (host, attribute(&certificate, COMMON_NAME)) {
        (ServerName::DnsName(host), Some(name)) if covers(name, host.as_ref()) => Ok(()),
        (_, common) => {
            let presented = common.map(str::to_owned).into_iter().collect();
            Err(CertificateError::NotValidForNameContext { expected: host.to_owned(), presented }.into())
        }
    }
}

/// Holds all names of `certificate` to the constraints of `issuer`. A constraint that applies and cannot be
/// evaluated, such as one on directory names, refuses.
pub(super) fn check_constraints(
    issuer: &Certificate,
    certificate: &Certificate,
) -> Result<(), CertificateRefusal> {
    let Some(constraints) = extension::<NameConstraints>(issuer)? else { return Ok(()) };
    let permitted = constraints.permitted_subtrees.unwrap_or_default();
    let excluded = constraints.excluded_subtrees.unwrap_or_default();
    if permitted.iter().chain(&excluded).any(|subtree| subtree.minimum != 0 || subtree.maximum.is_some()) {
        return Err(CertificateRefusal::NameConstraints);
    }

    for name in all_names(certificate)? {
        let applies = |base: &&GeneralName| discriminant(*base) == discriminant(&name);
        let mut permitted = permitted.iter().map(|subtree| &subtree.base).filter(applies).peekable();
        let mut excluded = excluded.iter().map(|subtree| &subtree.base).filter(applies);
        let is_permitted = permitted.peek().is_none() || permitted.any(|base| is_within(&name, base));
        if !is_permitted || excluded.any(|base| may_overlap(&name, base)) {
            return Err(CertificateRefusal::NameConstraints);
        }
    }
    Ok(())
}

fn alternative_names(certificate: &Certificate) -> Result<Vec<GeneralName>, CertificateRefusal> {
    Ok(extension::<SubjectAltName>(certificate)?.map(|names| names.0).unwrap_or_default())
}

/// The alternative names, the subject, and the names that the subject implies.
fn all_names(certificate: &Certificate) -> Result<Vec<GeneralName>, CertificateRefusal> {
    let mut names = alternative_names(certificate)?;
    let is_host =
        |name: &str| name.bytes().all(|byte| byte.is_ascii_alphanumeric() || b".-_*".contains(&byte));
    let common = match attribute(certificate, COMMON_NAME).map(|name| (name, name.parse())) {
        Some((_, Ok(IpAddr::V4(address)))) => {
            Some(GeneralName::IpAddress(OctetString::new(address.octets())?))
        }
        Some((_, Ok(IpAddr::V6(address)))) => {
            Some(GeneralName::IpAddress(OctetString::new(address.octets())?))
        }
        Some((name, Err(_))) if is_host(name) => Some(GeneralName::DnsName(Ia5String::new(name)?)),
        _ => None,
    };
    let email = attribute(certificate, EMAIL_ADDRESS).filter(|_| names.is_empty());
    let email = email.map(Ia5String::new).transpose()?;

    for implied in common.into_iter().chain(email.map(GeneralName::Rfc822Name)) {
        if names.iter().all(|name| discriminant(name) != discriminant(&implied)) {
            names.push(implied);
        }
    }
    names.push(GeneralName::DirectoryName(certificate.tbs_certificate().subject().clone()));
    Ok(names)
}

/// The subject's most specific attribute of a kind.
fn attribute(certificate: &Certificate, oid: ObjectIdentifier) -> Option<&str> {
    let parts = certificate.tbs_certificate().subject().iter();
    std::str::from_utf8(parts.filter(|part| part.oid == oid).last()?.value.value()).ok()
}

/// Returns true if everything that `name` stands for is known to lie in the subtree.
fn is_within(name: &GeneralName, base: &GeneralName) -> bool {
    match (name, base) {
        (GeneralName::DnsName(name), GeneralName::DnsName(base)) => {
            is_in_domain(name.as_str(), base.as_str())
        }
        (GeneralName::IpAddress(address), GeneralName::IpAddress(range)) => {
            let address = address.as_bytes();
            let (network, mask) = range.as_bytes().split_at(range.as_bytes().len() / 2);
            let mut bytes = address.iter().zip(network).zip(mask);
            address.len() == network.len() && bytes.all(|((own, network), mask)| (own ^ network) & mask == 0)
        }
        _ => false,
    }
}

/// Returns false only if nothing that `name` stands for lies in the subtree.
fn may_overlap(name: &GeneralName, base: &GeneralName) -> bool {
    match (name, base) {
        (GeneralName::DnsName(name), GeneralName::DnsName(base)) => {
            let domain = base.as_str();
            domain.is_empty() || is_in_domain(name.as_str(), domain) || covers(name.as_str(), domain)
        }
        (GeneralName::IpAddress(_), GeneralName::IpAddress(_)) => is_within(name, base),
        _ => true,
    }
}

/// A domain with a leading dot contains only its subdomains.
fn is_in_domain(name: &str, domain: &str) -> bool {
    let name = name.to_ascii_lowercase();
    let Some(front) = name.strip_suffix(&domain.to_ascii_lowercase()) else { return false };
    domain.starts_with('.') || front.is_empty() || front.ends_with('.')
}

/// Matches a host against a name whose first label may be a wildcard.
pub(super) fn covers(name: &str, host: &str) -> bool {
    let host = host.trim_end_matches('.');
    match (name.strip_prefix("*."), host.split_once('.')) {
        (Some(domain), Some((_, rest))) => domain.contains('.') && domain.eq_ignore_ascii_case(rest),
        _ => name.eq_ignore_ascii_case(host),
    }
}
