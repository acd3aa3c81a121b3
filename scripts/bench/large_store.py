"""Fills a cluster for the parts `join` and `large-kills` of scripts/bench-vs-etcd.sh."""

import common
import etcd_json
from common import Cluster, Refused

VALUE_BYTES = 4 << 10
CLIENTS = 64


def fill(cluster: Cluster, total_bytes: int) -> int:
    """Writes the data, and returns the number of keys."""
    keys = max(1, total_bytes // VALUE_BYTES)
    values = ["--keys", keys, "--key-dist", "seq", "--value-size", VALUE_BYTES]
    # The client does not repeat a put that times out.
    Cluster.bench(cluster, "--put", "-c", CLIENTS, "-n", keys, *values, "--attempt-timeout", f"{common.READY_S}s")
    Cluster.settle(cluster)
    if (found := etcd_json.count_keys(cluster, 1)) < keys:
        raise Refused(f"{cluster.place.name} has stored only {found} of {keys} keys")
    return found
