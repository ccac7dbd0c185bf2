//! Finds the name by which a person would call an application: its script, jar, class or program.

use std::path::Path;

/// Programs that start the command which follows their options.
const WRAPPERS: &str =
    "env exec nice nohup time timeout stdbuf taskset uv uvx poetry pipenv pdm hatch bundle npx";
/// Programs that run the file which follows their options. A version may be appended to their names.
const INTERPRETERS: &str =
    "python pypy node nodejs deno bun tsx ts-node ruby perl php dotnet go java scala kotlin";
const SHELLS: &str = "sh bash dash zsh";
/// Options of those programs that take the next word.
const WITH_VALUE: &str = "-cp -classpath --class-path -p --module-path --add-modules --add-opens --add-exports \
    -X -W -I -r --require --import --with --python -C -tags -ldflags";

/// Returns the name of a command that runs in `folder`.
pub fn of(command: &[String], folder: &Path) -> String {
    let words: Vec<&str> = command.iter().map(String::as_str).collect();
    let found = find(&words).or(words.first().copied()).unwrap_or_default();

    // `go run .` means the folder.
    let path = folder.join(found);
    let name = path.file_name().unwrap_or_default().to_string_lossy().replace(char::is_control, " ");
    if name.trim().is_empty() { "app".to_owned() } else { name }
}

fn find<'a>(words: &[&'a str]) -> Option<&'a str> {
    let (&first, rest) = words.split_first()?;
    let program = first.rsplit('/').next()?.trim_end_matches(|c: char| c.is_ascii_digit() || c == '.');
    let operands = operands(rest);
    let options = &rest[..rest.len() - operands.len()];

    if first.contains('=') {
        find(rest)
    } else if is_among(WRAPPERS, program) {
        find(operands)
    } else if is_among(SHELLS, program) && options.iter().any(|it| it.ends_with('c') && !it.starts_with("--"))
    {
        find(&last_command(operands.first()?))
    } else if options.iter().any(|option| matches!(*option, "-c" | "-e")) && is_among(INTERPRETERS, program) {
        Some(first)
    } else if program == "java" {
        let main = *operands.first()?;
        let is_file = options.contains(&"-jar") || main.ends_with(".java");
        if is_file { Some(main) } else { main.rsplit('.').next() }
    } else if is_among(INTERPRETERS, program) || is_among(SHELLS, program) {
        operands.first().copied().or(Some(first))
    } else {
        Some(first)
    }
}

/// Skips options, their values, and verbs such as `run`.
fn operands<'a, 'b>(mut words: &'b [&'a str]) -> &'b [&'a str] {
    while let Some((&word, rest)) = words.split_first() {
        let is_amount = word.trim_end_matches(['s', 'm']).parse::<u32>().is_ok();
        words = if is_among(WITH_VALUE, word) {
            rest.get(1..).unwrap_or_default()
        } else if word.starts_with(['-', '@']) || is_amount || matches!(word, "run" | "exec") {
            rest
        } else {
            break;
        };
    }
    words
}

/// Returns the words of a script's last command, roughly as a shell would split them.
fn last_command(script: &str) -> Vec<&str> {
    let commands = script.split([';', '\n']).flat_map(|line| line.split("&&"));
    let last = commands.filter(|command| !command.trim().is_empty()).last().unwrap_or_default();
    last.split_whitespace().map(|word| word.trim_matches(['"', '\''])).collect()
}

fn is_among(list: &str, word: &str) -> bool {
    list.split_whitespace().any(|known| known == word)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_application_is_named_after_what_was_written_for_it() {
        for (command, name) in [
            ("python|pipeline.py|--fast", "pipeline.py"),
            (".venv/bin/python3.12|-u|-X|dev|src/pipeline.py", "pipeline.py"),
            ("python|-m|shop.billing", "shop.billing"),
            ("python|-c|print(1)", "python"),
            ("uv|run|--with|confluent-kafka|app.py", "app.py"),
            ("env|A=1|timeout|60s|node|index.js", "index.js"),
            ("java|-Xmx1g|-jar|target/shop-1.0.jar|x", "shop-1.0.jar"),
            ("java|-cp|libs/*:.|com.shop.Billing|x", "Billing"),
            ("java|-cp|libs/*|Billing.java", "Billing.java"),
            ("go|run|./cmd/sink/", "sink"),
            ("go|run|.", "shop"),
            ("bash|start.sh", "start.sh"),
            ("sh|-ec|cd app && MODE=x exec python 'main.py' 2>&1", "main.py"),
            ("./target/debug/sink2|config.toml", "sink2"),
            ("java", "java"),
            ("/", "app"),
        ] {
            let words: Vec<String> = command.split('|').map(str::to_owned).collect();
            assert_eq!(of(&words, Path::new("/home/shop")), name, "{command}");
        }
    }
}
