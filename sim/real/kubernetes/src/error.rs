//! The reasons why a Job cannot be started or finished.

use std::io;
use std::path::PathBuf;

use crate::Obstacle;

/// A problem with the user's files, `kubectl` or the cluster. Parts are counted from 1.
#[derive(Debug, thiserror::Error)]
pub enum KubernetesError {
    /// `kubectl` cannot be started.
    #[error("cannot run kubectl: {0}; install it, or print the manifests with --manifests")]
    NoKubectl(io::Error),
    /// `kubectl` failed at a task, with a message.
    #[error("kubectl cannot {0}: {1}")]
    Kubectl(&'static str, String),
    /// The user lacks rights in a namespace.
    #[error("in the namespace {0}, you may not {rights}; ask for that, choose another --namespace, or hand over the output of --manifests", rights = .1.join(", "))]
    Forbidden(String, Vec<&'static str>),
    /// A file for the pods cannot be read.
    #[error("{0}: cannot be read: {1}")]
    File(PathBuf, io::Error),
    /// With this file, the files do not fit into a Secret.
    #[error("{0}: pods can get at most 1 MB in 100 files; use a smaller sample, as one .gz or .zst file")]
    TooLarge(PathBuf),
    /// A part has not got on for too long.
    #[error("part {0} {1}")]
    Blocked(u32, Obstacle),
    /// The keeper has not started.
    #[error("the keeper {0}")]
    NoKeeper(Obstacle),
    /// A part has reported an error that a new pod would meet too.
    #[error("part {0}: {1}")]
    Part(u32, String),
    /// Someone else has deleted the Job.
    #[error("the Job {0} was deleted before it had finished")]
    Deleted(String),
    /// The listener cannot take a result.
    #[error("{0}")]
    Refused(String),
    /// The user has stopped the work.
    #[error("interrupted")]
    Interrupted,
}

impl KubernetesError {
    /// Returns true if the Job itself may be well, and only the way from it to the user's disk is not.
    pub fn is_transport_error(&self) -> bool {
        matches!(
            self,
            Self::NoKubectl(_)
                | Self::Kubectl(..)
                | Self::Refused(_)
                | Self::Blocked(_, Obstacle::Unreadable(_))
        )
    }
}
