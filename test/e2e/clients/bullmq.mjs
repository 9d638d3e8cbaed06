// BullMQ with its default key names, which have no hash tag. Its scripts declare the keys of a queue
// and compute the keys of jobs. Run by script_apps.py, which puts the port into the environment.

import assert from "node:assert/strict";
import { afterEach, beforeEach, test } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import { FlowProducer, Queue, QueueEvents, Worker } from "bullmq";

const connection = { host: "127.0.0.1", port: Number(process.env.PORT) };
const range = (count) => [...Array(count).keys()];
const ascending = (a, b) => a - b;

let opened;
let errors; // BullMQ retries after a failed script, so a test could pass in spite of one

beforeEach(() => {
  opened = [];
  errors = [];
});

afterEach(async () => {
  const seen = [...errors];
  await Promise.all(opened.map((object) => object.close()));
  assert.deepEqual(seen, []);
});

async function open(object) {
  opened.push(object);
  object.on("error", (error) => errors.push(error));
  await object.waitUntilReady();
  return object;
}

const openQueue = (name) => open(new Queue(name, { connection }));
const openWorker = (name, work, options) => open(new Worker(name, work, { connection, ...options }));

async function until(condition) {
  while (!(await condition())) {
    assert.deepEqual(errors, []);
    await sleep(10);
  }
}

const completed = (queue, count) => until(async () => (await queue.getCompletedCount()) >= count);

test("the workers of two queues run every job once", () =>
  Promise.all(["mail", "images"].map(async (name) => {
    const queue = await openQueue(name);
    const ran = [];
    const square = async ({ data }) => {
      ran.push(data.n);
      return data.n ** 2;
    };
    await Promise.all(range(3).map(() => openWorker(name, square, { concurrency: 4 })));
    await Promise.all(range(50).map((n) => queue.add("square", { n })));
    await queue.addBulk(range(50).map((n) => ({ name: "square", data: { n: 50 + n } })));
    await completed(queue, 100);

    assert.deepEqual(ran.sort(ascending), range(100));
    for (const job of await queue.getCompleted())
      assert.equal(job.returnvalue, job.data.n ** 2);
    assert.equal(await queue.getJobCountByTypes("waiting", "active", "failed"), 0);
  })));

test("a parent in a flow gets the results of its children in another queue", async () => {
  const flows = await open(new FlowProducer({ connection }));
  const sums = await openQueue("sums");
  await openWorker("terms", async ({ data }) => data.n, { concurrency: 4 });
  await openWorker("sums", async (job) =>
    Object.values(await job.getChildrenValues()).reduce((a, b) => a + b), { concurrency: 4 });

  const term = (n) => ({ name: "term", queueName: "terms", data: { n } });
  const sum = (...children) => ({ name: "sum", queueName: "sums", children });
  const trees = await Promise.all(range(5).map((n) =>
    flows.add(sum(sum(term(n), term(10)), sum(term(100), term(1000))))));
  await completed(sums, 15);

  for (const [n, tree] of trees.entries())
    assert.equal((await sums.getJob(tree.job.id)).returnvalue, 1110 + n);
});

test("a delayed job runs when it is due or promoted", async () => {
  const queue = await openQueue("delayed");
  const ran = [];
  await openWorker("delayed", async (job) => ran.push(job.name));
  const late = await queue.add("late", {}, { delay: 3_600_000 });
  await queue.add("soon", {}, { delay: 100 });
  await completed(queue, 1);
  assert.equal(await late.getState(), "delayed");

  await late.promote();
  await completed(queue, 2);
  assert.deepEqual(ran, ["soon", "late"]);
});

test("a repeatable job runs as often as its limit says", async () => {
  const queue = await openQueue("repeated");
  await openWorker("repeated", async ({ data }) => data.text);
  await queue.upsertJobScheduler("clock", { every: 100, limit: 3 }, { data: { text: "tick" } });
  await completed(queue, 3);

  const results = (await queue.getCompleted()).map((job) => job.returnvalue);
  assert.deepEqual(results, ["tick", "tick", "tick"]);
  assert.equal(await queue.getJobCountByTypes("waiting", "active", "delayed"), 0);
});

test("a rate limit holds for all workers together", async () => {
  const queue = await openQueue("limited");
  await queue.addBulk(range(20).map(() => ({ name: "call", data: {} })));
  const limiter = { max: 5, duration: 3_600_000 };
  const workers = await Promise.all(range(3).map(() => openWorker("limited", null, { limiter })));
  const jobs = await Promise.all(range(9).map((n) =>
    workers[n % 3].getNextJob(`token:${n}`, { block: false })));

  assert.equal(jobs.filter(Boolean).length, 5);
  assert.equal(await queue.getWaitingCount(), 15);
  assert.ok((await queue.getRateLimitTtl()) > 0);
});

test("a rate-limited worker goes on in the next period", async () => {
  const queue = await openQueue("paced");
  const ran = [];
  await queue.addBulk(range(6).map((n) => ({ name: "call", data: { n } })));
  await openWorker("paced", async ({ data }) => ran.push(data.n),
    { limiter: { max: 2, duration: 50 } });
  await completed(queue, 6);
  assert.deepEqual(ran, range(6));
});

test("a failed job is retried, and events report how it ends", async () => {
  const queue = await openQueue("retried");
  const events = await open(new QueueEvents("retried", { connection, lastEventId: "0" }));
  await openWorker("retried", async (job) => {
    if (job.attemptsMade < 2)
      throw new Error("not yet");
    return "done";
  });
  const outcome = async (attempts) =>
    (await queue.add("try", {}, { attempts, backoff: 10 })).waitUntilFinished(events);

  assert.equal(await outcome(3), "done");
  await assert.rejects(outcome(2), /not yet/);
});

test("jobs run by priority, and obliterate removes them", async () => {
  const queue = await openQueue("ranked");
  const ran = [];
  const jobs = await queue.addBulk([3, 1, 4, 2].map((priority) =>
    ({ name: "rank", data: { priority }, opts: { priority } })));
  await openWorker("ranked", async ({ data }) => ran.push(data.priority));
  await completed(queue, 4);
  assert.deepEqual(ran, [1, 2, 3, 4]);

  await queue.obliterate();
  for (const job of jobs)
    assert.equal(await queue.getJob(job.id), undefined);
});
