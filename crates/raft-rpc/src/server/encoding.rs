//! Request decompression.

use std::io::Read as _;

use bytes::Bytes;
use flate2::read::GzDecoder;
use http::{HeaderMap, HeaderValue};
use tonic::Status;

use crate::frame::{Decompress, too_large};

/// The compression of a call's messages.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Encoding {
    Identity,
    Gzip,
    /// Any other algorithm, which the server rejects.
    Other,
}

impl Encoding {
    pub(super) fn from_headers(headers: &HeaderMap) -> Self {
        match crate::header(headers, "grpc-encoding").map(HeaderValue::as_bytes) {
            None | Some(b"identity") => Self::Identity,
            Some(b"gzip") => Self::Gzip,
            Some(_) => Self::Other,
        }
    }

    /// The decompressor for this encoding, if the server has one.
    pub(super) fn decompress(self) -> Option<Decompress> {
        (self == Self::Gzip).then_some(gunzip)
    }
}

/// Decompresses a message of at most `max` bytes.
fn gunzip(compressed: &[u8], max: usize) -> Result<Bytes, Status> {
    let mut message = Vec::new();
    let limit = u64::try_from(max).unwrap_or(u64::MAX).saturating_add(1);
    let read = GzDecoder::new(compressed).take(limit).read_to_end(&mut message);
    match read {
        Ok(length) if length <= max => Ok(message.into()),
        Ok(_) => Err(too_large("exceeded after decompression", max)),
        Err(error) => Err(Status::internal(format!("invalid gzip data: {error}"))),
    }
}

#[cfg(test)]
mod tests {
    use std::io::Write as _;

    use bytes::{BufMut as _, BytesMut};
    use tonic::Code;

    use super::*;
    use crate::budget::Permit;
    use crate::frame::{PREFIX_BYTES, StreamDecoder, UnaryDecoder};

    /// Compressed messages are accepted if the call declares its encoding. The size limit applies
    /// to the decompressed message.
    #[test]
    fn messages_are_decompressed() {
        let mut zipped = flate2::write::GzEncoder::new(Vec::new(), flate2::Compression::fast());
        zipped.write_all(&vec![7; 100_000]).unwrap();
        let zipped = zipped.finish().unwrap();
        let mut body = BytesMut::new();
        for message in [&zipped[..], b"no gzip"] {
            body.put_u8(1);
            body.put_u32(u32::try_from(message.len()).unwrap());
            body.put_slice(message);
        }
        let first = |encoding: Encoding, max| {
            let mut chunks = StreamDecoder::new(Permit::default(), encoding.decompress());
            chunks.add(body.clone().freeze());
            let first = chunks.next(max).map_err(|status| status.code());
            (first, chunks.next(max).map_err(|status| status.code()))
        };
        let broken = Err(Code::Internal);
        assert_eq!(
            first(Encoding::Gzip, 100_000),
            (Ok(Some(vec![7; 100_000].into())), broken.clone())
        );
        assert_eq!(first(Encoding::Gzip, 99_999), (Err(Code::OutOfRange), broken.clone()));
        assert_eq!(first(Encoding::Identity, 100_000).0, broken);

        let only = |encoding: Encoding, max| {
            let mut decoder = UnaryDecoder::new(encoding.decompress());
            decoder.add(body.clone().split_to(PREFIX_BYTES + zipped.len()).freeze(), max)?;
            decoder.finish(max)
        };
        assert_eq!(only(Encoding::Gzip, 100_000).unwrap(), Some(vec![7; 100_000].into()));
        assert_eq!(only(Encoding::Gzip, 99_999).unwrap_err().code(), Code::OutOfRange);
        assert_eq!(only(Encoding::Identity, 100_000).unwrap_err().code(), Code::Internal);
    }
}
