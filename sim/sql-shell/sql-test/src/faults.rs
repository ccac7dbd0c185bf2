//! The faults that a test meets, and the cluster that they strike.

use trial_node::{KafkaVersion, Now, Rng, Time};
use trial_sql_repl::attach::Simulated;
use trial_sql_repl::{Backend, Executor, PromptError};

pub(crate) const BROKERS: u64 = 3;
/// The most faults in one run.
const FAULTS_MAX: usize = 3;

/// A fault that waits for the queries to handle an inserted row.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Fault {
    CrashBeforeCommit,
    CrashWhileWriting,
    KillBroker { broker: u64, seconds: u64 },
    PowerOffBroker { broker: u64, seconds: u64 },
}

impl Fault {
    /// Picks some of the `inserts`, and a fault for each. One is always the crash that repeats work.
    pub fn draw(seed: u64, mut inserts: Vec<usize>) -> Vec<(usize, Fault)> {
        let mut rng = Rng::named(seed, "sql-test-faults");
        let mut drawn = Vec::new();
        while drawn.len() < FAULTS_MAX && !inserts.is_empty() {
            let insert = inserts.swap_remove(rng.below(inserts.len() as u64) as usize);
            let broker = rng.between(1, BROKERS);
            // The controller gives up on a broker after 9 s.
            let seconds = *rng.pick(&[2, 12]);
            let others = [
                Fault::CrashWhileWriting,
                Fault::KillBroker { broker, seconds },
                Fault::PowerOffBroker { broker, seconds },
            ];
            // A test with a single insert gets the other faults in every second seed.
            let is_only = drawn.is_empty() && inserts.is_empty();
            let repeats_work = drawn.is_empty() && !(is_only && seed.is_multiple_of(2));
            drawn.push((insert, if repeats_work { Fault::CrashBeforeCommit } else { *rng.pick(&others) }));
        }
        drawn
    }

    pub fn in_words(self) -> String {
        match self {
            Fault::CrashBeforeCommit => "the queries' instance was killed just before its commit".to_owned(),
            Fault::CrashWhileWriting => "the queries' instance was killed after its first write".to_owned(),
            Fault::KillBroker { broker, seconds } => format!("broker-{broker} was killed for {seconds} s"),
            Fault::PowerOffBroker { broker, seconds } => {
                format!("broker-{broker} lost power for {seconds} s")
            }
        }
    }

    /// Writes it as `[[fault]]` entries in JSON. The queries run on the host `outside`.
    fn entries(self) -> Vec<String> {
        let entry = |what: &str, host: &str, seconds: u64, point: &str, api: &str| {
            format!(r#"{{"{what}": "{host}", "for": "{seconds}s", "when": {{"{point}": "{api}"}}}}"#)
        };
        match self {
            Fault::CrashBeforeCommit => {
                ["OffsetCommit", "EndTxn"].map(|api| entry("kill", "outside", 1, "before", api)).into()
            }
            Fault::CrashWhileWriting => vec![entry("kill", "outside", 1, "after", "Produce")],
            Fault::KillBroker { broker, seconds } => {
                vec![entry("kill", &format!("broker-{broker}"), seconds, "before", "Produce")]
            }
            Fault::PowerOffBroker { broker, seconds } => {
                vec![entry("power_off", &format!("broker-{broker}"), seconds, "after", "Produce")]
            }
        }
    }
}

/// A simulated cluster on which a kill of the session's host also costs its queries their memory.
pub(crate) struct Cluster {
    simulated: Simulated,
    /// The ids of the entries that have not fired yet.
    armed: Vec<u64>,
    is_crash: bool,
    has_struck: bool,
}

impl Cluster {
    pub fn new(simulated: Simulated) -> Cluster {
        Cluster { simulated, armed: Vec::new(), is_crash: false, has_struck: false }
    }

    pub fn arm(&mut self, fault: Fault) {
        self.is_crash = matches!(fault, Fault::CrashBeforeCommit | Fault::CrashWhileWriting);
        for entry in fault.entries() {
            let armed = self.simulated.run_mut().inject_by_hand(&entry).expect("these faults are valid");
            self.armed.extend(armed["id"].as_u64());
        }
    }

    pub fn is_healed(&mut self) -> bool {
        self.simulated.run_mut().active.is_empty()
    }

    /// Ends the wait for a request, and returns true if the fault has struck.
    pub fn disarm(&mut self) -> bool {
        for id in std::mem::take(&mut self.armed) {
            self.simulated.run_mut().heal_by_hand(id).expect("the fault is armed");
        }
        std::mem::take(&mut self.has_struck)
    }
}

impl Backend for Cluster {
    fn now(&self) -> Now {
        self.simulated.now()
    }

    fn executor(&self) -> &Executor {
        self.simulated.executor()
    }

    fn executor_mut(&mut self) -> &mut Executor {
        self.simulated.executor_mut()
    }

    fn step(&mut self, until: Time) -> Result<(), PromptError> {
        self.simulated.step(until)?;

        let run = self.simulated.run_mut();
        if self.armed.extract_if(.., |id| run.fired(*id).is_some()).count() > 0 {
            self.has_struck = true;
            if self.is_crash {
                for instance in self.executor_mut().instances.values_mut() {
                    *instance = instance.restarted();
                }
            }
        }
        Ok(())
    }

    fn check_memory(&self) -> Result<(), PromptError> {
        self.simulated.check_memory()
    }

    fn is_simulated(&self) -> bool {
        true
    }

    fn kafka(&self) -> Option<KafkaVersion> {
        self.simulated.kafka()
    }

    fn is_load_over(&self) -> bool {
        true
    }
}
