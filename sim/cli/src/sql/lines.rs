//! Reads whole statements from a terminal or a pipe, on a thread of its own.

use std::io::{self, BufRead, BufReader, Read};
use std::sync::mpsc::{Receiver, Sender, channel};

use anyhow::{Result, ensure};
use rustyline::DefaultEditor;
use rustyline::error::ReadlineError;
use trial_sql_repl::is_complete;
use trial_text::{decode_text, utf8_stream};

const STATEMENT_MIB_MAX: usize = 16;

/// One or more statements.
pub struct Typed {
    pub text: String,
    /// The lines of a pipe that came before.
    pub lines_before: usize,
}

/// The reading thread. It reads only when asked, so that its prompt does not mix with results.
pub struct Lines {
    prompts: Sender<String>,
    /// Disconnects at the end of the input.
    pub typed: Receiver<Result<Typed>>,
}

impl Lines {
    pub fn open(is_terminal: bool) -> Result<Lines> {
        let mut editor = is_terminal.then(DefaultEditor::new).transpose()?;
        let ((prompts, asked), (answers, typed)) = (channel::<String>(), channel());
        std::thread::Builder::new().spawn(move || {
            let mut lines = 0;
            let mut pipe = BufReader::new(utf8_stream(io::stdin()));
            let mut inputs = asked.iter().map_while(|prompt| match &mut editor {
                Some(editor) => edit(editor, &prompt).transpose(),
                None => read(&mut pipe, &mut lines).transpose(),
            });
            inputs.try_for_each(|input| answers.send(input)).ok();
        })?;
        Ok(Lines { prompts, typed })
    }

    /// Asks for the next statements. If the thread has ended, `typed` shows that.
    pub fn ask(&self, prompt: String) {
        self.prompts.send(prompt).ok();
    }
}

fn edit(editor: &mut DefaultEditor, prompt: &str) -> Result<Option<Typed>> {
    let (mut text, continued) = (String::new(), format!("{:>1$}", "> ", prompt.len()));
    loop {
        match editor.readline(if text.is_empty() { prompt } else { continued.as_str() }) {
            Ok(line) => text += &(line + "\n"),
            Err(ReadlineError::Interrupted) => text.clear(),
            Err(ReadlineError::Eof) => return Ok(None),
            Err(error) => return Err(error.into()),
        }
        if is_complete(&text) {
            editor.add_history_entry(text.trim())?;
            return Ok(Some(Typed { text, lines_before: 0 }));
        }
    }
}

fn read(pipe: &mut dyn BufRead, lines: &mut usize) -> Result<Option<Typed>> {
    let (mut text, lines_before) = (String::new(), *lines);
    let mut input = pipe.take((STATEMENT_MIB_MAX << 20) as u64);
    let mut line = Vec::new();
    while input.read_until(b'\n', &mut line)? > 0 {
        ensure!(!line.contains(&0), "standard input is not text; expected SQL statements in UTF-8");
        let may_end = text.is_empty() || line.contains(&b';');
        text += &decode_text(&line).replace("\r\n", "\n");
        line.clear();
        *lines += 1;
        if may_end && is_complete(&text) {
            break;
        }
    }
    ensure!(input.limit() > 0, "a statement is longer than {STATEMENT_MIB_MAX} MiB; is a `;` missing?");
    Ok((*lines > lines_before).then_some(Typed { text, lines_before }))
}
