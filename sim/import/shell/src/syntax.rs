//! Parses a script into commands.

use std::rc::Rc;

use super::tokens::{Token, tokens};

/// The deepest nesting of commands that is parsed.
const NESTING_MAX: u32 = 24;

#[derive(Debug)]
pub(super) enum Command {
    Simple(Simple),
    /// Commands with the operator before each.
    List(Vec<(Link, Command)>),
    Not(Box<Command>),
    Subshell(Box<Command>),
    If {
        condition: Box<Command>,
        then: Box<Command>,
        otherwise: Box<Command>,
    },
    For {
        name: String,
        words: Vec<String>,
        body: Box<Command>,
    },
    While {
        condition: Box<Command>,
        body: Box<Command>,
    },
    Case {
        word: String,
        arms: Vec<Arm>,
    },
    Function {
        name: String,
        body: Rc<Command>,
    },
}

#[derive(Debug, Default)]
pub(super) struct Simple {
    pub words: Vec<String>,
    /// The targets of `>`.
    pub outputs: Vec<String>,
    /// True if one of them follows `>>`.
    pub appends: bool,
    /// The file after `<`.
    pub input: Option<String>,
    pub here_string: Option<String>,
}

#[derive(Debug)]
pub(super) struct Arm {
    pub patterns: Vec<String>,
    pub body: Command,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Link {
    Always,
    And,
    Or,
    Pipe,
}

/// Returns `None` for invalid or unsupported syntax.
pub(super) fn parse(script: &str) -> Option<Command> {
    let mut rest = tokens(&script.replace("\r\n", "\n"))?;
    rest.reverse();

    let mut parser = Parser { rest, depth: 0 };
    let list = parser.list()?;
    parser.rest.is_empty().then_some(list)
}

struct Parser {
    /// The next token comes last.
    rest: Vec<Token>,
    depth: u32,
}

impl Parser {
    fn take(&mut self, token: &Token) -> bool {
        self.rest.pop_if(|next| next == token).is_some()
    }

    fn keyword(&mut self, wanted: &str) -> bool {
        self.rest.pop_if(|next| matches!(next, Token::Word(word) if word == wanted)).is_some()
    }

    fn word(&mut self) -> Option<String> {
        match self.rest.pop_if(|next| matches!(next, Token::Word(_)))? {
            Token::Word(word) => Some(word),
            _ => None,
        }
    }

    fn skip_ends(&mut self) {
        while self.take(&Token::End) {}
    }

    fn list(&mut self) -> Option<Command> {
        let mut commands = Vec::new();
        let mut link = Link::Always;
        loop {
            self.skip_ends();
            match self.rest.last() {
                None | Some(Token::Close | Token::ArmEnd) => break,
                Some(Token::Word(word))
                    if ["then", "elif", "else", "fi", "do", "done", "esac", "}"].contains(&&**word) =>
                {
                    break;
                }
                Some(_) => commands.push((link, self.pipeline()?)),
            }

            link = match () {
                () if self.take(&Token::And) => Link::And,
                () if self.take(&Token::Or) => Link::Or,
                () => Link::Always,
            };
        }
        Some(Command::List(commands))
    }

    fn list_until(&mut self, keyword: &str) -> Option<Box<Command>> {
        let list = self.list()?;
        self.keyword(keyword).then(|| Box::new(list))
    }

    fn pipeline(&mut self) -> Option<Command> {
        let is_negated = self.keyword("!");
        let mut stages = vec![(Link::Always, self.nested(Parser::command)?)];
        while self.take(&Token::Pipe) {
            self.skip_ends();
            stages.push((Link::Pipe, self.nested(Parser::command)?));
        }

        let pipeline = Command::List(stages);
        Some(if is_negated { Command::Not(Box::new(pipeline)) } else { pipeline })
    }

    fn nested(&mut self, parse: fn(&mut Parser) -> Option<Command>) -> Option<Command> {
        self.depth += 1;
        let command = (self.depth <= NESTING_MAX).then(|| parse(self))??;
        self.depth -= 1;
        Some(command)
    }

    fn command(&mut self) -> Option<Command> {
        let compound = match () {
            () if self.keyword("if") => self.conditional()?,
            () if self.keyword("for") => self.for_loop()?,
            () if self.keyword("case") => self.case()?,
            () if self.keyword("{") => *self.list_until("}")?,
            () if self.keyword("while") => {
                Command::While { condition: self.list_until("do")?, body: self.list_until("done")? }
            }
            () if self.keyword("until") => {
                let condition = Box::new(Command::Not(self.list_until("do")?));
                Command::While { condition, body: self.list_until("done")? }
            }
            () if self.take(&Token::Open) => {
                let list = self.list()?;
                self.take(&Token::Close).then(|| Command::Subshell(Box::new(list)))?
            }
            () if self.keyword("function") || matches!(self.rest[..], [.., Token::Open, Token::Word(_)]) => {
                self.function()?
            }
            () => {
                let before = self.rest.len();
                let simple = self.simple()?;
                return (self.rest.len() < before).then_some(Command::Simple(simple));
            }
        };

        // Redirections of a whole loop or group say nothing about Kafka.
        while [Token::Output, Token::Append, Token::Input, Token::HereString].iter().any(|it| self.take(it)) {
            self.word()?;
        }
        Some(compound)
    }

    fn simple(&mut self) -> Option<Simple> {
        let mut simple = Simple::default();
        loop {
            if let Some(word) = self.word() {
                simple.words.push(word);
            } else if self.take(&Token::Output) {
                simple.outputs.push(self.word()?);
            } else if self.take(&Token::Append) {
                simple.appends = true;
                simple.outputs.push(self.word()?);
            } else if self.take(&Token::HereString) {
                simple.here_string = Some(self.word()?);
            } else if self.take(&Token::Input) {
                simple.input = Some(self.word()?);
            } else {
                return Some(simple);
            }
        }
    }

    fn function(&mut self) -> Option<Command> {
        let name = self.word()?;
        if self.take(&Token::Open) && !self.take(&Token::Close) {
            return None;
        }
        self.skip_ends();
        Some(Command::Function { name, body: Rc::new(self.nested(Parser::command)?) })
    }

    fn conditional(&mut self) -> Option<Command> {
        let condition = self.list_until("then")?;
        let then = Box::new(self.list()?);
        let otherwise = if self.keyword("elif") {
            Box::new(self.nested(Parser::conditional)?)
        } else {
            self.keyword("else");
            self.list_until("fi")?
        };
        Some(Command::If { condition, then, otherwise })
    }

    fn for_loop(&mut self) -> Option<Command> {
        let name = self.word()?;
        let words = if self.keyword("in") { self.simple()?.words } else { vec!["\"$@\"".to_owned()] };
        self.list_until("do")?;
        let body = self.list_until("done")?;

        if name.starts_with("((") {
            let condition = Box::new(Command::Simple(Simple { words: vec![name], ..Simple::default() }));
            return Some(Command::While { condition, body });
        }
        Some(Command::For { name, words, body })
    }

    fn case(&mut self) -> Option<Command> {
        let word = self.word()?;
        self.keyword("in").then_some(())?;

        let mut arms = Vec::new();
        loop {
            self.skip_ends();
            if self.keyword("esac") {
                return Some(Command::Case { word, arms });
            }

            self.take(&Token::Open);
            let mut patterns = vec![self.word()?];
            while self.take(&Token::Pipe) {
                patterns.push(self.word()?);
            }
            self.take(&Token::Close).then_some(())?;
            arms.push(Arm { patterns, body: self.list()? });
            self.take(&Token::ArmEnd);
        }
    }
}
