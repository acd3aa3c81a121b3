#!/usr/bin/env bash
# Builds and manages a local cluster. Run it with --help.
set -euo pipefail

usage() {
    cat <<'TEXT'
Usage: scripts/local-cluster.sh [COMMAND] [-f FILE]

Runs a cluster on this machine. `start` and `demo` build the binaries first,
unless RAFT_BIN=DIR points to prebuilt ones.

  demo [OPTIONS]  run a separate cluster under load, break it in five ways,
                  check the result, and compare it with a fault-free baseline;
                  accepts `chaos-ctl run` options (see `demo --help`)
  start           start the nodes in the background, and wait until they are
                  ready (default); exit code 8 if a node is unhealthy
  start NODE      start a node that is down
  stop            stop all nodes
  kill NODE       send SIGKILL to a node; it stays down until `start NODE`
  restart [NODE]  restart a node, or the whole cluster
  status          show node status; exit code 8 if one is down, 3 if all are
  logs [N]        show the logs of all nodes, or of node N
  clean [--yes]   list a stopped cluster's files; with --yes, remove them

  -f FILE         cluster file (default: $CLUSTER, or configs/cluster.yaml);
                  `demo` takes its settings, and starts a new cluster

NODE: an ID, a list such as 1,3, leader, follower, any, minority, majority, all
TEXT
}

here=$(cd -- "$(dirname -- "${BASH_SOURCE[0]}")/.." && pwd)

fail() {
    printf 'error: %s\n' "$1" >&2
    if [[ -n "${2:-}" ]]; then printf '\nhint: %s\n' "$2" >&2; fi
    exit 2
}

# Cargo's target directory. Cargo resolves a relative path against its working directory.
target="${CARGO_TARGET_DIR:-${CARGO_BUILD_TARGET_DIR:-$here/target}}"
if [[ $target != /* ]]; then target=$here/$target; fi
bin="${RAFT_BIN:-$target/release}"

# Checks that RAFT_BIN contains the given binaries. If it is set, the script never falls back to another directory.
check_named() {
    if [[ -z "${RAFT_BIN:-}" ]]; then return; fi
    local program
    [[ -d "$bin" ]] || fail "RAFT_BIN: $bin is not a directory"
    for program in "$@"; do
        [[ -f "$bin/$program" && -x "$bin/$program" ]] ||
            fail "RAFT_BIN: $bin does not contain the $program binary"
    done
}

need_tools() {
    # If Rust was just installed, cargo may not be in this shell's PATH yet.
    # Unlike $HOME, the tilde works even if HOME is unset.
    local cargo_bin=${CARGO_HOME:-~/.cargo}/bin
    if ! command -v cargo >/dev/null && [[ -x $cargo_bin/cargo ]]; then
        PATH="$cargo_bin:$PATH"
    fi
    command -v cargo >/dev/null || fail 'cargo is not installed' \
        "install Rust: curl --proto '=https' --tlsv1.2 -sSf https://sh.rustup.rs | sh"
    command -v cc >/dev/null || command -v gcc >/dev/null || command -v clang >/dev/null || fail \
        'Rust needs a C linker, and none is installed' \
        'Debian, Ubuntu: apt-get install gcc libc6-dev; Fedora: dnf install gcc'
}

# Builds the binaries with `cargo build --release`, and shows cargo's progress.
build() {
    check_named raft-server raft-client chaos-ctl
    if [[ -n "${RAFT_BIN:-}" ]]; then return; fi
    need_tools
    if [[ ! -x "$bin/raft-server" || ! -x "$bin/raft-client" || ! -x "$bin/chaos-ctl" ]]; then
        printf 'building the server and the tools; on two cores, the first build takes 4 to 12 minutes\n' >&2
    fi
    (cd "$here" && cargo build --release --locked --target-dir "$target")
}

# Finds chaos-ctl, and sets `tool`. A chaos-ctl from another build can manage the cluster, too.
find_tool() {
    check_named chaos-ctl
    local dir
    for dir in "$bin" "$here/target/release" "$here/target/debug"; do
        tool=$dir/chaos-ctl
        if [[ -f "$tool" && -x "$tool" ]]; then return; fi
        if [[ -n "${RAFT_BIN:-}" ]]; then break; fi
    done
    return 1
}

# Prints the PIDs of possible cluster processes, matched by name. Fails if /proc is not available.
suspects() {
    local file name
    [[ -r /proc/self/comm ]] || return 1
    for file in /proc/[0-9]*/comm; do
        # The process may have exited in the meantime.
        name=$(cat "$file" 2>/dev/null) || continue
        case $name in raft-server | chaos-ctl)
            file=${file#/proc/}
            printf ' %s' "${file%/comm}"
            ;;
        esac
    done
}

cannot_tell() {
    local more="build it with \`cargo build --release\`, or specify its directory with RAFT_BIN=DIR"
    if [[ -n "${1:-}" ]]; then more+="; these processes may belong to a cluster:$1"; fi
    fail "could not check the cluster: $bin does not contain chaos-ctl" "$more"
}

start() {
    build
    local state=0
    "$bin/chaos-ctl" status -f "$cluster" >/dev/null 2>&1 || state=$?
    if [[ $state -eq 0 || $state -eq 8 ]]; then
        printf 'the cluster is already running\n\n'
        "$bin/chaos-ctl" status -f "$cluster" && return
        state=$?
        printf '\nhint: `scripts/local-cluster.sh start NODE` starts a node that is down\n' >&2
        return "$state"
    fi
    "$bin/chaos-ctl" up -f "$cluster" --detach --wait
}

# Runs a chaos-ctl command on a node.
order() {
    find_tool || cannot_tell "$(suspects)"
    "$tool" "$1" -f "$cluster" "$2"
}

restart() {
    stop
    start
}

clean() {
    find_tool || cannot_tell
    "$tool" clean -f "$cluster" "$@"
}

stop() {
    local found
    if find_tool; then
        "$tool" down -f "$cluster"
    elif found=$(suspects) && [[ -z $found ]]; then
        printf 'the cluster is not running: no raft-server or chaos-ctl process found on this machine\n'
    else
        cannot_tell "$found"
    fi
}

status() {
    find_tool || cannot_tell "$(suspects)"
    "$tool" status -f "$cluster"
}

logs() {
    find_tool || cannot_tell
    "$tool" logs --config "$cluster" "$@"
}

demo() {
    build
    local option
    local place=()
    local scenario=failure-modes
    local config=$cluster
    local home=$here
    if [[ -n "${RAFT_DEMO_DIR:-}" ]]; then place=(--dir "$RAFT_DEMO_DIR") home=$PWD; fi
    for option in "$@"; do
        case $option in
            --dir | --dir=*) place=() home=$PWD ;;
            --bin | --bin=*) home=$PWD ;; # The path may be relative.
            --system | --system=*) if [[ -z $file ]]; then config=; fi ;; # It has its own settings.
            --rounds | --rounds=* | --duration | --duration=*) scenario=kill-leader ;; # These count only kills.
        esac
    done
    if [[ $bin != /* ]]; then bin=$PWD/$bin; fi
    # chaos-ctl prints its own path in the command to rerun the demo.
    if [[ $home == "$PWD" ]]; then bin=${bin#"$PWD"/}; fi
    if [[ $config != /* && -e $config ]]; then config=$PWD/$config; fi
    config=${config#"$home"/}
    cd -- "$home"
    # With `exec`, only chaos-ctl receives Ctrl-C, and the caller sees its exit code.
    exec "$bin/chaos-ctl" run "$scenario" ${place[@]+"${place[@]}"} ${config:+-f "$config"} --baseline "$@"
}

help() {
    if [[ $1 != demo ]]; then
        usage
    elif find_tool; then
        "$tool" run --help
    else
        usage
        printf '\nAfter the first build, `demo --help` lists its options.\n'
    fi
}

command=
file=
helped=
rest=()
while [[ $# -gt 0 ]]; do
    case $1 in
        -h | --help) helped=yes ;;
        -f | --config)
            [[ $# -ge 2 && -n $2 ]] || fail "\`$1\` requires a file name"
            file=$2
            shift
            ;;
        --config=?*) file=${1#*=} ;;
        --chaos) command=$1 ;;
        help) if [[ -z $command ]]; then helped=yes; else rest+=("$1"); fi ;;
        *) if [[ -z $command ]]; then command=$1; else rest+=("$1"); fi ;;
    esac
    shift
done

if [[ -n $helped ]]; then
    help "$command"
    exit
fi
cluster=${file:-${CLUSTER:-$here/configs/cluster.yaml}}
command=${command:-start}
if [[ $(uname -s) != Linux ]]; then fail 'the binaries run only on Linux: for macOS and Windows, see docs/start/install.md'; fi
case $command in
    start | kill | restart)
        [[ ${rest[0]:-} != -* ]] || fail "unknown option \`${rest[0]}\` for \`$command\`" \
            '`chaos-ctl up --kill-interval 15-30s` runs a cluster, and kills random nodes'
        [[ ${#rest[@]} -le 1 ]] || fail "\`$command\` takes one node: unexpected \`${rest[1]}\`" \
            'separate multiple nodes with commas, as in 1,3; see scripts/local-cluster.sh --help'
        if [[ ${#rest[@]} -eq 1 ]]; then
            order "$command" "${rest[0]}"
        elif [[ $command == kill ]]; then
            fail '`kill` needs a node' 'for example: scripts/local-cluster.sh kill leader'
        else
            "$command"
        fi
        ;;
    clean) clean ${rest[@]+"${rest[@]}"} ;;
    stop | status)
        [[ ${#rest[@]} -eq 0 ]] || fail "\`$command\` takes no arguments: unexpected \`${rest[0]}\`" \
            'scripts/local-cluster.sh --help lists the commands'
        "$command"
        ;;
    logs) logs ${rest[@]+"${rest[@]}"} ;;
    demo) demo ${rest[@]+"${rest[@]}"} ;;
    --chaos) fail 'unknown option `--chaos`' '`chaos-ctl up --kill-interval 15-30s` runs a cluster, and kills random nodes' ;;
    *) fail "unknown command \`$command\`" 'scripts/local-cluster.sh --help lists the commands' ;;
esac
