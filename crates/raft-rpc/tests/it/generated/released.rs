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

use raft_rpc::BidiStream as _;
use raft_rpc::Talk as _;
const _: () = { fn check(it: &raft_rpc::BidiStream) { let raft_rpc::BidiStream { .. } = it; } };
const _: () = { fn check(it: &raft_rpc::Talk) { let raft_rpc::Talk { .. } = it; } };
const _: () = { fn check(it: raft_rpc::Talk) { let _: raft_rpc::BidiStream = it; } };
const _: () = { fn check(a0: &mut raft_rpc::BidiStream, a1: &mut std::task::Context<'_>) { let _: std::task::Poll<std::option::Option<std::result::Result<bytes::Bytes, tonic::Status>>> = <raft_rpc::BidiStream>::poll_message(a0, a1); } };
const _: () = { async fn check(a0: &mut raft_rpc::BidiStream) { let _: std::option::Option<std::result::Result<bytes::Bytes, tonic::Status>> = <raft_rpc::BidiStream>::message(a0).await; } };
const _: () = { fn check(a0: &mut raft_rpc::BidiStream, a1: &(impl prost::Message)) { let _: () = <raft_rpc::BidiStream>::put(a0, a1); } };
const _: () = { fn check(a0: &mut raft_rpc::BidiStream, a1: usize, a2: impl std::ops::FnOnce(&mut bytes::BytesMut)) { let _: () = <raft_rpc::BidiStream>::put_with(a0, a1, a2); } };
const _: () = { fn check(a0: &raft_rpc::BidiStream) { let _: usize = <raft_rpc::BidiStream>::unsent(a0); } };
const _: () = { fn check(a0: &mut raft_rpc::BidiStream, a1: &mut std::task::Context<'_>) { let _: std::task::Poll<std::result::Result<(), raft_rpc::Disconnected>> = <raft_rpc::BidiStream>::poll_flush(a0, a1); } };
const _: () = { async fn check(a0: &mut raft_rpc::BidiStream) { let _: std::result::Result<(), raft_rpc::Disconnected> = <raft_rpc::BidiStream>::flush(a0).await; } };
const _: () = { fn check(a0: &mut raft_rpc::BidiStream) { let _: () = <raft_rpc::BidiStream>::close(a0); } };
const _: () = { async fn check(a0: raft_rpc::BidiStream, a1: std::result::Result<(), tonic::Status>) { let _: () = <raft_rpc::BidiStream>::finish(a0, a1).await; } };
const _: () = { fn check(it: raft_rpc::BidiStream) -> impl std::fmt::Debug + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use raft_rpc::Disconnected as _;
use raft_rpc::Gone as _;
const _: () = { fn check(it: &raft_rpc::Disconnected) { let raft_rpc::Disconnected = it; } };
const _: () = { fn check(it: &raft_rpc::Gone) { let raft_rpc::Gone = it; } };
const _: () = { fn check(it: raft_rpc::Gone) { let _: raft_rpc::Disconnected = it; } };
const _: () = { fn check(it: raft_rpc::Disconnected) -> impl std::clone::Clone + std::cmp::Eq + std::cmp::PartialEq + std::fmt::Debug + std::marker::Copy + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use raft_rpc::Incoming as _;
const _: () = { fn check(it: &raft_rpc::Incoming) { let raft_rpc::Incoming { .. } = it; } };
const _: () = { fn check(it: raft_rpc::Incoming) -> impl tonic::codegen::Body<Data = bytes::Bytes, Error = h2::Error> { it } };
const _: () = { fn check(it: raft_rpc::Incoming) -> impl std::fmt::Debug + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use raft_rpc::KeepAlive as _;
const _: () = { fn check(it: &raft_rpc::KeepAlive) { let raft_rpc::KeepAlive { interval: f0, patience: f1 } = it; let _: *const std::time::Duration = &raw const *f0; let _: *const std::time::Duration = &raw const *f1; } };
const _: () = { fn check(it: raft_rpc::KeepAlive) -> impl std::clone::Clone + std::fmt::Debug + std::marker::Copy + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use raft_rpc::Place as _;
const _: () = { fn check(it: &raft_rpc::Place) { let raft_rpc::Place { .. } = it; } };
const _: () = { fn check(a0: &raft_rpc::Place, a1: usize) { let _: bool = <raft_rpc::Place>::fits(a0, a1); } };
const _: () = { fn check(it: raft_rpc::Place) -> impl std::clone::Clone + std::fmt::Debug + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use raft_rpc::Received as _;
const _: () = { fn check(it: &raft_rpc::Received) { let raft_rpc::Received(f0) = it; let _: *const std::time::Instant = &raw const *f0; } };
const _: () = { fn check(it: raft_rpc::Received) -> impl std::clone::Clone + std::fmt::Debug + std::marker::Copy + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use raft_rpc::Room as _;
const _: () = { fn check(it: &raft_rpc::Room) { let raft_rpc::Room { .. } = it; } };
const _: () = { fn check(a0: &raft_rpc::Room, a1: usize) { let _: std::option::Option<raft_rpc::Place> = <raft_rpc::Room>::try_take(a0, a1); } };
const _: () = { async fn check(a0: &raft_rpc::Room, a1: usize) { let _: raft_rpc::Place = <raft_rpc::Room>::take(a0, a1).await; } };
const _: () = { fn check(it: raft_rpc::Room) -> impl std::clone::Clone + std::fmt::Debug + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use raft_rpc::StreamHandler as _;
use raft_rpc::Talker as _;
const _: () = { fn check(it: &raft_rpc::StreamHandler) { let raft_rpc::StreamHandler { .. } = it; } };
const _: () = { fn check(it: &raft_rpc::Talker) { let raft_rpc::Talker { .. } = it; } };
const _: () = { fn check(it: raft_rpc::Talker) { let _: raft_rpc::StreamHandler = it; } };
const _: () = { fn check<F>(a0: impl std::ops::FnOnce(raft_rpc::BidiStream) -> F + std::marker::Send + 'static) where F: std::future::Future<Output = ()> + std::marker::Send + 'static { let _: raft_rpc::StreamHandler = <raft_rpc::StreamHandler>::new::<F>(a0); } };
const _: () = { fn check(it: raft_rpc::StreamHandler) -> impl std::marker::Send + std::marker::Unpin { it } };

use raft_rpc::client as _;

use raft_rpc::client::Broken as _;
const _: () = { fn check(it: &raft_rpc::client::Broken) { use raft_rpc::client::Broken::{NotSent as _, Silent as _, Lost as _}; match it {
    raft_rpc::client::Broken::NotSent(f0) => { let _: *const h2::Error = &raw const *f0; }
    raft_rpc::client::Broken::Silent => { }
    raft_rpc::client::Broken::Lost(f0) => { let _: *const h2::Error = &raw const *f0; }
} } };
const _: () = { fn check(it: tonic::Status) -> impl std::convert::From<raft_rpc::client::Broken> { it } };
const _: () = { fn check(it: raft_rpc::client::Broken) -> impl std::error::Error + std::fmt::Debug + std::fmt::Display + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use raft_rpc::client::Channel as _;
const _: () = { fn check(it: &raft_rpc::client::Channel) { let raft_rpc::client::Channel { .. } = it; } };
const _: () = { async fn check<T>(a0: T, a1: http::uri::Authority, a2: raft_rpc::client::Options) where T: tokio::io::AsyncRead + tokio::io::AsyncWrite + std::marker::Send + std::marker::Unpin + 'static { let _: std::result::Result<raft_rpc::client::Channel, h2::Error> = <raft_rpc::client::Channel>::open::<T>(a0, a1, a2).await; } };
const _: () = { async fn check<T>(a0: raft_rpc::tls::TlsStream<T>, a1: http::uri::Authority, a2: raft_rpc::client::Options) where T: tokio::io::AsyncRead + tokio::io::AsyncWrite + std::marker::Send + std::marker::Unpin + 'static { let _: std::result::Result<raft_rpc::client::Channel, h2::Error> = <raft_rpc::client::Channel>::open_tls::<T>(a0, a1, a2).await; } };
const _: () = { async fn check<Q, A>(a0: &raft_rpc::client::Channel, a1: http::uri::PathAndQuery, a2: &Q, a3: usize) where Q: prost::Message, A: prost::Message + std::default::Default { let _: std::result::Result<A, tonic::Status> = <raft_rpc::client::Channel>::unary::<Q, A>(a0, a1, a2, a3).await; } };
const _: () = { async fn check(a0: &raft_rpc::client::Channel, a1: http::uri::PathAndQuery, a2: usize) { let _: std::result::Result<raft_rpc::BidiStream, tonic::Status> = <raft_rpc::client::Channel>::talk(a0, a1, a2).await; } };
const _: () = { fn check(it: raft_rpc::client::Channel) -> impl tonic::codegen::Service<tonic::codegen::http::Request<tonic::body::Body>, Response = tonic::codegen::http::Response<raft_rpc::Incoming>, Error = raft_rpc::client::Broken, Future = std::pin::Pin<std::boxed::Box<dyn std::future::Future<Output = std::result::Result<tonic::codegen::http::Response<raft_rpc::Incoming>, raft_rpc::client::Broken>> + std::marker::Send>>> { it } };
const _: () = { fn check(it: raft_rpc::client::Channel) -> impl std::clone::Clone + std::fmt::Debug + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use raft_rpc::client::Options as _;
const _: () = { fn check(it: &raft_rpc::client::Options) { let raft_rpc::client::Options { stream_window: f0, connection_window: f1, frame_bytes_max: f2, keepalive: f3 } = it; let _: *const u32 = &raw const *f0; let _: *const u32 = &raw const *f1; let _: *const u32 = &raw const *f2; let _: *const raft_rpc::KeepAlive = &raw const *f3; } };
const _: () = { fn check(it: raft_rpc::client::Options) -> impl std::clone::Clone + std::fmt::Debug + std::marker::Copy + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use raft_rpc::put as _;
const _: () = { fn check(a0: &(impl prost::Message), a1: &mut bytes::BytesMut) { let _: () = raft_rpc::put(a0, a1); } };

use raft_rpc::server as _;

use raft_rpc::server::Desk as _;
use raft_rpc::server::Handler as _;
const _: () = { struct Outside<T>(T); impl<This: raft_rpc::server::Desk> raft_rpc::server::Desk for Outside<This> where Self: std::marker::Send + std::marker::Unpin + 'static {
    type Method = This::Method;
    type Ended = This::Ended;
    type Held = This::Held;
    fn method(self: &Self, _: &str) -> std::option::Option<Self::Method> { any() }
    fn talker(self: &Self, _: &str) -> std::option::Option<raft_rpc::StreamHandler> { any() }
    fn take_up(self: &Self, _: Self::Method, _: bytes::Bytes, _: raft_rpc::server::Responder<Self::Ended>) -> std::result::Result<Self::Held, tonic::Status> { any() }
    fn answer(self: &Self, _: Self::Method, _: std::option::Option<Self::Ended>, _: &mut bytes::BytesMut) -> std::result::Result<(), tonic::Status> { any() }
} };
const _: () = { fn check<This: raft_rpc::server::Desk>(a0: &This, a1: &str) { let _: std::option::Option<This::Method> = <This as raft_rpc::server::Desk>::method(a0, a1); } };
const _: () = { fn check<This: raft_rpc::server::Desk>(a0: &This, a1: &str) { let _: std::result::Result<(), tonic::Status> = <This as raft_rpc::server::Desk>::permit(a0, a1); } };
const _: () = { fn check<This: raft_rpc::server::Desk>(a0: &This, a1: &mut http::Extensions) { let _: () = <This as raft_rpc::server::Desk>::describe(a0, a1); } };
const _: () = { fn check<This: raft_rpc::server::Desk>(a0: &This, a1: &str) { let _: std::option::Option<raft_rpc::StreamHandler> = <This as raft_rpc::server::Desk>::talker(a0, a1); } };
const _: () = { fn check<This: raft_rpc::server::Desk>(a0: &This, a1: This::Method, a2: bytes::Bytes, a3: raft_rpc::server::Responder<This::Ended>) { let _: std::result::Result<This::Held, tonic::Status> = <This as raft_rpc::server::Desk>::take_up(a0, a1, a2, a3); } };
const _: () = { fn check<This: raft_rpc::server::Desk>(a0: &This, a1: This::Method, a2: std::option::Option<This::Ended>, a3: &mut bytes::BytesMut) { let _: std::result::Result<(), tonic::Status> = <This as raft_rpc::server::Desk>::answer(a0, a1, a2, a3); } };
const _: () = { fn check<This: raft_rpc::server::Desk>(a0: &This, a1: This::Method) { let _: bool = <This as raft_rpc::server::Desk>::is_read(a0, a1); } };

use raft_rpc::server::Options as _;
const _: () = { fn check(it: &raft_rpc::server::Options) { let raft_rpc::server::Options { stream_window: f0, connection_window: f1, streams_max: f2, resets_max: f3, pending_resets_max: f4, frame_bytes_max: f5, message_bytes_max: f6, unfinished_bytes_max: f7, keepalive: f8 } = it; let _: *const u32 = &raw const *f0; let _: *const u32 = &raw const *f1; let _: *const u32 = &raw const *f2; let _: *const usize = &raw const *f3; let _: *const usize = &raw const *f4; let _: *const u32 = &raw const *f5; let _: *const usize = &raw const *f6; let _: *const usize = &raw const *f7; let _: *const raft_rpc::KeepAlive = &raw const *f8; } };
const _: () = { fn check(it: raft_rpc::server::Options) -> impl std::clone::Clone + std::fmt::Debug + std::marker::Copy + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use raft_rpc::server::Responder as _;
use raft_rpc::server::Teller as _;
const _: () = { fn check<E>(it: &raft_rpc::server::Responder<E>) { let raft_rpc::server::Responder { .. } = it; } };
const _: () = { fn check<E>(it: &raft_rpc::server::Teller<E>) { let raft_rpc::server::Teller { .. } = it; } };
const _: () = { fn check<E>(it: raft_rpc::server::Teller<E>) { let _: raft_rpc::server::Responder<E> = it; } };
const _: () = { fn check<E>(a0: raft_rpc::server::Responder<E>, a1: E) { let _: () = <raft_rpc::server::Responder<E>>::tell(a0, a1); } };
const _: () = { fn check<E>(a0: &raft_rpc::server::Responder<E>) { let _: bool = <raft_rpc::server::Responder<E>>::is_closed(a0); } };
const _: () = { fn check<E>(it: raft_rpc::server::Responder<E>) -> impl std::marker::Send + std::marker::Sync where E: std::marker::Send { it } };
const _: () = { fn check<E>(it: raft_rpc::server::Responder<E>) -> impl std::marker::Unpin { it } };
const _: () = { fn check<E: std::fmt::Debug>(it: raft_rpc::server::Responder<E>) -> impl std::fmt::Debug { it } };

use raft_rpc::server::serve as _;
const _: () = { async fn check<I, T, D>(a0: I, a1: (impl std::ops::Fn(&T) -> D, tonic::service::Routes), a2: raft_rpc::server::Options, a3: impl std::future::Future<Output = ()>) where I: futures_util::Stream<Item = std::io::Result<T>>, T: tokio::io::AsyncRead + tokio::io::AsyncWrite + std::marker::Send + std::marker::Unpin + 'static, D: raft_rpc::server::Desk { let _: () = raft_rpc::server::serve::<I, T, D>(a0, a1, a2, a3).await; } };

use raft_rpc::server::serve_with_renewals as _;
const _: () = { async fn check<I, T, D>(a0: I, a1: (impl std::ops::Fn(&T) -> D, tonic::service::Routes), a2: raft_rpc::server::Options, a3: (impl std::future::Future<Output = ()>, impl futures_util::Stream<Item = ()>)) where I: futures_util::Stream<Item = std::io::Result<T>>, T: tokio::io::AsyncRead + tokio::io::AsyncWrite + std::marker::Send + std::marker::Unpin + 'static, D: raft_rpc::server::Desk { let _: () = raft_rpc::server::serve_with_renewals::<I, T, D>(a0, a1, a2, a3).await; } };

use raft_rpc::timeout_of as _;
const _: () = { fn check(a0: &http::HeaderMap) { let _: std::option::Option<std::time::Duration> = raft_rpc::timeout_of(a0); } };

use raft_rpc::tls as _;

use raft_rpc::tls::Credentials as _;
const _: () = { fn check(it: &raft_rpc::tls::Credentials) { let raft_rpc::tls::Credentials { .. } = it; } };
const _: () = { fn check(a0: &[u8], a1: &[u8], a2: &[u8]) { let _: std::result::Result<raft_rpc::tls::Credentials, raft_rpc::tls::CredentialsError> = <raft_rpc::tls::Credentials>::from_pem(a0, a1, a2); } };
const _: () = { fn check(a0: &raft_rpc::tls::Credentials) { let _: std::option::Option<&str> = <raft_rpc::tls::Credentials>::flaw(a0); } };
const _: () = { fn check(a0: &raft_rpc::tls::Credentials) { let _: &[std::string::String] = <raft_rpc::tls::Credentials>::names(a0); } };
const _: () = { async fn check<T>(a0: &raft_rpc::tls::Credentials, a1: T, a2: &str) where T: tokio::io::AsyncRead + tokio::io::AsyncWrite + std::marker::Unpin { let _: std::result::Result<raft_rpc::tls::TlsStream<T>, raft_rpc::tls::TlsError> = <raft_rpc::tls::Credentials>::connect::<T>(a0, a1, a2).await; } };
const _: () = { async fn check<T>(a0: &raft_rpc::tls::Credentials, a1: T) where T: tokio::io::AsyncRead + tokio::io::AsyncWrite + std::marker::Unpin { let _: std::result::Result<raft_rpc::tls::TlsStream<T>, raft_rpc::tls::TlsError> = <raft_rpc::tls::Credentials>::accept::<T>(a0, a1).await; } };
const _: () = { fn check(it: raft_rpc::tls::Credentials) -> impl std::clone::Clone + std::fmt::Debug + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use raft_rpc::tls::CredentialsError as _;
const _: () = { fn check(it: &raft_rpc::tls::CredentialsError) { use raft_rpc::tls::CredentialsError::{Certificate as _, Key as _, Mismatch as _, Authorities as _}; match it {
    raft_rpc::tls::CredentialsError::Certificate(f0) => { let _: *const std::string::String = &raw const *f0; }
    raft_rpc::tls::CredentialsError::Key(f0) => { let _: *const std::string::String = &raw const *f0; }
    raft_rpc::tls::CredentialsError::Mismatch => { }
    raft_rpc::tls::CredentialsError::Authorities(f0) => { let _: *const std::string::String = &raw const *f0; }
    _ => {}
} } };
const _: () = { fn check(it: raft_rpc::tls::CredentialsError) -> impl std::clone::Clone + std::cmp::Eq + std::cmp::PartialEq + std::error::Error + std::fmt::Debug + std::fmt::Display + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use raft_rpc::tls::TlsError as _;
const _: () = { fn check(it: &raft_rpc::tls::TlsError) { use raft_rpc::tls::TlsError::{Lost as _, Plain as _, Refused as _, Untrusted as _}; match it {
    raft_rpc::tls::TlsError::Lost(f0) => { let _: *const std::io::Error = &raw const *f0; }
    raft_rpc::tls::TlsError::Plain => { }
    raft_rpc::tls::TlsError::Refused(f0) => { let _: *const std::string::String = &raw const *f0; }
    raft_rpc::tls::TlsError::Untrusted(f0) => { let _: *const std::string::String = &raw const *f0; }
    _ => {}
} } };
const _: () = { fn check<'a>(a0: &'a (dyn std::error::Error + 'static)) { let _: std::option::Option<&'a raft_rpc::tls::TlsError> = <raft_rpc::tls::TlsError>::find(a0); } };
const _: () = { fn check(it: raft_rpc::tls::TlsError) -> impl std::convert::From<std::io::Error> { it } };
const _: () = { fn check(it: std::io::Error) -> impl std::convert::From<raft_rpc::tls::TlsError> { it } };
const _: () = { fn check(it: raft_rpc::tls::TlsError) -> impl std::error::Error + std::fmt::Debug + std::fmt::Display + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use raft_rpc::tls::TlsStream as _;
const _: () = { fn check<T>(it: &raft_rpc::tls::TlsStream<T>) { let raft_rpc::tls::TlsStream { .. } = it; } };
const _: () = { fn check<T>(a0: &raft_rpc::tls::TlsStream<T>) { let _: std::vec::Vec<std::string::String> = <raft_rpc::tls::TlsStream<T>>::remote_names(a0); } };
const _: () = { fn check<T>(a0: &raft_rpc::tls::TlsStream<T>) { let _: &T = <raft_rpc::tls::TlsStream<T>>::get_ref(a0); } };
const _: () = { fn check<T>(a0: &mut raft_rpc::tls::TlsStream<T>) { let _: &mut T = <raft_rpc::tls::TlsStream<T>>::get_mut(a0); } };
const _: () = { fn check<T>(it: raft_rpc::tls::TlsStream<T>) -> impl std::marker::Send where T: std::marker::Send { it } };
const _: () = { fn check<T>(it: raft_rpc::tls::TlsStream<T>) -> impl std::marker::Sync where T: std::marker::Sync { it } };
const _: () = { fn check<T>(it: raft_rpc::tls::TlsStream<T>) -> impl std::marker::Unpin where T: std::marker::Unpin { it } };
const _: () = { fn check<T: std::fmt::Debug>(it: raft_rpc::tls::TlsStream<T>) -> impl std::fmt::Debug { it } };
const _: () = { fn check<T: tokio::io::AsyncRead + tokio::io::AsyncWrite + std::marker::Unpin>(it: raft_rpc::tls::TlsStream<T>) -> impl tokio::io::AsyncRead + tokio::io::AsyncWrite { it } };

// raft_rpc of release fadb1e0
use raft_rpc::Reservation as _;
use raft_rpc::ResponseBudget as _;
const _: () = { async fn check(a0: &raft_rpc::client::Channel, a1: http::uri::PathAndQuery, a2: usize) { let _: std::result::Result<_, tonic::Status> = <raft_rpc::client::Channel>::open_stream(a0, a1, a2).await; } };
const _: () = { fn check(it: raft_rpc::client::Channel) -> impl tonic::codegen::Service<tonic::codegen::http::Request<tonic::body::Body>, Error = raft_rpc::client::Broken> { it } };
const _: () = { fn check(it: &raft_rpc::client::Options) { let raft_rpc::client::Options { stream_window: f0, connection_window: f1, frame_bytes_max: f2, keepalive: f3 } = it; let _: *const u32 = &raw const *f0; let _: *const u32 = &raw const *f1; let _: *const u32 = &raw const *f2; let _: *const _ = &raw const *f3; } };
const _: () = { struct Outside<T>(T); impl<This: raft_rpc::server::Handler> raft_rpc::server::Handler for Outside<This> where Self: std::marker::Send + std::marker::Unpin + 'static {
    type Method = This::Method;
    type Ended = This::Ended;
    type Held = This::Held;
    fn method(self: &Self, _: &str) -> std::option::Option<Self::Method> { any() }
    fn talker(self: &Self, _: &str) -> std::option::Option<raft_rpc::StreamHandler> { any() }
    fn take_up(self: &Self, _: Self::Method, _: bytes::Bytes, _: raft_rpc::server::Responder<Self::Ended>) -> std::result::Result<Self::Held, tonic::Status> { any() }
    fn answer(self: &Self, _: Self::Method, _: std::option::Option<Self::Ended>, _: &mut bytes::BytesMut) -> std::result::Result<(), tonic::Status> { any() }
} };
const _: () = { fn check<This: raft_rpc::server::Handler>(a0: &This, a1: &str) { let _: std::option::Option<This::Method> = <This as raft_rpc::server::Handler>::method(a0, a1); } };
const _: () = { fn check<This: raft_rpc::server::Handler>(a0: &This, a1: &str) { let _: std::result::Result<(), tonic::Status> = <This as raft_rpc::server::Handler>::permit(a0, a1); } };
const _: () = { fn check<This: raft_rpc::server::Handler>(a0: &This, a1: &mut http::Extensions) { let _: () = <This as raft_rpc::server::Handler>::describe(a0, a1); } };
const _: () = { fn check<This: raft_rpc::server::Handler>(a0: &This, a1: &str) { let _: std::option::Option<raft_rpc::StreamHandler> = <This as raft_rpc::server::Handler>::talker(a0, a1); } };
const _: () = { fn check<This: raft_rpc::server::Handler>(a0: &This, a1: This::Method, a2: bytes::Bytes, a3: raft_rpc::server::Responder<This::Ended>) { let _: std::result::Result<This::Held, tonic::Status> = <This as raft_rpc::server::Handler>::take_up(a0, a1, a2, a3); } };
const _: () = { fn check<This: raft_rpc::server::Handler>(a0: &This, a1: This::Method, a2: std::option::Option<This::Ended>, a3: &mut bytes::BytesMut) { let _: std::result::Result<(), tonic::Status> = <This as raft_rpc::server::Handler>::answer(a0, a1, a2, a3); } };
const _: () = { fn check<This: raft_rpc::server::Handler>(a0: &This, a1: This::Method) { let _: bool = <This as raft_rpc::server::Handler>::is_read(a0, a1); } };
const _: () = { async fn check<I, T, D>(a0: I, a1: (impl std::ops::Fn(&T) -> D, tonic::service::Routes), a2: raft_rpc::server::Options, a3: impl std::future::Future<Output = ()>) where I: futures_util::Stream<Item = std::io::Result<T>>, T: tokio::io::AsyncRead + tokio::io::AsyncWrite + std::marker::Send + std::marker::Unpin + 'static, D: raft_rpc::server::Handler { let _: () = raft_rpc::server::serve::<I, T, D>(a0, a1, a2, a3).await; } };
const _: () = { async fn check<I, T, D>(a0: I, a1: (impl std::ops::Fn(&T) -> D, tonic::service::Routes), a2: raft_rpc::server::Options, a3: (impl std::future::Future<Output = ()>, impl futures_util::Stream<Item = ()>)) where I: futures_util::Stream<Item = std::io::Result<T>>, T: tokio::io::AsyncRead + tokio::io::AsyncWrite + std::marker::Send + std::marker::Unpin + 'static, D: raft_rpc::server::Handler { let _: () = raft_rpc::server::serve_with_renewals::<I, T, D>(a0, a1, a2, a3).await; } };
const _: () = { fn check(it: &raft_rpc::tls::TlsError) { use raft_rpc::tls::TlsError::{Lost as _, Plain as _, Refused as _, Untrusted as _, Handshake as _}; match it {
    raft_rpc::tls::TlsError::Lost(f0) => { let _: *const std::io::Error = &raw const *f0; }
    raft_rpc::tls::TlsError::Plain => { }
    raft_rpc::tls::TlsError::Refused(f0) => { let _: *const std::string::String = &raw const *f0; }
    raft_rpc::tls::TlsError::Untrusted(f0) => { let _: *const std::string::String = &raw const *f0; }
    raft_rpc::tls::TlsError::Handshake(f0) => { let _: *const std::string::String = &raw const *f0; }
    _ => {}
} } };

// raft_rpc of release 31fa00e
const _: () = { fn check(it: &raft_rpc::Reservation) { let raft_rpc::Reservation { .. } = it; } };
const _: () = { fn check(a0: &raft_rpc::Reservation, a1: usize) { let _: bool = <raft_rpc::Reservation>::fits(a0, a1); } };
const _: () = { fn check(it: raft_rpc::Reservation) -> impl std::clone::Clone + std::fmt::Debug + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };
const _: () = { fn check(it: &raft_rpc::ResponseBudget) { let raft_rpc::ResponseBudget { .. } = it; } };
const _: () = { fn check(a0: &raft_rpc::ResponseBudget, a1: usize) { let _: std::option::Option<raft_rpc::Reservation> = <raft_rpc::ResponseBudget>::try_take(a0, a1); } };
const _: () = { async fn check(a0: &raft_rpc::ResponseBudget, a1: usize) { let _: raft_rpc::Reservation = <raft_rpc::ResponseBudget>::take(a0, a1).await; } };
const _: () = { fn check(it: raft_rpc::ResponseBudget) -> impl std::clone::Clone + std::fmt::Debug + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };
const _: () = { async fn check(a0: &raft_rpc::client::Channel, a1: http::uri::PathAndQuery, a2: usize) { let _: std::result::Result<raft_rpc::BidiStream, tonic::Status> = <raft_rpc::client::Channel>::open_stream(a0, a1, a2).await; } };
