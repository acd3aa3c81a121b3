//! Once the WAL has gone idle, corruption of its last write is not taken for a torn write. Nor does
//! the loss of the newest segment go unnoticed.

use raft_core::Persist;
use raft_replica::{Damage, Disk as _, StorageError, Wal};

use crate::mem_disk::{Crash, MemDisk};
use crate::support::{Rng, create, entry, open, segment, term};

const BLOCK: usize = 4 << 10;

fn append(wal: &mut Wal, index: u64) {
    let hard_state = Some(term(1));
    let entries = vec![entry(index, 1, 600)].into();
    wal.run(vec![Persist { seq: index, hard_state, entries, ..Persist::default() }]).unwrap();
}

/// An idle WAL with this many entries. Each takes two sectors, after two for the segment's start.
fn idle_log(count: u64) -> (MemDisk, Wal) {
    let disk = MemDisk::new();
    let mut wal = create(&disk);
    for index in 1..=count {
        append(&mut wal, index);
    }
    wal.write_trailer().unwrap();
    (disk, wal)
}

fn corruption(disk: &MemDisk) -> Damage {
    match open(disk).map(|(_, found, _)| found.entries.len()) {
        Err(StorageError::Damaged(corruption)) => *corruption,
        other => panic!("corruption went undetected: {other:?}"),
    }
}

/// The counts include frames that end at a block boundary, and that fill the segment.
#[test]
fn corruption_of_the_last_write_is_reported() {
    for count in 1..=7 {
        let (disk, _) = idle_log(count);
        disk.crash(Crash::Nothing, &mut Rng::new(count));
        let (_, found, report) = open(&disk).unwrap();
        assert_eq!((found.entries.len() as u64, report.cut), (count, None));

        // That start has kept the trailer.
        let whole = disk.bytes(&segment(1));
        let last_frame = usize::try_from(count).unwrap() * 1024;
        for at in (last_frame..last_frame + 600).step_by(7) {
            let mut flipped = whole.clone();
            flipped[at] ^= 1;
            disk.set_bytes(&segment(1), flipped);
            assert_eq!(corruption(&disk).offset, Some(last_frame as u64), "flipped at {at}");
        }
        let block = last_frame - last_frame % BLOCK;
        for lost in [last_frame..block + BLOCK, block..block + BLOCK] {
            let mut zeroed = whole.clone();
            zeroed[lost].fill(0);
            disk.set_bytes(&segment(1), zeroed);
            assert_eq!(corruption(&disk).path, segment(1));
        }
    }
}

/// Released versions read this as a frame, and later versions must keep reading it.
#[test]
fn the_trailer_has_a_fixed_encoding() {
    let (disk, _) = idle_log(2);
    let bytes = disk.bytes(&segment(1));
    let trailer = &bytes[BLOCK..2 * BLOCK];
    // The payload length, the checksum, and the number of the third frame. The rest is zeros.
    assert_eq!((&trailer[..4], trailer[8]), (&[1, 0, 0, 0][..], 3));
    let checked = [&bytes[12..16], &trailer[..4], &trailer[8..25]].concat();
    assert_eq!(trailer[4..8], crc32c::crc32c(&checked).to_le_bytes());
    assert!(trailer[9..].iter().all(|&byte| byte == 0));
}

#[test]
fn an_idle_period_costs_one_write() {
    let (disk, mut wal) = idle_log(2);
    let (writes, syncs) = disk.writes_and_syncs();
    wal.write_trailer().unwrap();
    append(&mut wal, 3);
    append(&mut wal, 4);
    assert_eq!(disk.writes_and_syncs(), (writes + 2, syncs + 2));
    wal.write_trailer().unwrap();
    assert_eq!(disk.writes_and_syncs(), (writes + 3, syncs + 3));
}

#[test]
fn a_write_after_the_trailer_may_be_torn() {
    for count in 1..=6 {
        let (disk, mut wal) = idle_log(count);
        append(&mut wal, count + 1);
        let mut torn = disk.bytes(&segment(1));
        let second_sector = usize::try_from(count + 1).unwrap() * 1024 + 512;
        torn[second_sector..second_sector + 512].fill(0);
        disk.set_bytes(&segment(1), torn);
        assert_eq!(open(&disk).unwrap().1.entries.len() as u64, count);
    }
}

#[test]
fn the_loss_of_the_newest_segment_is_reported() {
    let (disk, _) = idle_log(10);
    let without_trailer = disk.copy();
    disk.remove(&segment(2)).unwrap();
    let found = corruption(&disk);
    assert_eq!((found.path, found.offset), (segment(2), None));

    // A start adds the trailer if the roll did not.
    let mut bytes = without_trailer.bytes(&segment(1));
    bytes[2 * BLOCK..].fill(0);
    without_trailer.set_bytes(&segment(1), bytes);
    open(&without_trailer).unwrap();
    without_trailer.remove(&segment(2)).unwrap();
    assert_eq!(corruption(&without_trailer).path, segment(2));
}
