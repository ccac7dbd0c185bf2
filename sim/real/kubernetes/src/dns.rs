//! Names pods in full. musl, which the image's binary uses, skips the search list for a name with `ndots` dots.

/// The port of a leader or a keeper.
pub const PORT: u16 = 7654;
const USUAL_DOMAIN: &str = "svc.cluster.local";

/// Writes the address of a Job's first pod, for a manifest.
pub(crate) fn first_pod(job: &str, service: &str) -> String {
    format!("{job}-0.{service}.$(POD_NAMESPACE).{USUAL_DOMAIN}:{PORT}")
}

/// Moves an address from a manifest into this cluster's domain, which only a pod can know.
pub fn in_own_cluster(address: &str) -> String {
    with_domain(address, &std::fs::read_to_string("/etc/resolv.conf").unwrap_or_default())
}

fn with_domain(address: &str, resolver: &str) -> String {
    let searched = resolver.lines().filter_map(|line| line.strip_prefix("search"));
    let domain = searched
        .flat_map(str::split_whitespace)
        .find(|domain| domain.starts_with("svc.") && !domain.starts_with("svc.svc."));
    address.replace(USUAL_DOMAIN, domain.unwrap_or(USUAL_DOMAIN).trim_end_matches('.'))
}

#[cfg(test)]
mod tests {
    #[test]
    fn a_pod_is_named_in_the_domain_of_its_cluster() {
        let address = super::first_pod("j", "j").replace("$(POD_NAMESPACE)", "load");
        for (resolver, domain) in [
            ("search load.svc.k8s.example svc.k8s.example k8s.example\noptions ndots:1", "k8s.example"),
            ("# search svc.old\nsearch\tsvc.svc.prod. svc.prod.", "prod"),
            ("search corp.example", "cluster.local"),
        ] {
            assert_eq!(super::with_domain(&address, resolver), format!("j-0.j.load.svc.{domain}:7654"));
        }
    }
}
