// redis-om, over JSON and over hashes. Run by document_apps.py.

import assert from "node:assert/strict";
import { after, before, describe, test } from "node:test";
import { Client, EntityId, Repository, Schema } from "redis-om";

// The library brings its own version of node-redis.
const client = await new Client().open(`redis://127.0.0.1:${process.env.PORT}`);
after(() => client.close());

const FIELDS = {
  sea: { type: "string" },
  colours: { type: "string[]" },
  note: { type: "text", sortable: true },
  kg: { type: "number", sortable: true },
  seen: { type: "date", sortable: true },
  wild: { type: "boolean" },
  place: { type: "point" },
};
const fish = (sea, colours, note, kg, year, wild, longitude) => (
  { sea, colours, note, kg, seen: new Date(`${year}-01-01`), wild, place: { longitude, latitude: 55 } });
const FISH = {
  cod: fish("North Sea", ["grey", "green"], "Swims in cold water", 12, 2020, true, 3),
  eel: fish("Baltic", ["green"], "Hides in warm mud", 1.5, 2022, false, 19),
  ray: fish("North Sea", ["blue-grey"], "Water, cold and deep, for swimming", 40, 2024, true, 3.1),
};

const finds = async (search, ids) => assert.equal((await search.return.allIds()).sort().join(" "), ids);

for (const dataStructure of ["JSON", "HASH"]) {
  describe(dataStructure, () => {
    const open = (fields) => new Repository(new Schema(dataStructure, fields, { dataStructure }), client);
    const repository = open(FIELDS);
    const where = (field) => repository.search().where(field);

    before(async () => {
      await repository.createIndex();
      await Promise.all(Object.entries(FISH).map(([id, entity]) => repository.save(id, entity)));
    });

    test("entities come back as they were saved", async () => {
      for (const entity of [await repository.fetch("cod"), await where("kg").eq(12).return.first()]) {
        assert.equal(entity[EntityId], "cod");
        assert.deepEqual(Object.fromEntries(Object.entries(entity)), FISH.cod);
      }
    });

    test("tags, numbers, dates and places", async () => {
      await finds(where("sea").eq("north sea"), "cod ray");
      await finds(where("colours").containsOneOf("blue-grey", "red"), "ray");
      await finds(where("wild").false(), "eel");
      await finds(where("kg").gt(12), "ray");
      await finds(where("seen").before(new Date("2023-01-01")), "cod eel");
      await finds(where("place").inRadius((circle) => circle.origin(3, 55).radius(5).miles), "cod ray");
      await finds(where("wild").true().and("kg").not.between(10, 20).or("sea").eq("Baltic"), "eel ray");
    });

    test("text", async () => {
      await finds(where("note").matches("swim"), "cod ray");
      await finds(where("note").matches("cold water"), "cod ray");
      await finds(where("note").matchesExactly("cold water"), "cod");
      await finds(where("note").matches("hid*"), "eel");
      await finds(where("note").matches("worm", { fuzzyMatching: true }), "eel");
    });

    test("counts, order and pages", async () => {
      assert.equal(await repository.search().return.count(), 3);
      assert.equal(await repository.search().return.minId("note"), "eel");
      assert.deepEqual(await repository.search().sortDesc("kg").return.pageOfIds(1, 2), ["cod", "eel"]);
      const all = await repository.search().return.all({ pageSize: 1 });
      assert.deepEqual(all.map((entity) => entity[EntityId]).sort(), Object.keys(FISH));
    });

    test("searches follow changes, and a new schema", async () => {
      await repository.save("eel", { ...FISH.eel, sea: "North Sea", owner: "Ann" });
      await repository.remove("cod");
      await repository.expire("ray", 0);
      await finds(where("sea").eq("North Sea"), "eel");

      const wider = open({ ...FIELDS, owner: { type: "string" } });
      await wider.createIndex();
      await finds(wider.search().where("owner").eq("Ann"), "eel");
      await wider.dropIndex();
      await assert.rejects(wider.search().return.count());
    });
  });
}

test("nested fields, and arrays of numbers", async () => {
  const boats = new Repository(new Schema("boat", {
    port: { type: "string", path: "$.home.port", caseSensitive: true },
    nets: { type: "number[]" },
  }, { useStopWords: "OFF" }), client);

  await boats.createIndex();
  await boats.save("a", { home: { port: "Hull" }, nets: [10, 30] });
  await boats.save("b", { home: { port: "HULL" }, nets: [20] });
  await boats.save("c", { home: { port: null }, nets: [31] });
  await finds(boats.search().where("port").eq("Hull"), "a");
  await finds(boats.search().where("nets").gte(30), "a c");
});
