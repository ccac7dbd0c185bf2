//! Rewrites a pattern of `java.util.regex` for `fancy_regex`.
//!
//! The two syntaxes look alike and often mean different things. So the result uses no flags and no shorthand:
//! every character, class and anchor is spelled out.

use trial_sorted::SortedMap;

use super::Extent;

const NESTING_MAX: usize = 50;
const LINE_ENDS: &str = r"\n\r\x{85}\x{2028}\x{2029}";
/// Holds except in the middle of a CRLF.
const OUTSIDE_CRLF: &str = r"(?:(?<!\r)|(?!\n))";
const ANY: &str = r"\x{0}-\x{10FFFF}";
const HORIZONTAL_SPACE: &str = r"\x{20}\t\x{A0}\x{1680}\x{180E}\x{2000}-\x{200A}\x{202F}\x{205F}\x{3000}";

/// Java's POSIX classes: the name, the ASCII members, and the members under `(?U)`.
const POSIX: [(&str, &str, &str); 14] = [
    ("Lower", "a-z", r"\p{Lowercase}"),
    ("Upper", "A-Z", r"\p{Uppercase}"),
    ("ASCII", r"\x{0}-\x{7F}", r"\x{0}-\x{7F}"),
    ("Alpha", "a-zA-Z", r"\p{Alphabetic}"),
    ("Digit", "0-9", r"\p{Nd}"),
    ("Alnum", "a-zA-Z0-9", r"\p{Alphabetic}\p{Nd}"),
    ("Punct", r"\x{21}-\x{2F}\x{3A}-\x{40}\x{5B}-\x{60}\x{7B}-\x{7E}", r"\p{P}"),
    ("Graph", r"\x{21}-\x{7E}", r"[^\p{White_Space}\p{Cc}\p{Cn}]"),
    ("Print", r"\x{20}-\x{7E}", r"[^\p{Zl}\p{Zp}\p{Cc}\p{Cn}]"),
    ("Blank", r"\x{20}\t", r"\t\p{Zs}"),
    ("Cntrl", r"\x{0}-\x{1F}\x{7F}", r"\p{Cc}"),
    ("XDigit", "0-9a-fA-F", r"\p{Nd}\p{Hex_Digit}"),
    ("Space", r"\x{20}\t-\r", r"\p{White_Space}"),
    ("Word", "a-zA-Z0-9_", r"\p{Alphabetic}\p{M}\p{Nd}\p{Pc}\p{Join_Control}"),
];

/// The classes that are named after methods of `Character`.
const METHODS: [(&str, &str); 7] = [
    ("javaLowerCase", r"\p{Lowercase}"),
    ("javaUpperCase", r"\p{Uppercase}"),
    ("javaLetter", r"\p{L}"),
    ("javaDigit", r"\p{Nd}"),
    ("javaLetterOrDigit", r"\p{L}\p{Nd}"),
    ("javaSpaceChar", r"\p{Z}"),
    ("javaWhitespace", r"\t-\r\x{1C}-\x{1F}[\p{Z}&&[^\x{A0}\x{2007}\x{202F}]]"),
];

type Result<T> = std::result::Result<T, String>;

pub struct RegexTranslation {
    pub pattern: String,
    /// The numbers of the named groups.
    pub names: SortedMap<String, usize>,
    /// A back reference ignores the case of all letters, not only of ASCII.
    pub has_unicode_reference: bool,
    /// A group is named as in Python or Rust, which Java refuses.
    pub has_foreign_group: bool,
}

pub(super) fn translate(java: &str, extent: Extent) -> Result<RegexTranslation> {
    let unquoted = unquote(java);
    let mut translator = Translator { rest: &unquoted, extent, ..Translator::default() };
    let pattern = translator.alternatives()?;
    if !translator.rest.is_empty() {
        return Err("a `)` has no `(`; write \\) for the character itself".into());
    }

    let pattern = if extent == Extent::Whole { format!(r"\A(?:{pattern})\z") } else { pattern };
    Ok(RegexTranslation {
        pattern,
        names: translator.names,
        has_unicode_reference: translator.has_unicode_reference,
        has_foreign_group: translator.has_foreign_group,
    })
}

/// Replaces each `\Q...\E` with its characters, escaped.
fn unquote(java: &str) -> String {
    let mut out = String::new();
    let mut rest = java;
    while let Some((before, after)) = rest.split_once('\\') {
        out += before;
        if let Some(after) = after.strip_prefix('Q') {
            let quoted;
            (quoted, rest) = after.split_once(r"\E").unwrap_or((after, ""));
            out.extend(quoted.chars().map(|c| escaped(c.into())));
        } else {
            let escape;
            (escape, rest) = after.split_at(after.ceil_char_boundary(after.len().min(1)));
            out.extend(["\\", escape]);
        }
    }
    out + rest
}

fn escaped(code: u32) -> String {
    format!("\\x{{{code:X}}}")
}

#[derive(Clone, Copy, Default)]
struct Flags {
    ignores_case: bool,
    unix_lines: bool,
    multiline: bool,
    dot_all: bool,
    unicode_case: bool,
    comments: bool,
    unicode_classes: bool,
}

/// The meaning of an escape that may also stand in a class.
enum Member {
    Char(u32),
    /// A class in brackets.
    Class(String),
}

#[derive(Default)]
struct Translator<'a> {
    rest: &'a str,
    extent: Extent,
    flags: Flags,
    groups: usize,
    names: SortedMap<String, usize>,
    has_unicode_reference: bool,
    has_foreign_group: bool,
    depth: usize,
}

impl<'a> Translator<'a> {
    fn alternatives(&mut self) -> Result<String> {
        let mut out = String::new();
        while let Some(next) = self.peek().filter(|next| *next != ')') {
            if self.eat("|") {
                out.push('|');
            } else if matches!(next, '*' | '+' | '?') {
                return Err(format!(
                    "`{next}` has nothing to repeat; write \\{next} for the character itself"
                ));
            } else {
                // Java lets a count repeat nothing.
                let atom = if next == '{' { String::new() } else { self.atom()? };
                out += &self.repeat(atom)?;
            }
        }
        Ok(out)
    }

    fn atom(&mut self) -> Result<String> {
        let Flags { dot_all, multiline, unix_lines, .. } = self.flags;
        let line_ends = if unix_lines { r"\n" } else { LINE_ENDS };
        let outside_crlf = if unix_lines { "" } else { OUTSIDE_CRLF };

        Ok(match self.take()? {
            '(' => self.nested(Self::group)?,
            '[' => {
                let class = self.nested(Self::class)?;
                self.with_case(class)
            }
            '.' if dot_all => format!("[{ANY}]"),
            '.' => format!("[^{line_ends}]"),
            '^' if multiline => format!(r"(?:(?<![^{line_ends}]){outside_crlf}(?!\z))"),
            '^' => r"\A".into(),
            // Without a look-ahead, the usual `^name$` is matched in linear time.
            '$' if self.is_at_end_of_whole() => String::new(),
            '$' if multiline => format!("(?:(?![^{line_ends}]){outside_crlf})"),
            '$' => self.end_of_last_line(),
            '\\' => self.escape()?,
            other => self.literal(other.into())?,
        })
    }

    fn is_at_end_of_whole(&self) -> bool {
        self.extent == Extent::Whole
            && self.depth == 0
            && (self.rest.is_empty() || self.rest.starts_with('|'))
    }

    fn repeat(&mut self, atom: String) -> Result<String> {
        let count = match self.peek() {
            Some('*' | '+' | '?') => self.take()?.to_string(),
            Some('{') => self.count()?,
            _ => return Ok(atom),
        };
        let is_lazy = self.peek().is_some() && self.eat("?");
        let is_possessive = !is_lazy && self.eat("+");

        Ok(match (is_lazy, is_possessive) {
            _ if atom.is_empty() => atom,
            (_, true) => format!("(?>{atom}{count})"),
            (true, _) => format!("{atom}{count}?"),
            _ => atom + &count,
        })
    }

    fn count(&mut self) -> Result<String> {
        let wrong =
            || "a `{` starts a count such as {2} or {2,5}; write \\{ for the character itself".to_owned();
        let number =
            |text: &str| text.parse::<u32>().ok().filter(|_| !text.starts_with('+')).ok_or_else(wrong);
        let bounds = self.enclosed("{", '}').ok_or_else(wrong)?;

        match bounds.split_once(',') {
            None => Ok(format!("{{{}}}", number(bounds)?)),
            Some((least, "")) => Ok(format!("{{{},}}", number(least)?)),
            Some((least, most)) if number(least)? <= number(most)? => Ok(format!("{{{least},{most}}}")),
            Some(_) => Err(format!("the count {{{bounds}}} is in the wrong order")),
        }
    }

    fn group(&mut self) -> Result<String> {
        let outer = self.flags;
        let special = ["?:", "?=", "?!", "?<=", "?<!", "?>"].into_iter().find(|opening| self.eat(opening));
        let opening = if let Some(opening) = special {
            opening
        } else if let Some(name) = self.enclosed("?<", '>') {
            self.name_group(name)?;
            ""
        } else if let Some(name) = self.enclosed("?P<", '>') {
            self.has_foreign_group = true;
            // The patterns of a list are joined, and each may use the same name.
            self.names.remove(name);
            self.name_group(name)?;
            ""
        } else if let Some(name) = self.enclosed("?P=", ')') {
            self.has_foreign_group = true;
            return self.named_reference(name);
        } else if self.eat("?") {
            if self.read_flags()? == ')' {
                // These flags last to the end of the enclosing group.
                return Ok(String::new());
            }
            "?:"
        } else {
            self.groups += 1;
            ""
        };

        let inside = self.alternatives()?;
        self.flags = outer;
        if !self.eat(")") {
            return Err("a `(` has no `)`; write \\( for the character itself".into());
        }
        Ok(if opening == "?:" && inside.is_empty() { inside } else { format!("({opening}{inside})") })
    }

    fn name_group(&mut self, name: &str) -> Result<()> {
        if name.is_empty() || !name.chars().all(|c| c.is_alphanumeric() || c == '_') {
            return Err(format!("`{name}` is no name for a group; use a letter, then letters and digits"));
        }
        self.has_foreign_group |= !name.starts_with(|c: char| c.is_ascii_alphabetic())
            || !name.chars().all(|c| c.is_ascii_alphanumeric());

        self.groups += 1;
        match self.names.insert(name.to_owned(), self.groups) {
            Some(_) => Err(format!("two groups are named `{name}`; rename one")),
            None => Ok(()),
        }
    }

    fn named_reference(&mut self, name: &str) -> Result<String> {
        let group = *self.names.get(name).ok_or_else(|| format!("no earlier group is named `{name}`"))?;
        Ok(self.reference(group))
    }

    /// Applies flags such as `i-s`, and returns the `)` or `:` after them.
    fn read_flags(&mut self) -> Result<char> {
        let mut on = true;
        loop {
            match self.take()? {
                end @ (')' | ':') => return Ok(end),
                '-' if on => on = false,
                'i' => self.flags.ignores_case = on,
                'd' => self.flags.unix_lines = on,
                'm' => self.flags.multiline = on,
                's' => self.flags.dot_all = on,
                'u' => self.flags.unicode_case = on,
                'x' => self.flags.comments = on,
                'U' => (self.flags.unicode_classes, self.flags.unicode_case) = (on, on),
                other => return Err(format!("`{other}` is not a flag; use i, d, m, s, u, x or U")),
            }
        }
    }

    fn escape(&mut self) -> Result<String> {
        if let Some(name) = self.enclosed("k<", '>') {
            return self.named_reference(name);
        }
        if self.rest.starts_with(|c| matches!(c, '1'..='9')) {
            let group;
            (group, self.rest) = super::group_number(self.rest, self.groups).expect("a digit follows");
            return Ok(self.reference(group));
        }
        if let Some(escape) = ["G", "X", "b{g}", "N"].into_iter().find(|escape| self.eat(escape)) {
            return Err(format!("Trial does not support \\{escape}"));
        }

        Ok(match ["A", "z", "b", "B", "Z", "R"].into_iter().find(|letter| self.eat(letter)) {
            Some("Z") => self.end_of_last_line(),
            Some("R") => format!(r"(?:\r\n|[\x{{B}}\x{{C}}{LINE_ENDS}])"),
            Some(anchor) => format!("\\{anchor}"),
            None => match self.escaped_member()? {
                Member::Char(code) => self.literal(code)?,
                Member::Class(class) => class,
            },
        })
    }

    fn reference(&mut self, group: usize) -> String {
        self.has_unicode_reference |= self.flags.ignores_case && self.flags.unicode_case;
        format!("(?{}:\\{group})", if self.flags.ignores_case { "i" } else { "" })
    }

    /// Matches at the end, and before a line break that ends the text.
    fn end_of_last_line(&self) -> String {
        if self.flags.unix_lines {
            r"(?=\n?\z)".into()
        } else {
            format!(r"(?:(?=(?:\r\n|[{LINE_ENDS}])?\z){OUTSIDE_CRLF})")
        }
    }

    fn literal(&self, code: u32) -> Result<String> {
        let c = char::from_u32(code).ok_or("half of a surrogate pair is no character")?;
        Ok(if self.flags.ignores_case && c.is_alphabetic() {
            self.with_case(format!("[{}]", self.range(code, code)))
        } else {
            escaped(code)
        })
    }

    fn with_case(&self, class: String) -> String {
        if self.flags.ignores_case && self.flags.unicode_case { format!("(?i:{class})") } else { class }
    }

    /// Spells a range of a class. Without `(?u)`, Java ignores the case of ASCII letters only.
    fn range(&self, first: u32, last: u32) -> String {
        let mut ranges = vec![(first, last)];
        for (a, z) in [(b'a', b'z'), (b'A', b'Z')] {
            let from = first.max(a.into());
            let to = last.min(z.into());
            if self.flags.ignores_case && from <= to {
                ranges.push((from ^ 0x20, to ^ 0x20));
            }
        }

        // No text has surrogates, and no pattern may name them.
        let spell = |(from, to): (u32, u32)| {
            let from = if char::from_u32(from).is_some() { from } else { 0xE000 };
            let to = if char::from_u32(to).is_some() { to } else { 0xD7FF };
            if from <= to { format!("{}-{}", escaped(from), escaped(to)) } else { format!("[^{ANY}]") }
        };
        ranges.into_iter().map(spell).collect()
    }

    fn class(&mut self) -> Result<String> {
        let negation = if self.eat("^") { "^" } else { "" };
        let mut operands = Vec::new();
        let mut members = String::new();
        loop {
            let next = self.peek().ok_or("a `[` has no `]`; write \\[ for the character itself")?;
            let is_first = operands.is_empty() && members.is_empty();
            if self.eat("&&") || (next == ']' && !is_first && self.eat("]")) {
                operands.extend((!members.is_empty()).then(|| format!("[{members}]")));
                members.clear();
                if next == ']' {
                    return Ok(format!("[{negation}{}]", operands.join("&&")));
                }
            } else if self.eat("[") {
                members += &self.nested(Self::class)?;
            } else {
                members += &self.range_or_class()?;
            }
        }
    }

    fn range_or_class(&mut self) -> Result<String> {
        let first = match self.member()? {
            Member::Char(code) => code,
            Member::Class(class) => return Ok(class),
        };
        if self.peek() != Some('-') || self.rest[1..].starts_with([']', '[']) {
            return Ok(self.range(first, first));
        }

        self.take()?;
        match self.member()? {
            Member::Char(last) if first <= last => Ok(self.range(first, last)),
            _ => Err("a range must go from a character to a later one; write \\- for a hyphen".into()),
        }
    }

    fn member(&mut self) -> Result<Member> {
        self.peek();
        if self.eat("\\") { self.escaped_member() } else { Ok(Member::Char(self.take()?.into())) }
    }

    fn escaped_member(&mut self) -> Result<Member> {
        let letter = self.take()?;
        let members = match letter.to_ascii_lowercase() {
            'd' => self.property("Digit")?,
            's' => self.property("Space")?,
            'w' => self.property("Word")?,
            'h' => HORIZONTAL_SPACE.to_owned(),
            'v' => format!(r"\x{{B}}\x{{C}}{LINE_ENDS}"),
            'p' => match self.enclosed("{", '}') {
                Some(name) => self.property(name)?,
                None => self.take().and_then(|name| self.property(&name.to_string()))?,
            },
            _ => return self.escaped_char(letter).map(Member::Char),
        };
        Ok(Member::Class(format!("[{}{members}]", if letter.is_ascii_uppercase() { "^" } else { "" })))
    }

    fn escaped_char(&mut self, letter: char) -> Result<u32> {
        let code = match letter {
            't' => Some(0x9),
            'n' => Some(0xA),
            'f' => Some(0xC),
            'r' => Some(0xD),
            'a' => Some(0x7),
            'e' => Some(0x1B),
            'c' => Some(u32::from(self.take()?) ^ 0x40),
            '0' => self.octal(),
            'x' => match self.enclosed("{", '}') {
                Some(digits) => u32::from_str_radix(digits, 16).ok().filter(|code| *code <= char::MAX.into()),
                None => self.digits(16, 2),
            },
            'u' => self.utf16(),
            _ => (!letter.is_ascii_alphanumeric()).then_some(letter.into()),
        };
        code.ok_or_else(|| format!("\\{letter} is not a valid escape here"))
    }

    fn octal(&mut self) -> Option<u32> {
        let most = if self.rest.starts_with(['0', '1', '2', '3']) { 3 } else { 2 };
        (1..=most).rev().find_map(|count| self.digits(8, count))
    }

    /// Reads the digits of `\u`, and a second `\u` that completes a surrogate pair.
    fn utf16(&mut self) -> Option<u32> {
        let first = self.digits(16, 4)?;
        let after_first = self.rest;
        if (0xD800..0xDC00).contains(&first)
            && self.eat(r"\u")
            && let Some(second @ 0xDC00..0xE000) = self.digits(16, 4)
        {
            return Some(0x10000 + ((first - 0xD800) << 10) + (second - 0xDC00));
        }
        self.rest = after_first;
        Some(first)
    }

    fn digits(&mut self, radix: u32, count: usize) -> Option<u32> {
        let (digits, rest) = self.rest.split_at_checked(count)?;
        let code = digits.chars().try_fold(0, |code, digit| Some(code * radix + digit.to_digit(radix)?))?;
        self.rest = rest;
        Some(code)
    }

    /// Returns the members of `\p{name}`.
    fn property(&self, name: &str) -> Result<String> {
        let bare = name.strip_prefix("Is").unwrap_or(name);
        let is_unicode = self.flags.unicode_classes || bare != name;
        if self.flags.ignores_case {
            match bare {
                "Lower" | "Upper" if !is_unicode => return Ok("a-zA-Z".into()),
                "Lower" | "Upper" | "Lowercase" | "Uppercase" | "javaLowerCase" | "javaUpperCase" => {
                    return Ok(r"\p{Cased}".into());
                }
                "Lu" | "Ll" | "Lt" => return Ok(r"\p{Lu}\p{Ll}\p{Lt}".into()),
                _ => {}
            }
        }
        if let Some((_, ascii, unicode)) = POSIX.iter().find(|class| class.0 == bare) {
            return Ok((*if is_unicode { unicode } else { ascii }).into());
        }
        if let Some((_, members)) = METHODS.iter().find(|class| class.0 == name) {
            return Ok((*members).into());
        }

        // Scripts and categories go by their Unicode names. The library has no blocks.
        let is_known = (bare != name || name.len() <= 2 || name.contains('='))
            && bare.chars().all(|c| c.is_ascii_alphanumeric() || "_=".contains(c));
        let members = format!("\\p{{{bare}}}");
        if is_known && fancy_regex::Regex::new(&format!("[{members}&&a]")).is_ok() {
            return Ok(members);
        }
        Err(format!(
            "Trial does not know \\p{{{name}}}; use a category such as \\p{{Lu}}, or a script such as \\p{{IsGreek}}"
        ))
    }

    fn nested(&mut self, read: fn(&mut Self) -> Result<String>) -> Result<String> {
        if self.depth == NESTING_MAX {
            return Err(format!("it is nested more than {NESTING_MAX} levels deep"));
        }
        self.depth += 1;
        let result = read(self);
        self.depth -= 1;
        result
    }

    /// Returns the next character, after skipping what `(?x)` ignores.
    fn peek(&mut self) -> Option<char> {
        while self.flags.comments {
            self.rest = self.rest.trim_start_matches([' ', '\t', '\n', '\x0B', '\x0C', '\r']);
            let Some(comment) = self.rest.strip_prefix('#') else { break };
            self.rest = comment.trim_start_matches(|c| !matches!(c, '\n' | '\r'));
        }
        self.rest.chars().next()
    }

    fn take(&mut self) -> Result<char> {
        let next = self.rest.chars().next().ok_or("it ends in the middle of an escape, group or class")?;
        self.rest = &self.rest[next.len_utf8()..];
        Ok(next)
    }

    fn eat(&mut self, text: &str) -> bool {
        self.rest.strip_prefix(text).map(|rest| self.rest = rest).is_some()
    }

    fn enclosed(&mut self, opening: &str, closing: char) -> Option<&'a str> {
        let inside;
        (inside, self.rest) = self.rest.strip_prefix(opening)?.split_once(closing)?;
        Some(inside)
    }
}
