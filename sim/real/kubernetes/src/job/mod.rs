//! Follows a Job to its end, and deletes it.

mod start;

use std::sync::mpsc::{self, Receiver, Sender};
use std::time::{Duration, Instant};

use serde_json::Value;
use trial_sorted::{SortedMap, SortedSet};
use trial_text::format::counted;

use crate::keeper::{self, Reader, is_keeper};
use crate::log::{Event, Line};
use crate::manifest::GRACE_SECONDS;
use crate::obstacle::{Pod, condition, has_completed, of_kind};
use crate::tail::{Tail, TailEvent};
use crate::watch::Watch;
use crate::{Coupling, JobListener, JobSpec, Kubectl, KubernetesError, Obstacle};

type Result<T> = std::result::Result<T, KubernetesError>;

/// The time between two looks at the pods, and the same while all of them run.
const POLL: Duration = Duration::from_secs(1);
const CALM_POLL: Duration = Duration::from_secs(5);
/// The longest time until an interruption is noticed.
const TICK: Duration = Duration::from_millis(100);

/// A Job on a cluster. Call [`Job::create`] or [`Job::attach`], then [`Job::follow`], and then [`Job::delete`]
/// unless someone should attach again.
pub struct Job<'a> {
    kubectl: &'a Kubectl,
    name: String,
    parts: u32,
    is_attached: bool,
    /// True if someone has applied its manifests, and will delete them.
    pub is_from_manifests: bool,
    keeper: Option<Reader>,
    /// True if the keeper may have results that the listener lacks.
    pub has_unread_results: bool,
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
    fn new(kubectl: &'a Kubectl, name: &str, parts: u32, coupling: Coupling, timeout: Duration) -> Job<'a> {
        let (sender, events) = mpsc::channel();
        let watch = Watch::new(parts, coupling, timeout);
        Job {
            kubectl,
            name: name.to_owned(),
            parts,
            is_attached: false,
            is_from_manifests: false,
            keeper: None,
            has_unread_results: false,
            timeout,
            created_at: Instant::now(),
            heard_at: Instant::now(),
            watch,
            tails: SortedMap::new(),
            sender,
            events,
            shown: SortedSet::new(),
        }
    }

    /// Passes on the parts' news until all results are in.
    pub fn follow(&mut self, listener: &mut dyn JobListener) -> Result<()> {
        // Old runs come first, so that the receiver need not sort them. A failure is made up for later.
        if self.is_attached
            && let Err(error) = self.read_keeper(true, listener)
            && !matches!(error, KubernetesError::Kubectl(..))
        {
            return Err(error);
        }

        loop {
            self.watch.wait_anew(self.created_at.elapsed());
            self.heard_at = Instant::now();
            let followed = self.follow_logs(listener);
            let is_left = self.is_attached && listener.is_interrupted();
            if is_left || followed.as_ref().is_err_and(KubernetesError::is_transport_error) {
                return followed;
            }

            // A part that seems lost may have ended while nobody read its log.
            let unfinished = self.watch.unfinished();
            let drained = self.drain_keeper(listener);
            self.has_unread_results = drained.as_ref().is_err_and(KubernetesError::is_transport_error);
            if listener.is_interrupted() {
                return followed;
            }
            drained?;
            if self.watch.unfinished() == unfinished {
                return followed;
            }
        }
    }

    /// Returns true if the listener has every result.
    pub fn is_collected(&self, listener: &dyn JobListener) -> bool {
        (1..=self.parts).all(|part| listener.has_all_of(part))
    }

    fn follow_logs(&mut self, listener: &mut dyn JobListener) -> Result<()> {
        let mut keeper_read_at = Instant::now();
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

            // This leaves little to read at the end, and finds a part's end before it counts as stuck.
            if keeper_read_at.elapsed() >= self.timeout / 2 {
                if let Err(error) = self.read_keeper(true, listener)
                    && !matches!(error, KubernetesError::Kubectl(..))
                {
                    return Err(error);
                }
                keeper_read_at = Instant::now();
            }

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

    /// Reads the rest of the keeper's results. If any are missing, it waits for a keeper that is being replaced.
    fn drain_keeper(&mut self, listener: &mut dyn JobListener) -> Result<()> {
        let began = Instant::now();
        let mut was_delivering = false;
        loop {
            match self.read_keeper(self.is_attached, listener) {
                Err(KubernetesError::Kubectl(..)) if self.is_collected(listener) => return Ok(()),
                Err(KubernetesError::Kubectl(..))
                    if began.elapsed() < self.timeout && !listener.is_interrupted() =>
                {
                    listener.progress("waiting for the keeper", "");
                    self.read_logs(POLL, listener)?;
                }
                Ok(())
                    if began.elapsed() < self.timeout
                        && !listener.is_interrupted()
                        && self.is_delivering(listener)? =>
                {
                    listener.progress("waiting for the last runs to reach the keeper", "");
                    self.read_logs(POLL, listener)?;
                    was_delivering = true;
                }
                // The part may have delivered and gone since the reading.
                Ok(()) if was_delivering => was_delivering = false,
                outcome => return outcome,
            }
        }
    }

    /// Returns true if all parts have ended, but one whose runs are incomplete still has its pod, and so its copy of them.
    fn is_delivering(&self, listener: &dyn JobListener) -> Result<bool> {
        if self.keeper.is_none() || !self.watch.is_done() || self.is_collected(listener) {
            return Ok(false);
        }
        let objects = self.list("pods")?;
        let running =
            of_kind(&objects, "Pod").filter(|it| !is_keeper(it)).map(Pod).filter(|pod| pod.is_running());
        Ok(running.filter_map(|pod| pod.index()).any(|index| !listener.has_all_of(index as u32 + 1)))
    }

    /// Passes on the keeper's new results, if there is a keeper.
    fn read_keeper(&mut self, is_interruptible: bool, listener: &mut dyn JobListener) -> Result<()> {
        let objects = if self.keeper.is_some() { self.list("jobs,pods")? } else { Value::Null };
        let Some(keeper) = self.keeper.as_mut().filter(|_| of_kind(&objects, "Job").any(is_keeper)) else {
            return Ok(());
        };

        let mut failure = None;
        keeper.read(self.kubectl, &objects, &mut |line| {
            if is_interruptible && listener.is_interrupted() {
                return Err(KubernetesError::Interrupted);
            }
            match line.event {
                Event::Data(data) => listener.data(data).map_err(KubernetesError::Refused)?,
                Event::Failed(why) => failure = Some(KubernetesError::Part(line.part, why)),
                Event::Ended if self.watch.end(line.part) => self.watch.wait_anew(self.created_at.elapsed()),
                Event::Ended | Event::Progress(_) => {}
            }
            listener.progress("reading the keeper's results", "");
            Ok(())
        })?;
        failure.map_or(Ok(()), Err)
    }

    /// Deletes the Job, and waits for its pods, which may still clean up and send results. A keeper with unread
    /// results stays.
    pub fn delete(&mut self, listener: &mut dyn JobListener) -> Result<()> {
        Job::abandon(self.kubectl, &self.name)?;
        if !self.has_unread_results {
            Job::abandon(self.kubectl, &keeper::name_for(&self.name))?;
        }

        let began = Instant::now();
        loop {
            let stays = |pod: &Value| self.has_unread_results && is_keeper(pod);
            let left = of_kind(&self.list("pods")?, "Pod").filter(|pod| !stays(pod)).count() as u64;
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
        self.kubectl.json(
            "list the pods",
            &["get", kinds, "--selector", &JobSpec::selector(&self.name)],
            None,
        )
    }

    /// Reads the logs of new pods, and fails if the Job cannot finish. Returns the time until the next look.
    fn look(&mut self, objects: &Value, listener: &mut dyn JobListener) -> Result<Duration> {
        let of_parts = |kind| of_kind(objects, kind).filter(|object| !is_keeper(object));
        let job = of_parts("Job").next().ok_or_else(|| KubernetesError::Deleted(self.name.clone()))?;
        if self.is_attached && job["spec"]["suspend"] == true {
            // A queue may hold it for hours.
            self.watch.wait_anew(self.created_at.elapsed());
            listener.progress("the Job is suspended", "");
            return Ok(CALM_POLL);
        }

        let unfinished = self.watch.unfinished();
        let pods = Vec::from_iter(
            of_parts("Pod").map(Pod).filter(|pod| pod.index().is_some_and(|it| unfinished.contains(&it))),
        );

        let mut has_more = false;
        for pod in pods.iter().filter(|pod| pod.has_started()) {
            let tail = self.tails.entry(pod.name().to_owned()).or_default();
            tail.keep_open(self.kubectl, pod.name(), pod.has_ended(), &self.sender)
                .map_err(KubernetesError::NoKubectl)?;
            has_more |= !tail.is_exhausted();
        }

        let running = pods.iter().filter(|pod| pod.is_running()).count();
        let done = self.parts as usize - unfinished.len();
        listener.progress(
            &format!("{running} of {} running, {done} done", counted(self.parts.into(), "part")),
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
            (None, _) if has_completed(job, index) => Obstacle::Gone,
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
