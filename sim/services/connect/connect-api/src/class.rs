//! The names of Java classes.

/// The most letters in which a slip of the keyboard differs from its class. `JmsSink` is three from `JdbcSink`.
const EDITS_MAX: usize = 2;

/// Returns the name of a class without its package.
pub(crate) fn simple_name(class: &str) -> &str {
    class.rsplit('.').next().unwrap_or(class)
}

/// Finds the class of which `name` is a misspelling. Any other unknown name stands for a class that Trial lacks.
///
/// A name without a package may also lack `suffix`, such as `Connector`.
pub(crate) fn misspelled(
    name: &str,
    suffix: &str,
    classes: impl Iterator<Item = &'static str>,
) -> Option<&'static str> {
    let edits = |one: &str, other: &str| strsim::osa_distance(&one.to_lowercase(), &other.to_lowercase());
    let name = &name[..name.floor_char_boundary(200)];
    let is_of_vendor = |class: &str| class.split('.').take(2).eq(name.split('.').take(2));

    let distances = classes.map(|class| {
        let simple = simple_name(class);
        let distance = match name.contains('.') {
            false => edits(name, simple).min(edits(name, simple.trim_end_matches(suffix))),
            // Only the package is wrong.
            true if is_of_vendor(class) && simple_name(name) == simple => edits(name, class).min(EDITS_MAX),
            true => edits(name, class).min(edits(name, class.trim_end_matches(suffix))),
        };
        (distance, class)
    });
    distances.min().filter(|(distance, _)| *distance <= EDITS_MAX).map(|(_, class)| class)
}

/// Returns true for a name with a package, as all classes of other vendors are written.
pub(crate) fn is_qualified(name: &str) -> bool {
    let is_word = |word: &str| {
        !word.is_empty() && word.chars().all(|letter| letter.is_alphanumeric() || matches!(letter, '_' | '$'))
    };
    name.len() <= 200 && name.contains('.') && name.split('.').all(is_word)
}
