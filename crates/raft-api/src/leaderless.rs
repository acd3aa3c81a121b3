//! Explains why a cluster has no leader, with the same wording in all binaries.

/// How many voters are responding.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct VoterCount {
    pub up: usize,
    pub all: usize,
}

impl VoterCount {
    /// The quorum size.
    pub fn needed(self) -> usize {
        self.all / 2 + 1
    }

    /// Formats a message such as `no leader for 3.1 s: 1 of 3 nodes up, 2 needed`. `elapsed` is the
    /// time without a leader, if known.
    pub fn why_leaderless(self, elapsed: Option<&str>) -> String {
        let Self { up, all } = self;
        let needed = self.needed();
        let elapsed = elapsed.map_or_default(|elapsed| format!(" for {elapsed}"));
        let reason =
            if up < needed { format!("{needed} needed") } else { "none elected yet".to_owned() };
        format!("no leader{elapsed}: {up} of {all} nodes up, {reason}")
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_majority_is_needed() {
        let text = |up, all| VoterCount { up, all }.why_leaderless(Some("3.1 s"));
        assert_eq!(text(1, 3), "no leader for 3.1 s: 1 of 3 nodes up, 2 needed");
        assert_eq!(text(2, 4), "no leader for 3.1 s: 2 of 4 nodes up, 3 needed");
        assert_eq!(text(2, 3), "no leader for 3.1 s: 2 of 3 nodes up, none elected yet");
        let unknown = VoterCount { up: 0, all: 1 }.why_leaderless(None);
        assert_eq!(unknown, "no leader: 0 of 1 nodes up, 1 needed");
    }
}
