//! Makes the GitHub workflow of `trial init --ci`.

use std::path::{Path, PathBuf};

use anyhow::{Context, Result, ensure};
use trial_user_files::fresh::NewFile;

const TEMPLATE: &str = include_str!("templates/workflow.yml");

const CAMPAIGN: &str = r#"      - run: trial-bin/trial campaign "$SCENARIO""#;

const TEST: &str = "      # Add the steps that build your application here.
      - uses: ./trial/sim/plugins/action
        with:
          binary: trial-bin/trial
          scenario: ${{ env.SCENARIO }}";

/// Returns the workflow that runs `file`. It goes to the top of the current repository, where GitHub looks for it.
pub fn for_file(file: &Path, is_test: bool) -> Result<NewFile> {
    let here = std::env::current_dir().context("cannot find the current folder")?;
    let mut ancestors = here.ancestors().enumerate();
    let (depth, top) = ancestors.find(|(_, folder)| folder.join(".git").exists()).unwrap_or((0, &here));

    let whole = resolved(&here.join(file));
    let inner = whole.strip_prefix(top).ok().with_context(|| {
        format!("{} is outside {}; run this command in the file's repository", file.display(), top.display())
    })?;

    // GitHub evaluates an expression even inside quotes.
    let scenario = format!("./{}", inner.display());
    ensure!(
        !scenario.contains("${{") && !scenario.contains(char::is_control),
        "{scenario:?}: a workflow cannot name a file with `${{{{` or a control character; choose another name"
    );

    let name = inner.with_extension("").to_string_lossy().replace(|c: char| !c.is_alphanumeric(), "-");
    let name = if name == "trial" { name } else { format!("trial-{name}") };
    // The user's text goes in last, so nothing in it is replaced. A string of JSON is one of YAML too.
    let text = TEMPLATE
        .replace("@NAME@", &name)
        .replace("@STEP@", if is_test { TEST } else { CAMPAIGN })
        .replace("@FILE@", &serde_json::to_string(&scenario)?);
    Ok(NewFile { path: format!("{}.github/workflows/{name}.yml", "../".repeat(depth)).into(), text })
}

/// Resolves links and `..` in those folders of a path that exist.
fn resolved(path: &Path) -> PathBuf {
    let below = |folder: &Path| Some(folder.canonicalize().ok()?.join(path.strip_prefix(folder).ok()?));
    path.ancestors().skip(1).find_map(below).unwrap_or_else(|| path.to_owned())
}
