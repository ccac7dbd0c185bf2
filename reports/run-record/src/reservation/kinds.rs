//! The table of all kinds of warning and note. A row cannot be written without its [`Fate`].
//!
//! To add a warning or a note, add a row with its fate here. Then pass `KIND.because(sentence)` on:
//!
//! - in a run, to `RunRecord::tell` in `sim/runner/src/record.rs`;
//! - in a test, to `TestRecord::add`;
//! - in a benchmark, to `BenchRecord::tell` in `sim/commands/src/bench/record.rs`;
//! - in a comparison of queues, to the list in `bench/src/queue/answer.rs`, if it is a note.
//!
//! The terminal, the page and the JSON then show it. Any kind but a note also needs a row in `docs/reference/verdicts.md`.

use serde::{Deserialize, Serialize};

use super::Reservation;

/// The effect of a kind of reservation on a run in which nothing failed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Fate {
    /// It cannot change the verdict.
    Note,
    /// The run passes, because it is what the user asked for. Only `--strict` refuses that.
    Warning,
    /// Something that was asked was not tested, so the run passes only if the user allows this kind.
    Inconclusive,
}

macro_rules! kinds {
    ($($(#[$doc:meta])* $kind:ident $name:literal $fate:ident $($advice:literal)?,)*) => {
        /// The kinds of reservation.
        #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
        pub enum ReservationKind {
            $($(#[$doc])* #[serde(rename = $name)] $kind,)*
        }

        impl ReservationKind {
            /// All kinds.
            pub const ALL: &[ReservationKind] = &[$(ReservationKind::$kind),*];

            /// The name in JSON and for `--allow`.
            pub fn name(self) -> &'static str {
                match self {
                    $(ReservationKind::$kind => $name,)*
                }
            }

            /// The effect on the verdict.
            pub fn fate(self) -> Fate {
                match self {
                    $(ReservationKind::$kind => Fate::$fate,)*
                }
            }

            /// The usual remedy, unless each reservation of this kind names its own.
            pub fn advice(self) -> Option<&'static str> {
                let advice = match self {
                    $(ReservationKind::$kind => concat!($($advice)?),)*
                };
                (!advice.is_empty()).then_some(advice)
            }
        }
    };
}

// A row has the variant, its name, its fate, and perhaps a sentence on what to do.
kinds! {
    // Runs and campaigns.

    /// A fault or admin step was left out: the engine cannot carry it out, or a campaign ended before it.
    FaultSkipped "fault-skipped" Inconclusive,
    /// A written fault found no target, or its request never came.
    FaultMissed "fault-missed" Inconclusive "Correct its target, time or trigger.",
    /// A setting that decides what is delivered is not supported.
    SettingIgnored "setting-ignored" Inconclusive "Remove the setting if your question does not depend on it.",
    /// A documented difference from the original could change the result of an expectation.
    KnownDifference "known-difference" Inconclusive,
    /// A check could not be made.
    NotJudged "not-judged" Inconclusive,
    /// The run differs from the real cluster that `[[observed]]` describes.
    UnlikeObserved "unlike-observed" Inconclusive "Correct the faults that were guessed, or try other seeds.",
    /// Random faults took the place of those that a bound was written for.
    BoundDropped "bound-dropped" Inconclusive "Add a [nemesis] table to keep the bound, or remove the bound.",
    /// The scenario has a guarantee, but no fault put it to the test, or none took as much as `survive` says.
    NoFault "no-fault" Inconclusive "Add a [[fault]], or run `trial campaign`, which chooses the faults.",
    /// Random faults kept every transaction from committing.
    NoCommit "no-commit" Inconclusive "Try another seed, or a longer duration.",
    /// `power-loss` is allowed, but one broker's power failure was enough to lose records.
    LossAllowed "loss-allowed" Warning "Use three replicas and min.insync.replicas=2, or flush every record.",
    /// A campaign had all the runs that its settings call for, but left out later ones.
    RunsLeft "runs-left" Warning,
    /// A run did not recover, for an allowed cause or in a replay of symptoms, so some checks at its end were not made.
    Unrecovered "unrecovered" Warning,
    /// A run on the user's own cluster has that cluster's settings, and not those of the scenario.
    ClusterSettings "cluster-settings" Warning,
    /// Something that happened in the run, and that the checks have weighed.
    Observation "observation" Note,
    /// A reason for a verdict that other findings have decided.
    Explanation "explanation" Note,
    /// A check that does not apply to this design, by a limit that the manual states.
    StatedLimit "stated-limit" Note,
    /// A check that earlier damage ruled out. That damage fails the run, unless the user accepts it.
    AfterDamage "after-damage" Note,
    /// A setting that has no effect, and that cannot decide what is delivered.
    NoEffect "no-effect" Note,
    /// The meaning of something in the input that its author may not expect. The run obeys it.
    Reading "reading" Note,

    // Tests of applications.

    /// The application exited by itself in a run without faults.
    UnaskedExit "unasked-exit" Inconclusive,
    /// A kind of fault, or a test case that the user named, never hit the application.
    NotHit "not-hit" Inconclusive,
    /// The fault of a test case that Trial chose never fired, but others of its kind did.
    CaseMissed "case-missed" Warning "Leave it out with --skip.",
    /// A fault of the scenario had no end, so Trial ended it once the scenario was over.
    FaultEnded "fault-ended" Warning "Give the fault a `for`.",
    /// A test case stalled or broke off, but passed when it ran alone or on the real clock.
    NotRepeated "not-repeated" Warning,
    /// The application ran on the real clock, so its outages were short.
    RealClock "real-clock" Warning,
    /// A limit of `trial test` that the manual states, or something that the user left out.
    TestLimit "test-limit" Note,

    // Imports.

    /// A file or folder that could decide the guarantee was skipped, or could not be parsed.
    FilesSkipped "files-skipped" Inconclusive,
    /// A client in the files was left out of the scenario.
    ClientSkipped "client-skipped" Inconclusive,
    /// The value of a setting that could decide the guarantee was guessed.
    SettingGuessed "setting-guessed" Inconclusive,

    // Sessions.

    /// A session ended before a fault of its scenario began, or before a manual fault had lasted for its time.
    EndedEarly "ended-early" Inconclusive "Keep the session running for longer, or give the fault an earlier time or end.",
    /// A replay did not repeat its recording, so its verdict is about another run.
    ReplayDiverged "replay-diverged" Inconclusive "Replay it with the build that recorded it, or record it again.",
    /// A replay that diverged did not store all records and commits of its session.
    ReplayRefused "replay-refused" Inconclusive "`trial log dump` prints all records and commits of a session.",
    /// A recording is cut short or damaged, so only a part of the session was replayed.
    RecordingIncomplete "recording-incomplete" Inconclusive "Record the session again.",

    // Benchmarks.

    /// A benchmark was stopped before its end.
    Interrupted "interrupted" Inconclusive,
    /// A measurement was too short to answer its question.
    TooShort "too-short" Inconclusive "Give a longer --duration.",
    /// Consumers alone got fewer records than they were to read.
    RecordsMissing "records-missing" Inconclusive "Fill the topic, ask for fewer records, or raise --timeout.",
    /// A search for the highest rate met the limit of the load generator, and not that of the cluster.
    LoadGenerator "load-generator" Inconclusive,
    /// The simulated machines come from a calibration that failed its check.
    MachineUnfit "machine-unfit" Inconclusive "Run `trial calibrate` again, or name another --machine.",
    /// The load differs from its description in a way that the manual or the user's own flags call for.
    LoadAdapted "load-adapted" Note,
    /// A fact about how the figures were measured.
    Measurement "measurement" Note,
    /// The figures were still changing when the warm-up ended.
    Unsteady "unsteady" Note,
    /// The error of the model behind a simulated cluster.
    ModelError "model-error" Note,
    /// Values were simulated as sizes.
    SizesOnly "sizes-only" Note,
    /// The traffic between zones.
    ZoneTraffic "zone-traffic" Note,
    /// The contents of the records.
    RecordContents "record-contents" Note,
    /// The build of Trial that made the load.
    Build "build" Note,
    /// A quota held the clients back.
    Quota "quota" Note,
    /// The load generator had no CPU to spare.
    BusyClient "busy-client" Note "Use more cores (--parts auto) or machines (--on kubernetes), or raise batch.size.",
    /// The load generator did not run for a while, so the records that were due then are late by its own fault.
    PausedClient "paused-client" Note "Run it on an idle machine, without a limit on its CPU.",
    /// Some parts of a split load had no CPU to spare.
    BusyPart "busy-part" Note "Add parts, each with a core of its own, or raise batch.size.",
    /// Only some parts of a split load fell behind.
    SlowPart "slow-part" Note,
    /// The workers of a queue are too few for its jobs, or do not fit its partitions.
    Workers "workers" Note,
    /// The clients of a queue, which cannot be split into parts, had no CPU to spare.
    BusyWorkers "busy-workers" Note,
    /// A queue delivered jobs again that no worker had failed, or may do so.
    JobsRepeated "jobs-repeated" Note,
}

impl ReservationKind {
    /// Creates a reservation of this kind.
    pub fn because(self, what: String) -> Reservation {
        Reservation { kind: self, what, concern: None }
    }

    /// Lists the kinds that `--allow` takes. A note needs no allowing.
    pub fn allowable() -> impl Iterator<Item = ReservationKind> {
        ReservationKind::ALL.iter().copied().filter(|kind| kind.fate() != Fate::Note)
    }

    /// Says in whole sentences what to do about this kind, and how to accept it.
    pub fn way_out(self) -> String {
        let allow = format!("To accept this knowingly, add `--allow {}`.", self.name());
        match self.advice() {
            Some(advice) => format!("{advice} {allow}"),
            None => allow,
        }
    }
}
