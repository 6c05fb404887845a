import { Fragment } from "preact";
import { count } from "../app/format";
import { href } from "../app/router";
import { Badge, type Column, Duration, Notice, Text } from "../ui";
import type { Behind } from "./api";

export const lagMs = ({ lag_seconds }: Behind) => (lag_seconds === null ? null : lag_seconds * 1000);

export const lagColumns: Column<Behind>[] = [
  { title: "Lag", numeric: true, cell: (row) => count(row.lag_records), sort: (row) => row.lag_records },
  { title: "Lag in time", numeric: true, minor: true, cell: (row) => <Duration ms={lagMs(row)} />, sort: lagMs },
];

type Place = { topic: string; partition: number };

export const placeKey = ({ topic, partition }: Place) => `${topic}/${partition}`;

export const placeColumns: Column<Place>[] = [
  { title: "Topic", cell: (row) => <Topics names={[row.topic]} />, sort: (row) => row.topic },
  { title: "Partition", numeric: true, cell: (row) => row.partition, sort: (row) => row.partition },
];

export function State({ state }: { state: string }) {
  return <Badge tone={state === "Stable" ? "good" : state === "Empty" ? "neutral" : "warn"}>{state}</Badge>;
}

/** Links to topics. Those beyond `max` are only counted. */
export function Topics({ names, max = 3 }: { names: string[]; max?: number }) {
  return (
    <>
      {names.length === 0 && "–"}
      {names.slice(0, max).map((name, i) => (
        <Fragment key={name}>
          {i > 0 && ", "}
          <a href={href(["topics", name])}>
            <Text value={name} />
          </a>
        </Fragment>
      ))}
      {names.length > max && ` and ${count(names.length - max)} more`}
    </>
  );
}

/** Says what is missing from a response. Empty sentences are left out. */
export function Problems({ of }: { of: (string | undefined)[] }) {
  return (
    <>
      {[...new Set(of)].filter(Boolean).map((problem) => (
        <Notice key={problem} tone="warn">
          {problem}
        </Notice>
      ))}
    </>
  );
}
