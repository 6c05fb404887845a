const { afterAll, beforeAll, expect, test } = require("@jest/globals");
const { startCluster } = require("chroniktest/jest");
const { Kafka } = require("kafkajs");

/** @type {import("chroniktest").Cluster} */
let cluster;
beforeAll(async () => {
  cluster = await startCluster({ nodes: 3 });
});
afterAll(() => cluster?.close());

test("orders survive the leader", async () => {
  await cluster.createTopic("orders");
  const producer = new Kafka({ brokers: cluster.brokers }).producer();
  await producer.connect();
  const send = (value = "") => producer.send({ topic: "orders", messages: [{ value }] });
  await send("new");

  await cluster.kill(await cluster.leader("orders"));
  const written = await send("paid");
  await producer.disconnect();

  expect(written).toMatchObject([{ baseOffset: "1" }]);
}, 30_000);
