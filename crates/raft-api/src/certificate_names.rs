//! The DNS names (SANs) that identify nodes and clients in certificates. They are never resolved.
//!
//! Each name includes the cluster name, so a certificate is valid for only one cluster, even if
//! several share a CA.

/// The administrator's client name. Its certificate has full access by default.
pub const ADMIN: &str = "admin";

const NODE_DOMAIN: &str = "raft-node.internal";
const CLIENT_DOMAIN: &str = "raft-client.internal";

/// The maximum length of a DNS label.
const LABEL_LEN_MAX: usize = 63;

/// Returns the name of a node, such as `n1.prod.raft-node.internal`.
pub fn of_node(cluster: &str, node: u64) -> String {
    format!("n{node}.{cluster}.{NODE_DOMAIN}").to_ascii_lowercase()
}

/// Returns the name shared by all nodes of a cluster, such as `any.prod.raft-node.internal`.
pub fn of_any_node(cluster: &str) -> String {
    format!("any.{cluster}.{NODE_DOMAIN}").to_ascii_lowercase()
}

/// Returns the name of a client, such as `alice.prod.raft-client.internal`.
pub fn of_client(cluster: &str, client: &str) -> String {
    format!("{client}.{cluster}.{CLIENT_DOMAIN}").to_ascii_lowercase()
}

/// Extracts the client and the cluster from a name.
pub fn client_and_cluster(name: &str) -> Option<(&str, &str)> {
    name.strip_suffix(CLIENT_DOMAIN)?.strip_suffix('.')?.split_once('.')
}

/// Whether the name identifies a node of any cluster.
pub fn is_of_node(name: &str) -> bool {
    name.strip_suffix(NODE_DOMAIN).is_some_and(|rest| rest.ends_with('.'))
}

/// Whether a cluster name is valid within a DNS name.
pub fn is_usable_cluster(name: &str) -> bool {
    name.split('.').all(is_usable_client)
}

/// Whether a client name is valid within a DNS name.
pub fn is_usable_client(name: &str) -> bool {
    let is_allowed = |byte: u8| byte.is_ascii_alphanumeric() || b"_-".contains(&byte);
    (1..=LABEL_LEN_MAX).contains(&name.len())
        && name.bytes().all(is_allowed)
        && !name.starts_with('-')
        && !name.ends_with('-')
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_client_name_contains_client_and_cluster() {
        let name = of_client("Prod.EU", "alice");
        assert_eq!(name, "alice.prod.eu.raft-client.internal");
        assert_eq!(client_and_cluster(&name), Some(("alice", "prod.eu")));
        for other in [of_node("prod", 1), of_any_node("prod"), "raft-client.internal".to_owned()] {
            assert_eq!(client_and_cluster(&other), None);
        }
    }

    #[test]
    fn not_every_name_fits_into_a_dns_name() {
        let longest = "a".repeat(63);
        let too_long = "a".repeat(64);
        for (name, is_usable) in [
            ("prod", true),
            ("prod_2.eu-1", true),
            (&longest, true),
            (&too_long, false),
            ("prod.", false),
            ("a..b", false),
            ("prod-", false),
        ] {
            assert_eq!(is_usable_cluster(name), is_usable, "{name}");
        }
        assert!(!is_usable_client("alice.smith"));
    }
}
