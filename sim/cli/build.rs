//! Embeds the git commit and the build's name in the binary.

use std::env;
use std::path::Path;
use std::process::Command;

fn main() {
    // `logs/HEAD` changes on every commit and checkout. Source archives have no git metadata.
    println!("cargo:rerun-if-changed=../../.git/logs/HEAD");
    println!("cargo:rerun-if-changed=../../.git/HEAD");

    let described =
        Command::new("git").args(["describe", "--always", "--dirty", "--abbrev=12", "--exclude=*"]).output();
    let commit = described
        .ok()
        .filter(|output| output.status.success())
        .and_then(|output| String::from_utf8(output.stdout).ok())
        .map_or("unknown".to_owned(), |text| text.trim().to_owned());
    println!("cargo:rustc-env=TRIAL_COMMIT={commit}");
    println!("cargo:rustc-env=TRIAL_BUILD={}", build_name());
}

/// Cargo's `PROFILE` is only `debug` or `release`, so the name comes from `NAME/build/PACKAGE/out`.
#[allow(clippy::disallowed_methods, reason = "Cargo talks to a build script through its environment")]
fn build_name() -> String {
    if env::var("CARGO_ENCODED_RUSTFLAGS").is_ok_and(|flags| flags.contains("profile-use")) {
        return "pgo".to_owned();
    }

    let out = env::var_os("OUT_DIR").unwrap_or_default();
    let profile = Path::new(&out).iter().rev().skip_while(|folder| *folder != "build").nth(1);
    profile.map_or("unknown".to_owned(), |name| name.to_string_lossy().into_owned())
}
