// An application that writes and watches through the `etcd` client of connect.mjs, until its input
// ends. It prints a dot for each write that its watcher has seen. Any failed request or missed
// event is fatal.

import assert from "node:assert/strict";
import { randomUUID } from "node:crypto";
import { setTimeout as sleep } from "node:timers/promises";
import type { Etcd3, IKeyValue } from "etcd3";

const PAUSE_MS = 10;
const EVENT_TIMEOUT_MS = 60_000;

const { etcd }: { etcd: Etcd3 } = await import(`${process.cwd()}/connect.mjs`);
const prefix = `web/${randomUUID()}/`;
// The revisions of the acknowledged writes that the watcher has yet to see, with their deadlines.
const pending = new Map<number, number>();
const seen = new Set<number>();
let latest = 0;

const watcher = await etcd.watch().prefix(prefix).create();
watcher.on("put", (pair: IKeyValue): void => {
  const revision = Number(pair.mod_revision);
  assert(revision > latest, `the watcher received revision ${revision} after ${latest}`);
  latest = revision;
  seen.add(revision);
});

function checkEvents(): void {
  for (const [revision, deadline] of pending) {
    if (seen.delete(revision)) {
      pending.delete(revision);
      process.stdout.write(".");
    } else {
      assert(latest < revision && Date.now() < deadline, `the watcher missed revision ${revision}`);
    }
  }
}

process.stdin.resume();
for (let number = 0; !process.stdin.readableEnded || pending.size > 0; number++) {
  if (!process.stdin.readableEnded) {
    const { header } = await etcd.put(`${prefix}${number}`).value("value");
    pending.set(Number(header.revision), Date.now() + EVENT_TIMEOUT_MS);
  }
  await sleep(PAUSE_MS);
  checkEvents();
}
process.exit(0);
