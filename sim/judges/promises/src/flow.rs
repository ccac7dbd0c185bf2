//! Follows the harm that stages did to the ends of a scenario's flow.
//!
//! An end is a stage with a promise of its own, or one whose output nobody reads. It answers for all harm upstream,
//! unless a stage on the way undoes it. So a source may repeat records if an upsert follows.

#[cfg(test)]
mod tests;

use trial_node::{Property, Span};
use trial_run_record::promise::{Damage, HarmKind, Recovery, Stage, Terms, Weakness};
use trial_run_record::{Demand, Expectation, ExpectationId, Subject};
use trial_sorted::SortedSet;
use trial_text::format::{counted, span};

use crate::Disturbances;

/// The kinds of harm that a guarantee can forbid.
const HARMS: [HarmKind; 5] =
    [HarmKind::Lost, HarmKind::Twice, HarmKind::Invented, HarmKind::Changed, HarmKind::OutOfOrder];

/// Returns a part of a guarantee in words: the claim, and its breach in the past tense.
fn wording(id: &ExpectationId) -> Option<(String, String)> {
    let end = id.part()?;
    let (claim, breach) = match id.demand() {
        Demand::NoHarm(HarmKind::Lost) => ("no record is lost", "acknowledged records were missing in"),
        Demand::NoHarm(HarmKind::Twice) => ("no record is duplicated", "there were duplicates in"),
        Demand::NoHarm(HarmKind::Invented) => {
            ("no aborted record is delivered", "records of aborted transactions reached")
        }
        Demand::NoHarm(HarmKind::Changed) => ("no result changes", "wrong results reached"),
        Demand::NoHarm(HarmKind::OutOfOrder) => ("records stay in order", "records were out of order in"),
        Demand::Delivers => ("records get through", "no record reached"),
        Demand::WritesContinue => {
            ("writes continue", "writes stopped while brokers were down, so no record reached")
        }
        Demand::Recovers => {
            let max = Span(id.bound()?).in_words();
            let claim = format!("recovery takes at most {max} on the way to {end}");
            return Some((claim, format!("{end} took longer than {max} to recover")));
        }
        _ => return None,
    };
    Some((format!("{claim} on the way to {end}"), format!("{breach} {end}")))
}

/// Says in a clause how a part of a guarantee was broken. Returns `None` for any other expectation.
pub fn breach_in_words(id: &ExpectationId) -> Option<String> {
    wording(id).map(|(_, breach)| breach)
}

/// A stage with what only the whole run knows about it.
#[derive(Clone, Debug, Default)]
pub struct PlacedStage {
    /// The stage's own account.
    pub stage: Stage,
    /// The index of its cluster.
    pub cluster: usize,
    /// The index of the cluster that it reads from.
    pub source_cluster: usize,
    /// The records of aborted transactions in the topics that it reads.
    pub aborted_inputs: u64,
    /// The periods in which a topic that it needs took no writes: (from, to), in ns.
    pub blocked: Vec<(u64, u64)>,
}

/// All stages of a run.
pub struct Flow {
    stages: Vec<PlacedStage>,
    /// For each stage, those that write what it reads.
    writers: Vec<Vec<usize>>,
}

/// The result of holding a flow to its promises.
#[derive(Debug, Default)]
pub struct Judgement {
    /// The ends, each with its promise.
    pub ends: Vec<(String, Terms)>,
    /// The ends whose promise forbids duplicates, but whose repeated reads are not judged.
    pub may_read_again: SortedSet<String>,
    /// The parts of the promises, each with the cluster in which it was broken, or else that of its end.
    pub claims: Vec<(usize, Expectation)>,
    /// For each broken claim, its cluster, its id, and the stage with its damage in a clause.
    pub breaches: Vec<(usize, ExpectationId, String)>,
    /// The settings that may have broken them.
    pub weaknesses: Vec<Weakness>,
    /// The longest recovery on the way to any end.
    pub recovery: Option<Recovery>,
    /// A sentence for each stage on such a way whose records could not be followed.
    pub unjudged: SortedSet<String>,
    /// The checkers whose findings were counted as harm.
    pub counted: Vec<Property>,
}

/// The way in which a stage broke a claim.
struct Breach<'a> {
    by: &'a PlacedStage,
    /// A predicate.
    what: String,
    /// The settings that may be to blame.
    settings: Vec<String>,
    subject: Subject,
}

impl Flow {
    /// Links the stages by their topics.
    pub fn new(stages: Vec<PlacedStage>) -> Flow {
        let writers_of = |reader: &PlacedStage| {
            let feeds = |writer: &PlacedStage| writer.stage.writes.iter().any(|it| reader.reads(writer, it));
            (0..stages.len()).filter(|index| feeds(&stages[*index])).collect()
        };
        let mut flow = Flow { writers: stages.iter().map(writers_of).collect(), stages };

        for index in 0..flow.stages.len() {
            flow.add_aborted_inputs(index);
        }
        for index in 0..flow.stages.len() {
            flow.add_changed_sums(index);
        }
        flow
    }

    /// Holds each end to its own promise, or else to that of the `file`.
    pub fn judge(&self, file: Option<Terms>, faults: &Disturbances) -> Judgement {
        let damage = self.stages.iter().flat_map(|it| &it.stage.damage);
        let mut judgement =
            Judgement { counted: damage.filter_map(|it| it.property).collect(), ..Judgement::default() };

        for end in self.ends() {
            let stage = &self.stages[end].stage;
            let Some(terms) = stage.promise.or(file).filter(|it| it.delivery.is_some()) else { continue };
            judgement.ends.push((stage.name.clone(), terms));
            if stage.only_reads && terms.forbid(HarmKind::Twice) {
                judgement.may_read_again.insert(stage.name.clone());
            }

            self.judge_records(end, terms, &mut judgement);
            self.judge_work(end, &mut judgement);
            self.judge_waits(end, terms, faults, &mut judgement);
        }
        judgement.ends.dedup();

        if judgement.ends.is_empty() {
            let what = "nothing that has a guarantee writes or reads; add a workload, or remove a promise = \"none\"";
            judgement.unjudged.insert(what.to_owned());
        }
        judgement
    }

    /// An aborted record is a duplicate if its writer tries again, and otherwise one that should not exist.
    fn add_aborted_inputs(&mut self, index: usize) {
        let is_dropped = self.writers[index].iter().any(|writer| self.stages[*writer].stage.drops_aborted);
        let PlacedStage { stage, aborted_inputs, .. } = &mut self.stages[index];
        let Some(weakness) = stage.reads_uncommitted.clone().filter(|_| is_dropped || !stage.merges_repeats)
        else {
            return;
        };

        let kind = if is_dropped { HarmKind::Invented } else { HarmKind::Twice };
        if let Some(damage) = stage.harmed(kind, *aborted_inputs, "could see {} of aborted transactions") {
            damage.weaknesses.push(weakness);
        }
    }

    /// No upsert further on can take a repeat out of a sum.
    fn add_changed_sums(&mut self, index: usize) {
        if self.stages[index].stage.adds_up {
            let repeats = self
                .stages_to(index, HarmKind::Twice)
                .flat_map(|it| &it.stage.damage)
                .find(|it| it.kind == HarmKind::Twice);
            let changed = repeats.cloned().map(|it| Damage {
                kind: HarmKind::Changed,
                what: "counted records twice".to_owned(),
                ..it
            });
            self.stages[index].stage.damage.extend(changed);
        }
    }

    fn ends(&self) -> Vec<usize> {
        // The stages before an exempt one are still judged.
        let is_exempt = |it: &PlacedStage| it.stage.promise.is_some_and(|terms| terms.delivery.is_none());
        let is_end = |it: &PlacedStage| {
            let is_unread =
                |topic| self.stages.iter().all(|reader| is_exempt(reader) || !reader.reads(it, topic));
            it.stage.promise.is_some() || it.stage.writes.is_empty() || it.stage.writes.iter().any(is_unread)
        };
        let all = 0..self.stages.len();
        let mut ends = Vec::from_iter(
            all.clone().filter(|index| is_end(&self.stages[*index]) && !is_exempt(&self.stages[*index])),
        );

        // A loop has no last stage.
        let covered = SortedSet::from_iter(ends.iter().flat_map(|end| self.way_to(*end, HarmKind::Lost)));
        ends.extend(all.filter(|index| !covered.contains(index)));
        ends
    }

    /// Lists the stages from which a harm reaches `end`, the furthest first.
    fn way_to(&self, end: usize, harm: HarmKind) -> Vec<usize> {
        let mut way = vec![end];
        let mut next = 0;
        while let Some(&index) = way.get(next) {
            if harm != HarmKind::Twice || !self.stages[index].stage.merges_repeats {
                let new = Vec::from_iter(self.writers[index].iter().filter(|it| !way.contains(it)));
                way.extend(new);
            }
            next += 1;
        }
        way.reverse();
        way
    }

    fn stages_to(&self, end: usize, harm: HarmKind) -> impl Iterator<Item = &PlacedStage> {
        self.way_to(end, harm).into_iter().map(|index| &self.stages[index])
    }

    fn judge_records(&self, end: usize, terms: Terms, judgement: &mut Judgement) {
        for harm in HARMS.into_iter().filter(|harm| terms.forbid(*harm)) {
            let mut first = None;
            for by in self.stages_to(end, harm) {
                for damage in by.stage.damage.iter().filter(|it| it.kind == harm) {
                    first.get_or_insert_with(|| Breach::of(by, damage));
                    let new = damage.weaknesses.iter().filter(|it| !judgement.weaknesses.contains(it));
                    judgement.weaknesses.extend(Vec::from_iter(new.cloned()));
                }
            }
            judgement.add(Demand::NoHarm(harm).id(), &self.stages[end], first, "none".to_owned());
        }

        for PlacedStage { stage, .. } in self.stages_to(end, HarmKind::Lost) {
            let sentence = |why| format!("the guarantee was not checked for {}, because {why}", stage.name);
            judgement.unjudged.extend(stage.unjudged.map(sentence));
        }
    }

    /// A stage that does nothing harms no record, but keeps no promise either.
    fn judge_work(&self, end: usize, judgement: &mut Judgement) {
        let may_idle = |reader: &PlacedStage| {
            self.stages.iter().any(|it| it.stage.dead_letters.iter().any(|topic| reader.reads(it, topic)))
        };
        let mut way = self.stages_to(end, HarmKind::Lost);
        let idle = way.find(|it| it.stage.delivered == 0 && it.stage.unjudged.is_none());
        let idle = idle.filter(|it| !may_idle(it)).map(|by| {
            let subject = if by.stage.is_origin { Subject::Acked } else { Subject::Promise };
            // The producers of one topic share their name.
            let has_namesake =
                self.stages.iter().any(|it| it.stage.name == by.stage.name && it.stage.delivered > 0);
            let what = if has_namesake { "has a client that delivered nothing" } else { "delivered nothing" };
            Breach::new(by, what.to_owned(), subject)
        });

        let end = &self.stages[end];
        judgement.add(Demand::Delivers.id(), end, idle, counted(end.stage.delivered, "record"));
    }

    fn judge_waits(&self, end: usize, terms: Terms, faults: &Disturbances, judgement: &mut Judgement) {
        let way = || self.stages_to(end, HarmKind::Lost);

        // The waits of other stages may come from their own pace.
        let stopped = way().find_map(|by| {
            let waits = if by.stage.is_origin { &by.stage.waits } else { &by.blocked };
            let deed = if by.stage.writes.is_empty() && by.stage.dead_letters.is_none() {
                "commit"
            } else {
                "write"
            };
            let what = format!(
                "could not {deed} for {} while brokers were down",
                span(faults.standstill_ns(waits)?)
            );
            let subject = if by.stage.is_origin { Subject::WriteOutage } else { Subject::LongestOutage };
            Some(Breach::new(by, what, subject))
        });
        judgement.add(Demand::WritesContinue.id(), &self.stages[end], stopped, "no standstill".to_owned());

        let Some((ns, by)) =
            way().map(|it| (faults.recovery_ns(&it.stage.waits), it)).max_by_key(|(ns, _)| *ns)
        else {
            return;
        };
        let recovery = (ns > 0).then(|| Recovery { ns, stage: by.stage.name.clone() });
        judgement.recovery = judgement.recovery.take().max(recovery);

        if let Some(max) = terms.recovery_max {
            let what = format!("kept a record waiting for {} after a fault", span(ns));
            let slow = (ns > max.0).then(|| Breach::new(by, what, Subject::LongestOutage));
            judgement.add(Demand::Recovers.id().bounded(max.0), &self.stages[end], slow, span(ns));
        }
    }
}

impl PlacedStage {
    /// Returns true if it reads this topic in the cluster of `writer`.
    fn reads(&self, writer: &PlacedStage, topic: &String) -> bool {
        self.source_cluster == writer.cluster && self.stage.reads.contains(topic)
    }
}

impl<'a> Breach<'a> {
    fn new(by: &'a PlacedStage, what: String, subject: Subject) -> Breach<'a> {
        Breach { by, what, settings: Vec::new(), subject }
    }

    fn of(by: &'a PlacedStage, damage: &Damage) -> Breach<'a> {
        let settings = Vec::from_iter(damage.weaknesses.iter().map(|weakness| weakness.setting.clone()));
        let subject = match &damage.subject {
            Subject::Promise => Subject::Breach {
                deed: format!("{} {}", by.stage.name, damage.what),
                settings: settings.clone(),
            },
            other => other.clone(),
        };
        Breach { by, what: damage.what.clone(), settings, subject }
    }
}

impl Judgement {
    /// Returns true if every promise holds, and all of its stages were judged.
    pub fn is_kept(&self) -> bool {
        self.unjudged.is_empty() && self.claims.iter().all(|(_, claim)| claim.met)
    }

    /// Adds a claim about the way to `end`. Stages with one name share it, and their first breach counts.
    fn add(&mut self, id: ExpectationId, end: &PlacedStage, breach: Option<Breach<'_>>, found: String) {
        let id = id.of(&end.stage.name);
        let (what, _) = wording(&id).expect("each part of a guarantee has words");
        if self.claims.iter().any(|(_, known)| known.id == id && (!known.met || breach.is_none())) {
            return;
        }

        self.claims.retain(|(_, known)| known.id != id);
        let Some(Breach { by, what: damage, settings, subject }) = breach else {
            self.claims
                .push((end.cluster, Expectation { id, what, met: true, found, subject: Subject::Promise }));
            return;
        };

        let deed = format!("{} {damage}", by.stage.name);
        let with = if settings.is_empty() { "" } else { ", with " };
        let found = format!("{deed}{with}{}", settings.join(" and "));
        self.breaches.push((by.cluster, id.clone(), deed));
        self.claims.push((by.cluster, Expectation { id, what, met: false, found, subject }));
    }
}
