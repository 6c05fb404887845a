import { Fragment } from "preact";
import { Amount, Text } from "../../ui";
import type { EntityPart, Quota } from "../api";

/** What each quota counts, and what happens above it. */
export const kinds: Record<string, { counts: string; above: string }> = {
  producer_byte_rate: {
    counts: "Bytes produced per second",
    above: "Above the limit a producer is slowed down. Its writes are not refused.",
  },
  consumer_byte_rate: {
    counts: "Bytes consumed per second",
    above: "Above the limit a consumer is slowed down, and its fetches get smaller.",
  },
  request_percentage: { counts: "Time for requests, in percent of one thread", above: "Above the limit a client is slowed down." },
  controller_mutation_rate: {
    counts: "Partitions created or deleted per second",
    above: "Above the limit a client is slowed down, and further topics get THROTTLING_QUOTA_EXCEEDED.",
  },
  connection_creation_rate: {
    counts: "New connections per second",
    above: "Above the limit new connections wait for up to two seconds, and further ones are closed.",
  },
};

export const nouns = { user: "user", "client-id": "client id", ip: "address" };

export function Limit({ quota }: { quota?: Quota | null }) {
  return quota ? <Amount name={quota.name} value={String(quota.value)} /> : "no limit";
}

export function Entity({ parts }: { parts: EntityPart[] }) {
  return (
    <>
      {parts.map((part, i) => (
        <Fragment key={part.type}>
          {i > 0 && " with "}
          {part.default ? (
            `each ${nouns[part.type]} (default)`
          ) : (
            <>
              {nouns[part.type]}{" "}
              <strong>
                <Text value={part.name} />
              </strong>
            </>
          )}
        </Fragment>
      ))}
    </>
  );
}

/** A limit and its origin. */
export function Applied({ quota }: { quota?: Quota | null }) {
  return (
    <>
      <Limit quota={quota} />
      {quota && (
        <>
          , set for <Entity parts={quota.entity} />
        </>
      )}
    </>
  );
}

export function sharing(parts: EntityPart[]): string {
  return `Connections with the same ${parts.map((part) => nouns[part.type]).join(" and ")} share the limit. Quotas apply per node.`;
}
