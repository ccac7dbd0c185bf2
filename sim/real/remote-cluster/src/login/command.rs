//! Reads credentials from a command or a file.
//!
//! `sasl.oauthbearer.token.command` is Trial's own property. It replaces every other source of tokens, and any callback
//! handler. The command runs through `sh -c`, and again for each new token. Its JSON may have `accessToken` in place of
//! `access_token`, and `expires_in`. Its standard error goes to the terminal and into no report.

use std::path::Path;
use std::process::Stdio;
use std::time::Duration;

use tokio::io::AsyncReadExt;
use tokio::process::Command;
use tokio::time::timeout;
use trial_text::decode_text;

use crate::certificates::read;

/// Time limit for a command.
const RUN_MAX: Duration = Duration::from_secs(60);
/// Size limit for a command's output.
const OUTPUT_MAX: u64 = 1 << 20;

/// Runs a shell command and returns what it prints. The command and its output may hold secrets, so errors
/// quote neither, and its standard error goes straight to ours. `name` is the setting that has the command.
pub(super) async fn output(name: &str, command: &str) -> Result<String, String> {
    tracing::debug!("running the command of {name}");
    let run = async {
        let mut shell = Command::new("sh");
        shell.arg("-c").arg(command).stdin(Stdio::null()).stdout(Stdio::piped()).kill_on_drop(true);
        let mut child = shell.spawn()?;

        let mut printed = Vec::new();
        child.stdout.take().expect("it is piped").take(OUTPUT_MAX).read_to_end(&mut printed).await?;
        std::io::Result::Ok((child.wait().await?, printed))
    };
    match timeout(RUN_MAX, run).await {
        Ok(Ok((status, printed))) if status.success() => Ok(decode_text(&printed).trim().to_owned()),
        Ok(Ok((status, _))) => Err(format!("{name} failed ({status}); run it by hand to see why")),
        Ok(Err(error)) => Err(format!("{name} cannot be run: {error}")),
        Err(_) => Err(format!("{name} did not finish within {} s", RUN_MAX.as_secs())),
    }
}

/// Reads a file that holds one token.
pub(super) fn file(path: impl AsRef<Path>) -> Result<String, String> {
    let bytes = read(path.as_ref())?;
    tracing::debug!("read a token from {}", path.as_ref().display());
    Ok(decode_text(&bytes).trim().to_owned())
}
