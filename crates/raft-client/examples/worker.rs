//! A worker that turns each key `jobs/NAME` into `done/NAME`. Only the lock holder processes jobs.

use std::io::{Write as _, stdout};
use std::time::Duration;

use raft_sdk::{Condition, Keys, Kv, Lock, Op, Relation, StoreError, Txn};

#[tokio::main]
async fn main() -> Result<(), Box<dyn std::error::Error>> {
    let kv = raft_sdk::connect(std::env::args().skip(1)).await?.kv();
    let lock = kv.lock("worker", Duration::from_secs(3)).await?;
    writeln!(stdout(), "working with the fencing token {}", lock.token())?;
    tokio::select! {
        failed = work(&kv, &lock) => Ok(failed?),
        reason = lock.keep_alive().loss() => Err(format!("lost the lock: {reason}").into()),
    }
}

async fn work(kv: &Kv, lock: &Lock) -> Result<(), StoreError> {
    let mut jobs = kv.mirror(Keys::prefix("jobs/")).await?;
    loop {
        // One job per change: the mirror may still show the jobs that are done.
        if let Some((key, text)) = jobs.iter().next() {
            let done = [b"done/", &key[b"jobs/".len()..]].concat();
            // The transaction is a no-op if another worker holds the lock, or the job has changed.
            let finish = Txn::new()
                .when(lock.held())
                .when(Condition::value(key, Relation::Equal, text))
                .then(Op::delete(Keys::one(key)))
                .then(Op::put(done, text.to_ascii_uppercase()));
            kv.txn(finish).await?;
        }
        jobs.changed().await?;
    }
}
