//! The simulated disk always keeps synced data. Unsynced data may be lost.

use std::collections::BTreeSet;
use std::path::Path;

use raft_replica::Disk as _;
use raft_sim::disk::SimDisk;
use raft_sim::rng::Rng;

const FILE: &str = "/d/file";

/// A disk with a file of three durable sectors of `a`.
fn disk() -> SimDisk {
    let disk = SimDisk::new(Path::new("/"));
    disk.create_dir(Path::new("/d")).unwrap();
    disk.sync_dir(Path::new("/")).unwrap();
    let mut file = disk.create_new(Path::new(FILE)).unwrap();
    file.write_at(0, &[b'a'; 1536]).unwrap();
    file.sync_data().unwrap();
    disk.sync_dir(Path::new("/d")).unwrap();
    disk
}

fn read(disk: &SimDisk) -> Vec<u8> {
    let mut bytes = vec![0; 4096];
    let count = disk.open(Path::new(FILE)).unwrap().read_at(0, &mut bytes).unwrap();
    bytes.truncate(count);
    bytes
}

#[test]
fn synced_data_survives_a_power_loss() {
    for seed in 0..50 {
        let disk = disk();
        disk.create_new(Path::new("/d/other")).unwrap();
        disk.lose_power(&mut Rng::stream(seed, "power"));
        assert_eq!(read(&disk), vec![b'a'; 1536]);
    }
}

/// An unsynced write of three sectors can leave any subset of them, and every sector is either old
/// or new.
#[test]
fn an_unsynced_write_tears_at_sector_boundaries() {
    let mut seen = BTreeSet::new();
    for seed in 0..500 {
        let disk = disk();
        disk.open(Path::new(FILE)).unwrap().write_at(0, &[b'b'; 1536]).unwrap();
        disk.lose_power(&mut Rng::stream(seed, "power"));
        let sectors: Vec<u8> = read(&disk)
            .chunks(512)
            .map(|sector| {
                assert!(sector.iter().all(|byte| *byte == sector[0]), "a sector is torn");
                sector[0]
            })
            .collect();
        seen.insert(String::from_utf8(sectors).unwrap());
    }
    assert_eq!(seen.len(), 8, "{seen:?}");
}

/// After a power loss, an unsynced rename has either happened completely or not at all.
#[test]
fn an_unsynced_rename_is_atomic() {
    let mut seen = BTreeSet::new();
    for seed in 0..100 {
        let disk = disk();
        disk.rename(Path::new(FILE), Path::new("/d/renamed")).unwrap();
        disk.lose_power(&mut Rng::stream(seed, "power"));
        seen.insert(disk.list(Path::new("/d")).unwrap());
    }
    let expected = [vec!["file".to_owned()], vec!["renamed".to_owned()]];
    assert_eq!(seen, BTreeSet::from(expected));
}

#[test]
fn a_directory_without_a_durable_name_takes_its_files_with_it() {
    let mut seen = BTreeSet::new();
    for seed in 0..100 {
        let disk = disk();
        disk.create_dir(Path::new("/d/new")).unwrap();
        let mut file = disk.create_new(Path::new("/d/new/file")).unwrap();
        file.sync_data().unwrap();
        disk.sync_dir(Path::new("/d/new")).unwrap();
        disk.lose_power(&mut Rng::stream(seed, "power"));
        seen.insert(disk.open(Path::new("/d/new/file")).is_ok());
    }
    assert_eq!(seen.len(), 2, "{seen:?}");
}

/// After the last allowed change, every operation fails.
#[test]
fn operations_fail_after_the_last_allowed_change() {
    let disk = disk();
    disk.light_fuse(1);
    let mut file = disk.open(Path::new(FILE)).unwrap();
    file.write_at(0, b"c").unwrap();
    assert!(!disk.is_burnt() || file.sync_data().is_err());
    assert!(file.sync_data().is_err() && disk.is_burnt());
    disk.calm();
    assert_eq!(read(&disk)[0], b'c');
}

/// The disk reports a failed fsync once. The unwritten data may still be readable, but no later
/// fsync makes it durable.
#[test]
fn a_failed_sync_writes_nothing_and_neither_does_the_next_one() {
    for stays in [true, false] {
        let disk = disk();
        let mut file = disk.open(Path::new(FILE)).unwrap();
        file.write_at(0, b"bb").unwrap();
        disk.fail_next_sync(stays);
        assert!(file.sync_data().is_err() && disk.has_failed());
        file.write_at(600, b"c").unwrap();
        file.sync_data().unwrap();
        assert_eq!(&read(&disk)[..2], if stays { b"bb" } else { b"aa" });
        disk.lose_power(&mut Rng::stream(1, "power"));
        assert_eq!((&read(&disk)[..2], read(&disk)[600]), (&b"aa"[..], b'c'));
    }
}

#[test]
fn a_full_disk_allows_overwrites() {
    let disk = disk();
    disk.limit(Some(100));
    let mut file = disk.open(Path::new(FILE)).unwrap();
    file.write_at(1500, &[b'b'; 136]).unwrap();
    let error = file.write_at(1636, b"b").unwrap_err();
    assert_eq!(error.kind(), std::io::ErrorKind::StorageFull);
    assert!(disk.create_new(Path::new("/d/other")).is_err());
    file.write_at(0, &[b'b'; 1636]).unwrap();
    disk.lose_power(&mut Rng::stream(1, "power"));
    assert!(disk.create_new(Path::new("/d/other")).is_err(), "a power loss frees no space");
    disk.remove(Path::new(FILE)).unwrap();
    disk.create_new(Path::new("/d/other")).unwrap();
}

#[test]
fn writes_and_reads_fail_once() {
    let disk = disk();
    let mut file = disk.open(Path::new(FILE)).unwrap();
    disk.fail_change(1);
    file.write_at(0, b"b").unwrap();
    assert!(!disk.has_failed());
    file.write_at(0, b"c").unwrap_err();
    file.sync_data().unwrap();
    disk.fail_read(0);
    file.read_at(0, &mut [0]).unwrap_err();
    assert_eq!(read(&disk)[0], b'b');
}

/// A bit flip affects old data, and can be repaired.
#[test]
fn bit_flips_affect_only_old_data() {
    let mut flipped = 0;
    for seed in 0..50 {
        let disk = disk();
        let mut file = disk.open(Path::new(FILE)).unwrap();
        file.write_at(1000, &[b'z'; 100]).unwrap();
        file.sync_data().unwrap();
        let before = read(&disk);
        let Some(flip) = disk.rot(&mut Rng::stream(seed, "rot")) else { continue };
        flipped += 1;
        let after = read(&disk);
        let differs = |at: &usize| before[*at] != after[*at];
        let changed: Vec<usize> = (0..1536).filter(differs).collect();
        assert_eq!(changed.len(), 1);
        assert!(!(1000..1100).contains(&changed[0]), "{changed:?}");
        disk.mend(&flip);
        assert_eq!(read(&disk), before);
    }
    assert!(flipped > 30, "{flipped}");
}
