//! A running cluster, behind the live page of `trial serve` and the prompt of `trial sql`.

use std::any::Any;
use std::sync::Arc;
use std::sync::mpsc::{Receiver, Sender, channel};

use trial_monitoring::prometheus::Monitoring;
use trial_monitoring::{LIVE_SAMPLING, Monitored};
use trial_node::Span;
use trial_runner::{Detail, Run, RunOptions};
use trial_scenarios::footprint::Footprint;
use trial_sql_repl::attach::Simulated;
use trial_sql_repl::{OutputFormat, PromptOptions, SqlSession, Terminal};
use wasm_bindgen::prelude::wasm_bindgen;

use crate::form::Form;
use crate::run::{admit, check_memory};
use crate::{Refusal, host};

/// The simulated time after which a push query ends. A busy worker cannot hear an interrupt. It leaves time
/// to give up on a dead broker and find the new leader.
const PUSH_QUERY_MAX: Span = Span::from_secs(60);

/// A cluster whose clock the page drives.
#[wasm_bindgen]
pub struct LiveCluster {
    session: SqlSession,
    printed: Receiver<String>,
    began_ms: f64,
}

#[wasm_bindgen]
impl LiveCluster {
    /// Runs a form until its cluster has formed.
    ///
    /// # Errors
    /// If the form is invalid, too large, or has random faults.
    #[wasm_bindgen(constructor)]
    pub fn new(form: &str) -> Result<LiveCluster, Refusal> {
        let began_ms = host::now_ms();
        let spec = Form::read(form)?;
        let scenario = spec.scenario()?;
        admit(&scenario)?;
        Footprint::of(&scenario, None).admit()?;

        let monitoring = Arc::new(Monitoring { interval: Some(LIVE_SAMPLING), ..Monitoring::default() });
        let run = RunOptions {
            seed: spec.seed,
            detail: Detail::Samples,
            monitoring: Some(monitoring),
            ..RunOptions::default()
        };
        let (lines, printed) = channel();
        let prompt = PromptOptions {
            terminal: Box::new(Lines(lines)),
            format: OutputFormat::Table,
            read_script: |_| Err("a web page cannot read files; paste the statements".to_owned()),
            interrupt: Default::default(),
            is_attended: false,
            idle: None,
            duration: Some(PUSH_QUERY_MAX),
            seed: spec.seed,
        };
        Ok(LiveCluster {
            session: trial_sql_repl::attach::simulate_judged(scenario, run, prompt)?,
            printed,
            began_ms,
        })
    }

    /// Lets simulated time pass.
    ///
    /// # Errors
    /// If the run cannot continue.
    pub fn advance(&mut self, ms: u32) -> Result<(), Refusal> {
        trial_memory_budget::poll();
        Ok(self.session.wait(Span::from_millis(ms.into()))?)
    }

    /// Renders the changing part of the live page. `query` is that of `GET /live`.
    pub fn view(&mut self, query: &str) -> String {
        trial_reports::live::content(&self.run().live(), query)
    }

    /// Injects a fault, given as for `POST /fault`.
    ///
    /// # Errors
    /// If the fault is invalid.
    pub fn inject(&mut self, fault: &str) -> Result<(), Refusal> {
        self.run().inject_by_hand(fault).map(drop).map_err(Refusal::new)
    }

    /// Heals one fault, or all.
    ///
    /// # Errors
    /// If no active fault has this id.
    pub fn heal(&mut self, id: Option<u32>) -> Result<(), Refusal> {
        let healed = match id {
            Some(id) => self.run().heal_by_hand(id.into()),
            None => self.run().heal_all_by_hand(),
        };
        healed.map(drop).map_err(Refusal::new)
    }

    /// Executes statements, and returns what a terminal would show.
    pub fn sql(&mut self, script: &str) -> String {
        let failure = self.session.run(script, 0).err().map(|error| format!("error: {error}"));
        Vec::from_iter(self.printed.try_iter().chain(failure)).join("\n")
    }

    /// Heals the faults injected by hand, ends the load, and returns the report.
    ///
    /// # Errors
    /// If the run cannot complete.
    pub fn finish(self) -> Result<String, Refusal> {
        let backend: Box<dyn Any> = self.session.into_backend();
        let mut run = backend.downcast::<Simulated>().expect("the session is a simulated one").into_run();
        run.call_off_by_hand().map_err(Refusal::new)?;
        run.end_session();

        let planned = run.planned();
        let mut record = run.finish(&mut |now| host::reached(now, planned))?.record;
        check_memory()?;

        host::stamp(&mut record, self.began_ms);
        Ok(trial_reports::to_html(&record))
    }
}

impl LiveCluster {
    fn backend(&mut self) -> &mut Simulated {
        (self.session.backend_mut() as &mut dyn Any).downcast_mut().expect("the session is a simulated one")
    }

    fn run(&mut self) -> &mut Run {
        self.backend().run_mut()
    }
}

struct Lines(Sender<String>);

impl Terminal for Lines {
    fn print(&mut self, line: &str) {
        self.0.send(line.to_owned()).expect("the receiver outlives the session");
    }

    fn note(&mut self, line: &str) {
        self.print(line);
    }
}
