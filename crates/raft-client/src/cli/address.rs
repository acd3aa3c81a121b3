//! Parses node IDs and addresses from the command line.

use raft_api::address;

/// Default offsets of the client and HTTP ports from the peer port.
const CLIENT_PORT_OFFSET: u16 = 100;
const HTTP_PORT_OFFSET: u16 = 200;

const SYNTAX_HINT: &str =
    "expected ID, ID=HOST:PORT or ID=PEER/CLIENT/HTTP, for example 4=127.0.0.1:7004";

/// The addresses of a node, each as `host:port`.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct NodeAddrs {
    pub(crate) peer: String,
    pub(crate) client: String,
    pub(crate) http: String,
    /// Whether the user specified only the peer address.
    pub(crate) is_derived: bool,
}

/// A node to add.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct NewMember {
    pub(crate) id: u64,
    pub(crate) addrs: Option<NodeAddrs>,
}

impl NewMember {
    /// Parses `4`, `4=HOST:PORT` or `4=PEER/CLIENT/HTTP`.
    pub(crate) fn parse(text: &str) -> Result<Self, String> {
        let (id, addr) = match text.split_once('=') {
            Some((id, addr)) => (id, Some(addr)),
            None => (text, None),
        };
        Ok(Self { id: node_id(id)?, addrs: addr.map(NodeAddrs::parse).transpose()? })
    }
}

impl NodeAddrs {
    fn parse(text: &str) -> Result<Self, String> {
        let parts: Vec<&str> = text.split('/').collect();
        match *parts {
            [peer] => {
                let (host, port) = host_and_port(peer)?;
                let with_offset = |offset: u16| {
                    let port = port.checked_add(offset).ok_or_else(|| {
                        format!("port {port} is too high: the node's HTTP port would be port + 200")
                    })?;
                    Ok::<_, String>(format!("{host}:{port}"))
                };
                Ok(Self {
                    client: with_offset(CLIENT_PORT_OFFSET)?,
                    http: with_offset(HTTP_PORT_OFFSET)?,
                    peer: peer.to_owned(),
                    is_derived: true,
                })
            }
            [peer, client, http] => {
                for addr in [peer, client, http] {
                    host_and_port(addr)?;
                }
                Ok(Self {
                    peer: peer.to_owned(),
                    client: client.to_owned(),
                    http: http.to_owned(),
                    is_derived: false,
                })
            }
            _ => Err(SYNTAX_HINT.to_owned()),
        }
    }
}

/// Parses `4` or `n4`.
pub(crate) fn node_id(text: &str) -> Result<u64, String> {
    let digits = text.strip_prefix('n').unwrap_or(text);
    let is_numeric = !digits.is_empty() && digits.bytes().all(|byte| byte.is_ascii_digit());
    match digits.parse() {
        Ok(0) => Err("IDs start at 1".to_owned()),
        Ok(id) if is_numeric => Ok(id),
        _ => Err(format!("invalid node ID `{text}`: expected an ID such as 4 or n4")),
    }
}

fn host_and_port(text: &str) -> Result<(&str, u16), String> {
    address::check(text)?;
    let parts = text.rsplit_once(':').and_then(|(host, port)| Some((host, port.parse().ok()?)));
    parts.ok_or_else(|| SYNTAX_HINT.to_owned())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn new_member_has_three_formats() {
        assert_eq!(NewMember::parse("n4"), Ok(NewMember { id: 4, addrs: None }));
        let addrs = |text: &str| NewMember::parse(text).unwrap().addrs.unwrap();
        let short = addrs("4=[::1]:7004");
        assert_eq!(
            [&*short.peer, &short.client, &short.http],
            ["[::1]:7004", "[::1]:7104", "[::1]:7204"]
        );
        let long = addrs("4=a:1/b-c.d:2/e:3");
        assert_eq!([&*long.peer, &long.client, &long.http], ["a:1", "b-c.d:2", "e:3"]);
    }

    #[test]
    fn invalid_new_member_is_rejected() {
        for text in [
            "",
            "=",
            "0",
            "n",
            "+4",
            "four",
            "4=",
            "4=a",
            "4=a:",
            "4=a:0",
            "4=a:+7",
            "4=a:65536",
            "4=:7004",
            "4=a b:7004",
            "4=::1:7004",
            "4=[x]:7004",
            "4=a:65400",
            "4=a:1/b:2",
            "4=a:1/b:2/c",
            "4=a:1/b:2/c:3/d:4",
        ] {
            assert!(NewMember::parse(text).is_err(), "{text}");
        }
    }
}
