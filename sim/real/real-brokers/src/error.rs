//! The reasons why real brokers cannot be run.

use std::io;
use std::path::PathBuf;

/// A failure that leaves a run without a verdict. `last_lines` is the end of a process's output.
#[derive(Debug, thiserror::Error)]
#[allow(missing_docs, reason = "the messages describe the variants")]
pub enum BrokersError {
    #[error(transparent)]
    Jars(#[from] trial_kafka_jars::JarsError),
    #[error(transparent)]
    Start(#[from] trial_process::StartError),
    #[error(transparent)]
    Command(#[from] trial_process::RunError),
    #[error("cannot use the brokers' files or sockets: {0}; check the free space in TMPDIR, and `ulimit -n`")]
    Io(io::Error),
    #[error(transparent)]
    Output(#[from] trial_user_files::OutputError),
    #[error("{}: {what}", file.display())]
    BrokerFile { file: PathBuf, what: String },
    #[error("the brokers cannot load Trial's library from {}; set TMPDIR to a folder that is not mounted noexec", .0.display())]
    NotPreloaded(PathBuf),
    #[error("{host} {cause}; the run has no verdict, so try --real-clock")]
    Turn { host: String, cause: trial_process::TurnError },
    #[error("{host} {what}")]
    Guest { host: String, what: String },
    #[error("{host} {cause}")]
    GuestTurn { host: String, cause: trial_process::TurnError },
    #[error("there are too few free ports between {0} and {1} on 127.0.0.1; end some other servers")]
    NoPorts(u16, u16),
    #[error("another program has taken port {port}, which Trial had chosen for {host}; run again")]
    PortTaken { host: String, port: u16 },
    #[error("the command to {task} {host} {exit}{last_lines}")]
    CommandFailed { task: &'static str, host: String, exit: trial_process::Exit, last_lines: String },
    #[error("{host} {exit} while the cluster was starting{last_lines}")]
    Exited { host: String, exit: trial_process::Exit, last_lines: String },
    #[error("{host} is not serving {seconds} s after its start{last_lines}")]
    NeverStarted { host: String, seconds: u64, last_lines: String },
    #[error(
        "{host} ran out of memory or was killed from outside; lower the load, or free some memory{last_lines}"
    )]
    OutOfMemory { host: String, last_lines: String },
    #[error(
        "the broker advertises the host {0}, so clients would get around Trial; make it advertise {{advertised}}"
    )]
    WrongAddress(String),
    #[error("a host can have at most {} disk faults at once", trial_process::HostControls::RULES)]
    TooManyDiskFaults,
    #[error("broker {node} sent a response that Trial cannot read: {what}")]
    Garbled { node: trial_node::NodeId, what: String },
    #[error(
        "a broker connected to another as {0:?}, and Trial cannot tell from that client.id which one it is"
    )]
    UnknownSender(String),
    #[error(
        "Trial cannot follow this release of Kafka ({0}); --real-clock does without that, and has fewer checks"
    )]
    Unreadable(String),
    #[error(
        "{host} cannot load a class; build the jars for this release of Kafka and this Java:\n  {line:.400}"
    )]
    Unlinkable { host: String, line: String },
    #[error("{0}")]
    Network(trial_world::servers::ServerError),
}

impl BrokersError {
    /// Describes a failed start in one clause, if the seeded scheduler may be its cause.
    pub(crate) fn blame_scheduler(&self) -> Option<String> {
        match self {
            BrokersError::Turn { host, cause } => Some(format!("{host} {cause}")),
            BrokersError::CommandFailed { host, exit, .. } | BrokersError::Exited { host, exit, .. } => {
                Some(format!("{host} {exit} under Trial's scheduler"))
            }
            BrokersError::NeverStarted { host, .. } => {
                Some(format!("{host} did not start under Trial's scheduler"))
            }
            _ => None,
        }
    }
}

impl From<io::Error> for BrokersError {
    fn from(error: io::Error) -> BrokersError {
        BrokersError::Io(error)
    }
}

pub(crate) type Result<T> = std::result::Result<T, BrokersError>;

/// Ends a message with the last of a process's lines. Stack frames say little, so they are left out.
pub(crate) fn last_lines<'a>(lines: impl Iterator<Item = &'a str>) -> String {
    const LINES_MAX: usize = 6;
    let lines = Vec::from_iter(lines.filter(|line| !line.starts_with('\t') && !line.trim().is_empty()));
    if lines.is_empty() {
        return "; it printed nothing".to_owned();
    }
    let shown = lines[lines.len().saturating_sub(LINES_MAX)..].iter().map(|line| format!("\n  {line:.400}"));
    format!("; its last lines:{}", String::from_iter(shown))
}
