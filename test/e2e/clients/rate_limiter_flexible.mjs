// rate-limiter-flexible, from several connections at once. Run by script_apps.py.

import assert from "node:assert/strict";
import { after, test } from "node:test";
import { Redis } from "ioredis";
import { RateLimiterRedis, RateLimiterRes } from "rate-limiter-flexible";

const POINTS = 25;
const clients = Array.from({ length: 8 }, () => new Redis(Number(process.env.PORT), "127.0.0.1"));
const limiters = clients.map((storeClient) =>
  new RateLimiterRedis({ storeClient, points: POINTS, duration: 3600 }));
after(() => clients.forEach((client) => client.disconnect()));

test("each point of each user is given out once", () =>
  Promise.all(["ann", "bob", "cy", "dee"].map(async (user) => {
    const calls = await Promise.allSettled(Array.from({ length: 3 * POINTS }, (_, n) =>
      limiters[n % limiters.length].consume(user)));
    const left = calls.filter(({ value }) => value).map(({ value }) => value.remainingPoints);

    assert.deepEqual(left.sort((a, b) => a - b), [...Array(POINTS).keys()]);
    for (const { reason } of calls.filter(({ value }) => !value))
      assert.ok(reason instanceof RateLimiterRes && reason.msBeforeNext > 0, reason);
  })));

test("penalties, rewards and blocks count on every connection", async () => {
  await limiters[0].penalty("eve", 10);
  await limiters[1].reward("eve", 3);
  assert.equal((await limiters[2].get("eve")).consumedPoints, 7);

  await limiters[3].block("eve", 3600);
  await assert.rejects(limiters[4].consume("eve"), (reason) => reason instanceof RateLimiterRes);
  await limiters[5].delete("eve");
  assert.equal((await limiters[6].consume("eve")).remainingPoints, POINTS - 1);
});
