// Redlock, on one resource and on several. Run by script_apps.py.

import assert from "node:assert/strict";
import { after, test } from "node:test";
import { Redis } from "ioredis";
import Redlock from "redlock";

const HOUR_MS = 3_600_000;
const clients = Array.from({ length: 4 }, () => new Redis(Number(process.env.PORT), "127.0.0.1"));
after(() => clients.forEach((client) => client.disconnect()));

const patient = (client) => new Redlock([client], { retryCount: -1, retryDelay: 5, retryJitter: 4 });

for (const resources of [["one"], ["a", "b", "c", "d"]]) {
  test(`no update is lost under a lock on ${resources}`, async () => {
    await clients[0].set("count", 0);
    await Promise.all(clients.map(async (client) => {
      for (let round = 0; round < 10; round++) {
        const lock = await patient(client).lock(resources, HOUR_MS);
        await client.set("count", Number(await client.get("count")) + 1);
        await lock.unlock();
      }
    }));
    assert.equal(await clients[0].get("count"), "40");
    assert.equal(await clients[0].exists(resources), 0);
  });
}

test("a lock can be extended and released only while it is held", async () => {
  const [first, second] = clients.map((client) => new Redlock([client], { retryCount: 0 }));
  const lock = await first.lock("door", HOUR_MS);
  await assert.rejects(second.lock("door", HOUR_MS), Redlock.LockError);
  await lock.extend(3 * HOUR_MS);
  assert.ok((await clients[0].pttl("door")) > HOUR_MS);

  await clients[0].pexpire("door", 1);
  const next = await patient(clients[1]).lock("door", HOUR_MS);
  await assert.rejects(lock.unlock(), Redlock.LockError);
  assert.equal(await clients[0].get("door"), next.value);
});
