//! Tests for the bank.

use raft_server::testing::{Cluster, assert_deterministic};

use crate::bank::{Answer, Bank, BankError, Command, Query};
use crate::previous;

type TestResult = Result<(), Box<dyn std::error::Error>>;

fn deposit(account: &str, amount: u32) -> Command {
    Command::Deposit { account: account.into(), amount, note: "cash".into() }
}

fn transfer(from: &str, to: &str, amount: u32) -> Command {
    Command::Transfer { from: from.into(), to: to.into(), amount }
}

#[test]
fn the_bank_is_deterministic() {
    let commands = (0..50).flat_map(|n| {
        let account = format!("account-{n}");
        let pay_out = Command::PayOutFees { to: "owner".into() };
        [deposit(&account, n), transfer(&account, "shop", 20), pay_out]
    });
    let queries = [Query::Balance("shop".into()), Query::Notes("account-1".into())];
    assert_deterministic::<Bank>(commands, queries);
}

#[tokio::test]
async fn balances_survive_leader_failure() -> TestResult {
    let cluster = Cluster::<Bank>::start(3).await?;
    let bank = cluster.client();
    assert_eq!(bank.propose(deposit("a", 5)).await?, Ok(5));
    let killed = cluster.kill_leader().await;
    assert_eq!(bank.propose(deposit("a", 5)).await?, Ok(10));
    assert_eq!(bank.propose(transfer("a", "b", 10)).await?, Err(BankError::Overdrawn));
    cluster.restart(killed).await?;
    cluster.assert_equal_states().await;
    Ok(())
}

#[tokio::test]
async fn fees_apply_after_the_upgrade() -> TestResult {
    let cluster = Cluster::<previous::Bank>::start(3).await?;
    // The nodes take a snapshot every 20 entries, so the new version must read old snapshots.
    for _ in 0..50 {
        let deposit =
            previous::Command::Deposit { account: "a".into(), amount: 2, note: "cash".into() };
        cluster.client().propose(deposit).await?.unwrap();
    }

    let cluster = cluster.rolling_update::<Bank>().await?;
    let bank = cluster.client();
    let pay_out = || bank.propose(Command::PayOutFees { to: "owner".into() });
    assert_eq!(bank.propose(transfer("a", "b", 10)).await?, Ok(10));
    assert!(pay_out().await.is_err());

    cluster.upgrade().await?;
    assert_eq!(bank.propose(transfer("a", "b", 10)).await?, Ok(20));
    assert_eq!(pay_out().await?, Ok(3));
    assert_eq!(bank.query(Query::Balance("a".into())).await?, Answer::Balance(77));
    cluster.restart(1).await?;
    cluster.assert_equal_states().await;
    Ok(())
}
