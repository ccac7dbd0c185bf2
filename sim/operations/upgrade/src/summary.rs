//! Writes the summary of `trial upgrade`. The alternate form, `{:#}`, also describes what had no effect in the runs.

use std::fmt::{self, Display, Formatter};

use trial_text::format::{count, counted};

use super::faults::{FaultChange, NewGroup};
use super::limits::ALWAYS;
use super::{TriedDefault, Upgrade};

impl Display for Upgrade {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        let Upgrade { from, to, .. } = self;
        let going = format!("Known bugs that go: {} has them, and {} does not", from.kafka, to.kafka);
        let coming = format!("Known bugs that come with a new cluster of {}", to.kafka);

        figures(f, self)?;
        faults(f, &going, &self.faults_that_go)?;
        faults(f, &coming, &self.faults_that_come)?;
        defaults(f, self)?;
        limits(f, &self.not_modelled)?;

        for outcome in [from, to] {
            if let Some(command) = &outcome.first_failure {
                writeln!(f, "\nfirst failure under {}: {command}", outcome.kafka)?;
            }
        }
        Ok(())
    }
}

fn figures(f: &mut Formatter<'_>, upgrade: &Upgrade) -> fmt::Result {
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
        writeln!(f, "{figure:<width$}  {old:>11}  {new:>11}{}", if *is_unclear { "  ~" } else { "" })?;
    }
    if rows.iter().any(|(.., is_unclear)| *is_unclear) {
        writeln!(f, "  ~ Small, or possibly chance: these seeds do not show an effect of the version.")?;
    }
    if from.runs > 1 {
        writeln!(f, "  Counts are sums over the seeds; a time or a lag is that of the median run.")?;
    }
    if let Some(kafka) = upgrade.faults_drawn_under {
        writeln!(f, "  All runs of a seed get the same faults at the same times, as drawn under {kafka}.")?;
        writeln!(
            f,
            "  One that targets a leader or a message may miss it under the other version, in its favor."
        )?;
        writeln!(
            f,
            "  Random faults can show a difference only with five seeds or more, and a rare one needs many."
        )?;
    }
    Ok(())
}

fn faults(f: &mut Formatter<'_>, head: &str, faults: &[FaultChange]) -> fmt::Result {
    writeln!(f, "\n{head}{}", if faults.is_empty() { ": none" } else { "" })?;
    let needing = |unused| faults.iter().filter(move |fault| fault.needs_unused == unused);
    let (described, named): (Vec<_>, Vec<_>) = needing(None).partition(|it| f.alternate() || it.runs > 0);
    let width = described.iter().map(|fault| fault.name.len()).max().unwrap_or(0);
    for FaultChange { name, title, runs, .. } in described {
        let occurred =
            if *runs > 0 { format!(" It occurred in {}.", counted(*runs, "run")) } else { String::new() };
        writeln!(f, "  {name:<width$}  {title}{occurred}")?;
    }

    if !named.is_empty() {
        writeln!(
            f,
            "  Not seen in these runs: {}",
            Vec::from_iter(named.iter().map(|it| it.name)).join(", ")
        )?;
    }

    for group in NewGroup::ALL {
        let names = Vec::from_iter(needing(Some(group)).map(|fault| fault.name));
        if !names.is_empty() {
            let names = if f.alternate() { names.join(", ") } else { counted(names.len() as u64, "bug") };
            writeln!(f, "  Only with a {}, which this scenario lacks: {names}", group.in_words())?;
        }
    }
    Ok(())
}

fn defaults(f: &mut Formatter<'_>, Upgrade { defaults, to, .. }: &Upgrade) -> fmt::Result {
    if defaults.is_empty() {
        return writeln!(f, "\nNo default changes on which this scenario relies.");
    }

    writeln!(f, "\nDefaults that change, each tried under {} with its old value", to.kafka)?;
    let mut without_effect = Vec::new();
    for TriedDefault { name, from, to: new, set, differences } in defaults {
        let head = format!("  {name}: {from} -> {new}");
        match differences.as_deref() {
            None => writeln!(f, "{head}: not tried, because {} does not take the old value", to.kafka)?,
            Some([]) if !f.alternate() => without_effect.push(*name),
            Some([]) => writeln!(f, "{head}: no clear difference in these runs")?,
            Some(differences) => {
                writeln!(f, "{head}: mattered; with --set {}", set.join(" --set "))?;
                for row in differences {
                    writeln!(f, "    {}: {} instead of {}", row.figure, row.values[1], row.values[0])?;
                }
            }
        }
    }

    if !without_effect.is_empty() {
        writeln!(f, "  No clear difference in these runs: {}", without_effect.join(", "))?;
    }

    let counts_differ =
        defaults.iter().flat_map(|it| it.differences.iter().flatten()).any(|row| !row.is_time);
    if counts_differ {
        writeln!(
            f,
            "  A default also shifts the timing of a run. More --seeds show whether a count follows from the value itself."
        )?;
    }
    Ok(())
}

fn limits(f: &mut Formatter<'_>, limits: &[&str]) -> fmt::Result {
    writeln!(f, "\nNot modelled")?;
    let (shown, folded) = limits.split_at(if f.alternate() { limits.len() } else { ALWAYS.len() });
    for limit in shown {
        writeln!(f, "  {limit}")?;
    }
    if !folded.is_empty() {
        let changes = counted(folded.len() as u64, "more difference");
        writeln!(f, "  {changes} between these versions, which --details lists. Check before you upgrade.")?;
    }
    Ok(())
}
