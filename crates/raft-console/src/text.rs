//! Decodes the files that users type: UTF-8, or UTF-16 if a byte-order mark says so.

use std::collections::VecDeque;
use std::io::{self, BufRead, Read};

use encoding_rs::{Decoder, DecoderResult, UTF_8};

/// A file that is not valid in its encoding.
#[derive(Debug, PartialEq, Eq, thiserror::Error)]
#[error("the text is not valid {encoding}")]
pub struct InvalidText {
    encoding: &'static str,
    /// The text before the first invalid byte.
    pub before: String,
}

/// Decodes a file, and removes its byte-order mark.
pub fn decode(bytes: &[u8]) -> Result<String, InvalidText> {
    let (text, encoding, is_invalid) = UTF_8.decode(bytes);
    if is_invalid {
        let before = text.chars().take_while(|&ch| ch != char::REPLACEMENT_CHARACTER).collect();
        return Err(InvalidText { encoding: encoding.name(), before });
    }
    Ok(text.into_owned())
}

/// The streaming form of [`decode`], for a pipe. It yields the text as it arrives, and fails with
/// [`io::ErrorKind::InvalidData`] at the first invalid byte. `encoding_rs_io` would replace that
/// byte, and a script would then store a wrong value.
pub struct Reader<R> {
    input: R,
    decoder: Decoder,
    decoded: VecDeque<u8>,
    state: State,
}

enum State {
    Open,
    Ended,
    Invalid,
}

impl<R: BufRead> Reader<R> {
    /// Decodes `input`, which must be at its start.
    pub fn new(input: R) -> Self {
        Self { input, decoder: UTF_8.new_decoder(), decoded: VecDeque::new(), state: State::Open }
    }

    fn decode_more(&mut self) -> io::Result<()> {
        let bytes = self.input.fill_buf()?;
        let is_last = bytes.is_empty();
        let mut text = String::with_capacity(8 << 10);
        let (result, consumed) =
            self.decoder.decode_to_string_without_replacement(bytes, &mut text, is_last);
        self.input.consume(consumed);
        self.decoded = text.into_bytes().into();
        self.state = match result {
            DecoderResult::Malformed(..) => State::Invalid,
            DecoderResult::InputEmpty if is_last => State::Ended,
            DecoderResult::InputEmpty | DecoderResult::OutputFull => State::Open,
        };
        Ok(())
    }
}

impl<R: BufRead> Read for Reader<R> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        while self.decoded.is_empty() {
            match self.state {
                State::Open => self.decode_more()?,
                State::Ended => break,
                State::Invalid => {
                    let message =
                        format!("the text is not valid {}", self.decoder.encoding().name());
                    return Err(io::Error::new(io::ErrorKind::InvalidData, message));
                }
            }
        }
        self.decoded.read(buffer)
    }
}

#[cfg(test)]
mod tests {
    use std::io::BufReader;

    use super::*;

    fn utf16(text: &str, bytes: fn(u16) -> [u8; 2]) -> Vec<u8> {
        format!("\u{feff}{text}").encode_utf16().flat_map(bytes).collect()
    }

    #[test]
    fn every_encoding_gives_the_same_text() {
        for text in ["", "a: é\r\nb: 𝄞\n"] {
            for bytes in [
                text.as_bytes().to_vec(),
                format!("\u{feff}{text}").into_bytes(),
                utf16(text, u16::to_le_bytes),
                utf16(text, u16::to_be_bytes),
            ] {
                assert_eq!(decode(&bytes).unwrap(), text);
                let byte_by_byte = Reader::new(BufReader::with_capacity(1, &bytes[..]));
                assert_eq!(io::read_to_string(byte_by_byte).unwrap(), text);
            }
        }
    }

    #[test]
    fn invalid_bytes_are_an_error_with_the_text_before_them() {
        let marked = utf16("ab", u16::to_le_bytes);
        for (start, rest, encoding) in [
            (&b"ab"[..], &b"\xe9 in Latin-1"[..], "UTF-8"),
            (b"ab", b"\xc3", "UTF-8"),
            (&marked, b"c", "UTF-16LE"),
            (&marked, b"\0\xd8c\0", "UTF-16LE"),
        ] {
            let expected = InvalidText { encoding, before: "ab".to_owned() };
            assert_eq!(decode(&[start, rest].concat()), Err(expected));

            let mut text = String::new();
            let error = Reader::new(start.chain(rest)).read_to_string(&mut text).unwrap_err();
            assert_eq!((&*text, error.kind()), ("ab", io::ErrorKind::InvalidData));
        }
    }
}
