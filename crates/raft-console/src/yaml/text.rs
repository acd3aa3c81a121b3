//! Detects and decodes the text encodings used by common editors and shells.

/// An error in the encoding of a file.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct EncodingError {
    /// The text before the first invalid byte.
    pub(super) before: String,
    pub(super) message: String,
    pub(super) hint: String,
}

/// Decodes a file in UTF-8 or UTF-16, with or without a byte-order mark. Removes the mark and
/// converts all line endings to `\n`. The first bytes determine the encoding, because a YAML file
/// begins with an ASCII character (YAML 1.2 §5.2).
pub(super) fn decode(bytes: &[u8]) -> Result<String, EncodingError> {
    let text = match bytes {
        [0xef, 0xbb, 0xbf, rest @ ..] => utf8(rest)?,
        [0, 0, 0, 0, ..] => return Err(encoding_error("starts with null bytes: not a text file")),
        [0xff, 0xfe, 0, 0, ..] | [0, 0, 0xfe, 0xff, ..] | [_, 0, 0, 0, ..] | [0, 0, 0, ..] => {
            return Err(encoding_error("is in UTF-32"));
        }
        [0xff, 0xfe, rest @ ..] => utf16(rest, u16::from_le_bytes)?,
        [0xfe, 0xff, rest @ ..] => utf16(rest, u16::from_be_bytes)?,
        [_, 0, ..] => utf16(bytes, u16::from_le_bytes)?,
        [0, _, ..] => utf16(bytes, u16::from_be_bytes)?,
        _ => utf8(bytes)?,
    };
    let text = text.replace("\r\n", "\n").replace('\r', "\n");
    let is_forbidden = |ch: char| ch.is_control() && !['\t', '\n', '\u{85}'].contains(&ch);
    match text.find(is_forbidden) {
        Some(offset) => {
            let code = text[offset..].chars().next().map_or(0, u32::from);
            Err(EncodingError {
                before: text[..offset].to_owned(),
                message: format!("an invisible control character ({code:#04x})"),
                hint: "remove it".to_owned(),
            })
        }
        None => Ok(text),
    }
}

fn encoding_error(message: &str) -> EncodingError {
    let hint = "save the file in UTF-8".to_owned();
    EncodingError { before: String::new(), message: message.to_owned(), hint }
}

fn utf8(bytes: &[u8]) -> Result<String, EncodingError> {
    let Err(error) = str::from_utf8(bytes) else {
        return Ok(String::from_utf8_lossy(bytes).into_owned());
    };
    let (valid, rest) = bytes.split_at(error.valid_up_to());
    let before = String::from_utf8_lossy(valid).into_owned();
    let byte = rest.first().copied().unwrap_or_default();
    let mut hint = "save the file in UTF-8".to_owned();
    // The bytes from 0x80 to 0x9f are control characters in Latin-1.
    if byte >= 0xa0 {
        hint.push_str("; it may be in Latin-1 or Windows-1252, where this is `");
        hint.push(char::from(byte));
        hint.push('`');
    }
    Err(EncodingError { before, message: format!("the byte {byte:#04x} is not valid UTF-8"), hint })
}

fn utf16(bytes: &[u8], unit: fn([u8; 2]) -> u16) -> Result<String, EncodingError> {
    let (pairs, rest) = bytes.as_chunks::<2>();
    let mut text = String::with_capacity(bytes.len() / 2);
    for character in char::decode_utf16(pairs.iter().map(|pair| unit(*pair))) {
        match character {
            Ok(character) => text.push(character),
            Err(error) => {
                let message = format!("{:#06x} is not valid UTF-16", error.unpaired_surrogate());
                return Err(EncodingError { before: text, ..encoding_error(&message) });
            }
        }
    }
    if !rest.is_empty() {
        let message = "the file ends in the middle of a UTF-16 character";
        return Err(EncodingError { before: text, ..encoding_error(message) });
    }
    Ok(text)
}

#[cfg(test)]
mod tests {
    use super::*;

    const TEXT: &str = "a: é\nb: 𝄞\n";

    fn utf16_of(text: &str, bytes: fn(u16) -> [u8; 2]) -> Vec<u8> {
        text.encode_utf16().flat_map(bytes).collect()
    }

    #[test]
    fn every_usual_encoding_gives_the_same_text() {
        let marked = format!("\u{feff}{TEXT}");
        for bytes in [
            TEXT.as_bytes().to_vec(),
            marked.as_bytes().to_vec(),
            utf16_of(TEXT, u16::to_le_bytes),
            utf16_of(TEXT, u16::to_be_bytes),
            utf16_of(&marked, u16::to_le_bytes),
            utf16_of(&marked, u16::to_be_bytes),
            TEXT.replace('\n', "\r\n").into_bytes(),
            TEXT.replace('\n', "\r").into_bytes(),
        ] {
            assert_eq!(decode(&bytes).as_deref(), Ok(TEXT), "{bytes:?}");
        }
        assert_eq!(decode(b"").as_deref(), Ok(""));
    }

    #[test]
    fn invalid_encoding_is_reported_with_its_position() {
        let reported = |bytes: &[u8]| {
            let EncodingError { before, message, hint } = decode(bytes).unwrap_err();
            format!("{before}|{message}|{hint}")
        };
        let latin = "a: |the byte 0xe9 is not valid UTF-8|save the file in UTF-8; it may be in \
                     Latin-1 or Windows-1252, where this is `é`";
        assert_eq!(reported(b"a: \xe9\n"), latin);
        assert_eq!(
            reported(&[0; 100]),
            "|starts with null bytes: not a text file|save the file in UTF-8"
        );
        let utf32: Vec<u8> = TEXT.chars().flat_map(|ch| u32::from(ch).to_le_bytes()).collect();
        assert_eq!(reported(&utf32), "|is in UTF-32|save the file in UTF-8");
        assert_eq!(reported(b"a: b\0\n"), "a: b|an invisible control character (0x00)|remove it");
        let half = [&utf16_of("ab", u16::to_le_bytes)[..], b"c"].concat();
        assert!(reported(&half).starts_with("ab|the file ends in the middle"));
        let lone = [&utf16_of("ab", u16::to_le_bytes)[..], &[0, 0xd8]].concat();
        assert!(reported(&lone).starts_with("ab|0xd800 is not valid UTF-16"));
    }
}
