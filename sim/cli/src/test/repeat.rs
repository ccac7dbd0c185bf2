//! Writes the commands that repeat single tries.

use std::fmt::Display;
use std::path::Path;

use trial_app_test::is_plain_header;
use trial_commands::input;
use trial_commands::results::repeat::keep;
use trial_reports::app::{TestRecord, TryRecord};
use trial_reports::words::shell_word;
use trial_runner::spec::options;
use trial_scenarios::secret::{HIDDEN, Mask};
use trial_text::quantity::format_span;

use super::args::SEED;
use super::{Caller, TestArgs};

/// The number of orders of threads that a command tries if the recorded one passes, as it may after any change of the application.
const ORDERS: u64 = 20;

/// Gives each try its command, and the record that of the leading try. Piped input is copied into `folder`.
pub fn fill_in(record: &mut TestRecord, args: &TestArgs, folder: Option<&Path>) {
    let whole = start(args, args.records, folder);
    for tried in &mut record.tries {
        tried.repeat = Some(command(whole.clone(), args, tried));
    }

    let fewest = record.repetition.as_ref().and_then(|again| again.fewest_records);
    let smallest = fewest
        .zip(record.leading_case())
        .map(|(records, tried)| command(start(args, Some(records), folder), args, tried));
    if let Some(again) = &mut record.repetition {
        again.smallest = smallest;
    }
    record.repeat = record.leading_case().and_then(|tried| tried.repeat.clone());
}

fn command(mut words: Words, args: &TestArgs, tried: &TryRecord) -> String {
    let seed = tried.seed;
    if args.caller == Caller::Test {
        words.value("only", Some(&tried.name));
    }
    if args.caller == Caller::Campaign {
        words.value("seeds", Some(format!("{seed}-{seed}")));
    } else {
        words.value("seed", (seed != SEED).then_some(seed));
    }
    if args.caller == Caller::Test {
        words.value("orders", orders(args, tried));
    }

    if !args.command.is_empty() {
        words.list.push("--".to_owned());
        words.list.extend(Mask::default().words(&args.command));
    }
    words.list.iter().map(|word| shell_word(word)).collect::<Vec<_>>().join(" ")
}

/// On real brokers each order takes a minute, and a free run only has the order in the cluster's seed.
fn orders(args: &TestArgs, tried: &TryRecord) -> Option<String> {
    let count = if tried.trace_hash.is_some() && !args.real.is_wanted { ORDERS } else { 1 };
    match (tried.order, count) {
        (..=1, 1) => None,
        (..=1, _) => Some(count.to_string()),
        (first, _) => Some(format!("{first}-{}", first + count - 1)),
    }
}

/// Returns the words that all tries share, up to the choice of the try.
fn start(args: &TestArgs, records: Option<usize>, folder: Option<&Path>) -> Words {
    let mask = Mask::default();
    let subcommand = match args.caller {
        Caller::Test => "test",
        Caller::Run => "run",
        Caller::Campaign => "campaign",
    };
    let mut words = Words { list: vec!["trial".to_owned(), subcommand.to_owned()] };
    words.list.extend(args.scenario.as_ref().map(ToString::to_string));
    words.switch("allow-apps", args.caller != Caller::Test);

    words.value("in", &args.streams);
    words.value("table", &args.tables);
    words.value("topic", &args.other_topics);
    words.value("http", args.http.as_deref().map(|url| mask.text(url)));
    let header = |(name, value): &(String, String)| {
        format!("{name}:{}", if is_plain_header(name) { value } else { HIDDEN })
    };
    words.value("header", args.headers.iter().map(header));
    words.value("send", args.send.as_deref().map(|script| mask.text(script)));
    words.value("out", &args.output_topics);
    words.value("promise", args.promise.map(|promise| promise.name()));
    words.value("instances", args.instances);
    words.value("partitions", args.partitions);
    words.switch("registry", args.registry);
    words.value("registry-version", args.registry_version.as_ref());
    words.switch("rest", args.rest);
    words.switch("ksql", args.ksql);
    words.switch("connect", args.connect);
    words.value("profile", &args.project.profile);
    words.value("env-file", args.project.env_file.iter().map(|file| file.display()));
    words.value("cluster", args.project.cluster.as_ref());
    words.value("input", args.input.iter().map(|file| lasting(file, folder)));
    words.value("records", records);
    words.value("schema", args.schema.iter().map(|file| lasting(file, folder)));
    words.value("message", &args.message);
    words.value("key-schema", args.key_schema.iter().map(|file| lasting(file, folder)));

    words.value("id", args.id.as_ref());
    words.value("in-id", &args.in_id);
    words.switch("id-key", args.id_key);
    words.value("id-header", args.id_header.as_ref());
    words.value("compare", args.compare.map(|comparison| comparison.name()));
    words.switch("ordered", args.ordered);
    words.switch("resend", args.resend);

    words.value("result", args.result.as_deref().map(|script| mask.text(script)));
    words.value("reset", args.reset.as_deref().map(|script| mask.text(script)));
    words.value("cleanup", args.cleanup.as_deref().map(|script| mask.text(script)));
    words.value("database", args.database.as_deref().map(|url| mask.address(url)));
    words.value("proxy", args.proxy.iter().map(|(name, url)| format!("{name}={}", mask.address(url))));
    words.value("env", args.env.iter().map(|(name, value)| format!("{name}={}", mask.config(name, value))));
    words.value("template", args.templates.iter().map(|file| file.display()));
    words.switch("own-folder", args.own_folder);

    words.value("start-timeout", args.start_timeout.map(format_span));
    words.value("max-delay", args.max_delay.map(format_span));
    words.value("min-downtime", args.min_downtime.map(format_span));
    words.value("max-downtime", args.max_downtime.map(format_span));
    words.value("max-stall", args.max_stall.map(format_span));
    words.value("skip", &args.skip);
    words.value("jobs", args.jobs);
    words.switch("no-scheduler", args.no_scheduler);
    words.value("speed", args.speed);
    let mut chosen = args.options.0.clone();
    if args.real.is_wanted {
        chosen.changes.kafka.take_if(|_| args.real.brokers.has_version());
        words.list.extend(args.real.brokers.words());
    }
    words.list.extend(chosen.flags(options::ALL, &mask).iter().map(|word| word.display().to_string()));
    words
}

/// Returns a name under which a file can be read again, which for a pipe is that of a copy.
fn lasting(value: &str, folder: Option<&Path>) -> String {
    let (topic, file) = value.split_at(value.find('=').map_or(0, |at| at + 1));
    let file = Path::new(file);
    let copy = input::files::piped(file).zip(folder).and_then(|(bytes, folder)| keep(&bytes, folder).ok());
    format!("{topic}{}", copy.as_deref().unwrap_or(file).display())
}

/// A command line without quotes.
#[derive(Clone)]
struct Words {
    list: Vec<String>,
}

impl Words {
    fn switch(&mut self, flag: &str, is_on: bool) {
        self.list.extend(is_on.then(|| format!("--{flag}")));
    }

    /// Adds the flag once for each value.
    fn value(&mut self, flag: &str, values: impl IntoIterator<Item = impl Display>) {
        for value in values.into_iter().map(|value| value.to_string()) {
            if value.starts_with('-') && value != "-" {
                self.list.push(format!("--{flag}={value}"));
            } else {
                self.list.extend([format!("--{flag}"), value]);
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use clap::{Args, Command, FromArgMatches};

    use super::*;

    fn repeated(line: &str, caller: Caller, seed: u64) -> String {
        let matches = TestArgs::augment_args(Command::new("test")).get_matches_from(line.split('|').skip(1));
        let mut args = TestArgs::from_arg_matches(&matches).unwrap();
        args.caller = caller;
        let tried = TryRecord { name: "kill-after:EndTxn".to_owned(), seed, ..TryRecord::default() };
        let mut record = TestRecord { tries: vec![tried], leading: Some(0), ..TestRecord::default() };

        fill_in(&mut record, &args, None);
        record.repeat.unwrap()
    }

    #[test]
    fn the_command_picks_one_try_and_writes_no_results() {
        let line = "trial|test|--json|--in=in|--only|kill|--out|out|--report|r|--junit|j|--|python|my app.py";
        let expected = "trial test --in in --out out --only kill-after:EndTxn -- python 'my app.py'";
        assert_eq!(repeated(line, Caller::Test, 1), expected);

        let line = "trial|test|a.toml|--seeds|1-9";
        assert_eq!(repeated(line, Caller::Test, 7), "trial test a.toml --only kill-after:EndTxn --seed 7");
        assert_eq!(repeated(line, Caller::Run, 7), "trial run a.toml --allow-apps --seed 7");
        assert_eq!(repeated(line, Caller::Campaign, 7), "trial campaign a.toml --allow-apps --seeds 7-7");
    }

    #[test]
    fn every_flag_about_the_application_is_kept() {
        let flags = "compose.yml --in a --in d --table t --topic r --http /a --header Accept:x --send s \
            --out b --out c --promise at-most-once --instances 2 --partitions 4 --registry --registry-version 7.9.0 \
            --rest --ksql --connect --profile p --cluster c --input a=f --records 5 --schema v --message M --key-schema k \
            --id=-x --in-id i --id-key --id-header h --compare ids --ordered --resend --result r --reset s \
            --cleanup c --database d --proxy A=u --env A=b --template t --own-folder \
            --start-timeout 9s --max-delay 8s --min-downtime 2s --max-downtime 3s --max-stall 4s --skip k \
            --jobs 6 --no-scheduler --speed 7 --group-protocol consumer --transaction-version 1 --allow not-hit --strict";
        let line = format!("trial test {flags} --only kill-after:EndTxn");
        assert_eq!(repeated(&line.replace(' ', "|"), Caller::Test, 1), line);
    }

    #[test]
    fn secrets_are_hidden() {
        let line = "trial|test|--env|DB_PASSWORD=s3 cret|--header|X-Shop: s3|--reset|psql pg://me:s3@db|--|app|--token|s3|-Dpassword=s3 x";
        let command = repeated(line, Caller::Test, 1);
        assert!(!command.contains("s3") && !command.contains("cret"), "{command}");
        assert_eq!(command.matches("(hidden)").count(), 5, "{command}");
    }
}
