// The json, ft and bf wrappers of node-redis, in RESP2 and RESP3. Run by document_apps.py.

import assert from "node:assert/strict";
import { after, before, describe, test } from "node:test";
import { createClient } from "redis";

// Some replies are objects without a prototype.
const gives = async (reply, expected) => assert.deepEqual(structuredClone(await reply), expected);

for (const RESP of [2, 3]) {
  describe(`RESP${RESP}`, () => {
    const client = createClient({ url: `redis://127.0.0.1:${process.env.PORT}`, RESP });
    const { json, ft, bf } = client;

    before(async () => {
      await client.connect();
      await client.flushAll();
      await ft.create("fish", {
        "$.note": { type: "TEXT", AS: "note" },
        "$.sea": { type: "TAG", AS: "sea" },
        "$.kg": { type: "NUMERIC", AS: "kg", SORTABLE: true },
      }, { ON: "JSON", PREFIX: "fish:" });
      await json.mSet([1, 2, 3].map((kg) => (
        { key: `fish:${kg}`, path: "$", value: { note: "swims", sea: kg < 3 ? "north" : "red", kg } })));
    });
    after(() => client.close());

    test("json", async () => {
      await gives(json.set("k", "$", { n: 1, s: "a", b: true, a: [1] }), "OK");
      await gives(json.set("k", "$.n", 2, { condition: "NX" }), null);
      await gives(json.numIncrBy("k", "$.n", 1.5), [2.5]);
      await gives(json.numMultBy("k", "$.n", 2), [5]);
      await gives(json.strAppend("k", "b", { path: "$.s" }), [2]);
      await gives(json.toggle("k", "$.b"), [0]);
      await gives(json.arrAppend("k", "$.a", 3, { x: 4 }), [3]);
      await gives(json.arrInsert("k", "$.a", 1, 2), [4]);
      await gives(json.arrIndex("k", "$.a", 3), [2]);
      await gives(json.arrPop("k", { path: "$.a" }), [{ x: 4 }]);
      await gives(json.arrTrim("k", "$.a", 1, 2), [2]);
      await gives(json.arrLen("k", { path: "$.*" }), [null, null, null, 2]);
      await gives(json.type("k", { path: "$.a" }), ["array"]);
      await gives(json.type("k"), "object");
      await gives(json.merge("k", "$", { b: null }), "OK");
      await gives(json.objKeys("k"), ["n", "s", "a"]);
      await gives(json.clear("k", { path: "$.n" }), 1);
      await gives(json.del("k", { path: "$.a[?@>2]" }), 1);
      await gives(json.get("k"), { n: 0, s: "ab", a: [2] });
      await gives(json.mGet(["fish:1", "none", "fish:3"], "$.kg"), [[1], null, [3]]);
    });

    test("search", async () => {
      const { total, documents } = await ft.search("fish", "swimming @sea:{red}");
      await gives([total, documents], [1, [{ id: "fish:3", value: { note: "swims", sea: "red", kg: 3 } }]]);
      const page = await ft.search("fish", "@kg:[$low +inf]",
        { PARAMS: { low: 2 }, SORTBY: "kg", RETURN: ["kg"], LIMIT: { from: 0, size: 1 } });
      await gives([page.total, page.documents], [2, [{ id: "fish:2", value: { kg: "2" } }]]);
      await gives((await ft.searchNoContent("fish", "-@sea:{north}")).documents, ["fish:3"]);
      await gives((await ft.tagVals("fish", "sea")).sort(), ["north", "red"]);
    });

    test("aggregate", async () => {
      const { results } = await ft.aggregate("fish", "*", { STEPS: [
        { type: "GROUPBY", properties: "@sea", REDUCE: { type: "AVG", property: "@kg", AS: "mean" } },
        { type: "SORTBY", BY: "@mean" },
      ] });
      await gives(results, [{ sea: "north", mean: "1.5" }, { sea: "red", mean: "3" }]);
    });

    test("hybrid", async () => {
      const vector = (x) => Buffer.from(Float32Array.of(x).buffer);
      await ft.create("boats", { name: "TEXT",
        v: { type: "VECTOR", ALGORITHM: "HNSW", TYPE: "FLOAT32", DIM: 1, DISTANCE_METRIC: "L2" },
      }, { PREFIX: "boat:" });
      await client.hSet("boat:1", { name: "ketch", v: vector(1) });
      await client.hSet("boat:2", { name: "yawl", v: vector(2) });
      const { totalResults, results, warnings } = await ft.hybrid("boats", {
        SEARCH: { query: "yawl" },
        VSIM: { field: "@v", vector: "$v", method: { type: "KNN", K: 2 }, YIELD_SCORE_AS: "near" },
        COMBINE: { method: { type: "RRF", CONSTANT: 0 }, YIELD_SCORE_AS: "fused" },
        LOAD: ["@name"], LIMIT: { offset: 0, count: 1 }, PARAMS: { v: vector(1) },
      });
      await ft.dropIndex("boats");
      await gives([totalResults, results, warnings], [2, [{ name: "yawl", near: "0.5", fused: "1.5" }], []]);
    });

    test("indexes", async () => {
      await ft.alter("fish", { "$.age": { type: "NUMERIC", AS: "age" } });
      await ft.aliasAdd("catch", "fish");
      const info = await ft.info("catch");
      await gives([info.index_name, Number(info.num_docs)], ["fish", 3]);
      await gives(info.attributes.map((field) => field.attribute), ["note", "sea", "kg", "age"]);
      await gives(ft._list(), ["fish"]);
      await ft.dropIndex("fish", { DD: true });
      await gives(client.keys("fish:*"), []);
    });

    test("vector sets", async () => {
      await gives(client.vAdd("v", [1, 0], "east", { QUANT: "NOQUANT", SETATTR: { n: 1 } }), true);
      await gives(client.vAdd("v", [0, 2], "north", { QUANT: "NOQUANT", CAS: true }), true);
      await gives(client.vSimWithScores("v", "east"), { east: 1, north: 0.5 });
      await gives(client.vSim("v", [0, 1], { FILTER: ".n == 1", COUNT: 5 }), ["east"]);
      await gives(client.vEmb("v", "north"), [0, 2]);
      await gives((await client.vEmbRaw("v", "north")).l2Norm, 2);
      await gives(client.vLinksWithScores("v", "east"), [{ north: 0.5 }]);
      await gives(client.vSetAttr("v", "north", { n: 2 }), true);
      await gives(client.vGetAttr("v", "north"), { n: 2 });
      await gives(client.vRange("v", "-", "+"), ["east", "north"]);
      await gives((await client.vInfo("v"))["vector-dim"], 2);
      await gives(client.vRem("v", "east"), true);
      await gives(client.vRandMember("v"), "north");
    });

    test("suggestions", async () => {
      await gives(ft.sugGet("names", "h"), null);
      await gives(ft.sugAdd("names", "Hake", 4, { INCR: true, PAYLOAD: "17" }), 1);
      await gives(ft.sugGet("names", "hok", { FUZZY: true, MAX: 1 }), ["Hake"]);
      await gives(ft.sugGetWithScoresWithPayloads("names", "h"), [{ suggestion: "Hake", score: 2, payload: "17" }]);
      await gives(ft.sugLen("names"), 1);
      await gives(ft.sugDel("names", "Hake"), 1);
    });

    test("sketches", async () => {
      const { cf, cms, topK, tDigest } = client;
      await gives(cf.reserve("filter", 4, { BUCKETSIZE: 2 }), "OK");
      await gives(cf.scanDump("filter", 0), { iterator: 0, chunk: null });
      await gives(cf.insert("filter", ["a", "a"]), [true, true]);
      await gives(cf.insertNX("filter", ["a", "b"]), [0, 1]);
      await gives(cf.del("filter", "a"), true);
      await gives(cf.count("filter", "a"), 1);
      await gives((await cf.info("filter"))["Number of items deleted"], 1);
      await gives(cms.initByProb("views", 0.001, 0.01), "OK");
      await gives(cms.incrBy("views", { item: "a", incrementBy: 2 }), [2]);
      await gives(cms.merge("views", [{ name: "views", weight: 3 }]), "OK");
      await gives(cms.info("views"), { width: 2000, depth: 7, count: 6 });
      await gives(topK.reserve("top", 1), "OK");
      await gives(topK.add("top", ["a", "b", "b"]), [null, "a", null]);
      await gives(topK.query("top", ["a", "b"]), [false, true]);
      await gives(topK.listWithCount("top"), [{ item: "b", count: 2 }]);
      await gives(topK.info("top"), { k: 1, width: 8, depth: 7, decay: 0.9 });
      await gives(tDigest.create("times"), "OK");
      await gives(tDigest.trimmedMean("times", 0, 1), NaN);
      await gives(tDigest.add("times", [1, 2, 3]), "OK");
      await gives(tDigest.merge("all", "times", { COMPRESSION: 50 }), "OK");
      await gives(tDigest.byRevRank("all", [0, 3]), [3, -Infinity]);
      await gives((await tDigest.info("all")).Observations, 3);
    });

    test("bloom", async () => {
      await gives(bf.reserve("seen", 0.001, 100), "OK");
      await gives(bf.add("seen", "a"), true);
      await gives(bf.mAdd("seen", ["a", "b"]), [false, true]);
      await gives(bf.insert("seen", ["c"], { NOCREATE: true }), [true]);
      await gives(bf.mExists("seen", ["c", "d"]), [true, false]);
      await gives(bf.card("seen"), 3);
      await gives((await bf.info("seen")).Capacity, 100);
    });
  });
}
