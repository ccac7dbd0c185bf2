use std::fs;

use super::*;

#[test]
fn a_command_that_cannot_start_gets_its_fix() {
    let folder = tempfile::tempdir().unwrap();
    fs::write(folder.path().join("plain.py"), "").unwrap();

    for (program, fix) in [
        ("no-such-program", "no such command: `no-such-program`; check its spelling"),
        ("python app.py", "as separate words"),
        ("plain.py", "write `./plain.py`"),
        ("./plain.py", "is not executable; run `chmod +x`"),
        ("./", "is a folder"),
        ("a\0b", "cannot start"),
    ] {
        let launch =
            Launch { program: program.into(), folder: Some(folder.path().into()), ..Launch::default() };
        let message = Process::start(&keeper(), &launch, None).err().unwrap().to_string();
        assert!(message.contains(fix), "{message}");
    }
}

#[test]
fn a_missing_folder_is_not_taken_for_a_missing_command() {
    let launch = Launch { folder: Some("/no/such/folder".into()), ..shell("true") };
    let message = Process::start(&keeper(), &launch, None).err().unwrap().to_string();
    assert!(message.starts_with("no such folder: `/no/such/folder`"), "{message}");
}

#[test]
fn the_command_gets_its_folder_and_variables() {
    let env = vec![("GREETING".into(), "a b".into())];
    let launch =
        Launch { env, folder: Some("/".into()), ..shell("echo $GREETING $CARGO_PKG_NAME; pwd; exit 3") };
    let (exit, lines) = run_out(&mut Process::start(&keeper(), &launch, None).unwrap());

    assert_eq!(lines, ["a b trial-process", "/"]);
    assert_eq!(exit.to_string(), "exited with code 3");
}

#[test]
fn a_signal_is_named() {
    assert_eq!(run_out(&mut start("kill -USR1 0")).0.to_string(), "was ended by SIGUSR1");
}
