//! Fetches what a node knows about its own problems.

use raft_api::pb::{self, Diagnostics};
use tonic::Request;

use crate::{Client, Fault, FaultKind};

#[doc(hidden)]
impl Client {
    /// The report of the node at this address.
    pub async fn diagnostics(&self, addr: &str) -> Result<Diagnostics, Fault> {
        let link = self.shared.directory.link(addr);
        let call = async {
            let mut request = Request::new(pb::StatusRequest::default());
            Diagnostics::request(request.metadata_mut());
            let response = link.any_connection().await?.api().status(request).await;
            let response = response.map_err(|status| link.fault(&status))?;
            Diagnostics::from_metadata(response.metadata())
                .map_err(|error| Fault::new(FaultKind::Rejected, error.to_string()))
        };
        link.with_idle_timeout(self.shared.options.attempt_timeout, call).await
    }
}
