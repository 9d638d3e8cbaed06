// @upstash/redis and @upstash/ratelimit, as they are. Run by rest.py.

import assert from "node:assert/strict";
import { test } from "node:test";
import { Ratelimit } from "@upstash/ratelimit";
import { Redis } from "@upstash/redis";

const url = `http://127.0.0.1:${process.env.PORT}`;
const redis = new Redis({ url, token: "secret" });
const next = (subscriber, type) => new Promise((resolve) => subscriber.on(type, resolve));

for (const options of [{}, { enableAutoPipelining: false }, { responseEncoding: false }]) {
  test(`values come back as they were, with ${JSON.stringify(options)}`, async () => {
    const client = new Redis({ url, token: "secret", ...options });
    const values = ["OK", "", "cod \u{1f41f}\n\0", 1.5, true, { a: [1, null] }];
    const keys = values.map((_, i) => `value${i}`);
    for (const [i, value] of values.entries()) assert.equal(await client.set(keys[i], value, { ex: 3600 }), "OK");
    assert.deepEqual(await Promise.all(keys.map((key) => client.get(key))), values);
    assert.deepEqual(await client.mget(...keys, "missing"), [...values, null]);
    await client.hset("hash", { a: 1, b: "OK" });
    assert.deepEqual(await client.hgetall("hash"), { a: 1, b: "OK" });
    await client.zadd("board", { score: 2.5, member: "x" });
    assert.deepEqual(await client.zrange("board", 0, -1, { withScores: true }), ["x", 2.5]);
    assert.equal(await client.type("hash"), "hash");
    await assert.rejects(client.incr("hash"), /WRONGTYPE/);
  });
}

test("pipelines, transactions and scripts", async () => {
  assert.deepEqual(await redis.pipeline().set("a", 1).incr("a").ping().exec(), ["OK", 2, "PONG"]);
  assert.deepEqual(await redis.multi().incr("a").set("b", 7).mget("a", "b").exec(), [3, "OK", [3, 7]]);
  const script = redis.createScript("return {redis.call('GET', KEYS[1]), {ARGV[1]}}");
  assert.deepEqual(await script.eval(["b"], ["x"]), [7, ["x"]]);
});

test("a wrong token is refused", () => assert.rejects(new Redis({ url, token: "wrong" }).ping(), /WRONGPASS/));

for (const [subscribe, name, type] of [["subscribe", "news", "message"], ["psubscribe", "ne*", "pmessage"]]) {
  test(subscribe, async () => {
    const subscriber = redis[subscribe](name);
    await next(subscriber, subscribe);
    const [event] = await Promise.all([next(subscriber, type), redis.publish("news", { a: "x,\ny" })]);
    assert.deepEqual([event.channel, event.message], ["news", { a: "x,\ny" }]);
    for (const [sent, got] of [["a\n b\r\n", "a\n b\r\n"], ["1\n2", "1\n2"], ['{\r\n "a": 1\n}', { a: 1 }]]) {
      const [{ message }] = await Promise.all([next(subscriber, type), redis.publish("news", sent)]);
      assert.deepEqual(message, got);
    }
    await subscriber.unsubscribe();
  });
}

const WINDOW = "36500 d"; // none ends during the test
for (const kind of ["fixedWindow", "slidingWindow", "tokenBucket"]) {
  test(`${kind} admits 3 of 8`, async () => {
    const limiter = Ratelimit[kind](3, WINDOW, 3);
    const limit = new Ratelimit({ redis, limiter, prefix: kind, ephemeralCache: false, timeout: 0 });
    const results = await Promise.all(Array.from({ length: 8 }, () => limit.limit("ann")));
    assert.equal(results.filter((result) => result.success).length, 3);
    assert.equal((await limit.getRemaining("ann")).remaining, 0);
    await limit.resetUsedTokens("ann");
    assert.equal((await limit.limit("ann")).success, true);
  });
}
