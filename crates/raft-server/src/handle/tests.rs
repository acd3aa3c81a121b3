//! Tests which requests are accepted and which are refused.

use super::*;

fn handle() -> (Handle, DriverChannels) {
    let view = NodeView {
        role: RoleName::Leader,
        term: Term(1),
        leader: None,
        removed: false,
        is_member: true,
        has_lost_data: false,
        members_as_of: Index(1),
    };
    Handle::new(view, 1 << 20, usize::MAX, Arc::default())
}

/// A command with this cost in bytes.
fn command(cost: usize) -> RequestKind {
    RequestKind::Command { session: None, command: vec![1; cost - OVERHEAD].into() }
}

fn is_refused(request: &Result<Pending, Rejection>) -> bool {
    matches!(request, Err(Rejection::Replica(Refused::Overloaded)))
}

/// Large requests can use up their whole limit, to the last byte, and small requests are still
/// accepted.
#[test]
fn large_requests_leave_room_for_small_ones() {
    let (handle, _ends) = handle();
    let large = command(1 << 20);
    let mut under_way = Vec::new();
    while let Ok(request) = handle.submit(large.clone(), Owner::ANONYMOUS, None) {
        under_way.push(request);
    }
    assert_eq!(under_way.len(), BYTES_MAX >> 20);
    assert!(!handle.has_room_for((1 << 20) - OVERHEAD));
    assert!(is_refused(&handle.submit(command(SMALL_MAX + 1), Owner::ANONYMOUS, None)));

    let small = command(SMALL_MAX);
    let small_ones = BYTES_OF_SMALL_MAX / SMALL_MAX;
    let more: Vec<_> =
        (0..small_ones).map(|_| handle.submit(small.clone(), Owner::ANONYMOUS, None)).collect();
    assert!(more.iter().all(Result::is_ok));
    assert!(is_refused(&handle.submit(small.clone(), Owner::ANONYMOUS, None)));
    assert!(!handle.has_room_for(1));

    // An answered request frees space, but only for requests of its own kind.
    drop(more);
    assert!(handle.has_room_for(1) && handle.submit(small, Owner::ANONYMOUS, None).is_ok());
    assert!(is_refused(&handle.submit(large.clone(), Owner::ANONYMOUS, None)));
    under_way.pop();
    assert!(handle.submit(large, Owner::ANONYMOUS, None).is_ok());
}
