//! Follows a shell script on paper, to learn which programs it calls with which arguments. Nothing is run.
//!
//! A value that only a real run could tell keeps a `$` in its text, as no name or number of Kafka's does.

mod builtins;
mod files;
mod syntax;
mod tokens;
mod words;

use std::rc::Rc;

use trial_sorted::{SortedMap, SortedSet};
use trial_text::wildcard::matches;

use syntax::{Arm, Command, Link};

pub use words::name_length;

const UNKNOWN: &str = "$(?)";
/// The work for one script, in commands and words.
const STEPS_MAX: usize = 300_000;
const NESTING_MAX: u32 = 150;
const ROUNDS_MAX: u32 = 200;

/// The visible effects of a script.
#[derive(Debug, Default)]
pub struct Trace {
    /// The calls of the programs that were asked for.
    pub calls: Vec<Invocation>,
    /// The HTTP requests that have a body.
    pub uploads: Vec<Upload>,
    /// The files that the script writes, each with its text if that is known.
    pub files: SortedMap<String, Option<String>>,
    /// The names of the `.properties` files that the script writes or edits.
    pub edited: SortedSet<String>,
    /// The scripts that it starts and that could not be found.
    pub missing: SortedSet<String>,
    /// True if a part was too complex to follow.
    pub is_incomplete: bool,
}

/// One start of a program.
#[derive(Debug)]
pub struct Invocation {
    /// The program and its arguments.
    pub words: Vec<String>,
    /// The exported variables.
    pub environment: SortedMap<String, String>,
    /// False if it depends on a condition that only a real run could decide.
    pub is_certain: bool,
}

/// A request of `curl` or `wget`.
#[derive(Debug)]
pub struct Upload {
    /// The address, as the script has it.
    pub url: String,
    /// `None` if its file was not found.
    pub body: Option<String>,
}

/// The surroundings of a script.
pub struct Container<'a> {
    /// The variables with which it starts.
    pub environment: &'a SortedMap<String, String>,
    /// Reads a file by its path in the container.
    pub read: &'a dyn Fn(&str) -> Option<String>,
    /// Lists the names in a folder of the container.
    pub list: &'a dyn Fn(&str) -> Vec<String>,
    /// Parts of the paths of the programs whose calls are wanted.
    pub programs: &'a [&'a str],
}

impl Container<'_> {
    /// Follows a program and its arguments, such as `bash -c SCRIPT`.
    pub fn follow(&self, words: &[String]) -> Trace {
        let mut shell = Shell {
            container: self,
            trace: Trace::default(),
            variables: SortedMap::new(),
            exported: self.environment.keys().cloned().collect(),
            locals: Vec::new(),
            functions: SortedMap::new(),
            arguments: Vec::new(),
            input: None,
            output: None,
            jump: None,
            is_certain: true,
            steps: 0,
            depth: 0,
        };
        for (name, value) in self.environment {
            shell.set(name, value.clone());
        }

        shell.call(words);
        shell.trace
    }
}

/// Returns true unless a part of the text is only known at run time.
pub fn is_known(text: &str) -> bool {
    !text.contains('$')
}

/// The outcome of a command.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Status {
    Success,
    FailingPart,
    /// A program that is meant to succeed.
    Likely,
    /// A question about the running system.
    Unknown,
}

/// An early end of a round, a loop, a function or a script.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Jump {
    Continue,
    Break,
    Return,
    Exit,
}

/// An element of an array. A plain variable has one, with the key 0.
#[derive(Clone, PartialEq, Eq)]
struct Entry {
    key: String,
    value: String,
}

type Variable = Rc<Vec<Entry>>;

struct Shell<'a> {
    container: &'a Container<'a>,
    trace: Trace,
    variables: SortedMap<String, Variable>,
    exported: SortedSet<String>,
    /// The values that `local` has hidden.
    locals: Vec<(String, Option<Variable>)>,
    functions: SortedMap<String, Rc<Command>>,
    arguments: Vec<String>,
    /// The standard input of the next command, if it is known.
    input: Option<String>,
    /// The standard output of the last command, if it is known.
    output: Option<String>,
    jump: Option<Jump>,
    is_certain: bool,
    steps: usize,
    depth: u32,
}

impl Shell<'_> {
    fn variable(&self, name: &str) -> Option<&str> {
        Some(&self.variables.get(name)?.first()?.value)
    }

    fn set(&mut self, name: &str, value: String) {
        self.variables.insert(name.to_owned(), Rc::new(vec![Entry { key: "0".to_owned(), value }]));
    }

    /// Returns false once the script has had its share of work.
    fn spend(&mut self, steps: usize) -> bool {
        self.steps += steps;
        self.trace.is_incomplete |= self.steps > STEPS_MAX;
        self.steps <= STEPS_MAX
    }

    /// Takes a step that may recurse.
    fn nested<T>(&mut self, step: impl FnOnce(&mut Self) -> T) -> Option<T> {
        self.trace.is_incomplete |= self.depth == NESTING_MAX;
        if self.depth == NESTING_MAX || !self.spend(1) {
            return None;
        }

        self.depth += 1;
        let result = step(self);
        self.depth -= 1;
        Some(result)
    }

    fn run_script(&mut self, script: &str) -> Status {
        let before = self.trace.calls.len();
        let command = syntax::parse(script).filter(|_| self.spend(script.len() / 16));
        let status = command.as_ref().map_or(Status::Unknown, |command| self.run(command));

        // Commands in a here-document are not followed.
        let is_wanted = self.container.programs.iter().any(|program| script.contains(program));
        let is_hidden = script.contains("<<") && self.trace.calls.len() == before;
        self.trace.is_incomplete |= is_wanted && (command.is_none() || is_hidden);
        status
    }

    fn run(&mut self, command: &Command) -> Status {
        self.nested(|shell| shell.run_unguarded(command)).unwrap_or(Status::Unknown)
    }

    fn run_unguarded(&mut self, command: &Command) -> Status {
        if !matches!(command, Command::Simple(_)) {
            self.input = None;
        }

        match command {
            Command::Simple(simple) => return self.simple(simple),
            Command::List(commands) => return self.list(commands),
            Command::Not(inner) => {
                return match self.run(inner) {
                    Status::Success => Status::FailingPart,
                    Status::FailingPart => Status::Success,
                    _ => Status::Unknown,
                };
            }
            Command::Subshell(inner) => return self.in_subshell(|shell| shell.run(inner)),
            Command::If { condition, then, otherwise } => match self.run(condition) {
                _ if self.jump.is_some() => {}
                Status::Success => return self.run(then),
                Status::FailingPart => return self.run(otherwise),
                _ => {
                    self.maybe(&[then, otherwise]);
                    return Status::Unknown;
                }
            },
            Command::For { name, words, body } => {
                let words = self.expand_all(words);
                for value in self.with_matching_files(words) {
                    self.set(name, value);
                    if !self.round(body) {
                        break;
                    }
                }
            }
            Command::While { condition, body } => self.repeat(condition, body),
            Command::Case { word, arms } => self.case(word, arms),
            Command::Function { name, body } => drop(self.functions.insert(name.clone(), body.clone())),
        }
        self.output = None;
        Status::Likely
    }

    fn list(&mut self, commands: &[(Link, Command)]) -> Status {
        let mut status = Status::Likely;
        for (link, command) in commands {
            match (link, status) {
                _ if self.jump.is_some() => break,
                (Link::And, Status::FailingPart) | (Link::Or, Status::Success | Status::Likely) => {}
                (Link::And | Link::Or, Status::Unknown) => self.maybe(&[command]),
                _ => {
                    self.input = self.output.take().filter(|_| *link == Link::Pipe);
                    status = self.run(command);
                }
            }
        }
        status
    }

    /// Follows branches that may or may not run. The variables that they change become unknown.
    fn maybe(&mut self, branches: &[&Command]) {
        let was_certain = std::mem::replace(&mut self.is_certain, false);
        let mut changed = Vec::new();
        for branch in branches {
            self.in_subshell(|shell| {
                let before = shell.variables.clone();
                shell.run(branch);
                let differing =
                    shell.variables.iter().filter(|(name, value)| before.get(*name) != Some(value));
                changed.extend(differing.map(|(name, _)| name.clone()));
            });
        }

        self.is_certain = was_certain;
        self.output = None;
        for name in changed {
            self.set(&name, UNKNOWN.to_owned());
        }
    }

    fn in_subshell<T>(&mut self, step: impl FnOnce(&mut Self) -> T) -> T {
        self.spend(self.variables.len() / 16);
        let variables = self.variables.clone();
        let arguments = self.arguments.clone();
        let result = step(self);

        self.variables = variables;
        self.arguments = arguments;
        self.jump = None;
        result
    }

    /// Runs a loop's body, and returns true if the loop goes on.
    fn round(&mut self, body: &Command) -> bool {
        self.run(body);
        let goes_on = matches!(self.jump, None | Some(Jump::Continue));
        self.jump.take_if(|jump| matches!(jump, Jump::Continue | Jump::Break));
        goes_on
    }

    fn repeat(&mut self, condition: &Command, body: &Command) {
        for _ in 0..ROUNDS_MAX {
            let before = self.variables.clone();
            match self.run(condition) {
                Status::FailingPart => return,
                Status::Success if !self.round(body) || self.variables == before => return,
                Status::Success => {}
                _ => break,
            }
        }

        // The second pass stands for all later rounds, in which the counters are unknown.
        self.maybe(&[body]);
        self.maybe(&[body]);
    }

    fn case(&mut self, word: &str, arms: &[Arm]) {
        let word = self.expand_one(word);
        let is_simple = |arm: &Arm| arm.patterns.iter().all(|pattern| !pattern.contains(['?', '[', '$']));
        if !is_known(&word) || !arms.iter().all(is_simple) {
            return self.maybe(&Vec::from_iter(arms.iter().map(|arm| &arm.body)));
        }

        let fits = |arm: &&Arm| arm.patterns.iter().any(|pattern| matches(&self.expand_one(pattern), &word));
        if let Some(arm) = arms.iter().find(fits) {
            self.run(&arm.body);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The arguments of each call of `tool`, with `?` before the uncertain ones.
    fn calls(script: &str) -> String {
        let environment = SortedMap::from([("N".to_owned(), "3".to_owned())]);
        let read = |path: &str| (path == "/more.sh").then(|| "tool \"$1\" ${2:-none}".to_owned());
        let container =
            Container { environment: &environment, read: &read, list: &|_| Vec::new(), programs: &["tool"] };
        let trace = container.follow(&["bash", "-ec", script].map(str::to_owned));

        let shown = |call: &Invocation| {
            format!("{}{}", if call.is_certain { "" } else { "?" }, call.words[1..].join("|"))
        };
        let calls: Vec<String> = trace.calls.iter().map(shown).collect();
        calls.join("; ") + if trace.is_incomplete { "..." } else { "" }
    }

    #[test]
    fn follows_scripts_as_bash_runs_them() {
        for (script, expected) in [
            ("# tool a\ntool b \\\n c#d 'e f' \"$N g\" 2>&1 >/dev/null # h\necho tool i", "b|c#d|e f|3 g"),
            ("A='x y'; tool $A \"$A\" ${B:-$N} $((N*2*2)) ''", "x|y|x y|3|12|"),
            ("for t in a{1..2} $(seq 2 $N); do tool $t; done", "a1; a2; 2; 3"),
            ("T=(a:1 # it's\n 'b:2'); for t in \"${T[@]}\"; do tool ${t%%:*} ${t#*:}; done", "a|1; b|2"),
            ("declare -A T=([a]=1); T[b]=2; for k in \"${!T[@]}\"; do tool $k ${T[$k]}; done", "a|1; b|2"),
            ("IFS=: read -r a b <<< 'x:y:z'; tool $b $(echo $b | cut -d: -f2)", "y:z|z"),
            ("f() { local N=$1; shift; tool $N \"$@\"; }; f 1; f 2 x y; tool $N", "1; 2|x|y; 3"),
            ("cat > /s.sh <<EOF\ntool \"$N\" \\$1\nEOF\necho 'tool b' >> /s.sh; sh /s.sh a", "3|a; b"),
            ("tool \"$(cat <<'EOF'\n{\"a\": \"$N\"}\nEOF\n)\"", "{\"a\": \"$N\"}"),
            ("i=1; while [ $i -lt $N ]; do tool $i; i=$((i+1)); done", "1; 2"),
            ("if [ \"$N\" = 4 ]; then tool a; elif true; then tool b; else tool c; fi; exit; tool d", "b"),
            ("case $N in 1|2) tool a;; *) tool b;; esac; false && tool c; /more.sh d", "b; d|none"),
            (
                "until tool a; do sleep 1; done; cat <<EOF\ntool b\nEOF\ntimeout 5 tool c || exit 1; tool d",
                "a; c; d",
            ),
        ] {
            assert_eq!(calls(script), expected, "{script}");
        }
    }

    #[test]
    fn says_what_only_a_real_run_could_tell() {
        for (script, expected) in [
            ("tool $UNSET $(date)", "${UNSET}|$(?)"),
            ("if nc host; then N=4; tool $N; exit; fi; tool $N", "?4; $(?)"),
            ("ls | grep -q a || tool a", "?a"),
            ("while read t; do tool $t; done < list", "?$(?); ?$(?)"),
            ("for ((i=0;i<2;i++)); do tool $i; done", "?$(?); ?$(?)"),
            ("tool 'open", "..."),
            ("bash <<EOF\ntool a\nEOF", "..."),
            ("f() { f; f; }; f", "..."),
            ("x=ab; for i in {1..99}; do x=$x$x; done", "..."),
        ] {
            assert_eq!(calls(script), expected, "{script}");
        }
    }
}
