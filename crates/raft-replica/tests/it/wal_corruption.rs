//! Recovery discards a torn write at the end of the WAL. It rejects any other corruption with a
//! useful message.

use std::assert_matches;
use std::sync::Arc;

use raft_core::{HardState, Index, Payload, Persist};
use raft_replica::{Damage, Disk, StorageError, Wal, WalOptions};

use crate::mem_disk::MemDisk;
use crate::support::{create, entry, id, open, options, root, segment, term};

/// The positions of the frames in the only segment of [`log`]: the segment header, then a frame for
/// each entry.
fn frames(bytes: &[u8]) -> Vec<(usize, usize)> {
    let mut found = Vec::new();
    let mut at = 512;
    loop {
        let len =
            bytes.get(at..at + 4).map_or(0, |len| u32::from_le_bytes(len.try_into().unwrap()));
        let len = usize::try_from(len).unwrap();
        // The trailer has a payload of one byte.
        if len <= 1 {
            return found;
        }
        found.push((at, at + 24 + len));
        at = (at + 24 + len).next_multiple_of(512);
    }
}

/// Creates a WAL of 600-byte entries, one per batch.
fn log(count: u64) -> MemDisk {
    let disk = MemDisk::new();
    let mut wal = create(&disk);
    for index in 1..=count {
        let hard_state = (index == 1).then(|| term(1));
        let entries = vec![entry(index, 1, 600)];
        wal.run(vec![Persist {
            seq: index,
            hard_state,
            entries: entries.into(),
            ..Persist::default()
        }])
        .unwrap();
    }
    disk
}

fn corruption(disk: &MemDisk) -> Damage {
    match open(disk).map(|(_, found, _)| found) {
        Err(StorageError::Damaged(corruption)) => *corruption,
        other => panic!("corruption went undetected: {other:?}"),
    }
}

/// Only the beginning of the last frame reached the disk. Recovery removes the frame, and the log
/// continues.
#[test]
fn a_last_frame_torn_at_any_byte_is_cut() {
    let disk = log(4);
    let whole = disk.bytes(&segment(1));
    let (from, to) = *frames(&whole).last().unwrap();
    let mut uncut = 0;
    for end in from..to {
        let mut torn = whole.clone();
        torn[end..to].fill(0);
        let unchanged = torn == whole;
        let disk = disk.copy();
        disk.set_bytes(&segment(1), torn);
        let (mut wal, found, report) = open(&disk).unwrap();
        if unchanged {
            uncut += 1;
            assert_eq!(found.entries.len(), 4);
            continue;
        }
        assert_eq!(found.entries.len(), 3, "torn at {end}");
        assert_eq!(report.cut.is_some(), end != from, "torn at {end}");
        assert!(disk.bytes(&segment(1))[from..].iter().all(|&byte| byte == 0));
        let entries = vec![entry(4, 1, 7)];
        wal.run(vec![Persist { seq: 1, entries: entries.clone().into(), ..Persist::default() }])
            .unwrap();
        let (_, found, report) = open(&disk).unwrap();
        assert_eq!((&found.entries[3..], report.cut), (&entries[..], None));
    }
    assert!(uncut < 2, "the last byte of an entry may be zero, the others are not");
}

/// A segment with the wrong length is corrupt, wherever the file ends: a torn write cannot change
/// the length, and the missing bytes may have held acknowledged entries.
#[test]
fn a_file_of_another_length_is_rejected() {
    let disk = log(4);
    let whole = disk.bytes(&segment(1));
    let frames = frames(&whole);
    let longer = [whole.as_slice(), &[0]].concat();
    for len in (80..whole.len()).chain([longer.len()]) {
        disk.set_bytes(&segment(1), longer[..len].to_vec());
        let corruption = corruption(&disk);
        assert_eq!(corruption.path, segment(1));
        let what = format!("the file has {len} bytes, but was created with {}", whole.len());
        assert_eq!(corruption.what, what);
        // The first frame is the segment header, which contains no entry. The padding belongs to a
        // frame.
        let good = frames.iter().filter(|&&(_, to)| to.next_multiple_of(512) <= len).count();
        let last = good.checked_sub(1).map(|last| id(last as u64, (last as u64).min(1)));
        assert_eq!(corruption.last_good, last, "{len} bytes left");
        assert_eq!(disk.bytes(&segment(1)).len(), len, "it is left as it was");
    }
    for len in 0..80 {
        disk.set_bytes(&segment(1), whole[..len].to_vec());
        assert_eq!(corruption(&disk).what, "the file is shorter than a segment header");
    }
}

/// A truncated sealed segment is rejected, even though its remaining frames are intact.
#[test]
fn a_sealed_file_of_another_length_is_rejected() {
    let disk = log(14);
    let whole = disk.bytes(&segment(1));
    for len in [whole.len() - 512, whole.len() / 2, 1000] {
        disk.set_bytes(&segment(1), whole[..len].to_vec());
        let what = format!("the file has {len} bytes, but was created with {}", whole.len());
        assert_eq!(corruption(&disk).what, what);
    }
}

/// Flips a bit in every byte of every frame except the last.
#[test]
fn a_flipped_bit_in_the_middle_is_rejected() {
    let disk = log(4);
    let whole = disk.bytes(&segment(1));
    let frames = frames(&whole);
    for (position, &(from, to)) in frames[..frames.len() - 1].iter().enumerate() {
        for at in from..to {
            let mut flipped = whole.clone();
            flipped[at] ^= 1 << (at % 8);
            disk.set_bytes(&segment(1), flipped);
            let corruption = corruption(&disk);
            assert_eq!(corruption.offset, Some(from as u64), "flipped at {at}");
            assert_eq!(corruption.path, segment(1));
            let good = position.checked_sub(1).map(|last| id(last as u64, (last as u64).min(1)));
            assert_eq!(corruption.last_good, good, "flipped at {at}");
        }
    }
    for at in 0..80 {
        let mut flipped = whole.clone();
        flipped[at] ^= 1 << (at % 8);
        disk.set_bytes(&segment(1), flipped);
        assert_eq!(corruption(&disk).offset, Some(0));
    }
}

/// Recovery never truncates a segment that has a successor, because its last frame was synced
/// before.
#[test]
fn a_sealed_segment_is_never_truncated() {
    let disk = log(14);
    let whole = disk.bytes(&segment(1));
    let (from, to) = *frames(&whole).last().unwrap();
    for at in from..to {
        let mut flipped = whole.clone();
        flipped[at] ^= 1 << (at % 8);
        disk.set_bytes(&segment(1), flipped);
        assert_eq!(corruption(&disk).offset, Some(from as u64));
    }
    disk.set_bytes(&segment(1), whole[..from].to_vec());
    let text = corruption(&disk).to_string();
    assert!(text.starts_with("/data/wal/0000000000000001.log is corrupt at byte"), "{text}");
    assert!(text.contains("the log is intact up to "), "{text}");
}

/// Creates a log of the same node with different entries. Each frame is valid in itself.
fn twin(count: u64) -> MemDisk {
    let disk = MemDisk::new();
    let mut wal = create(&disk);
    for index in 1..=count {
        let hard_state = (index == 1).then(|| HardState { vote: None, ..term(1) });
        let mut entry = entry(index, 1, 600);
        if index == 3 {
            entry.payload = Payload::Data(vec![0xFF; 600].into());
        }
        let entries = vec![entry];
        wal.run(vec![Persist {
            seq: index,
            hard_state,
            entries: entries.into(),
            ..Persist::default()
        }])
        .unwrap();
    }
    disk
}

/// If the disk loses a write, the old content of these sectors becomes visible. The next frame
/// reveals this.
#[test]
fn a_frame_of_another_history_is_rejected() {
    let disk = log(6);
    let twin = twin(6);
    let mut bytes = disk.bytes(&segment(1));
    let other = twin.bytes(&segment(1));
    assert_eq!(frames(&bytes), frames(&other), "they differ in content only");
    let (from, to) = frames(&bytes)[3];
    bytes[from..to].copy_from_slice(&other[from..to]);
    disk.set_bytes(&segment(1), bytes);
    assert_eq!(corruption(&disk).offset, Some(from as u64));
}

/// A sealed segment's successor records how it must end, so a different valid segment does not
/// match.
#[test]
fn a_segment_of_another_history_is_rejected() {
    let disk = log(14);
    let twin = twin(14);
    disk.set_bytes(&segment(1), twin.bytes(&segment(1)));
    assert_eq!(corruption(&disk).what, "it does not end where the next segment begins");
}

#[test]
fn a_missing_segment_is_detected() {
    let disk = log(40);
    let without = |number| {
        let disk = disk.copy();
        disk.remove(&segment(number)).unwrap();
        corruption(&disk)
    };
    assert_eq!(
        without(2).to_string(),
        format!(
            "{} is corrupt: this segment is missing; the log is intact up to 7@1",
            segment(2).display()
        )
    );
    assert!(without(1).what.contains("in none of the segments"), "the oldest");
    let empty = log(1);
    empty.remove(&segment(1)).unwrap();
    assert!(corruption(&empty).what.contains("the WAL is missing"));
}

#[test]
fn a_segment_from_another_incarnation_is_rejected() {
    let ours = log(14);
    let theirs = MemDisk::new();
    let mut other = options();
    other.incarnation.0 += 1;
    Wal::create(&theirs, root(), &other).unwrap();
    ours.set_bytes(&segment(2), theirs.bytes(&segment(1)));
    let Err(error) = open(&ours) else { panic!("a foreign segment went undetected") };
    assert_matches!(error, StorageError::Foreign { .. });
    assert_eq!(
        error.to_string(),
        "/data/wal/0000000000000002.log belongs to n1 of cluster 0000000000000007 (incarnation \
         000000000000abce), not to n1 of cluster 0000000000000007 (incarnation 000000000000abcd)"
    );
}

#[test]
fn a_segment_under_another_name_is_rejected() {
    let disk = log(14);
    disk.set_bytes(&segment(3), disk.bytes(&segment(2)));
    assert_eq!(corruption(&disk).what, "it is segment 2 under the wrong name");
}

/// The WAL ignores files with other names.
#[test]
fn other_files_do_not_matter() {
    let disk = log(3);
    for name in ["notes.txt", "1.log", "0000000000000009.log.bak"] {
        disk.set_bytes(&root().join("wal").join(name), b"mine".to_vec());
    }
    let found = open(&disk).unwrap().1;
    assert_eq!(found.entries.last().unwrap().id.index, Index(3));
    assert_eq!(disk.bytes(&root().join("wal/notes.txt")), b"mine");
}

const SECTOR: usize = 512;

fn long_segments() -> WalOptions {
    WalOptions { segment_bytes: 1 << 20, ..options() }
}

/// Creates a log with a single entry in a segment of 1 MiB. Also returns the position where the log
/// ends.
fn long_log() -> (MemDisk, usize) {
    let disk = MemDisk::new();
    Wal::create(&disk, root(), &long_segments()).unwrap();
    let (mut wal, ..) = Wal::open(Arc::new(disk.clone()), root(), &long_segments()).unwrap();
    wal.run(vec![job(1)]).unwrap();
    let bytes = disk.bytes(&segment(1));
    let used = bytes.iter().rposition(|&byte| byte != 0).unwrap() + 1;
    (disk, used.next_multiple_of(SECTOR))
}

fn job(index: u64) -> Persist {
    let hard_state = (index == 1).then(|| term(1));
    let entries = vec![entry(index, 1, 600)].into();
    Persist { seq: index, hard_state, entries, ..Persist::default() }
}

/// Writes a fake header of the next frame to every sector in `range`. The payload of each fake
/// frame ends a little later than the payload before it.
fn put_decoys(bytes: &mut [u8], range: std::ops::Range<usize>) {
    const NEXT_FRAME: u64 = 3;
    let middle = range.start.midpoint(bytes.len());
    for (count, at) in range.step_by(SECTOR).enumerate() {
        let end = (middle + count * SECTOR).min(bytes.len());
        let len = u32::try_from(end.saturating_sub(at + 24)).unwrap();
        bytes[at..at + 4].copy_from_slice(&len.to_le_bytes());
        bytes[at + 4..at + 8].copy_from_slice(&[0xAB; 4]);
        bytes[at + 8..at + 16].copy_from_slice(&NEXT_FRAME.to_le_bytes());
    }
}

/// A recycled segment contains old, client-controlled bytes. The time that recovery takes to search
/// them for a valid frame must depend only on the segment size.
#[test]
fn old_bytes_that_look_like_frames_do_not_slow_startup() {
    let (disk, used) = long_log();
    let mut bytes = disk.bytes(&segment(1));
    let len = bytes.len();
    put_decoys(&mut bytes, used..len);
    disk.set_bytes(&segment(1), bytes);
    let before = disk.bytes_read();
    let (_, found, report) = Wal::open(Arc::new(disk.clone()), root(), &long_segments()).unwrap();
    assert_eq!(found.entries.len(), 1);
    assert_eq!(report.cut.map(|cut| cut.offset), Some(used as u64));
    let read = disk.bytes_read() - before;
    assert!(read <= 5 * len as u64, "{read} bytes were read to open a log of {len} bytes");
}

/// If the same bytes follow a corrupt entry, recovery still finds the valid frame after them.
#[test]
fn corruption_is_found_behind_bytes_that_look_like_frames() {
    let (disk, used) = long_log();
    let (mut wal, ..) = Wal::open(Arc::new(disk.clone()), root(), &long_segments()).unwrap();
    for index in 2..=3 {
        wal.run(vec![Persist { seq: index, ..job(index) }]).unwrap();
    }
    drop(wal);
    let mut bytes = disk.bytes(&segment(1));
    // The frame of the second entry has two sectors, and the frame of the third entry follows it.
    // The test moves the third frame to the end of the segment. Recovery finds it there, because it
    // searches every sector.
    let third = used + 2 * SECTOR;
    let end = bytes.len() - 2 * SECTOR;
    let moved = bytes[third..third + 2 * SECTOR].to_vec();
    put_decoys(&mut bytes, used..end);
    bytes[end..].copy_from_slice(&moved);
    disk.set_bytes(&segment(1), bytes);
    match Wal::open(Arc::new(disk), root(), &long_segments()) {
        Err(StorageError::Damaged(corruption)) => {
            assert_eq!(corruption.offset, Some(used as u64));
            assert!(corruption.what.contains(&end.to_string()), "{}", corruption.what);
        }
        other => panic!("corruption went undetected: {:?}", other.map(|(_, found, _)| found)),
    }
}
