//! Creates a Job, follows it to its end, and deletes it.

use std::sync::mpsc::{self, Receiver, Sender};
use std::time::{Duration, Instant};

use serde_json::{Value, json};
use trial_sorted::{SortedMap, SortedSet};
use trial_text::format::counted;

use crate::log::Line;
use crate::manifest::GRACE_SECONDS;
use crate::obstacle::{Pod, condition, items};
use crate::tail::{Tail, TailEvent};
use crate::watch::Watch;
use crate::{Coupling, JobListener, JobSpec, Kubectl, KubernetesError, Obstacle};

type Result<T> = std::result::Result<T, KubernetesError>;

/// The time between two looks at the pods, and the same while all of them run.
const POLL: Duration = Duration::from_secs(1);
const CALM_POLL: Duration = Duration::from_secs(5);
/// The longest time until an interruption is noticed.
const TICK: Duration = Duration::from_millis(100);
/// The time for which a finished Job keeps its logs if this process cannot delete it.
const TTL_SECONDS: u32 = 24 * 3_600;

/// A Job on a cluster. Call [`Job::create`], then [`Job::follow`], and then [`Job::delete`] whatever that returned.
pub struct Job<'a> {
    kubectl: &'a Kubectl,
    spec: &'a JobSpec,
    timeout: Duration,
    created_at: Instant,
    /// The time of the last answer or line. Open logs outlive a login that has expired.
    heard_at: Instant,
    watch: Watch,
    /// The logs, by the names of their pods.
    tails: SortedMap<String, Tail>,
    sender: Sender<(String, TailEvent)>,
    events: Receiver<(String, TailEvent)>,
    /// The pods' other output, of which each line is shown once.
    shown: SortedSet<String>,
}

impl<'a> Job<'a> {
    /// Fails if the user lacks a right, before there is anything to leave behind.
    pub fn check_rights(kubectl: &Kubectl, spec: &JobSpec) -> Result<()> {
        let mut rights = vec![
            "create jobs",
            "list jobs",
            "delete jobs",
            "list pods",
            "get pods",
            "get pods/log",
            "create configmaps",
        ];
        rights.extend((spec.coupling == Coupling::Led).then_some("create services"));
        rights.extend((!spec.files.is_empty()).then_some("create secrets"));
        kubectl.check_rights(&rights)
    }

    /// Creates `job`, which is [`JobSpec::job`] with any patch, and the objects that it needs. A part may take
    /// `timeout` to start, or stay silent for that long.
    pub fn create(
        kubectl: &'a Kubectl,
        spec: &'a JobSpec,
        mut job: Value,
        timeout: Duration,
    ) -> Result<Job<'a>> {
        if job["spec"]["ttlSecondsAfterFinished"].is_null() {
            job["spec"]["ttlSecondsAfterFinished"] = json!(TTL_SECONDS);
        }
        // A request that has timed out may still have had its effect.
        create_objects(kubectl, spec, &job).inspect_err(|_| drop(Job::abandon(kubectl, &spec.name)))?;

        let (sender, events) = mpsc::channel();
        let watch = Watch::new(spec.parts, spec.coupling, timeout);
        Ok(Job {
            kubectl,
            spec,
            timeout,
            created_at: Instant::now(),
            heard_at: Instant::now(),
            watch,
            tails: SortedMap::new(),
            sender,
            events,
            shown: SortedSet::new(),
        })
    }

    /// Passes on the parts' news until all results are in.
    pub fn follow(&mut self, listener: &mut dyn JobListener) -> Result<()> {
        while !self.watch.is_done() {
            let pause = match self.list("jobs,pods") {
                Ok(objects) => {
                    self.heard_at = Instant::now();
                    self.look(&objects, listener)?
                }
                Err(error) if self.heard_at.elapsed() >= self.timeout => return Err(error),
                // The parts are not to blame for the way to them.
                Err(_) => {
                    self.watch.wait_anew(self.created_at.elapsed());
                    POLL
                }
            };

            let began = Instant::now();
            while began.elapsed() < pause && !self.watch.is_done() {
                if listener.is_interrupted() {
                    return Err(KubernetesError::Interrupted);
                }
                self.read_logs(TICK, listener)?;
            }
        }
        Ok(())
    }

    /// Deletes the Job, and waits for its pods, which may still clean up and send results.
    pub fn delete(mut self, listener: &mut dyn JobListener) -> Result<()> {
        Job::abandon(self.kubectl, &self.spec.name)?;

        let began = Instant::now();
        loop {
            let left = items(&self.list("pods")?["items"]).count() as u64;
            let is_late = began.elapsed().as_secs() > GRACE_SECONDS + 10;
            if left == 0 && (is_late || !self.tails.values().any(Tail::is_open)) {
                return Ok(());
            }
            if is_late {
                return Err(KubernetesError::Kubectl(
                    "stop the pods",
                    format!("{} did not end", counted(left, "pod")),
                ));
            }

            listener.progress(&format!("waiting for {} to stop", counted(left, "pod")), "");
            // Errors from now on only follow from the stop.
            self.read_logs(POLL / 2, listener).ok();
        }
    }

    /// Deletes a Job without waiting. Kubernetes then deletes all that it owns.
    pub fn abandon(kubectl: &Kubectl, name: &str) -> Result<()> {
        kubectl
            .run("delete the Job", &["delete", "job", name, "--ignore-not-found", "--wait=false"], None)
            .map(drop)
    }

    fn list(&self, kinds: &str) -> Result<Value> {
        self.kubectl.json("list the pods", &["get", kinds, "--selector", &self.spec.selector()], None)
    }

    /// Reads the logs of new pods, and fails if the Job cannot finish. Returns the time until the next look.
    fn look(&mut self, objects: &Value, listener: &mut dyn JobListener) -> Result<Duration> {
        let of_kind =
            |kind: &'static str| items(&objects["items"]).filter(move |object| object["kind"] == kind);
        let job = of_kind("Job").next().ok_or_else(|| KubernetesError::Deleted(self.spec.name.clone()))?;
        let unfinished = self.watch.unfinished();
        let pods = Vec::from_iter(
            of_kind("Pod").map(Pod).filter(|pod| pod.index().is_some_and(|it| unfinished.contains(&it))),
        );

        let mut has_more = false;
        for pod in pods.iter().filter(|pod| pod.has_started()) {
            let tail = self.tails.entry(pod.name().to_owned()).or_default();
            tail.keep_open(self.kubectl, pod.name(), pod.has_ended(), &self.sender)
                .map_err(KubernetesError::NoKubectl)?;
            has_more |= !tail.is_exhausted();
        }

        let running = pods.iter().filter(|pod| pod.has_started() && !pod.has_ended()).count();
        let done = self.spec.parts as usize - unfinished.len();
        listener.progress(
            &format!("{running} of {} running, {done} done", counted(self.spec.parts.into(), "part")),
            &self.watch.of_first,
        );

        let is_calm = running >= unfinished.len();
        let warnings = if is_calm { Value::Null } else { self.warnings() };
        let obstacles = Vec::from_iter(
            unfinished.iter().map(|index| (*index, self.obstacle(*index, job, &pods, &warnings))),
        );
        if !has_more && ["Failed", "Complete"].iter().any(|kind| condition(job, kind).is_some()) {
            // Kubernetes keeps the pods that failed, and deletes those that it had to stop.
            let failures = |(index, _): &&(usize, Obstacle)| {
                pods.iter().filter(|pod| pod.index() == Some(*index)).count()
            };
            let (index, obstacle) =
                obstacles.iter().rev().max_by_key(failures).expect("a part is unfinished");
            return Err(KubernetesError::Blocked(*index as u32 + 1, obstacle.clone()));
        }

        self.watch.judge(&obstacles, self.created_at.elapsed(), listener)?;
        Ok(if is_calm { CALM_POLL } else { POLL })
    }

    /// Events only add detail, so the right to list them is not required.
    fn warnings(&self) -> Value {
        self.kubectl
            .json("list events", &["get", "events", "--field-selector=type=Warning"], None)
            .unwrap_or_default()
    }

    fn obstacle(&self, index: usize, job: &Value, pods: &[Pod<'_>], warnings: &Value) -> Obstacle {
        let own = pods.iter().copied().filter(|pod| pod.index() == Some(index));
        let newest = own.max_by_key(|pod| (!pod.has_ended(), pod.created()));
        match (newest, newest.and_then(|pod| self.tails.get(pod.name())?.error.clone())) {
            (Some(pod), _) if !pod.has_started() => Obstacle::of_waiting(pod, warnings),
            (Some(pod), Some(error)) if pod.0["status"]["phase"] != "Failed" => Obstacle::Unreadable(error),
            (Some(pod), _) if !pod.has_ended() => Obstacle::Silent(pod.name().to_owned()),
            _ => Obstacle::of_job(job, newest, warnings),
        }
    }

    /// Passes on the lines that come within `length`.
    fn read_logs(&mut self, length: Duration, listener: &mut dyn JobListener) -> Result<()> {
        let began = Instant::now();
        while let Ok((pod, event)) = self.events.recv_timeout(length.saturating_sub(began.elapsed())) {
            let tail = self.tails.get_mut(&pod).expect("only a tail sends events");
            let Some(text) = tail.take(event) else { continue };
            match Line::parse(&text) {
                Some(Ok(line)) if line.number > tail.taken => {
                    tail.taken = line.number;
                    self.heard_at = Instant::now();
                    self.watch.take(line, self.created_at.elapsed(), listener)?;
                }
                // A rotated log can begin in the middle of a line. The receiver of the data notices any gap.
                None if !text.is_empty() && !text.ends_with("}}") && self.shown.insert(text.clone()) => {
                    listener.tell(&text)
                }
                _ => {}
            }
        }
        Ok(())
    }
}

/// The Job comes first, so that no object is ever without its owner. Its pods wait for their volumes.
fn create_objects(kubectl: &Kubectl, spec: &JobSpec, job: &Value) -> Result<()> {
    const CREATE: [&str; 2] = ["create", "--filename=-"];
    let created = kubectl.json("create the Job", &CREATE, Some(job))?;
    let owner = json!([{ "apiVersion": "batch/v1", "kind": "Job", "name": spec.name, "uid": created["metadata"]["uid"] }]);

    let mut owned = spec.companions();
    owned.extend(spec.secret());
    for object in &mut owned {
        object["metadata"]["ownerReferences"] = owner.clone();
    }
    kubectl.run("create the Job's inputs", &CREATE, Some(&JobSpec::list(&owned))).map(drop)
}
