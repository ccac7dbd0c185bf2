//! Creates a Job, or finds one that exists.

use std::time::{Duration, Instant};

use serde_json::{Value, json};
use trial_sorted::SortedSet;

use super::{Job, POLL, Result};
use crate::keeper::{self, Reader, is_keeper};
use crate::manifest::LABEL;
use crate::obstacle::{Pod, of_kind};
use crate::{Coupling, JobListener, JobSpec, Kubectl, KubernetesError, Obstacle};

/// The annotation of a Job that Trial has created itself, and may therefore delete.
const CREATED: &str = "trial/created";
const READ_RIGHTS: [&str; 4] = ["list jobs", "list pods", "get pods", "get pods/log"];

impl<'a> Job<'a> {
    /// Fails if the user lacks a right, before there is anything to leave behind.
    pub fn check_rights(kubectl: &Kubectl, spec: &JobSpec) -> Result<()> {
        let mut rights = vec!["create jobs", "delete jobs", "create configmaps"];
        rights.extend(READ_RIGHTS);
        rights.extend((spec.coupling == Coupling::Led).then_some("create services"));
        rights.extend((!spec.files.is_empty()).then_some("create secrets"));
        kubectl.check_rights(&rights)
    }

    /// Creates `manifest`, which is [`JobSpec::job`] with any patch, and the objects that it needs. A part may take
    /// `timeout` to start, or stay silent for that long.
    pub fn create(
        kubectl: &'a Kubectl,
        spec: &JobSpec,
        mut manifest: Value,
        timeout: Duration,
        listener: &mut dyn JobListener,
    ) -> Result<Job<'a>> {
        manifest["metadata"]["annotations"][CREATED] = json!("true");
        if manifest["spec"]["ttlSecondsAfterFinished"].is_null() {
            // A benchmark's Secret has a real login, which should not lie around for long.
            let seconds =
                if spec.coupling == Coupling::Led { 24 * 3_600 } else { keeper::RETENTION.as_secs() };
            manifest["spec"]["ttlSecondsAfterFinished"] = json!(seconds);
        }

        let mut job = Job::new(kubectl, &spec.name, spec.parts, spec.coupling, timeout);
        let inputs = Vec::from_iter(spec.companions().into_iter().chain(spec.secret()));
        let created = job
            .start_keeper(&spec.keeper_objects(&manifest), listener)
            .and_then(|()| create_objects(kubectl, &manifest, inputs));
        if let Err(error) = created {
            // A request that has timed out may still have had its effect.
            job.delete(listener).ok();
            return Err(error);
        }
        job.watch.wait_anew(job.created_at.elapsed());
        Ok(job)
    }

    /// Lists the names of the Jobs of a `command`, also of those of which only the keeper is left.
    pub fn names(kubectl: &Kubectl, command: &str) -> Result<SortedSet<String>> {
        let jobs = kubectl.json("list the Jobs", &["get", "jobs", "--selector", LABEL], None)?;
        let names = of_kind(&jobs, "Job").filter_map(|job| job["metadata"]["labels"][LABEL].as_str());
        Ok(names.filter(|name| name.starts_with(&format!("trial-{command}-"))).map(str::to_owned).collect())
    }

    /// Finds a Job of independent parts again.
    pub fn attach(
        kubectl: &'a Kubectl,
        name: &str,
        timeout: Duration,
        listener: &mut dyn JobListener,
    ) -> Result<Job<'a>> {
        kubectl.check_rights(&READ_RIGHTS)?;
        let jobs =
            kubectl.json("list the Jobs", &["get", "jobs", "--selector", &JobSpec::selector(name)], None)?;
        let parts_of = |job: &Value| match is_keeper(job) {
            true => job["metadata"]["annotations"][keeper::PARTS].as_str()?.parse::<u16>().ok(),
            false => job["spec"]["completions"].as_u64()?.try_into().ok(),
        };
        let parts = of_kind(&jobs, "Job")
            .find_map(parts_of)
            .ok_or_else(|| KubernetesError::Deleted(name.to_owned()))?;

        let mut job = Job::new(kubectl, name, parts.into(), Coupling::Independent, timeout);
        job.is_attached = true;
        job.is_from_manifests =
            of_kind(&jobs, "Job").any(|it| it["metadata"]["annotations"][CREATED].is_null());
        for part in (1..=parts.into()).filter(|part| listener.has_all_of(*part)) {
            job.watch.end(part);
        }

        if of_kind(&jobs, "Job").any(is_keeper) {
            if kubectl.lacking(&[keeper::READ_RIGHT])?.is_empty() {
                job.keeper = Some(Reader::default());
            } else {
                listener.tell("warning: you may not create pods/exec, so you get only the runs that the pods' logs still have");
            }
        }
        Ok(job)
    }

    /// Creates any keeper, and waits until it can be read, so that a problem does not show only in the morning.
    fn start_keeper(&mut self, objects: &[Value], listener: &mut dyn JobListener) -> Result<()> {
        let [manifest, owned @ ..] = objects else { return Ok(()) };
        create_objects(self.kubectl, manifest, owned.to_vec())?;

        let mut reader = Reader::default();
        let mut hopeful_at = Instant::now();
        while !listener.is_interrupted() {
            let objects = self.list("jobs,pods")?;
            let Err(error) = reader.read(self.kubectl, &objects, &mut |_| Ok(())) else {
                self.keeper = Some(reader);
                return Ok(());
            };

            let obstacle = match of_kind(&objects, "Pod").map(Pod).max_by_key(|pod| pod.created()) {
                Some(pod) if pod.has_started() => Obstacle::Container(error.to_string()),
                Some(pod) => Obstacle::of_waiting(pod, &self.warnings()),
                None => Obstacle::of_job(&objects["items"][0], None, &self.warnings()),
            };
            if obstacle.patience().is_none() {
                hopeful_at = Instant::now();
            }
            let has_lasted = obstacle.patience().is_some_and(|patience| hopeful_at.elapsed() >= patience);
            if has_lasted || self.created_at.elapsed() >= self.timeout {
                return Err(KubernetesError::NoKeeper(obstacle));
            }

            listener.progress("waiting for the keeper to start", "");
            self.read_logs(POLL, listener)?;
        }
        Err(KubernetesError::Interrupted)
    }
}

/// The Job comes first, so that no object is ever without its owner. Its pods wait for their volumes.
fn create_objects(kubectl: &Kubectl, job: &Value, mut owned: Vec<Value>) -> Result<()> {
    const CREATE: [&str; 2] = ["create", "--filename=-"];
    let created = &kubectl.json("create the Job", &CREATE, Some(job))?["metadata"];
    let owner =
        json!([{ "apiVersion": "batch/v1", "kind": "Job", "name": created["name"], "uid": created["uid"] }]);

    for object in &mut owned {
        object["metadata"]["ownerReferences"] = owner.clone();
    }
    kubectl.run("create the Job's inputs", &CREATE, Some(&JobSpec::list(&owned))).map(drop)
}
