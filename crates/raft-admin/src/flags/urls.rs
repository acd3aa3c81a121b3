//! Turns the URLs in etcd's flags into addresses.

use std::net::{IpAddr, Ipv6Addr, UdpSocket};

use raft_api::address::UNIX;
use raft_console::exit::Failure;

use super::{Flags, invalid_value};
use raft_etcd::split_url;

pub(super) const CLIENT_PORT: u16 = 2379;
pub(super) const PEER_PORT: u16 = 2380;
/// The conventional port. etcd has no default.
const METRICS_PORT: u16 = 2381;

/// The listen URL flags.
pub(super) const LISTEN_CLIENTS: [&str; 2] = ["listen-client-urls", "listen-client-http-urls"];
pub(super) const LISTEN_PEERS: &str = "listen-peer-urls";
pub(super) const LISTEN_METRICS: &str = "listen-metrics-urls";

impl Flags {
    /// The URLs in a flag, without the `NAME=` prefixes of `--initial-cluster`.
    pub(super) fn urls(&self, flag: &str) -> impl Iterator<Item = &str> + use<'_> {
        let has_names = flag == "initial-cluster";
        let items = split_list(self.value(flag).unwrap_or_default());
        items.map(move |item| match item.split_once('=') {
            Some((_name, url)) if has_names => url,
            _ => item,
        })
    }

    /// The listen addresses for a flag's URLs, filtered by `predicate`.
    pub(super) fn listen_addresses(
        &self,
        flag: &str,
        predicate: fn(&str) -> bool,
    ) -> Result<Vec<String>, Failure> {
        let address = |url: &str| match unix_path(url) {
            Some(path) if LISTEN_CLIENTS.contains(&flag) => Ok(format!("{UNIX}{path}")),
            _ => tcp_listen_address(flag, url),
        };
        self.urls(flag).filter(|url| predicate(url)).map(address).collect()
    }

    /// The dialable TCP addresses in a flag. Port 0 is replaced with `port`.
    pub(super) fn addresses(&self, flag: &str, port: u16) -> Result<Vec<String>, Failure> {
        // Skip client Unix sockets. In any other flag, `url_to_address` rejects them.
        let is_for_clients = flag == "advertise-client-urls" || LISTEN_CLIENTS.contains(&flag);
        let urls = self.urls(flag).filter(|url| !(is_for_clients && unix_path(url).is_some()));
        urls.map(|url| url_to_address(flag, url, port)).collect()
    }

    /// The first address in `advertised`, falling back to a listen address.
    pub(super) fn advertised_address(
        &self,
        advertised: &str,
        listen: &str,
        port: u16,
    ) -> Result<String, Failure> {
        if let Some(address) = self.addresses(advertised, port)?.into_iter().next() {
            return Ok(address);
        }
        Ok(match self.addresses(listen, port)?.first() {
            Some(address) if is_unspecified(address) => {
                let (_, listen_port) = host_and_port(address);
                format!("localhost:{listen_port}")
            }
            Some(address) => address.clone(),
            None => format!("localhost:{port}"),
        })
    }

    pub(super) fn url_errors(&self) -> Vec<Failure> {
        let listen = LISTEN_CLIENTS.into_iter().chain([LISTEN_PEERS, LISTEN_METRICS]);
        let listen = listen.map(|flag| self.listen_addresses(flag, |_| true));
        let all = listen.chain([self.addresses("advertise-client-urls", CLIENT_PORT)]);
        all.filter_map(Result::err).collect()
    }
}

pub(super) fn split_list(list: &str) -> impl Iterator<Item = &str> {
    list.split(',').map(str::trim).filter(|item| !item.is_empty())
}

pub(super) fn is_secure(url: &str) -> bool {
    url.starts_with("https://") || url.starts_with("unixs://")
}

pub(super) fn unix_path(url: &str) -> Option<&str> {
    url.strip_prefix(UNIX).or(url.strip_prefix("unixs://")).filter(|path| !path.is_empty())
}

/// The address in a URL. Port 0 cannot be dialled, so it is replaced with `port`, just as etcd
/// substitutes its default.
pub(super) fn url_to_address(flag: &str, url: &str, port: u16) -> Result<String, Failure> {
    if unix_path(url).is_some() {
        return Err(Failure::usage(format!("--{flag}: a Unix socket is not supported here")).hint(
            format!("Unix sockets are for clients only: use a URL such as http://localhost:{port}"),
        ));
    }
    let fixed = url.strip_suffix(":0").map_or(url.to_owned(), |start| format!("{start}:{port}"));
    split_url(&fixed)
        .map(|(_scheme, address)| address.to_owned())
        .ok_or_else(|| invalid_value(flag, url, &format!("a URL such as http://10.0.0.1:{port}")))
}

/// The listen address for a URL. Unlike [`url_to_address`], keeps port 0, so that the OS picks a
/// free port.
fn tcp_listen_address(flag: &str, url: &str) -> Result<String, Failure> {
    let example_port = match flag {
        LISTEN_PEERS => PEER_PORT,
        LISTEN_METRICS => METRICS_PORT,
        _ => CLIENT_PORT,
    };
    let address = url_to_address(flag, url, example_port)?;
    let (host, _) = address.rsplit_once(':').unwrap_or_default();
    let host = if is_unspecified(&address) { wildcard_host() } else { host };
    let (_, port) = url.rsplit_once(':').unwrap_or_default();
    Ok(format!("{host}:{port}"))
}

/// The wildcard host. In etcd, both `0.0.0.0` and `[::]` accept all connections.
fn wildcard_host() -> &'static str {
    if UdpSocket::bind((Ipv6Addr::UNSPECIFIED, 0)).is_ok() { "[::]" } else { "0.0.0.0" }
}

fn host_and_port(address: &str) -> (Option<IpAddr>, &str) {
    let (host, port) = address.rsplit_once(':').unwrap_or_default();
    (host.trim_matches(['[', ']']).parse().ok(), port)
}

fn is_unspecified(address: &str) -> bool {
    let (ip, _) = host_and_port(address);
    ip.is_some_and(|ip| ip.is_unspecified())
}

/// Whether two addresses could be equal after DNS resolution.
pub(super) fn may_be_equal(one: &str, other: &str) -> bool {
    let (ip, port) = host_and_port(one);
    let (other_ip, other_port) = host_and_port(other);
    port == other_port && (ip == other_ip || ip.is_none() || other_ip.is_none())
}
