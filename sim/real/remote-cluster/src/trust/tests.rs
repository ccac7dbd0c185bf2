use rcgen::{
    BasicConstraints, CertificateParams, CidrSubnet, CustomExtension, DistinguishedName, DnType,
    ExtendedKeyUsagePurpose, GeneralSubtree, IsCa, Issuer, KeyPair, KeyUsagePurpose, NameConstraints,
    SigningKey, date_time_ymd,
};
use trial_sockets::crypto_provider;
use x509_cert::der::asn1::BitString;
use x509_cert::der::{Tag, Tagged};

use super::*;

const HOST: &str = "localhost";

/// A certificate with what it takes to sign others.
struct Made {
    der: CertificateDer<'static>,
    issuer: Issuer<'static, KeyPair>,
}

/// The forms of a server's certificate. The peer chooses, so no form may get past a rule.
#[derive(Clone, Copy, Debug, PartialEq)]
enum Form {
    Ordinary,
    CommonName,
    V1,
    Authority,
}

const FORMS: [Form; 4] = [Form::Ordinary, Form::CommonName, Form::V1, Form::Authority];

fn named(name: &str) -> CertificateParams {
    let mut params = CertificateParams::default();
    params.distinguished_name = DistinguishedName::new();
    params.distinguished_name.push(DnType::CommonName, name);
    params
}

fn make(params: CertificateParams, by: Option<&Made>) -> Made {
    let key = KeyPair::generate().unwrap();
    let signed = by.map_or_else(|| params.self_signed(&key), |by| params.signed_by(&key, &by.issuer));
    Made { der: signed.unwrap().der().clone(), issuer: Issuer::new(params, key) }
}

fn authority(name: &str, by: Option<&Made>, change: impl FnOnce(&mut CertificateParams)) -> Made {
    let mut params = named(name);
    params.is_ca = IsCa::Ca(BasicConstraints::Unconstrained);
    change(&mut params);
    make(params, by)
}

fn root() -> Made {
    authority("The root", None, |_| {})
}

fn server(form: Form, host: &str, by: &Made) -> Made {
    server_with(form, host, by, |_| {})
}

fn server_with(form: Form, host: &str, by: &Made, change: impl FnOnce(&mut CertificateParams)) -> Made {
    let mut params = named(host);
    params.is_ca =
        if form == Form::Authority { IsCa::Ca(BasicConstraints::Unconstrained) } else { IsCa::ExplicitNoCa };
    if matches!(form, Form::Ordinary | Form::Authority) {
        params.subject_alt_names = CertificateParams::new([host.to_owned()]).unwrap().subject_alt_names;
    }
    change(&mut params);

    let made = make(params, Some(by));
    if form == Form::V1 { Made { der: as_v1(&made.der, by), ..made } } else { made }
}

/// Drops the version and the extensions, and signs again.
fn as_v1(der: &[u8], by: &Made) -> CertificateDer<'static> {
    let mut parts = Vec::<Any>::from_der(der).unwrap();
    let mut fields: Vec<Any> = parts[0].decode_as().unwrap();
    fields.retain(|field| !matches!(field.tag(), Tag::ContextSpecific { .. }));

    let signature = by.issuer.key().sign(&fields.to_der().unwrap()).unwrap();
    parts[0] = Any::encode_from(&fields).unwrap();
    parts[2] = Any::encode_from(&BitString::from_bytes(&signature).unwrap()).unwrap();
    parts.to_der().unwrap().into()
}

fn permitting(subtree: GeneralSubtree) -> impl FnOnce(&mut CertificateParams) {
    let constraints = NameConstraints { permitted_subtrees: vec![subtree], excluded_subtrees: vec![] };
    |params| params.name_constraints = Some(constraints)
}

fn domain(name: &str) -> GeneralSubtree {
    GeneralSubtree::DnsName(name.to_owned())
}

fn custom(oid: &[u64], content: &[u8], critical: bool) -> impl FnOnce(&mut CertificateParams) {
    let mut extension = CustomExtension::from_oid_content(oid, content.to_vec());
    extension.set_criticality(critical);
    |params| params.custom_extensions.push(extension)
}

fn verify(chain: &[&Made], trusted: &[&Made], host: &str) -> Result<(), Error> {
    let ders = |all: &[&Made]| all.iter().map(|made| made.der.clone()).collect::<Vec<_>>();
    let algorithms = crypto_provider().signature_verification_algorithms;
    let verifier = Verifier::new(ders(trusted), Verification::All, algorithms);
    let now = UnixTime::since_unix_epoch(Duration::from_secs(1_800_000_000));
    let host = ServerName::try_from(host).unwrap();
    verifier.verify_server_cert(&chain[0].der, &ders(&chain[1..]), &host, &[], now).map(drop)
}

#[track_caller]
fn refusal(chain: &[&Made], trusted: &Made) -> CertificateRefusal {
    match verify(chain, &[trusted], HOST) {
        Err(Error::InvalidCertificate(CertificateError::Other(other))) => {
            other.0.downcast_ref::<CertificateRefusal>().unwrap().clone()
        }
        other => panic!("{other:?}"),
    }
}

/// The refusal for a chain through `issuer`: `ordinary`, unless the leaf's form allows no intermediate at all.
fn through(issuer: &str, form: Form, ordinary: CertificateRefusal) -> CertificateRefusal {
    match form {
        Form::Ordinary | Form::CommonName => ordinary,
        Form::V1 | Form::Authority => CertificateRefusal::Indirect { issuer: format!("CN={issuer}") },
    }
}

#[test]
fn self_made_certificates_are_accepted() {
    let root = root();
    let old_root = Made { der: as_v1(&root.der, &root), ..self::root() };
    let namesake = self::root();
    for form in FORMS {
        let leaf = server(form, HOST, &root);
        assert_eq!(verify(&[&leaf], &[&root], HOST), Ok(()), "{form:?}");
        assert_eq!(verify(&[&leaf, &root], &[&namesake, &root], HOST), Ok(()), "{form:?}");
        assert_eq!(verify(&[&leaf], &[&old_root], HOST), Ok(()), "{form:?}");
        assert_eq!(verify(&[&leaf], &[&leaf], HOST), Ok(()), "{form:?}");

        assert!(verify(&[&leaf], &[&root], "other").is_err(), "{form:?}");
        assert_eq!(refusal(&[&leaf, &root], &namesake), CertificateRefusal::Signature, "{form:?}");
    }
}

#[test]
fn only_ordinary_certificates_may_have_intermediates() {
    let root = root();
    let team = authority("The team", Some(&root), |_| {});
    for form in FORMS {
        let leaf = server(form, HOST, &team);
        let is_ordinary = matches!(form, Form::Ordinary | Form::CommonName);
        assert_eq!(verify(&[&leaf, &team], &[&root], HOST).is_ok(), is_ordinary, "{form:?}");
        assert_eq!(verify(&[&leaf, &team], &[&root, &team], HOST), Ok(()), "{form:?}");
    }
}

#[test]
fn name_constraints_hold_for_every_form() {
    let root = root();
    let team = authority("The team", Some(&root), permitting(domain("team.test")));
    for form in FORMS {
        let leaf = server(form, HOST, &team);
        assert_eq!(
            refusal(&[&leaf, &team], &root),
            through("The team", form, CertificateRefusal::NameConstraints)
        );
        assert_eq!(refusal(&[&leaf], &team), CertificateRefusal::NameConstraints, "{form:?}");

        for (host, is_inside) in [("a.team.test", true), ("Team.test", true), ("steam.test", false)] {
            assert_eq!(
                verify(&[&server(form, host, &team)], &[&team], host).is_ok(),
                is_inside,
                "{form:?} {host}"
            );
        }
    }
}

#[test]
fn a_constraint_with_a_leading_dot_permits_subdomains() {
    let team = authority("The team", None, permitting(domain(".team.test")));
    for form in FORMS {
        for (host, is_inside) in [("a.team.test", true), ("team.test", false)] {
            assert_eq!(
                verify(&[&server(form, host, &team)], &[&team], host).is_ok(),
                is_inside,
                "{form:?} {host}"
            );
        }
    }
}

#[test]
fn wildcards_and_addresses_do_not_escape_constraints() {
    let excluded =
        NameConstraints { permitted_subtrees: vec![], excluded_subtrees: vec![domain("db.team.test")] };
    let team = authority("The team", None, |params| params.name_constraints = Some(excluded));
    for form in FORMS {
        assert!(
            verify(&[&server(form, "*.team.test", &team)], &[&team], "db.team.test").is_err(),
            "{form:?}"
        );
        assert_eq!(verify(&[&server(form, "*.eu.team.test", &team)], &[&team], "db.eu.team.test"), Ok(()));
    }

    let network = GeneralSubtree::IpAddress(CidrSubnet::from_v4_prefix([10, 0, 0, 0], 8));
    let team = authority("The team", None, permitting(network));
    for form in [Form::Ordinary, Form::Authority] {
        assert_eq!(verify(&[&server(form, "10.1.2.3", &team)], &[&team], "10.1.2.3"), Ok(()));
        assert!(verify(&[&server(form, "127.0.0.1", &team)], &[&team], "127.0.0.1").is_err(), "{form:?}");
    }
}

#[test]
fn path_length_holds_for_every_form() {
    let root = root();
    let last = authority("The last", Some(&root), |params| {
        params.is_ca = IsCa::Ca(BasicConstraints::Constrained(0))
    });
    let extra = authority("One more", Some(&last), |_| {});
    for form in FORMS {
        let leaf = server(form, HOST, &extra);
        assert_eq!(
            refusal(&[&leaf, &extra, &last], &root),
            through("One more", form, CertificateRefusal::PathLength)
        );
    }
}

#[test]
fn issuers_need_key_cert_sign() {
    let root = root();
    let issuer =
        authority("No signer", Some(&root), |params| params.key_usages = vec![KeyUsagePurpose::CrlSign]);
    let expected = CertificateRefusal::NoAuthority { issuer: "CN=No signer".to_owned() };
    for form in FORMS {
        let leaf = server(form, HOST, &issuer);
        assert_eq!(refusal(&[&leaf, &issuer], &root), through("No signer", form, expected.clone()));
        assert_eq!(refusal(&[&leaf], &issuer), expected, "{form:?}");
    }
}

#[test]
fn a_servers_certificate_signs_nothing() {
    let root = root();
    let other = server(Form::Ordinary, "other", &root);
    for form in FORMS {
        let leaf = server(form, HOST, &other);
        assert_eq!(
            refusal(&[&leaf], &other),
            CertificateRefusal::NoAuthority { issuer: "CN=other".to_owned() }
        );
        assert_eq!(
            refusal(&[&leaf, &other], &root),
            through("other", form, CertificateRefusal::IntermediateNoAuthority)
        );
    }
}

#[test]
fn the_leafs_extensions_are_checked() {
    let root = root();
    for form in [Form::Ordinary, Form::CommonName, Form::Authority] {
        let refused = |change: Box<dyn FnOnce(&mut CertificateParams)>| {
            refusal(&[&server_with(form, HOST, &root, change)], &root)
        };
        let client = vec![ExtendedKeyUsagePurpose::ClientAuth];
        assert_eq!(
            refused(Box::new(|params| params.extended_key_usages = client)),
            CertificateRefusal::Purpose
        );
        let encipher = vec![KeyUsagePurpose::KeyEncipherment];
        assert_eq!(refused(Box::new(|params| params.key_usages = encipher)), CertificateRefusal::KeyUsage);

        let unknown = custom(&[1, 2, 3, 4], &[5, 0], true);
        assert_eq!(refused(Box::new(unknown)), CertificateRefusal::Extension);
        let netscape_client = custom(&[2, 16, 840, 1, 113_730, 1, 1], &[3, 2, 7, 0x80], false);
        assert_eq!(refused(Box::new(netscape_client)), CertificateRefusal::Purpose);
        let explicit_policy = custom(&[2, 5, 29, 36], &[0x30, 3, 0x80, 1, 0], false);
        assert_eq!(refused(Box::new(explicit_policy)), CertificateRefusal::Extension);
        let other_key_id = custom(&[2, 5, 29, 35], &[0x30, 3, 0x80, 1, 7], false);
        assert_eq!(refused(Box::new(other_key_id)), CertificateRefusal::Signature);
    }
}

#[test]
fn expired_certificates_are_refused() {
    let expire = |params: &mut CertificateParams| params.not_after = date_time_ymd(2020, 1, 1);
    let root = root();
    for form in FORMS {
        let refused = verify(&[&server_with(form, HOST, &root, expire)], &[&root], HOST);
        assert!(matches!(refused, Err(Error::InvalidCertificate(CertificateError::ExpiredContext { .. }))));
    }

    let old = authority("The old", Some(&root), expire);
    let leaf = server(Form::Ordinary, HOST, &old);
    assert!(matches!(refusal(&[&leaf, &old], &root), CertificateRefusal::IntermediateExpired(_)));
}

#[test]
fn an_address_in_the_common_name_does_not_count() {
    let root = root();
    assert!(verify(&[&server(Form::CommonName, "127.0.0.1", &root)], &[&root], "127.0.0.1").is_err());
}

#[test]
fn wildcard_matches_one_label() {
    assert!(names::covers("Kafka-1.example.com", "kafka-1.example.com"));
    assert!(names::covers("*.example.com", "kafka-1.example.com."));
    assert!(!names::covers("*.example.com", "a.b.example.com"));
    assert!(!names::covers("*.example.com", "example.com"));
    assert!(!names::covers("*.com", "example.com"));
}
