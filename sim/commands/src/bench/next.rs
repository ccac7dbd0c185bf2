//! Words the next benchmark as a command: the user's own, with one flag changed.

use std::ffi::OsString;

use trial_bench::verdict::NextBench;
use trial_campaign::command::{program, shell_words};
use trial_scenarios::secret::is_secret;

use super::Bench;
use crate::out::{is_harmless, say};

/// Prints the next step, unless its flag does not go with the others.
pub(super) fn print(bench: &Bench, next: &NextBench) {
    let fits = match next.flag {
        "--rate" => bench.rate.is_some() && bench.share.is_none(),
        "--sweep" => bench.rabbitmq.is_none(),
        "--duration" => bench.records.is_none(),
        _ => true,
    };
    if !fits {
        return;
    }

    let command = format!("{}{}", program(), shell_words(&changed(std::env::args_os().skip(1), next)));
    let configs = [&bench.producer_config, &bench.consumer_config, &bench.topic_config, &bench.broker_config];
    let has_secret = bench.rabbitmq.is_some()
        || !bench.headers.is_empty()
        || configs.into_iter().flatten().any(|(name, _)| is_secret(name));
    let NextBench { flag, value, purpose } = next;
    match value {
        _ if !has_secret && is_harmless(&command) => {
            say!("  next          to {purpose}:\n{:16}{command}", "")
        }
        Some(value) => say!("  next          to {purpose}, repeat this with {flag} {value}"),
        None => say!("  next          to {purpose}, repeat this without {flag}"),
    }
}

/// Also drops `--report`, so that the next report does not replace this one.
fn changed(mut words: impl Iterator<Item = OsString>, next: &NextBench) -> Vec<OsString> {
    let dropped = [next.flag, "--report"];
    let mut kept = Vec::new();
    while let Some(word) = words.next() {
        let text = word.to_string_lossy();
        if dropped.contains(&&*text) {
            words.next();
        } else if !text.split_once('=').is_some_and(|(flag, _)| dropped.contains(&flag)) {
            kept.push(word);
        }
    }
    if let Some(value) = &next.value {
        kept.extend([next.flag.into(), value.into()]);
    }
    kept
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_flag_is_replaced_in_either_spelling() {
        let next = NextBench { flag: "--duration", value: Some("8s".to_owned()), purpose: "" };
        for given in
            ["bench --duration 2s --report=a --rate 1/s", "bench --report a --rate 1/s --duration=2s"]
        {
            let words = changed(given.split(' ').map(OsString::from), &next);
            assert_eq!(words, ["bench", "--rate", "1/s", "--duration", "8s"]);
        }
    }
}
