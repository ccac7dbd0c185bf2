use trial_process::{Line, RunError, run_to_end};

use super::*;

#[test]
fn lines_are_marked_repaired_and_cut() {
    let mut process = start(r"printf 'a\r\n\377\n%09000d\nlast' 0; echo oops >&2");
    wait_for(|| process.exit());
    let (errors, lines): (Vec<Line>, _) = process.take_lines().into_iter().partition(|line| line.is_error);
    let lines: Vec<String> = lines.into_iter().map(|line| line.text).collect();

    assert_eq!(errors, [Line { is_error: true, text: "oops".into(), is_whole: true }]);
    assert_eq!(lines, ["a", "\u{fffd}", &format!("{}…", "0".repeat(8192)), "last"]);
    assert_eq!(process.output_bytes(), 9015);
}

#[test]
fn a_flood_loses_its_oldest_lines() {
    let (_, lines) = run_out(&mut start("yes $(printf %0999d 0) | head -n 20000; echo end"));

    assert_eq!(lines[0], format!("[Trial dropped {} lines]", 20_002 - lines.len()));
    assert_eq!(lines.last().unwrap(), "end");
}

#[test]
fn a_short_command_has_an_empty_stdin_and_ends_despite_its_children() {
    let captured =
        run_to_end(&keeper(), &shell("sleep 999 & cat; echo out; echo err >&2; exit 2"), PATIENCE).unwrap();
    assert_eq!(
        (captured.exit, &captured.stdout[..], &captured.stderr[..]),
        (Exit::Code(2), &b"out\n"[..], "err\n")
    );
}

#[test]
fn a_short_command_has_limits() {
    let slow = run_to_end(&keeper(), &shell("sleep 999"), Duration::from_millis(10));
    assert!(matches!(slow, Err(RunError::TimeLimit { .. })));

    let loud = run_to_end(&keeper(), &shell("cat /dev/zero"), PATIENCE);
    assert!(matches!(loud, Err(RunError::TooMuchOutput { .. })));
}
