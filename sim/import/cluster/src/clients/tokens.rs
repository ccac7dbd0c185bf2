//! Splits source code into words, strings and marks, for the languages that have Kafka clients.
//!
//! It is no parser. It is enough to find a call and its arguments, and it keeps comments from counting as code.

/// A piece of source code.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Token {
    pub kind: Kind,
    /// A string has no quotes here.
    pub text: String,
    pub line: usize,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Kind {
    /// A name with its qualifiers, an annotation or a number.
    Word,
    Text,
    Mark,
}

impl Token {
    /// Returns true for any one of these marks.
    pub fn is(&self, marks: &str) -> bool {
        self.kind == Kind::Mark && marks.contains(&self.text)
    }

    /// Returns a word without its qualifiers, and nothing for other tokens.
    pub fn name(&self) -> &str {
        if self.kind == Kind::Word { self.text.rsplit('.').next().unwrap_or_default() } else { "" }
    }
}

/// Splits `code`, in which `comment` starts a comment up to the line's end.
pub(super) fn split(code: &str, comment: &str) -> Vec<Token> {
    let is_letter = |letter: char| letter.is_alphanumeric() || "_.@$".contains(letter);
    let mut tokens: Vec<Token> = Vec::new();
    let mut rest = code;
    let mut line = 1;
    while let Some(first) = rest.chars().next() {
        let mut token = None;
        let length = if rest.starts_with(comment) {
            rest.find('\n').unwrap_or(rest.len())
        } else if comment == "//" && rest.starts_with("/*") {
            rest.find("*/").map_or(rest.len(), |end| end + 2)
        } else if let Some((text, length)) = string(rest) {
            token = Some((Kind::Text, text));
            length
        } else if is_letter(first) {
            let length = rest.find(|it| !is_letter(it)).unwrap_or(rest.len());
            token = Some((Kind::Word, rest[..length].to_owned()));
            length
        } else if rest.starts_with("::") {
            token = Some((Kind::Word, ".".to_owned()));
            2
        } else {
            token = (!first.is_whitespace()).then(|| (Kind::Mark, first.to_string()));
            first.len_utf8()
        };

        match (token, tokens.last_mut()) {
            (Some((Kind::Word, text)), Some(last))
                if last.kind == Kind::Word && (text.starts_with('.') || last.text.ends_with('.')) =>
            {
                last.text += &text;
            }
            (token, _) => tokens.extend(token.map(|(kind, text)| Token { kind, text, line })),
        }
        line += rest[..length].matches('\n').count();
        rest = &rest[length..];
    }
    tokens
}

/// Reads the string with which `code` starts, and returns it with its length in the code.
fn string(code: &str) -> Option<(String, usize)> {
    let quote = ["\"\"\"", "'''", "\"", "'", "`"].into_iter().find(|quote| code.starts_with(quote))?;
    let spans_lines = quote.len() > 1 || quote == "`";

    let mut text = String::new();
    let mut letters = code.char_indices().skip(quote.len());
    while let Some((at, letter)) = letters.next() {
        match letter {
            _ if code[at..].starts_with(quote) => return Some((text, at + quote.len())),
            '\n' if !spans_lines => return None,
            '\\' => text.push(letters.next()?.1),
            _ => text.push(letter),
        }
    }
    None
}

/// Returns the length of the expression with which `tokens` starts. It ends before one of the marks in `ends`, before a
/// bracket that it did not open, or with its line.
pub(super) fn expression(tokens: &[Token], ends: &str) -> usize {
    let mut depth = 0;
    for (index, token) in tokens.iter().enumerate() {
        let goes_on = index == 0
            || tokens[index - 1].line == token.line
            || tokens[index - 1].is("+=:")
            || token.is("+")
            || token.text.starts_with('.');
        if depth == 0 && (token.is(ends) || token.is(")]}") || !goes_on) {
            return index;
        }
        depth += i32::from(token.is("([{")) - i32::from(token.is(")]}"));
    }
    tokens.len()
}

/// Splits what stands within the bracket that opens `tokens` at its commas. Also returns what follows the bracket.
pub(super) fn bracketed(tokens: &[Token]) -> (Vec<&[Token]>, &[Token]) {
    let mut parts = Vec::new();
    let mut start = 1;
    let mut depth = 0;
    for (index, token) in tokens.iter().enumerate() {
        depth += i32::from(token.is("([{")) - i32::from(token.is(")]}"));
        if index > 0 && (depth == 0 || (depth == 1 && token.is(","))) {
            parts.extend((start < index).then(|| &tokens[start..index]));
            start = index + 1;
        }
        if depth <= 0 {
            return (parts, &tokens[index + 1..]);
        }
    }
    (parts, &[])
}

/// A word with arguments.
pub(super) struct Call<'a> {
    pub word: &'a Token,
    pub arguments: Vec<&'a [Token]>,
    pub after: &'a [Token],
}

impl<'a> Call<'a> {
    /// Reads the call with which `tokens` starts.
    pub fn at(tokens: &'a [Token]) -> Option<Call<'a>> {
        let (word, mut rest) = tokens.split_first().filter(|(word, _)| word.kind == Kind::Word)?;
        if rest.first()?.is("<") {
            let types = rest.iter().take_while(|it| it.kind == Kind::Word || it.is("<>,?[]")).count();
            rest = &rest[types..];
        }
        rest.first().filter(|it| it.is("("))?;

        let (arguments, after) = bracketed(rest);
        Some(Call { word, arguments, after })
    }

    /// Returns the argument that is given as `name = value`.
    pub fn named(&self, name: &str) -> Option<&'a [Token]> {
        self.arguments.iter().find_map(|argument| match argument {
            [word, mark, value @ ..] if word.text == name && mark.is("=:") => Some(value),
            _ => None,
        })
    }

    /// Returns an argument by its name, or else by its position.
    pub fn argument(&self, name: &str, position: usize) -> Option<&'a [Token]> {
        let is_plain = |argument: &&[Token]| argument.get(1).is_none_or(|it| !it.is("="));
        self.named(name).or_else(|| self.arguments.get(position).copied().filter(is_plain))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn comments_are_no_code_and_a_call_keeps_its_line() {
        let tokens =
            split("// send(\"a\")\n/* x\n */ new Record<String, byte[]>(\"\\${b}//\", f(1, 2)) ' é", "//");
        let call = Call::at(&tokens[1..]).unwrap();

        assert_eq!((call.word.line, call.arguments.len()), (3, 2));
        assert_eq!(call.arguments[0][0].text, "${b}//");
    }
}
