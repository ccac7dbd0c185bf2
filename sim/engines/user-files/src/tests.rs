use std::fs;
use std::io::Write;
use std::os::unix::fs::{PermissionsExt, symlink};

use tempfile::TempDir;

use crate::ledger::LEDGER;
use crate::{OutputError, OutputFolder, input, named};

fn folder() -> (TempDir, OutputFolder) {
    let temporary = tempfile::tempdir().unwrap();
    let folder = OutputFolder::at(temporary.path());
    (temporary, folder)
}

fn read(folder: &OutputFolder, name: &str) -> Option<String> {
    fs::read_to_string(folder.path().join(name)).ok()
}

#[test]
fn an_edited_file_is_the_users() {
    let (_keep, folder) = folder();
    folder.put("a/kept", b"first").unwrap();
    let edited = folder.put("a/kept", b"second").unwrap();
    folder.put("a/gone", b"first").unwrap();
    fs::write(edited, "edited").unwrap();

    assert!(matches!(folder.put("a/kept", b"third"), Err(OutputError::Foreign(_))));
    folder.discard(&["a/*"]).unwrap();
    assert_eq!([read(&folder, "a/kept"), read(&folder, "a/gone")], [Some("edited".to_owned()), None]);
}

#[test]
fn output_may_be_redirected_to_a_record_also_over_an_earlier_one() {
    let (_keep, folder) = folder();
    for record in ["first", "second"] {
        let mut stdout = fs::File::create(folder.path().join("record.json")).unwrap();
        folder.check(&["record.json"]).unwrap();
        folder.clear(&["record.json"]).unwrap();
        folder.put("record.json", record.as_bytes()).unwrap();
        stdout.write_all(b"the same in one line").unwrap();

        assert_eq!(read(&folder, "record.json").unwrap(), record);
        assert_eq!(folder.list(&["*.json"]).unwrap().0, ["record.json"]);
    }
}

#[test]
fn without_a_ledger_the_page_vouches_for_a_plan_whose_record_was_emptied() {
    let (_keep, folder) = folder();
    let write = |name: &str, text: &str| fs::write(folder.path().join(name), text).unwrap();
    write("record.json", "");
    write("report.html", "<pre>[[fault]]\nat = &quot;1s&quot;\n</pre>");

    let is_own = |plan: &str| {
        write("fault-plan.toml", plan);
        folder.check(&["record.json", "fault-plan.toml"]).is_ok()
    };
    assert_eq!(["[[fault]]\nat = \"1s\"\n", "[[fault]]\nat = \"2s\"\n"].map(is_own), [true, false]);
}

#[test]
fn only_an_empty_record_gives_way_and_only_to_a_new_one() {
    let (_keep, folder) = folder();
    let files = [("bench.json", "mine"), ("recipe.json", ""), ("queue.json", "")];
    for (name, text) in files {
        fs::write(folder.path().join(name), text).unwrap();
    }
    symlink("queue.json", folder.path().join("size.json")).unwrap();

    for name in ["bench.json", "recipe.json", "size.json"] {
        assert!(matches!(folder.check(&[name]), Err(OutputError::Foreign(_))), "{name}");
        assert!(matches!(folder.put(name, b"new"), Err(OutputError::Foreign(_))), "{name}");
    }
    folder.clear(&["*"]).unwrap();
    for (name, text) in files {
        assert_eq!(read(&folder, name).unwrap(), text);
    }
}

#[test]
fn a_file_in_the_way_does_not_cost_the_others() {
    let (_keep, folder) = folder();
    fs::write(folder.path().join("a"), "mine").unwrap();

    assert!(folder.put_all(&["a", "b"].map(|name| (name.to_owned(), "new".to_owned()))).is_err());
    assert_eq!(["a", "b"].map(|name| read(&folder, name).unwrap()), ["mine", "new"]);
}

#[test]
fn an_input_stays_under_every_name_though_trial_wrote_it() {
    let (_keep, folder) = folder();
    let file = folder.put("plan", b"input").unwrap();
    let [hard, soft] = ["hard", "soft"].map(|name| folder.path().join(name));
    fs::hard_link(&file, &hard).unwrap();
    symlink(&file, &soft).unwrap();
    input::read(&soft).unwrap();

    assert!(matches!(folder.check(&["plan"]), Err(OutputError::Input(_))));
    for path in [file, hard, soft] {
        assert!(named::empty(&path).is_err() && named::replace(&path, &mut |_| Ok(())).is_err());
    }
    folder.clear(&["*"]).unwrap();
    assert_eq!(read(&folder, "plan").unwrap(), "input");
}

#[test]
fn a_growing_file_is_known_by_its_start_until_it_is_sealed() {
    let (_keep, folder) = folder();
    let log = folder.reserve("brokers/a.log").unwrap();
    let is_own = |text: &str| {
        fs::write(&log, text).unwrap();
        folder.check(&["brokers/a.log"]).is_ok()
    };
    assert_eq!(["", "[2026-01-01] INFO", "   0.25 INFO"].map(is_own), [true, false, true]);

    folder.seal(&["brokers/*"]).unwrap();
    assert_eq!(["   0.25 INFO", "   0.25 INFO, look here"].map(is_own), [true, false]);
}

#[test]
fn a_link_or_a_strange_ledger_is_in_the_way() {
    let (_keep, folder) = folder();
    let (link, target) = (folder.put("a", b"same").unwrap(), folder.path().join("moved"));
    fs::rename(&link, &target).unwrap();
    symlink(&target, &link).unwrap();
    assert!(matches!(folder.put("a", b"new"), Err(OutputError::Foreign(_))));

    fs::write(folder.path().join(LEDGER), "mine").unwrap();
    assert!(matches!(folder.put("b", b"new"), Err(OutputError::Foreign(_))));
    assert_eq!([LEDGER, "moved"].map(|name| read(&folder, name).unwrap()), ["mine", "same"]);
}

#[test]
fn a_named_file_keeps_its_link_and_its_permissions() {
    let (_keep, folder) = folder();
    let [file, link] = ["file", "link"].map(|name| folder.path().join(name));
    symlink(&file, &link).unwrap();
    named::replace(&link, &mut |out| out.write_all(b"first")).unwrap();
    fs::set_permissions(&file, fs::Permissions::from_mode(0o600)).unwrap();
    named::replace(&link, &mut |out| out.write_all(b"second")).unwrap();

    assert_eq!(read(&folder, "file").unwrap(), "second");
    assert_eq!(file.metadata().unwrap().permissions().mode() & 0o777, 0o600);
}

#[test]
fn commands_at_once_do_not_take_each_others_files_for_the_users() {
    let (_keep, folder) = folder();
    let folder = &folder;
    std::thread::scope(|scope| {
        for writer in 0..4 {
            scope.spawn(move || {
                for round in 0..100 {
                    folder.check(&["a"]).and_then(|()| folder.clear(&["a"])).unwrap();
                    folder.put("a", &[writer, round]).unwrap();
                }
            });
        }
    });
    assert_eq!(folder.list(&["a"]).unwrap().0, ["a"]);
}
