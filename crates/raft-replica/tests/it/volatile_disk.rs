//! The volatile disk of a process loses only unsynced data: all of it, or any part.

use std::collections::{BTreeMap, BTreeSet};
use std::io::ErrorKind;
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::{Arc, Mutex};

use raft_replica::disk::{FaultInjector, SyncFate, Unsynced, VolatileDisk};
use raft_replica::{Disk, DiskFile, RealDisk};

use crate::mem_disk::MemDisk;
use crate::support::{self, Rng, apply, random_job, root};

const SECTOR: usize = 512;

/// Injects random faults.
struct RandomFaults {
    rng: Mutex<Rng>,
    /// Number of unsynced changes out of a thousand that become durable early.
    writes_back: u64,
    /// Number of syncs that still succeed.
    syncs: AtomicU64,
    lies: AtomicBool,
    full: AtomicBool,
}

impl RandomFaults {
    fn new(seed: u64, writes_back: u64) -> Arc<Self> {
        Arc::new(Self {
            rng: Mutex::new(Rng::new(seed)),
            writes_back,
            syncs: AtomicU64::new(u64::MAX),
            lies: AtomicBool::new(false),
            full: AtomicBool::new(false),
        })
    }
}

impl FaultInjector for RandomFaults {
    fn sync(&self) -> SyncFate {
        if self.lies.load(Ordering::Relaxed) {
            return SyncFate::Lies;
        }
        match self.syncs.fetch_sub(1, Ordering::Relaxed) {
            0 => {
                self.syncs.store(0, Ordering::Relaxed);
                SyncFate::Fails
            }
            _ => SyncFate::Done,
        }
    }

    fn has_room(&self) -> bool {
        !self.full.load(Ordering::Relaxed)
    }

    fn writes_back(&self) -> bool {
        self.draw(1000) < self.writes_back
    }

    fn draw(&self, bound: u64) -> u64 {
        self.rng.lock().unwrap().below(bound)
    }
}

/// Creates an underlying disk with a directory, and a volatile disk on top of it.
fn disks(faults: &Arc<RandomFaults>) -> (MemDisk, VolatileDisk) {
    let below = MemDisk::new();
    below.create_dir(root()).unwrap();
    (below.clone(), over(&below, faults))
}

fn over(below: &MemDisk, faults: &Arc<RandomFaults>) -> VolatileDisk {
    VolatileDisk::new(Arc::new(below.clone()), root(), Arc::clone(faults) as Arc<dyn FaultInjector>)
}

fn path(name: &str) -> PathBuf {
    root().join(name)
}

fn content(disk: &dyn Disk, path: &Path) -> Vec<u8> {
    let file = disk.open(path).unwrap();
    let mut bytes = vec![0xEE; usize::try_from(file.len().unwrap()).unwrap() + 7];
    let count = file.read_at(0, &mut bytes).unwrap();
    bytes.truncate(count);
    bytes
}

#[test]
fn unsynced_data_is_lost() {
    let faults = RandomFaults::new(1, 0);
    let (below, disk) = disks(&faults);
    let mut file = disk.create_new(&path("a")).unwrap();
    file.write_at(0, b"durable").unwrap();
    file.sync_data().unwrap();
    assert_eq!(disk.unsynced(), Unsynced { bytes: 0, names: 1 });
    assert_eq!(over(&below, &faults).list(root()).unwrap(), [""; 0], "the name is not durable");
    disk.sync_dir(root()).unwrap();

    file.write_at(3, b"XXXXXX").unwrap();
    disk.create_new(&path("b")).unwrap().write_at(0, b"b").unwrap();
    disk.rename(&path("a"), &path("c")).unwrap();
    assert_eq!(disk.list(root()).unwrap(), ["b", "c"]);
    assert_eq!(content(&disk, &path("c")), b"durXXXXXX", "the process reads its own writes");
    assert_eq!(disk.unsynced(), Unsynced { bytes: 10, names: 2 });
    drop((file, disk));

    let disk = over(&below, &faults);
    drop(disk.lock(root()).unwrap());
    assert_eq!(below.list(root()).unwrap(), ["a"], "unnamed files are removed");
    assert_eq!(content(&disk, &path("a")), b"durable");
}

/// After a failed sync, the system considers the data written, so it never becomes durable. Later
/// writes do.
#[test]
fn a_failed_sync_makes_nothing_durable_ever() {
    let faults = RandomFaults::new(1, 0);
    let (below, disk) = disks(&faults);
    let mut file = disk.create_new(&path("a")).unwrap();
    file.write_at(0, &[1; 2 * SECTOR]).unwrap();
    file.sync_data().unwrap();
    disk.sync_dir(root()).unwrap();
    file.write_at(0, &[2; SECTOR]).unwrap();
    faults.syncs.store(0, Ordering::Relaxed);
    assert_eq!(file.sync_data().unwrap_err().raw_os_error(), Some(5));
    assert_eq!(disk.unsynced().bytes, 0, "it is marked as clean");
    faults.syncs.store(u64::MAX, Ordering::Relaxed);
    file.write_at(1024, &[3; 8]).unwrap();
    file.sync_data().unwrap();
    let seen = [vec![2; SECTOR], vec![1; SECTOR], vec![3; 8]].concat();
    assert_eq!(content(&disk, &path("a")), seen);
    disk.remove(&path("a")).unwrap();
    faults.syncs.store(0, Ordering::Relaxed);
    disk.sync_dir(root()).unwrap_err();
    faults.syncs.store(u64::MAX, Ordering::Relaxed);
    disk.sync_dir(root()).unwrap();
    assert_eq!(disk.list(root()).unwrap(), [""; 0]);
    drop((file, disk));
    let durable = [vec![1; 2 * SECTOR], vec![3; 8]].concat();
    assert_eq!(content(&below, &path("a")), durable);
}

#[test]
fn ignored_sync_makes_nothing_durable() {
    let faults = RandomFaults::new(1, 0);
    let (below, disk) = disks(&faults);
    faults.lies.store(true, Ordering::Relaxed);
    let mut file = disk.create_new(&path("a")).unwrap();
    file.write_at(0, b"lost").unwrap();
    file.sync_data().unwrap();
    disk.sync_dir(root()).unwrap();
    assert_eq!(disk.unsynced(), Unsynced { bytes: 4, names: 1 });
    drop((file, disk));
    drop(over(&below, &faults).lock(root()).unwrap());
    assert_eq!(below.list(root()).unwrap(), [""; 0]);
}

#[test]
fn a_full_disk_takes_what_there_is_space_for() {
    let faults = RandomFaults::new(1, 0);
    let (_below, disk) = disks(&faults);
    let mut file = disk.create_new(&path("a")).unwrap();
    file.write_at(0, b"12345").unwrap();
    faults.full.store(true, Ordering::Relaxed);
    assert_eq!(file.write_at(1, b"23456").unwrap_err().kind(), ErrorKind::StorageFull);
    assert_eq!(file.set_len(6).unwrap_err().kind(), ErrorKind::StorageFull);
    let refused = disk.create_new(&path("b")).map(drop).unwrap_err();
    assert_eq!(refused.kind(), ErrorKind::StorageFull);
    file.write_at(1, b"9").unwrap();
    file.sync_data().unwrap();
    assert_eq!(content(&disk, &path("a")), b"19345");
}

/// On the real disk, the lock of a directory works as usual, and a file that was deleted while it
/// was open cannot be synced.
#[test]
fn locks_and_lost_names_are_those_of_the_underlying_disk() {
    let dir = tempfile::tempdir().unwrap();
    let real = || VolatileDisk::new(Arc::new(RealDisk), dir.path(), RandomFaults::new(1, 0));
    let one = real();
    let two = real();
    let lock = one.lock(dir.path()).unwrap();
    two.lock(dir.path()).map(drop).unwrap_err();
    drop(lock);
    two.lock(dir.path()).map(drop).unwrap();
    let mut file = one.create_new(&dir.path().join("a")).unwrap();
    one.remove(&dir.path().join("a")).unwrap();
    assert_eq!(file.sync_data().unwrap_err().kind(), ErrorKind::NotFound);
}

/// A simple model of the expected content.
#[derive(Default)]
struct Model {
    files: Vec<Content>,
    live: BTreeMap<String, usize>,
    durable: BTreeMap<String, usize>,
    /// The files that each name had since the last sync of the directory. `None` means that the
    /// name was removed.
    since: BTreeMap<String, Vec<Option<usize>>>,
}

#[derive(Clone, Default)]
struct Content {
    live: Vec<u8>,
    durable: Vec<u8>,
    /// The contents that each sector had since the last sync, padded with zeros.
    since: BTreeMap<usize, BTreeSet<Vec<u8>>>,
}

impl Content {
    fn note(&mut self) {
        for (number, sector) in self.live.chunks(SECTOR).enumerate() {
            let mut sector = sector.to_vec();
            sector.resize(SECTOR, 0);
            self.since.entry(number).or_default().insert(sector);
        }
    }

    /// Whether a power loss may leave these bytes. Each sector must hold an earlier value or be
    /// missing.
    fn allows(&self, found: &[u8]) -> bool {
        found.chunks(SECTOR).enumerate().all(|(number, sector)| {
            // The file may have been truncated within this sector, and the truncation may be
            // durable without earlier writes.
            let same = |known: &[u8]| {
                let common = known.iter().zip(sector).take_while(|(one, other)| one == other);
                sector[common.count()..].iter().all(|&byte| byte == 0)
            };
            let durable = self.durable.get(number * SECTOR..).unwrap_or_default();
            let durable = &durable[..durable.len().min(SECTOR)];
            same(durable)
                || self.since.get(&number).is_some_and(|all| all.iter().any(|known| same(known)))
        })
    }
}

impl Model {
    fn give(&mut self, name: &str, file: Option<usize>) {
        match file {
            Some(file) => self.live.insert(name.to_owned(), file),
            None => self.live.remove(name),
        };
        self.since.entry(name.to_owned()).or_default().push(file);
    }

    /// Runs a random operation on the disk and on the model.
    fn step(
        &mut self,
        disk: &VolatileDisk,
        open: &mut Vec<(usize, Box<dyn DiskFile>)>,
        rng: &mut Rng,
    ) {
        let name = format!("{}", rng.below(4));
        let at = (!open.is_empty()).then(|| usize::try_from(rng.below(open.len() as u64)).unwrap());
        match (rng.below(12), self.live.get(&name).copied(), at) {
            (0, None, _) => {
                open.push((self.files.len(), disk.create_new(&path(&name)).unwrap()));
                self.give(&name, Some(self.files.len()));
                self.files.push(Content::default());
            }
            (1, Some(file), _) => open.push((file, disk.open(&path(&name)).unwrap())),
            (2, Some(file), _) => {
                let to = format!("{}", rng.below(4));
                if to != name {
                    disk.rename(&path(&name), &path(&to)).unwrap();
                    self.give(&name, None);
                    self.give(&to, Some(file));
                }
            }
            (3, Some(_), _) if rng.below(2) == 0 => {
                disk.remove(&path(&name)).unwrap();
                self.give(&name, None);
            }
            (4, _, _) => {
                disk.sync_dir(root()).unwrap();
                self.durable = self.live.clone();
                self.since.clear();
            }
            (5, _, Some(at)) => drop(open.swap_remove(at)),
            (6, _, Some(at)) => {
                let (file, handle) = &mut open[at];
                let has_name = self.live.values().any(|named| named == file);
                assert_eq!(handle.sync_data().is_ok(), has_name);
                let content = &mut self.files[*file];
                *content = Content {
                    live: content.live.clone(),
                    durable: content.live.clone(),
                    ..Content::default()
                };
            }
            (7, _, Some(at)) => {
                let (file, handle) = &mut open[at];
                let len = usize::try_from(rng.below(3_000)).unwrap();
                handle.set_len(len as u64).unwrap();
                self.files[*file].live.resize(len, 0);
                self.files[*file].note();
            }
            (_, _, Some(at)) => {
                let (file, handle) = &mut open[at];
                let offset = usize::try_from(rng.below(2_500)).unwrap();
                let data = vec![
                    1 + u8::try_from(rng.below(250)).unwrap();
                    1 + usize::try_from(rng.below(1_400)).unwrap()
                ];
                handle.write_at(offset as u64, &data).unwrap();
                let live = &mut self.files[*file].live;
                live.resize(live.len().max(offset + data.len()), 0);
                live[offset..offset + data.len()].copy_from_slice(&data);
                self.files[*file].note();
            }
            _ => (),
        }
    }

    fn check_live(&self, disk: &VolatileDisk, open: &[(usize, Box<dyn DiskFile>)]) {
        let names: Vec<&String> = self.live.keys().collect();
        assert_eq!(disk.list(root()).unwrap().iter().collect::<Vec<_>>(), names);
        for (name, file) in &self.live {
            assert_eq!(content(disk, &path(name)), self.files[*file].live, "{name}");
        }
        for (file, handle) in open {
            let mut bytes = vec![0; self.files[*file].live.len()];
            handle.read_at(0, &mut bytes).unwrap();
            assert_eq!(bytes, self.files[*file].live, "by its handle");
        }
    }

    /// Checks that exactly the synced data survives. This holds if no unsynced data becomes durable
    /// early.
    fn check_exact(&self, below: &MemDisk) {
        let names: Vec<&String> = self.durable.keys().collect();
        assert_eq!(below.list(root()).unwrap().iter().collect::<Vec<_>>(), names);
        for (name, file) in &self.durable {
            assert_eq!(content(below, &path(name)), self.files[*file].durable, "{name}");
        }
    }

    /// Checks that the surviving data is possible: synced data without later changes, and otherwise
    /// only data that was written.
    fn check_possible(&self, below: &MemDisk) {
        let found: BTreeSet<String> = below.list(root()).unwrap().into_iter().collect();
        let all: BTreeSet<&String> =
            self.durable.keys().chain(self.since.keys()).chain(&found).collect();
        for name in all {
            let mut possible = self.since.get(name).cloned().unwrap_or_default();
            possible.push(self.durable.get(name).copied());
            if !found.contains(name) {
                assert!(possible.contains(&None), "{name} is gone");
                continue;
            }
            let bytes = content(below, &path(name));
            let one = possible.into_iter().flatten().any(|file| self.files[file].allows(&bytes));
            assert!(one, "{name} holds data that was never written");
        }
    }
}

#[test]
fn a_power_loss_leaves_what_it_may() {
    let mut partly = 0;
    for seed in 0..400 {
        let writes_back = [0, 0, 300, 700][usize::try_from(seed % 4).unwrap()];
        let faults = RandomFaults::new(seed, writes_back);
        let (below, mut disk) = disks(&faults);
        let mut rng = Rng::new(seed + 1_000);
        let mut model = Model::default();
        for _ in 0..=rng.below(4) {
            let mut open = Vec::new();
            for _ in 0..rng.below(60) {
                model.step(&disk, &mut open, &mut rng);
                model.check_live(&disk, &open);
            }
            let lost = disk.unsynced();
            drop((open, disk));
            disk = over(&below, &faults);
            drop(disk.lock(root()).unwrap());
            if writes_back == 0 {
                model.check_exact(&below);
                // The next round starts with the surviving data.
                model = begin(&below);
            } else {
                model.check_possible(&below);
                partly += lost.bytes;
                model = begin(&below);
            }
        }
    }
    assert!(partly > 0, "nothing was lost at all");
}

fn begin(below: &MemDisk) -> Model {
    let mut model = Model::default();
    for name in below.list(root()).unwrap() {
        let bytes = content(below, &path(&name));
        model.live.insert(name, model.files.len());
        model.files.push(Content { live: bytes.clone(), durable: bytes, ..Content::default() });
    }
    model.durable = model.live.clone();
    model
}

/// The power fails at any time. The WAL keeps everything that it reported as durable, plus at most
/// the in-flight batch.
#[test]
#[ignore = "long: scripts/check runs it"]
fn the_log_survives_power_losses() {
    let mut cut_short = 0;
    for seed in 0..300 {
        let faults = RandomFaults::new(seed, [0, 200, 600][usize::try_from(seed % 3).unwrap()]);
        let (below, mut disk) = disks(&faults);
        drop(support::create(&disk));
        let mut rng = Rng::new(seed + 7);
        let mut sure = raft_replica::Recovered::default();
        for _ in 0..4 {
            let (mut wal, found, _) = support::open(&disk).unwrap();
            assert_eq!(found, sure, "seed {seed}");
            let mut possible = sure.clone();
            faults.syncs.store(rng.below(30), Ordering::Relaxed);
            for seq in 1..20 {
                let job = random_job(&sure, seq, &mut rng);
                possible = sure.clone();
                apply(&mut possible, &job);
                let prepared = match wal.prepare() {
                    Some(job) => job.run().map(|result| wal.prepared(result)),
                    None => Ok(()),
                };
                if prepared.is_err() || wal.run(vec![job]).is_err() {
                    cut_short += 1;
                    break;
                }
                sure = possible.clone();
            }
            drop((wal, disk));
            faults.syncs.store(u64::MAX, Ordering::Relaxed);
            disk = over(&below, &faults);
            drop(disk.lock(root()).unwrap());
            let (_, found, _) = support::open(&disk).unwrap();
            assert!(found == sure || found == possible, "seed {seed}: {found:?}, not {sure:?}");
            sure = found;
        }
    }
    assert!(cut_short > 100, "{cut_short}");
}
