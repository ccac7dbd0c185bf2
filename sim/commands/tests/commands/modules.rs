//! Holds the order of the command line's modules: each imports only those that are declared before it.

use std::fs;
use std::path::Path;

#[test]
fn modules_import_only_earlier_ones() {
    let sim = Path::new(env!("CARGO_MANIFEST_DIR")).parent().unwrap();
    for root in ["commands/src/lib.rs", "cli/src/main.rs"].map(|root| sim.join(root)) {
        let text = fs::read_to_string(&root).unwrap();
        let declared = text.lines().filter_map(|line| line.trim_start_matches("pub ").strip_prefix("mod "));
        let modules = Vec::from_iter(declared.map(|rest| rest.trim_end_matches(';')));
        assert!(modules.len() > 10, "{modules:?}");

        let mut wrong = Vec::new();
        for (position, module) in modules.iter().enumerate() {
            let imports = imports(&source(&root.with_file_name(module)));
            for later in &modules[position + 1..] {
                if imports.iter().any(|import| import == later) {
                    wrong.push(format!("{module} imports {later}"));
                }
            }
        }
        assert_eq!(wrong, [""; 0], "{}", root.display());
    }
}

/// Joins the files of a module.
fn source(module: &Path) -> String {
    let mut text = fs::read_to_string(module.with_extension("rs")).unwrap_or_default();
    for entry in fs::read_dir(module).into_iter().flatten() {
        text += &source(&entry.unwrap().path().with_extension(""));
    }
    text
}

/// Lists the names that follow `crate::`, alone or in braces.
fn imports(source: &str) -> Vec<String> {
    let mut names = Vec::new();
    for rest in source.split("crate::").skip(1) {
        let paths = match rest.strip_prefix('{') {
            Some(list) => list.split(';').next().unwrap().split(',').collect(),
            None => vec![rest],
        };
        for path in paths {
            names.push(path.trim().chars().take_while(|c| c.is_alphanumeric() || *c == '_').collect());
        }
    }
    names
}
