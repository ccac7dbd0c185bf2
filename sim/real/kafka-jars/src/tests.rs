//! Tests against a mock repository, with a home folder of their own.

use std::fs;
use std::io::{BufRead, BufReader, Write};
use std::net::TcpListener;
use std::path::PathBuf;
use std::sync::{Arc, Mutex};

use tempfile::TempDir;
use trial_sorted::SortedMap;

use crate::repository::{sha1, write};
use crate::settings::Settings;
use crate::{Jars, JarsError, Parts};

const KAFKA: &str = "org.apache.kafka:kafka_2.13:4.1.1";
const KAFKA_JAR: &str = "org/apache/kafka/kafka_2.13/4.1.1/kafka_2.13-4.1.1.jar";
const LOGIN: &str = "<username>ann</username><password>a&amp;${env.SECRET}</password>";
const HEADER: &str = "<configuration><httpHeaders><property><name>Token</name><value>${env.SECRET}</value></property>\
    </httpHeaders></configuration>";
const ENCODED_LOGIN: &str = "Basic YW5uOmEmaHVzaA==";

#[test]
fn resolves_as_maven_does() {
    let (mock, user) = setup();
    let exclusion =
        "<exclusions><exclusion><groupId>out</groupId><artifactId>*</artifactId></exclusion></exclusions>";
    let managed = |entry| format!("<dependencyManagement>{}</dependencyManagement>", needs(&[entry]));
    mock.publish(
        KAFKA,
        &needs(&[
            ("g:a:1", exclusion),
            ("g:near:1", ""),
            ("g:t:1", "<scope>test</scope>"),
            ("g:o:1", "<optional>true</optional>"),
        ]),
    );
    let parent = format!(
        "<parent>{}</parent><properties><v>${{project.version}}</v></properties>",
        coordinates("g:parent:7")
    );
    mock.publish("g:a:1", &(parent + &needs(&[("g:near:2", ""), ("g:b:", "")])));
    mock.publish("g:parent:7", &managed(("g:bom:${v}", "<scope>import</scope>")));
    mock.publish("g:bom:1", &managed(("g:b:3", "")));
    mock.publish("g:b:3", &needs(&[("out:x:1", ""), (KAFKA, "")]));
    mock.publish("g:near:1", "");

    assert_eq!(names(user.jars("4.1.1")), "kafka_2.13-4.1.1 a-1 near-1 b-3");
}

#[test]
fn the_logging_backend_fits_slf4j() {
    for (version, binding) in [("1.7", "slf4j-impl"), ("2.0", "slf4j2-impl")] {
        let (mock, user) = setup();
        let slf4j = format!("org.slf4j:slf4j-api:{version}");
        mock.publish(KAFKA, &needs(&[(&slf4j, ""), ("org.apache.logging.log4j:log4j-api:2", "")]));
        mock.publish(&slf4j, "");
        for part in ["api", "core", binding] {
            mock.publish(&format!("org.apache.logging.log4j:log4j-{part}:2"), "");
        }
        assert!(
            names(user.jars("4.1.1"))
                .ends_with(&format!("{version} log4j-api-2 log4j-core-2 log4j-{binding}-2"))
        );
    }
}

#[test]
fn only_a_damaged_jar_is_downloaded_again() {
    let (mock, user) = setup();
    let jar = user.jars("4.1.1").unwrap().classpath.remove(0);
    mock.take_requests();
    user.jars("4.1.1").unwrap();
    assert_eq!(mock.take_requests(), "");

    fs::write(&jar, KAFKA.to_uppercase()).unwrap();
    user.jars("4.1.1").unwrap();
    assert_eq!(fs::read_to_string(jar).unwrap(), KAFKA);
    assert_eq!(mock.take_requests().matches("GET").count(), 2);
}

#[test]
fn a_failed_download_is_explained_and_not_cached() {
    let (mock, user) = setup();
    for (status, message) in [
        ("200 OK", "does not match its checksum"),
        ("401 No", "<server> with the id \"corp\""),
        ("500 No", "status 500"),
        ("503 No\r\nretry-after: 0", "stays busy (status 503)"),
        ("429 No\r\nretry-after: Fri, 01 Jan 2100 00:00:00 GMT", "stays busy (status 429)"),
        ("302 Found\r\nlocation: kafka_2.13-4.1.1.jar", "too many redirects"),
    ] {
        mock.serve(KAFKA_JAR, status, "other");
        fails(user.jars("4.1.1"), message);
        assert!(!user.path(".cache/trial/jars").join(KAFKA_JAR).exists());
    }
}

#[test]
fn an_unknown_release_lists_near_ones() {
    let (mock, user) = setup();
    let versions =
        ["3.9.0", "4.1.10", "4.1.0", "4.1.1"].map(|version| format!("<version>{version}</version>")).concat();
    let metadata = format!("<metadata><versioning><versions>{versions}</versions></versioning></metadata>");
    mock.serve("org/apache/kafka/kafka_2.13/maven-metadata.xml", "200 OK", &metadata);
    fails(user.jars("4.1.9"), "such as 4.1.0, 4.1.1, 4.1.10");
}

#[test]
fn names_cannot_leave_the_cache() {
    for name in ["g:..:1", "g:a:1/../..", ".g:a:1", "g:a:${unknown}"] {
        let (mock, user) = setup();
        mock.publish(KAFKA, &needs(&[(name, "")]));
        fails(user.jars("4.1.1"), "not a plain name");
        fails(user.jars("4.1/../x"), "not a Kafka release");
    }
}

#[test]
fn a_redirect_does_not_carry_the_login_elsewhere() {
    let (mock, user) = setup();
    let other = Mock::start();
    mock.serve(KAFKA_JAR, &format!("302 Found\r\nlocation: {}/blob?key=1", other.url()), "");
    other.serve("blob?key=1", "200 OK", KAFKA);

    user.jars("4.1.1").unwrap();
    let (own, foreign) = (mock.take_requests(), other.take_requests());
    for secret in [ENCODED_LOGIN, "token: hush"] {
        assert!(own.contains(secret) && !foreign.contains(secret), "{secret}");
    }
}

#[test]
fn a_busy_repository_is_asked_again() {
    let (mock, user) = setup();
    mock.serve(KAFKA_JAR, "429 No\r\nretry-after: 0", "");

    let mut pauses = 0;
    let mut count = |line: &str| pauses += usize::from(line.contains("is busy"));
    fails(
        crate::release::find("4.1.1", Parts::Broker, &|name| user.variable(name), &mut count),
        "stays busy",
    );
    assert_eq!((pauses, mock.take_requests().matches(KAFKA_JAR).count()), (6, 7));
}

#[test]
fn asks_the_repositories_of_active_profiles_in_turn() {
    let (mock, user) = setup();
    let other = Mock::start();
    let profile = |id: &str, url: &str, property: &str| {
        format!(
            "<profiles><profile><id>{id}</id><activation><property><name>{property}</name></property></activation>\
             <repositories><repository><id>{id}</id><url>{url}</url></repository></repositories></profile></profiles>"
        )
    };
    let global = format!("<settings>{}</settings>", profile("empty", &other.url(), "env.SECRET"));
    write(&user.path("maven/conf/settings.xml"), global.as_bytes()).unwrap();
    let own = [
        profile("central", &mock.url(), "!unset"),
        profile("unusable", "s3://bucket", "!unset"),
        profile("inactive", &format!("{}/inactive", other.url()), "unset"),
    ];
    user.set(&own.concat());

    user.jars("4.1.1").unwrap();
    let asked = other.take_requests();
    assert!(asked.contains(KAFKA_JAR) && !asked.contains("inactive"), "{asked}");
}

#[test]
fn uses_the_proxy_unless_the_host_is_exempt() {
    let (mock, user) = setup();
    let proxy = Mock::start();
    let through_proxy = |url: &str, rest: &str| {
        let address = format!("<host>127.0.0.1</host><port>{}</port>", proxy.port);
        user.set(&format!("{}<proxies><proxy>{address}{LOGIN}{rest}</proxy></proxies>", mirror("*", url)));
        assert!(user.jars("4.0.0").is_err());
        proxy.take_requests()
    };

    for (scheme, start) in [("http", "GET http://"), ("https", "CONNECT ")] {
        let seen = through_proxy(&mock.url().replace("http", scheme), "");
        assert!(seen.starts_with(&format!("{start}127.0.0.1:{}", mock.port)), "{seen}");
        assert!(seen.contains(&format!("proxy-authorization: {ENCODED_LOGIN}")));
    }
    assert_eq!(through_proxy(&mock.url(), "<nonProxyHosts>x|127.*</nonProxyHosts>"), "");
    assert_eq!(through_proxy(&mock.url(), "<active>false</active>"), "");
}

#[test]
fn offline_takes_only_intact_local_files() {
    let (_mock, user) = setup();
    user.jars("4.1.1").unwrap();
    fs::rename(user.path(".cache/trial/jars"), user.path("local")).unwrap();
    user.set("<offline>true</offline><localRepository>${user.home}/local</localRepository>");

    fs::write(user.path("local").join(KAFKA_JAR), "damaged").unwrap();
    fails(user.jars("4.1.1"), "remove <offline>");
    fs::write(user.path("local").join(KAFKA_JAR), KAFKA).unwrap();
    user.jars("4.1.1").unwrap();
}

#[test]
fn chooses_the_mirror_of_central() {
    let user = User::new();
    for (first, second, path) in [
        ("*", "central", "/2/"),
        ("*,!central", "x, external:*", "/2/"),
        ("*", "x,central", "/1/"),
        ("external:http:*", "x", "/maven2/"),
    ] {
        user.set(&(mirror(first, "http://127.0.0.1/1") + &mirror(second, "http://127.0.0.1/2/")));
        let url =
            Settings::read(&|name| user.variable(name)).unwrap().remotes.remove(0).unwrap().url.to_string();
        assert!(url.ends_with(path), "{first} and {second}: {url}");
    }
}

#[test]
fn unusable_settings_are_explained_without_secrets() {
    let (mock, user) = setup();
    for (password, message) in [
        (&*format!("{{{}}}", "hush".repeat(11)), "is encrypted"),
        ("${env.UNSET}", "variable UNSET"),
        ("\n<hush>", "invalid XML in line 2"),
    ] {
        user.set(&(mirror("*", &mock.url()) + &server(&format!("<password>{password}</password>"))));
        fails(user.jars("4.1.1"), message);
    }
    user.set(&(mirror("*", &mock.url()) + &server(&HEADER.replace("}", "}\nOther: header"))));
    fails(user.jars("4.1.1"), "one line as <value>");
    user.set(&mirror("*", &mock.url().replace("//", "//ann:hush@")));
    fails(user.jars("4.1.1"), "remove the user and password");
}

#[test]
fn finds_installations() {
    for (libs, version, release) in [("libs", "4.1.1", "4.1.1"), ("share/java/kafka", "7.9.4-ccs", "3.9.0")] {
        let user = User::new();
        fs::create_dir(user.path("bin")).unwrap();
        fails(Jars::of_installation(&user.path(""), Parts::Broker), "found no kafka_");

        for file in [&format!("kafka_2.13-{version}.jar"), "a.jar", "a-sources.jar", "a.jar.asc"] {
            write(&user.path(libs).join(file), b"").unwrap();
        }
        for folder in ["", "bin", libs] {
            let jars = Jars::of_installation(&user.path(folder), Parts::Broker);
            assert_eq!(jars.as_ref().unwrap().release, release);
            assert_eq!(names(jars), format!("a kafka_2.13-{version}"));
        }

        write(&user.path(libs).join("kafka_2.13-4.0.0.jar"), b"").unwrap();
        fails(Jars::of_installation(&user.path(""), Parts::Broker), "several Kafka releases");
    }
}

#[test]
fn refuses_a_missing_or_old_java() {
    use std::os::unix::fs::PermissionsExt;

    let user = User::new();
    let find = |variable, folder| {
        crate::java::find(&|name| (name == variable).then(|| user.path(folder).into())).map(|java| java.path)
    };
    fails(find("PATH", "bin"), "no java in PATH");
    fails(find("JAVA_HOME", ""), "has no bin/java");

    let java = user.path("bin/java");
    write(&java, b"#!/bin/sh\necho 'openjdk version \"1.8.0_392\"' >&2").unwrap();
    fs::set_permissions(&java, fs::Permissions::from_mode(0o755)).unwrap();
    fails(find("JAVA_HOME", ""), "is Java 8");
    fs::write(&java, "#!/bin/sh\necho 'openjdk version \"17.0.1\"' >&2").unwrap();
    assert_eq!(find("PATH", "bin").unwrap(), java);
}

fn setup() -> (Mock, User) {
    let (mock, user) = (Mock::start(), User::new());
    mock.publish(KAFKA, "");
    user.set(&(mirror("*", &mock.url()) + &server(&[LOGIN, HEADER].concat())));
    (mock, user)
}

#[track_caller]
fn fails<T: std::fmt::Debug>(result: Result<T, JarsError>, part: &str) {
    let message = result.unwrap_err().to_string();
    assert!(message.contains(part) && !message.contains("hush"), "{message}");
}

fn names(jars: Result<Jars, JarsError>) -> String {
    Vec::from_iter(jars.unwrap().classpath.iter().map(|jar| jar.file_stem().unwrap().to_str().unwrap()))
        .join(" ")
}

fn mirror(of: &str, url: &str) -> String {
    format!("<mirrors><mirror><id>corp</id><mirrorOf>{of}</mirrorOf><url> {url} </url></mirror></mirrors>")
}

fn server(login: &str) -> String {
    format!("<servers><server><id>corp</id>{login}</server></servers>")
}

fn coordinates(name: &str) -> String {
    let parts = ["groupId", "artifactId", "version"].iter().zip(name.split(':'));
    parts.map(|(tag, text)| format!("<{tag}>{text}</{tag}>")).collect()
}

fn needs(list: &[(&str, &str)]) -> String {
    let list =
        list.iter().map(|(name, rest)| format!("<dependency>{}{rest}</dependency>", coordinates(name)));
    format!("<dependencies>{}</dependencies>", list.collect::<String>())
}

struct User {
    home: TempDir,
}

impl User {
    fn new() -> User {
        User { home: TempDir::new().unwrap() }
    }

    fn path(&self, below: &str) -> PathBuf {
        self.home.path().join(below)
    }

    /// Writes the settings in UTF-16, as PowerShell does.
    fn set(&self, settings: &str) {
        let text = format!(
            "\u{feff}<?xml version='1.0'?><settings xmlns='urn:maven'><!-- <offline>true</offline> -->{settings}</settings>"
        );
        let bytes: Vec<u8> = text.encode_utf16().flat_map(u16::to_le_bytes).collect();
        write(&self.path(".m2/settings.xml"), &bytes).unwrap();
    }

    fn variable(&self, name: &str) -> Option<std::ffi::OsString> {
        match name {
            "HOME" => Some(self.home.path().into()),
            "MAVEN_HOME" => Some(self.path("maven").into()),
            "SECRET" => Some("hush".into()),
            _ => None,
        }
    }

    fn jars(&self, release: &str) -> Result<Jars, JarsError> {
        crate::release::find(release, Parts::Broker, &|name| self.variable(name), &mut |_| {})
    }
}

#[derive(Clone, Default)]
struct Mock {
    port: u16,
    responses: Arc<Mutex<SortedMap<String, String>>>,
    requests: Arc<Mutex<String>>,
}

impl Mock {
    #[allow(clippy::disallowed_methods, reason = "the server is real")]
    fn start() -> Mock {
        let listener = TcpListener::bind("127.0.0.1:0").unwrap();
        let mock = Mock { port: listener.local_addr().unwrap().port(), ..Mock::default() };
        let Mock { responses, requests, .. } = mock.clone();
        std::thread::spawn(move || {
            for mut stream in listener.incoming().map(Result::unwrap) {
                let lines = BufReader::new(&stream).lines().map(Result::unwrap);
                let head: String = lines.take_while(|line| !line.is_empty()).collect();
                requests.lock().unwrap().push_str(&head);
                let response = responses.lock().unwrap().get(head.split(' ').nth(1).unwrap()).cloned();
                stream
                    .write_all(response.as_deref().unwrap_or("HTTP/1.1 404 No\r\n\r\n").as_bytes())
                    .unwrap();
            }
        });
        mock
    }

    fn url(&self) -> String {
        format!("http://127.0.0.1:{}", self.port)
    }

    fn serve(&self, file: &str, status: &str, body: &str) {
        self.responses.lock().unwrap().insert(format!("/{file}"), format!("HTTP/1.1 {status}\r\n\r\n{body}"));
    }

    /// Serves a POM, and a jar that holds the artifact's name.
    fn publish(&self, name: &str, pom: &str) {
        let [group, id, version] = Vec::from_iter(name.split(':'))[..] else { panic!("{name}") };
        let pom = format!("<project>{}{pom}</project>", coordinates(name));
        for (extension, body) in [("pom", &*pom), ("jar", name)] {
            let file = format!("{}/{id}/{version}/{id}-{version}.{extension}", group.replace('.', "/"));
            self.serve(&file, "200 OK", body);
            self.serve(&format!("{file}.sha1"), "200 OK", &sha1(body.as_bytes()));
        }
    }

    fn take_requests(&self) -> String {
        std::mem::take(&mut self.requests.lock().unwrap())
    }
}

#[test]
fn a_stale_or_damaged_class_archive_counts_as_missing() {
    let folder = tempfile::tempdir().unwrap();
    let jar = folder.path().join("kafka.jar");
    let jars = crate::Jars { release: "4.1.1".to_owned(), classpath: vec![jar.clone()] };
    let archive = |build: &str| {
        let java = crate::Java { build: build.to_owned(), ..Default::default() };
        crate::CachedArchive::find(&java, &jars, ("kafka", ""), &|_| Some(folder.path().into()))
    };

    archive("17").write(b"classes");
    assert_eq!(archive("17").read().unwrap(), b"classes");
    assert_eq!(archive("21").read(), None);
    fs::write(&jar, "patched").unwrap();
    assert_eq!(archive("17").read(), None);

    archive("17").write(b"classes");
    let file = folder.path().join("classes").read_dir().unwrap().next().unwrap().unwrap().path();
    for damaged in [&fs::read(&file).unwrap()[1..], &[]] {
        fs::write(&file, damaged).unwrap();
        assert_eq!(archive("17").read(), None);
    }
}

#[test]
fn a_checkout_has_the_newest_jar_of_each_module_after_the_patch() {
    let folder = tempfile::tempdir().unwrap();
    let home = folder.path().canonicalize().unwrap();
    let add = |name: &str, bytes: &str| {
        fs::create_dir_all(home.join(name).parent().unwrap()).unwrap();
        fs::write(home.join(name), bytes).unwrap();
        home.join(name)
    };
    let zeros = |count| "\0".repeat(count);
    let jar = |class: &str| {
        format!(
            "PK\x01\x02{}{}{}{class}PK\x05\x06{}",
            zeros(24),
            class.len() as u8 as char,
            zeros(17),
            zeros(18)
        )
    };
    let script = add("gradlew", "");
    assert!(
        crate::Jars::of_installation(&home, Parts::Broker).unwrap_err().to_string().contains("./gradlew jar")
    );

    let used = [
        "fix.jar",
        "core/build/libs/kafka_2.13-4.5.0-SNAPSHOT.jar",
        "clients/build/libs/clients.jar",
        "storage/api/build/libs/api.jar",
        "core/build/dependant-libs-2.13.17/scala.jar",
    ]
    .map(|name| add(name, &jar("k/A.class")));
    for unused in ["core/build/dependant-libs-2.13.17/api.jar", "streams/build/libs/streams.jar"] {
        add(unused, "");
    }
    let mut jars = crate::Jars::of_installation(&home, Parts::Broker).unwrap();
    jars.put_first(&used[0]).unwrap();

    assert_eq!((&*jars.release, &*jars.classpath), ("4.5.0", &used[..]));
    for wrong in [
        script,
        add("deep.jar", &jar("classes/k/A.class")),
        add("cut.jar", "PK"),
        home.join("core"),
        home.join("missing.jar"),
    ] {
        assert!(jars.put_first(&wrong).is_err(), "{wrong:?}");
    }
}
