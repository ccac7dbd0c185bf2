//! Wrong commands and files get the way out, and the help fits the screen.

use std::fs;
use std::path::Path;
use std::process::Command;

use crate::harness::{folder, text, trial_in};

#[track_caller]
fn refusal(folder: &Path, line: &str) -> String {
    let output = trial_in(folder).args(line.split(' ')).output().unwrap();
    assert_eq!(output.status.code(), Some(2), "{line}");
    text(&output.stderr)
}

#[test]
fn an_unknown_command_gets_a_visible_one() {
    let folder = folder("dead-end-commands");
    for (line, meant) in [
        ("load", "bench"),
        ("rnu", "run"),
        ("rnu test", "run"),
        ("--verbose Campain", "campaign"),
        ("orders.toml", "run"),
        ("explain", "why"),
        ("relai", "replay"),
        ("log dmp", "dump"),
    ] {
        let said = refusal(&folder, line);
        assert!(said.contains(&format!("a similar subcommand exists: '{meant}'")), "{line}: {said}");
    }
    for line in ["pods", "workers", "po"] {
        assert!(!refusal(&folder, line).contains("similar"), "{line}");
    }
}

#[test]
fn replay_names_the_command_for_what_is_no_session() {
    let folder = folder("dead-end-replay");
    for (file, content) in [
        ("orders.toml", "duration = '1s'"),
        ("trial.toml", "[[app]]\ncommand = 'x'"),
        ("compose.yml", "services: {}"),
        ("notes.txt", "words"),
    ] {
        fs::write(folder.join(file), content).unwrap();
    }
    for (word, advice) in [
        ("orders.toml", "use: trial run orders.toml"),
        ("leader-crash", "use: trial run leader-crash"),
        ("trial.toml", "use: trial test trial.toml"),
        ("compose.yml", "use: trial import compose.yml"),
        ("notes.txt", "`trial serve --record FILE` writes one"),
        ("missing.trial", "cannot be read"),
    ] {
        let said = refusal(&folder, &format!("replay {word}"));
        assert!(said.contains(advice), "{word}: {said}");
    }
}

#[test]
fn a_scenario_in_another_language_is_told_to_use_toml() {
    let folder = folder("dead-end-languages");
    for (file, content) in [
        ("s.yaml", "duration: 30s\ncluster:\n  nodes: 3\n"),
        ("short.yml", "cluster:\n  nodes: 3\n"),
        ("yaml.toml", "---\nname: a\ntopic:\n  - name: b\n"),
        ("s.json", "{\n  \"duration\": \"30s\"\n}\n"),
    ] {
        fs::write(folder.join(file), content).unwrap();
        for command in ["run", "check", "campaign", "serve"] {
            let said = refusal(&folder, &format!("{command} {file}"));
            assert!(said.contains(" in TOML") && said.lines().count() <= 3, "{command} {file}: {said}");
        }
    }
}

#[test]
fn another_kind_of_file_or_a_config_as_a_flag_gets_its_command() {
    let folder = folder("dead-end-files");
    fs::write(folder.join("app.py"), "import sys\nprint(sys.argv)\n").unwrap();
    fs::write(folder.join("topics.csv"), "name,rate\na,5/s\n").unwrap();
    for (line, advice) in [
        ("run app.py", "trial test --in"),
        ("check topics.csv", "`trial size`"),
        ("run leader-crash --acks 1", "--set acks=VALUE"),
    ] {
        let said = refusal(&folder, line);
        assert!(said.contains(advice) && !said.contains("expected `=`"), "{line}: {said}");
    }
}

#[test]
fn a_flag_that_a_command_lacks_gets_the_way_and_no_other_flag() {
    let folder = folder("dead-end-flags");
    for (line, advice, is_slip) in [
        ("run leader-crash --duration 10s", "--set duration=10s", false),
        ("run leader-crash --brokers 5", "--set cluster.nodes=5", false),
        ("serve --partitions 3", "--topic orders:6", false),
        ("bench --set acks=1", "--producer-config", false),
        ("run leader-crash --repeat 3", "trial run --help", false),
        ("bench -j 1", "trial bench --help", false),
        ("run leader-crash --sede 3", "'--seed'", true),
    ] {
        let said = refusal(&folder, line);
        assert!(said.contains(advice) && !said.contains("'-- "), "{line}: {said}");
        assert_eq!(said.contains("similar argument"), is_slip, "{line}: {said}");
    }
}

#[test]
fn every_setting_that_a_tip_offers_is_taken() {
    let folder = folder("dead-end-tips");
    let scenario = "duration = '11s'\ncluster.nodes = 3\n\
        topic = [{ name = 'NAME', partitions = 1, replication_factor = 1 }]\n\
        workload = [{ kind = 'produce', topic = 'NAME', rate = '1/s' }]";
    fs::write(folder.join("s.toml"), scenario).unwrap();

    let flags =
        "duration warmup brokers machine latency partitions replicas retention rate size producers codec";
    let tips = flags.split(' ').map(|flag| refusal(&folder, &format!("run s.toml --{flag} 1")));
    let settings = Vec::from_iter(
        tips.map(|tip| tip.split_once("'--set ").unwrap().1.split('\'').next().unwrap().to_owned()),
    );
    // The first two would leave no time for a load together.
    for settings in [&settings[..1], &settings[1..]] {
        let mut command = crate::harness::trial_in(&folder);
        command.args(["run", "s.toml"]).args(settings.iter().flat_map(|setting| ["--set", setting]));
        let output = command.output().unwrap();
        assert!(output.status.success(), "{settings:?}: {output:?}");
    }
}

#[test]
fn a_common_word_for_a_fault_gets_its_key_and_no_list() {
    let folder = folder("dead-end-faults");
    for (word, key) in [("crash", "kill"), ("Freeze", "pause"), ("power-loss", "power_off"), ("kil", "kill")]
    {
        let scenario = format!(
            "duration = '9s'\ncluster.nodes = 1\ntopic = [{{ name = 'a', partitions = 1, replication_factor = 1 }}]\n[[fault]]\nat = '1s'\n{word} = 'broker-1'"
        );
        fs::write(folder.join("s.toml"), scenario).unwrap();
        let expected = format!("error: s.toml:6: unknown field `{word}`; did you mean \"{key}\"?\n");
        assert_eq!(refusal(&folder, "run s.toml"), expected);
    }
}

#[test]
fn any_bare_word_is_told_to_take_quotes() {
    let folder = folder("dead-end-quotes");
    let advises_quotes = |value: &str| {
        fs::write(folder.join("s.toml"), format!("duration = '9s'\n[[topic]]\nname = {value}\n")).unwrap();
        refusal(&folder, "check s.toml").contains("needs quotes")
    };
    for value in [
        "orders",
        "invoices",
        "notifications",
        "transactions",
        "feed",
        "[feed]",
        "2024-orders",
        "0xide",
        "1.x",
    ] {
        assert!(advises_quotes(value), "{value}");
    }
    assert!(!advises_quotes("True"));
}

#[test]
fn a_workflow_without_the_submodule_stops_and_names_it() {
    let folder = folder("dead-end-workflow");
    fs::create_dir(folder.join(".git")).unwrap();
    assert!(trial_in(&folder).args(["init", "topic", "--ci"]).output().unwrap().status.success());

    let workflow = fs::read_to_string(folder.join(".github/workflows/trial-topic.yml")).unwrap();
    let (first_step, _) = workflow.split_once("run: |").unwrap().1.split_once("      - ").unwrap();
    let ran = Command::new("bash").args(["-ec", first_step]).current_dir(&folder).output().unwrap();
    assert_eq!(ran.status.code(), Some(2));
    assert!(text(&ran.stdout).contains("git submodule add"));
}

/// clap indents the rest of a line that it wraps as far as its start, where it looks like another command.
#[test]
fn no_example_wraps_into_the_column_of_the_commands() {
    let folder = folder("dead-end-help");
    for (name, _) in trial_commands::help::listed() {
        let help = text(&trial_in(&folder).args([name, "-h"]).env_remove("COLUMNS").output().unwrap().stdout);
        let examples = help.lines().skip_while(|line| *line != "Examples:").skip(1);
        for line in examples.take_while(|line| !line.is_empty()) {
            let starts = ["  trial ", "  kcat ", "  curl ", "  docker ", "  kubectl ", "  echo ", "    "];
            assert!(
                line.len() <= 100 && starts.iter().any(|start| line.starts_with(start)),
                "{name}: {line}"
            );
        }
    }
}
