//! Keeps the CA bundle in each client's file up to date.

use raft_api::certificate_names::ADMIN;

use super::Issuer;
use super::directory::has_only_keys_of;
use super::error::IssueError;
use super::stored::StoredCertificate;

impl Issuer<'_> {
    /// Updates the CA bundle in the client files that this command created.
    pub(super) fn update_clients(&mut self) -> Result<(), IssueError> {
        const KEY_END: &str = "-----END PRIVATE KEY-----";
        for client in &self.clients {
            let file = format!("{client}.pem");
            let content =
                self.dir.read(&file)?.filter(|content| has_only_keys_of(content, &self.own));
            let Some(Ok(content)) = content.as_deref().map(raft_console::text::decode) else {
                continue;
            };
            // The file contains the client certificate, the key and the CA bundle, in that order.
            let start = content.split_once(KEY_END).map(|(start, _)| start);
            let Some(start) = start.filter(|start| start.contains("CERTIFICATE")) else { continue };
            // `admin.pem` travels with the nodes' files, so it may reach a machine that has skipped
            // steps.
            let start =
                if client == ADMIN { start.to_owned() } else { self.without_orphans(start) };
            let updated = format!("{start}{KEY_END}\n{}", self.roots());
            if updated != content {
                self.dir.stage(&file, updated);
            }
        }
        Ok(())
    }

    /// Removes the cross-certificate of a removed CA from a chain. If OpenSSL reads a client file
    /// as its CA bundle, it prefers that certificate to the current CA, and rejects every node.
    fn without_orphans(&self, start: &str) -> String {
        let end = start.find("-----BEGIN PRIVATE KEY-----").unwrap_or(start.len());
        let chain = StoredCertificate::all(&start.as_bytes()[..end]).unwrap_or_default();
        let is_orphan = |certificate: &&StoredCertificate| {
            !self.ca_certs.iter().any(|ca| ca.has_issued(certificate))
        };
        let orphans = chain.iter().skip(1).filter(is_orphan);
        orphans.fold(start.to_owned(), |start, orphan| start.replace(&orphan.pem(), ""))
    }
}
