//! Words the result of a sweep. [`crate::trade_off`] has picked the setting.

use trial_reports::words::bytes_rate;
use trial_reports::{BenchRecord, BenchRun, BenchSubject, Reservation, RunCost, STORED_MB_NS};
use trial_text::format::{listed, precise_span};

use super::Finding;
use super::cause::{self, Cause};
use crate::answer::{merged, was_reached};
use crate::trade_off::{
    self, Choice, Goal, cores, cost, is_of_load, is_unranked, load_name, lost_by_pause, per_s,
};

/// The most runs that a sentence names.
const NAMED_MAX: usize = 4;

/// Explains the choice among the runs of a pooled record.
pub(super) fn finding(record: &BenchRecord, goal: Goal) -> Finding {
    let runs = &record.runs;
    if let Some(run) = lost_by_pause(runs, goal) {
        let cause = cause::paused(record, run);
        return Finding { subject: BenchSubject::TradeOff, headline: headline(runs, goal), cause };
    }

    let choices = trade_off::choices(runs, goal);
    let cause = match choices.first().and_then(|choice| Some((choice, &runs[choice.best()?]))) {
        Some((choice, best)) => {
            let (quickest, price) = price_of_speed(runs, choice, goal).unzip();
            let mut told = Vec::new();
            let sentences = [doubt(runs, choice), price, next_best(record, choice, quickest, &mut told)];
            let others = choices[1..].iter().filter(|other| !is_unranked(&runs[other.runs[0]]));
            let all = sentences
                .into_iter()
                .flatten()
                .chain(others.map(|other| of_other(record, other, goal, &mut told)));
            let why = Vec::from_iter(all).join(" ");
            let next = (!choice.doubtful.is_empty())
                .then(|| cause::longer(best, "see which side of the goal it is on"));
            (!why.is_empty()).then(|| Cause { why, fix: fix(runs, best), next, told })
        }
        None => runs.iter().min_by_key(|run| (!was_reached(run), merged(run).at_quantile(0.99))).and_then(
            |nearest| Some(cause::of(record, nearest)?.after(&format!("{} came closest.", nearest.name))),
        ),
    };
    Finding { subject: BenchSubject::TradeOff, headline: headline(runs, goal), cause }
}

/// Names the setting to use, and the goal that it meets.
pub fn headline(runs: &[BenchRun], goal: Goal) -> String {
    if let Some(run) = lost_by_pause(runs, goal) {
        return format!("Trial cannot choose a setting, because the run with {} was disturbed.", run.name);
    }

    let choice = trade_off::choices(runs, goal).into_iter().next().unwrap_or_default();
    let within = goal.within();
    let caveats = caveats(runs);
    let Some(best) = choice.best().map(|best| &runs[best]) else {
        return format!("No setting keeps up{within}.{caveats}");
    };

    let does = match goal.seeks_throughput {
        true if trade_off::compares_codecs(runs) => {
            format!(
                "reaches {:.0} % of the fastest codec's throughput{within}",
                trade_off::fast_enough(runs) * 100.0
            )
        }
        true => {
            format!("reaches {:.0} % of the highest throughput{within}", trade_off::fast_enough(runs) * 100.0)
        }
        false => format!("keeps up{within}"),
    };
    // A setting is the best only among those with the same guarantees.
    let has_levels = !trade_off::unranked_names(runs).is_empty();
    let name = if has_levels && choice.runs.len() > 1 {
        format!("With {}, {}", load_name(best), settings(best).join(", "))
    } else {
        best.name.clone()
    };
    let stands_alone = has_levels || runs.len() == 1;
    let said = match (choice.runs.len(), choice.fit.len()) {
        _ if choice.doubtful.contains(&choice.leaders[0]) => {
            format!("{name} may be the best choice, but no setting clearly {does}.")
        }
        (1, _) if stands_alone && goal.seeks_throughput => {
            format!("With {name}, the cluster reaches {}{within}.", bytes_rate(per_s(best)))
        }
        (1, _) if stands_alone => format!("With {name}, the cluster {does}."),
        (1, _) if goal.seeks_throughput => format!("{name} reaches the highest throughput{within}."),
        (1, _) => format!("{name} is the heaviest load at which the cluster {does}."),
        (_, 1) => format!("{name} is the best choice: it is the only setting that {does}."),
        _ if trade_off::compares_hardware(runs) => {
            let least = if choice.fit.iter().any(|run| cores(&runs[*run]) > cores(best)) {
                "has the fewest cores"
            } else {
                "needs the least CPU"
            };
            format!("{name} {does}, and {least} of the settings that do.")
        }
        _ => format!("{name} is the best choice: it is the cheapest setting that {does}."),
    };
    let tie = match &choice.leaders[1..] {
        [] => String::new(),
        others => format!(" It is in a tie with {}.", names(runs, others)),
    };
    format!("{said}{tie}{caveats}")
}

/// Says what the ranking leaves out. Each sentence starts with a space.
fn caveats(runs: &[BenchRun]) -> String {
    let mut said = String::new();
    let unranked = trade_off::unranked_names(runs);
    if !unranked.is_empty() {
        let names = listed(&unranked, usize::MAX);
        said += &format!(
            " Trial leaves {names} to you, since a weaker guarantee or less work always costs less."
        );
    }
    if runs.iter().any(is_unranked) {
        said += " With acks=0, nothing shows whether the records arrived.";
    }
    if trade_off::compares_hardware(runs) {
        said += " The machines' prices are not compared; `trial size` does that.";
    }
    said
}

fn doubt(runs: &[BenchRun], choice: &Choice) -> Option<String> {
    let names = names(runs, &choice.doubtful);
    (!names.is_empty())
        .then(|| format!("With {names}, p99 could fall on either side of the goal in another run."))
}

/// Says what the quickest setting would cost, if it is clearly quicker. Also returns its name.
fn price_of_speed<'a>(runs: &'a [BenchRun], choice: &Choice, goal: Goal) -> Option<(&'a str, String)> {
    let best = &runs[choice.best()?];
    let fit = choice.fit.iter().map(|run| &runs[*run]);
    if goal.seeks_throughput {
        let fastest = fit.max_by(|one, other| per_s(one).total_cmp(&per_s(other)))?;
        let gain = format!("reaches {} instead of {}", bytes_rate(per_s(fastest)), bytes_rate(per_s(best)));
        return (per_s(fastest) > per_s(best) * 1.05)
            .then(|| (&*fastest.name, format!("{} {gain}, but {}.", fastest.name, extra(fastest, best))));
    }

    let median = |run: &BenchRun| merged(run).at_quantile(0.5);
    let quickest = fit.min_by_key(|run| median(run)).filter(|run| median(run) * 3 < median(best) * 2)?;
    let limit = if goal.p99.is_none() { " --p99 sets a goal for latency." } else { "" };
    let price = format!(
        "{} has a median latency of {} instead of {}, but {}.{limit}",
        quickest.name,
        precise_span(median(quickest)),
        precise_span(median(best)),
        extra(quickest, best)
    );
    Some((&quickest.name, price))
}

/// Says why the most tempting other setting lost: the one with the smallest batches, or else the cheapest.
fn next_best(
    record: &BenchRecord,
    choice: &Choice,
    quickest: Option<&str>,
    told: &mut Vec<Reservation>,
) -> Option<String> {
    let runs = &record.runs;
    let best = &runs[choice.best()?];
    let is_told = |run: &usize| {
        choice.leaders.contains(run) || choice.doubtful.contains(run) || is_unranked(&runs[*run])
    };
    let others = || choice.runs.iter().copied().filter(|run| !is_told(run));

    let ratio = |run: &BenchRun| run.compression().unwrap_or(1.0);
    let smallest = others().map(|run| &runs[run]).max_by(|one, other| ratio(one).total_cmp(&ratio(other)));
    if let Some(smallest) =
        smallest.filter(|run| trade_off::compares_codecs(runs) && ratio(run) > ratio(best) * 1.01)
        && cost(smallest) > cost(best)
    {
        let saved = (1.0 - ratio(best) / ratio(smallest)) * 100.0;
        return Some(format!(
            "{} saves {saved:.0} % of the bytes, but {}.",
            smallest.name,
            extra(smallest, best)
        ));
    }

    let number = others().min_by(|one, other| cost(&runs[*one]).total_cmp(&cost(&runs[*other])))?;
    let run = &runs[number];
    let name = &run.name;
    if quickest == Some(name.as_str()) {
        return None;
    }

    let is_hardware = trade_off::compares_hardware(runs);
    Some(if choice.fit.contains(&number) && cost(run) < cost(best) * 1.05 && cores(run) == cores(best) {
        let same = if is_hardware { "needs about the same CPU" } else { "costs about the same" };
        format!("{name} {same}, but its records wait longer.")
    } else if choice.fit.contains(&number) && (is_hardware || cores(run) > cores(best)) {
        format!("{name} meets the goal too, but {}.", extra(run, best))
    } else if choice.fit.contains(&number) {
        format!(
            "The next best, {name}, costs {:.2} times as much per MB, and {}.",
            cost(run) / cost(best),
            extra(run, best)
        )
    } else if run.offered_per_s().is_some() && !was_reached(run) {
        format!("With {name}, the load was not sustained. {}", limit(record, run, told))
    } else if run.loads.iter().any(|load| !load.failed.is_empty()) {
        format!("With {name}, records failed.")
    } else if per_s(run) < per_s(best) * 0.95 {
        format!("{name} reaches only {}. {}", bytes_rate(per_s(run)), limit(record, run, told))
    } else {
        format!("{name} misses the goal, with a p99 of {}.", precise_span(merged(run).at_quantile(0.99)))
    })
}

/// Says what limited a run, and adds the notes that this repeats to `told`.
fn limit(record: &BenchRecord, run: &BenchRun, told: &mut Vec<Reservation>) -> String {
    let cause = cause::limit(record, run);
    told.extend(cause.told);
    cause.why
}

/// Names the part of the cost in which `run` exceeds `best` most.
fn extra(run: &BenchRun, best: &BenchRun) -> String {
    if cores(run) > cores(best) {
        return format!("its brokers have {} cores instead of {}", cores(run), cores(best));
    }
    let parts = |run: &BenchRun| {
        let RunCost { clients_cpu_ns, brokers_cpu_ns, stored_bytes, .. } = run.cost.unwrap_or_default();
        [clients_cpu_ns as f64, brokers_cpu_ns as f64, stored_bytes as f64 / 1e6 * STORED_MB_NS]
            .map(|ns| run.per_mb(ns).unwrap_or(0.0))
    };
    let [more, usual] = [run, best].map(parts);

    let most =
        (0..3).max_by(|one, other| (more[*one] - usual[*one]).total_cmp(&(more[*other] - usual[*other])));
    let most = most.unwrap_or(0);
    let what = ["the clients' CPU", "the brokers' CPU", "the disk space"][most];
    format!("needs {:.1} times {what}", more[most] / usual[most].max(1.0))
}

/// Gives the choice for a lighter load or a weaker guarantee, or says that a load has none.
fn of_other(record: &BenchRecord, choice: &Choice, goal: Goal, told: &mut Vec<Reservation>) -> String {
    let first = &record.runs[choice.runs[0]];
    match choice.best().map(|best| &record.runs[best]) {
        Some(_) if choice.runs.len() == 1 && goal.seeks_throughput => {
            format!("{} reaches {}.", first.name, bytes_rate(per_s(first)))
        }
        Some(_) if choice.runs.len() == 1 => format!("{} meets the goal too.", first.name),
        Some(best) if trade_off::compares_hardware(&record.runs) => {
            format!("At {}, {} needs the least CPU.", load_name(best), settings(best).join(", "))
        }
        Some(best) => format!("At {}, the best is {}.", load_name(best), settings(best).join(", ")),
        None if choice.runs.len() > 1 => format!("At {}, no setting meets the goal.", load_name(first)),
        None if was_reached(first) => format!("{} misses the goal.", first.name),
        None => format!("{} was not sustained. {}", first.name, limit(record, first, told)),
    }
}

/// Advises the settings of `best`, unless the machines' prices could decide otherwise.
fn fix(runs: &[BenchRun], best: &BenchRun) -> Option<String> {
    let settings = settings(best);
    let is_sure = !settings.is_empty() && !trade_off::compares_hardware(runs);
    is_sure.then(|| format!("Set {}.", listed(&settings, usize::MAX)))
}

/// Lists the settings of a run that are the user's to choose.
fn settings(run: &BenchRun) -> Vec<String> {
    let chosen = run.varied.iter().filter(|(name, _)| !is_of_load(name));
    chosen.map(|(name, value)| format!("{name}={value}")).collect()
}

fn names(runs: &[BenchRun], named: &[usize]) -> String {
    let names = Vec::from_iter(named.iter().map(|run| match runs[*run].name.as_str() {
        several if several.contains(", ") => format!("({several})"),
        one => one.to_owned(),
    }));
    if names.is_empty() { String::new() } else { listed(&names, NAMED_MAX) }
}
