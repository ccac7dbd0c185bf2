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
