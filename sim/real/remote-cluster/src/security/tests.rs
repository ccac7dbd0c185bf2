use trial_security::JaasConfig;

use super::*;

fn read(text: &str) -> Result<ClientProperties, String> {
    ClientProperties::parse_in(&Environment::default(), Path::new("client.properties"), text.as_bytes())
        .map_err(|error| error.to_string())
}

fn wrong(text: &str) -> String {
    read(text).expect_err("it cannot be used")
}

/// Path of a file in `store/samples`.
fn sample(name: &str) -> String {
    format!("{}/src/store/samples/{name}", env!("CARGO_MANIFEST_DIR"))
}

fn login(text: &str) -> (SaslMechanism, String, String) {
    let login = read(text).expect("the data is complete").security.login;
    let Some(Login::Password(login)) = login else { panic!("it has no password") };
    (login.mechanism, login.username, login.password)
}

#[test]
fn kafkas_and_librdkafkas_spellings_mean_the_same() {
    let kafka = "security.protocol=SASL_PLAINTEXT\nsasl.mechanism=SCRAM-SHA-512\n\
                 sasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule required \\\n  \
                 username=\"alice\" \\\n  password=\"a\\\\\"b;\";\n";
    let librdkafka = "security.protocol=sasl_plaintext\nsasl.mechanisms=SCRAM-SHA-512\n\
                      sasl.username=alice\nsasl.password=a\"b;\n";
    assert_eq!(login(kafka), login(librdkafka));
    let security = read(kafka).expect("the data is complete").security;
    assert_eq!(security.protocol(), "SASL_PLAINTEXT");
    let configs = security.client_configs();
    let jaas = JaasConfig::parse(&configs["sasl.jaas.config"]).expect("clients can read it");
    assert_eq!((jaas.username.as_str(), jaas.password.as_str()), ("alice", "a\"b;"));
    assert!(!format!("{security:?}").contains("a\"b;"), "passwords are not printed");
}

#[test]
fn other_properties_are_returned_with_line_numbers() {
    let text = "# mine\nacks: all\nlinger.ms 5 \nbootstrap.servers=a:1, b\nssl.provider=SunJSSE\nacks=1\n";
    let ClientProperties { security, bootstrap, rest, .. } = read(text).expect("the data is complete");
    assert_eq!((security.protocol(), security.client_configs().len()), ("PLAINTEXT", 0));
    assert_eq!(bootstrap, Some(vec![Endpoint::new("a", 1), Endpoint::new("b", 9092)]));
    let property = |value: &str, line| ClientProperty { value: value.to_owned(), line };
    let expected = [("acks", property("1", 6)), ("linger.ms", property("5", 3))];
    assert_eq!(rest, expected.map(|(name, property)| (name.to_owned(), property)).into());
}

#[test]
fn stores_are_opened() {
    let stores = [("trust.jks", "key.jks"), ("trust.p12", "key.p12"), ("client.pem", "identity.pem")];
    for (trust, key) in stores {
        let text = format!(
            "security.protocol=SSL\nssl.truststore.location={}\nssl.truststore.password=storepass\n\
             ssl.keystore.location={}\nssl.keystore.password=storepass\nssl.key.password=keypass\n",
            sample(trust),
            sample(key)
        );
        assert_eq!(read(&text).map(|read| read.security.protocol()), Ok("SSL"), "{trust}");
    }
    let pem = |name: &str| {
        std::fs::read_to_string(sample(name)).expect("it is there").lines().collect::<Vec<_>>().join(" \\\n ")
    };
    let inside = format!(
        "security.protocol=SSL\nssl.truststore.type=PEM\nssl.truststore.certificates={}\n\n\
         ssl.keystore.certificate.chain={}\n\nssl.keystore.key={}\n\nssl.key.password=keypass\n",
        pem("client.pem"),
        pem("identity.pem"),
        pem("encrypted.pem")
    );
    assert_eq!(read(&inside).map(|read| read.security.protocol()), Ok("SSL"));
    let librdkafka = format!(
        "security.protocol=ssl\nssl.ca.location={}\nssl.certificate.location={}\nssl.key.location={}\n\
         ssl.key.password=keypass\nssl.endpoint.identification.algorithm=none\n",
        sample(""),
        sample("identity.pem"),
        sample("encrypted.pem")
    );
    assert_eq!(read(&librdkafka).map(|read| read.security.protocol()), Ok("SSL"));
}

#[test]
fn errors_name_line_cause_and_fix() {
    assert_eq!(
        wrong("\nsecurity.protocol=TLS"),
        "client.properties:2: security.protocol: \"TLS\" is not one of PLAINTEXT, SSL, SASL_PLAINTEXT, SASL_SSL"
    );
    assert_eq!(
        wrong("ssl.trustore.location=x"),
        "client.properties:1: ssl.trustore.location: unknown property; did you mean ssl.truststore.location?"
    );
    let sasl = "security.protocol=SASL_PLAINTEXT\n";
    assert_eq!(
        wrong(sasl),
        "client.properties: sasl.mechanism is missing; PLAIN, SCRAM-SHA-256, SCRAM-SHA-512, OAUTHBEARER and \
         AWS_MSK_IAM are supported"
    );
    assert!(
        wrong(&format!("{sasl}sasl.mechanism=GSSAPI"))
            .starts_with("client.properties:2: sasl.mechanism: Kerberos (GSSAPI) is not supported")
    );
    let plain = format!("{sasl}sasl.mechanism=PLAIN\n");
    assert_eq!(
        wrong(&plain),
        "client.properties: SASL credentials are missing; add sasl.jaas.config, or sasl.username and sasl.password"
    );
    assert!(
        wrong(&format!("{plain}sasl.jaas.config=x"))
            .starts_with("client.properties:3: sasl.jaas.config: write it as")
    );
    assert!(
        wrong(&format!("{plain}sasl.username=x")).ends_with("sasl.username: sasl.password must also be set")
    );
    assert!(
        wrong("bootstrap.servers=a:b")
            .starts_with("client.properties:1: bootstrap.servers: \"a:b\" is not a valid broker")
    );
    assert!(wrong("acks=${env:ACKS}").contains("write the value itself"));
    assert!(wrong("acks=\\u1").starts_with("client.properties:1: \\u must be followed by"));
}

#[test]
fn stores_that_do_not_open_are_named() {
    let ssl = |more: &str| wrong(&format!("security.protocol=SSL\n{more}"));
    let trust = sample("trust.p12");
    assert_eq!(
        ssl(&format!("ssl.truststore.location={trust}\nssl.truststore.password=storepas")),
        format!(
            "client.properties:2: ssl.truststore.location: {trust}: cannot unlock the store; check ssl.truststore.password"
        )
    );
    let blank = ssl(&format!("ssl.truststore.location={trust}\nssl.truststore.password=storepass \n"));
    assert!(blank.ends_with("check ssl.truststore.password, which has trailing whitespace"), "{blank}");
    let missing = ssl("ssl.truststore.location=C:\\certs\\ca.jks");
    assert!(missing.contains("C:certsca.jks: cannot be read: No such file"), "{missing}");
    assert!(missing.ends_with("backslashes must be doubled in a properties file"), "{missing}");
    let ca = format!("ssl.truststore.location={}\n", sample("client.pem"));
    let key =
        ssl(&format!("{ca}ssl.keystore.location={}\nssl.keystore.password=storepass", sample("key.jks")));
    assert!(key.ends_with("key.jks: cannot decrypt the private key; check ssl.key.password"), "{key}");
    let apart = ssl(&format!("{ca}ssl.certificate.location={}", sample("client.pem")));
    assert!(
        apart.ends_with("the private key is missing; add ssl.keystore.key (or ssl.key.location)"),
        "{apart}"
    );
    let other = ssl(&format!(
        "{ca}ssl.certificate.location={}\nssl.key.location={}\nssl.key.password=keypass",
        sample("client.pem"),
        sample("encrypted.pem")
    ));
    assert!(other.starts_with("client.properties:3: the key does not match the certificate"), "{other}");
}

#[test]
fn token_settings_that_cannot_work_name_the_fix() {
    let module = "sasl.jaas.config=OAuthBearerLoginModule required";
    let endpoint = "sasl.oauthbearer.token.endpoint.url";
    let cases = [
        (String::new(), "needs a source of tokens; add sasl.oauthbearer.token.endpoint.url or"),
        (
            "sasl.oauthbearer.token.endpoint.uri=x".to_owned(),
            "did you mean sasl.oauthbearer.token.endpoint.url?",
        ),
        (format!("{endpoint}=idp/token"), "write it as https://host/path"),
        (format!("{endpoint}=http://idp:99999/token"), "write it as https://host/path"),
        (format!("{endpoint}=http://me:hunter2@idp/token"), "remove the user and password"),
        (format!("{endpoint}=http://idp\n{module} clientId=me;"), "the OAuth client's secret is missing"),
        (
            format!("{endpoint}=http://idp\n{module} clientID=me clientSecret=hunter2;"),
            "did you mean clientId?",
        ),
        (
            format!("{endpoint}=http://idp\n{module} clientId=me clientSecret=\"${{env:S}}\";"),
            "write the value itself",
        ),
        (
            format!("{endpoint}=http://idp\nsasl.oauthbearer.assertion.private.key.file=k"),
            "does not sign assertions",
        ),
        (
            format!("{endpoint}=file:/t\n{module} extension_auth=hunter2;"),
            "an extension needs a name of letters",
        ),
        (format!("{endpoint}=file:/t\nsasl.login.refresh.window.factor=NaN"), "from 0.5 to 1.0"),
        (format!("{module} clientSecret=\"hunter2;"), "write it as: OAuthBearerLoginModule required"),
        (
            "sasl.jaas.config=PlainLoginModule required password=hunter2;".to_owned(),
            "needs OAuthBearerLoginModule",
        ),
        (
            "sasl.login.callback.handler.class=com.google.GcpLoginCallbackHandler".to_owned(),
            "cannot run the Java class GcpLoginCallbackHandler; set sasl.oauthbearer.token.command",
        ),
    ];
    for (lines, expected) in cases {
        let error = wrong(&format!("security.protocol=SASL_PLAINTEXT\nsasl.mechanism=OAUTHBEARER\n{lines}"));
        assert!(error.contains(expected) && !error.contains("hunter2"), "{lines}: {error}");
    }

    let kerberos = wrong("security.protocol=SASL_PLAINTEXT\nsasl.kerberos.service.name=kafka");
    assert!(kerberos.contains("Kerberos (GSSAPI) is not supported"), "{kerberos}");
}
