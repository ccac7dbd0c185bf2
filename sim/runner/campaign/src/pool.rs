//! Runs jobs in worker processes and returns their answers in order.

use std::collections::VecDeque;
use std::io::{self, BufRead, BufReader, Write};
use std::num::NonZeroUsize;
use std::process::{Child, Command, Stdio};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::mpsc::{self, Receiver, Sender};
use std::time::{Duration, Instant};

use trial_sorted::SortedMap;

use crate::CampaignError;
use crate::job::{Breakdown, Completed, Job, JobOutput, JobResult, OUT_OF_MEMORY, Reply};
use crate::real::RealChoices;

/// The number of jobs per worker that may run ahead of a slow one.
const LOOKAHEAD: usize = 8;
/// The number of seeds of which a worker is expected to have copies.
const COPIED_SEEDS_MAX: usize = 9;
/// The interval at which silent workers are looked for.
const TICK: Duration = Duration::from_millis(250);

/// The least memory that is worth giving to a worker.
const WORKER_BYTES_MIN: u64 = 100_000_000;

/// A set of worker processes, started on demand and killed on drop.
///
/// [`Pool::submit`] jobs while it [`Pool::has_room`], and take each one's [`Pool::answer`].
pub struct Pool {
    /// The time from which it gives no more answers.
    pub deadline: Option<Instant>,
    /// True to set [`RunSpec::judges_design`](trial_runner::RunSpec::judges_design) in every job.
    pub judges_design: bool,
    /// The plan on real brokers that the last answer is about, even if its worker has crashed.
    pub(crate) last_tried: RealChoices,
    command: Command,
    size: usize,
    hang_after: Duration,
    workers: SortedMap<WorkerId, Worker>,
    started: WorkerId,
    /// The jobs whose answers have not been taken, oldest first.
    tasks: VecDeque<Task>,
    sender: Sender<(WorkerId, Event)>,
    events: Receiver<(WorkerId, Event)>,
}

type WorkerId = u64;

struct Worker {
    process: Child,
    /// The time since the last sign of progress; `None` while idle.
    silence: Option<Duration>,
    /// True until it has answered a job, whose memory it may still hold.
    is_fresh: bool,
    /// The chain of its last job, whose cluster it still has.
    chain: Option<u64>,
    /// The seeds of the latest jobs that have left it copies to branch from.
    copied_seeds: VecDeque<u64>,
    /// Multiplies the time after which it counts as hung. The start of real brokers can take minutes on a busy machine.
    patience: u32,
}

struct Task {
    job: Job,
    worker: Option<WorkerId>,
    answer: Option<JobResult>,
    /// The run's result without its causes, while the worker looks for those.
    unexplained: Option<JobResult>,
    retried: bool,
    tried: RealChoices,
}

enum Event {
    Progress,
    Trying(RealChoices),
    Unexplained(JobResult),
    Answered(JobResult),
    Gone,
}

impl Pool {
    /// Creates a pool whose workers run `command`. A run that makes no progress for `hang_after` is stopped.
    pub(crate) fn new(mut command: Command, size: NonZeroUsize, hang_after: Duration) -> Pool {
        command.stdin(Stdio::piped()).stdout(Stdio::piped());
        let (sender, events) = mpsc::channel();
        let size = size.get().min(trial_memory_budget::parallel_max(WORKER_BYTES_MIN));
        Pool {
            deadline: None,
            judges_design: false,
            last_tried: RealChoices::default(),
            command,
            size,
            hang_after,
            workers: SortedMap::new(),
            started: 0,
            tasks: VecDeque::new(),
            sender,
            events,
        }
    }

    /// Creates a pool of this program's `worker` command, by default with one per core.
    ///
    /// # Errors
    /// [`CampaignError::NoProgram`].
    pub fn of_workers(size: Option<NonZeroUsize>, hang_after: Duration) -> Result<Pool, CampaignError> {
        let mut command = Command::new(std::env::current_exe().map_err(CampaignError::NoProgram)?);
        command.arg("worker");
        let size = size.or_else(|| std::thread::available_parallelism().ok()).unwrap_or(NonZeroUsize::MIN);
        Ok(Pool::new(command, size, hang_after))
    }

    /// Returns true if another job would help to keep the workers busy.
    pub fn has_room(&self) -> bool {
        // A chain is one worker's, so the others need more to get ahead of it.
        let chains = if self.tasks.back().is_some_and(|task| task.job.chain().is_some()) { 2 } else { 1 };
        self.tasks.len() < self.size.saturating_mul(LOOKAHEAD * chains)
    }

    /// Queues a job.
    pub fn submit(&mut self, mut job: Job) {
        job.spec.judges_design |= self.judges_design;
        let tried = RealChoices::default();
        self.tasks.push_back(Task {
            job,
            worker: None,
            answer: None,
            unexplained: None,
            retried: false,
            tried,
        });
    }

    /// Waits for the answer to the oldest job.
    ///
    /// # Errors
    /// [`CampaignError::Spawn`], or [`CampaignError::OutOfTime`], which abandons all jobs.
    ///
    /// # Panics
    /// If no job is outstanding.
    pub fn answer(&mut self) -> Result<JobResult, CampaignError> {
        self.answer_unless(&AtomicBool::new(false))?.ok_or_else(|| {
            self.cancel();
            CampaignError::OutOfTime
        })
    }

    /// Brings the deadline forward to a `share` of the time that is left, and returns the old one.
    pub(crate) fn ration(&mut self, share: f64) -> Option<Instant> {
        let now = Instant::now();
        let sooner =
            self.deadline.map(|deadline| now + deadline.saturating_duration_since(now).mul_f64(share));
        std::mem::replace(&mut self.deadline, sooner)
    }

    pub(crate) fn is_overdue(&self) -> bool {
        self.deadline.is_some_and(|deadline| Instant::now() >= deadline)
    }

    /// Like [`Pool::answer`], but returns `None` soon after `stop` is set.
    pub(crate) fn answer_unless(&mut self, stop: &AtomicBool) -> Result<Option<JobResult>, CampaignError> {
        while !stop.load(Ordering::Relaxed) && !self.is_overdue() {
            self.dispatch().map_err(CampaignError::Spawn)?;
            if let Some(answer) = self.tasks[0].answer.take() {
                self.last_tried = self.tasks[0].tried;
                self.tasks.pop_front();
                return Ok(Some(answer));
            }
            self.wait();
        }
        Ok(None)
    }

    /// Runs one job on an idle pool.
    pub(crate) fn run(&mut self, job: Job) -> Result<JobResult, CampaignError> {
        self.submit(job);
        self.answer()
    }

    /// Ends the workers, to free their cores and memory. Their jobs start anew when the next answer is awaited.
    pub fn suspend(&mut self) {
        self.workers.clear();
        for task in &mut self.tasks {
            task.worker = None;
        }
    }

    /// Abandons all outstanding jobs.
    pub(crate) fn cancel(&mut self) {
        self.tasks.clear();
        self.workers.retain(|_, worker| worker.silence.is_none());
    }

    /// The most jobs that run at once.
    pub(crate) fn size(&self) -> usize {
        self.size
    }

    /// Returns a command for the program that the workers run, without their arguments.
    pub(crate) fn program(&self) -> Command {
        let mut command = Command::new(self.command.get_program());
        trial_memory_budget::share(&mut command, 1);
        command
    }

    fn dispatch(&mut self) -> io::Result<()> {
        // An idle worker first takes a job whose start it may have. No job waits for such a worker.
        for (id, worker) in self.workers.iter_mut().filter(|(_, worker)| worker.silence.is_none()) {
            let is_begun = |job: &Job| job.forks.is_some() && worker.copied_seeds.contains(&job.spec.seed);
            if let Some(task) = self.tasks.iter_mut().find(|task| task.is_waiting() && is_begun(&task.job)) {
                worker.begin(&task.job)?;
                task.worker = Some(*id);
            }
        }

        for index in 0..self.tasks.len() {
            if self.tasks[index].is_waiting()
                && let Some(id) = self.worker_for(self.tasks[index].job.chain())?
                && let Some(worker) = self.workers.get_mut(&id).filter(|worker| worker.silence.is_none())
            {
                worker.begin(&self.tasks[index].job)?;
                self.tasks[index].worker = Some(id);
            }
        }
        Ok(())
    }

    /// Returns the worker that has the chain, or else an idle or a new one.
    fn worker_for(&mut self, chain: Option<u64>) -> io::Result<Option<WorkerId>> {
        let find = |is_wanted: &dyn Fn(&Worker) -> bool| {
            self.workers.iter().find(|(_, it)| is_wanted(it)).map(|(id, _)| *id)
        };
        match chain.and_then(|_| find(&|it| it.chain == chain)).or_else(|| find(&|it| it.silence.is_none())) {
            None if self.workers.len() < self.size => self.start_worker().map(|()| Some(self.started)),
            found => Ok(found),
        }
    }

    fn start_worker(&mut self) -> io::Result<()> {
        trial_memory_budget::share(&mut self.command, self.size);
        let mut worker = Worker {
            process: self.command.spawn()?,
            silence: None,
            is_fresh: true,
            chain: None,
            copied_seeds: VecDeque::new(),
            patience: 1,
        };
        tracing::debug!("process {} started: trial worker", worker.process.id());
        let output = BufReader::new(worker.process.stdout.take().expect("it is piped"));
        self.started += 1;
        let id = self.started;
        let sender = self.sender.clone();
        std::thread::Builder::new().spawn(move || {
            let events = output.lines().map_while(|line| parse(&line.ok()?));
            events.chain([Event::Gone]).try_for_each(|event| sender.send((id, event))).is_ok()
        })?;
        self.workers.insert(id, worker);
        Ok(())
    }

    /// Handles the next event, and stops the workers that have been silent for too long.
    fn wait(&mut self) {
        let began = Instant::now();
        let event = self.events.recv_timeout(TICK);
        // A longer wait means that we were suspended, and the workers with us.
        let waited = began.elapsed().min(TICK);
        for silence in self.workers.values_mut().filter_map(|worker| worker.silence.as_mut()) {
            *silence += waited;
        }

        if let Ok((id, event)) = event {
            self.handle(id, event);
        }
        if let Some((id, _)) = self
            .workers
            .iter()
            .find(|(_, worker)| worker.silence > Some(self.hang_after.saturating_mul(worker.patience)))
        {
            self.handle(*id, Event::Answered(Err(Breakdown::Hung(self.hang_after))));
        }
    }

    fn handle(&mut self, id: WorkerId, event: Event) {
        let Some(mut worker) = self.workers.remove(&id) else { return };
        let event = worker.explain_exit(event);
        let is_short = matches!(event, Event::Answered(Err(Breakdown::OutOfMemory(_))));
        if is_short && (self.size > 1 || !worker.is_fresh) {
            return self.make_room();
        }

        let Some(task) = self.tasks.iter_mut().find(|task| task.worker == Some(id)) else { return };
        match event {
            Event::Progress => {
                worker.silence = Some(Duration::ZERO);
                self.workers.insert(id, worker);
            }
            Event::Trying(choices) => {
                task.tried = choices;
                self.workers.insert(id, worker);
            }
            Event::Unexplained(answer) => {
                task.unexplained = Some(answer);
                worker.silence = Some(Duration::ZERO);
                self.workers.insert(id, worker);
            }
            // A failure to explain a verdict must not replace it.
            Event::Answered(Err(_)) | Event::Gone if task.unexplained.is_some() => {
                task.worker = None;
                task.answer = task.unexplained.take();
            }
            Event::Answered(answer) => {
                if answer.is_ok() {
                    worker.silence = None;
                    worker.is_fresh = false;
                    self.workers.insert(id, worker);
                }
                task.worker = None;
                task.answer = Some(answer);
            }
            // A signal from outside is not the seed's fault, so the seed gets a second chance.
            Event::Gone if !task.retried => {
                task.worker = None;
                task.retried = true;
            }
            Event::Gone => {
                task.worker = None;
                task.answer = Some(Err(Breakdown::Died(worker.end())));
            }
        }
    }

    /// Starts over with half as many workers, each with twice the memory, so that no answer depends on their number.
    fn make_room(&mut self) {
        self.size = self.size.div_ceil(2);
        self.suspend();
    }
}

fn parse(line: &str) -> Option<Event> {
    Some(match serde_json::from_str(line).ok()? {
        Reply::Progress => Event::Progress,
        Reply::Trying(choices) => Event::Trying(choices),
        // A worker cannot hand its job over to another program, but the command as a whole can be.
        Reply::Missing(part) => trial_slot::missing(part.leak()),
        Reply::Broke(breakdown) => Event::Answered(Err(breakdown)),
        Reply::Unexplained(output) => Event::Unexplained(completed(output)),
        Reply::Done(output) => Event::Answered(completed(output)),
    })
}

fn completed(output: JobOutput) -> JobResult {
    match serde_json::from_str::<trial_reports::RunRecord>(&output.json) {
        Ok(record) => Ok(Box::new(Completed { record: record.with_typed_facts(&output.typed), output })),
        Err(error) => Err(Breakdown::Aborted(crate::Abort {
            kind: crate::failure::AbortKind::UnreadableRecord,
            message: format!("the worker's record is unreadable: {error}"),
        })),
    }
}

impl Task {
    fn is_waiting(&self) -> bool {
        self.worker.is_none() && self.answer.is_none()
    }
}

impl Worker {
    fn begin(&mut self, job: &Job) -> io::Result<()> {
        let line = serde_json::to_string(job)?;
        // If the worker has died, its reader reports that.
        writeln!(self.process.stdin.as_mut().expect("it is piped"), "{line}").ok();
        self.chain = job.chain();
        if job.forks.as_ref().is_some_and(|it| !it.is_empty()) && !self.copied_seeds.contains(&job.spec.seed)
        {
            self.copied_seeds.truncate(COPIED_SEEDS_MAX - 1);
            self.copied_seeds.push_front(job.spec.seed);
        }
        self.patience = if job.real.is_some() { 10 } else { 1 };
        self.silence = Some(Duration::ZERO);
        Ok(())
    }

    /// Turns the exit of a worker that ran out of memory into the answer that it could not give.
    fn explain_exit(&mut self, event: Event) -> Event {
        let Event::Gone = event else { return event };
        let status = self.process.kill().and_then(|()| self.process.wait());

        match trial_memory_budget::budget()
            .filter(|_| status.is_ok_and(|it| it.code() == Some(OUT_OF_MEMORY)))
        {
            Some(budget) => Event::Answered(Err(Breakdown::OutOfMemory(
                trial_memory_budget::OutOfMemory(budget).to_string(),
            ))),
            None => event,
        }
    }

    /// Kills the process if it still runs, and describes how it ended.
    fn end(&mut self) -> String {
        let status = self.process.kill().and_then(|()| self.process.wait());
        status.map_or_else(|error| error.to_string(), |status| status.to_string())
    }
}

impl Drop for Worker {
    fn drop(&mut self) {
        tracing::debug!("ending process {}", self.process.id());
        self.end();
    }
}

#[cfg(test)]
mod tests {
    use trial_reports::RunRecord;
    use trial_runner::RunSpec;
    use trial_runner::spec::ScenarioSource;

    use super::*;

    /// A worker that does what the job's scenario says.
    const WORKER: &str = r#"read -r job; case $job in
        *'"hang"'*) read -r never ;;
        *die*) exit 7 ;;
        *slow*) for i in 1 2 3 4 5 6 7 8 9 10; do sleep 0.3; echo '"Progress"'; done
                echo '{"Broke":{"Refused":"slow"}}' ;;
        *) echo '{"Broke":{"Refused":"quick"}}' ;;
    esac"#;

    fn job(text: &str) -> Job {
        Job::new(RunSpec::new(ScenarioSource::generated(text.to_owned()), 1))
    }

    fn output_with_seed_7() -> JobOutput {
        let json = serde_json::to_string(&RunRecord { seed: 7, ..RunRecord::default() }).unwrap();
        JobOutput {
            json,
            typed: Default::default(),
            reached: Default::default(),
            shortened_settle: None,
            topics: Vec::new(),
            real: Default::default(),
        }
    }

    #[test]
    fn answers_keep_their_order_when_workers_hang_or_die() {
        let mut command = Command::new("sh");
        command.args(["-c", WORKER]);
        let limit = Duration::from_secs(2);
        let mut pool = Pool::new(command, NonZeroUsize::new(3).unwrap(), limit);
        let jobs = [
            ("slow", Breakdown::Refused("slow".into())),
            ("hang", Breakdown::Hung(limit)),
            ("die", Breakdown::Died("exit status: 7".into())),
            ("quick", Breakdown::Refused("quick".into())),
        ];
        for (text, _) in &jobs {
            pool.submit(job(text));
        }
        for (_, expected) in jobs {
            assert_eq!(pool.answer().unwrap().unwrap_err(), expected);
        }
    }

    #[test]
    fn a_crash_keeps_the_plan_that_was_being_tried() {
        let mut command = Command::new("sh");
        command.args(["-c", r#"read -r job; echo '{"Trying":{"plan":5,"earlier_runs":2}}'; exit 7"#]);
        let mut pool = Pool::new(command, NonZeroUsize::MIN, Duration::MAX);

        assert!(matches!(pool.run(job("")), Ok(Err(Breakdown::Died(_)))));
        assert_eq!(pool.last_tried, RealChoices { plan: 5, earlier_runs: 2 });
    }

    #[test]
    fn a_chain_stays_with_one_worker() {
        let reply =
            serde_json::to_string(&Reply::Done(output_with_seed_7())).unwrap().replace(":7,", ":'$$',");
        let mut command = Command::new("sh");
        command.args(["-c", &format!("while read -r job; do printf '%s\\n' '{reply}'; done")]);
        let mut pool = Pool::new(command, NonZeroUsize::new(2).unwrap(), Duration::MAX);
        for chain in [0, 0, 1, 1].map(Some) {
            pool.submit(Job { real: Some(crate::RealJob { chain, ..Default::default() }), ..job("") });
        }

        let [a, b, c, d] = [(); 4].map(|()| pool.answer().unwrap().unwrap().record.seed);
        assert!(a == b && b != c && c == d);
    }

    #[test]
    fn a_run_that_is_short_of_memory_is_repeated_with_fewer_workers() {
        let folder = tempfile::tempdir().unwrap();
        let mut command = Command::new("sh");
        let script = r#"read -r job; echo >> tries; echo '{"Broke":{"OutOfMemory":"full"}}'"#;
        command.args(["-c", script]).current_dir(folder.path());
        let mut pool = Pool::new(command, NonZeroUsize::new(4).unwrap(), Duration::from_secs(600));

        assert_eq!(pool.run(job("")).unwrap().unwrap_err(), Breakdown::OutOfMemory("full".into()));
        let tries = std::fs::read_to_string(folder.path().join("tries")).unwrap();
        assert_eq!(tries.lines().count(), 3, "as one of four workers, of two, and alone");
    }

    #[test]
    fn a_verdict_outlives_a_worker_that_fails_to_explain_it() {
        let reply = Reply::Unexplained(output_with_seed_7());
        for end in ["exit 7", r#"echo '{"Broke":{"Refused":"no"}}'"#] {
            let mut command = Command::new("sh");
            let script = format!(r#"read -r job; printf '%s\n' "$0"; {end}"#);
            command.args(["-c", &script, &serde_json::to_string(&reply).unwrap()]);
            let mut pool = Pool::new(command, NonZeroUsize::MIN, Duration::from_secs(600));
            assert_eq!(pool.run(job("")).unwrap().unwrap().record.seed, 7);
        }
    }
}
