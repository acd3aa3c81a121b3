//! Snapshot encoding primitives: little-endian integers and length-prefixed byte strings.

use std::io::{self, Read, Write};

use bytes::Bytes;
use raft_core::{Index, LogId, Term};

/// Strings are read in chunks of this size, so that a corrupt length cannot cause a huge
/// allocation.
const CHUNK_BYTES: u64 = 1 << 20;

pub(crate) fn put_u64(sink: &mut dyn Write, number: u64) -> io::Result<()> {
    sink.write_all(&number.to_le_bytes())
}

pub(crate) fn read_u64(source: &mut dyn Read) -> io::Result<u64> {
    let mut bytes = [0; 8];
    source.read_exact(&mut bytes)?;
    Ok(u64::from_le_bytes(bytes))
}

pub(crate) fn put_log_id(sink: &mut dyn Write, id: LogId) -> io::Result<()> {
    put_u64(sink, id.term.0)?;
    put_u64(sink, id.index.0)
}

pub(crate) fn read_log_id(source: &mut dyn Read) -> io::Result<LogId> {
    Ok(LogId { term: Term(read_u64(source)?), index: Index(read_u64(source)?) })
}

pub(crate) fn put_bytes(sink: &mut dyn Write, bytes: &[u8]) -> io::Result<()> {
    put_u64(sink, bytes.len() as u64)?;
    sink.write_all(bytes)
}

pub(crate) fn read_bytes(source: &mut dyn Read) -> io::Result<Bytes> {
    let mut remaining = read_u64(source)?;
    let mut bytes = Vec::new();
    while remaining > 0 {
        let chunk = remaining.min(CHUNK_BYTES);
        let before = bytes.len() as u64;
        (&mut *source).take(chunk).read_to_end(&mut bytes)?;
        if bytes.len() as u64 != before + chunk {
            return Err(io::ErrorKind::UnexpectedEof.into());
        }
        remaining -= chunk;
    }
    Ok(bytes.into())
}
