//! CA rotation: a CA that was removed from the files stays trusted for a grace period.
//!
//! New files reach machines at different times, and a machine may skip a version. A process with
//! the latest files can therefore encounter certificates from a CA that they no longer list.

use std::time::{Duration, Instant};

const BEGIN: &str = "-----BEGIN CERTIFICATE-----";
const END: &str = "-----END CERTIFICATE-----";

/// Certificates in PEM format, each with the time until which it is trusted.
#[derive(Clone, Debug, Default)]
pub struct FormerAuthorities(Vec<(String, Instant)>);

impl FormerAuthorities {
    /// Keeps trusting the certificates in a replaced file for `overlap` from now.
    pub fn keep(&mut self, replaced: &[u8], now: Instant, overlap: Duration) {
        let replaced = blocks(replaced);
        self.0.retain(|(block, deadline)| now < *deadline && !replaced.contains(block));
        self.0.extend(replaced.into_iter().map(|block| (block, now + overlap)));
    }

    /// Returns the current file, followed by the removed certificates that are still trusted at
    /// `now`.
    pub fn added_to(&self, current: &[u8], now: Instant) -> Vec<u8> {
        let current_blocks = blocks(current);
        let removed = self
            .0
            .iter()
            .filter(|(block, deadline)| now < *deadline && !current_blocks.contains(block));
        current.iter().copied().chain(removed.flat_map(|(block, _)| block.bytes())).collect()
    }
}

fn blocks(pem: &[u8]) -> Vec<String> {
    let text = String::from_utf8_lossy(pem);
    let bodies = text.split(BEGIN).skip(1).filter_map(|rest| rest.split_once(END));
    bodies.map(|(body, _)| format!("\n{BEGIN}{body}{END}\n")).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn removed_ca_is_trusted_for_its_grace_period() {
        let file = |body: &str| format!("{BEGIN}\n{body}\n{END}\n").into_bytes();
        let start = Instant::now();
        let overlap = Duration::from_secs(10);
        let at = |seconds| start + Duration::from_secs(seconds);
        let mut former = FormerAuthorities::default();
        former.keep(&[file("a"), b"a private key".to_vec()].concat(), at(0), overlap);
        assert_eq!(former.added_to(&file("a"), at(0)), file("a"), "the file still lists it");
        former.keep(&file("b"), at(5), overlap);
        let trusted = |now| former.added_to(&file("c"), at(now));
        assert!(!String::from_utf8(trusted(9)).unwrap().contains("key"));
        assert_eq!(blocks(&trusted(9)), blocks(&["c", "a", "b"].map(file).concat()));
        assert_eq!(blocks(&trusted(10)), blocks(&["c", "b"].map(file).concat()));
        assert_eq!(trusted(15), file("c"));
    }
}
