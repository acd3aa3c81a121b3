//! Operation types, and their weights in a workload.

use std::fmt;
use std::str::FromStr;

use bytes::Bytes;

/// An operation type.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Kind {
    /// Sets a key.
    Put,
    /// Reads a key.
    Get,
    /// Sets a key if it still holds the last value that the worker saw.
    Cas,
    /// Appends to a list, in which every write remains visible.
    Append,
    /// Appends opaque data to the log, without any effect on the store.
    Propose,
}

impl Kind {
    /// All operation types.
    pub const ALL: [Self; 5] = [Self::Put, Self::Get, Self::Cas, Self::Append, Self::Propose];

    /// The name used on the command line and in reports.
    pub fn name(self) -> &'static str {
        match self {
            Self::Put => "put",
            Self::Get => "get",
            Self::Cas => "cas",
            Self::Append => "append",
            Self::Propose => "propose",
        }
    }

    /// Whether the operation is read-only.
    pub fn is_read(self) -> bool {
        self == Self::Get
    }
}

/// An operation with its arguments.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Operation {
    Put { key: Bytes, value: Bytes },
    Get { key: Bytes },
    Delete { key: Bytes },
    Cas { key: Bytes, expected: Option<Bytes>, value: Bytes },
    Append { key: Bytes, data: Bytes },
    Propose { data: Bytes },
}

impl Operation {
    pub(crate) fn kind(&self) -> Kind {
        match self {
            // A deletion counts as a put.
            Self::Put { .. } | Self::Delete { .. } => Kind::Put,
            Self::Get { .. } => Kind::Get,
            Self::Cas { .. } => Kind::Cas,
            Self::Append { .. } => Kind::Append,
            Self::Propose { .. } => Kind::Propose,
        }
    }
}

/// The result of a successful operation.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum OpResult {
    /// The put, append or proposal was applied.
    Written,
    /// The value returned by a get.
    Value(Option<Bytes>),
    /// The compare-and-swap set the value.
    Swapped,
    /// The compare-and-swap found this value instead.
    Mismatch(Option<Bytes>),
    /// The compare-and-swap found a different value, which the response does not include.
    Differs,
}

/// The weight of each operation type, for example `put=80,get=20`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Mix(Vec<(Kind, u32)>);

/// The largest weight.
const WEIGHT_MAX: u32 = 1_000_000;

impl Mix {
    /// Creates a mix with a single operation type.
    pub fn only(kind: Kind) -> Self {
        Self(vec![(kind, 1)])
    }

    /// The operation types, in the order that the user listed them.
    pub fn kinds(&self) -> impl Iterator<Item = Kind> {
        self.0.iter().map(|(kind, _)| *kind)
    }

    /// Whether the mix contains this operation type.
    pub fn has(&self, kind: Kind) -> bool {
        self.kinds().any(|other| other == kind)
    }

    /// Adds an operation type if it is missing.
    pub(crate) fn with(mut self, kind: Kind) -> Self {
        if !self.has(kind) {
            self.0.push((kind, 1));
        }
        self
    }

    /// Maps a random number to an operation type, by weight.
    pub(crate) fn choose(&self, random: u64) -> Kind {
        let total: u64 = self.0.iter().map(|(_, weight)| u64::from(*weight)).sum();
        let mut index = random % total.max(1);
        for (kind, weight) in &self.0 {
            match index.checked_sub(u64::from(*weight)) {
                Some(rest) => index = rest,
                None => return *kind,
            }
        }
        // Unreachable, because the position is below the total weight.
        let (first_kind, _) = self.0[0];
        first_kind
    }
}

impl fmt::Display for Mix {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if let [(kind, _)] = &self.0[..] {
            return f.write_str(kind.name());
        }
        for (index, (kind, weight)) in self.0.iter().enumerate() {
            let comma = if index == 0 { "" } else { "," };
            write!(f, "{comma}{}={weight}", kind.name())?;
        }
        Ok(())
    }
}

/// An error from parsing a [`Mix`].
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum MixError {
    /// An unknown operation name.
    #[error("unknown operation `{0}`: use put, get, cas, append or propose")]
    Kind(String),
    /// A weight is not a number from 1 to a million.
    #[error("invalid weight in `{0}`: use a number from 1 to 1000000, for example put=80,get=20")]
    Weight(String),
    /// An operation is listed twice.
    #[error("`{0}` appears twice")]
    Twice(&'static str),
}

impl FromStr for Mix {
    type Err = MixError;

    fn from_str(text: &str) -> Result<Self, MixError> {
        let mut mix: Vec<(Kind, u32)> = Vec::new();
        for part in text.split(',') {
            let part = part.trim();
            let (name, weight) = part.split_once('=').unwrap_or((part, "1"));
            let kind = Kind::ALL.into_iter().find(|kind| kind.name() == name);
            let kind = kind.ok_or_else(|| MixError::Kind(name.to_owned()))?;
            let weight = weight.parse().ok().filter(|weight| (1..=WEIGHT_MAX).contains(weight));
            let weight = weight.ok_or_else(|| MixError::Weight(part.to_owned()))?;
            if mix.iter().any(|(other, _)| *other == kind) {
                return Err(MixError::Twice(kind.name()));
            }
            mix.push((kind, weight));
        }
        Ok(Self(mix))
    }
}

/// The result of an operation that did not succeed.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum OpError {
    /// The cluster rejected the operation.
    Rejected(String),
    /// The cluster rejected the operation: permission denied.
    Denied(String),
    /// The operation did not take effect.
    Failed(String),
    /// The operation may have taken effect.
    Unknown(String),
}

impl OpError {
    /// Whether the cluster responded, and so was available.
    pub(crate) fn is_rejection(&self) -> bool {
        matches!(self, Self::Rejected(_) | Self::Denied(_))
    }

    pub(crate) fn text(&self) -> &str {
        let (Self::Rejected(text) | Self::Denied(text) | Self::Failed(text) | Self::Unknown(text)) =
            self;
        text
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_mix_is_read_and_shown() {
        for (text, shown) in
            [("put", "put"), ("put=7", "put"), ("put=80, get=20", "put=80,get=20"), ("cas", "cas")]
        {
            assert_eq!(text.parse::<Mix>().unwrap().to_string(), shown);
        }
        let wrong = [
            ("", "unknown operation ``: use put, get, cas, append or propose"),
            ("put=80,del=20", "unknown operation `del`: use put, get, cas, append or propose"),
            (
                "put=0",
                "invalid weight in `put=0`: use a number from 1 to 1000000, for example put=80,get=20",
            ),
            (
                "get=-1",
                "invalid weight in `get=-1`: use a number from 1 to 1000000, for example put=80,get=20",
            ),
            ("put=1,put=2", "`put` appears twice"),
        ];
        for (text, error) in wrong {
            assert_eq!(text.parse::<Mix>().unwrap_err().to_string(), error);
        }
    }

    #[test]
    fn operations_are_drawn_by_weight() {
        let mix: Mix = "put=3,get=1".parse().unwrap();
        let drawn: Vec<Kind> = (0..8).map(|random| mix.choose(random)).collect();
        assert_eq!(drawn.iter().filter(|kind| **kind == Kind::Put).count(), 6);
        assert_eq!(drawn.iter().filter(|kind| **kind == Kind::Get).count(), 2);
    }
}
