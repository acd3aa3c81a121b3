//! Every state has exactly one image, and only complete images can be read.

use std::io::{self, Read as _, Write};

use bytes::Bytes;
use proptest::prelude::*;
use raft_kv::{Command, Store, WINDOW_BYTES};

use crate::commands;

fn image_of(store: &Store) -> Vec<u8> {
    let mut out = Vec::new();
    store.image(WINDOW_BYTES).write_to(&mut out).unwrap();
    out
}

fn put(store: &mut Store, key: &'static str, value: &'static str) {
    store.apply(&Command::Put { key: key.into(), value: value.into() });
}

proptest! {
    #[test]
    fn images_round_trip(commands in prop::collection::vec(commands(), 0..40), after: [u8; 5]) {
        let mut store = Store::new();
        for command in &commands {
            store.apply(command);
        }
        let image = image_of(&store);
        prop_assert_eq!(&image_of(&store), &image);
        // `restore` must not read the bytes after the image.
        let mut input = image.chain(&after[..]);
        let mut restored = Store::restore(&mut input).unwrap();
        prop_assert_eq!(&restored, &store);
        prop_assert_eq!(image_of(&restored), image_of(&store));
        let mut rest = Vec::new();
        input.read_to_end(&mut rest).unwrap();
        prop_assert_eq!(rest, after);
        // The restored store must behave like the original.
        for command in &commands {
            prop_assert_eq!(restored.apply(command), store.apply(command));
        }
        prop_assert_eq!(image_of(&restored), image_of(&store));
    }

    /// Every truncated image is rejected.
    #[test]
    fn truncated_images_are_rejected(commands in prop::collection::vec(commands(), 0..20)) {
        let mut store = Store::new();
        for command in &commands {
            store.apply(command);
        }
        let image = image_of(&store);
        for len in 0..image.len() {
            let error = Store::restore(&mut &image[..len]).unwrap_err();
            prop_assert_eq!(error.kind(), io::ErrorKind::UnexpectedEof);
        }
    }

    /// A mutated image yields an error or a state with exactly this image, but never a panic.
    #[test]
    fn mutated_images_never_panic(position: prop::sample::Index, byte: u8) {
        let mut store = Store::new();
        put(&mut store, "a", "1");
        put(&mut store, "b", "2");
        let mut image = image_of(&store);
        let position = position.index(image.len());
        image[position] = byte;
        let mut input = &image[..];
        if let Ok(restored) = Store::restore(&mut input) {
            let read = image.len() - input.len();
            prop_assert_eq!(&image_of(&restored)[..], &image[..read]);
        }
    }
}

/// The image does not depend on how the store reached its state. But it does depend on the
/// proposals and their order.
#[test]
fn a_state_has_one_image() {
    let mut one = Store::new();
    let mut other = Store::new();
    put(&mut one, "a", "1");
    put(&mut one, "b", "2");
    put(&mut other, "b", "x");
    put(&mut other, "c", "3");
    put(&mut other, "a", "1");
    put(&mut other, "b", "2");
    other.apply(&Command::Delete { key: "c".into() });
    assert_eq!(image_of(&one), image_of(&other));

    let propose = |data: &'static str| Command::Propose { data: data.into() };
    for (mine, yours) in [("x", "y"), ("y", "x")] {
        one.apply(&propose(mine));
        other.apply(&propose(yours));
        assert_ne!(image_of(&one), image_of(&other));
    }
    // Once two stores differ, their hashes stay different, even if all later proposals are the
    // same.
    one.apply(&propose("z"));
    other.apply(&propose("z"));
    assert_ne!(image_of(&one), image_of(&other));
    assert_eq!(one.proposals(), other.proposals());
    // The padding of the hash must not hide a difference.
    let mut short = Store::new();
    let mut long = Store::new();
    short.apply(&propose("x"));
    long.apply(&propose("x\0"));
    assert_ne!(image_of(&short), image_of(&long));
}

/// Images with various types of corruption are rejected.
#[test]
fn garbage_is_rejected() {
    let rejection = |bytes: &[u8]| {
        let error = Store::restore(&mut &bytes[..]).unwrap_err();
        assert_eq!(error.kind(), io::ErrorKind::InvalidData);
        error.to_string()
    };
    let image = |pairs: &[(&[u8], &[u8])]| {
        let mut out = [&b"raftkv1\n"[..], &[0; 16], &(pairs.len() as u64).to_le_bytes()].concat();
        for part in pairs.iter().flat_map(|(key, value)| [key, value]) {
            out.extend_from_slice(&u32::try_from(part.len()).unwrap().to_le_bytes());
            out.extend_from_slice(part);
        }
        out
    };
    assert!(Store::restore(&mut &image(&[(b"a", b""), (b"b", b"")])[..]).is_ok());
    assert!(rejection(b"something else altogether").contains("magic number"));
    assert!(rejection(&image(&[(b"b", b""), (b"a", b"")])).contains("order"));
    assert!(rejection(&image(&[(b"a", b""), (b"a", b"")])).contains("order"));
    assert!(rejection(&image(&[(b"", b"")])).contains("order"));
    assert!(rejection(&image(&[(&[1; 4097], b"")])).contains("too long"));
    // If the count is too large, the reader stops at the end of the input.
    let mut endless = image(&[]);
    let at = endless.len() - 8;
    endless[at..].fill(0xff);
    let error = Store::restore(&mut &endless[..]).unwrap_err();
    assert_eq!(error.kind(), io::ErrorKind::UnexpectedEof);
}

/// A full disk gives an error, whichever byte does not fit.
#[test]
fn a_full_disk_is_reported() {
    struct Full(usize);
    impl Write for Full {
        fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
            let len = bytes.len().min(self.0);
            self.0 -= len;
            if len == 0 { Err(io::ErrorKind::StorageFull.into()) } else { Ok(len) }
        }

        fn flush(&mut self) -> io::Result<()> {
            Ok(())
        }
    }
    let mut store = Store::new();
    store.apply(&Command::Put { key: "k".into(), value: Bytes::from(vec![7; 200_000]) });
    let size = image_of(&store).len();
    for capacity in [0, 1, 65_536, size - 1] {
        let error = store.image(WINDOW_BYTES).write_to(&mut Full(capacity)).unwrap_err();
        assert_eq!(error.kind(), io::ErrorKind::StorageFull);
    }
    store.image(WINDOW_BYTES).write_to(&mut Full(size)).unwrap();
    // An image that fits into the write buffer must also report the error.
    assert!(Store::new().image(WINDOW_BYTES).write_to(&mut Full(0)).is_err());
}
