//! The numbers, byte strings and versions that an image consists of.

use std::io::{self, Read, Write};

use bytes::Bytes;

use crate::VALUE_BYTES_MAX;
use crate::store::version::{Entry, KeyInfo, Version};

pub(super) fn write_version(out: &mut impl Write, version: Version<'_>) -> io::Result<()> {
    let info = version.info;
    write_bytes(out, version.value())?;
    write_numbers(out, [info.create_revision, info.mod_revision, info.version, info.lease])
}

pub(super) fn read_entry(input: &mut dyn Read, version: u32) -> io::Result<Entry> {
    let value = read_bytes(input, VALUE_BYTES_MAX)?;
    if version == 1 {
        return Ok(Entry { value, info: KeyInfo::FIRST });
    }
    let info = KeyInfo {
        create_revision: read_number(input)?,
        mod_revision: read_number(input)?,
        version: read_number(input)?,
        lease: read_number(input)?,
    };
    Ok(Entry { value, info })
}

pub(super) fn write_numbers<const COUNT: usize>(
    out: &mut impl Write,
    numbers: [i64; COUNT],
) -> io::Result<()> {
    write_varints(out, numbers.map(i64::cast_unsigned))
}

pub(super) fn write_varints<const COUNT: usize>(
    out: &mut impl Write,
    numbers: [u64; COUNT],
) -> io::Result<()> {
    const VARINT_BYTES_MAX: usize = 10;
    let mut buffer = [[0; VARINT_BYTES_MAX]; COUNT];
    let mut rest = buffer.as_flattened_mut();
    for number in numbers {
        prost::encoding::encode_varint(number, &mut rest);
    }
    let len = VARINT_BYTES_MAX * COUNT - rest.len();
    out.write_all(&buffer.as_flattened()[..len])
}

pub(super) fn read_number(input: &mut dyn Read) -> io::Result<i64> {
    read_varint(input).map(u64::cast_signed)
}

pub(super) fn read_varint(input: &mut dyn Read) -> io::Result<u64> {
    let mut number = 0;
    for shift in (0..64).step_by(7) {
        let [byte] = read_array(input)?;
        number |= u64::from(byte & 0x7f) << shift;
        if byte < 0x80 {
            return Ok(number);
        }
    }
    Err(corrupt("varint too long"))
}

pub(super) fn write_bytes(out: &mut impl Write, bytes: &[u8]) -> io::Result<()> {
    let len = u32::try_from(bytes.len()).expect("keys and values were validated on insertion");
    out.write_all(&len.to_le_bytes())?;
    out.write_all(bytes)
}

pub(super) fn read_bytes(input: &mut dyn Read, len_max: usize) -> io::Result<Bytes> {
    let mut bytes = Vec::new();
    read_into(input, len_max, &mut bytes)?;
    Ok(bytes.into_boxed_slice().into())
}

/// Replaces the content of `bytes`. An empty buffer gets no spare capacity, because the store may
/// have a million values.
pub(super) fn read_into(
    input: &mut dyn Read,
    len_max: usize,
    bytes: &mut Vec<u8>,
) -> io::Result<()> {
    let len = usize::try_from(u32::from_le_bytes(read_array(input)?)).ok();
    let len = len.filter(|len| *len <= len_max).ok_or_else(|| corrupt("key or value too long"))?;
    bytes.clear();
    bytes.reserve_exact(len);
    bytes.resize(len, 0);
    read_exact(input, bytes)
}

pub(super) fn read_u64(input: &mut dyn Read) -> io::Result<u64> {
    read_array(input).map(u64::from_le_bytes)
}

pub(super) fn read_array<const LEN: usize>(input: &mut dyn Read) -> io::Result<[u8; LEN]> {
    let mut array = [0; LEN];
    read_exact(input, &mut array).map(|()| array)
}

fn read_exact(input: &mut dyn Read, buffer: &mut [u8]) -> io::Result<()> {
    input.read_exact(buffer).map_err(|error| match error.kind() {
        io::ErrorKind::UnexpectedEof => {
            io::Error::new(error.kind(), "the store image is truncated")
        }
        _ => error,
    })
}

pub(super) fn corrupt(reason: &str) -> io::Error {
    io::Error::new(io::ErrorKind::InvalidData, format!("invalid store image: {reason}"))
}
