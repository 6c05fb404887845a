import { href } from "../app/router";
import { Badge, Text } from "../ui";
import type { Transaction } from "./api";

/** A transaction that is open for longer is worth a look. It is the default of transaction.timeout.ms. */
const longMs = 60_000;

export function State({ of: { state, age_ms } }: { of: Transaction }) {
  return <Badge tone={(age_ms ?? 0) > longMs ? "warn" : state === "CompleteCommit" ? "good" : "neutral"}>{state}</Badge>;
}

export function TransactionLink({ id }: { id: string }) {
  return (
    <a href={href(["transactions", id])}>
      <Text value={id} />
    </a>
  );
}
