"""Makes the calls of a primary's main loop with Patroni's own store module, which uses the JSON API."""

import importlib
import itertools
import sys
from contextlib import suppress
from typing import Any

# The type checker runs without these modules.
etcd3 = importlib.import_module("patroni.dcs.etcd3")
exceptions = importlib.import_module("patroni.exceptions")
utils = importlib.import_module("patroni.utils")

LOOP_WAIT_S = 2


def report(*words: object) -> None:
    print(*words, flush=True)


def run_cycle(store: Any, number: int) -> str | None:
    """Returns what failed, if anything."""
    try:
        leader = store.get_cluster().leader
        is_primary = leader is not None and leader.name == "primary" and store.update_leader(number + 1)
        why = "it could not update the leader key"
    except exceptions.DCSError as error:
        is_primary, why = False, str(error)
    if not is_primary:
        report("lost Patroni would demote PostgreSQL:", why)
        return why
    return None if store.touch_member({"role": "master", "xlog_location": number}) else "it could not update its member key"


def main() -> None:
    ttl, leader_key, prefix, *hosts = sys.argv[1:]
    _, namespace, scope, _ = leader_key.split("/")
    # The longest retries that Patroni's manual allows for this TTL.
    timing = {"ttl": int(ttl), "loop_wait": LOOP_WAIT_S, "retry_timeout": (int(ttl) - LOOP_WAIT_S) // 2}
    settings = {"namespace": namespace, "scope": scope, "name": "primary", "hosts": hosts, **timing}
    store = etcd3.Etcd3(settings)
    client = store._client
    store.get_cluster()
    # Patroni picks a member at random. This moves its watch too, and closes the idle connection.
    client.set_base_uri(f"http://{hosts[0]}")
    client.http.clear()
    store.get_cluster()
    if not store.attempt_to_acquire_leader():
        sys.exit("could not acquire the leader key")
    report("ready")

    seen: set[str] = set()
    for number in itertools.count():
        report("begin")
        error = run_cycle(store, number)
        report(*(("failed", number, error) if error else ("ok", number)))
        # The watch only feeds a cache, which Patroni reloads when the stream ends. So an event counts once the loop finds it there.
        with suppress(utils.RetryFailedError):
            keys = {node["key"] for node in client.get_cluster(store.cluster_prefix) if node["key"].startswith(prefix)}
            for key in keys - seen:
                report("event", key)
            seen |= keys
        store.watch(None, LOOP_WAIT_S)


if __name__ == "__main__":
    main()
