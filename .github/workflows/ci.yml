name: CI

on:
  push:
    branches: [main]
  pull_request:

permissions:
  contents: read

jobs:
  check:
    runs-on: ubuntu-latest
    timeout-minutes: 90
    container:
      image: rust:1.100-bookworm
      # The tests mount file systems, create network namespaces, and leave orphans for init to reap.
      options: --privileged --init
    steps:
      - uses: actions/checkout@v4
      - uses: actions/setup-node@v4
        with:
          node-version: 26
      - uses: mamba-org/setup-micromamba@v2
      - run: rustup component add clippy rustfmt
      - run: .ci/run

  platforms:
    runs-on: ubuntu-latest
    timeout-minutes: 30
    container: rust:1.100-bookworm
    steps:
      - uses: actions/checkout@v4
      - run: apt-get update && apt-get install --yes gcc-aarch64-linux-gnu libc6-dev-arm64-cross
      - run: rustup target add x86_64-pc-windows-msvc aarch64-apple-darwin aarch64-unknown-linux-gnu
      - name: Check the client library for Windows and macOS
        # The `tls` feature would need a C compiler for each target.
        run: >-
          cargo check --locked -p raft-sdk --no-default-features --features typed
          --target x86_64-pc-windows-msvc --target aarch64-apple-darwin
        env:
          # This replaces the flags in .cargo/config.toml, which reject every target but Linux.
          RUSTFLAGS: -D warnings
      - name: Check the workspace for aarch64 Linux
        run: cargo check --locked --workspace --all-targets --target aarch64-unknown-linux-gnu

  dependencies:
    runs-on: ubuntu-latest
    steps:
      - uses: actions/checkout@v4
      - uses: EmbarkStudios/cargo-deny-action@v2
        with:
          arguments: --workspace
          command: check licenses sources bans
