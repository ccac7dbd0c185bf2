//! Splits a script into words and operators. Words keep their quotes until they are expanded.

#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Token {
    Word(String),
    /// `;`, `&` or a line break.
    End,
    /// `;;`
    ArmEnd,
    And,
    Or,
    Pipe,
    Open,
    Close,
    /// `>` and its variants.
    Output,
    /// `>>`
    Append,
    /// `<` and its variants.
    Input,
    /// `<<<`
    HereString,
}

/// Longer operators come first.
const OPERATORS: [(&str, Token); 18] = [
    ("<<<", Token::HereString),
    ("&>>", Token::Output),
    ("&&", Token::And),
    ("||", Token::Or),
    (";;", Token::ArmEnd),
    (">>", Token::Append),
    (">&", Token::Output),
    ("&>", Token::Output),
    ("<&", Token::Input),
    ("|&", Token::Pipe),
    (">", Token::Output),
    ("<", Token::Input),
    ("|", Token::Pipe),
    ("(", Token::Open),
    (")", Token::Close),
    (";", Token::End),
    ("&", Token::End),
    ("\n", Token::End),
];

/// Returns `None` if a quote or bracket stays open. A here-document becomes a here-string.
pub(super) fn tokens(mut text: &str) -> Option<Vec<Token>> {
    let mut tokens = Vec::new();
    let mut delimiters = Vec::new();
    loop {
        text = text.trim_start_matches([' ', '\t', '\r']);
        if text.is_empty() {
            return Some(tokens);
        }

        if let Some(rest) = text.strip_prefix("\\\n") {
            text = rest;
        } else if text.starts_with('#') {
            text = &text[text.find('\n').unwrap_or(text.len())..];
        } else if let Some(length) = opaque_length(text) {
            tokens.push(Token::Word(text[..length].to_owned()));
            text = &text[length..];
        } else if text.starts_with("<<") && !text.starts_with("<<<") {
            let rest = text[2..].trim_start_matches(['-', ' ']);
            let (delimiter, rest) = rest.split_at(length(rest, None)?);
            tokens.extend([Token::HereString, Token::Word(String::new())]);
            delimiters.push((tokens.len() - 1, delimiter));
            text = rest;
        } else if let Some((operator, token)) =
            OPERATORS.iter().find(|(operator, _)| text.starts_with(operator))
        {
            tokens.push(token.clone());
            text = &text[operator.len()..];
            if *operator == "\n" {
                for (at, delimiter) in delimiters.drain(..) {
                    (tokens[at], text) = here_document(text, delimiter);
                }
            }
        } else {
            let (word, rest) = text.split_at(length(text, None)?);
            let is_descriptor =
                rest.starts_with(['<', '>']) && word.bytes().all(|byte| byte.is_ascii_digit());
            tokens.extend((!is_descriptor).then(|| Token::Word(word.to_owned())));
            text = rest;
        }
    }
}

/// The length of `((...))`, `<(...)` or a compound `[[ ... ]]`, whose operators are not the shell's.
fn opaque_length(text: &str) -> Option<usize> {
    if text.starts_with("((") {
        return Some(1 + length(&text[1..], Some(b')'))?);
    }
    if text.starts_with("<(") || text.starts_with(">(") {
        return Some(2 + length(&text[2..], Some(b')'))?);
    }

    let (condition, _) = text.strip_prefix("[[ ")?.split_once(" ]]")?;
    condition.contains(['&', '|', '(', '<', '>']).then_some(condition.len() + 6)
}

/// Returns the lines up to `delimiter` as one quoted word, and the text after them.
fn here_document<'a>(text: &'a str, delimiter: &str) -> (Token, &'a str) {
    let bare = delimiter.replace(['"', '\'', '\\'], "");
    let (body, rest) =
        text.split_at(text.split_inclusive('\n').take_while(|line| line.trim() != bare).map(str::len).sum());
    let body = body.trim_end_matches('\n');

    // A quoted delimiter turns substitutions off.
    let word = match bare == delimiter {
        true => format!("\"{}\"", body.replace("\\\"", "\\\\\"").replace('"', "\\\"")),
        false => format!("'{}'", body.replace('\'', r"'\''")),
    };
    (Token::Word(word), rest.split_once('\n').map_or("", |(_, after)| after))
}

/// The length of the word at the start of `text`, or of the text up to and including `closer`.
pub(super) fn length(text: &str, closer: Option<u8>) -> Option<usize> {
    let bytes = text.as_bytes();
    let mut open = Vec::from_iter(closer);
    let mut at = 0;
    while let Some(&byte) = bytes.get(at) {
        let previous = at.checked_sub(1).map(|before| bytes[before]);
        match (open.last(), byte) {
            (Some(&wanted), _) if wanted == byte => drop(open.pop()),
            (Some(b'\''), _) => {}
            (_, b'\\') => at += 1,
            (_, b'$') if matches!(bytes.get(at + 1), Some(b'(' | b'{')) => {
                at += 1;
                open.push(if bytes[at] == b'(' { b')' } else { b'}' });
            }
            (_, b'`') => open.push(byte),
            (Some(b'"'), _) => {}
            (_, b'"' | b'\'') => open.push(byte),
            (Some(b')'), b'(') => open.push(b')'),
            (Some(b')'), b'#') if previous.is_some_and(|byte| byte.is_ascii_whitespace()) => {
                at += text[at..].find('\n')?;
            }
            (None, b'(') if previous == Some(b'=') => open.push(b')'),
            (None, _) if b" \t\r\n;&|<>()".contains(&byte) => return Some(at),
            _ => {}
        }

        at += 1;
        if closer.is_some() && open.is_empty() {
            return Some(at);
        }
    }
    open.is_empty().then_some(text.len())
}
