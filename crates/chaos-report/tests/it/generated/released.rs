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

use chaos_report::Comparison as _;
const _: () = { fn check(it: &chaos_report::Comparison) { let chaos_report::Comparison { .. } = it; } };
const _: () = { fn check(a0: [&std::path::Path; 2]) { let _: std::result::Result<chaos_report::Comparison, chaos_report::ReportError> = <chaos_report::Comparison>::read(a0); } };
const _: () = { fn check(a0: &chaos_report::Comparison) { let _: &[chaos_report::RunSummary; 2] = <chaos_report::Comparison>::runs(a0); } };
const _: () = { fn check(a0: &chaos_report::Comparison) { let _: &[chaos_report::Figure] = <chaos_report::Comparison>::figures(a0); } };
const _: () = { fn check(a0: &chaos_report::Comparison) { let _: &[std::string::String] = <chaos_report::Comparison>::notes(a0); } };
const _: () = { fn check(a0: &chaos_report::Comparison) { let _: std::string::String = <chaos_report::Comparison>::limits(a0); } };
const _: () = { fn check(a0: &chaos_report::Comparison) { let _: serde_json::Value = <chaos_report::Comparison>::json(a0); } };
const _: () = { fn check(a0: &chaos_report::Comparison, a1: &std::path::Path) { let _: std::result::Result<(), chaos_report::ReportError> = <chaos_report::Comparison>::write(a0, a1); } };
const _: () = { fn check(it: chaos_report::Comparison) -> impl std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use chaos_report::FILE_NAME as _;
const _: () = { fn check() { let _: &str = chaos_report::FILE_NAME; } };

use chaos_report::Figure as _;
const _: () = { fn check(it: &chaos_report::Figure) { let chaos_report::Figure { name: f0, title: f1, before: f2, after: f3, change: f4, verdict: f5 } = it; let _: *const &'static str = &raw const *f0; let _: *const &'static str = &raw const *f1; let _: *const std::option::Option<u64> = &raw const *f2; let _: *const std::option::Option<u64> = &raw const *f3; let _: *const std::option::Option<f64> = &raw const *f4; let _: *const chaos_report::Trend = &raw const *f5; } };
const _: () = { fn check(a0: &chaos_report::Figure) { let _: [std::string::String; 2] = <chaos_report::Figure>::values(a0); } };
const _: () = { fn check(a0: &chaos_report::Figure) { let _: std::string::String = <chaos_report::Figure>::difference(a0); } };
const _: () = { fn check(it: chaos_report::Figure) -> impl serde::Serialize + std::clone::Clone + std::fmt::Debug + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use chaos_report::LAG_US_MIN as _;
const _: () = { fn check() { let _: u64 = chaos_report::LAG_US_MIN; } };

use chaos_report::ReportError as _;
const _: () = { fn check(it: &chaos_report::ReportError) { use chaos_report::ReportError::{NoResults as _, Damaged as _, Schema as _, NotWritten as _}; match it {
    chaos_report::ReportError::NoResults { path: f0, source: f1 } => { let _: *const std::path::PathBuf = &raw const *f0; let _: *const std::io::Error = &raw const *f1; }
    chaos_report::ReportError::Damaged { path: f0, source: f1 } => { let _: *const std::path::PathBuf = &raw const *f0; let _: *const serde_json::Error = &raw const *f1; }
    chaos_report::ReportError::Schema { path: f0, found: f1 } => { let _: *const std::path::PathBuf = &raw const *f0; let _: *const std::string::String = &raw const *f1; }
    chaos_report::ReportError::NotWritten { path: f0, source: f1 } => { let _: *const std::path::PathBuf = &raw const *f0; let _: *const std::io::Error = &raw const *f1; }
} } };
const _: () = { fn check(it: chaos_report::ReportError) -> impl std::error::Error + std::fmt::Debug + std::fmt::Display + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use chaos_report::RunSummary as _;
const _: () = { fn check(it: &chaos_report::RunSummary) { let chaos_report::RunSummary { dir: f0, scenario: f1, system: f2, verdict: f3, why: f4 } = it; let _: *const std::path::PathBuf = &raw const *f0; let _: *const std::string::String = &raw const *f1; let _: *const std::string::String = &raw const *f2; let _: *const std::string::String = &raw const *f3; let _: *const std::string::String = &raw const *f4; } };
const _: () = { fn check(it: chaos_report::RunSummary) -> impl serde::Serialize + std::clone::Clone + std::fmt::Debug + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use chaos_report::Shown as _;
const _: () = { fn check(it: &chaos_report::Shown) { let chaos_report::Shown(f0) = it; let _: *const u64 = &raw const *f0; } };
const _: () = { fn check(a0: chaos_report::Shown) { let _: std::string::String = <chaos_report::Shown>::precise(a0); } };
const _: () = { fn check(it: chaos_report::Shown) -> impl std::clone::Clone + std::fmt::Debug + std::fmt::Display + std::marker::Copy + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use chaos_report::Trend as _;
const _: () = { fn check(it: &chaos_report::Trend) { use chaos_report::Trend::{Better as _, Worse as _, Same as _, TooFew as _, NotCompared as _}; match it {
    chaos_report::Trend::Better => { }
    chaos_report::Trend::Worse => { }
    chaos_report::Trend::Same => { }
    chaos_report::Trend::TooFew => { }
    chaos_report::Trend::NotCompared => { }
} } };
const _: () = { fn check(it: chaos_report::Trend) -> impl serde::Serialize + std::clone::Clone + std::cmp::Eq + std::cmp::PartialEq + std::fmt::Debug + std::marker::Copy + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use chaos_report::account as _;
const _: () = { fn check(a0: &str) { let _: std::vec::Vec<std::string::String> = chaos_report::account(a0); } };

use chaos_report::dashboard_page as _;
const _: () = { fn check(a0: &str) { let _: std::string::String = chaos_report::dashboard_page(a0); } };

use chaos_report::found as _;
const _: () = { fn check<'a>(a0: &str, a1: &'a str) { let _: &'a str = chaos_report::found(a0, a1); } };

use chaos_report::grouped as _;
const _: () = { fn check(a0: u64) { let _: std::string::String = chaos_report::grouped(a0); } };

use chaos_report::in_short as _;
const _: () = { fn check(a0: &str) { let _: &str = chaos_report::in_short(a0); } };

use chaos_report::is_busy as _;
const _: () = { fn check(a0: u32, a1: usize, a2: usize) { let _: bool = chaos_report::is_busy(a0, a1, a2); } };

use chaos_report::title as _;
const _: () = { fn check(a0: &str) { let _: &str = chaos_report::title(a0); } };

use chaos_report::without_name as _;
const _: () = { fn check<'a>(a0: &str, a1: &'a str) { let _: &'a str = chaos_report::without_name(a0, a1); } };

use chaos_report::write as _;
const _: () = { fn check(a0: &std::path::Path) { let _: std::result::Result<std::path::PathBuf, chaos_report::ReportError> = chaos_report::write(a0); } };

use chaos_report::write_pictures as _;
const _: () = { fn check(a0: &std::path::Path, a1: &std::path::Path) { let _: std::result::Result<std::vec::Vec<std::path::PathBuf>, chaos_report::ReportError> = chaos_report::write_pictures(a0, a1); } };

// chaos_report of release fadb1e0
const _: () = { fn check(a0: chaos_report::Shown) { let _: std::string::String = <chaos_report::Shown>::rounded(a0); } };
