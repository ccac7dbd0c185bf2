//! The rules that Java applies to a path whose signatures and dates are good, and that `webpki` leaves out.

use std::iter::once;

use x509_cert::der::Decode;
use x509_cert::der::asn1::{BitString, ObjectIdentifier};
use x509_cert::der::oid::AssociatedOid;
use x509_cert::ext::Extension;
use x509_cert::ext::pkix::{
    AuthorityKeyIdentifier, BasicConstraints, ExtendedKeyUsage, KeyUsage, NameConstraints, PolicyConstraints,
    PolicyMappings, SubjectAltName, SubjectKeyIdentifier,
};
use x509_cert::{Certificate, Version};

use super::{CertificateRefusal, names};

const SERVER_AUTH: ObjectIdentifier = ObjectIdentifier::new_unwrap("1.3.6.1.5.5.7.3.1");
/// OpenSSL's `nsCertType`.
const NETSCAPE_TYPE: ObjectIdentifier = ObjectIdentifier::new_unwrap("2.16.840.1.113730.1.1");
/// The position of `server` among the bits of [`NETSCAPE_TYPE`].
const NETSCAPE_SERVER: usize = 1;

/// The extensions that are enforced, and may therefore be critical.
const ENFORCED: [ObjectIdentifier; 5] =
    [BasicConstraints::OID, ExtendedKeyUsage::OID, KeyUsage::OID, NameConstraints::OID, SubjectAltName::OID];
/// The extensions that Java enforces even if they are not critical, and that nothing here does.
const POLICIES: [ObjectIdentifier; 2] = [PolicyConstraints::OID, PolicyMappings::OID];

/// Checks a path. `between` starts with the leaf's issuer.
pub(super) fn check_path(
    leaf: &Certificate,
    between: &[Certificate],
    authority: &Certificate,
) -> Result<(), CertificateRefusal> {
    let chain: Vec<&Certificate> = once(leaf).chain(between).collect();
    for certificate in &chain {
        check_form(certificate)?;
        check_extensions(certificate)?;
    }
    check_purposes(leaf)?;

    for (position, issuer) in between.iter().enumerate() {
        check_may_sign(issuer)?;
        for below in &chain[..=position] {
            names::check_constraints(issuer, below)?;
        }
    }

    check_may_sign(authority)?;
    check_named_issuer(between.last().unwrap_or(leaf), authority)?;
    names::check_constraints(authority, leaf)
}

/// Refuses what Java does not even parse.
pub(super) fn check_form(certificate: &Certificate) -> Result<(), CertificateRefusal> {
    let content = certificate.tbs_certificate();
    let all = extensions(certificate);
    let repeats = |(at, one): (usize, &Extension)| all[..at].iter().any(|other| other.extn_id == one.extn_id);
    let has_critical_names = all.iter().any(|one| one.extn_id == SubjectAltName::OID && one.critical);

    let is_malformed = content.issuer().is_empty()
        || (content.subject().is_empty() && !has_critical_names)
        || (content.version() != Version::V3 && !all.is_empty())
        || content.signature() != certificate.signature_algorithm()
        || all.iter().enumerate().any(repeats);
    if is_malformed { Err(CertificateRefusal::Malformed) } else { Ok(()) }
}

/// Returns true for a certificate with `CA:TRUE`.
pub(super) fn is_authority(certificate: &Certificate) -> Result<bool, CertificateRefusal> {
    Ok(extension::<BasicConstraints>(certificate)?.is_some_and(|constraints| constraints.ca))
}

/// Decodes an extension, if the certificate has it.
pub(super) fn extension<'a, T>(certificate: &'a Certificate) -> Result<Option<T>, CertificateRefusal>
where
    T: Decode<'a> + AssociatedOid,
{
    let found =
        certificate.tbs_certificate().get_extension::<T>().map_err(|_| CertificateRefusal::Malformed)?;
    Ok(found.map(|(_critical, value)| value))
}

fn extensions(certificate: &Certificate) -> &[Extension] {
    certificate.tbs_certificate().extensions().map_or(&[], Vec::as_slice)
}

fn check_extensions(certificate: &Certificate) -> Result<(), CertificateRefusal> {
    let is_unsupported = |one: &Extension| {
        (one.critical && !ENFORCED.contains(&one.extn_id)) || POLICIES.contains(&one.extn_id)
    };
    if extensions(certificate).iter().any(is_unsupported) {
        Err(CertificateRefusal::Extension)
    } else {
        Ok(())
    }
}

fn check_purposes(leaf: &Certificate) -> Result<(), CertificateRefusal> {
    if extension::<ExtendedKeyUsage>(leaf)?.is_some_and(|purposes| !purposes.0.contains(&SERVER_AUTH)) {
        return Err(CertificateRefusal::Purpose);
    }

    if let Some(kind) = extensions(leaf).iter().find(|one| one.extn_id == NETSCAPE_TYPE)
        && BitString::from_der(kind.extn_value.as_bytes())?.bits().nth(NETSCAPE_SERVER) != Some(true)
    {
        return Err(CertificateRefusal::Purpose);
    }

    // In every cipher suite that rustls has, the server signs.
    match extension::<KeyUsage>(leaf)? {
        Some(usage) if !usage.digital_signature() => Err(CertificateRefusal::KeyUsage),
        _ => Ok(()),
    }
}

/// A v1 certificate has no flags. Only a trusted one gets here, since `webpki` takes no v1 intermediate.
fn check_may_sign(issuer: &Certificate) -> Result<(), CertificateRefusal> {
    let content = issuer.tbs_certificate();
    let is_ca = content.version() == Version::V1 || is_authority(issuer)?;
    let signs = extension::<KeyUsage>(issuer)?.is_none_or(|usage| usage.key_cert_sign());
    if is_ca && signs {
        Ok(())
    } else {
        Err(CertificateRefusal::NoAuthority { issuer: content.subject().to_string() })
    }
}

/// Java picks the trusted CA by the key id and serial number that a certificate gives for its issuer.
fn check_named_issuer(certificate: &Certificate, authority: &Certificate) -> Result<(), CertificateRefusal> {
    let Some(named) = extension::<AuthorityKeyIdentifier>(certificate)? else { return Ok(()) };
    let content = authority.tbs_certificate();

    let key_ids = named.key_identifier.zip(extension::<SubjectKeyIdentifier>(authority)?);
    let is_other_key = key_ids.is_some_and(|(named, own)| named != own.0);
    let serial = named.authority_cert_serial_number.filter(|_| content.version() == Version::V3);
    let is_other_serial = serial.is_some_and(|serial| serial != *content.serial_number());
    if is_other_key || is_other_serial { Err(CertificateRefusal::Signature) } else { Ok(()) }
}
