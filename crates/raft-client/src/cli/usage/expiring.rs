//! The clients whose certificates expire soon.

use std::collections::BTreeMap;

use raft_api::pb::CertificateUsage;
use raft_console::numbers::{counted, grouped};
use raft_console::table::table;
use raft_output::printable;
use raft_sdk::internal::few_days_until;
use serde::Serialize;

/// The earliest expiry comes first.
#[derive(Debug, Default, Serialize)]
pub(super) struct ExpiringCertificates(Vec<Row>);

/// A certificate name and an IP address, across all nodes.
#[derive(Debug, Serialize)]
struct Row {
    name: String,
    address: String,
    connections: u64,
    /// Negative once the certificate has expired.
    days_left: i64,
}

impl ExpiringCertificates {
    pub(super) fn find<'a>(certificates: impl Iterator<Item = &'a CertificateUsage>) -> Self {
        let mut rows = BTreeMap::new();
        for usage in certificates.filter(|usage| usage.expires_at != 0) {
            let Some(days_left) = few_days_until(usage.expires_at) else { continue };
            let CertificateUsage { name, address, connections, .. } = usage;
            let row = rows.entry((name, address)).or_insert_with(|| Row {
                name: name.clone(),
                address: address.clone(),
                connections: 0,
                days_left,
            });
            row.connections += connections;
            row.days_left = row.days_left.min(days_left);
        }
        let mut rows: Vec<Row> = rows.into_values().collect();
        rows.sort_by_key(|row| row.days_left);
        Self(rows)
    }

    /// `None` if no certificate expires soon.
    pub(super) fn text(&self) -> Option<String> {
        let cells = |row: &Row| {
            let time_left = match u64::try_from(row.days_left) {
                Ok(0) => "under a day".to_owned(),
                Ok(days) => counted(days, "day"),
                Err(_negative) => "expired".to_owned(),
            };
            let name = if row.name.is_empty() { "-" } else { &row.name };
            let [name, address] = [name, &row.address].map(|text| printable(text.as_bytes()));
            [name, address, grouped(row.connections), time_left]
        };
        let header = ["CERTIFICATE EXPIRES", "ADDRESS", "CONNECTIONS", "TIME LEFT"];
        (!self.0.is_empty()).then(|| table(header, self.0.iter().map(cells)))
    }
}
