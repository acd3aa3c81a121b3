//! Compares the states of two copies of a state machine.

use std::any::Any;

use raft_replica::{Image, KvStore, StateMachine};

/// The number of bytes that a message shows before and after the first difference.
const CONTEXT: usize = 32;

/// The bytes of an image.
pub(super) fn image_bytes(image: &impl Image) -> Vec<u8> {
    let mut bytes = Vec::new();
    image.write_to(&mut bytes).unwrap_or_else(|error| panic!("cannot write a snapshot: {error}"));
    bytes
}

/// The bytes that are the same on all nodes with this state.
pub(super) fn comparable_bytes<S: StateMachine>(machine: &S) -> Vec<u8> {
    // The store's image includes older history, and each node retains a different amount of it.
    match (machine as &dyn Any).downcast_ref::<KvStore>() {
        Some(store) => format!("digest {:?}", store.digest()).into_bytes(),
        None => image_bytes(&machine.image()),
    }
}

/// The start of a command, for a message.
pub(super) fn excerpt(command: &[u8]) -> String {
    String::from_utf8_lossy(command).chars().take(200).collect()
}

/// Shows the first difference between two named byte strings, in two lines. `None` if they are
/// equal.
pub(super) fn difference(
    first_name: &str,
    first: &[u8],
    second_name: &str,
    second: &[u8],
) -> Option<String> {
    if first == second {
        return None;
    }
    let at = first.iter().zip(second).take_while(|(a, b)| a == b).count();
    let width = first_name.len().max(second_name.len());
    let line = |name: &str, bytes: &[u8]| {
        let start = at.saturating_sub(CONTEXT);
        let end = bytes.len().min(at + CONTEXT);
        let dots = |is_cut| if is_cut { "…" } else { "" };
        let shown = bytes[start..end].escape_ascii().to_string().replace("\\\"", "\"");
        format!("\n  {name:width$}  {}{shown}{}", dots(start > 0), dots(end < bytes.len()))
    };
    Some(line(first_name, first) + &line(second_name, second))
}
