//! Reads the memory that the machine or the container has left, from Linux's `/proc` and `/sys`.

use std::fs;
use std::path::Path;

use crate::{BudgetSource, MemoryBudget};

/// Returns the memory that the machine or the container has left. `root` is the root of the file system.
pub(crate) fn available(root: &Path) -> Option<MemoryBudget> {
    let machine = field(&root.join("proc/meminfo"), "MemAvailable:");
    let machine = machine.map(|kib| MemoryBudget { bytes: kib * 1024, source: BudgetSource::Machine });
    let container = left_in_groups(root).map(|bytes| MemoryBudget { bytes, source: BudgetSource::Container });

    machine.into_iter().chain(container).min_by_key(|budget| budget.bytes)
}

/// The names under which one version of control groups keeps its figures.
struct Hierarchy {
    mount: &'static str,
    limits: &'static [&'static str],
    usage: &'static str,
    /// The page cache in `memory.stat`. It counts as used, but the kernel gives it up on demand.
    cache: [&'static str; 2],
}

const V1: Hierarchy = Hierarchy {
    mount: "sys/fs/cgroup/memory",
    limits: &["memory.limit_in_bytes"],
    usage: "memory.usage_in_bytes",
    cache: ["total_active_file", "total_inactive_file"],
};

const V2: Hierarchy = Hierarchy {
    mount: "sys/fs/cgroup",
    // Above `memory.high` the kernel all but stops a process.
    limits: &["memory.max", "memory.high"],
    usage: "memory.current",
    cache: ["active_file", "inactive_file"],
};

/// Returns the least that any control group of this process has left.
fn left_in_groups(root: &Path) -> Option<u64> {
    let memberships = fs::read_to_string(root.join("proc/self/cgroup")).ok()?;

    let left = |membership: &str| {
        let (controllers, group) = membership.split_once(':')?.1.split_once(':')?;
        let hierarchy = match controllers {
            "" => V2,
            _ if controllers.split(',').any(|name| name == "memory") => V1,
            _ => return None,
        };

        // A parent's limit applies too. And a container may see its own group as the root, under the host's name.
        let groups = Path::new(group.trim_start_matches('/')).ancestors();
        groups.filter_map(|group| hierarchy.left(&root.join(hierarchy.mount).join(group))).min()
    };
    memberships.lines().filter_map(left).min()
}

impl Hierarchy {
    fn left(&self, group: &Path) -> Option<u64> {
        let number = |name: &str| fs::read_to_string(group.join(name)).ok()?.trim().parse::<u64>().ok();
        let limit = self.limits.iter().filter_map(|name| number(name)).min()?;

        let cache = self.cache.iter().filter_map(|name| field(&group.join("memory.stat"), name)).sum();
        let used = number(self.usage).unwrap_or(0).saturating_sub(cache);
        Some(limit.saturating_sub(used))
    }
}

/// Returns the number that follows `name` at the start of a line.
fn field(file: &Path, name: &str) -> Option<u64> {
    fs::read_to_string(file).ok()?.lines().find_map(|line| {
        let mut words = line.split_whitespace();
        words.next().filter(|first| *first == name).and(words.next())?.parse().ok()
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    fn available_with(files: &[(&str, &str)]) -> Option<(BudgetSource, u64)> {
        let root = tempfile::tempdir().unwrap();
        for (name, text) in [("proc/meminfo", "MemTotal: 16 kB\nMemAvailable:   8 kB\n")].iter().chain(files)
        {
            let path = root.path().join(name);
            fs::create_dir_all(path.parent().unwrap()).unwrap();
            fs::write(path, text).unwrap();
        }
        available(root.path()).map(|budget| (budget.source, budget.bytes))
    }

    #[test]
    fn groups_without_a_limit_leave_the_machine() {
        let files = [
            ("proc/self/cgroup", "4:memory:/\n0::/\n"),
            ("sys/fs/cgroup/memory/memory.limit_in_bytes", "9223372036854771712\n"),
            ("sys/fs/cgroup/memory.max", "max\n"),
        ];
        assert_eq!(available_with(&files), Some((BudgetSource::Machine, 8_192)));
    }

    #[test]
    fn a_parent_group_limits_and_its_page_cache_is_free() {
        let files = [
            ("proc/self/cgroup", "0::/pod/job\n"),
            ("sys/fs/cgroup/pod/job/memory.max", "max\n"),
            ("sys/fs/cgroup/pod/memory.max", "5000\n"),
            ("sys/fs/cgroup/pod/memory.high", "max\n"),
            ("sys/fs/cgroup/pod/memory.current", "4900\n"),
            ("sys/fs/cgroup/pod/memory.stat", "anon 900\ninactive_file 3000\nactive_file 1000\n"),
        ];
        assert_eq!(available_with(&files), Some((BudgetSource::Container, 4_100)));
    }

    #[test]
    fn a_container_finds_its_group_at_the_root() {
        let files = [
            ("proc/self/cgroup", "5:cpu:/other\n4:hugetlb,memory:/docker/0123\n"),
            ("sys/fs/cgroup/memory/memory.limit_in_bytes", "3000\n"),
            ("sys/fs/cgroup/memory/memory.usage_in_bytes", "700\n"),
            ("sys/fs/cgroup/memory/memory.stat", "inactive_file 1\ntotal_inactive_file 200\n"),
        ];
        assert_eq!(available_with(&files), Some((BudgetSource::Container, 2_500)));
    }
}
