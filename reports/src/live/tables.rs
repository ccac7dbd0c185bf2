//! Renders the tables of partitions and groups. A long one shows its worst rows, and can be searched by name.

use std::cmp::Reverse;

use maud::{Html, html};
use percent_encoding::percent_decode_str;
use trial_sorted::Sort;
use trial_text::format::{count, counted};

use super::health::health;
use super::{Live, LiveGroup, LiveLag, LivePartition};
use crate::clock;
use crate::draw::markup::Printable;

/// The most rows in a table.
const ROWS_MAX: usize = 60;

/// The search in one table.
struct Search {
    /// The table's name, which is also its key in the query.
    table: &'static str,
    /// The number of rows before the search.
    rows: usize,
    /// In lower case.
    words: String,
}

impl Search {
    fn new(table: &'static str, rows: usize, query: &str) -> Search {
        let mut pairs = query.split('&').filter_map(|pair| pair.split_once('='));
        let words = pairs.find(|(key, _)| *key == table).map_or("", |(_, words)| words);
        Search { table, rows, words: percent_decode_str(words).decode_utf8_lossy().trim().to_lowercase() }
    }

    fn finds(&self, name: &str) -> bool {
        name.to_lowercase().contains(&self.words)
    }

    /// Renders its field. The script sends what is typed there with each request.
    fn field(&self) -> Html {
        html! {
            @if self.rows > ROWS_MAX || !self.words.is_empty() {
                input type="search" name=(self.table) placeholder="Find by name" aria-label={ "Find " (self.table) };
            }
        }
    }

    /// Renders the first of the rows that were found.
    fn table(&self, head: &Html, found: impl ExactSizeIterator<Item = Html>, if_none: &str) -> Html {
        let total = found.len();
        html! {
            @if total == 0 {
                p.none { @if self.rows == 0 { (if_none) } @else { "No name contains that." } }
            } @else {
                div.rows tabindex="0" {
                    table { thead { tr { (head) } } tbody { @for row in found.take(ROWS_MAX) { (row) } } }
                }
            }
            @if total > ROWS_MAX { p.note { "Showing the " (ROWS_MAX) " worst of " (count(total as u64)) "." } }
        }
    }
}

pub(super) fn partitions(live: &Live, query: &str) -> Html {
    let search = Search::new("partitions", live.partitions.len(), query);
    let mut found = Vec::from_iter(live.partitions.iter().filter(|partition| search.finds(&partition.name)));
    if found.len() > ROWS_MAX {
        found.stable_sort_by_key(|partition| Reverse(health(live, partition)));
    }

    let rows = found.into_iter().map(|partition| partition_row(live, partition));
    let head = html! {
        th.text { "partition" }
        th.text { "on brokers" }
        th.text { "state" }
        th title="Committed records that have not expired, including aborted and compacted ones" { "records" }
    };
    html! {
        section #partitions {
            h2 { "Partitions" (search.field()) }
            p.note {
                "One replica of each partition is its leader, and the others copy from it. Those that keep up form the "
                b { "ISR" }
                ", the in-sync replicas. A record is committed once the whole ISR has it, so any of them can take over."
            }
            p.legend {
                span { i.replica.leader {} "leader" }
                span { i.replica.synced {} "in the ISR" }
                span { i.replica.behind {} "out of the ISR" }
                span { i.replica.gone {} "broker is gone" }
            }
            (search.table(&head, rows, "No running broker knows of a topic."))
        }
    }
}

fn partition_row(live: &Live, partition: &LivePartition) -> Html {
    let mut replicas = partition.replicas.clone();
    replicas.stable_sort();
    let (class, label) = health(live, partition).label();
    html! {
        tr {
            th.text { (Printable(&partition.name)) }
            td.text { @for node in replicas { (replica(live, partition, node)) } }
            td.text { span class={ "tag " (class) } { (label) } }
            td { (partition.records.map_or("–".to_owned(), count)) }
        }
    }
}

fn replica(live: &Live, partition: &LivePartition, index: usize) -> Html {
    let (class, role) = match partition.isr.contains(&index) {
        _ if partition.leader == Some(index) => ("leader", "leader"),
        true => ("synced", "in the ISR"),
        false => ("behind", "out of the ISR"),
    };
    let gone = if live.is_gone(index) { " gone" } else { "" };
    let node = &live.nodes[index];
    let number = live.nodes[..=index].iter().filter(|earlier| earlier.cluster == node.cluster).count();
    html! {
        i class={ "replica " (class) (gone) } role="img" title={ (Printable(&node.name)) (gone) ", " (role) } {
            (number)
        }
    }
}

pub(super) fn groups(live: &Live, query: &str) -> Html {
    let search = Search::new("groups", live.groups.len(), query);
    let mut found = Vec::from_iter(live.groups.iter().filter(|group| search.finds(&group.name)));
    if found.len() > ROWS_MAX {
        found.stable_sort_by_key(|group| Reverse(group.lag));
    }

    let rows = found.into_iter().map(|group| group_row(live, group));
    let head =
        html! { th.text { "group" } th.text { "members" } th.text.wide { "coordinator" } th.text { "lag" } };
    html! {
        section #groups {
            h2 { "Consumer groups" (search.field()) }
            p.note {
                b { "Lag" }
                " counts the records that a group has not yet marked as read, and the age of the oldest. "
                "A partition in which it has marked none counts in full."
            }
            (search.table(&head, rows, "No running broker coordinates a group."))
            @if live.lacks_groups {
                p.notice.warn {
                    "A coordinator is down. Its groups are missing here until another broker takes them over."
                }
            }
        }
    }
}

fn group_row(live: &Live, group: &LiveGroup) -> Html {
    let lag = match group.lag {
        LiveLag::Known { age_ns, records } => format!("{}, {}", counted(records, "record"), clock(age_ns)),
        LiveLag::NoOffsets => "nothing committed yet".to_owned(),
        LiveLag::Unknown => "unknown while a leader is down".to_owned(),
    };
    html! {
        tr {
            th.text { (Printable(&group.name)) }
            td.text { (group.members) @if group.rebalancing { " " span.tag.warn { "rebalancing" } } }
            td.text.wide { (Printable(&live.nodes[group.coordinator].name)) }
            td.text { (lag) }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_search_reaches_the_partitions_beyond_the_worst() {
        let partition =
            |number| LivePartition { name: format!("A: orders-{number}"), ..LivePartition::default() };
        let live = Live { partitions: (0..100).map(partition).collect(), ..Live::default() };
        let names = |query| {
            let html = partitions(&live, query).into_string();
            let rows = html.split("<tr><th class=\"text\">A: ").skip(1);
            Vec::from_iter(rows.map(|row| row.split_once('<').unwrap().0.to_owned()))
        };

        assert_eq!(names("groups=99").len(), ROWS_MAX);
        assert!(!names("").contains(&"orders-99".to_owned()));
        assert_eq!(names("groups=&partitions=a%3A%20Orders-99"), ["orders-99"]);
        assert!(partitions(&live, "partitions=%FF").into_string().contains("No name contains that."));
    }
}
