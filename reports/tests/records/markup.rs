//! Assertions that apply to every HTML page.

/// Asserts that a page is well-formed and self-contained.
pub fn assert_page(html: &str) {
    assert_balanced(html);
    for word in ["http:", "https:", "<script", "src=", "@import", "NaN", "inf\""] {
        let found = html.find(word);
        assert!(found.is_none(), "{word} in {:?}", html[found.unwrap_or(0)..].get(..200));
    }
    for (at, _) in html.match_indices("href=").chain(html.match_indices("url(")) {
        let target = html[at..].trim_start_matches("href=\"").trim_start_matches("url(");
        assert!(target.starts_with("data:,") || target.starts_with('#'), "{}", &target[..40]);
    }
}

/// Asserts that tags are properly nested and closed, allowing for void and self-closing elements.
pub fn assert_balanced(html: &str) {
    const VOID: [&str; 5] = ["meta", "link", "!doctype", "br", "input"];
    let mut open: Vec<&str> = Vec::new();
    let mut rest = html;
    while let Some(at) = rest.find('<') {
        let end = at + rest[at..].find('>').expect("a tag ends");
        let tag = &rest[at + 1..end];
        rest = &rest[end + 1..];
        let name = tag.trim_start_matches('/').split([' ', '\n', '/']).next().unwrap();
        if tag.starts_with('/') {
            assert_eq!(open.pop(), Some(name), "before {}", &rest[..rest.len().min(80)]);
        } else if !tag.ends_with('/') && !VOID.contains(&name) {
            open.push(name);
        }
        assert_eq!(tag.matches('"').count() % 2, 0, "{tag}");
    }
    assert!(open.is_empty(), "{open:?}");
}

/// Takes away the markup that keeps each flag on one line.
pub fn with_plain_flags(html: &str) -> String {
    let mut parts = html.split("<span class=\"flag\">");
    let start = parts.next().unwrap_or_default().to_owned();
    parts.fold(start, |page, part| page + &part.replacen("</span>", "", 1))
}
