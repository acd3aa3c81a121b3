//! The incompatible changes that `Cluster::rolling_update` must find in a state machine.
//!
//! The server is compiled once per state machine type, so one pair of versions holds all changes.
//! Each command exposes one of them.

use raft_server::Typed;
use raft_server::testing::Cluster;
use serde::{Deserialize, Serialize};
use test_support::admit;

#[derive(Clone, Default, Serialize, Deserialize)]
struct Old {
    sum: u64,
    #[serde(skip_serializing_if = "Option::is_none")]
    count: Option<u64>,
}

#[derive(Serialize, Deserialize)]
enum OldCommand {
    Noop,
    RenamedState,
    ChangedReply,
    OptionalFee { amount: u64 },
    RequiredFee { amount: u64 },
    RenamedAmount { amount: u64 },
}

impl Typed for Old {
    const NAME: &str = "adder";
    type Command = OldCommand;
    type Reply = u64;
    type Query = ();
    type Answer = ();

    fn apply(&mut self, command: OldCommand, _version: u32) -> u64 {
        match command {
            OldCommand::Noop | OldCommand::ChangedReply => (),
            OldCommand::RenamedState => self.count = Some(1),
            OldCommand::OptionalFee { amount }
            | OldCommand::RequiredFee { amount }
            | OldCommand::RenamedAmount { amount } => self.sum += amount,
        }
        0
    }

    fn query(&self, (): ()) {}
}

#[derive(Clone, Default, Serialize, Deserialize)]
struct New {
    sum: u64,
    #[serde(skip_serializing_if = "Option::is_none")]
    total: Option<u64>,
}

#[derive(Serialize, Deserialize)]
enum NewCommand {
    Noop,
    RenamedState,
    ChangedReply,
    OptionalFee { amount: u64, fee: Option<u64> },
    RequiredFee { amount: u64, fee: u64 },
    RenamedAmount { value: Option<u64> },
}

impl Typed for New {
    const NAME: &str = "adder";
    type Command = NewCommand;
    type Reply = u64;
    type Query = ();
    type Answer = ();

    fn apply(&mut self, command: NewCommand, _version: u32) -> u64 {
        match command {
            NewCommand::Noop => (),
            NewCommand::RenamedState => self.total = Some(1),
            NewCommand::ChangedReply => return 1,
            NewCommand::OptionalFee { amount, fee } => self.sum += amount + fee.unwrap_or(0),
            NewCommand::RequiredFee { amount, fee } => self.sum += amount + fee,
            NewCommand::RenamedAmount { value } => self.sum += value.unwrap_or(0),
        }
        0
    }

    fn query(&self, (): ()) {}
}

#[tokio::test]
async fn rolling_update_finds_unsafe_changes() {
    async fn error_after(command: OldCommand) -> String {
        admit();
        let cluster = Cluster::<Old>::start(3).await.unwrap();
        cluster.client().propose(command).await.unwrap();
        cluster.rolling_update::<New>().await.map(drop).unwrap_err().to_string()
    }
    let (renamed, other) =
        tokio::join!(error_after(OldCommand::RenamedState), error_after(OldCommand::ChangedReply));
    assert!(renamed.ends_with("it loses or changes `state.count`"), "{renamed}");
    assert!(other.contains("gave different replies"), "{other}");
}

#[tokio::test]
async fn rolling_update_replays_compacted_commands() {
    async fn update_after(command: OldCommand) -> Result<(), String> {
        admit();
        let cluster = Cluster::<Old>::start(1).await.unwrap();
        let client = cluster.client();
        client.propose(command).await.unwrap();
        // The node applies the command again, but it must count only once.
        cluster.restart(1).await.unwrap();
        for _ in 0..50 {
            client.propose(OldCommand::Noop).await.unwrap();
        }
        cluster.rolling_update::<New>().await.map(drop).map_err(|error| error.to_string())
    }
    let (optional, required, renamed) = tokio::join!(
        update_after(OldCommand::OptionalFee { amount: 7 }),
        update_after(OldCommand::RequiredFee { amount: 7 }),
        update_after(OldCommand::RenamedAmount { amount: 7 }),
    );
    assert_eq!(optional, Ok(()));
    assert!(required.unwrap_err().contains(r#"{"amount":7}"#));
    assert!(renamed.unwrap_err().contains("`state.sum`"));
}
