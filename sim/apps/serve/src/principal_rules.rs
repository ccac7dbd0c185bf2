//! `ssl.principal.mapping.rules` (KIP-371), which turn a certificate's subject into a user's name.

use trial_java::{Pattern, WholePattern};

/// One rule, and the comma after it. The groups are its pattern, its replacement, its letter case and all later rules.
const SYNTAX: &str = r"(?s)\s*(?:DEFAULT|RULE:((?:\\.|[^\\/])*)/((?:\\.|[^\\/])*)/([LU]?)[^,]*)\s*(?:,(.*))?";

/// The rules in their order. The first that fits a subject counts.
pub(crate) struct PrincipalRules(Vec<Rule>);

enum Rule {
    Default,
    Replace {
        whole: Box<WholePattern>,
        pattern: Box<Pattern>,
        replacement: String,
        recase: fn(&str) -> String,
    },
}

impl Default for PrincipalRules {
    fn default() -> PrincipalRules {
        PrincipalRules(vec![Rule::Default])
    }
}

impl PrincipalRules {
    pub fn parse(text: &str) -> Result<PrincipalRules, String> {
        let syntax = WholePattern::new(SYNTAX).expect("the pattern is valid");
        let mut rules = Vec::new();
        let mut rest = text;
        while !rest.trim().is_empty() {
            let found = syntax
                .captures(rest)
                .ok_or("expected DEFAULT or RULE:pattern/replacement/, between commas")?;
            rules.push(match found.group(1) {
                None => Rule::Default,
                Some(pattern) => Rule::Replace {
                    whole: WholePattern::new(pattern).map_err(|error| error.to_string())?.into(),
                    pattern: Pattern::new(pattern).map_err(|error| error.to_string())?.into(),
                    replacement: found.group(2).unwrap_or_default().to_owned(),
                    recase: match found.group(3) {
                        Some("L") => str::to_lowercase,
                        Some("U") => str::to_uppercase,
                        _ => str::to_owned,
                    },
                },
            });
            rest = found.group(4).unwrap_or_default();
        }
        Ok(PrincipalRules(rules))
    }

    /// Returns `None` if no rule fits. Kafka then closes the connection.
    pub fn apply(&self, subject: &str) -> Option<String> {
        let fits = |rule: &&Rule| !matches!(rule, Rule::Replace { whole, .. } if !whole.matches(subject));
        match self.0.iter().find(fits)? {
            Rule::Default => Some(subject.to_owned()),
            Rule::Replace { pattern, replacement, recase, .. } => {
                Some(recase(&pattern.replace(subject, replacement, usize::MAX).ok()?))
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_first_rule_that_fits_the_whole_subject_names_the_user() {
        let two = "RULE:^CN=(.*?),OU=Apps.*$/$1/L, RULE:^CN=(.*?),O=(.*)$/$1@$2/";
        for (rules, subject, user) in [
            (two, "CN=Ann,OU=Apps,O=x", Some("ann")),
            (two, "CN=Ann,O=x", Some("Ann@x")),
            (two, "CN=Ann", None),
            ("RULE:Ann/b/U,DEFAULT", "CN=Ann", Some("CN=Ann")),
        ] {
            assert_eq!(PrincipalRules::parse(rules).unwrap().apply(subject).as_deref(), user, "{subject}");
        }
        assert!(PrincipalRules::parse("RULE:a/b").is_err());
    }
}
