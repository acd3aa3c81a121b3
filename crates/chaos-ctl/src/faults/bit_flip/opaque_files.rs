//! Chooses a bit to flip in files whose format is unknown.
//!
//! Most bytes in a data directory may be padding, free pages or overwritten values, and a flip in
//! them tests nothing. The workload's own keys and values show where the live data is.

use std::fs::File;
use std::io::{self, Read as _};
use std::os::unix::fs::MetadataExt as _;
use std::path::{Path, PathBuf};
use std::sync::LazyLock;
use std::time::UNIX_EPOCH;

use rand::rngs::ChaCha8Rng;
use rand::seq::{IndexedRandom as _, IteratorRandom as _};
use rand::{RngExt as _, SeedableRng as _};
use regex::bytes::{Regex, RegexBuilder};

use super::files::FlippedBit;
use crate::system::written_files;

/// Only this much of each file is considered.
const FILE_BYTES_MAX: u64 = 64 << 20;

/// What a flip should hit, in order of preference. The last byte but one of a match is flipped.
static TARGETS: LazyLock<[Regex; 3]> = LazyLock::new(|| {
    let patterns = [
        // A key that is written once, and read back at the end.
        "bench[-/][0-9a-f]{8}[-/][0-9]{4}[-/]",
        // A value from a client script. A system with one list has no keys.
        "[0-9a-f]{8}-[0-9]+-[0-9]+-",
        // Any data, if the system compresses or encodes it.
        r"[^\x00]{8}",
    ];
    patterns.map(|pattern| {
        RegexBuilder::new(pattern).unicode(false).build().expect("a test uses every pattern")
    })
});

/// Which part of the data is damaged.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(in crate::faults) enum Damage {
    /// A digit becomes another digit, so that only a checksum reveals the damage.
    Content,
    /// Any bit of a non-zero byte in the same files, which may be part of a length or an index.
    Anywhere,
}

/// Flips a bit in a stopped node's data directory. Returns `None` if it has no data.
pub(in crate::faults) fn flip_in(
    dir: &Path,
    damage: Damage,
    seed: u64,
) -> io::Result<Option<FlippedBit>> {
    let mut random = ChaCha8Rng::seed_from_u64(seed);
    // The bit is drawn first, so that it does not depend on the data.
    let any_bit = random.random_range(0..8);
    let mut paths = written_files(dir, UNIX_EPOCH);
    // A link may lead to a file that the user wants to keep.
    let is_own = |path: &PathBuf| path.metadata().is_ok_and(|file| file.nlink() == 1);
    paths.retain(|path| !dir.is_symlink() && is_own(path));
    paths.sort();
    for target in TARGETS.iter() {
        let mut files = Vec::new();
        for path in &paths {
            files.push((path, target.find_iter(&settled_bytes(path)?).count()));
        }
        let Ok((path, _)) = files.choose_weighted(&mut random, |(_, matches)| *matches) else {
            continue;
        };
        let bytes = settled_bytes(path)?;
        let (offset, bit) = match damage {
            Damage::Content => {
                (target.find_iter(&bytes).map(|found| found.end() - 2).choose(&mut random), 0)
            }
            Damage::Anywhere => {
                let offsets = (0..bytes.len()).filter(|offset| bytes[*offset] != 0);
                (offsets.choose(&mut random), any_bit)
            }
        };
        let flip = |offset| FlippedBit::flip((*path).clone(), offset as u64, bit);
        return offset.map(flip).transpose();
    }
    Ok(None)
}

/// The first three quarters of a file's data, which excludes preallocated space. Damage to the last
/// write looks like a torn write, which even a correct system discards.
fn settled_bytes(path: &Path) -> io::Result<Vec<u8>> {
    let mut bytes = Vec::new();
    File::open(path)?.take(FILE_BYTES_MAX).read_to_end(&mut bytes)?;
    // Comparing whole blocks is fast even in a debug build.
    let zeros = [0; 4096];
    while bytes.ends_with(&zeros) {
        bytes.truncate(bytes.len() - zeros.len());
    }
    let end = bytes.iter().rposition(|byte| *byte != 0).map_or(0, |last| last + 1);
    bytes.truncate(end / 4 * 3);
    Ok(bytes)
}

#[cfg(test)]
mod tests {
    use std::fs;
    use std::os::unix::fs::symlink;

    use super::*;

    /// Flips a bit in a directory with these files. Returns the index of the file that changed, and
    /// the offset.
    fn flip(files: &[&[u8]], damage: Damage, seed: u64) -> Option<(usize, usize)> {
        let dir = tempfile::tempdir().unwrap();
        fs::create_dir(dir.path().join("wal")).unwrap();
        let path = |index| dir.path().join(format!("wal/{index}"));
        files.iter().enumerate().for_each(|(index, bytes)| fs::write(path(index), bytes).unwrap());
        let changes = || {
            let changes = files.iter().enumerate().flat_map(|(index, old)| {
                let bytes = fs::read(path(index)).unwrap().into_iter().zip(*old).enumerate();
                bytes.filter(|(_, (new, old))| new != *old).map(move |(offset, _)| (index, offset))
            });
            changes.collect::<Vec<_>>()
        };

        let bit = flip_in(dir.path(), damage, seed).unwrap()?;
        let [(index, offset)] = changes()[..] else { panic!("{:?}", changes()) };
        assert!(bit.describe(dir.path()).starts_with(&format!("wal/{index}, byte {offset}, bit ")));
        assert!(bit.restore().unwrap() && changes().is_empty());
        assert!(!bit.restore().unwrap(), "the bit is gone");
        Some((index, offset))
    }

    #[test]
    fn flip_hits_the_workloads_data_and_spares_the_last_write() {
        const RECORD: &str = "put bench-000000ab-0003-1 x\n";
        let keys = [RECORD.repeat(2).as_bytes(), &[0; 10_000]].concat();
        let values = "put 000000ab-4-99-xyz\n".repeat(50);
        let noise = [b'x'; 10_000];
        for seed in 0..20 {
            let all = [&noise[..], values.as_bytes(), &keys];
            assert_eq!(flip(&all, Damage::Content, seed), Some((2, 22)));
            let (file, offset) = flip(&all, Damage::Anywhere, seed).unwrap();
            assert!(file == 2 && offset < RECORD.len() * 3 / 2, "{seed}");
            let (file, offset) = flip(&all[..2], Damage::Content, seed).unwrap();
            assert_eq!((file, values.as_bytes()[offset]), (1, b'9'));
            assert!(flip(&all[..1], Damage::Content, seed).is_some());
        }
        assert_eq!(flip(&[b"", &[0; 100]], Damage::Content, 0), None);
    }

    #[test]
    fn flip_never_follows_a_link() {
        let dir = tempfile::tempdir().unwrap();
        let [outside, data, alias] = ["outside", "data", "alias"].map(|name| dir.path().join(name));
        fs::create_dir(&outside).unwrap();
        fs::create_dir(&data).unwrap();
        fs::write(outside.join("file"), [b'x'; 100]).unwrap();
        let has_flip = |dir| flip_in(dir, Damage::Content, 0).unwrap().is_some();

        symlink(&outside, &alias).unwrap();
        symlink(&outside, data.join("directory")).unwrap();
        symlink(outside.join("file"), data.join("symbolic")).unwrap();
        assert_eq!([&alias, &data, &outside].map(|dir| has_flip(dir)), [false, false, true]);
        fs::hard_link(outside.join("file"), data.join("hard")).unwrap();
        assert!(!has_flip(&data));
    }
}
