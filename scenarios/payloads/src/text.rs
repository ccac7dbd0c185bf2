//! Generates the built-in record values.

use std::io::{self, Write};
use std::sync::{Mutex, PoisonError};

use bytes::Bytes;
use trial_node::Rng;
use trial_workloads::{Corpus, ValueSize};

/// The maximum number of values cut from the built-in text. A run cycles through them.
const VALUES_MAX: usize = 4_096;
/// Seed for the built-in text. Changing it changes every trace hash.
const TEXT_SEED: u64 = 1;
/// The longest values whose text is worth its memory after the run.
const KEPT_VALUE_BYTES_MAX: u32 = 4_096;

/// The values that were generated last, with their size. They take an eighth of a short run, and the runs of a
/// campaign or a proof all have the same.
static LATEST: Mutex<Option<(u32, Corpus)>> = Mutex::new(None);

/// Generates values whose sizes are spread evenly over a range.
pub fn generate_sized(size: ValueSize) -> Corpus {
    let longest = generate(size.max);
    if size.min == size.max {
        return longest;
    }
    let mut rng = Rng::named(TEXT_SEED, "value sizes");
    let shortened = |n| longest.value(n).slice(..rng.between(size.min.into(), size.max.into()) as usize);
    Corpus::new((0..VALUES_MAX as u64).map(shortened).collect())
}

/// Generates the built-in text: a fictional shop's orders as JSON lines (random stream `corpus`, seed 1). It
/// compresses like real messages: the structure repeats, names come from a small skewed set, and ids and
/// amounts are random.
pub fn generate(value_bytes: u32) -> Corpus {
    if value_bytes > KEPT_VALUE_BYTES_MAX {
        return generate_anew(value_bytes);
    }

    let mut latest = LATEST.lock().unwrap_or_else(PoisonError::into_inner);
    latest.take_if(|(size, _)| *size != value_bytes);
    let (_, values) = latest.get_or_insert_with(|| (value_bytes, generate_anew(value_bytes)));
    values.clone()
}

fn generate_anew(value_bytes: u32) -> Corpus {
    let text = orders((value_bytes as usize).saturating_mul(512).min(8 << 20).max(value_bytes as usize));
    let size = value_bytes as usize;
    let count = text.len().checked_div(size).unwrap_or(1).min(VALUES_MAX);
    Corpus::new((0..count).map(|i| text.slice(i * size..(i + 1) * size)).collect())
}

/// Returns at least `bytes` of the built-in text.
pub(super) fn orders(bytes: usize) -> Bytes {
    let mut rng = Rng::named(TEXT_SEED, "corpus");
    let mut text = Vec::new();
    while text.len() < bytes {
        order(&mut rng, &mut text).expect("writing to a buffer cannot fail");
    }
    text.into()
}

fn order(rng: &mut Rng, text: &mut Vec<u8>) -> io::Result<()> {
    let id = rng.next_u64();
    let lines = rng.between(1, 4);
    write!(
        text,
        "{{\"order\":\"{id:016x}\",\"customer\":{},\"city\":\"{}\",\"state\":\"{}\",\"items\":[",
        rng.below(50_000),
        pick(rng, &CITIES),
        pick(rng, &STATES)
    )?;
    for i in 0..lines {
        let comma = if i == 0 { "" } else { "," };
        write!(
            text,
            "{comma}{{\"sku\":\"{}-{}\",\"quantity\":{},\"cents\":{}}}",
            pick(rng, &GOODS),
            rng.below(900) + 100,
            rng.between(1, 5),
            rng.between(99, 19_999)
        )?;
    }
    writeln!(text, "],\"note\":\"{} {} {}\"}}", pick(rng, &WORDS), pick(rng, &WORDS), pick(rng, &WORDS))
}

/// Picks an item, favouring the start of the list by taking the smaller of two draws.
fn pick<'a>(rng: &mut Rng, list: &[&'a str]) -> &'a str {
    let n = list.len() as u64;
    list[rng.below(n).min(rng.below(n)) as usize]
}

const CITIES: [&str; 16] = [
    "Northport",
    "Ashford",
    "Millbrook",
    "Easton",
    "Riverside",
    "Lakewood",
    "Fairview",
    "Oakdale",
    "Kingston",
    "Westbury",
    "Hillcrest",
    "Stonebridge",
    "Clearwater",
    "Maplewood",
    "Brookfield",
    "Seaview",
];
const STATES: [&str; 5] = ["new", "paid", "packed", "shipped", "returned"];
const GOODS: [&str; 12] = [
    "lamp",
    "chair",
    "kettle",
    "notebook",
    "blanket",
    "bicycle",
    "headphones",
    "rug",
    "mirror",
    "backpack",
    "teapot",
    "clock",
];
const WORDS: [&str; 20] = [
    "leave",
    "at",
    "the",
    "front",
    "door",
    "please",
    "ring",
    "twice",
    "gift",
    "wrap",
    "call",
    "before",
    "delivery",
    "fragile",
    "neighbour",
    "after",
    "noon",
    "no",
    "invoice",
    "inside",
];

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_built_in_text_repeats() {
        let first = |n: u32| generate(n).value(0).clone();
        assert_eq!(first(80), first(80));
        assert!(first(80).starts_with(b"{\"order\":\""));
        assert_eq!(first(80).len(), 80);
        assert_eq!(first(1_000_000).len(), 1_000_000);
    }

    #[test]
    fn sizes_cover_their_range() {
        let values = generate_sized(ValueSize { min: 0, max: 3 });
        let sizes: trial_sorted::SortedSet<_> = (0..100).map(|n| values.value(n).len()).collect();
        assert_eq!(sizes, [0, 1, 2, 3].into());
    }
}
