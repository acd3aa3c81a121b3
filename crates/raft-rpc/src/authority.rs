//! Rewrites an `:authority` pseudo-header that is not `host:port`.
//!
//! Some gRPC clients send their whole target, which may be several addresses or a Unix socket path.
//! h2 accepts only `host:port`, and resets such a call. The server does not use the value, so
//! [`repair`] replaces it in the header block before h2 reads it. Header blocks are compressed
//! (HPACK, RFC 7541) with a dynamic table that both ends maintain. The replacement has the same
//! length, so the table size is unchanged, and later calls that reference the entry by index see
//! the new value.

use http::uri::Authority;

/// The index of `:authority` in HPACK's static table. The entry there has an empty value.
const AUTHORITY: usize = 1;

/// Returns the header block with an `:authority` that h2 accepts. Returns `None` if the block must
/// stay unchanged, because its `:authority` is valid or because it is not a header block.
pub(crate) fn repair(block: &[u8]) -> Option<Vec<u8>> {
    let mut reader = Reader { block, position: 0 };
    let mut repaired = Vec::new();
    let mut copied = 0;
    while let Some(&first) = block.get(reader.position) {
        let field = reader.position;
        // The leading bits encode the field's representation, and the rest start an integer (§6).
        let is_indexed = first & 0x80 != 0;
        if is_indexed {
            if reader.read_integer(7)? == AUTHORITY {
                repaired.extend_from_slice(&block[copied..field]);
                // A literal field without indexing, with the name of the static entry.
                repaired.push(0x01);
                put_literal(b"-", &mut repaired);
                copied = reader.position;
            }
            continue;
        }
        let is_table_size_update = first & 0xe0 == 0x20;
        if is_table_size_update {
            reader.read_integer(5)?;
            continue;
        }
        let is_added_to_table = first & 0x40 != 0;
        let name_index = reader.read_integer(if is_added_to_table { 6 } else { 4 })?;
        let is_authority = match name_index {
            // Without an index, the name follows as a string.
            0 => reader.read_literal()?.matches(b":authority"),
            index => index == AUTHORITY,
        };
        let value_start = reader.position;
        let value = reader.read_literal()?;
        if is_authority && let Some(valid) = replacement_for(&value.decode()?) {
            repaired.extend_from_slice(&block[copied..value_start]);
            put_literal(&valid, &mut repaired);
            copied = reader.position;
        }
    }
    let is_unchanged = copied == 0;
    if is_unchanged {
        return None;
    }
    repaired.extend_from_slice(&block[copied..]);
    Some(repaired)
}

/// Returns the replacement for an invalid authority: a host name of the same length. An empty
/// authority is replaced by one character. This makes the table one byte larger, so h2 may evict an
/// entry one call too early, which it then reports as an error.
fn replacement_for(authority: &[u8]) -> Option<Vec<u8>> {
    if Authority::try_from(authority).is_ok() {
        return None;
    }
    let is_allowed = |byte: &u8| byte.is_ascii_alphanumeric() || *byte == b'.';
    let host = authority.iter().map(|byte| if is_allowed(byte) { *byte } else { b'-' });
    Some(if authority.is_empty() { b"-".to_vec() } else { host.collect() })
}

/// Appends a string without compression.
fn put_literal(literal: &[u8], out: &mut Vec<u8>) {
    let prefix_max = 0x7f;
    let mut length = literal.len();
    if length < prefix_max {
        out.push(u8::try_from(length).expect("the value fits in seven bits"));
    } else {
        out.push(0x7f);
        length -= prefix_max;
        while length >= 0x80 {
            out.push(0x80 | u8::try_from(length & 0x7f).expect("the value fits in seven bits"));
            length >>= 7;
        }
        out.push(u8::try_from(length).expect("the value fits in seven bits"));
    }
    out.extend_from_slice(literal);
}

struct Reader<'a> {
    block: &'a [u8],
    position: usize,
}

/// A string as it is encoded in the block.
struct Literal<'a> {
    bytes: &'a [u8],
    is_compressed: bool,
}

impl<'a> Reader<'a> {
    /// Reads an integer with a `bits`-bit prefix (RFC 7541 §5.1).
    fn read_integer(&mut self, bits: u32) -> Option<usize> {
        let max = (1_usize << bits) - 1;
        let mut number = usize::from(self.read_byte()?) & max;
        if number < max {
            return Some(number);
        }
        for shift in [0, 7, 14, 21] {
            let byte = usize::from(self.read_byte()?);
            number += (byte & 0x7f) << shift;
            if byte & 0x80 == 0 {
                return Some(number);
            }
        }
        None
    }

    fn read_literal(&mut self) -> Option<Literal<'a>> {
        let is_compressed = self.block.get(self.position)? & 0x80 != 0;
        let length = self.read_integer(7)?;
        let bytes = self.block.get(self.position..self.position.checked_add(length)?)?;
        self.position += length;
        Some(Literal { bytes, is_compressed })
    }

    fn read_byte(&mut self) -> Option<u8> {
        let byte = *self.block.get(self.position)?;
        self.position += 1;
        Some(byte)
    }
}

impl Literal<'_> {
    fn matches(&self, literal: &[u8]) -> bool {
        if self.is_compressed {
            self.decode().is_some_and(|decoded| decoded == literal)
        } else {
            self.bytes == literal
        }
    }

    /// Returns `None` if the string is not valid HPACK.
    fn decode(&self) -> Option<Vec<u8>> {
        if self.is_compressed { decompress(self.bytes) } else { Some(self.bytes.to_vec()) }
    }
}

/// The number of symbols with a code of each length in bits (RFC 7541, appendix B).
const CODES: [u32; 31] = [
    0, 0, 0, 0, 0, 10, 26, 32, 6, 0, 5, 3, 2, 6, 2, 3, 0, 0, 0, 3, 8, 13, 26, 29, 12, 4, 15, 19,
    29, 0, 4,
];

/// The symbols with codes of up to 15 bits, in the order of their codes. An authority cannot
/// contain any other symbol.
const SYMBOLS: &[u8; 95] = b"012aceiost %-./3456789=A_bdfghlmnpru:BCDEFGHIJKLMNOPQRSTUVWYjkqvwxyz\
    &*,;XZ!\"()?'+|#>\0$@[]~^}<`{";

/// The EOS symbol, whose code is only used for padding.
const EOS: usize = 256;

/// Decodes the canonical Huffman code of HPACK. A symbol that is not valid in an authority becomes
/// 0xff.
fn decompress(bytes: &[u8]) -> Option<Vec<u8>> {
    let mut decoded = Vec::with_capacity(bytes.len() * 8 / 5);
    // The bits of the current code so far, and their number.
    let mut code = 0_u32;
    let mut length = 0;
    // The first code of this length, and the number of symbols with shorter codes.
    let mut first = 0_u32;
    let mut shorter = 0_u32;
    let mut is_padding = true;
    for bit in bytes.iter().flat_map(|byte| (0..8).rev().map(move |shift| byte >> shift & 1)) {
        code = code << 1 | u32::from(bit);
        first <<= 1;
        length += 1;
        // Padding consists only of ones.
        if bit == 0 {
            is_padding = false;
        }
        let count = *CODES.get(length)?;
        if code < first + count {
            let symbol = usize::try_from(shorter + code - first).ok()?;
            if symbol == EOS {
                return None;
            }
            decoded.push(SYMBOLS.get(symbol).copied().unwrap_or(0xff));
            code = 0;
            length = 0;
            first = 0;
            shorter = 0;
            is_padding = true;
        } else {
            first += count;
            shorter += count;
        }
    }
    (length < 8 && is_padding).then_some(decoded)
}

#[cfg(test)]
mod tests {
    use super::*;

    const NEW_ENTRY: u8 = 0x41;

    fn field(first: u8, value: &[u8]) -> Vec<u8> {
        let mut block = vec![first];
        put_literal(value, &mut block);
        block
    }

    fn repaired(value: &[u8]) -> Option<Vec<u8>> {
        // The block also contains `:method: POST` before the field and `:scheme: http` after it.
        let block = [&[0x83][..], &field(NEW_ENTRY, value), &[0x86]].concat();
        let repaired = repair(&block)?;
        assert_eq!((repaired[0], repaired[1], repaired.last()), (0x83, NEW_ENTRY, Some(&0x86)));
        let mut reader = Reader { block: &repaired, position: 2 };
        let value = reader.read_literal().unwrap().decode().unwrap();
        assert_eq!(reader.position, repaired.len() - 1);
        Some(value)
    }

    #[test]
    fn only_invalid_authorities_are_replaced() {
        for valid in ["localhost", "[::1]:1", "a,b", "127.0.0.1:7101", "user@host", "x"] {
            assert_eq!(repaired(valid.as_bytes()), None, "{valid}");
        }
        let cases: [(&[u8], &[u8]); 6] = [
            (b"127.0.0.1:1,127.0.0.1:2", b"127.0.0.1-1-127.0.0.1-2"),
            (b"/run/x.sock", b"-run-x.sock"),
            (b"%2Frun%2Fx.sock", b"-2Frun-2Fx.sock"),
            (b"a b", b"a-b"),
            ("/tmp/ö".as_bytes(), b"-tmp---"),
            (b"", b"-"),
        ];
        for (given, expected) in cases {
            let found = repaired(given).unwrap();
            assert_eq!(found, expected, "{}", String::from_utf8_lossy(given));
            assert!(Authority::try_from(&found[..]).is_ok());
        }
        let long = [b'/'; 1000];
        assert_eq!(repaired(&long).unwrap(), [b'-'; 1000]);
    }

    /// The field is found in every encoding of its name, with and without indexing.
    #[test]
    fn an_authority_is_found_in_every_form() {
        for first in [0x41, 0x01, 0x11] {
            assert_eq!(repair(&field(first, b"/x")).unwrap(), field(first, b"-x"));
        }
        let named = [&[0x40, 10][..], b":authority", &[2], b"/x"].concat();
        assert_eq!(repair(&named).unwrap(), [&named[..13], b"-x"].concat());
        assert_eq!(repair(&[0x83, 0x81, 0x86]).unwrap(), [0x83, 0x01, 1, b'-', 0x86]);
        let other = [&[0x40, 10][..], b"x-authorit", &[2], b"/x"].concat();
        assert_eq!(repair(&other), None);
        // The field refers to an entry of the dynamic table, after a change of the table's size.
        assert_eq!(repair(&[0x3f, 0xe1, 0x1f, 0xbe]), None);
    }

    /// The examples of RFC 7541, C.4, and paths as compressed by gRPC's C library.
    #[test]
    fn huffman_literals_are_decoded() {
        let literal = [0xf1, 0xe3, 0xc2, 0xe5, 0xf2, 0x3a, 0x6b, 0xa0, 0xab, 0x90, 0xf4, 0xff];
        assert_eq!(decompress(&literal).unwrap(), b"www.example.com");
        assert_eq!(decompress(&[0xa8, 0xeb, 0x10, 0x64, 0x9c, 0xbf]).unwrap(), b"no-cache");
        assert_eq!(decompress(&[]).unwrap(), b"");
        assert_eq!(decompress(&[0xff]), None, "padding of a whole byte");
        assert_eq!(decompress(&[0x00]), None, "padding of zeros");
        assert_eq!(decompress(&[0xff; 4]), None, "EOS is not a valid symbol");
        let complete: u64 = (0..31).map(|bits| u64::from(CODES[bits]) << (30 - bits)).sum();
        assert_eq!(complete, 1 << 30);
        assert_eq!(CODES[..16].iter().sum::<u32>(), 95);
    }

    /// An incomplete or invalid block stays unchanged, so that h2 reports the error.
    #[test]
    fn invalid_header_block_stays_unchanged() {
        let block = field(NEW_ENTRY, b"/run/x.sock");
        for end in 0..block.len() {
            assert_eq!(repair(&block[..end]), None);
        }
        assert_eq!(repair(&[0xff; 9]), None);
        assert_eq!(repair(&[0x41, 0x7f, 0xff, 0xff, 0xff, 0x7f]), None);
    }
}
