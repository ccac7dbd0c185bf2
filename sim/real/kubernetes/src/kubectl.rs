//! Calls the user's `kubectl`.

use std::io::Write;
use std::os::unix::process::CommandExt;
use std::path::Path;
use std::process::{Command, Output, Stdio};

use serde_json::Value;

use crate::KubernetesError;

/// A cluster and a namespace.
#[derive(Clone, Debug, Default)]
pub struct Kubectl {
    context: Option<String>,
    namespace: Option<String>,
}

impl Kubectl {
    /// Takes the current context and its namespace, unless others are given. It keeps them, since the user may switch
    /// to another cluster while a Job runs.
    pub fn new(context: Option<String>, namespace: Option<String>) -> Result<Kubectl, KubernetesError> {
        let given = Kubectl { context, namespace };
        let config = match given.json("read its configuration", &["config", "view", "--minify"], None) {
            // In a pod, kubectl needs no context.
            Err(KubernetesError::Kubectl(..)) if std::env::var_os("KUBERNETES_SERVICE_HOST").is_some() => {
                return Ok(given);
            }
            Err(KubernetesError::Kubectl(..))
                if given.context.is_none()
                    && !given.output(&["config", "current-context"], None)?.status.success() =>
            {
                let advice = "it has no current context; log in to a cluster, or name one with --context";
                return Err(KubernetesError::Kubectl("find a cluster", advice.to_owned()));
            }
            config => config?,
        };

        let current = &config["contexts"][0];
        let namespace = current["context"]["namespace"].as_str().unwrap_or("default");
        Ok(Kubectl {
            context: current["name"].as_str().map(str::to_owned),
            namespace: given.namespace.or_else(|| Some(namespace.to_owned())),
        })
    }

    /// Applies a strategic merge patch to `object`. This needs no cluster.
    pub fn patch(object: &Value, patch: &Path) -> Result<Value, KubernetesError> {
        let patch = format!("--patch-file={}", patch.display());
        Kubectl::default().json(
            "apply --job-patch",
            &["patch", "--local", "--filename=-", &patch],
            Some(object),
        )
    }

    /// The flags that choose the cluster and the namespace.
    pub fn flags(&self) -> Vec<String> {
        let context = self.context.iter().map(|name| format!("--context={name}"));
        context.chain(self.namespace.iter().map(|name| format!("--namespace={name}"))).collect()
    }

    /// Fails unless the user has all `rights`, such as `get pods/log`.
    pub(crate) fn check_rights(&self, rights: &[&'static str]) -> Result<(), KubernetesError> {
        let lacking = self.lacking(rights)?;
        let namespace = self.namespace.as_deref().unwrap_or("of this pod");
        if lacking.is_empty() {
            Ok(())
        } else {
            Err(KubernetesError::Forbidden(namespace.to_owned(), lacking))
        }
    }

    /// Lists those of the `rights` that the user lacks.
    pub fn lacking(&self, rights: &[&'static str]) -> Result<Vec<&'static str>, KubernetesError> {
        let mut lacking = Vec::new();
        for right in rights {
            let question = format!("auth can-i {}", right.replace('/', " --subresource="));
            let answer = self.output(&Vec::from_iter(question.split(' ')), None)?;
            if answer.stdout.starts_with(b"no") {
                lacking.push(*right);
            } else if !answer.status.success() {
                return Err(KubernetesError::Kubectl("reach the cluster", complaint(&answer.stderr)));
            }
        }
        Ok(lacking)
    }

    /// Runs a command to its end. `task` completes "kubectl cannot".
    pub(crate) fn run(
        &self,
        task: &'static str,
        args: &[&str],
        input: Option<&Value>,
    ) -> Result<Vec<u8>, KubernetesError> {
        let output = self.output(args, input)?;
        if output.status.success() {
            Ok(output.stdout)
        } else {
            Err(KubernetesError::Kubectl(task, complaint(&output.stderr)))
        }
    }

    /// Like [`Kubectl::run`], for a command that prints an object.
    pub(crate) fn json(
        &self,
        task: &'static str,
        args: &[&str],
        input: Option<&Value>,
    ) -> Result<Value, KubernetesError> {
        let printed = self.run(task, &[args, &["--output=json"]].concat(), input)?;
        serde_json::from_slice(&printed).map_err(|error| KubernetesError::Kubectl(task, error.to_string()))
    }

    pub(crate) fn command(&self, args: &[&str]) -> Command {
        tracing::debug!("running kubectl {}", args.join(" "));
        let mut command = Command::new("kubectl");
        // In a group of its own, it outlives a Ctrl-C and can still clean up.
        command.args(self.flags()).args(args).process_group(0);
        command.stdin(Stdio::null()).stdout(Stdio::piped()).stderr(Stdio::piped());
        command
    }

    fn output(&self, args: &[&str], input: Option<&Value>) -> Result<Output, KubernetesError> {
        let mut command = self.command(args);
        // In a pod, this flag would keep kubectl from finding its cluster.
        command.args(self.context.is_some().then_some("--request-timeout=20s"));
        let mut process = command.stdin(Stdio::piped()).spawn().map_err(KubernetesError::NoKubectl)?;

        if let Some((mut stdin, input)) = process.stdin.take().zip(input) {
            // If kubectl has ended, its own message says why.
            stdin.write_all(input.to_string().as_bytes()).ok();
        }
        let output = process.wait_with_output().map_err(KubernetesError::NoKubectl)?;
        tracing::debug!("kubectl ended with {}", output.status);
        Ok(output)
    }
}

/// Joins kubectl's message into one line, without its warnings and the log lines of its retries.
pub(crate) fn complaint(stderr: &[u8]) -> String {
    let text = String::from_utf8_lossy(stderr);
    let lines = text
        .lines()
        .filter(|line| !(line.is_empty() || line.starts_with("Warning:") || line.contains(".go:")));
    Vec::from_iter(lines.map(|line| line.trim().trim_start_matches("error: "))).join(" ")
}
