//! The terminal's side of a Job, which decides whether the Job goes with this process or outlives it.
//!
//! At Ctrl-C, the process that created a campaign's Job collects the runs so far and deletes it, while `attach` leaves
//! it running. After SIGKILL, SIGTERM or a closed terminal, the Job goes on; if `CI` is set, SIGTERM acts like Ctrl-C.
//! After a lost network or expired credentials, Trial waits for `--part-timeout`, reports the runs so far, exits with 2
//! and leaves the Job.

use std::io::IsTerminal;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use anyhow::{Context, Result};
use signal_hook::consts::{SIGHUP, SIGINT, SIGTERM};
use signal_hook::iterator::Signals;
use trial_commands::exit::{self, Hangup};
use trial_commands::out::status::Status;
use trial_commands::out::try_complaint;
use trial_kubernetes::{Job, JobListener, JobSpec, Kubectl, KubernetesError};
use trial_reports::words::shell_word;

use super::Results;
use crate::remote;

/// Follows Jobs, and handles the signals of this process.
pub struct Follower<'a> {
    kubectl: &'a Kubectl,
    timeout: Duration,
    /// For a campaign: the flags for its results, each after a space.
    attach_flags: Option<String>,
    /// The words for a user whose campaign stays on the cluster.
    farewell: Arc<Mutex<Option<String>>>,
}

impl<'a> Follower<'a> {
    pub fn new(
        kubectl: &'a Kubectl,
        timeout: Duration,
        attach_flags: Option<String>,
    ) -> Result<Follower<'a>> {
        crate::open_files::raise_limit("parts");
        let follower = Follower { kubectl, timeout, attach_flags, farewell: Arc::default() };

        // Under nohup, this process must outlive the user's session.
        let has_terminal = std::io::stdout().is_terminal() || std::io::stderr().is_terminal();
        if follower.attach_flags.is_some() {
            follower.leave_on_shutdown(has_terminal).context("cannot install the signal handler")?;
        } else {
            exit::catch_interrupt(if has_terminal { Hangup::Interrupts } else { Hangup::Ignored })?;
        }
        Ok(follower)
    }

    /// Creates a Job, follows it and deletes it. A campaign stays if only the way to it is broken.
    pub fn run(
        &self,
        spec: &JobSpec,
        manifest: serde_json::Value,
        results: &mut dyn Results,
    ) -> Result<(), KubernetesError> {
        let mut terminal = Terminal { status: Status::new(), interrupted: exit::interrupt(), results };
        let (owner, name, is_campaign) =
            (self.kubectl.clone(), spec.name.clone(), self.attach_flags.is_some());
        remote::heal_on_exit(Box::new(move || {
            if !is_campaign || exit::interrupt().load(Ordering::Relaxed) {
                Job::abandon(&owner, &name).ok();
            }
        }));

        let mut job = Job::create(self.kubectl, spec, manifest, self.timeout, &mut terminal)?;
        terminal.tell(&format!("created job/{} with {}", spec.name, place(self.kubectl)));
        if let Some(command) = self.offer_attach(&spec.name) {
            terminal.tell(&format!(
                "Ctrl-C stops it. If this machine goes away, it goes on, and this collects it:\n  {command}"
            ));
        }

        let followed = job.follow(&mut terminal);
        let stays = is_campaign && followed.as_ref().is_err_and(KubernetesError::is_transport_error);
        let is_deleted = !stays && self.delete(&mut job, &spec.name, &mut terminal);
        self.take_leave(!is_deleted || job.has_unread_results, &mut terminal);
        followed
    }

    /// Follows a campaign that exists. It may be someone else's, so it is deleted only when all its runs are here.
    pub fn attach(&self, name: &str, results: &mut dyn Results) -> Result<(), KubernetesError> {
        let mut terminal = Terminal { status: Status::new(), interrupted: exit::interrupt(), results };
        let mut job = Job::attach(self.kubectl, name, self.timeout, &mut terminal)?;
        self.offer_attach(name);
        terminal.tell(&format!("attached to job/{name}; Ctrl-C leaves it running"));

        let followed = job.follow(&mut terminal);
        let is_collected = job.is_collected(&terminal);
        if is_collected && job.is_from_manifests {
            terminal.tell("note: all runs are here, so you can delete the Job's manifests from the cluster");
        } else if is_collected {
            self.delete(&mut job, name, &mut terminal);
        }
        self.take_leave(!is_collected, &mut terminal);
        followed
    }

    /// Returns true if a Job was left on the cluster.
    pub fn has_left_job(&self) -> bool {
        self.farewell.lock().unwrap_or_else(PoisonError::into_inner).is_some()
    }

    fn delete(&self, job: &mut Job<'_>, name: &str, terminal: &mut Terminal<'_>) -> bool {
        let Err(error) = job.delete(terminal) else { return true };
        let (place, selector) = (place(self.kubectl), JobSpec::selector(name));
        terminal.tell(&format!(
            "warning: {error}. To save what the pods still have for `merge`, and to clean up, run:"
        ));
        terminal.tell(&format!("  kubectl {place} logs -l {selector} -c trial --tail=-1 > parts.log"));
        terminal.tell(&format!("  kubectl {place} delete jobs,pods -l {selector}"));
        false
    }

    /// Lets a campaign outlive this process from now on. Returns the command that attaches to it.
    fn offer_attach(&self, name: &str) -> Option<String> {
        let (place, selector) = (place(self.kubectl), JobSpec::selector(name));
        let command = format!("trial campaign attach {name} {place}{}", self.attach_flags.as_ref()?);
        *self.farewell.lock().unwrap_or_else(PoisonError::into_inner) = Some(format!(
            "note: the campaign stays on the cluster. To collect it:\n  {command}\nTo discard it:\n  kubectl {place} delete jobs -l {selector}"
        ));
        Some(command)
    }

    fn take_leave(&self, job_stays: bool, terminal: &mut Terminal<'_>) {
        remote::heal_on_exit(Box::new(|| ()));
        let mut farewell = self.farewell.lock().unwrap_or_else(PoisonError::into_inner);
        match &*farewell {
            Some(words) if job_stays => terminal.tell(words),
            _ => *farewell = None,
        }
    }

    /// A closed terminal sends SIGHUP, and a laptop that shuts down sends SIGTERM. Neither should end a night's work.
    /// In CI, SIGTERM means that the work was cancelled.
    fn leave_on_shutdown(&self, has_terminal: bool) -> std::io::Result<()> {
        let is_ci = std::env::var_os("CI").is_some_and(|value| !value.is_empty() && value != "false");
        let mut signals = Signals::new([SIGINT, SIGTERM, SIGHUP])?;
        let farewell = self.farewell.clone();

        std::thread::Builder::new().spawn(move || {
            for signal in signals.forever().filter(|signal| *signal != SIGHUP || has_terminal) {
                let words = farewell.lock().unwrap_or_else(PoisonError::into_inner).clone();
                if let Some(words) = words.as_ref().filter(|_| signal != SIGINT && !is_ci) {
                    try_complaint(words);
                    std::process::exit(exit::INTERRUPTED);
                }
                if exit::interrupt().swap(true, Ordering::Relaxed) {
if words.is_some() {
try_complaint("note: a keeper may stay on the cluster for a week; `trial campaign attach` finds it");
}
exit::exit_interrupted();
                }
            }
        })?;
        Ok(())
    }
}

impl Drop for Follower<'_> {
    /// Nothing is owed to the cluster any more, so the next Ctrl-C may exit at once.
    fn drop(&mut self) {
        remote::heal_on_exit(Box::new(|| ()));
        exit::interrupt().store(true, Ordering::Relaxed);
    }
}

/// Writes the flags that choose the cluster and the namespace.
pub fn place(kubectl: &Kubectl) -> String {
    Vec::from_iter(kubectl.flags().iter().map(|flag| shell_word(flag))).join(" ")
}

struct Terminal<'a> {
    status: Status,
    interrupted: Arc<AtomicBool>,
    results: &'a mut dyn Results,
}

impl JobListener for Terminal<'_> {
    fn data(&mut self, data: String) -> Result<(), String> {
        self.results.take(data).map_err(|error| format!("{error:#}"))
    }

    fn has_all_of(&self, part: u32) -> bool {
        self.results.has_all_of(part)
    }

    fn progress(&mut self, parts: &str, of_first: &str) {
        let work = self.results.progress().unwrap_or_else(|| of_first.replace(char::is_control, " "));
        self.status.show(if work.is_empty() { parts.to_owned() } else { format!("{parts}; {work}") });
    }

    fn tell(&mut self, line: &str) {
        self.status.announce(line);
    }

    fn is_interrupted(&self) -> bool {
        self.interrupted.load(Ordering::Relaxed)
    }
}
