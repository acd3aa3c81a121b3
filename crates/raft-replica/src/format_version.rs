//! The versions of the format of entries and snapshots.

/// The highest format version that this binary supports. A cluster only uses formats that every
/// binary supporting its version can read:
///
/// * 1: releases up to 0.1.0.
/// * 2: since release 0.1.1: clusters and sessions have random IDs, and the response cache is
///   bounded.
/// * 3: since release 0.1.1: the state machine is versioned, and its digest is compared.
/// * 4: a session belongs to a client and caches more results, and the data records the state
///   machine's name.
pub const FORMAT_VERSION_MAX: u32 = 4;

/// The first format version with random cluster and session IDs, and a bounded response cache.
pub(crate) const FORMAT_WITH_IDS: u32 = 2;

/// The first format version with a versioned state machine. Before it, the state machine is at
/// version 1.
pub(crate) const FORMAT_WITH_MACHINE_VERSIONS: u32 = 3;

/// The first format version whose entries and snapshots record client and state machine names.
pub(crate) const FORMAT_WITH_NAMES: u32 = 4;
