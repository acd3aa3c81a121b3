//! Escapes control characters and invalid UTF-8 as Rust does in a byte string.
//!
//! A lookup table avoids most branches, which binary values would mispredict at every other byte.

/// The longest replacement: `\xff`, or a character in UTF-8.
const TEXT_BYTES_MAX: usize = 4;

/// The input is processed in blocks of this size. A block of plain ASCII is copied as a whole.
const BLOCK_BYTES: usize = 64;

/// The replacement of each byte that is not part of a printable multi-byte character.
pub(crate) struct Escapes([Text; 256]);

#[derive(Clone, Copy)]
struct Text {
    bytes: [u8; TEXT_BYTES_MAX],
    len: u8,
}

impl Escapes {
    pub(crate) const UNAMBIGUOUS: &Self = &Self::except(b"");
    pub(crate) const FOR_TERMINAL: &Self = &Self::except(b"\\\n\t");

    const fn except(mut unescaped: &[u8]) -> Self {
        let mut table = [Text::escaped(u8::MAX); 256];
        let mut byte = 0;
        while byte < u8::MAX {
            table[byte as usize] =
                if is_plain(byte) { Text::of(byte) } else { Text::escaped(byte) };
            byte += 1;
        }
        while let [byte, rest @ ..] = unescaped {
            table[*byte as usize] = Text::of(*byte);
            unescaped = rest;
        }
        Self(table)
    }

    pub(crate) fn to_text(&self, bytes: &[u8]) -> String {
        let mut text = Vec::with_capacity(bytes.len());
        self.write(bytes, &mut text);
        String::from_utf8(text).expect("invalid UTF-8 is escaped")
    }

    pub(crate) fn write(&self, mut bytes: &[u8], out: &mut Vec<u8>) {
        while !bytes.is_empty() {
            let block = &bytes[..bytes.len().min(BLOCK_BYTES)];
            // Unlike `all`, `fold` is vectorised.
            let read = if block.iter().fold(true, |all, byte| all & is_plain(*byte)) {
                out.extend_from_slice(block);
                block.len()
            } else {
                self.write_block(bytes, block.len(), out)
            };
            bytes = &bytes[read..];
        }
    }

    /// Writes the characters that start before `end`, and returns their length in `bytes`.
    fn write_block(&self, bytes: &[u8], end: usize, out: &mut Vec<u8>) -> usize {
        let mut buffer = [0; BLOCK_BYTES * TEXT_BYTES_MAX];
        let mut written = 0;
        let mut read = 0;
        while read < end {
            if let Some(character) = multi_byte_character(&bytes[read..]) {
                buffer[written..][..character.len()].copy_from_slice(character);
                written += character.len();
                read += character.len();
            } else {
                let text = &self.0[usize::from(bytes[read])];
                buffer[written..][..TEXT_BYTES_MAX].copy_from_slice(&text.bytes);
                written += usize::from(text.len);
                read += 1;
            }
        }
        out.extend_from_slice(&buffer[..written]);
        read
    }
}

impl Text {
    const fn of(byte: u8) -> Self {
        Self { bytes: [byte, 0, 0, 0], len: 1 }
    }

    const fn escaped(byte: u8) -> Self {
        const DIGITS: &[u8] = b"0123456789abcdef";
        let letter = match byte {
            b'\t' => b't',
            b'\n' => b'n',
            b'\r' => b'r',
            b'\\' => b'\\',
            _ => {
                let (high, low) = (DIGITS[byte as usize / 16], DIGITS[byte as usize % 16]);
                return Self { bytes: [b'\\', b'x', high, low], len: 4 };
            }
        };
        Self { bytes: [b'\\', letter, 0, 0], len: 2 }
    }
}

/// Whether a byte is never escaped.
#[expect(clippy::needless_bitwise_bool, reason = "a branch prevents vectorisation")]
const fn is_plain(byte: u8) -> bool {
    (byte.wrapping_sub(b' ') <= b'~' - b' ') & (byte != b'\\')
}

/// The first character, if it has several bytes and is not a control character.
#[inline]
fn multi_byte_character(bytes: &[u8]) -> Option<&[u8]> {
    // A lead byte is `11xxxxxx`, and a continuation byte is `10xxxxxx`.
    if u16::from_be_bytes(*bytes.first_chunk()?) & 0xc0c0 != 0xc080 {
        return None;
    }
    let character = bytes.get(..bytes[0].leading_ones() as usize)?;
    let is_control = str::from_utf8(character).ok()?.starts_with(char::is_control);
    (!is_control).then_some(character)
}

#[cfg(test)]
mod tests {
    use proptest::collection::vec;
    use proptest::prelude::*;

    use crate::{escape_controls, printable};

    /// The same rule, with the standard library.
    fn model(bytes: &[u8], needs_escape: impl Fn(char) -> bool) -> String {
        let mut text = String::new();
        for chunk in bytes.utf8_chunks() {
            for character in chunk.valid().split_inclusive(|_| true) {
                if character.starts_with(&needs_escape) {
                    text += &character.as_bytes().escape_ascii().to_string();
                } else {
                    text += character;
                }
            }
            text += &chunk.invalid().escape_ascii().to_string();
        }
        text
    }

    #[test]
    fn only_a_cell_escapes_whitespace_and_backslashes() {
        let bytes = b"\t\\t\n\xc3\xa9\r\x1b\xff\xc2\x85";
        assert_eq!(printable(bytes), r"\t\\t\né\r\x1b\xff\xc2\x85");
        assert_eq!(escape_controls(bytes), "\t\\t\né\\r\\x1b\\xff\\xc2\\x85");
    }

    fn part() -> impl Strategy<Value = Vec<u8>> {
        prop_oneof![
            vec(any::<u8>(), 0..80),
            vec(b' '..=b'~', 0..150),
            vec(any::<char>(), 0..40).prop_map(|text| String::from_iter(text).into_bytes()),
        ]
    }

    proptest! {
        #[test]
        fn table_agrees_with_the_standard_library(parts in vec(part(), 0..5)) {
            let bytes = parts.concat();
            assert_eq!(printable(&bytes), model(&bytes, |ch| ch == '\\' || ch.is_control()));
            let is_escaped = |ch: char| ch.is_control() && !matches!(ch, '\n' | '\t');
            assert_eq!(escape_controls(&bytes), model(&bytes, is_escaped));
        }
    }
}
