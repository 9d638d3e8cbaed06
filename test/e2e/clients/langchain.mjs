// LangChain's vector stores, and LangGraph's savers and store. Run by document_apps.py.

import assert from "node:assert/strict";
import { createRequire } from "node:module";
import { after, mock, test } from "node:test";
import { Annotation, Command, START, StateGraph, interrupt } from "@langchain/langgraph";
import { RedisSaver } from "@langchain/langgraph-checkpoint-redis";
import { ShallowRedisSaver } from "@langchain/langgraph-checkpoint-redis/shallow";
import { RedisStore } from "@langchain/langgraph-checkpoint-redis/store";
import { FluentRedisVectorStore, Geo, Num, RedisVectorStore, Tag, Text } from "@langchain/redis";

// The libraries bring their own version of node-redis.
const { createClient } = createRequire(import.meta.resolve("@langchain/redis"))("redis");
const url = `redis://127.0.0.1:${process.env.PORT}`;
const redisClient = await createClient({ url }).connect();
after(() => redisClient.quit());

// LangGraph only prints that it could not create an index, and then does without.
mock.method(console, "error", (...words) => assert.fail(words.join(" ")));

// A text's vector counts some of its words.
const embed = (text) => [...["cold", "warm", "deep"].map((word) => text.split(word).length - 1), 0.1];
const embeddings = {
  embedQuery: async (text) => embed(text),
  embedDocuments: async (texts) => texts.map(embed),
};

const DOCUMENTS = [
  { pageContent: "cold", metadata: { name: "cod", kg: 12, note: "a grey hunter", place: [3, 55] } },
  { pageContent: "warm", metadata: { name: "eel", kg: 1, note: "a green hunter", place: [19, 55] } },
  { pageContent: "cold deep", metadata: { name: "ray", kg: 40, note: "a grey glider", place: [3, 55] } },
];
const nearest = async (store, count, filter) =>
  (await store.similaritySearch("cold", count, filter)).map((found) => found.metadata.name).join(" ");

for (const ALGORITHM of ["HNSW", "FLAT"]) {
  test(`a vector store with ${ALGORITHM}`, async () => {
    const store = new RedisVectorStore(embeddings, {
      redisClient, indexName: ALGORITHM, indexOptions: { ALGORITHM, DISTANCE_METRIC: "COSINE" },
    });

    // Each call numbers its keys by the count of documents in FT.INFO.
    for (const document of DOCUMENTS)
      await store.addDocuments([document]);
    assert.equal(await nearest(store, 5), "cod ray eel");
    assert.equal(await nearest(store, 1, ["green", "red"]), "eel");
    const [[found, distance]] = await store.similaritySearchWithScore("warm", 1);
    assert.deepEqual(found.metadata, DOCUMENTS[1].metadata);
    assert.ok(Math.abs(distance) < 1e-5);

    await store.delete({ ids: ["0"] });
    assert.equal(await nearest(store, 1), "ray");
    await store.delete({ deleteAll: true });
    assert.equal(await store.checkIndexExists(), false);
    assert.deepEqual(await redisClient.keys(`doc:${ALGORITHM}:*`), []);
  });
}

test("a vector store with a schema for metadata", async () => {
  const store = await RedisVectorStore.fromDocuments(DOCUMENTS, embeddings, {
    redisClient, indexName: "custom", customSchema: { name: { type: "TAG" }, kg: { type: "NUMERIC" } },
  });

  for (const filter of [{ kg: { min: 20 } }, { name: "ray", kg: 40 }, { name: ["ray", "eel"] }]) {
    const [[found]] = await store.similaritySearchVectorWithScoreAndMetadata(embed("cold"), 1, filter);
    assert.equal(found.metadata.name, "ray");
  }
});

test("a vector store with filter expressions", async () => {
  const types = { name: "tag", kg: "numeric", note: "text", place: "geo" };
  const customSchema = Object.entries(types).map(([name, type]) => ({ name, type }));
  const store = await FluentRedisVectorStore.fromDocuments(DOCUMENTS, embeddings,
    { redisClient, indexName: "fluent", customSchema });

  assert.equal(await nearest(store, 3, Tag("name").eq("eel").or(Num("kg").gt(12))), "ray eel");
  assert.equal(await nearest(store, 3, Text("note").match("hunter").and(Tag("name").ne("cod"))), "eel");
  assert.equal(await nearest(store, 3, Text("note").eq("grey glider")), "ray");
  assert.equal(await nearest(store, 3, Text("note").fuzzy("hanter")), "cod eel");
  assert.equal(await nearest(store, 3, Geo("place").within(3, 55, 10, "km")), "cod ray");
});

// A graph that stops half-way for an answer.
const State = Annotation.Root({ log: Annotation({ reducer: (a, b) => [...a, ...b], default: () => [] }) });
const graphWith = (checkpointer) => new StateGraph(State)
  .addNode("cast", () => ({ log: ["cast"] }))
  .addNode("ask", () => ({ log: [interrupt("keep it?")] }))
  .addEdge(START, "cast").addEdge("cast", "ask")
  .compile({ checkpointer });

async function steps(checkpoints) {
  const numbers = [];

  for await (const checkpoint of checkpoints)
    numbers.push(checkpoint.metadata.step);
  return numbers.sort();
}

// If the shallow saver saves each step, it overwrites newer checkpoints: see docs/clients.md.
const SAVERS = [[RedisSaver, "async", [-1, 0, 1, 2]], [ShallowRedisSaver, "exit", [2]]];

for (const [Saver, durability, history] of SAVERS) {
  test(`a second ${Saver.name} resumes the graph of the first`, async (t) => {
    const savers = [await Saver.fromUrl(url), await Saver.fromUrl(url)];
    const thread = { configurable: { thread_id: `trip-${Saver.name}` }, durability };
    t.after(() => Promise.all(savers.map((saver) => saver.end())));

    await graphWith(savers[0]).invoke({ log: ["bait"] }, thread);
    const graph = graphWith(savers[1]);
    assert.deepEqual((await graph.getState(thread)).next, ["ask"]);
    assert.deepEqual(await graph.invoke(new Command({ resume: "yes" }), thread), { log: ["bait", "cast", "yes"] });
    assert.deepEqual(await steps(graph.getStateHistory(thread)), history);
    assert.deepEqual(await steps(savers[0].list(null, { filter: { source: "loop", step: 2 } })), [2]);
    assert.equal((await redisClient.ft.search("checkpoints", "*")).total, history.length);

    await savers[0].deleteThread(thread.configurable.thread_id);
    assert.deepEqual(await steps(graph.getStateHistory(thread)), []);
  });
}

test("a store of memories", async (t) => {
  const store = await RedisStore.fromConnString(url, { index: { dims: 4, embed: embeddings }, ttl: { defaultTTL: 60 } });
  const keys = async (...search) => (await store.search(...search)).map((item) => item.key);
  const user = ["users", "user-123"];
  t.after(() => store.close());

  await store.put(user, "eel", { text: "deep" });
  await store.put(["boats"], "a b@c-d", { text: "cold" });
  for (const { pageContent, metadata } of DOCUMENTS)
    await store.put(user, metadata.name, { text: pageContent, kg: metadata.kg });

  assert.deepEqual((await store.get(user, "eel")).value, { text: "warm", kg: 1 });
  assert.deepEqual((await store.get(["boats"], "a b@c-d")).value, { text: "cold" });
  assert.deepEqual(await keys(["users"]), ["ray", "cod", "eel"]);  // by creation, newest first
  assert.deepEqual(await keys(user, { filter: { kg: { $gt: 20 } } }), ["ray"]);
  assert.deepEqual(await keys(user, { query: "cold", limit: 2 }), ["cod", "ray"]);
  assert.ok((await store.search([], { query: "warm", limit: 1 }))[0].score > 0.999);
  assert.deepEqual(await store.listNamespaces(), [["boats"], user]);

  await store.delete(user, "cod");
  assert.equal(await store.get(user, "cod"), null);
  const { totalDocuments, vectorDocuments, indexInfo } = await store.getStatistics();
  assert.deepEqual([totalDocuments, vectorDocuments, Number(indexInfo.numDocs)], [3, 3, 3]);
});
