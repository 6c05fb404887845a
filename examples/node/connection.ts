import { readFileSync } from "node:fs";
import { join } from "node:path";
import type { BaseOptions } from "@platformatic/kafka";

/** Returns the address of the cluster, and a certificate or a password if the environment has one. */
export function settings(): BaseOptions {
  const { EXAMPLE_BROKERS, EXAMPLE_USER_DIR, EXAMPLE_USER, EXAMPLE_PASSWORD, EXAMPLE_CA_FILE } = process.env;
  const options: BaseOptions = {
    clientId: "orders",
    bootstrapBrokers: (EXAMPLE_BROKERS || "localhost:9092").split(","),
    connectTimeout: 30_000,
    timeout: 30_000,
    retries: 15, // a second apart
  };
  if (EXAMPLE_USER_DIR) {
    const keystore = readFileSync(join(EXAMPLE_USER_DIR, "keystore.pem"));
    options.tls = { ca: readFileSync(join(EXAMPLE_USER_DIR, "nodes-ca.pem")), cert: keystore, key: keystore };
  } else if (EXAMPLE_USER) {
    if (!EXAMPLE_PASSWORD || !EXAMPLE_CA_FILE) {
      throw new Error("EXAMPLE_USER needs EXAMPLE_PASSWORD and EXAMPLE_CA_FILE");
    }
    options.bootstrapBrokers = (EXAMPLE_BROKERS || "localhost:9292").split(","); // the port for passwords
    options.tls = { ca: readFileSync(EXAMPLE_CA_FILE) };
    options.sasl = { mechanism: "SCRAM-SHA-512", username: EXAMPLE_USER, password: EXAMPLE_PASSWORD };
  }
  return options;
}

/** Prints an error with its causes, and sets the exit code. The client nests a refused login too deeply for Node's own report. */
export function report(error: unknown): void {
  console.error([...new Set(messages(error))].join("\n"));
  process.exitCode = 1;
}

function messages(error: unknown): string[] {
  if (!(error instanceof Error)) {
    return error ? [String(error)] : [];
  }
  const causes: unknown[] = error instanceof AggregateError ? error.errors : [];
  return [error.message, ...[...causes, error.cause].flatMap(messages)];
}
