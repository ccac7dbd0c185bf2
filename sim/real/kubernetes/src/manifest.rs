//! Writes the objects that make up a Job.
//!
//! Each pod requests one core and 2 GiB, and meets the `restricted` security standard. A campaign's `--jobs` adds
//! cores, with 1 GiB each; `--max-memory` applies only to the user's machine. Kubernetes replaces a lost pod, at most
//! three times after a crash. A campaign's part then starts over, and no run counts twice. A pod on a dead node is
//! stuck until that node is deleted.
//!
//! A campaign's scenario goes into a ConfigMap and the logs, with the passwords of its simulated users. Compressed, it
//! must fit into 1 MiB. A sidecar that never ends keeps the Job from ending, so the loop that `--manifests` prints
//! waits forever. Trial itself looks only at its own container.

use std::hash::{BuildHasher, RandomState};

use base64::prelude::{BASE64_STANDARD, Engine};
use serde_json::{Value, json};

use crate::keeper::{self, KeeperSpec};
use crate::{Files, dns};

/// The name of the file with [`JobSpec::task`] in a pod.
pub const TASK_FILE: &str = "task.json";
pub(crate) const CONTAINER: &str = "trial";
/// The label that all objects of one Job have, with its name.
pub(crate) const LABEL: &str = "app.kubernetes.io/instance";
/// The time that a pod has to stop its clients and delete its topics.
pub(crate) const GRACE_SECONDS: u64 = 90;
/// The most new pods for a part that crashes. Evictions do not count.
const RETRIES: u32 = 3;

/// The way in which parts depend on each other.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Coupling {
    /// Each has its own results, and can wait for room.
    Independent,
    /// All run at once and connect to the first, which has the only result.
    Led,
}

/// Everything that defines a Job.
pub struct JobSpec {
    /// The name of all its objects, from [`JobSpec::unique_name`].
    pub name: String,
    /// The namespace, unless it is that of the context.
    pub namespace: Option<String>,
    /// An image with `trial` on its path, and a user other than root.
    pub image: String,
    /// The number of pods.
    pub parts: u32,
    /// The way in which they depend on each other.
    pub coupling: Coupling,
    /// The cores that each requests.
    pub cores: usize,
    /// The description of their work, which must be free of real logins.
    pub task: String,
    /// The files that it needs.
    pub files: Files,
    /// The keeper of the results, for independent parts only.
    pub keeper: Option<KeeperSpec>,
}

impl JobSpec {
    /// Returns a name for a Job of `command`.
    pub fn unique_name(command: &str) -> String {
        format!("trial-{command}-{:08x}", RandomState::new().hash_one(command) as u32)
    }

    /// The selector of all objects and pods of the Job `name`.
    pub fn selector(name: &str) -> String {
        format!("{LABEL}={name}")
    }

    /// Writes the Job itself.
    pub fn job(&self) -> Value {
        let mut spec = json!({
            "completionMode": "Indexed",
            "completions": self.parts,
            "parallelism": self.parts,
            "backoffLimitPerIndex": RETRIES,
            "podFailurePolicy": { "rules": [
                { "action": "Ignore", "onPodConditions": [{ "type": "DisruptionTarget", "status": "True" }] },
                // Bad input stays bad.
                { "action": "FailJob", "onExitCodes": { "containerName": CONTAINER, "operator": "In", "values": [2] } },
            ]},
            "template": {
                "metadata": {
                    "labels": self.labels(),
                    // An autoscaler would otherwise move pods to free a node.
                    "annotations": {
                        "cluster-autoscaler.kubernetes.io/safe-to-evict": "false",
                        "karpenter.sh/do-not-disrupt": "true",
                    },
                },
                "spec": self.pod(),
            },
        });
        if self.coupling == Coupling::Led {
            spec["maxFailedIndexes"] = json!(0);
        }
        self.object("batch/v1", "Job", "spec", spec)
    }

    /// Writes the other objects, except for the Secret.
    pub fn companions(&self) -> Vec<Value> {
        let task = self.object("v1", "ConfigMap", "data", json!({ TASK_FILE: self.task }));
        match self.coupling {
            Coupling::Independent => vec![task],
            Coupling::Led => vec![task, self.service()],
        }
    }

    /// A Service without an address of its own gives each pod a name.
    pub(crate) fn service(&self) -> Value {
        let names = json!({
            "clusterIP": "None",
            "publishNotReadyAddresses": true,
            "selector": { LABEL: self.name },
            "ports": [{ "name": "tcp-leader", "port": dns::PORT }],
        });
        self.object("v1", "Service", "spec", names)
    }

    /// Wraps objects for `kubectl create`.
    pub fn list(items: &[Value]) -> Value {
        json!({ "apiVersion": "v1", "kind": "List", "items": items })
    }

    /// Writes the Secret. It may go only to the standard input of `kubectl`.
    pub(crate) fn secret(&self) -> Option<Value> {
        let data = self.files.entries().map(|(key, _, bytes)| (key, BASE64_STANDARD.encode(bytes)));
        (!self.files.is_empty()).then(|| self.object("v1", "Secret", "data", data.collect()))
    }

    fn pod(&self) -> Value {
        let items = self
            .files
            .entries()
            .map(|(key, place, _)| json!({ "key": key, "path": place.to_string_lossy() }));
        let files = match self.files.is_empty() {
            true => json!({ "name": "files", "emptyDir": {} }),
            false => {
                json!({ "name": "files", "secret": { "secretName": self.name, "items": Value::from_iter(items) } })
            }
        };

        let mut pod = json!({
            "restartPolicy": "Never",
            "terminationGracePeriodSeconds": GRACE_SECONDS,
            "automountServiceAccountToken": false,
            "enableServiceLinks": false,
            // The user comes from the image, because OpenShift refuses a fixed one.
            "securityContext": { "runAsNonRoot": true, "seccompProfile": { "type": "RuntimeDefault" } },
            "containers": [self.container()],
            "volumes": [{ "name": "task", "configMap": { "name": self.name } }, files, { "name": "scratch", "emptyDir": {} }],
        });
        if self.coupling == Coupling::Led {
            pod["subdomain"] = json!(self.name);
            // Parts on one node would share its network card.
            pod["topologySpreadConstraints"] = json!([{
                "maxSkew": 1,
                "topologyKey": "kubernetes.io/hostname",
                "whenUnsatisfiable": "ScheduleAnyway",
                "labelSelector": { "matchLabels": { LABEL: self.name } },
            }]);
        }
        pod
    }

    fn container(&self) -> Value {
        let leader = dns::first_pod(&self.name, &self.name);
        let mut args = vec![
            "pod",
            "--task",
            "/trial/task",
            "--files",
            "/trial/files",
            "--index",
            "$(JOB_COMPLETION_INDEX)",
        ];
        if self.coupling == Coupling::Led {
            args.extend(["--leader", &leader, "--address", "$(POD_IP)"]);
        }

        let mut env = vec![
            json!({ "name": "POD_IP", "valueFrom": { "fieldRef": { "fieldPath": "status.podIP" } } }),
            json!({ "name": "POD_NAMESPACE", "valueFrom": { "fieldRef": { "fieldPath": "metadata.namespace" } } }),
            json!({ "name": "TMPDIR", "value": "/trial/scratch" }),
        ];
        if let Some(KeeperSpec { key, .. }) = &self.keeper {
            let address = dns::first_pod(&keeper::name_for(&self.name), &self.name);
            env.push(json!({ "name": keeper::ADDRESS_VARIABLE, "value": address }));
            env.push(json!({ "name": keeper::KEY_VARIABLE, "value": key }));
        }

        let memory = format!("{}Gi", self.cores + 1);
        json!({
            "name": CONTAINER,
            "image": self.image,
            "command": ["trial"],
            "args": args,
            "env": env,
            // A limit on CPU would pause the clients, and show as the cluster's latency.
            "resources": { "requests": { "cpu": self.cores.to_string(), "memory": memory }, "limits": { "memory": memory } },
            "securityContext": { "allowPrivilegeEscalation": false, "readOnlyRootFilesystem": true, "capabilities": { "drop": ["ALL"] } },
            "volumeMounts": (["task", "files", "scratch"].map(|name| json!({ "name": name, "mountPath": format!("/trial/{name}") }))),
        })
    }

    pub(crate) fn object(&self, version: &str, kind: &str, field: &str, content: Value) -> Value {
        let mut metadata = json!({ "name": self.name, "labels": self.labels() });
        if let Some(namespace) = &self.namespace {
            metadata["namespace"] = json!(namespace);
        }
        json!({ "apiVersion": version, "kind": kind, "metadata": metadata, field: content })
    }

    fn labels(&self) -> Value {
        json!({ "app.kubernetes.io/name": "trial", LABEL: self.name })
    }
}
