// Uses npm's etcd3 with its default options, so puts have no deadline. See ../libraries.py for the
// lines that this program reads and prints.

import { once } from "node:events";
import { createInterface } from "node:readline";
import { Etcd3, type IKeyValue } from "etcd3";
import { ConnectionPool } from "etcd3/lib/connection-pool.js";

const [ttl, leaseKey, prefix, ...hosts] = process.argv.slice(2);

function summary(error: Error): string {
  return error.message.split("\n")[0];
}

// The library picks a host at random for each call and stream. With this switch it picks the last
// one, which places both streams on the affected member.
ConnectionPool.deterministicOrder = true;
const etcd = new Etcd3({ hosts: hosts.toReversed() });

const lease = etcd.lease(Number(ttl));
lease.on("lost", (error: Error): void => console.log("lost", summary(error)));
await once(lease, "keepaliveSucceeded");
await lease.put(leaseKey).value("");

const watcher = await etcd.watch().prefix(prefix).create();
watcher.on("put", (pair: IKeyValue): void => console.log("event", pair.key.toString()));

ConnectionPool.deterministicOrder = false;
console.log("ready");

for await (const number of createInterface({ input: process.stdin })) {
  etcd
    .put("puts/etcd3")
    .value(number)
    .then(
      (): void => console.log("ok", number),
      (error: Error): void => console.log("failed", number, summary(error)),
    );
}
process.exit(0);
