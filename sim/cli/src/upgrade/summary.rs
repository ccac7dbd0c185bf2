//! Prints the result of `trial upgrade`.

use trial_text::format::{count, counted};

use super::{FaultChange, TriedDefault, Upgrade};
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

fn figures(Upgrade { scenario, first_seed, last_seed, from, to, .. }: &Upgrade) {
    let head = format!("{scenario}, seeds {first_seed}-{last_seed}");
    let mut rows = vec![
        (head, [from, to].map(|it| format!("Kafka {}", it.kafka))),
        ("  records acknowledged".to_owned(), [from, to].map(|it| count(it.acked_records))),
    ];
    rows.extend(from.beside(to).into_iter().map(|row| (format!("  {}", row.figure), row.values)));

    let width = rows.iter().map(|(figure, _)| figure.chars().count()).max().unwrap_or(0);
    for (figure, [old, new]) in rows {
        say!("{figure:<width$}  {old:>11}  {new:>11}");
    }
    if from.runs > 1 {
        say!("  Counts are sums over the seeds; a time is that of the median run.");
    }
}

fn faults(head: &str, faults: &[FaultChange]) {
    say!("\n{head}{}", if faults.is_empty() { ": none" } else { "" });
    let width = faults.iter().map(|fault| fault.name.len()).max().unwrap_or(0);
    for FaultChange { name, title, runs } in faults {
        let struck =
            if *runs > 0 { format!(" It struck in {}.", counted(*runs, "run")) } else { String::new() };
        say!("  {name:<width$}  {title}{struck}");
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
            Some([]) => say!("{head}: no difference in these runs"),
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
