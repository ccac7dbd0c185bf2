//! End-to-end tests of `trial campaign` and `trial import` on a repository.

use std::fs::{create_dir_all, write};
use std::path::Path;

use crate::harness::{folder, text, trial_in};

const SETTINGS: &str = "src/main/resources/application.properties";

#[track_caller]
fn trial(folder: &Path, arguments: &str, code: i32) -> String {
    let mut command = trial_in(folder);
    command.env_remove("TRIAL_DETAILS").env("GITHUB_ACTIONS", "true").env("GITHUB_WORKSPACE", folder);
    let output = command.args(arguments.split(' ')).output().unwrap();

    let printed = text(&output.stdout) + &text(&output.stderr);
    assert_eq!(output.status.code(), Some(code), "{printed}");
    printed
}

#[test]
fn a_finding_names_its_line_and_its_change_makes_the_campaign_pass() {
    let folder = folder("repository-finding");
    create_dir_all(folder.join("src/main/resources")).unwrap();
    let settings = |reset| {
        format!("spring.kafka.consumer.group-id=billing\nspring.kafka.consumer.auto-offset-reset={reset}\n")
    };
    let campaign = "campaign . --seeds 1 --jobs 1 --no-shrink";

    write(folder.join(SETTINGS), settings("latest")).unwrap();
    let printed = trial(&folder, campaign, 1);
    let change = "change spring.kafka.consumer.auto-offset-reset from latest to earliest";
    assert!(printed.contains(&format!("{SETTINGS}:2: {change}")), "{printed}");
    assert!(printed.contains(&format!("::error file={SETTINGS},line=2,")), "{printed}");
    assert!(printed.contains("assumed       the guarantee at-least-once"), "{printed}");

    write(folder.join(SETTINGS), settings("earliest")).unwrap();
    let printed = trial(&folder, "campaign . --seeds 40 --jobs 1 --strict", 0);
    assert!(!printed.contains("::error") && !printed.contains("more targeted faults"), "{printed}");
}

#[test]
fn a_defect_outlasts_a_merge_and_an_import() {
    let folder = folder("repository-defect");
    let settings = "bootstrap.servers=kafka.invalid:1\nacks=1\nenable.idempotence=true\n";
    create_dir_all(folder.join("app")).unwrap();
    write(folder.join("app/producer.properties"), settings).unwrap();

    trial(&folder, "campaign app --seeds 1 --jobs 1 --shard 1/1 --report shard", 1);
    let printed = trial(&folder, "campaign merge shard --jobs 1", 1);
    assert!(printed.contains("producer.properties:2: change acks from 1 to all"), "{printed}");

    trial(&folder, "import app -o mine.toml", 0);
    let printed = trial(&folder, "campaign mine.toml --seeds 1 --jobs 1", 2);
    assert!(printed.contains("a part that cannot start"), "{printed}");
}

#[test]
fn a_guess_outlasts_a_merge_a_continued_campaign_and_an_import() {
    let folder = folder("repository-guess");
    create_dir_all(folder.join("app")).unwrap();
    for name in ["one", "two"] {
        let settings = "bootstrap.servers=kafka.invalid:1\nacks=${ACKS}\n";
        write(folder.join(format!("app/{name}-producer.properties")), settings).unwrap();
    }

    let campaign = "campaign app --seeds 1 --jobs 1 --shard 1/1 --report shard --json";
    for arguments in [campaign, campaign, "campaign merge shard --jobs 1 --json"] {
        let printed = trial(&folder, arguments, 2);
        for name in ["one", "two"] {
            let guess = format!(r#""setting-guessed","what":"assumed acks=all, since app/{name}-producer"#);
            // One is the import's fact, and the other the verdict's reservation.
            assert_eq!(printed.matches(&guess).count(), 2, "{printed}");
        }
    }

    assert!(trial(&folder, "import app -o mine.toml", 0).contains("unknown: assumed acks=all"));
    assert!(trial(&folder, "run mine.toml", 2).contains("one-producer.properties:2"));
}

#[test]
fn an_import_of_many_files_fits_a_screen_and_names_the_next_command() {
    let folder = folder("repository-screen");
    write(folder.join("producer.properties"), "bootstrap.servers=kafka.invalid:1\nacks=all\n").unwrap();
    for number in 0..60 {
        write(folder.join(format!("other-{number}.yaml")), "a: 1\n").unwrap();
    }

    let printed = trial(&folder, "import . -o mine.toml", 0);
    assert!(printed.lines().count() < 14, "{printed}");
    assert!(printed.ends_with("next: trial campaign mine.toml --promise at-least-once\n"), "{printed}");
    assert!(
        trial(&folder, "campaign mine.toml --brokers 5", 2).contains("--brokers applies only to an import")
    );
}

/// Trial's own load generator plays the project's tests, and only its requests show its settings.
#[test]
fn a_command_shows_the_clients_and_its_description_replaces_it() {
    let folder = folder("repository-command");
    let code = "import \"github.com/IBM/sarama\"\nvar producer = sarama.NewSyncProducer(brokers, config)";
    write(folder.join("shop.go"), code).unwrap();
    let tests = format!(
        "{} bench --bootstrap {{bootstrap}} --rate 50/s --duration 1s --consumers 0 --acks 1",
        trial_in(&folder).get_program().display()
    );
    let campaign = "campaign . --seeds 8 --jobs 1 --no-shrink";

    assert!(trial(&folder, "campaign . --seeds 1", 2).contains("TEST-COMMAND`"));
    assert!(trial(&folder, &format!("{campaign} -- false"), 2).contains("so the verdict is inconclusive"));
    assert!(trial(&folder, &format!("{campaign} -- true"), 2).contains("used no client of Kafka"));

    let change = "shop.go:2: add config.Producer.RequiredAcks = sarama.WaitForAll";
    let printed = trial(&folder, &format!("{campaign} -- {tests}"), 1);
    assert!(printed.contains(change), "{printed}");

    std::fs::copy(
        folder.join("trial-report/imported-campaign/trial-clients.toml"),
        folder.join("trial-clients.toml"),
    )
    .unwrap();
    assert!(trial(&folder, campaign, 1).contains(change));
    // The description is that of the whole folder.
    assert!(trial(&folder, "import shop.go", 0).contains("to observe them"));
}

#[test]
fn a_late_start_comes_after_the_other_findings_and_no_value_commands_github() {
    let folder = folder("repository-order");
    create_dir_all(folder.join("src/main/resources")).unwrap();
    let settings = "spring.kafka.producer.acks=0\nspring.kafka.consumer.group-id=a\\n::warning::b\n";
    write(folder.join(SETTINGS), settings).unwrap();

    let printed = trial(&folder, "campaign . --seeds 8 --jobs 1 --no-shrink", 1);
    let places = ["acks from 0 to all", "  also          Group a"].map(|part| printed.find(part));
    assert!(places[0].is_some() && places[0] < places[1], "{printed}");
    assert!(!printed.lines().any(|line| line.trim_start().starts_with("::warning")), "{printed}");
}
