// ioredis and node-redis in three modes. cluster_clients.py describes what this program does.
import { readFileSync } from "node:fs";
import { setTimeout as sleep } from "node:timers/promises";
import Redis from "ioredis";
import { createClient, createCluster, createSentinel } from "redis";

const nodes = process.argv.slice(2).map((port) => ({ host: "127.0.0.1", port: Number(port) }));
const script = "return redis.call('GET', KEYS[1])";
const modes = process.env.MODES.split(" ");
const [ca, cert, key] = ["TLS_CA", "TLS_CERT", "TLS_KEY"].map(
  (name) => process.env[name] && readFileSync(process.env[name]),
);
const tls = ca && { ca, cert, key };
const secure = (address) => ({ socket: { ...address, ...tls, tls: Boolean(tls) } });
const ignore = () => {}; // the clients reconnect by themselves

async function work(name, client, evaluate) {
  for (let number = 0; ; number++) {
    const key = `${name}:${number}`;
    try {
      await client.set(key, key);
      const values = [await client.get(key), await evaluate(key)];
      // While it knows no master, it reads from any replica. A script always runs on the leader.
      if (name === "ioredis/cluster" && values[0] === null) {
        console.log(name, "error", "a stale read");
        values.shift();
      }
      console.log(name, values.every((value) => value === key) ? "ok" : "wrong", key);
    } catch (error) {
      console.log(name, "error", JSON.stringify(String(error)));
    }
    await sleep(10);
  }
}

process.stdin.on("end", () => process.exit()).resume();

for (const [mode, make] of Object.entries({
  plain: () => new Redis({ ...nodes[0], tls }),
  cluster: () => new Redis.Cluster(nodes, { redisOptions: { tls } }),
  sentinel: () =>
    new Redis({ name: "mymaster", sentinels: [...nodes], tls, sentinelTLS: tls, enableTLSForSentinelMode: Boolean(tls) }),
})) {
  if (!modes.includes(mode)) continue;
  const client = make();
  client.on("error", ignore);
  work(`ioredis/${mode}`, client, (key) => client.eval(script, 1, key));
}

for (const [mode, make] of Object.entries({
  plain: () => createClient(secure(nodes[0])),
  cluster: () => createCluster({ rootNodes: nodes.map(secure), defaults: secure() }),
  sentinel: () =>
    createSentinel({
      name: "mymaster",
      sentinelRootNodes: nodes,
      nodeClientOptions: secure(),
      sentinelClientOptions: secure(),
    }),
})) {
  if (!modes.includes(mode)) continue;
  const client = make();
  await client.on("error", ignore).connect();
  work(`node-redis/${mode}`, client, (key) => client.eval(script, { keys: [key] }));
}
