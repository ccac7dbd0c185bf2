//! Runs the shell commands of `exec` faults and captures their output.

use std::fs::File;
use std::io::{self, Read, Seek, SeekFrom};
use std::os::unix::process::CommandExt;
use std::process::{Child, Command, ExitStatus, Stdio};

use trial_node::{Span, Time};
use trial_scenarios::secret::Mask;

/// The number of trailing output bytes to keep.
const OUTPUT_MAX: u64 = 4_000;

/// A running command.
pub(crate) struct RunningCommand {
    command: String,
    child: Child,
    /// A file rather than a pipe, because a server started by the command inherits it and keeps writing after
    /// we stop reading.
    output: File,
    began: Time,
    /// True once we have asked the command to terminate.
    is_over: bool,
}

/// The result of a command.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Ended {
    /// True if the command exited with 0 or we terminated it.
    pub succeeded: bool,
    /// The command, its exit status and its output.
    pub what: String,
}

/// Starts a command verbatim in a shell, in the current directory and with extra environment variables.
///
/// # Errors
/// A failed [`Ended`] if the command cannot be started.
pub(crate) fn start(
    command: &str,
    environment: &[(&str, String)],
    now: Time,
) -> Result<RunningCommand, Ended> {
    let begin = || {
        let output = tempfile::tempfile()?;
        let mut shell = Command::new("sh");
        // Use a separate process group so that Ctrl-C cannot kill a heal command.
        shell.arg("-c").arg(command).process_group(0);
        shell.envs(environment.iter().map(|(name, value)| (name, value)));
        shell.stdin(Stdio::null()).stdout(output.try_clone()?).stderr(output.try_clone()?);
        let child = shell.spawn()?;
        tracing::debug!("process {} started: the command of a fault", child.id());
        Ok((child, output))
    };
    let command = command.trim().to_owned();
    match begin() {
        Ok((child, output)) => Ok(RunningCommand { command, child, output, began: now, is_over: false }),
        Err(error) => {
            let error: io::Error = error;
            Err(Ended { succeeded: false, what: format!("`{command}` cannot be started: {error}") })
        }
    }
}

impl RunningCommand {
    /// Returns the result if the command has exited.
    pub fn ended(&mut self, now: Time) -> Option<Ended> {
        let how = self.child.try_wait().transpose()?;
        let succeeded = self.is_over || how.as_ref().is_ok_and(ExitStatus::success);
        let how = match how {
            Ok(_) if self.is_over => "because the fault expired".to_owned(),
            Ok(status) => format!("with {status}"),
            Err(error) => error.to_string(),
        };
        tracing::debug!("process {} ended {how}", self.child.id());
        let took = self.took(now);
        let said = self.said();
        Some(Ended { succeeded, what: format!("`{}` ended after {took} {how}{said}", self.command) })
    }

    /// Asks the command and its children to terminate.
    pub fn terminate(&mut self) {
        if std::mem::replace(&mut self.is_over, true) {
            return;
        }
        if let Some(group) = i32::try_from(self.child.id()).ok().and_then(rustix::process::Pid::from_raw) {
            // The process may have exited already.
            rustix::process::kill_process_group(group, rustix::process::Signal::TERM).ok();
        }
    }

    /// Describes a command that is still running.
    pub fn still_runs(&mut self, now: Time) -> String {
        let took = self.took(now);
        let said = self.said();
        format!("`{}` is still running after {took} and was left alone{said}", self.command)
    }

    fn took(&self, now: Time) -> String {
        let Span(ns) = now.since(self.began);
        format!("{}.{} s", ns / 1_000_000_000, ns / 100_000_000 % 10)
    }

    /// Returns the end of the output as a single line, without secrets.
    fn said(&mut self) -> String {
        let mut said = Vec::new();
        let len = self.output.seek(SeekFrom::End(0)).unwrap_or(0);
        let from = SeekFrom::Start(len.saturating_sub(OUTPUT_MAX));
        let read = self.output.seek(from).and_then(|_| self.output.read_to_end(&mut said));
        let said = String::from_utf8_lossy(&said);

        // If the cut fell into a PEM block, nothing would recognize the rest of it as a key.
        let cut_block = said.find("-----END ").filter(|end| !said[..*end].contains("-----BEGIN "));
        // Nor would the rest of a line that has lost its `password:`.
        let cut_line = said.trim_end().find('\n').filter(|_| len > OUTPUT_MAX);
        let said = Mask::default().command_output(&said[cut_block.or(cut_line).unwrap_or(0)..]);

        let lines: Vec<&str> = said.lines().map(str::trim_end).filter(|line| !line.is_empty()).collect();
        if read.is_err() || lines.is_empty() { String::new() } else { format!(": {}", lines.join(" / ")) }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn run(command: &str) -> Ended {
        let environment = [("TRIAL_PREFIX", "trial-1-".to_owned())];
        let mut task = start(command, &environment, Time::ZERO).unwrap_or_else(|ended| panic!("{ended:?}"));
        loop {
            if let Some(ended) = task.ended(Time(1_500_000_000)) {
                return ended;
            }
            std::thread::yield_now();
        }
    }

    #[test]
    fn commands_run_verbatim() {
        let ended = run("echo \"$TRIAL_PREFIX\" '$HOME'; echo oh >&2");
        let what = "`echo \"$TRIAL_PREFIX\" '$HOME'; echo oh >&2` ended after 1.5 s with exit status: 0: trial-1- $HOME / oh";
        assert_eq!(ended, Ended { succeeded: true, what: what.to_owned() });
        let ended = run("false\n");
        assert_eq!(
            (ended.succeeded, ended.what.as_str()),
            (false, "`false` ended after 1.5 s with exit status: 1")
        );
    }

    #[test]
    fn secrets_in_the_output_are_hidden() {
        let ended = run("printf 'user: a\\npass%s: %s\\nok' word $((6*7))");
        assert!(ended.what.ends_with(": user: a / password: (hidden) / ok"), "{ended:?}");
    }

    #[test]
    fn the_rest_of_a_secret_that_was_cut_is_dropped() {
        let key = "echo -----BEGIN KEY-----; seq 1000000 1001000; echo -----END KEY-----; echo ok";
        assert!(run(key).what.ends_with("0: -----END KEY----- / ok"), "{:?}", run(key));

        let line = "printf 'token: '; seq -s '' 1000000 1001000; echo ok";
        assert!(run(line).what.ends_with("0: ok"), "{:?}", run(line));
    }

    #[test]
    fn does_not_wait_for_background_children() {
        let ended = run("sleep 5 & echo $!");
        assert!(ended.succeeded, "{ended:?}");
        let left = ended.what.rsplit(' ').next().expect("it has said which");
        Command::new("kill").arg(left).status().expect("there is such a command");
    }
}
