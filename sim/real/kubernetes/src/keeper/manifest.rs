//! Writes the objects that make up a keeper.
//!
//! Its pod has a quarter of a core and 256 MiB, and gets the user's `--job-patch`, except for resources, volumes and
//! further containers. A run takes about 1 kB. The volume is `ReadWriteOnce`, with 1 GiB for each of the parts' cores,
//! at least 10 and at most 200.

use serde_json::{Value, json};

use super::{FOLDER, random_id};
use crate::manifest::CONTAINER;
use crate::obstacle::items;
use crate::{JobSpec, Kubectl, KubernetesError};

/// The annotation with the number of parts, for the time after their Job.
pub const PARTS: &str = "trial/parts";
const COMPONENT: &str = "app.kubernetes.io/component";
const KEEPER: &str = "keeper";
/// A Job that fails takes its volume with it, so its pod is retried for weeks.
const RETRIES: u32 = 10_000;

/// The choices for a keeper.
pub struct KeeperSpec {
    /// True for a PersistentVolumeClaim. Otherwise, results lie on the disk of the keeper's node.
    pub has_volume: bool,
    /// The group that gets to write the volume, unless the cluster or a patch chooses one.
    group: Option<u32>,
    pub(crate) key: String,
}

impl KeeperSpec {
    /// Describes a keeper for the cluster of `kubectl`, if that is known.
    pub fn new(has_volume: bool, kubectl: Option<&Kubectl>) -> KeeperSpec {
        // OpenShift assigns a group, and refuses any other.
        let apis = kubectl.and_then(|kubectl| kubectl.run("list the APIs", &["api-versions"], None).ok());
        let is_openshift =
            String::from_utf8_lossy(&apis.unwrap_or_default()).contains("security.openshift.io/");
        KeeperSpec { has_volume, group: (has_volume && !is_openshift).then_some(1000), key: random_id() }
    }
}

impl JobSpec {
    /// Fails if the user's rights, a quota or the lack of a default StorageClass rule out a volume.
    pub fn check_volume(&self, kubectl: &Kubectl) -> Result<(), KubernetesError> {
        const TASK: &str = "claim a volume";
        let admitted =
            kubectl.json(TASK, &["create", "--dry-run=server", "--filename=-"], Some(&self.claim()))?;
        match admitted["spec"]["storageClassName"].as_str() {
            Some(_) => Ok(()),
            None => Err(KubernetesError::Kubectl(TASK, "the cluster has no default StorageClass".to_owned())),
        }
    }

    /// Writes the keeper's Job, and then the objects that it needs. Its pod is modeled on those of the patched
    /// `job`, whose pull secrets, tolerations and labels it needs too.
    pub fn keeper_objects(&self, job: &Value) -> Vec<Value> {
        let Some(keeper) = &self.keeper else { return Vec::new() };
        let mut own = job.clone();
        own["metadata"]["name"] = json!(name_for(&self.name));
        own["metadata"]["labels"][COMPONENT] = json!(KEEPER);
        own["metadata"]["annotations"][PARTS] = json!(self.parts.to_string());
        own["spec"] = json!({
            "completionMode": "Indexed",
            "completions": 1,
            "backoffLimit": RETRIES,
            "podReplacementPolicy": "Failed",
            "ttlSecondsAfterFinished": 0,
            "template": self.keeper_pod(keeper, job["spec"]["template"].clone()),
        });

        let mut service = self.service();
        service["spec"]["selector"][COMPONENT] = json!(KEEPER);
        [own, service].into_iter().chain(keeper.has_volume.then(|| self.claim())).collect()
    }

    fn keeper_pod(&self, keeper: &KeeperSpec, mut template: Value) -> Value {
        template["metadata"]["labels"][COMPONENT] = json!(KEEPER);
        let mut results = json!({ "name": "results", "emptyDir": {} });
        if keeper.has_volume {
            results = json!({ "name": "results", "persistentVolumeClaim": { "claimName": self.name } });
            // It can move, so it need not hold a node for a week.
            template["metadata"]["annotations"]["cluster-autoscaler.kubernetes.io/safe-to-evict"] =
                json!("true");
            template["metadata"]["annotations"]["karpenter.sh/do-not-disrupt"] = json!("false");
        }

        let pod = &mut template["spec"];
        let mut container =
            items(&pod["containers"]).find(|it| it["name"] == CONTAINER).cloned().unwrap_or_default();
        container["args"] = json!(["pod", "keep", FOLDER, "$(POD_IP)"]);
        container["volumeMounts"] = json!([{ "name": "results", "mountPath": FOLDER }]);
        let share = json!({ "cpu": "250m", "memory": "256Mi" });
        container["resources"] = json!({ "requests": share, "limits": share });

        pod["containers"] = json!([container]);
        pod["volumes"] = json!([results]);
        pod["subdomain"] = json!(self.name);
        // A new container in the same pod still has an emptyDir's files.
        pod["restartPolicy"] = json!("OnFailure");
        if let Some(group) = keeper.group.filter(|_| pod["securityContext"]["fsGroup"].is_null()) {
            pod["securityContext"]["fsGroup"] = json!(group);
        }
        if let Some(fields) = pod.as_object_mut() {
            fields.retain(|name, _| name != "initContainers" && name != "activeDeadlineSeconds");
        }
        template
    }

    /// A GiB holds about a million runs.
    fn claim(&self) -> Value {
        let size = format!("{}Gi", self.cores.saturating_mul(self.parts as usize).clamp(10, 200));
        let spec =
            json!({ "accessModes": ["ReadWriteOnce"], "resources": { "requests": { "storage": size } } });
        self.object("v1", "PersistentVolumeClaim", "spec", spec)
    }
}

/// Names the keeper's Job after that of the parts.
pub fn name_for(job: &str) -> String {
    format!("{job}-{KEEPER}")
}

/// Returns true for a keeper's Job or pod.
pub fn is_keeper(object: &Value) -> bool {
    object["metadata"]["labels"][COMPONENT] == KEEPER
}
