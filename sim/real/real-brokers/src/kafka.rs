//! Configures, formats and starts a server of Apache Kafka.

use std::ffi::OsString;
use std::fs;
use std::path::{Path, PathBuf};

use base64::Engine;
use trial_kafka_jars::{Jars, Java, Parts};
use trial_node::{LeaderEpoch, NodeId, Rng};
use trial_process::Launch;
use trial_sorted::SortedMap;
use trial_wire::Batches;
use walkdir::WalkDir;

use crate::election::{Election, METADATA_LOG};
use crate::error::Result;
use crate::plan::ClusterPlan;
use crate::ports::{CLIENT_PORT, loopback};
use crate::server::Site;
use crate::template::SharedTemplate;

const CLUSTER_ID: &str = "TrialRealClusterAAAAAA";
const META: &str = "meta.properties";

pub(crate) const FORMAT: [&str; 6] =
    ["kafka.tools.StorageTool", "format", "-t", CLUSTER_ID, "-c", "format.properties"];
pub(crate) const BROKER: [&str; 2] = ["kafka.Kafka", "server.properties"];

/// The flags that make a JVM small, and quick to start.
pub(crate) const JVM_FLAGS: [&str; 10] = [
    "-Xms64m",
    "-Xmx320m",
    "-XX:+UseSerialGC",
    "-XX:TieredStopAtLevel=1",
    "-XX:-UsePerfData",
    "-XX:+ExitOnOutOfMemoryError",
    "-Djava.net.preferIPv4Stack=true",
    "-Dlog4j.configuration=file:log4j.properties",
    "-Dlog4j2.configurationFile=log4j2.properties",
    "-Dlog4j2.shutdownHookEnabled=false",
];

/// The flags of Kafka's own programs in a seeded run.
pub(crate) const SEEDED_FLAGS: [&str; 9] = [
    // A compiler in the background would get no turn while a hot loop runs.
    "-Xbatch",
    // These keep the machine out of the run.
    "-XX:-UseContainerSupport",
    "-XX:ActiveProcessorCount=1",
    HOSTS_FLAG,
    // These only save time, so a JVM need not know them.
    "-XX:+IgnoreUnrecognizedVMOptions",
    "-XX:+UnlockDiagnosticVMOptions",
    "-XX:-BytecodeVerificationRemote",
    "-XX:ArchiveRelocationMode=0",
    "-XX:+UseTransparentHugePages",
];
/// Leaves a JVM no name but `localhost`.
pub(crate) const HOSTS_FLAG: &str = "-Djdk.net.hosts.file=hosts";

/// The logging of Kafka 3.9. Trial adds the time to each line.
const OLD_LOGGING: &str = "\
log4j.rootLogger=INFO,out
log4j.appender.out=org.apache.log4j.ConsoleAppender
log4j.appender.out.layout=org.apache.log4j.PatternLayout
log4j.appender.out.layout.ConversionPattern=%p %c{1}: %m%n
";

/// The same for Kafka 4.
const LOGGING: &str = "\
rootLogger.level=INFO
rootLogger.appenderRef.out.ref=out
appender.out.type=Console
appender.out.name=out
appender.out.layout.type=PatternLayout
appender.out.layout.pattern=%p %c{1}: %m%n
";

/// A release of Apache Kafka, and the Java that runs it.
#[derive(Clone, Debug)]
pub struct Kafka {
    pub(crate) jars: Jars,
    pub(crate) java: Java,
    /// The names of the jars that go first.
    pub(crate) patches: Vec<String>,
    pub(crate) template: SharedTemplate,
}

/// A server's progress in the metadata quorum. A greater one has newer metadata.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct QuorumState {
    pub epoch: LeaderEpoch,
    pub leader: Option<NodeId>,
    pub log_end: i64,
}

impl Kafka {
    /// The memory that one server's process may take, in bytes.
    pub const MEMORY: u64 = 500_000_000;

    /// Takes a release from the cache, or else downloads it.
    pub fn of_release(release: &str, parts: Parts, progress: &mut dyn FnMut(&str)) -> Result<Kafka> {
        Ok(Kafka {
            patches: Vec::new(),
            template: SharedTemplate::default(),
            java: trial_kafka_jars::java()?,
            jars: Jars::of_release(release, parts, progress)?,
        })
    }

    /// Takes the release that is installed in `home`.
    pub fn of_installation(home: &Path, parts: Parts) -> Result<Kafka> {
        Ok(Kafka {
            patches: Vec::new(),
            template: SharedTemplate::default(),
            java: trial_kafka_jars::java()?,
            jars: Jars::of_installation(home, parts)?,
        })
    }

    /// Puts a jar, or those in a folder, first on the class path.
    pub fn patch(&mut self, path: &Path) -> Result<()> {
        self.patches.insert(0, path.file_name().unwrap_or_default().display().to_string());
        self.template = SharedTemplate::default();
        Ok(self.jars.put_first(path)?)
    }

    /// Reads all its jars, and returns a checksum of their content.
    pub fn checksum(&self) -> u32 {
        self.jars.checksum()
    }

    /// Returns true if it is older than any version that the simulator has.
    pub fn is_before_3_9(&self) -> bool {
        trial_text::version::numbers(self.release()) < vec![3, 9]
    }

    /// The release, such as `4.1.1`.
    pub fn release(&self) -> &str {
        &self.jars.release
    }

    /// Writes a server's config, formats its empty log directories as container images do, and returns its command.
    pub(crate) fn prepare(
        &self,
        plan: &ClusterPlan,
        sites: &[Site],
        site: &Site,
        rng: &mut Rng,
        format: &dyn Fn(&Launch) -> Result<()>,
    ) -> Result<Launch> {
        let mut config = config(plan, sites, site);
        // Before KIP-853, a controller must not advertise its listener.
        if self.is_before_3_9()
            && let Some(all) = config.remove("advertised.listeners")
        {
            let own = Vec::from_iter(all.split(',').filter(|it| !it.starts_with("CONTROLLER")));
            config.extend((!own.is_empty()).then(|| ("advertised.listeners".to_owned(), own.join(","))));
        }

        write_jvm_files(site)?;
        fs::write(site.home.join("server.properties"), properties(&config))?;

        // Kafka's tool takes seconds, so it formats one folder and all directories get a copy.
        let formatted = site.home.with_file_name("formatted");
        let id = cluster_id(plan);
        if !formatted.exists() {
            let fresh = site.home.join("formatted");
            config.insert("log.dirs".to_owned(), site.as_seen(&fresh));
            fs::write(site.home.join("format.properties"), properties(&config))?;
            let mut launch =
                self.command(site, &FORMAT.map(|word| if word == CLUSTER_ID { &id } else { word }));
            launch
                .args
                .extend(plan.features.iter().map(|(name, level)| format!("--feature={name}={level}").into()));
            format(&launch)?;
            fs::rename(fresh, &formatted)?;
        }
        for (index, dir) in
            log_dirs(plan, site).iter().enumerate().filter(|(_, dir)| !dir.join(META).exists())
        {
            copy_format((&formatted, &id), dir, site, rng, index == 0 && site.plan.role.is_voter)?;
        }
        Ok(self.command(site, &BROKER))
    }

    pub(crate) fn command(&self, site: &Site, words: &[&str]) -> Launch {
        let classpath =
            Vec::from_iter(self.jars.classpath.iter().map(|jar| jar.as_os_str())).join(":".as_ref());
        let mut args = Vec::from(JVM_FLAGS.map(OsString::from));
        if site.is_seeded {
            args.extend(SEEDED_FLAGS.map(OsString::from));
        }
        args.extend(self.archive_flag(site).map(OsString::from));
        // Codecs unpack their native libraries there, and a killed JVM leaves them.
        args.push(format!("-Djava.io.tmpdir={}", site.as_seen(&site.home)).into());
        args.extend(words.iter().map(OsString::from));
        let env = vec![("CLASSPATH".into(), classpath)];
        Launch { program: self.java.path.clone().into(), args, env, folder: Some(site.home.clone()) }
    }
}

/// Reads a server's `quorum-state` file and the end of its metadata log. No request tells these of a broker.
pub(crate) fn quorum_state(plan: &ClusterPlan, site: &Site) -> Option<QuorumState> {
    let folder = log_dirs(plan, site).first()?.join(METADATA_LOG);
    let Election { epoch, leader, .. } = Election::read(&folder)?;

    let files = fs::read_dir(folder).ok()?.flatten().map(|file| file.path());
    let segment = files.filter(|path| path.extension().is_some_and(|it| it == "log")).max()?;
    let last = Batches::new(fs::read(&segment).ok()?.into()).map_while(|batch| batch.ok()).last();
    let base = || segment.file_stem()?.to_str()?.parse().ok();
    Some(QuorumState {
        epoch,
        leader,
        log_end: last.map(|batch| batch.header().next_offset()).or_else(base)?,
    })
}

pub(crate) fn config(plan: &ClusterPlan, sites: &[Site], site: &Site) -> SortedMap<String, String> {
    let Site { plan: server, ports, .. } = site;
    let mut roles = Vec::new();
    let mut listeners = Vec::new();
    let mut advertised = Vec::new();
    if server.role.is_broker {
        roles.push("broker");
        listeners.push(format!(
            "CLIENT://{},REPLICATION://{}",
            loopback(ports.client),
            loopback(ports.replication)
        ));
        // Clients are in the world, where the host's name is its address.
        advertised.push(format!(
            "CLIENT://{}:{CLIENT_PORT},REPLICATION://{}",
            server.host,
            loopback(ports.replication_relay)
        ));
    }
    if server.role.is_voter {
        roles.push("controller");
        listeners.push(format!("CONTROLLER://{}", loopback(ports.controller)));
        advertised.push(format!("CONTROLLER://{}", loopback(ports.controller_relay)));
    }
    let voters = sites.iter().filter(|it| it.plan.role.is_voter);
    let voters = voters.map(|it| format!("{}@{}", it.plan.role.node, loopback(it.ports.controller_relay)));
    let dirs = log_dirs(plan, site).into_iter().map(|dir| site.as_seen(&dir));

    let mut config = plan.config.clone();
    // The default of 128 MB would fill the heap.
    config.entry("log.cleaner.dedupe.buffer.size".to_owned()).or_insert_with(|| (8 << 20).to_string());
    config.extend(server.rack.clone().map(|rack| ("broker.rack".to_owned(), rack)));
    let own = [
        ("node.id", server.role.node.to_string()),
        ("process.roles", roles.join(",")),
        ("listeners", listeners.join(",")),
        ("advertised.listeners", advertised.join(",")),
        (
            "listener.security.protocol.map",
            "CLIENT:PLAINTEXT,REPLICATION:PLAINTEXT,CONTROLLER:PLAINTEXT".to_owned(),
        ),
        ("inter.broker.listener.name", "REPLICATION".to_owned()),
        ("controller.listener.names", "CONTROLLER".to_owned()),
        ("controller.quorum.voters", Vec::from_iter(voters).join(",")),
        ("log.dirs", Vec::from_iter(dirs).join(",")),
    ];
    config.extend(own.map(|(name, value)| (name.to_owned(), value)));
    config.remove("metadata.log.dir");
    config
}

/// Puts the scenario's log directories on the server's disk, whatever paths it names. The first has the metadata log.
fn log_dirs(plan: &ClusterPlan, site: &Site) -> Vec<PathBuf> {
    let written = plan.config.get("log.dirs").map_or("", String::as_str);
    let inside = |dir: &str| {
        let names = Vec::from_iter(dir.trim().split('/').filter(|name| !matches!(*name, "" | "." | "..")));
        site.disk().join(if names.is_empty() { "kafka-logs".to_owned() } else { names.join("/") })
    };
    written.trim().trim_end_matches(',').split(',').map(inside).collect()
}

/// The clusters of one run differ in a letter.
fn cluster_id(plan: &ClusterPlan) -> String {
    let letter = ('A'..='Z').cycle().nth(plan.index).unwrap_or_default();
    CLUSTER_ID.replacen('A', &letter.to_string(), 1)
}

/// Writes the files that the JVM's flags name.
pub(crate) fn write_jvm_files(site: &Site) -> std::io::Result<()> {
    fs::write(site.home.join("hosts"), "127.0.0.1 localhost\n")?;
    fs::write(site.home.join("log4j.properties"), OLD_LOGGING)?;
    fs::write(site.home.join("log4j2.properties"), LOGGING)
}

/// Writes the lines of a properties file. Escapes keep a value from starting another line.
pub(crate) fn properties(config: &SortedMap<String, String>) -> String {
    let escaped = |text: &str| {
        String::from_iter(text.encode_utf16().map(|unit| match u8::try_from(unit) {
            Ok(byte) if byte.is_ascii_graphic() && byte != b'\\' => char::from(byte).to_string(),
            _ => format!("\\u{unit:04x}"),
        }))
    };
    config
        .iter()
        .map(|(name, value)| {
            format!("{}={}\n", escaped(name).replace('=', "\\=").replace(':', "\\:"), escaped(value))
        })
        .collect()
}

/// Newer releases put the first records into the folder of the metadata log, which only some directories have.
fn copy_format(
    (formatted, cluster_id): (&Path, &str),
    dir: &Path,
    site: &Site,
    rng: &mut Rng,
    has_first_records: bool,
) -> Result<()> {
    let entries = WalkDir::new(formatted).into_iter();
    for entry in entries.filter_entry(|it| has_first_records || it.file_name() != METADATA_LOG).flatten() {
        let copy = dir.join(entry.path().strip_prefix(formatted).expect("the walk stays inside"));
        if entry.file_type().is_dir() {
            fs::create_dir_all(copy)?
        } else {
            fs::copy(entry.path(), copy).map(drop)?
        }
    }

    let id = [rng.next_u64(), rng.next_u64()].map(u64::to_be_bytes);
    let id = base64::engine::general_purpose::URL_SAFE_NO_PAD.encode(id.as_flattened());
    let node = site.plan.role.node;
    Ok(fs::write(
        dir.join(META),
        format!("version=1\ncluster.id={cluster_id}\nnode.id={node}\ndirectory.id={id}\n"),
    )?)
}
