#!/usr/bin/env bash
# Benchmarks this project against etcd on this machine, with the same workload. Run it with --help.
set -euo pipefail
here=$(cd -- "$(dirname -- "${BASH_SOURCE[0]}")" && pwd)
command -v python3 >/dev/null || { printf 'error: python3 is not installed\n' >&2; exit 2; }
exec python3 -B "$here/bench/vs_etcd.py" "$@"
