//! Uses the public items of all releases as an outside program would. It only has to compile.
//!
//! `scripts/release/public-items CHECKOUT` adds the items of a release. Nothing else changes this file. An
//! error here means that programs written for a release no longer compile.

#![cfg_attr(rustfmt, rustfmt::skip)]
#![allow(
    deprecated, elided_lifetimes_in_paths, let_underscore_drop, unused, unused_lifetimes,
    unused_qualifications, clippy::all, clippy::pedantic, clippy::let_underscore_must_use,
    clippy::rc_buffer, clippy::rc_mutex, clippy::rest_pat_in_fully_bound_structs,
    reason = "generated code that never runs"
)]

use std::mem::ManuallyDrop;

const fn any<T>() -> T { panic!() }

use chaos_net::CONNECTIONS_MAX as _;
const _: () = { fn check() { let _: usize = chaos_net::CONNECTIONS_MAX; } };

use chaos_net::Counters as _;
const _: () = { fn check(it: &chaos_net::Counters) { let chaos_net::Counters { connections: f0, connections_now: f1, connections_hung: f2, closures: f3, closures_mirrored: f4, refusals_seen: f5, target_refused: f6, resets_by_cut: f7, resets_by_chance: f8, resets_by_loss: f9, resets_mirrored: f10, closes_mirrored: f11, bytes_read: f12, bytes_towards: f13, bytes_back: f14, bytes_held_now: f15, bytes_held_total: f16, bytes_discarded: f17, chunks_delayed: f18, chunks_lost: f19, chunks_limited: f20, chunks_stalled: f21, errors: f22 } = it; let _: *const u64 = &raw const *f0; let _: *const u64 = &raw const *f1; let _: *const u64 = &raw const *f2; let _: *const u64 = &raw const *f3; let _: *const u64 = &raw const *f4; let _: *const u64 = &raw const *f5; let _: *const u64 = &raw const *f6; let _: *const u64 = &raw const *f7; let _: *const u64 = &raw const *f8; let _: *const u64 = &raw const *f9; let _: *const u64 = &raw const *f10; let _: *const u64 = &raw const *f11; let _: *const u64 = &raw const *f12; let _: *const u64 = &raw const *f13; let _: *const u64 = &raw const *f14; let _: *const u64 = &raw const *f15; let _: *const u64 = &raw const *f16; let _: *const u64 = &raw const *f17; let _: *const u64 = &raw const *f18; let _: *const u64 = &raw const *f19; let _: *const u64 = &raw const *f20; let _: *const u64 = &raw const *f21; let _: *const u64 = &raw const *f22; } };
const _: () = { fn check(a0: &chaos_net::Counters, a1: &chaos_net::Counters) { let _: chaos_net::Counters = <chaos_net::Counters>::since(a0, a1); } };
const _: () = { fn check(a0: &chaos_net::Counters) { let _: std::vec::Vec<(&'static str, u64)> = <chaos_net::Counters>::rows(a0); } };
const _: () = { fn check(it: chaos_net::Counters) -> impl std::clone::Clone + std::cmp::Eq + std::cmp::PartialEq + std::default::Default + std::fmt::Debug + std::iter::Sum + std::marker::Copy + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use chaos_net::Cut as _;
const _: () = { fn check(it: &chaos_net::Cut) { use chaos_net::Cut::{None as _, Hang as _, Refuse as _}; match it {
    chaos_net::Cut::None => { }
    chaos_net::Cut::Hang => { }
    chaos_net::Cut::Refuse => { }
} } };
const _: () = { fn check(it: chaos_net::Cut) -> impl std::clone::Clone + std::cmp::Eq + std::cmp::PartialEq + std::default::Default + std::fmt::Debug + std::marker::Copy + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use chaos_net::HELD_MAX as _;
const _: () = { fn check() { let _: usize = chaos_net::HELD_MAX; } };

use chaos_net::Link as _;
const _: () = { fn check(it: &chaos_net::Link) { let chaos_net::Link { from: f0, to: f1 } = it; let _: *const u64 = &raw const *f0; let _: *const u64 = &raw const *f1; } };
const _: () = { fn check(a0: u64, a1: u64) { let _: chaos_net::Link = <chaos_net::Link>::new(a0, a1); } };
const _: () = { fn check(it: chaos_net::Link) -> impl std::clone::Clone + std::cmp::Eq + std::cmp::Ord + std::cmp::PartialEq + std::cmp::PartialOrd + std::fmt::Debug + std::fmt::Display + std::hash::Hash + std::marker::Copy + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use chaos_net::Net as _;
const _: () = { fn check(it: &chaos_net::Net) { let chaos_net::Net { .. } = it; } };
const _: () = { fn check(a0: u64) { let _: chaos_net::Net = <chaos_net::Net>::new(a0); } };
const _: () = { async fn check(a0: &chaos_net::Net, a1: chaos_net::Link, a2: std::option::Option<std::net::SocketAddr>, a3: std::net::SocketAddr) { let _: std::result::Result<std::net::SocketAddr, chaos_net::NetError> = <chaos_net::Net>::add(a0, a1, a2, a3).await; } };
const _: () = { async fn check(a0: &chaos_net::Net, a1: &std::collections::BTreeSet<u64>, a2: u64, a3: std::net::SocketAddr, a4: chaos_net::Who) { let _: std::result::Result<std::net::SocketAddr, chaos_net::NetError> = <chaos_net::Net>::add_shared(a0, a1, a2, a3, a4).await; } };
const _: () = { async fn check(a0: &chaos_net::Net, a1: chaos_net::Link, a2: chaos_net::Shape) { let _: std::result::Result<(), chaos_net::NetError> = <chaos_net::Net>::shape(a0, a1, a2).await; } };
const _: () = { async fn check(a0: &chaos_net::Net, a1: &[(chaos_net::Link, chaos_net::Shape)]) { let _: std::result::Result<(), chaos_net::NetError> = <chaos_net::Net>::shape_each(a0, a1).await; } };
const _: () = { async fn check(a0: &chaos_net::Net) { let _: std::result::Result<(), chaos_net::NetError> = <chaos_net::Net>::heal(a0).await; } };
const _: () = { fn check(a0: &chaos_net::Net) { let _: std::vec::Vec<chaos_net::Link> = <chaos_net::Net>::names(a0); } };
const _: () = { fn check(a0: &chaos_net::Net, a1: chaos_net::Link) { let _: std::option::Option<chaos_net::Counters> = <chaos_net::Net>::counters(a0, a1); } };
const _: () = { fn check(a0: &chaos_net::Net, a1: chaos_net::Link) { let _: std::option::Option<chaos_net::Status> = <chaos_net::Net>::status(a0, a1); } };
const _: () = { async fn check(a0: &chaos_net::Net, a1: chaos_net::Link) { let _: std::result::Result<chaos_net::Counters, chaos_net::NetError> = <chaos_net::Net>::remove(a0, a1).await; } };
const _: () = { async fn check(a0: &chaos_net::Net) { let _: () = <chaos_net::Net>::shutdown(a0).await; } };
const _: () = { fn check(it: chaos_net::Net) -> impl std::fmt::Debug + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use chaos_net::NetError as _;
const _: () = { fn check(it: &chaos_net::NetError) { use chaos_net::NetError::{Known as _, Unknown as _, Listen as _, Shape as _, Shut as _, Stuck as _}; match it {
    chaos_net::NetError::Known(f0) => { let _: *const chaos_net::Link = &raw const *f0; }
    chaos_net::NetError::Unknown(f0) => { let _: *const chaos_net::Link = &raw const *f0; }
    chaos_net::NetError::Listen { link: f0, address: f1, source: f2 } => { let _: *const chaos_net::Link = &raw const *f0; let _: *const std::net::SocketAddr = &raw const *f1; let _: *const std::io::Error = &raw const *f2; }
    chaos_net::NetError::Shape(f0) => { let _: *const &'static str = &raw const *f0; }
    chaos_net::NetError::Shut { link: f0, trouble: f1 } => { let _: *const chaos_net::Link = &raw const *f0; let _: *const std::string::String = &raw const *f1; }
    chaos_net::NetError::Stuck(f0) => { let _: *const chaos_net::Link = &raw const *f0; }
} } };
const _: () = { fn check(it: chaos_net::NetError) -> impl std::error::Error + std::fmt::Debug + std::fmt::Display + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use chaos_net::Shape as _;
const _: () = { fn check(it: &chaos_net::Shape) { let chaos_net::Shape { cut: f0, side: f1, delay: f2, jitter: f3, loss: f4, rate: f5, resets_per_second: f6, stall: f7 } = it; let _: *const chaos_net::Cut = &raw const *f0; let _: *const chaos_net::Side = &raw const *f1; let _: *const std::time::Duration = &raw const *f2; let _: *const std::time::Duration = &raw const *f3; let _: *const f64 = &raw const *f4; let _: *const std::option::Option<std::num::NonZeroU64> = &raw const *f5; let _: *const f64 = &raw const *f6; let _: *const std::option::Option<chaos_net::Stall> = &raw const *f7; } };
const _: () = { fn check() { let _: chaos_net::Shape = <chaos_net::Shape>::clear(); } };
const _: () = { fn check() { let _: chaos_net::Shape = <chaos_net::Shape>::hang(); } };
const _: () = { fn check() { let _: chaos_net::Shape = <chaos_net::Shape>::refuse(); } };
const _: () = { fn check(a0: std::time::Duration, a1: std::time::Duration) { let _: chaos_net::Shape = <chaos_net::Shape>::late(a0, a1); } };
const _: () = { fn check(a0: chaos_net::Shape, a1: chaos_net::Side) { let _: chaos_net::Shape = <chaos_net::Shape>::only(a0, a1); } };
const _: () = { fn check(it: chaos_net::Shape) -> impl std::clone::Clone + std::cmp::PartialEq + std::default::Default + std::fmt::Debug + std::marker::Copy + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use chaos_net::Side as _;
const _: () = { fn check(it: &chaos_net::Side) { use chaos_net::Side::{Both as _, Towards as _, Back as _}; match it {
    chaos_net::Side::Both => { }
    chaos_net::Side::Towards => { }
    chaos_net::Side::Back => { }
} } };
const _: () = { fn check(it: chaos_net::Side) -> impl std::clone::Clone + std::cmp::Eq + std::cmp::PartialEq + std::default::Default + std::fmt::Debug + std::marker::Copy + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use chaos_net::Stall as _;
const _: () = { fn check(it: &chaos_net::Stall) { let chaos_net::Stall { length: f0, per_second: f1 } = it; let _: *const std::time::Duration = &raw const *f0; let _: *const f64 = &raw const *f1; } };
const _: () = { fn check(it: chaos_net::Stall) -> impl std::clone::Clone + std::cmp::PartialEq + std::fmt::Debug + std::marker::Copy + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use chaos_net::Status as _;
const _: () = { fn check(it: &chaos_net::Status) { let chaos_net::Status { address: f0, target: f1, shape: f2, open: f3, target_accepts: f4, trouble: f5, counters: f6 } = it; let _: *const std::net::SocketAddr = &raw const *f0; let _: *const std::net::SocketAddr = &raw const *f1; let _: *const chaos_net::Shape = &raw const *f2; let _: *const bool = &raw const *f3; let _: *const bool = &raw const *f4; let _: *const std::option::Option<std::string::String> = &raw const *f5; let _: *const chaos_net::Counters = &raw const *f6; } };
const _: () = { fn check(it: chaos_net::Status) -> impl std::clone::Clone + std::fmt::Debug + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use chaos_net::Who as _;
const _: () = { fn check(it: chaos_net::Who) { let _: std::sync::Arc<dyn std::ops::Fn(std::net::SocketAddr) -> std::option::Option<u64> + std::marker::Send + std::marker::Sync> = it; } };

use chaos_net::partition as _;

use chaos_net::partition::Group as _;
const _: () = { fn check(it: chaos_net::partition::Group) { let _: std::collections::BTreeSet<u64> = it; } };

use chaos_net::partition::GroupsError as _;
const _: () = { fn check(it: &chaos_net::partition::GroupsError) { use chaos_net::partition::GroupsError::{Malformed as _, Unknown as _, Twice as _, Missing as _, One as _}; match it {
    chaos_net::partition::GroupsError::Malformed(f0) => { let _: *const std::string::String = &raw const *f0; }
    chaos_net::partition::GroupsError::Unknown(f0) => { let _: *const u64 = &raw const *f0; }
    chaos_net::partition::GroupsError::Twice(f0) => { let _: *const u64 = &raw const *f0; }
    chaos_net::partition::GroupsError::Missing(f0) => { let _: *const u64 = &raw const *f0; }
    chaos_net::partition::GroupsError::One => { }
} } };
const _: () = { fn check(it: chaos_net::partition::GroupsError) -> impl std::clone::Clone + std::cmp::Eq + std::cmp::PartialEq + std::error::Error + std::fmt::Debug + std::fmt::Display + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use chaos_net::partition::Place as _;
const _: () = { fn check(it: &chaos_net::partition::Place) { use chaos_net::partition::Place::{Anywhere as _, Minority as _, Majority as _}; match it {
    chaos_net::partition::Place::Anywhere => { }
    chaos_net::partition::Place::Minority(f0) => { let _: *const u64 = &raw const *f0; }
    chaos_net::partition::Place::Majority(f0) => { let _: *const u64 = &raw const *f0; }
} } };
const _: () = { fn check(it: chaos_net::partition::Place) -> impl std::clone::Clone + std::cmp::Eq + std::cmp::PartialEq + std::fmt::Debug + std::marker::Copy + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use chaos_net::partition::Swizzle as _;
const _: () = { fn check(it: &chaos_net::partition::Swizzle) { let chaos_net::partition::Swizzle { cut: f0, heal: f1 } = it; let _: *const std::vec::Vec<chaos_net::Link> = &raw const *f0; let _: *const std::vec::Vec<chaos_net::Link> = &raw const *f1; } };
const _: () = { fn check(it: chaos_net::partition::Swizzle) -> impl std::clone::Clone + std::cmp::Eq + std::cmp::PartialEq + std::fmt::Debug + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use chaos_net::partition::all as _;
const _: () = { fn check(a0: &chaos_net::partition::Group) { let _: std::collections::BTreeSet<chaos_net::Link> = chaos_net::partition::all(a0); } };

use chaos_net::partition::between as _;
const _: () = { fn check(a0: &chaos_net::partition::Group, a1: &[chaos_net::partition::Group]) { let _: std::collections::BTreeSet<chaos_net::Link> = chaos_net::partition::between(a0, a1); } };

use chaos_net::partition::bridge as _;
const _: () = { fn check(a0: &chaos_net::partition::Group, a1: u64, a2: u64) { let _: std::collections::BTreeSet<chaos_net::Link> = chaos_net::partition::bridge(a0, a1, a2); } };

use chaos_net::partition::deaf as _;
const _: () = { fn check(a0: &chaos_net::partition::Group, a1: u64) { let _: std::collections::BTreeSet<chaos_net::Link> = chaos_net::partition::deaf(a0, a1); } };

use chaos_net::partition::groups as _;
const _: () = { fn check(a0: &str, a1: &chaos_net::partition::Group) { let _: std::result::Result<std::vec::Vec<chaos_net::partition::Group>, chaos_net::partition::GroupsError> = chaos_net::partition::groups(a0, a1); } };

use chaos_net::partition::halves as _;
const _: () = { fn check(a0: &chaos_net::partition::Group, a1: chaos_net::partition::Place, a2: u64) { let _: [chaos_net::partition::Group; 2] = chaos_net::partition::halves(a0, a1, a2); } };

use chaos_net::partition::isolate as _;
const _: () = { fn check(a0: &chaos_net::partition::Group, a1: u64) { let _: std::collections::BTreeSet<chaos_net::Link> = chaos_net::partition::isolate(a0, a1); } };

use chaos_net::partition::mute as _;
const _: () = { fn check(a0: &chaos_net::partition::Group, a1: u64) { let _: std::collections::BTreeSet<chaos_net::Link> = chaos_net::partition::mute(a0, a1); } };

use chaos_net::partition::ring as _;
const _: () = { fn check(a0: &chaos_net::partition::Group, a1: u64) { let _: std::collections::BTreeSet<chaos_net::Link> = chaos_net::partition::ring(a0, a1); } };

use chaos_net::partition::swizzle as _;
const _: () = { fn check(a0: &std::collections::BTreeSet<chaos_net::Link>, a1: u64) { let _: chaos_net::partition::Swizzle = chaos_net::partition::swizzle(a0, a1); } };

// chaos_net of release fadb1e0
const _: () = { fn check(a0: u64) { let _: chaos_net::Net = <chaos_net::Net>::without_idle_connections(a0); } };
