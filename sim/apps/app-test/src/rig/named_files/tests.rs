use tempfile::TempDir;

use super::*;
use crate::timeline::State;

const CONFIG: &str = "brokers = {bootstrap}, own = ${bootstrap} {{bootstrap}}";

/// Makes the user's folder `home` with some files, and the try's folders `dir` and `tmp`.
fn setup(command: &[&str], template: &str) -> (TempDir, TestPlan) {
    let root = tempfile::tempdir().unwrap();
    for file in [
        "home/app.py",
        "home/conf/my app.yml",
        "home/app.yml",
        "home/state/old",
        "home/lib/a.jar",
        "dir/.keep",
    ] {
        write_privately(&root.path().join(file), CONFIG).unwrap();
    }

    let mut plan = State::new(&[]).plan;
    plan.folder = Some(root.path().join("home"));
    plan.apps[0].command = command.iter().map(ToString::to_string).collect();
    plan.apps[0].templates =
        vec![Template { path: root.path().join("home").join(template), text: CONFIG.to_owned() }];
    (root, plan)
}

fn redirected(root: &TempDir, plan: &TestPlan) -> Result<Vec<String>, Obstacle> {
    let (dir, tmp) = (root.path().join("dir"), root.path().join("tmp"));
    let files =
        NamedFiles::prepare(plan, &plan.apps[0], &dir, &tmp, &|text| Ok(text.replace("{bootstrap}", "b:1")))?;
    let shown = |word: &String| files.redirect(word).replace(&*root.path().to_string_lossy(), "");
    Ok(plan.apps[0].command.iter().map(shown).collect())
}

#[test]
fn each_spelling_of_a_template_leads_to_its_copy() {
    let (root, plan) = setup(
        &["--config=./app.yml", "file:lib/../app.yml,app.py", "run 'app.yml'", "my.app.yml"],
        "app.yml",
    );
    let copy = "/tmp/template-0/app.yml";

    assert_eq!(
        redirected(&root, &plan).unwrap(),
        [
            format!("--config={copy}"),
            format!("file:{copy},app.py"),
            format!("run '{copy}'"),
            "my.app.yml".to_owned()
        ]
    );
    let text = fs::read_to_string(root.path().join(&copy[1..])).unwrap();
    assert_eq!(text, "brokers = b:1, own = ${bootstrap} {{bootstrap}}");

    let (root, plan) = setup(&["conf/my app.yml"], "conf/my app.yml");
    assert_eq!(redirected(&root, &plan).unwrap(), ["/tmp/template-0/my app.yml"]);
}

#[test]
fn the_own_folder_has_only_what_the_command_names_and_the_other_templates() {
    let (root, mut plan) = setup(&["./app.py", "lib/*:missing", "../tool"], "app.yml");
    assert!(redirected(&root, &plan).unwrap_err().what.contains("add --own-folder"));

    plan.has_own_folder = true;
    assert_eq!(redirected(&root, &plan).unwrap(), ["./app.py", "lib/*:missing", "/home/../tool"]);
    let has = |file: &&str| root.path().join("dir").join(file).exists();
    let found = Vec::from_iter(["app.py", "lib/a.jar", "app.yml", "state", "conf"].into_iter().filter(has));
    assert_eq!(found, ["app.py", "lib/a.jar", "app.yml"]);
}

#[test]
fn no_copy_is_written_through_a_link_into_the_users_folder() {
    let (root, mut plan) = setup(&["--dir", "conf"], "conf/my app.yml");
    plan.has_own_folder = true;

    assert!(redirected(&root, &plan).is_err());
    assert_eq!(fs::read_to_string(root.path().join("home/conf/my app.yml")).unwrap(), CONFIG);
}

#[test]
fn a_folder_that_is_meant_as_the_trys_own_is_never_linked() {
    let (root, mut plan) = setup(&["state/old", "app.yml"], "app.yml");
    plan.has_own_folder = true;
    for cleanup in ["rm -r {dir}/state/*", "rm -r \"$TRIAL_DIR\"/state/*"] {
        plan.cleanup = Some(cleanup.to_owned());
        assert!(redirected(&root, &plan).unwrap_err().what.contains("rename one of them"));
    }

    plan.cleanup = Some("rm -r {dir}/states".to_owned());
    assert!(redirected(&root, &plan).is_ok());
}
