// ioredis and node-redis log in over TLS as the user "app", whom tls.py has given only the keys app:*.
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import Redis from "ioredis";
import { createClient } from "redis";

const [ca, cert, key] = ["TLS_CA", "TLS_CERT", "TLS_KEY"].map((name) => readFileSync(process.env[name]));
const address = { host: "127.0.0.1", port: Number(process.env.PORT), connectTimeout: 120_000 };

async function check(call) {
  assert.equal(await call("ACL", "WHOAMI"), "app");
  assert.equal(await call("SET", "app:1", "value"), "OK");
  await assert.rejects(call("GET", "other"), /NOPERM/);
}

for (const [way, login, tls] of [
  ["password", { username: "app", password: "word" }, { ca }],
  ["certificate", {}, { ca, cert, key }],
]) {
  test(`ioredis with a ${way}`, async (context) => {
    const client = new Redis({ ...address, ...login, tls, retryStrategy: null });
    context.after(() => client.disconnect());
    await check((...words) => client.call(...words));
  });

  test(`node-redis with a ${way}`, async (context) => {
    const socket = { ...address, ...tls, tls: true, reconnectStrategy: false };
    const client = await createClient({ ...login, socket }).connect();
    context.after(() => client.destroy());
    await check((...words) => client.sendCommand(words));
  });
}
