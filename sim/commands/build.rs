//! Embeds the git commit and the build's name in the binary.

use std::env;
use std::path::Path;
use std::process::Command;

/// The root of the checkout, from this package.
const ROOT: &str = "../..";

fn main() {
    // Cargo takes a missing file for a changed one, and would then compile at every start.
    println!("cargo:rerun-if-changed=build.rs");
    // `logs/HEAD` changes on every commit and checkout. A worktree or a submodule has both files elsewhere.
    for name in ["HEAD", "logs/HEAD"] {
        let file = git(&["rev-parse", "--git-path", name]).map(|file| Path::new(ROOT).join(file));
        if let Some(file) = file.filter(|file| file.exists()) {
            println!("cargo:rerun-if-changed={}", file.display());
        }
    }

    let commit = git(&["describe", "--always", "--dirty", "--abbrev=12", "--exclude=*"]);
    println!("cargo:rustc-env=TRIAL_COMMIT={}", commit.as_deref().unwrap_or("unknown"));
    println!("cargo:rustc-env=TRIAL_BUILD={}", build_name());
}

/// Asks Trial's own repository. A source archive has none, but may lie in another, whose hooks export its paths.
fn git(arguments: &[&str]) -> Option<String> {
    let mut git = Command::new("git");
    git.current_dir(ROOT).env_remove("GIT_INDEX_FILE").args(["--git-dir=.git", "--work-tree=."]);

    let output = git.args(arguments).output().ok().filter(|output| output.status.success())?;
    Some(String::from_utf8(output.stdout).ok()?.trim().to_owned())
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
