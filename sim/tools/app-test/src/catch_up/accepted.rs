//! Waits for an application that reads no stream, and holds it to what it has accepted.

use trial_delivery::{Entry, Harm, HarmKind, Offer, Spread};
use trial_sorted::SortedSet;

use super::commits::Commits;
use super::{
    Caught, FLUSHED, GIVEN_UP, OUT_OF_SIGHT, SHORT, STUCK, Stall, Watched, delay, look_at_outputs, read_all,
    stuck, usual_lull,
};
use crate::obstacle::Halt;
use crate::plan::Drive;
use crate::reading::backlog;
use crate::rig::Rig;
use crate::script::has_nothing_to_show;

/// The reports after a fault that show enough.
const REPORTS_ENOUGH: usize = 200;

/// The ids that are judged. One that never stops producing always has its newest ones on the way.
struct Scope(Option<SortedSet<Option<String>>>);

/// Waits for the outputs, ends the application and judges what is committed.
pub(crate) fn catch_up(rig: &mut Rig<'_>) -> Result<Caught, Halt> {
    let mut stall = rig.requests.is_given_up.then_some(Stall::Refusing);
    let (mut scope, mut has_idled) = (Scope(None), false);
    if rig.plan.drive() == Drive::Itself {
        (stall, has_idled) = let_it_produce(rig)?;
        let outputs = look_at_outputs(rig)?.unwrap_or_default();
        let reported = rig.seen.reports.offers(&[]).into_iter().map(|offer| offer.entry);
        scope = Scope(Some(reported.chain(outputs).map(|entry| entry.id).collect()));
    }

    // A clean shutdown may flush what is missing.
    let is_whole = settle(rig, &scope)?;
    if !is_whole || rig.plan.drive() == Drive::Itself {
        rig.stop_all()?;
    }

    let requests = rig.requests.offers.clone();
    let mut caught = Caught { stall, has_idled, ..read_all(rig)? };
    caught.offers = offers(rig, &requests, &scope, &caught.delivered.outputs);
    caught.harms = judge(rig, &caught.offers, &scope.select(&caught.delivered.outputs));
    if !caught.unfinished.is_empty() && rig.baseline.is_some() {
        caught.unreached = caught.harms.extract_if(.., |harm| is_missing(harm)).count();
    }
    Ok(caught)
}

/// Lets an application without input end by itself, or report some more. Also returns whether it fell silent. If it never
/// does so without faults, that is a stall.
fn let_it_produce(rig: &mut Rig<'_>) -> Result<(Option<Stall>, bool), Halt> {
    let never_idles = rig.baseline.is_some_and(|baseline| baseline.never_idles);
    let before = rig.seen.reports.count;
    let crashes_before = rig.seen.crashes();
    let has_passed = |rig: &Rig<'_>, count| {
        has_nothing_to_show(rig) || rig.seen.crashes() > crashes_before || rig.seen.reports.count > count
    };

    let has_gone_on = rig.wait(if never_idles { STUCK } else { GIVEN_UP }, |rig| has_passed(rig, before))?;
    rig.wait(GIVEN_UP, |rig| !has_gone_on || has_passed(rig, before + REPORTS_ENOUGH))?;
    let count = rig.seen.reports.count;
    let has_idled = !has_gone_on || (!never_idles && !rig.wait(FLUSHED, |rig| has_passed(rig, count))?);
    Ok(((never_idles && !has_gone_on).then_some(Stall::Silent), has_idled))
}

/// Waits until nothing is missing, or until nothing more comes. Returns true in the first case.
fn settle(rig: &mut Rig<'_>, scope: &Scope) -> Result<bool, Halt> {
    let mut outputs = Vec::new();
    let mut commits = Commits::new(rig);
    let mut judged = Watched::new(None, rig.mark());
    let mut progress = Watched::new((Vec::new(), 0), rig.mark());
    let (mut missing, mut is_full) = (0, false);

    while !has_nothing_to_show(rig) {
        let is_read = rig.is_output_read();
        if let Some(latest) = look_at_outputs(rig)? {
            outputs = scope.select(&latest);
        }
        let offers = offers(rig, &rig.requests.offers, scope, &outputs);
        let accepted = offers.iter().filter(|offer| offer.is_accepted).count();
        if judged.set(Some((accepted, outputs.len())), rig.mark()) {
            let harms = judge(rig, &offers, &outputs);
            missing =
                harms.iter().filter(|harm| is_missing(harm) && harm.kind.breaks(rig.plan.promise)).count();
            is_full = rig
                .plan
                .sink
                .each()
                .all(|sink| outputs.iter().filter(|it| it.topic() == sink).count() >= accepted);
        }

        // Outputs that never end are no progress, and neither is the work on ids beyond the scope.
        let done = outputs.len().min(10 * offers.len());
        let (offsets, backlog) =
            if scope.0.is_some() { Default::default() } else { (commits.look(rig, done), backlog(rig)) };
        progress.set((offsets, done), rig.mark());
        rig.seen.lull = progress.longest;

        let is_busy = !backlog.is_empty() || (missing > 0 && !is_read);
        let patience = match (rig.baseline, is_busy) {
            // The first run cannot know what is still to come.
            (None, true) => stuck(rig, &backlog),
            (None, false) if missing > 0 || !is_full => delay(rig, OUT_OF_SIGHT),
            (None, false) if scope.0.is_none() => FLUSHED,

            (Some(_), true) if missing > 0 => stuck(rig, &backlog),
            (Some(_), false) if missing > 0 => delay(rig, OUT_OF_SIGHT).plus(usual_lull(rig)),
            // If all outputs are there, a backlog may only be a commit that failed.
            (Some(_), true) => GIVEN_UP.plus(usual_lull(rig)),
            (_, false) => SHORT,
        };
        if rig.is_over(patience, progress.since) && (missing == 0 || !rig.is_starting()) {
            break;
        }
    }
    Ok(missing == 0)
}

impl Scope {
    fn has(&self, entry: &Entry) -> bool {
        self.0.as_ref().is_none_or(|ids| ids.contains(&entry.id))
    }

    fn select(&self, outputs: &[Entry]) -> Vec<Entry> {
        outputs.iter().filter(|output| self.has(output)).cloned().collect()
    }
}

fn offers(rig: &Rig<'_>, requests: &[Offer], scope: &Scope, outputs: &[Entry]) -> Vec<Offer> {
    let reported = rig.seen.reports.offers(outputs).into_iter().filter(|offer| scope.has(&offer.entry));
    requests.iter().cloned().chain(reported).collect()
}

/// The first run is held to itself, which still shows a report without a record.
fn judge(rig: &Rig<'_>, offers: &[Offer], outputs: &[Entry]) -> Vec<Harm> {
    let may_repeat =
        rig.plan.drive() == Drive::Itself && rig.seen.reports.may_repeat(rig.plan.instances() as usize);
    let copies_max = if may_repeat { rig.seen.starts } else { 1 };
    match rig.baseline {
        Some(baseline) => baseline.spread.judge(offers, outputs, copies_max),
        None => Spread::learn(offers, outputs).judge(offers, outputs, copies_max),
    }
}

fn is_missing(harm: &Harm) -> bool {
    matches!(harm.kind, HarmKind::Lost | HarmKind::Partial)
}
