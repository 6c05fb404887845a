import { Producer, stringSerializers } from "@platformatic/kafka";
import { startCluster } from "chroniktest/vitest";
import { expect, test } from "vitest";

test("orders survive the leader", { timeout: 30_000 }, async () => {
  await using cluster = await startCluster({ nodes: 3 });
  await cluster.createTopic("orders");
  const producer = new Producer({ clientId: "test", bootstrapBrokers: cluster.brokers, serializers: stringSerializers });
  await producer.send({ acks: -1, messages: [{ topic: "orders", value: "new" }] });

  await cluster.kill(await cluster.leader("orders"));
  const { offsets } = await producer.send({ acks: -1, messages: [{ topic: "orders", value: "paid" }] });
  await producer.close();

  expect(offsets).toEqual([{ topic: "orders", partition: 0, offset: 1n }]);
});
