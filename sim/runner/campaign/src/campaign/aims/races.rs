//! Draws fault schedules for real brokers that open one narrow window again and again.
//!
//! The nemesis finds such a window by the messages of a simulation. Its faults reach real brokers as fixed times, when the
//! window is a few milliseconds away. The simulator also cannot point to a window in which only real Kafka goes wrong.
//! So these faults wait for a request in the real run, or span a whole admin step.
//!
//! A race uses only the kinds of fault that the nemesis may use, and none for longer than `lasts_max`.
//!
//! Two of every eight random schedules are races, unless `--unguided` is given. These are the races, with what each
//! needs:
//!
//! - A request of a transaction arrives after its retry: a transactional producer with a short `request.timeout.ms`.
//! - A coordinator's marker arrives after its retry: transactions, and a short `request.timeout.ms` on the brokers.
//! - A coordinator is paused until it is deposed, and then serves a request that has waited: a group or transactions.
//! - A disk fills up while replicas are made, and the broker crashes before the controller knows: several `log.dirs`,
//!   and an admin step that makes replicas.
//!
//! `lasts_max` is 15 s by default, so a timeout of up to 13 s is short enough.

use trial_faults::{
    Attack, DiskFault, DiskPart, Fault, FaultEntry, FaultKind, Links, NemesisConfig, Point, Target, Trigger,
};
use trial_node::{Rng, Span, Time};
use trial_reports::promise::Survive;
use trial_scenarios::Scenario;
use trial_scenarios::admin::AdminEntry;
use trial_service_api::Actor;
use trial_wire::ApiKey;

use super::{AFTERMATH, Aim, AimedAt, RESTART};

/// A delay of this length catches one request, and not its retry.
const INSTANT: Span = Span::from_millis(1);
/// The time in which a coordinator sends the markers of a decision.
const MARKERS_LEAVE: Span = Span::from_millis(30);
/// The most by which a fault outlasts the timer that it must outlast.
const EXCESS_MAX: Span = Span::from_secs(2);
/// Slows a broker's round trips to the controller, so that a crash can fall between two of them.
const LAG: Span = Span::from_millis(250);
/// A broker makes its replica within this many round trips of the admin step.
const ROUND_TRIPS: u64 = 6;

#[derive(Clone, Debug)]
enum Race {
    /// A request of a transaction arrives after its retry has been answered.
    LateRequest(ApiKey),
    /// The same for the markers that a coordinator sends.
    LateMarkers(Target),
    /// A broker loses a role while a request waits for it, and then serves that request.
    Deposed(Target, ApiKey),
    /// A disk fills up while an admin step makes replicas, and the broker crashes before the controller knows.
    HalfMadeReplicas,
}

struct Races<'a> {
    scenario: &'a Scenario,
    nemesis: NemesisConfig,
    actors: Vec<Actor>,
}

/// Draws one of the races that the scenario is open to, if there is any.
pub(in crate::campaign) fn draw(scenario: &Scenario, rng: &mut Rng) -> Option<Aim> {
    let races = Races { nemesis: scenario.nemesis_config()?, actors: scenario.actors(), scenario };
    let mut kinds = races.by_kind();
    kinds.iter_mut().for_each(|kind| kind.retain(|race| races.allows(race)));
    kinds.retain(|kind| !kind.is_empty());
    if kinds.is_empty() {
        return None;
    }

    let kind = rng.pick(&kinds);
    let race = rng.pick(kind);
    let at = if let Race::LateRequest(_) = race { AimedAt::Retries } else { AimedAt::ServerTimers };
    Aim::new(race.in_words(), at, races.faults(race, rng), races.longest(race))
}

impl Race {
    fn in_words(&self) -> String {
        match self {
            Race::LateRequest(api) => format!("late copies of {api:?}"),
            Race::LateMarkers(coordinator) => format!("late markers from the {coordinator}"),
            Race::Deposed(role, api) => format!("pauses of the {role} before {api:?}"),
            Race::HalfMadeReplicas => "a full disk and a crash during admin steps".to_owned(),
        }
    }
}

impl Races<'_> {
    fn by_kind(&self) -> Vec<Vec<Race>> {
        let (mut late, mut markers, mut deposed) = (Vec::new(), Vec::new(), Vec::new());
        let commits_with = |api| self.actors.iter().any(|it| it.commit == Some(api));
        let has_pipeline = self.scenario.enabled_workloads().any(|it| it.pipeline().is_some());
        let has_offsets_in_transactions = has_pipeline && commits_with(ApiKey::EndTxn);

        for role in &self.nemesis.roles {
            let mut depose = |api| deposed.push(Race::Deposed(role.clone(), api));
            match role {
                Target::TransactionCoordinatorOf(_) => {
                    depose(ApiKey::EndTxn);
                    markers.push(Race::LateMarkers(role.clone()));
                }
                Target::GroupCoordinatorOf(_) if has_offsets_in_transactions => {
                    depose(ApiKey::TxnOffsetCommit)
                }
                Target::GroupCoordinatorOf(_) if commits_with(ApiKey::OffsetCommit) => {
                    depose(ApiKey::OffsetCommit)
                }
                _ => {}
            }
        }
        if !markers.is_empty() {
            late.extend([ApiKey::Produce, ApiKey::EndTxn].map(Race::LateRequest));
            late.extend(has_offsets_in_transactions.then_some(Race::LateRequest(ApiKey::TxnOffsetCommit)));
        }
        vec![late, markers, deposed, vec![Race::HalfMadeReplicas]]
    }

    fn allows(&self, race: &Race) -> bool {
        let NemesisConfig { attacks, data_dirs, lasts_max, .. } = &self.nemesis;
        let has_successor = self.scenario.cluster.nodes > 1;
        let (needed, is_possible) = match race {
            Race::LateRequest(_) => (vec![Attack::LateWrite], true),
            Race::LateMarkers(_) => (vec![Attack::StalledLink], has_successor),
            Race::Deposed(..) => (vec![Attack::Fault(FaultKind::Pause)], has_successor),
            Race::HalfMadeReplicas => (
                [FaultKind::DiskFull, FaultKind::LinkDelay, FaultKind::Kill].map(Attack::Fault).into(),
                !data_dirs.is_empty() && !self.admin_times().is_empty(),
            ),
        };
        let has_attacks = needed.iter().all(|attack| attacks.contains(attack));
        let spares_servers = self.scenario.must_survive() == Some(Survive::Brokers(0));
        let may_strike = matches!(race, Race::LateRequest(_)) || !spares_servers;
        is_possible && may_strike && has_attacks && self.longest(race) <= *lasts_max
    }

    /// The time after which the sender gives up, or the role moves on.
    fn timer(&self, race: &Race) -> Span {
        Span::from_millis(match race {
            Race::LateRequest(_) => {
                let producers = self.scenario.enabled_workloads().filter_map(|it| it.producer());
                let timeouts =
                    producers.filter_map(|it| it.config.get("request.timeout.ms")?.text().parse().ok());
                timeouts.min().unwrap_or(30_000)
            }
            Race::LateMarkers(_) => self.scenario.limit("request.timeout.ms"),
            Race::Deposed(..) => self.scenario.limit("broker.session.timeout.ms"),
            Race::HalfMadeReplicas => 0,
        })
    }

    /// The longest time that one strike takes.
    fn longest(&self, race: &Race) -> Span {
        self.timer(race) + EXCESS_MAX
    }

    fn first_strike(&self) -> Span {
        let start = self.nemesis.start.since(Time::ZERO);
        self.actors.iter().map(|it| self.scenario.ready_at(it)).fold(start, Span::max)
    }

    fn admin_times(&self) -> Vec<Span> {
        let start = self.nemesis.start.since(Time::ZERO);
        let makes_replicas = |step: &&AdminEntry| {
            !(step.create_topics.is_empty() && step.add_partitions.is_empty() && step.reassign.is_empty())
        };
        let steps = self.scenario.admin_steps().filter(makes_replicas);
        steps.map(|step| step.at).filter(|at| *at > start).collect()
    }

    /// The time between two strikes, in which a request comes and the cluster recovers.
    fn spacing(&self, race: &Race) -> Span {
        match race {
            Race::LateRequest(_) | Race::LateMarkers(_) => self.longest(race),
            Race::Deposed(..) | Race::HalfMadeReplicas => self.longest(race) + AFTERMATH,
        }
    }

    fn faults(&self, race: &Race, rng: &mut Rng) -> Vec<FaultEntry> {
        let spacing = self.spacing(race);
        let mut times = match race {
            Race::HalfMadeReplicas => self.admin_times(),
            _ => vec![self.first_strike()],
        };
        times.dedup_by(|later, earlier| *later < *earlier + spacing);
        while !matches!(race, Race::HalfMadeReplicas)
            && let Some(next) =
                times.last().map(|last| *last + spacing).filter(|it| *it < self.scenario.duration)
        {
            times.push(next);
        }

        // A request can come late, and leave no time to recover. The next strike would then fail a second broker.
        if self.scenario.must_survive().is_some() && !matches!(race, Race::LateRequest(_)) {
            times = vec![*rng.pick(&times)];
        }
        times.into_iter().flat_map(|at| self.strike(race, at, rng)).collect()
    }

    fn strike(&self, race: &Race, at: Span, rng: &mut Rng) -> Vec<FaultEntry> {
        // A late marker must land in the very next transaction, which may be short.
        let excess_max = EXCESS_MAX.as_millis() / if let Race::LateMarkers(_) = race { 4 } else { 1 };
        let length =
            self.timer(race) + Span::from_millis(rng.between(EXCESS_MAX.as_millis() / 20, excess_max));
        let hold = |on| Fault::LinkDelay { on, add: length, jitter: Span::ZERO };
        let brokers = &self.nemesis.brokers[..self.scenario.cluster.nodes as usize];
        let broker = Target::Host(rng.pick(brokers).clone());
        let once = |point, api, fault, lasts| {
            vec![FaultEntry {
                when: Some(Trigger::next(point, api)),
                ..FaultEntry::once(at, fault, Some(lasts))
            }]
        };

        match race {
            Race::LateRequest(api) => once(Point::Before, *api, hold(Links::OutOf(Target::Sender)), INSTANT),
            // A coordinator answers once its decision is replicated, and then sends the markers.
            Race::LateMarkers(coordinator) => {
                let link = Links::Between(vec![coordinator.clone(), broker]);
                once(Point::After, ApiKey::EndTxn, hold(link), MARKERS_LEAVE)
            }
            Race::Deposed(role, api) => once(Point::Before, *api, Fault::Pause(role.clone()), length),
            Race::HalfMadeReplicas => {
                let part = DiskPart::LogDir(rng.pick(&self.nemesis.data_dirs).clone());
                let full = Fault::Disk { on: broker.clone(), part, what: DiskFault::Full(None) };
                let slow =
                    Fault::LinkDelay { on: Links::OutOf(broker.clone()), add: LAG, jitter: Span::ZERO };
                let crash = Span::from_millis(rng.between(LAG.as_millis(), LAG.as_millis() * ROUND_TRIPS));

                let until_crash =
                    |fault| FaultEntry::once(at - INSTANT, fault, Some(crash + INSTANT.times(2)));
                vec![
                    until_crash(full),
                    until_crash(slow),
                    FaultEntry::once(at + crash, Fault::Kill(broker), Some(RESTART)),
                ]
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use trial_runner::ReadScenario;
    use trial_sorted::SortedSet;

    use super::*;

    const PIPELINE: &str = "{ kind = 'pipeline', from = 'in', to = 'out', group = 'g', producer = { 'request.timeout.ms' = 1000 } }";
    const CONSUMER: &str = "{ kind = 'consume', topic = 'in', group = 'g' }";

    /// Lists the races of many seeds, and checks that each gives a valid scenario.
    fn drawn(reader: &str, config: &str, more: &str) -> Vec<Aim> {
        let text = format!(
            "duration = '30s'
            topic = [{{ name = 'in', partitions = 1, replication_factor = 3 }}, {{ name = 'out', partitions = 1, replication_factor = 3 }}]
            workload = [{{ kind = 'produce', topic = 'in', rate = '5/s' }}, {reader}]
            cluster = {{ nodes = 3, config = {{ {config} }} }}
            {more}"
        );
        let scenario = Scenario::from_toml("s.toml", &text).unwrap();
        let aims = Vec::from_iter((0..60).filter_map(|seed| draw(&scenario, &mut Rng::named(seed, "test"))));
        for aim in &aims {
            Scenario::from_toml("s.toml", &aim.text(&scenario, scenario.file())).unwrap();
        }
        aims
    }

    fn races(reader: &str, config: &str, more: &str) -> Vec<String> {
        SortedSet::from_iter(drawn(reader, config, more).into_iter().map(|aim| aim.name))
            .into_iter()
            .collect()
    }

    #[test]
    fn a_guarantee_gets_one_strike_against_its_brokers() {
        let most =
            |more| drawn(CONSUMER, "", more).iter().map(|aim| aim.faults.matches("[[fault]]").count()).max();
        assert_eq!([most("[nemesis]"), most("promise = 'at-least-once'\n[nemesis]")], [Some(2), Some(1)]);
    }

    #[test]
    fn each_request_of_a_transaction_comes_late_and_meets_a_deposed_coordinator() {
        let names = races(PIPELINE, "'request.timeout.ms' = 1000", "[nemesis]").join("; ");
        for wanted in [
            "copies of Produce",
            "copies of EndTxn",
            "copies of TxnOffsetCommit",
            "late markers",
            "before EndTxn",
            "before TxnOffsetCommit",
        ] {
            assert!(names.contains(wanted), "{wanted}: {names}");
        }
    }

    #[test]
    fn a_disk_fills_up_only_where_an_admin_step_and_a_second_disk_are() {
        let admin = "admin = [{ at = '10s', delete_topics = ['out'], create_topics = ['out'] }]";
        let has_race = |config, admin| {
            races(CONSUMER, config, &format!("{admin}\n[nemesis]")).iter().any(|it| it.contains("full disk"))
        };
        let disks = "'log.dirs' = '/a,/b'";
        assert_eq!([has_race(disks, admin), has_race("", admin), has_race(disks, "")], [true, false, false]);
    }

    #[test]
    fn races_keep_to_the_limits_of_the_nemesis() {
        assert_eq!(races(CONSUMER, "", "[nemesis]").len(), 1);
        for limit in [
            "",
            "nemesis.kinds = ['kill']",
            "nemesis.lasts_max = '5s'",
            "promise = 'at-least-once'\nsurvive = 'none'\n[nemesis]",
        ] {
            assert_eq!(races(CONSUMER, "", limit), [""; 0], "{limit}");
        }
    }
}
