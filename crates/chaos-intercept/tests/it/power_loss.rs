//! A power loss drops unsynced data, and preserves everything that an application has made durable
//! by any means.

use std::assert_matches;
use std::fs;
use std::os::unix::fs::PermissionsExt as _;

use chaos_intercept::{Lost, PowerLossError};
use nix::sys::signal::Signal;
use test_support::wait_for;

use crate::machine::has_python_and_disks;
use crate::node::TestDisk;

#[test]
fn unsynced_changes_are_lost() {
    if !has_python_and_disks() {
        return;
    }
    let test = TestDisk::new();
    test.run(
        "
os.write(synced('appended', b'kept'), b'LOST')
os.pwrite(synced('overwritten', b'kept'), b'LOST', 0)
os.ftruncate(synced('truncated', b'kept'), 0)
os.posix_fallocate(synced('preallocated', b'kept'), 0, 64 << 20)
file('unsynced', b'LOST')
synced('replaced', b'old'); synced('new', b'new'); os.rename('new', 'replaced')
synced('removed', b'old'); os.unlink('removed')",
    );
    let files = ["appended", "overwritten", "truncated", "unsynced"].map(|name| (name.into(), 4));
    let lost = Lost { bytes: 16, files: files.into(), ..Lost::default() };
    assert_eq!(test.disk.lose_power(None).unwrap(), lost);
    let expected =
        "appended=kept overwritten=kept preallocated=kept replaced=new truncated=kept unsynced=";
    assert_eq!(test.files(), expected);
    assert_eq!(test.disk.lose_power(None).unwrap(), Lost::default());
}

#[test]
fn synced_content_follows_its_file() {
    if !has_python_and_disks() {
        return;
    }
    let script = "
os.fdatasync(file('fdatasync', b'kept'))
file('reopened', b'kept'); os.fsync(os.open('reopened', os.O_RDONLY))
file('link1', b'kept'); os.link('link1', 'link2'); os.fsync(file('link2'))
os.mkdir('old'); synced('old/file', b'kept'); os.rename('old', 'renamed')
synced('../outside', b'kept'); os.rename('../outside', 'moved')
file('../target', b'kept'); os.symlink('../target', 'symlink')
fd = file('copied'); os.copy_file_range(file('link1'), fd, 4, 0); os.fsync(fd)
os.write(synced('read-only', b'kept', mode=0o444), b'LOST')";
    let test = TestDisk::new();
    let expected = "copied=kept fdatasync=kept link1=kept link2=kept moved=kept read-only=kept \
                    renamed/file=kept reopened=kept symlink=kept";
    assert_eq!(test.survivors(script), expected);
    let mode = fs::metadata(test.disk.data.join("read-only")).unwrap().permissions().mode();
    assert_eq!(mode & 0o333, 0);
}

#[test]
fn msync_keeps_the_mapped_file_under_any_name() {
    if !has_python_and_disks() {
        return;
    }
    let script = "
def mapped(name):
    fd = file(name, b'....')
    view = mmap.mmap(fd, 4)
    view[:] = b'kept'
    return view
maps = [mapped('with blank'), mapped('first'), mmap.mmap(-1, 4)]
os.link('first', 'second'); os.unlink('first')
for view in maps: view.flush(); view[:] = b'LOST'";
    assert_eq!(TestDisk::new().survivors(script), "second=kept with blank=kept");
}

#[test]
fn msync_keeps_only_its_range() {
    if !has_python_and_disks() {
        return;
    }
    let test = TestDisk::new();
    test.run(
        "
fd = synced('mapped', b'.' * 16384); view = mmap.mmap(fd, 12288, offset=4096)
view[:] = b'x' * 12288; view.flush(4096, 1)",
    );
    assert_eq!(test.disk.lose_power(None).unwrap().bytes, 8192);
    let expected = [".", ".", "x", "."].map(|fill| fill.repeat(4096)).concat();
    assert_eq!(test.files(), format!("mapped={expected}"));
}

#[test]
fn aio_is_unavailable() {
    if !has_python_and_disks() {
        return;
    }
    let setup = format!("libc.syscall({}, 1, ctypes.byref(ctypes.c_ulong()))", libc::SYS_io_setup);
    let script = format!("assert {setup} == -1 and ctypes.get_errno() == errno.ENOSYS");
    assert_eq!(TestDisk::new().survivors(&script), "");
}

#[test]
fn only_a_file_without_other_writers_counts_as_synchronous() {
    if !has_python_and_disks() {
        return;
    }
    let synchronous = "file('db', b'kept', os.O_DSYNC)";
    for (before, is_mixed) in [
        ("os.close(synced('db', b'old.')); os.open('db', os.O_RDONLY)", false),
        ("file('db')", true),
        (
            "fd = file('db', b'old.'); libc.mmap(None, 4, 3, mmap.MAP_SHARED, fd, 0); os.close(fd)",
            true,
        ),
    ] {
        for test in [TestDisk::new(), TestDisk::strict()] {
            test.run(&format!("{before}\n{synchronous}\nsync_dir('.')"));
            let lost = test.disk.lose_power(Some(1)).unwrap();
            let is_named =
                lost.doubt.is_some_and(|doubt| doubt.starts_with("$DATA/db lost nothing"));
            let is_synchronous = lost.last_synchronous_write.is_some();
            assert_eq!((is_named, is_synchronous), (is_mixed, !is_mixed), "{before}");
            assert_eq!(test.files(), "db=kept");
        }
    }
}

#[test]
fn short_lived_writer_of_a_synchronous_file_is_noticed() {
    if !has_python_and_disks() {
        return;
    }
    for (flags, is_mixed) in [("0", true), ("os.O_DSYNC", false)] {
        let test = TestDisk::new();
        test.run(&format!(
            "os.close(file('db', b'', os.O_DSYNC))
for _ in range(3): os.close(file('db', b'kept', {flags}))
os.close(os.open('db', os.O_RDONLY))"
        ));
        let lost = test.disk.lose_power(None).unwrap();
        assert_eq!(lost.doubt.is_some(), is_mixed, "{flags}");
        assert_eq!(lost.last_synchronous_write.is_some(), !is_mixed, "{flags}");
    }
}

#[test]
fn sync_and_syncfs_keep_everything() {
    if !has_python_and_disks() {
        return;
    }
    for call in ["os.sync()", "assert libc.syncfs(file('a')) == 0"] {
        let script = format!(
            "
file('a', b'kept'); file('../b', b'kept'); os.write(synced('../c', b'ke'), b'pt')
{call}
file('d', b'LOST'); os.rename('../b', 'b'); os.rename('../c', 'c')"
        );
        assert_eq!(TestDisk::new().survivors(&script), "a=kept b=kept c=kept d=", "{call}");
    }
}

#[test]
fn file_with_o_sync_loses_nothing() {
    if !has_python_and_disks() {
        return;
    }
    let script = "
import struct
file('first', b'kept', os.O_DSYNC); os.rename('first', 'renamed')
os.mkdir('dir'); dir = os.open('dir', os.O_RDONLY)
os.write(os.open('at', os.O_WRONLY | os.O_CREAT | os.O_SYNC, dir_fd=dir), b'kept')
OPENAT2, how = 437, struct.pack('3Q', os.O_WRONLY | os.O_CREAT | os.O_SYNC, 0o600, 0)
os.write(libc.syscall(OPENAT2, dir, b'at2', how, ctypes.c_size_t(24)), b'kept')
synced('both', b'old.'); file(os.path.abspath('both'), b'kept', os.O_SYNC)
file(f'/proc/self/fd/{file(\"reopened\")}', b'kept', os.O_SYNC)
os.symlink('target', 'dangling'); file('dangling', b'kept', os.O_SYNC)
file('read', b'LOST'); os.open('read', os.O_RDONLY | os.O_SYNC)";
    let expected = "both=kept dangling=kept dir/at=kept dir/at2=kept read= renamed=kept \
                    reopened=kept target=kept";
    assert_eq!(TestDisk::new().survivors(script), expected);
}

#[test]
fn open_with_o_sync_behaves_as_without_launcher() {
    if !has_python_and_disks() {
        return;
    }
    let script = "
import fcntl
os.umask(0o007)
fd = file('new', flags=os.O_SYNC | os.O_EXCL, mode=0o666)
assert os.fstat(fd).st_mode & 0o777 == 0o660
assert fcntl.fcntl(fd, fcntl.F_GETFL) & os.O_SYNC == os.O_SYNC and not os.get_inheritable(fd)
assert os.get_inheritable(libc.open(b'new', os.O_WRONLY | os.O_SYNC))
assert error(file, 'new', b'', os.O_SYNC | os.O_EXCL) == errno.EEXIST
assert error(os.open, 'missing', os.O_WRONLY | os.O_SYNC) == errno.ENOENT
file('/dev/null', b'x', os.O_SYNC)
assert error(os.fsync, 999) == errno.EBADF and error(os.fsync, os.pipe()[0]) == errno.EINVAL";
    assert_eq!(TestDisk::new().survivors(script), "new=");
}

#[test]
fn data_from_before_a_start_or_before_keep_all_is_durable() {
    if !has_python_and_disks() {
        return;
    }
    let test = TestDisk::strict();
    let mut node = test.start("file('myid', b'1'); file('log', b'kept'); pause()");
    node.await_pause();
    node.signal(Signal::SIGKILL);
    node.wait();
    let mut node = test.start(
        "file('myid', b'1', os.O_TRUNC); fd = file('setup', b'kept'); pause(); os.write(fd, b'LOST')",
    );
    node.await_pause();
    test.disk.keep_all().unwrap();
    node.resume();
    node.succeeds();
    let lost = Lost { bytes: 4, files: vec![("setup".into(), 4)], ..Lost::default() };
    assert_eq!(test.disk.lose_power(None).unwrap(), lost);
    assert_eq!(test.files(), "log=kept myid=1 setup=kept");
}

#[test]
fn older_file_that_is_linked_into_the_data_stays_intact() {
    if !has_python_and_disks() {
        return;
    }
    let test = TestDisk::strict();
    fs::write(test.disk.data.join("../precious"), "kept").unwrap();
    assert_eq!(test.survivors("os.link('../precious', 'link')"), "link=kept");
}

#[test]
fn strict_names_return_to_the_last_sync_of_their_directory() {
    if !has_python_and_disks() {
        return;
    }
    let test = TestDisk::strict();
    test.run(
        "
for name in ['removed', 'replaced', 'renamed']: synced(name, b'old')
file('o_sync', b'kept', os.O_SYNC)
sync_dir('.')
synced('created', b'new'); os.unlink('removed'); os.unlink('o_sync'); os.rename('renamed', 'other')
synced('temporary', b'new'); os.rename('temporary', 'replaced')",
    );
    let lost = test.disk.lose_power(None).unwrap();
    assert_eq!((lost.bytes, lost.names), (0, 6), "{lost:?}");
    assert!(lost.paths.iter().all(|name| name.is_relative()), "{lost:?}");
    assert_eq!(test.files(), "o_sync=kept removed=old renamed=old replaced=old");
    assert_eq!(test.disk.lose_power(None).unwrap(), Lost::default());
}

#[test]
fn a_new_file_can_keep_its_name_by_its_own_sync_but_replaces_no_other() {
    if !has_python_and_disks() {
        return;
    }
    let mut test = TestDisk::strict();
    test.disk.keeps_new_files = true;
    test.run(
        "
for name in ['replaced', 'renamed']: synced(name, b'old')
sync_dir('.')
synced('created', b'new'); file('unsynced', b'new'); os.rename('renamed', 'other')
synced('temporary', b'new'); os.rename('temporary', 'replaced')",
    );
    test.disk.lose_power(None).unwrap();
    assert_eq!(test.files(), "created=new renamed=old replaced=old");
}

#[test]
fn strict_rename_between_directories_is_atomic() {
    if !has_python_and_disks() {
        return;
    }
    let script = "
for dir in ['a', 'b', 'c', 'd', 'e', 'f', 'g', '../h']: os.mkdir(dir)
for dir in ['a', 'c', 'e', 'g', '../h']: synced(f'{dir}/file', b'kept'); sync_dir(dir)
os.rename('a/file', 'b/file'); sync_dir('a')
os.rename('c/file', 'd/file'); sync_dir('d')
os.rename('e/file', 'f/file'); os.rmdir('e')
os.rename('g', 'renamed'); os.rename('../h', 'h')";
    let expected = "b/file=kept d/file=kept f/file=kept h/file=kept renamed/file=kept";
    assert_eq!(TestDisk::strict().survivors(script), expected);
}

/// The contents of the shadow copies.
fn copies(test: &TestDisk) -> Vec<String> {
    let entries = fs::read_dir(test.disk.dir.join("copies")).unwrap().map(Result::unwrap);
    let files = entries.filter(|entry| entry.file_name() != "names");
    let mut texts: Vec<_> =
        files.filter_map(|entry| fs::read_to_string(entry.path()).ok()).collect();
    texts.sort();
    texts
}

#[test]
fn copy_is_removed_when_its_file_cannot_return() {
    if !has_python_and_disks() {
        return;
    }
    let test = TestDisk::strict();
    let mut node = test.start(
        "
os.close(synced('named', b'named')); sync_dir('.'); os.unlink('named')
nameless = os.open('.', os.O_TMPFILE | os.O_RDWR); os.write(nameless, b'nameless'); os.fsync(nameless)
os.close(synced('removed', b'removed')); os.unlink('removed')
pause()
os.link(f'/proc/self/fd/{nameless}', 'linked', src_dir_fd=nameless); os.close(nameless); sync_dir('.')
pause()",
    );
    node.await_pause();
    wait_for("the first copy to be removed", || copies(&test) == ["named", "nameless"]);
    node.resume();
    node.await_pause();
    wait_for("the second copy to be removed", || copies(&test) == ["nameless"]);
    drop(node);
    test.disk.lose_power(None).unwrap();
    assert_eq!(test.files(), "linked=nameless");
    test.disk.remove_copies();
    assert!(!test.disk.dir.join("copies").exists());
}

/// The script must not see an error, and no file may change.
#[track_caller]
fn assert_refused(test: &TestDisk, script: &str, expected: &str) {
    test.run(&format!("file('unsynced', b'stays')\n{script}"));
    match test.disk.lose_power(None) {
        Err(PowerLossError::Refused(reason)) => assert!(reason.contains(expected), "{reason}"),
        other => panic!("{other:?}"),
    }
    assert_eq!(fs::read_to_string(test.disk.data.join("unsynced")).unwrap(), "stays");
}

#[test]
fn power_loss_is_refused_after_calls_that_hide_durable_data() {
    if !has_python_and_disks() {
        return;
    }
    let test = TestDisk::new();
    assert_refused(&test, "os.pwritev(file('a'), [b'x'], 0, os.RWF_DSYNC)", "RWF_DSYNC");
    assert_eq!(test.survivors("file('b', b'LOST')"), "a=x b= unsynced=stays");
}

/// A file size limit on the launcher simulates a full disk.
#[test]
fn power_loss_is_refused_if_a_copy_cannot_be_written() {
    if !has_python_and_disks() {
        return;
    }
    let script = "
import resource
resource.prlimit(os.getppid(), resource.RLIMIT_FSIZE, (1000, 1000))
synced('large', b'x' * 5000); synced('small', b'x'); file('o_sync', b'x', os.O_SYNC); os.sync()";
    assert_refused(&TestDisk::new(), script, "could not record");
}

#[test]
fn power_loss_is_refused_without_copies() {
    if !has_python_and_disks() {
        return;
    }
    let test = TestDisk::new();
    assert_matches!(test.disk.lose_power(None), Err(PowerLossError::Refused(_)));
    fs::write(test.disk.dir.join("copies"), "not a directory").unwrap();
    assert_refused(&test, "synced('a', b'x')", "could not record");
}

/// Each thread prints its record number after the sync.
#[test]
fn concurrent_syncs_keep_every_acknowledged_record() {
    if !has_python_and_disks() {
        return;
    }
    let test = TestDisk::new();
    let mut node = test.start(
        "
fd = file('log', flags=os.O_APPEND)
def work(first):
    for number in range(first, 10**6, 4): os.write(fd, b'%d\\n' % number); os.fdatasync(fd); say(number)
for first in range(4): threading.Thread(target=work, args=[first]).start()",
    );
    let mut acknowledged: Vec<_> = (0..100).map(|_| node.line()).collect();
    node.signal(Signal::SIGKILL);
    node.wait();
    acknowledged.extend(std::iter::repeat_with(|| node.line()).take_while(|line| !line.is_empty()));
    test.disk.lose_power(None).unwrap();
    let log = fs::read_to_string(test.disk.data.join("log")).unwrap();
    for record in acknowledged {
        assert!(log.lines().any(|line| line == record), "{record:?} is lost");
    }
}
