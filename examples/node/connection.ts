import { readFileSync } from "node:fs";
import { join } from "node:path";
import type { BaseOptions } from "@platformatic/kafka";

/** Returns the address of the cluster, and a certificate or a password if the environment has one. */
export function settings(): BaseOptions {
  const { KAFKA_BROKERS, KAFKA_USER_DIR, KAFKA_USER, KAFKA_PASSWORD, KAFKA_CA_FILE } = process.env;
  const options: BaseOptions = {
    clientId: "orders",
    bootstrapBrokers: (KAFKA_BROKERS || "localhost:9092").split(","),
    connectTimeout: 30_000,
    timeout: 30_000,
    retries: 15, // a second apart
  };
  if (KAFKA_USER_DIR) {
    const keystore = readFileSync(join(KAFKA_USER_DIR, "keystore.pem"));
    options.tls = { ca: readFileSync(join(KAFKA_USER_DIR, "nodes-ca.pem")), cert: keystore, key: keystore };
  } else if (KAFKA_USER) {
    if (!KAFKA_PASSWORD || !KAFKA_CA_FILE) {
      throw new Error("KAFKA_USER needs KAFKA_PASSWORD and KAFKA_CA_FILE");
    }
    options.tls = { ca: readFileSync(KAFKA_CA_FILE) };
    options.sasl = { mechanism: "SCRAM-SHA-512", username: KAFKA_USER, password: KAFKA_PASSWORD };
  }
  return options;
}
