//! Simple commands: assignments, the shell's builtins, and the few programs that scripts compute with.

use std::rc::Rc;

use super::syntax::Simple;
use super::tokens::{Token, tokens};
use super::words::{name_length, range};
use super::{Entry, Invocation, Jump, Shell, Status, UNKNOWN, Variable, is_known};

const DECLARATIONS: [&str; 5] = ["export", "local", "declare", "readonly", "typeset"];
const SHELLS: [&str; 5] = ["sh", "bash", "ash", "dash", "zsh"];
/// Programs that may mention another program without starting it.
const PASSIVE: [&str; 12] =
    ["printf", "which", "type", "ls", "chmod", "chown", "cp", "mv", "ln", "cat", "find", "rm"];

impl Shell<'_> {
    pub(super) fn simple(&mut self, simple: &Simple) -> Status {
        let outputs = Vec::from_iter(simple.outputs.iter().map(|target| self.expand_one(target)));
        for path in &outputs {
            self.edit(path);
        }

        let count = simple.words.iter().take_while(|word| assignment(word).is_some()).count();
        let (assignments, words) = simple.words.split_at(count);
        if let Some((keyword, names)) =
            words.split_first().filter(|(first, _)| DECLARATIONS.contains(&&***first))
        {
            self.declare(keyword, names);
            return Status::Success;
        }

        let piped = self.input.take();
        let words = self.expand_all(words);
        let input = simple.here_string.as_ref().map(|word| self.expand_one(word)).or(piped);
        let input = input.or_else(|| {
            let path = self.expand_one(simple.input.as_ref()?);
            // `read` in a loop would get the same line for ever.
            self.read_file(&path).filter(|_| words.first().is_some_and(|program| program != "read"))
        });
        let scope = self.locals.len();
        for word in assignments {
            if !words.is_empty() {
                self.declare("local", std::slice::from_ref(word));
                self.exported.insert(word[..name_length(word)].to_owned());
            } else {
                self.assign(word);
            }
        }

        self.input = input;
        let status = self.call(&words);
        self.leave_scope(scope);
        if let Some(path) = outputs.first() {
            self.write_file(path, simple.appends);
        }
        status
    }

    fn edit(&mut self, path: &str) {
        if path.ends_with(".properties") {
            self.trace.edited.insert(file_name(path).to_owned());
        }
    }

    fn declare(&mut self, keyword: &str, words: &[String]) {
        for word in words.iter().filter(|word| !word.starts_with('-')) {
            let name = &word[..name_length(word)];
            match keyword {
                "export" => drop(self.exported.insert(name.to_owned())),
                "local" => self.locals.push((name.to_owned(), self.variables.get(name).cloned())),
                _ => {}
            }

            if keyword == "local" && name == word {
                self.set(name, String::new());
            }
            self.assign(word);
        }
    }

    fn leave_scope(&mut self, start: usize) {
        for (name, hidden) in self.locals.split_off(start).into_iter().rev() {
            match hidden {
                Some(value) => self.variables.insert(name, value),
                None => self.variables.remove(&name),
            };
        }
    }

    fn assign(&mut self, word: &str) {
        let Some(Assignment { name, index, appends, value }) = assignment(word) else { return };
        let known = self.variables.get(name).filter(|_| appends || index.is_some());
        let mut entries = known.map_or(Vec::new(), |entries| entries.to_vec());
        self.spend(entries.len() / 16);

        if let Some(list) = value.strip_prefix('(').and_then(|list| list.strip_suffix(')')) {
            for token in tokens(list).unwrap_or_default() {
                let Token::Word(element) = token else { continue };
                if let Some((key, value)) = element.strip_prefix('[').and_then(|rest| rest.split_once("]=")) {
                    entries.push(Entry { key: self.expand_one(key), value: self.expand_one(value) });
                    continue;
                }
                for value in self.expand_all(&[element]) {
                    entries.push(Entry { key: entries.len().to_string(), value });
                }
            }
        } else {
            let key = self.expand_one(index.unwrap_or("0"));
            let old = entries.extract_if(.., |entry| entry.key == key).last().filter(|_| appends);
            let value = old.map_or(String::new(), |entry| entry.value) + &self.expand_one(value);
            entries.push(Entry { key, value });
        }
        self.variables.insert(name.to_owned(), Rc::new(entries));
    }

    /// Follows a command whose words are expanded.
    pub(super) fn call(&mut self, words: &[String]) -> Status {
        self.output = None;
        // A document may have a `$` of its own.
        let document = self.input.take();
        let input = document.clone().filter(|input| is_known(input));
        let Some((program, arguments)) = words.split_first() else { return Status::Likely };
        if let Some(body) = self.functions.get(program).cloned() {
            let scope = self.locals.len();
            let outer = std::mem::replace(&mut self.arguments, arguments.to_vec());
            let status = self.run(&body);

            self.arguments = outer;
            self.leave_scope(scope);
            self.output = None;
            return if self.jump.take_if(|jump| *jump == Jump::Return).is_some() {
                Status::Unknown
            } else {
                status
            };
        }

        let texts: Vec<&str> = arguments.iter().map(String::as_str).collect();
        match (file_name(program), &texts[..]) {
            ("true" | ":", _) => return Status::Success,
            ("false", _) => return Status::FailingPart,
            ("[" | "[[", [condition @ .., _]) | ("test", condition) => return test(condition),
            ("grep" | "egrep" | "pgrep", _) | ("command", ["-v", ..]) => return Status::Unknown,
            ("read" | "mapfile" | "readarray", _) => return self.read(&texts, input),
            ("eval", _) => return self.run_script(&texts.join(" ")),
            ("exit", _) => self.jump = Some(Jump::Exit),
            ("return", _) => self.jump = Some(Jump::Return),
            ("break", _) => self.jump = Some(Jump::Break),
            ("continue", _) => self.jump = Some(Jump::Continue),
            ("set", ["--", ..]) => self.arguments = arguments[1..].to_vec(),
            ("shift", _) => {
                let count = texts.first().and_then(|count| count.parse().ok()).unwrap_or(1);
                self.arguments.drain(..self.arguments.len().min(count));
            }
            ("unset", _) => self.variables.retain(|name, _| !texts.contains(&name.as_str())),
            ("echo", ["-e", text]) | ("printf", [text]) => self.output = Some(text.replace("\\n", "\n")),
            ("cat", []) => self.output = document,
            ("cat", [path]) => self.output = self.read_file(path),
            ("echo", _) => self.output = Some(texts.join(" ")).filter(|text| !text.starts_with('-')),
            ("seq", [last]) => self.output = range("1", last).map(|numbers| numbers.join("\n")),
            ("seq", [first, last]) => self.output = range(first, last).map(|numbers| numbers.join("\n")),
            ("cut", _) => self.output = input.and_then(|line| cut(&line, &texts.concat())),
            ("sed", [flags @ .., path])
                if path.ends_with(".json") && flags.iter().any(|it| it.starts_with("-i")) =>
            {
                self.write_file(path, false)
            }
            ("sed" | "tee" | "cp" | "mv", [.., path]) => self.edit(path),
            ("source" | ".", [path, ..]) => {
                if let Some(script) = self.script(path) {
                    self.run_script(&script);
                }
            }
            (name, _) if PASSIVE.contains(&name) => {}
            (name, _) if name == "let" || program.starts_with("((") => return self.forget_counters(words),
            _ if program.starts_with("[[") => return Status::Unknown,
            _ => return self.start(words, document.as_deref()),
        }
        Status::Likely
    }

    /// Follows a program. Wrappers such as `exec`, `timeout` and `wait-for-it.sh` are looked through.
    fn start(&mut self, words: &[String], input: Option<&str>) -> Status {
        let is_named = |word: &String| self.container.programs.iter().any(|program| word.contains(program));
        let has_topic = words.iter().any(|word| word.starts_with("--topic"));
        self.trace.is_incomplete |= has_topic && !is_known(&words[0]) && !words.iter().any(is_named);

        for (at, word) in words.iter().enumerate().filter(|(_, word)| !word.contains(char::is_whitespace)) {
            let arguments = &words[at + 1..];
            if self.container.programs.iter().any(|program| word.contains(program)) && !word.contains(':') {
                self.record(&words[at..]);
                let is_question = arguments.iter().any(|word| word == "--describe");
                return if is_question { Status::Unknown } else { Status::Likely };
            }

            if matches!(file_name(word), "curl" | "wget") {
                self.request(arguments, input);
                return Status::Likely;
            }

            let before = self.trace.calls.len();
            if SHELLS.contains(&file_name(word)) {
                let has_text =
                    |flag: &String| flag.starts_with('-') && !flag.starts_with("--") && flag.contains('c');
                if let Some(flag) = arguments.iter().position(has_text) {
                    let rest = &arguments[flag + 1..];
                    let script = rest.iter().position(|word| !word.starts_with('-') && word != "pipefail");
                    let rest = &rest[script.unwrap_or(rest.len())..];
                    return self
                        .child(rest.first().map_or("", String::as_str), rest.get(2..).unwrap_or_default());
                }
            } else if (at == 0 || word.ends_with(".sh") || SHELLS.contains(&file_name(&words[at - 1])))
                && let Some(script) = self.script(word)
            {
                let status = self.child(&script, arguments);
                if self.trace.calls.len() > before {
                    return status;
                }
            }
        }
        Status::Likely
    }

    fn script(&mut self, path: &str) -> Option<String> {
        let script = self.read_file(path);
        if script.is_none() && path.ends_with(".sh") && !file_name(path).starts_with("kafka-") {
            self.trace.missing.insert(file_name(path).to_owned());
        }
        script
    }

    fn child(&mut self, script: &str, arguments: &[String]) -> Status {
        self.in_subshell(|shell| {
            shell.arguments = arguments.to_vec();
            shell.variables.retain(|name, _| shell.exported.contains(name) && name != "IFS");
            shell.run_script(script)
        })
    }

    fn record(&mut self, words: &[String]) {
        self.spend(self.exported.len() / 4);
        let exported =
            self.exported.iter().filter_map(|name| Some((name.clone(), self.variable(name)?.to_owned())));
        let call = Invocation {
            words: words.to_vec(),
            environment: exported.collect(),
            is_certain: self.is_certain,
        };
        self.trace.calls.push(call);
    }

    fn read(&mut self, arguments: &[&str], input: Option<String>) -> Status {
        let (flags, names): (Vec<&str>, Vec<&str>) = arguments.iter().partition(|word| word.starts_with('-'));
        let Some(line) = input.filter(|line| {
            !line.contains('\n') && flags.iter().all(|flag| ["-r", "-a", "-ra"].contains(flag))
        }) else {
            for name in names {
                self.set(name, UNKNOWN.to_owned());
            }
            return Status::Unknown;
        };

        let separators = self.separators();
        let fills_array = flags.iter().any(|flag| flag.contains('a'));
        let mut rest = line.as_str();
        let mut values = Vec::new();
        while !rest.is_empty() {
            rest = rest.trim_matches(|c: char| c.is_whitespace() && separators.contains(&c));
            let is_last = !fills_array && values.len() + 1 == names.len();
            let (value, after) = rest.split_once(&separators[..]).filter(|_| !is_last).unwrap_or((rest, ""));
            values.push(value.to_owned());
            rest = after;
        }

        for (index, name) in names.iter().enumerate() {
            if fills_array {
                self.variables.insert((*name).to_owned(), array(&values));
            } else {
                self.set(name, values.get(index).cloned().unwrap_or_default());
            }
        }
        Status::Success
    }

    /// Makes the variables that `((...))` or `let` assigns unknown.
    fn forget_counters(&mut self, words: &[String]) -> Status {
        let text = words.concat().replace(' ', "");
        for part in text.split(['(', ';', ',']).map(|part| part.trim_start_matches("let")) {
            let bare = part.trim_start_matches(['+', '-']);
            let (name, rest) = bare.split_at(name_length(bare));
            if bare != part || (rest.starts_with(['=', '+', '-', '*']) && !rest.starts_with("==")) {
                self.set(name, UNKNOWN.to_owned());
            }
        }
        Status::Unknown
    }
}

/// `name=value`, `name+=value` or `name[index]=value`.
struct Assignment<'a> {
    name: &'a str,
    index: Option<&'a str>,
    appends: bool,
    value: &'a str,
}

fn assignment(word: &str) -> Option<Assignment<'_>> {
    let (name, rest) = word.split_at(name_length(word));
    let indexed = rest.strip_prefix('[').and_then(|rest| rest.split_once(']'));
    let rest = indexed.map_or(rest, |(_, rest)| rest);
    let value = rest.strip_prefix('=').or(rest.strip_prefix("+=")).filter(|_| !name.is_empty())?;
    Some(Assignment { name, index: indexed.map(|(index, _)| index), appends: rest.starts_with('+'), value })
}

fn array(values: &[String]) -> Variable {
    let entries = values
        .iter()
        .enumerate()
        .map(|(index, value)| Entry { key: index.to_string(), value: value.clone() });
    Rc::new(entries.collect())
}

fn file_name(path: &str) -> &str {
    path.rsplit('/').next().unwrap_or(path)
}

/// Decides the conditions of `test` that compare texts or numbers.
fn test(condition: &[&str]) -> Status {
    let holds = || match *condition {
        _ if !condition.iter().all(|word| is_known(word) && !word.contains('*')) => None,
        ["-z"] | ["-z", ""] => Some(true),
        ["-z", _] | [] => Some(false),
        ["-n", text] => Some(!text.is_empty()),
        [text] if text != "-n" => Some(!text.is_empty()),
        [left, "=" | "==", right] => Some(left == right),
        [left, "!=", right] => Some(left != right),
        [left, operator, right] => {
            let order = left.parse::<i64>().ok()?.cmp(&right.parse().ok()?);
            match operator {
                "-eq" => Some(order.is_eq()),
                "-ne" => Some(order.is_ne()),
                "-lt" => Some(order.is_lt()),
                "-le" => Some(order.is_le()),
                "-gt" => Some(order.is_gt()),
                "-ge" => Some(order.is_ge()),
                _ => None,
            }
        }
        _ => None,
    };
    holds().map_or(Status::Unknown, |holds| if holds { Status::Success } else { Status::FailingPart })
}

/// Computes `cut -dX -fN`, whose options are given without spaces.
fn cut(line: &str, options: &str) -> Option<String> {
    let (delimiter, field) = options.strip_prefix("-d")?.split_once("-f").filter(|_| !line.contains('\n'))?;
    let field = line.split(delimiter).nth(field.parse::<usize>().ok()?.checked_sub(1)?);
    Some(if line.contains(delimiter) { field.unwrap_or_default() } else { line }.to_owned())
}
