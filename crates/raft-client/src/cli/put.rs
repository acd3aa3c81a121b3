//! The `put` command.

use std::ffi::OsString;

use raft_output::bytes_json;
use raft_sdk::internal::commands;
use raft_sdk::{LeaseId, Op, Txn};
use serde_json::json;

use super::format::render_write;
use super::lease::lease_id;
use super::{CommandOutput, Context, Failure, into_bytes, quoted, read_value};

#[derive(Debug, clap::Args)]
pub(crate) struct Put {
    /// The key.
    key: OsString,
    /// The value. `-` reads standard input, `@FILE` reads a file, and `@@` escapes a leading @.
    /// After `--`, the value is literal.
    value: OsString,
    /// Attach the key to this lease from `lease grant`. The key is deleted with the lease.
    #[arg(long, value_name = "ID", value_parser = lease_id)]
    lease: Option<LeaseId>,
}

impl Put {
    pub(crate) async fn run(self, context: &Context) -> Result<CommandOutput, Failure> {
        let key = into_bytes(self.key);
        let error_prefix = format!("could not put {}", quoted(&key));
        let mut fields = json!({ "key": bytes_json(&key) });
        let value = read_value(self.value, context)?;
        let receipt = if let Some(lease) = self.lease {
            let txn = Txn::new().then(Op::put_with_lease(key, value, lease));
            let outcome = commands::transact(&context.client, txn).await;
            let done = outcome.map_err(|error| Failure::from(error).context(&error_prefix))?;
            fields["lease"] = lease.to_string().into();
            fields["revision"] = done.value.revision.into();
            done.receipt
        } else {
            let outcome = commands::put(&context.client, key, value).await;
            let done = outcome.map_err(|error| Failure::from(error).context(&error_prefix))?;
            fields["replaced"] = done.value.into();
            done.receipt
        };
        let text = format!("index {} term {}\n", receipt.index, receipt.term);
        Ok(CommandOutput::from_data(render_write(context.format, "put", &receipt, text, fields)))
    }
}
