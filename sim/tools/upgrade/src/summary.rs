//! Prints the result of `trial upgrade`.

use trial_text::format::{count, counted};

use super::faults::{FaultChange, NewGroup};
use super::{TriedDefault, Upgrade};
use crate::out::say;

pub(super) fn print(upgrade: &Upgrade) {
    let Upgrade { from, to, .. } = upgrade;
    figures(upgrade);
    faults(
        &format!("Known faults that go: {} has them, and {} does not", from.kafka, to.kafka),
        &upgrade.faults_that_go,
    );
    faults(&format!("Known faults that come with a new cluster of {}", to.kafka), &upgrade.faults_that_come);
    defaults(upgrade);

    say!("\nNot modelled");
    for limit in &upgrade.not_modelled {
        say!("  {limit}");
    }

    for outcome in [from, to] {
        if let Some(command) = &outcome.first_failure {
            say!("\nfirst failure under {}: {command}", outcome.kafka);
        }
    }
}

fn figures(upgrade: &Upgrade) {
    let Upgrade { scenario, first_seed, last_seed, from, to, .. } = upgrade;
    let head = format!("{scenario}, seeds {first_seed}-{last_seed}");
    let mut rows = vec![
        (head, [from, to].map(|it| format!("Kafka {}", it.kafka)), false),
        ("  records acknowledged".to_owned(), [from, to].map(|it| count(it.acked_records)), false),
    ];
    rows.extend(upgrade.figures.iter().map(|row| {
        (format!("  {}", row.figure), row.values.clone(), !row.differs && row.values[0] != row.values[1])
    }));

    let width = rows.iter().map(|(figure, ..)| figure.chars().count()).max().unwrap_or(0);
    for (figure, [old, new], is_unclear) in &rows {
        say!("{figure:<width$}  {old:>11}  {new:>11}{}", if *is_unclear { "  ~" } else { "" });
    }
    if rows.iter().any(|(.., is_unclear)| *is_unclear) {
        say!("  ~ Small, or possibly chance: these seeds do not show an effect of the version.");
    }
    if from.runs > 1 {
        say!("  Counts are sums over the seeds; a time or a lag is that of the median run.");
    }
    if let Some(kafka) = upgrade.faults_drawn_under {
        say!("  All runs of a seed get the same faults at the same times, as drawn under {kafka}.");
        say!(
            "  One that was aimed at a leader or a message may miss it under the other version, in its favor."
        );
        say!(
            "  Random faults can show a difference only with five seeds or more, and a rare one needs many."
        );
    }
}

fn faults(head: &str, faults: &[FaultChange]) {
    say!("\n{head}{}", if faults.is_empty() { ": none" } else { "" });
    let needing = |unused| faults.iter().filter(move |fault| fault.needs_unused == unused);
    let width = needing(None).map(|fault| fault.name.len()).max().unwrap_or(0);
    for FaultChange { name, title, runs, .. } in needing(None) {
        let struck =
            if *runs > 0 { format!(" It struck in {}.", counted(*runs, "run")) } else { String::new() };
        say!("  {name:<width$}  {title}{struck}");
    }

    for group in NewGroup::ALL {
        let names = Vec::from_iter(needing(Some(group)).map(|fault| fault.name));
        if !names.is_empty() {
            say!("  Only with a {}, which this scenario lacks: {}", group.in_words(), names.join(", "));
        }
    }
}

fn defaults(Upgrade { defaults, to, .. }: &Upgrade) {
    if defaults.is_empty() {
        return say!("\nNo default changes on which this scenario relies.");
    }

    say!("\nDefaults that change, each tried under {} with its old value", to.kafka);
    for TriedDefault { name, from, to: new, set, differences } in defaults {
        let head = format!("  {name}: {from} -> {new}");
        match differences.as_deref() {
            None => say!("{head}: not tried, because {} does not take the old value", to.kafka),
            Some([]) => say!("{head}: no clear difference in these runs"),
            Some(differences) => {
                say!("{head}: mattered; with --set {}", set.join(" --set "));
                for row in differences {
                    say!("    {}: {} instead of {}", row.figure, row.values[1], row.values[0]);
                }
            }
        }
    }

    let counts_differ =
        defaults.iter().flat_map(|it| it.differences.iter().flatten()).any(|row| !row.is_time);
    if counts_differ {
        say!(
            "  A default also shifts the timing of a run. More --seeds show whether a count follows from the value itself."
        );
    }
}
