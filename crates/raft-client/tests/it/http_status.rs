//! Compares the status page of a real server with the client's report.

use std::collections::BTreeSet;
use std::io::{Read as _, Write as _};
use std::net::TcpStream;

use serde_json::Value;
use test_support::Cluster;

use crate::tls::run_until;

/// Reads `/status` at this address.
fn page(address: &str) -> Value {
    let mut stream = TcpStream::connect(address).unwrap();
    write!(stream, "GET /status HTTP/1.1\r\nHost: node\r\n\r\n").unwrap();
    let mut response = String::new();
    stream.read_to_string(&mut response).unwrap();
    serde_json::from_str(response.split_once("\r\n\r\n").unwrap().1).expect(&response)
}

/// A node serves the same fields that the client reports for it, except those that only the client
/// can know. Tools can use either source.
#[test]
fn status_page_matches_the_client_report() {
    let real = Cluster::started(3);
    assert!(real.run_client(&["--timeout", "50s", "put", "key", "value"]).status.success());
    // The write needed only two of the nodes.
    let output = run_until(&real, &["status", "-o", "json"], |output| output.status.success());
    let report: Value = serde_json::from_slice(&output.stdout).unwrap();
    let file = std::fs::read_to_string(real.config()).unwrap();
    let addresses = file.split("http: ").skip(1).map(|rest| rest.split('}').next().unwrap());
    let nodes = report["nodes"].as_array().unwrap();
    assert_eq!(nodes.len(), 3);
    for (node, address) in nodes.iter().zip(addresses) {
        let page = page(address);
        let fields = |value: &Value| -> BTreeSet<String> {
            value.as_object().unwrap().keys().cloned().collect()
        };
        let mut expected = fields(node);
        assert!(expected.remove("error") && expected.remove("round_trip_us"));
        assert_eq!(fields(&page), expected);
        assert_eq!(fields(&page["memory"]), fields(&node["memory"]));
        for field in
            "id addr role term leader pid version debug_build data_dir cluster_id set_aside"
                .split(' ')
        {
            assert_eq!(page[field], node[field], "{field}");
        }
    }
}
