//! A custom state machine: a replicated counter.
//!
//! ```text
//! cargo run --example counter -- --id 1 --config cluster.yaml
//! ```
//!
//! Commands are strings such as `add 5` or `add -2`, and return the new value.
//! Queries are `value` and `largest`.

#![forbid(unsafe_code)]

use std::io::{self, Read, Write};

use raft_server::{Bytes, Image, Invalid, StateMachine};

/// The state, which doubles as its snapshot image.
#[derive(Clone, Debug, Default)]
struct Counter {
    value: i64,
    largest: i64,
}

impl StateMachine for Counter {
    type Image = Self;

    const NAME: &'static str = "counter";

    fn apply(&mut self, command: &Bytes) -> Bytes {
        // The command is already in every node's log, so an invalid command must produce the same
        // result on all nodes.
        let Ok(amount) = parse(command) else { return Bytes::from_static(b"not a command") };
        self.value = self.value.saturating_add(amount);
        self.largest = self.largest.max(self.value);
        self.value.to_string().into()
    }

    fn validate(&self, command: &[u8]) -> Result<(), Invalid> {
        parse(command).map(drop)
    }

    fn query(&self, query: &[u8]) -> Result<Bytes, Invalid> {
        match query {
            b"value" => Ok(self.value.to_string().into()),
            b"largest" => Ok(self.largest.to_string().into()),
            _ => Err(Invalid::new("a query is `value` or `largest`")),
        }
    }

    fn image(&self) -> Self {
        self.clone()
    }

    fn restore(source: &mut dyn Read) -> io::Result<Self> {
        let mut value = [0; 8];
        let mut largest = [0; 8];
        source.read_exact(&mut value)?;
        source.read_exact(&mut largest)?;
        Ok(Self { value: i64::from_le_bytes(value), largest: i64::from_le_bytes(largest) })
    }

    fn len(&self) -> u64 {
        1
    }
}

impl Image for Counter {
    fn write_to(&self, sink: &mut dyn Write) -> io::Result<()> {
        sink.write_all(&self.value.to_le_bytes())?;
        sink.write_all(&self.largest.to_le_bytes())
    }
}

fn parse(command: &[u8]) -> Result<i64, Invalid> {
    let text = std::str::from_utf8(command).ok().and_then(|text| text.strip_prefix("add "));
    let amount = text.and_then(|text| text.parse().ok());
    amount.ok_or_else(|| Invalid::new("a command is `add`, a space and a number"))
}

raft_server::main!(Counter);
