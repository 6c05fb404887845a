// Writes three orders.
import { compatibilityPartitioner, Producer, stringSerializers } from "@platformatic/kafka";
import { report, settings } from "./connection.ts";

const orders = [
  { key: "bob", value: "new" },
  { key: "carol", value: "new" },
  { key: "bob", value: "paid" },
];

const producer = new Producer({
  ...settings(),
  serializers: stringSerializers,
  idempotent: true, // A retry makes no duplicate.
  partitioner: compatibilityPartitioner, // Java's choice of partition for a key
});
try {
  for (const order of orders) {
    const { offsets = [] } = await producer.send({ messages: [{ topic: "orders", ...order }] });
    for (const { partition, offset } of offsets) {
      console.log(`partition ${partition}, offset ${offset}`);
    }
  }
} catch (error) {
  report(error);
} finally {
  await producer.close();
}
