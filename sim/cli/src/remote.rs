//! The flags that name a real cluster, and the duties towards it if the process has to end at once.

use std::path::PathBuf;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, LazyLock, Mutex, MutexGuard, PoisonError};

use anyhow::{Context, Result, anyhow};
use clap::{Arg, Args};
use signal_hook::consts::{SIGHUP, SIGINT, SIGTERM};
use signal_hook::iterator::Signals;
use trial_campaign::command::path_word;
use trial_remote_cluster::{
    CLEANUP_PATIENCE, Cleanup, ClientProperties, ClusterAddress, Leftover, RegistrySettings, RemoteCluster,
    RemoteRegistry, bootstrap,
};

use crate::out::{complain, try_complaint};

/// The exit code a shell reports for a process killed by SIGINT.
pub const INTERRUPTED: i32 = 128 + 2;

static INTERRUPT: LazyLock<Arc<AtomicBool>> = LazyLock::new(Arc::default);
static DUTIES: Mutex<Duties> = Mutex::new(Duties { heal: None, cleanup: None });

/// The work that is owed to the cluster, for a thread that ends the process.
struct Duties {
    heal: Option<Box<dyn FnOnce() + Send>>,
    cleanup: Option<Cleanup>,
}

// A command that takes these adds its own help and conflicts with `RemoteArgs::adapt`.
#[derive(Debug, Default, Args)]
#[group(id = RemoteArgs::GROUP)]
pub struct RemoteArgs {
    #[arg(long, visible_alias = "bootstrap-server", value_name = "HOST:PORT,...")]
    pub bootstrap: Option<String>,
    /// A properties file with connection settings (TLS, SASL). --bootstrap overrides its bootstrap.servers.
    #[arg(long, value_name = "FILE")]
    pub command_config: Option<PathBuf>,
    /// In a pod, the new paths of that file and of those that it names.
    #[arg(skip)]
    pub moved: trial_sorted::SortedMap<String, String>,
}

#[derive(Debug, Args)]
pub struct RegistryArgs {
    /// The real cluster's schema registry, in place of schema.registry.url in --command-config. That file also has
    /// its login and certificates.
    #[arg(id = "registry", long, visible_alias = "registry-url", alias = "schema-registry", value_name = "URL,...", requires = RemoteArgs::GROUP)]
    pub url: Option<String>,
}

impl RemoteArgs {
    /// The id by which another flag requires one of the two.
    pub const GROUP: &str = "remote";

    /// Returns a function for `mut_args` that changes `--bootstrap` and `--command-config`.
    pub fn adapt(bootstrap: fn(Arg) -> Arg, command_config: fn(Arg) -> Arg) -> impl Fn(Arg) -> Arg {
        move |arg| match arg.get_id().as_str() {
            "bootstrap" => bootstrap(arg),
            "command_config" => command_config(arg),
            _ => arg,
        }
    }

    /// Returns true if the flags name a cluster.
    pub fn is_given(&self) -> bool {
        self.bootstrap.is_some() || self.command_config.is_some()
    }

    /// Connects to the cluster, for a command that uses no schema registry.
    pub fn connect(&self) -> Result<RemoteCluster> {
        self.connect_with(|_| Ok(None))
    }

    /// Connects to the cluster, with the schema registry that `registry` makes of the file's settings.
    pub fn connect_with(
        &self,
        registry: impl FnOnce(&RegistrySettings) -> Result<Option<RemoteRegistry>>,
    ) -> Result<RemoteCluster> {
        let read = |file| ClientProperties::read_moved(file, &self.moved);
        let file = self.command_config.as_deref().map(read).transpose()?.unwrap_or_default();
        let registry = registry(&file.registry)?;

        let cluster = RemoteCluster::connect(self.address(file, registry)?, interrupt())?;
        duties().cleanup = Some(cluster.shared_cleanup());
        Ok(cluster)
    }

    fn address(&self, file: ClientProperties, registry: Option<RemoteRegistry>) -> Result<ClusterAddress> {
        let bootstrap = match &self.bootstrap {
            Some(list) => bootstrap(list).map_err(|what| anyhow!("--bootstrap: {what}"))?,
            None => file
                .bootstrap
                .context("--command-config: the file has no bootstrap.servers; add --bootstrap HOST:PORT")?,
        };

        Ok(ClusterAddress {
            bootstrap,
            security: file.security,
            client_configs: file.rest.into_iter().map(|(name, property)| (name, property.value)).collect(),
            command_config: self.command_config.as_deref().map(path_word),
            registry,
        })
    }
}

impl RegistryArgs {
    /// Returns the registry for a command that may never use it. The file's is not asked until then, since one file
    /// serves many tools and may hold a placeholder.
    pub fn optional(&self, settings: &RegistrySettings) -> Result<Option<RemoteRegistry>> {
        if self.url.is_some() {
            return checked_registry(self.url.as_deref(), settings);
        }
        Ok(settings.open(None).unwrap_or_else(|error| {
            complain!("warning: going on without a schema registry: {error}");
            None
        }))
    }
}

/// Returns the registry that the flag or else the file names, once it has answered.
pub fn checked_registry(url: Option<&str>, settings: &RegistrySettings) -> Result<Option<RemoteRegistry>> {
    let registry = settings.open(url)?;
    registry.as_ref().map(RemoteRegistry::check).transpose()?;
    Ok(registry)
}

/// Returns the flag that a handler of Ctrl-C sets. It ends the waits for a cluster's quota.
pub fn interrupt() -> Arc<AtomicBool> {
    INTERRUPT.clone()
}

/// The effect of SIGHUP.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Hangup {
    Interrupts,
    Ignored,
}

/// Has the first Ctrl-C or SIGTERM set the [`interrupt`] flag, which it returns. Once that is set, they exit at once.
pub fn catch_interrupt(hangup: Hangup) -> Result<Arc<AtomicBool>> {
    let listen = |mut signals: Signals| {
        std::thread::Builder::new().spawn(move || {
            for _ in signals.forever().filter(|signal| *signal != SIGHUP || hangup == Hangup::Interrupts) {
                if INTERRUPT.swap(true, Ordering::Relaxed) {
                    exit_interrupted();
                }
            }
        })
    };
    Signals::new([SIGINT, SIGTERM, SIGHUP]).and_then(listen).context("cannot install the signal handler")?;
    Ok(interrupt())
}

/// Notes how to heal the faults on the cluster if the process has to end at once.
pub fn heal_on_exit(heal: Box<dyn FnOnce() + Send>) {
    duties().heal = Some(heal);
}

/// Exits for a user who will wait no longer. Starts the heal commands, and names what stays on the cluster.
pub fn exit_interrupted() -> ! {
    if let Some(cleanup) = heal() {
        warn_of(&cleanup.pending());
    }
    std::process::exit(INTERRUPTED)
}

/// Starts the heal commands and cleans up, while the command's own thread is busy elsewhere.
#[allow(clippy::disallowed_methods, reason = "the process is about to end")]
pub fn leave() {
    let Some(cleanup) = heal() else { return };

    // The kernel may end the process before the clean-up does.
    let pending = cleanup.pending();
    for leftover in &pending {
        try_complaint(&format!("note: cleaning up {leftover}"));
    }

    // The caller's stack may be too small for TLS.
    let deleting = std::thread::Builder::new().spawn(move || cleanup.run(CLEANUP_PATIENCE));
    warn_of(&deleting.ok().and_then(|thread| thread.join().ok()).unwrap_or(pending));
}

/// Names topics, groups and subjects that stay on the cluster.
pub fn warn_of(left: &[Leftover]) {
    for leftover in left {
        try_complaint(&format!("warning: left behind on the cluster: {leftover}"));
    }
}

/// Starts the heal commands, and returns the clean-up that is still owed.
fn heal() -> Option<Cleanup> {
    let mut duties = duties();
    if let Some(heal) = duties.heal.take() {
        heal();
    }
    duties.cleanup.clone()
}

fn duties() -> MutexGuard<'static, Duties> {
    DUTIES.lock().unwrap_or_else(PoisonError::into_inner)
}
