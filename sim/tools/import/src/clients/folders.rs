//! Tells the files that a repository deploys from its tests, its builds' output and other people's code.
//!
//! A name alone shows little, since a service may be called `vendor` or `target`. So most rules also ask for a sign.

use std::path::Path;

use walkdir::DirEntry;

use crate::files::extension;

pub(super) const BUILDS: [&str; 8] = [
    "Cargo.toml",
    "build.gradle",
    "build.gradle.kts",
    "go.mod",
    "package.json",
    "pom.xml",
    "pyproject.toml",
    "requirements.txt",
];
const TESTS: &str = "__tests__ e2e test testdata tests";
const PACKAGES: &str = "node_modules site-packages venv";
/// The hidden folders of tools.
const OF_TOOLS: &str = ".angular .bloop .bundle .cache .cargo .devcontainer .git .github .gradle .hg .history .idea .m2 \
    .metals .mvn .mypy_cache .next .nox .npm .nuxt .pnpm-store .settings .svn .terraform .tox .venv .vs .vscode .yarn";
/// The files that mark a virtual environment, a cache, or Trial's own results.
const MARKS: &str = "pyvenv.cfg conda-meta CACHEDIR.TAG campaign.json";

fn is_among(names: &str, name: &str) -> bool {
    names.split_whitespace().any(|known| known == name)
}

/// Returns true for a folder whose files are not what the repository deploys.
pub(crate) fn is_foreign(entry: &DirEntry) -> bool {
    let folder = entry.path();
    // Java's packages may have any name.
    let mut inner = folder.ancestors().take(entry.depth());
    if entry.depth() == 0 || !folder.is_dir() || inner.any(|it| it.ends_with("src/main")) {
        return false;
    }

    let name = entry.file_name().to_string_lossy();
    let has = |names: &str| names.split(' ').any(|it| folder.join(it).exists());
    let is_beside = |names: &str| names.split(' ').any(|it| folder.with_file_name(it).is_file());
    let is_built = || is_beside(&BUILDS.join(" ")) || is_beside("build.sbt setup.py");
    let by_name = match &*name {
        "vendor" => {
            has("modules.txt autoload.php bundle") || (is_beside("Cargo.toml Gemfile") && !has("src"))
        }
        "target" | "build" | "dist" | "out" => is_built() && !has("src/main"),
        // Elsewhere it holds the scripts that start an application.
        "bin" => {
            has("Debug Release") || (is_beside("pom.xml build.gradle build.gradle.kts") && !has("src/main"))
        }
        "obj" => has("Debug Release project.assets.json"),
        name => {
            [TESTS, PACKAGES, OF_TOOLS].iter().any(|names| is_among(names, name))
                || name == "trial-report"
                || name.ends_with("Tests")
                || (name.starts_with("bazel-") && entry.path_is_symlink())
        }
    };
    by_name || has(MARKS) || (is_other_source_set(folder) && is_for_tests(&name))
}

/// Returns true for a folder beside a JVM project's `src/main`, such as `src/integrationTest`.
pub(super) fn is_other_source_set(folder: &Path) -> bool {
    let main = folder.with_file_name("main");
    folder != main
        && main.ends_with("src/main")
        && folder.is_dir()
        && ["java", "kotlin", "resources", "scala"].iter().any(|it| main.join(it).is_dir())
}

fn is_for_tests(source_set: &str) -> bool {
    source_set.to_lowercase().contains("test") || is_among("gatling integration it jmh", source_set)
}

pub(super) fn is_test(path: &Path) -> bool {
    let name = path.file_name().unwrap_or_default().to_string_lossy();
    let is_of_jvm = matches!(&*extension(path), "groovy" | "java" | "kt" | "scala");
    (name.starts_with("test_") && !is_of_jvm)
        || name == "conftest.py"
        || ["_test.", ".test.", ".spec.", "_spec.", "-spec."].iter().any(|it| name.contains(it))
}
