//! `trial init`. `scripts/check/templates` runs the whole campaigns, and tries the settings of `trial test`.

use std::fs;
use std::os::unix::fs::symlink;
use std::path::{Path, PathBuf};

use crate::harness::{folder, text, trial_in};

const MISTAKE: &str = "# Try a mistake: change the next value to ";

/// Returns all that the command prints.
#[track_caller]
fn trial(folder: &Path, code: i32, words: &[&str]) -> String {
    let output = trial_in(folder).args(words).output().unwrap();
    let printed = text(&output.stdout) + &text(&output.stderr);
    assert_eq!(output.status.code(), Some(code), "{words:?}: {printed}");
    printed
}

/// Without its own `.git`, the folder would count as a part of Trial's repository.
fn repository(test: &str) -> PathBuf {
    let folder = folder(test);
    fs::create_dir(folder.join(".git")).unwrap();
    folder
}

fn with_mistake(sound: &str) -> String {
    let (before, rest) = sound.split_once(MISTAKE).unwrap();
    let [comment, setting, after] = Vec::from_iter(rest.splitn(3, '\n'))[..] else { panic!("{rest}") };
    let (value, _) = comment.split_once(". ").unwrap();
    let (key, _) = setting.split_once(" = ").unwrap();
    format!("{before}{key} = {value}\n{after}")
}

#[test]
fn each_scenario_passes_and_fails_with_the_mistake_in_its_comment() {
    let folder = folder("init-kinds");
    for (kind, seeds) in
        [("topic", "8"), ("pipeline", "4"), ("sql", "2"), ("cdc", "1"), ("mirror", "5"), ("queue", "1")]
    {
        let file = format!("{kind}.toml");
        assert!(trial(&folder, 0, &["init", kind]).ends_with(&format!("trial campaign {file}\n")));
        assert_eq!(trial(&folder, 0, &["check", &file]), format!("{file}: ok\n"));

        let campaign = ["campaign", &file, "--seeds", seeds, "--fresh", "--no-shrink", "--no-reruns"];
        // The scripts of the soak have the whole campaigns.
        trial(&folder, 0, &[&campaign[..], &["--allow", "fault-skipped"]].concat());
        let path = folder.join(&file);
        fs::write(&path, with_mistake(&fs::read_to_string(&path).unwrap())).unwrap();
        trial(&folder, 1, &campaign);
    }
}

#[test]
fn the_first_line_names_a_schema_beside_the_file() {
    let folder = folder("init-schemas");
    for (words, file) in [
        (&["init"][..], "topic.toml"),
        (&["init", "TEST"], "trial.toml"),
        (&["init", "a/b.toml"], "a/b.toml"),
    ] {
        trial(&folder, 0, words);
        trial(&folder, 0, &["check", file]);

        let written = fs::read_to_string(folder.join(file)).unwrap();
        let (schema, _) = written.strip_prefix("#:schema ./").unwrap().split_once("\n\n").unwrap();
        let schema = fs::read(folder.join(file).with_file_name(schema)).unwrap();
        assert!(serde_json::from_slice::<serde_json::Value>(&schema).unwrap().is_object());
    }
}

#[test]
fn a_refusal_leaves_nothing_behind() {
    let folder = repository("init-refusals");
    symlink("nowhere", folder.join("topic.toml")).unwrap();
    fs::write(folder.join(".github"), "").unwrap();

    for (line, why) in [
        ("init", "topic.toml is in the way"),
        ("init --ci", "topic.toml is in the way"),
        ("init sql new/folder/a.toml --ci", "nothing was written: .github/"),
        ("init pipline", "choose one of topic, pipeline"),
        ("init topic queue", "must end in .toml"),
        ("init --ci ordrs.toml", "ordrs.toml does not exist"),
        ("init topic --ci ${{secrets.A}}.toml", "a workflow cannot name"),
        ("init topic --ci ../init-outside.toml", "is outside"),
    ] {
        let said = trial(&folder, 2, &Vec::from_iter(line.split(' ')));
        assert!(said.contains(why), "{line}: {said}");
        assert_eq!(folder.read_dir().unwrap().count(), 3, "{line}");
    }
}

#[test]
fn a_workflow_goes_to_the_top_and_has_the_files_name_as_text() {
    let top = repository("init-workflows");
    let workflow = |name: &str| fs::read_to_string(top.join(".github/workflows").join(name)).unwrap();

    trial(&top, 0, &["init", "test", "app/mine.toml"]);
    trial(&top.join("app"), 0, &["init", "--ci", "mine.toml"]);
    let test = workflow("trial-app-mine.yml");
    assert!(test.contains("SCENARIO: \"./app/mine.toml\"\n") && test.contains("uses: ./trial/"), "{test}");

    let said = trial(&top, 0, &["init", "topic", "--ci", "$(a) \"b.toml"]);
    assert!(said.ends_with("trial campaign '$(a) \"b.toml'\n"), "{said}");
    let campaign = workflow("trial---a---b.yml");
    assert!(campaign.contains(r#"SCENARIO: "./$(a) \"b.toml""#), "{campaign}");
    assert_eq!(campaign.matches("$(a)").count(), 1);
}
