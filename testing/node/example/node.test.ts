import assert from "node:assert/strict";
import { test } from "node:test";
import { startCluster } from "chroniktest/node-test";
import { Kafka } from "kafkajs";

test("orders survive the leader", async (t) => {
  await using cluster = await startCluster({ nodes: 3 });
  await cluster.createTopic("orders");
  const producer = new Kafka({ brokers: cluster.brokers }).producer();
  t.after(() => producer.disconnect());
  await producer.connect();
  await producer.send({ topic: "orders", messages: [{ value: "new" }] });

  await cluster.kill(await cluster.leader("orders"));
  const [paid] = await producer.send({ topic: "orders", messages: [{ value: "paid" }] });

  assert.equal(paid?.baseOffset, "1");
});
