//! The blanket [`StateMachine`] implementation for [`Typed`].

use std::io::{self, BufReader, BufWriter, Read, Write};
use std::time::{Duration, UNIX_EPOCH};

use bytes::Bytes;
use raft_typed::{Typed, message};
use rmpv::Value;

use crate::state_machine::{Image, Invalid, StateMachine};

/// A clone of a typed state.
#[derive(Debug)]
pub struct TypedImage<T>(T);

impl<T: Typed> Image for TypedImage<T> {
    fn write_to(&self, sink: &mut dyn Write) -> io::Result<()> {
        let mut sink = BufWriter::new(ErrorCapture { inner: sink, error: None });
        // Inside flattened and tagged types, serde can read only its human-readable form.
        let mut encoder =
            rmp_serde::Serializer::new(&mut sink).with_struct_map().with_human_readable();
        let written = match self.0.serialize(&mut encoder) {
            Ok(()) => sink.flush(),
            Err(error) => Err(io::Error::new(io::ErrorKind::InvalidData, error)),
        };
        written.map_err(|error| {
            let (writer, _unwritten) = sink.into_parts();
            writer.error.unwrap_or(error)
        })
    }
}

/// Preserves a reader's or writer's error, which serde may reduce to a string. A full disk must
/// remain detectable.
struct ErrorCapture<T> {
    inner: T,
    error: Option<io::Error>,
}

impl<T> ErrorCapture<T> {
    fn capture<R>(&mut self, call: impl FnOnce(&mut T) -> io::Result<R>) -> io::Result<R> {
        call(&mut self.inner).map_err(|error| {
            let kind = error.kind();
            if kind != io::ErrorKind::Interrupted {
                self.error = Some(error);
            }
            kind.into()
        })
    }
}

impl<W: Write> Write for ErrorCapture<W> {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        self.capture(|sink| sink.write(bytes))
    }

    fn flush(&mut self) -> io::Result<()> {
        self.capture(Write::flush)
    }
}

impl<R: Read> Read for ErrorCapture<R> {
    fn read(&mut self, bytes: &mut [u8]) -> io::Result<usize> {
        self.capture(|source| source.read(bytes))
    }
}

/// The path of the first part of `old` that `new` does not contain. The empty path is `old` itself.
fn find_lost_path(old: &Value, new: &Value) -> Option<String> {
    match (old, new) {
        (Value::Map(old), Value::Map(new)) => {
            old.iter().enumerate().find_map(|(index, (key, old))| {
                // Most keys keep their position.
                let found = new.get(index).into_iter().chain(new).find(|(other, _)| other == key);
                let rest = match found {
                    Some((_, new)) => find_lost_path(old, new)?,
                    None => String::new(),
                };
                match key.as_str() {
                    Some(name) => Some(format!(".{name}{rest}")),
                    None => Some(format!("[{key}]{rest}")),
                }
            })
        }
        (Value::Array(old), Value::Array(new)) if old.len() == new.len() => {
            let mut pairs = old.iter().zip(new).enumerate();
            pairs.find_map(|(index, (old, new))| {
                Some(format!("[{index}]{}", find_lost_path(old, new)?))
            })
        }
        // NaN is not equal to itself, but its string form is.
        _ => (old != new && old.to_string() != new.to_string()).then(String::new),
    }
}

fn decode_and_apply<T: Typed>(state: &mut T, command: &Bytes, version: u32) -> Bytes {
    // The leader was able to decode this command, so it must be running a different binary.
    // Skipping the command would make this node diverge.
    let command = message::decode(command).unwrap_or_else(|reason| {
        panic!("this binary cannot decode a command that another binary accepted: {reason}")
    });
    let reply = message::encode(&Typed::apply(state, command, version));
    // An unencodable reply becomes a fixed string. A panic would crash all nodes, and the error
    // message could differ between their binaries.
    reply.map_or(Bytes::from_static(message::UNENCODABLE_REPLY), Bytes::from)
}

/// The replica passes the state machine version with each command. Calling `apply` or `validate`
/// directly uses the latest version.
impl<T: Typed> StateMachine for T {
    type Image = TypedImage<T>;

    const NAME: &'static str = <T as Typed>::NAME;

    fn apply(&mut self, command: &Bytes) -> Bytes {
        decode_and_apply(self, command, T::VERSION)
    }

    fn apply_at_version(&mut self, command: &Bytes, version: u32, time_ms: u64) -> Bytes {
        self.set_time(UNIX_EPOCH + Duration::from_millis(time_ms), version);
        decode_and_apply(self, command, version)
    }

    fn version(&self) -> u32 {
        const { assert!(T::VERSION >= 1, "state machine versions start at 1") };
        T::VERSION
    }

    fn validate(&self, command: &[u8]) -> Result<(), Invalid> {
        self.validate_at_version(&Bytes::copy_from_slice(command), T::VERSION)
    }

    fn validate_at_version(&self, command: &Bytes, version: u32) -> Result<(), Invalid> {
        let command = message::decode_request(command).map_err(Invalid)?;
        <T as Typed>::validate(&command, version).map_err(Invalid)
    }

    fn query(&self, query: &[u8]) -> Result<Bytes, Invalid> {
        let response = Typed::query(self, message::decode_request(query).map_err(Invalid)?);
        let response = message::encode(&response);
        response
            .map(Bytes::from)
            .map_err(|reason| Invalid(format!("cannot encode the response: {reason}")))
    }

    fn image(&self) -> TypedImage<T> {
        TypedImage(self.clone())
    }

    fn restore(source: &mut dyn Read) -> io::Result<Self> {
        // The state comes last in a snapshot, so buffering cannot consume another section's bytes.
        let mut source = BufReader::new(ErrorCapture { inner: source, error: None });
        let state =
            T::deserialize(&mut rmp_serde::Deserializer::new(&mut source).with_human_readable());
        state.map_err(|error| {
            let captured = source.into_inner().error;
            captured.unwrap_or_else(|| io::Error::new(io::ErrorKind::InvalidData, error))
        })
    }

    /// Deserialisation must ignore unknown fields, because a node may receive a snapshot from a
    /// newer binary. A renamed or removed field is therefore dropped silently, and only a test can
    /// detect it.
    fn check_older_image(&self, image: &[u8]) -> io::Result<()> {
        let mut rewritten = Vec::new();
        self.image().write_to(&mut rewritten)?;
        let old = rmpv::decode::read_value(&mut &image[..])?;
        let new = rmpv::decode::read_value(&mut &rewritten[..])?;
        match find_lost_path(&old, &new) {
            Some(path) => Err(io::Error::other(format!("it loses or changes `state{path}`"))),
            None => Ok(()),
        }
    }

    fn digest(&self) -> Option<u64> {
        Typed::digest(self)
    }

    fn len(&self) -> u64 {
        0
    }
}
