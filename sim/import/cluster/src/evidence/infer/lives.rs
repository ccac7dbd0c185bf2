//! Splits the signs of each node into the lives of its processes.

use std::mem::discriminant;

use trial_sorted::SortedMap;

use super::{HEARTBEAT_MS, History, LAUNCH_MS, SETTLED_MS};
use crate::evidence::facts::{Event, Fact, Sign, Stage};

/// Two sources that show the same step of a start are no further apart.
const ECHO_MS: i64 = 100;
/// A process ends within this time once its broker has shut down.
const EXIT_MS: i64 = 15_000;
/// A broker gives up its controlled shutdown after five minutes.
const SHUTDOWN_MS: i64 = 360_000;
/// The signs of one failed directory lie within the default `log.dir.failure.timeout.ms`.
const DIR_FAILURE_MS: i64 = 30_000;

/// The signs of one process.
#[derive(Default)]
pub(super) struct Life<'a> {
    /// The steps of its start. Empty if it ran before the evidence begins.
    pub stages: Vec<(Stage, &'a Fact)>,
    /// Its first sign, if that came after another process had ended, and the logs lack its start.
    pub surfaced: Option<&'a Fact>,
    /// True if it registered before its first sign.
    is_registered: bool,
    /// The same, for its registration as a controller.
    is_registered_controller: bool,
    first_line: Option<i64>,
    /// The last time that it was unfenced.
    pub unfenced: Option<&'a Fact>,
    /// The fencing that has not been lifted.
    pub fenced: Option<&'a Fact>,
    /// The fencings that were lifted, each with its end.
    pub silences: Vec<[&'a Fact; 2]>,
    pub stopping: Option<&'a Fact>,
    pub fatal: Option<&'a Fact>,
    /// The time of the last sign of its end.
    ended: Option<i64>,
    /// True if it completed its shutdown.
    has_stopped: bool,
    pub failed_dirs: Vec<(Option<usize>, &'a Fact)>,
    /// Whether it found that its predecessor had shut down cleanly.
    pub loaded: Option<(bool, &'a Fact)>,
}

impl<'a> Life<'a> {
    pub fn start(&self) -> Option<&'a Fact> {
        self.stages.first().map(|(_, fact)| *fact).or(self.surfaced)
    }

    /// Returns true if it has not got as far as serving.
    pub fn is_starting(&self) -> bool {
        let has_served = self.stages.iter().any(|(stage, _)| *stage == Stage::Serving);
        !self.stages.is_empty() && self.unfenced.is_none() && !has_served && !self.is_registered
    }

    /// Tells whether a step of a start must be that of another process.
    fn excludes(&self, stage: Stage, at: i64) -> bool {
        let is_repeated = self
            .stages
            .iter()
            .any(|(own, fact)| discriminant(own) == discriminant(&stage) && at - fact.at > ECHO_MS);
        if is_repeated || self.stopping.or(self.fatal).or(self.fenced).is_some() {
            return true;
        }

        let is_settled = self.is_registered || self.unfenced.is_some_and(|fact| at - fact.at > SETTLED_MS);
        match stage {
            Stage::Process => {
                let first = self.first_line.or(self.start().or(self.unfenced).map(|fact| fact.at));
                is_settled || first.is_some_and(|first| at - first > LAUNCH_MS)
            }
            Stage::BrokerRegistration(_) => is_settled,
            // A running controller first registers when metadata.version is raised to 3.7 (KIP-919).
            Stage::ControllerRegistration(_) => self.is_registered_controller,
            Stage::Controller => {
                self.stages.is_empty() && self.first_line.is_some_and(|first| at - first > SETTLED_MS)
            }
            Stage::Broker | Stage::Serving => false,
        }
    }

    /// Returns true if a sign comes from a later process whose start the logs lack. `later` begins with that sign.
    /// `turn` is the first of them that starts, stops or unfences the node.
    fn is_succeeded(&self, later: &[(Sign, &Fact)], turn: Option<&(Sign, &Fact)>) -> bool {
        let (Some(ended), [(Sign::Alive | Sign::Stopping, fact), ..]) = (self.ended, later) else {
            return false;
        };
        if fact.at - ended < if self.has_stopped { EXIT_MS } else { SETTLED_MS } {
            return false;
        }

        // The line may also belong to a slow shutdown, or to a start.
        let late = &later[later.partition_point(|(_, line)| line.at - ended <= SHUTDOWN_MS)..];
        late.iter().find(|(sign, _)| matches!(sign, Sign::Alive | Sign::Stopping)).is_some_and(|(_, line)| {
            match turn {
                Some((Sign::Stopped, _)) => false,
                Some((Sign::Stopping, _)) | None => true,
                Some((_, start)) => start.at - line.at > SETTLED_MS,
            }
        })
    }

    /// Returns true if a sign shows that a fenced broker is back, although the logs lack its unfencing.
    /// `turn` is its next start, stop or unfencing.
    fn is_back(&self, history: &History<'_>, fact: &Fact, turn: Option<&(Sign, &Fact)>) -> bool {
        let (Some(fenced), None, &Event::Node(node, sign)) = (self.fenced, self.ended, &fact.event) else {
            return false;
        };
        let returns = turn.filter(|(sign, _)| *sign != Sign::Stopping).map(|(_, fact)| fact.at);
        let is_late = fact.at - fenced.at > SETTLED_MS;
        let is_calm =
            || history.between(node, Sign::Waiting, fact.at - SETTLED_MS, fact.at + SETTLED_MS).is_empty();
        !history.evidence.is_recorded(fenced.at, fact.at)
            && match sign {
                Sign::Active => returns.is_none_or(|at| at - fact.at > SETTLED_MS),
                Sign::Fenced => is_late,
                Sign::Alive => is_late && returns.is_none() && is_calm(),
                _ => false,
            }
    }

    fn add(&mut self, sign: Sign, fact: &'a Fact) {
        if matches!(sign, Sign::Stopping | Sign::Stopped | Sign::Fatal) {
            self.ended = Some(fact.at);
            self.has_stopped |= sign == Sign::Stopped;
        }
        match sign {
            Sign::Started(stage) if fact.is_standing => {
                self.is_registered = true;
                self.is_registered_controller |= matches!(stage, Stage::ControllerRegistration(_));
            }
            Sign::Started(stage) => self.stages.push((stage, fact)),
            Sign::Alive => self.first_line = self.first_line.or(Some(fact.at)),
            // One directory that needs recovery is enough.
            Sign::Loaded { is_clean } => {
                self.loaded = self.loaded.filter(|(was, _)| !was).or(Some((is_clean, fact)))
            }
            Sign::Fatal => self.fatal = self.fatal.or(Some(fact)),
            // The controller also fences a broker that has shut down, and may blame its session.
            _ if self.stopping.is_some() => {}
            Sign::Stopping | Sign::Stopped => {
                self.stopping = Some(fact);
                let fenced = self
                    .fenced
                    .take()
                    .filter(|fenced| fact.at - fenced.at > HEARTBEAT_MS && sign == Sign::Stopping);
                self.silences.extend(fenced.map(|fenced| [fenced, fact]));
            }
            Sign::Fenced | Sign::Expired => self.fenced = self.fenced.or(Some(fact)),
            Sign::Unfenced => {
                self.unfenced = Some(fact);
                self.silences.extend(self.fenced.take().map(|fenced| [fenced, fact]));
            }
            Sign::DirFailed(dir) => match self.failed_dirs.last_mut() {
                Some((known, first))
                    if fact.at - first.at < DIR_FAILURE_MS
                        && known.and(dir).is_none_or(|_| *known == dir) =>
                {
                    *known = known.or(dir)
                }
                _ => self.failed_dirs.push((dir, fact)),
            },
            Sign::Unregistered
            | Sign::DiskFull
            | Sign::Following
            | Sign::Active
            | Sign::Empty
            | Sign::Missed
            | Sign::MissedByRaft
            | Sign::Waiting => {}
        }
    }
}

pub(super) fn of_all<'a>(history: &History<'a>) -> SortedMap<i32, Vec<Life<'a>>> {
    let mut signs = SortedMap::<_, Vec<_>>::new();
    for fact in &history.evidence.facts {
        if let Event::Node(node, sign) = fact.event {
            signs.entry(node).or_default().push((sign, fact));
        }
    }
    signs.into_iter().map(|(node, signs)| (node, of_node(history, &signs))).collect()
}

fn of_node<'a>(history: &History<'a>, signs: &[(Sign, &'a Fact)]) -> Vec<Life<'a>> {
    let is_turn =
        |(sign, _): &&(Sign, &Fact)| matches!(sign, Sign::Started(_) | Sign::Unfenced | Sign::Stopping);
    let turns = Vec::from_iter(signs.iter().filter(is_turn));

    let mut bounds =
        signs.iter().enumerate().filter(|(_, it)| is_turn(it) || it.0 == Sign::Stopped).peekable();
    let mut lives = Vec::new();
    let mut life = Life::default();
    for (index, &(sign, fact)) in signs.iter().enumerate() {
        bounds.next_if(|(place, _)| *place < index);
        let next = match sign {
            Sign::Started(stage) if !fact.is_standing && life.excludes(stage, fact.at) => {
                Some(Life::default())
            }
            // ZooKeeper's controller logs only that the broker is back.
            Sign::Unfenced if life.stopping.is_some_and(|stop| fact.at - stop.at > HEARTBEAT_MS) => {
                Some(Life { stages: vec![(Stage::BrokerRegistration(0), fact)], ..Life::default() })
            }
            _ if life.is_succeeded(&signs[index..], bounds.peek().map(|(_, bound)| *bound)) => {
                Some(Life { surfaced: Some(fact), is_registered: true, ..Life::default() })
            }
            _ => None,
        };
        lives.extend(next.map(|next| std::mem::replace(&mut life, next)));

        let turn = turns.get(turns.partition_point(|(_, turn)| turn.at < fact.at)).copied();
        if life.is_back(history, fact, turn) {
            life.silences.extend(life.fenced.take().map(|fenced| [fenced, fact]));
        }

        // After a quick restart, the session that runs out is still the old process's.
        let is_new = |life: &Life<'_>| {
            life.is_starting() && life.start().is_some_and(|it| fact.at - it.at < SHUTDOWN_MS)
        };
        let mut owners = lives.iter_mut().chain([&mut life]);
        if let Some(owner) = owners.rfind(|life| sign != Sign::Fenced || !is_new(life)) {
            owner.add(sign, fact);
        }
    }
    lives.push(life);
    lives
}
