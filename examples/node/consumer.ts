// Prints orders until Ctrl+C.
import { Consumer, stringDeserializers } from "@platformatic/kafka";
import { report, settings } from "./connection.ts";

const consumer = new Consumer({
  ...settings(),
  groupId: "shop",
  deserializers: stringDeserializers,
  autocommit: false,
  maxWaitTime: 500,
});
try {
  const records = await consumer.consume({ topics: ["orders"], mode: "committed", fallbackMode: "earliest" });
  process.on("SIGINT", () => records.close());
  process.on("SIGTERM", () => records.close());
  for await (const record of records) {
    console.log(record.key, record.value);
    await record.commit();
  }
} catch (error) {
  report(error);
} finally {
  await consumer.close(true);
}
