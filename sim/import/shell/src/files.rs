//! The files that a script reads, writes and uploads.

use trial_text::wildcard::matches;

use super::{Shell, Upload};

/// The options of `curl` and `wget` whose value is the body, or `@` and its file.
const BODY_OPTIONS: [&str; 8] =
    ["-d", "--data", "--data-ascii", "--data-binary", "--data-raw", "--json", "--post-data", "--body-data"];
/// Those whose value is always a file.
const FILE_OPTIONS: [&str; 4] = ["-T", "--post-file", "--body-file", "--upload-file"];

impl Shell<'_> {
    pub(super) fn read_file(&mut self, path: &str) -> Option<String> {
        let text = self.trace.files.get(path).cloned().unwrap_or_else(|| (self.container.read)(path))?;
        self.spend(text.len() / 64).then_some(text)
    }

    /// Writes the last command's output. If that is unknown, so is the file.
    pub(super) fn write_file(&mut self, path: &str, appends: bool) {
        let old = match self.trace.files.remove(path) {
            _ if !appends => Some(String::new()),
            Some(written) => written,
            None => Some((self.container.read)(path).unwrap_or_default()),
        };
        let text = old.zip(self.output.as_ref()).map(|(old, output)| old + output + "\n");
        self.trace.files.insert(path.to_owned(), text);
    }

    /// Replaces words such as `/folder/*.json` by the files that they match, if there are any.
    pub(super) fn with_matching_files(&self, words: Vec<String>) -> Vec<String> {
        let mut all = Vec::new();
        for word in words {
            let (folder, pattern) = word.split_at(word.rfind('/').map_or(0, |slash| slash + 1));
            let names = if pattern.contains('*') { (self.container.list)(folder) } else { Vec::new() };
            let found =
                names.iter().filter(|name| matches(pattern, name)).map(|name| format!("{folder}{name}"));
            let found = Vec::from_iter(found);
            all.extend(if found.is_empty() { vec![word] } else { found });
        }
        all
    }

    /// Follows a call of `curl` or `wget`.
    pub(super) fn request(&mut self, arguments: &[String], input: Option<&str>) {
        let mut given = None;
        let mut url = None;
        let mut words = arguments.iter().map(String::as_str);
        while let Some(word) = words.next() {
            // Flags without a value may stand before it, as in `-sd`.
            let letters =
                word.strip_prefix('-').map(|it| it.trim_start_matches(['s', 'S', 'f', 'i', 'v', 'k', 'L']));
            let (option, attached) = match letters.and_then(|it| it.strip_prefix('d')) {
                Some(rest) => ("-d", Some(rest).filter(|it| !it.is_empty())),
                None => word.split_once('=').map_or((word, None), |(option, value)| (option, Some(value))),
            };

            if BODY_OPTIONS.contains(&option) {
                given = attached.or_else(|| words.next()).map(str::to_owned);
            } else if FILE_OPTIONS.contains(&option) {
                given = attached.or_else(|| words.next()).map(|path| format!("@{path}"));
            } else if ["-H", "--header", "-o", "--output", "-O", "-u", "--user", "-w"].contains(&word) {
                words.next();
            } else if !word.starts_with('-') && word.contains(['/', '$']) {
                url = Some(word.to_owned());
            }
        }

        let Some((url, given)) = url.zip(given) else { return };
        let body = match given.strip_prefix('@') {
            Some("-") => input.map(str::to_owned),
            Some(path) => self.read_file(path),
            None => Some(given),
        };
        self.trace.uploads.push(Upload { url, body });
    }
}
