//! Reads from Kubernetes' objects why a part does not get on.

use std::time::Duration;

use serde_json::Value;

use crate::manifest::CONTAINER;

/// The kubelet's reasons for a container that waits for its image.
const IMAGE_REASONS: [&str; 4] =
    ["ErrImagePull", "ImagePullBackOff", "InvalidImageName", "ErrImageNeverPull"];

/// The reason why a part does not get on, with Kubernetes' own words. It completes "part 3".
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Obstacle {
    /// A quota or a policy refuses its pod.
    #[error(
        "gets no pod: {0}; choose another --namespace, or fit the Job to this one with --parts and --job-patch"
    )]
    Refused(String),
    /// The image cannot be pulled.
    #[error("cannot pull its image: {0}; check --image, or add imagePullSecrets with --job-patch")]
    Image(String),
    /// The kubelet refuses the container.
    #[error("cannot start its container: {0}; check --image and --job-patch")]
    Container(String),
    /// No node has room.
    #[error(
        "fits on no node: {0}; check --parts and any --job-patch, or give new nodes more time with --part-timeout"
    )]
    Unschedulable(String),
    /// It waits for another reason.
    #[error("has not started: {0}; if it is only slow, raise --part-timeout")]
    Pending(String),
    /// Its pod runs, but writes nothing.
    #[error("has stopped reporting, though its pod {0} still runs; check its node, or raise --part-timeout")]
    Silent(String),
    /// Its log cannot be read.
    #[error("has a log that kubectl cannot read: {0}")]
    Unreadable(String),
    /// Its last pod has ended without results.
    #[error("did not finish: {0}")]
    Ended(String),
    /// Its pod has ended well, and was deleted.
    #[error("has ended, but its pod was deleted before its log was read")]
    Gone,
}

impl Obstacle {
    /// Returns the time after which more waiting rarely helps, if the obstacle has one.
    pub(crate) fn patience(&self) -> Option<Duration> {
        match self {
            Obstacle::Refused(_) | Obstacle::Container(_) => Some(Duration::from_secs(15)),
            // By then, a kubelet has tried four times.
            Obstacle::Image(_) => Some(Duration::from_secs(90)),
            _ => None,
        }
    }

    /// Explains a part without a live pod.
    pub(crate) fn of_job(job: &Value, last_pod: Option<Pod<'_>>, warnings: &Value) -> Obstacle {
        match (last_pod, warning(warnings, job).filter(|event| event["reason"] == "FailedCreate")) {
            (Some(pod), _) => Obstacle::Ended(pod.ending()),
            (None, Some(event)) => Obstacle::Refused(message(event).replace("Error creating: ", "")),
            (None, None) if job["spec"]["suspend"] == true => {
                Obstacle::Pending("the Job is suspended".to_owned())
            }
            (None, None) => match condition(job, "Failed") {
                Some(failed) => Obstacle::Ended(message(failed)),
                None => Obstacle::Pending("Kubernetes has created no pod for it".to_owned()),
            },
        }
    }

    /// Explains a pod that has not started.
    pub(crate) fn of_waiting(pod: Pod<'_>, warnings: &Value) -> Obstacle {
        let waiting = &pod.state()["waiting"];
        let reason = text(&waiting["reason"]);
        let unscheduled = items(&pod.0["status"]["conditions"])
            .find(|it| it["type"] == "PodScheduled" && it["status"] == "False");

        if IMAGE_REASONS.contains(&reason) {
            Obstacle::Image(message(waiting))
        } else if reason.ends_with("Error") {
            Obstacle::Container(message(waiting))
        } else if let Some(unscheduled) = unscheduled {
            Obstacle::Unschedulable(message(unscheduled))
        } else {
            let state = if reason.is_empty() { "Pending" } else { reason };
            Obstacle::Pending(
                warning(warnings, pod.0)
                    .map_or_else(|| format!("its pod {} is {state}", pod.name()), message),
            )
        }
    }
}

/// A pod, as `kubectl get` prints it.
#[derive(Clone, Copy)]
pub(crate) struct Pod<'a>(pub &'a Value);

impl<'a> Pod<'a> {
    pub fn name(self) -> &'a str {
        text(&self.0["metadata"]["name"])
    }

    /// Its part, counted from 0.
    pub fn index(self) -> Option<usize> {
        text(&self.0["metadata"]["annotations"]["batch.kubernetes.io/job-completion-index"]).parse().ok()
    }

    pub fn created(self) -> &'a str {
        text(&self.0["metadata"]["creationTimestamp"])
    }

    pub fn has_started(self) -> bool {
        self.state()["running"].is_object() || self.has_ended()
    }

    pub fn is_running(self) -> bool {
        self.has_started() && !self.has_ended()
    }

    /// The container counts, since a sidecar can keep its pod running.
    pub fn has_ended(self) -> bool {
        self.state()["terminated"].is_object()
            || matches!(text(&self.0["status"]["phase"]), "Succeeded" | "Failed")
    }

    fn ending(self) -> String {
        let ended = &self.state()["terminated"];
        let how = match (text(&ended["reason"]), ended["exitCode"].as_i64()) {
            ("OOMKilled", _) => "ran out of memory; raise its limit with --job-patch".to_owned(),
            (_, None) => format!("failed ({})", message(&self.0["status"])),
            (_, Some(0)) => "ended, but its log has no results".to_owned(),
            (_, Some(code)) => format!(
                "exited with {code} ({}); check that --image has this version of trial",
                message(ended)
            ),
        };
        format!("its pod {} {how}", self.name())
    }

    fn state(self) -> &'a Value {
        let own = items(&self.0["status"]["containerStatuses"]).find(|status| status["name"] == CONTAINER);
        &own.unwrap_or(&Value::Null)["state"]
    }
}

/// Returns an object's condition of this kind, if it holds.
pub(crate) fn condition<'a>(object: &'a Value, kind: &str) -> Option<&'a Value> {
    items(&object["status"]["conditions"]).find(|it| it["type"] == kind && it["status"] == "True")
}

/// Returns true if a pod of this index has succeeded. A Job lists those as in `0,2-4`.
pub(crate) fn has_completed(job: &Value, index: usize) -> bool {
    text(&job["status"]["completedIndexes"]).split(',').any(|range| {
        let (first, last) = range.split_once('-').unwrap_or((range, range));
        first.parse().is_ok_and(|first: usize| index >= first)
            && last.parse().is_ok_and(|last: usize| index <= last)
    })
}

pub(crate) fn of_kind<'a>(list: &'a Value, kind: &'a str) -> impl Iterator<Item = &'a Value> {
    items(&list["items"]).filter(move |object| object["kind"] == kind)
}

pub(crate) fn items(array: &Value) -> impl Iterator<Item = &Value> {
    array.as_array().into_iter().flatten()
}

fn warning<'a>(warnings: &'a Value, object: &Value) -> Option<&'a Value> {
    items(&warnings["items"])
        .filter(|event| event["involvedObject"]["name"] == object["metadata"]["name"])
        .last()
}

fn message(status: &Value) -> String {
    status["message"].as_str().unwrap_or(text(&status["reason"])).trim().trim_end_matches('.').to_owned()
}

fn text(value: &Value) -> &str {
    value.as_str().unwrap_or_default()
}
