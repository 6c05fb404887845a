import { bytes, count } from "../app/format";
import { href } from "../app/router";
import { Badge, type Column, Text } from "../ui";
import type { Log, Partition } from "./api";
import { NodeLink, SinceWhen } from "./phrases";
import { isBehind, states } from "./states";

/** Returns the state to show: the one filtered by, unless a bad one applies. "elected" and "not-preferred" show only as a filter. */
function shownState(p: Partition, asked: string | null) {
  return p.states.find(
    ({ state }) => state === asked || (asked ? states[state].tone === "bad" : state !== "elected" && state !== "not-preferred"),
  );
}

function PartitionState({ shown }: { shown?: Partition["states"][number] }) {
  if (!shown) return <Badge tone="good">In sync</Badge>;
  const { tone, label } = states[shown.state];
  return (
    <>
      <Badge tone={tone}>{label}</Badge>{" "}
      <div class="hint cluster-when">
        <SinceWhen since={shown.since} />
      </div>
    </>
  );
}

function Replica({ of, id }: { of: Partition; id: number }) {
  const behind = isBehind(of, id);
  const stalled = of.stalled?.includes(id);
  const moving = of.removing?.includes(id) ? "leaving" : of.adding?.includes(id) ? "new" : "";
  const note = stalled ? "stalled" : behind ? "out of sync" : moving;
  return (
    <a href={href(["nodes", id])} class={`badge tone-${stalled ? "bad" : behind ? "warn" : "neutral"}`}>
      <span class="sr-only">Node </span>
      {note ? `${id} (${note})` : id}
    </a>
  );
}

/** Returns the follower with the highest lag. That none lags is known only if there is a report about every follower. */
function slowest(p: Partition, log?: Log): { node: string; records: number } | undefined {
  const known = Object.entries(log?.lag ?? {}).map(([node, records]) => ({ node, records }));
  const worst = known.sort((a, b) => b.records - a.records).at(0);
  return worst?.records === 0 && known.length < p.replicas.length - 1 ? undefined : worst;
}

export function partitionColumns(logOf: (p: Partition) => Log | undefined, asked: string | null, tiered: boolean): Column<Partition>[] {
  const figure = (title: string, value: (log: Log) => number | null | undefined, format: typeof count): Column<Partition> => {
    const of = (p: Partition) => {
      const log = logOf(p);
      return (log && value(log)) ?? null;
    };
    return { title, numeric: true, minor: true, cell: (p) => format(of(p)), sort: of };
  };
  const order = [...Object.keys(states), undefined];
  return [
    {
      title: "Topic",
      sort: (p) => p.topic,
      cell: (p) => (
        <a href={href(["topics", p.topic, "partitions"])}>
          <Text value={p.topic} />
        </a>
      ),
    },
    { title: "Partition", numeric: true, sort: (p) => p.partition, cell: (p) => p.partition },
    {
      title: "State",
      sort: (p) => order.indexOf(shownState(p, asked)?.state),
      cell: (p) => <PartitionState shown={shownState(p, asked)} />,
    },
    { title: "Leader", sort: (p) => p.leader, cell: (p) => (p.leader === null ? "None" : <NodeLink id={p.leader} />) },
    {
      title: "Replicas on nodes",
      minor: true,
      cell: (p) => (
        <span class="cluster-inline">
          {p.replicas.map((id) => (
            <Replica key={id} of={p} id={id} />
          ))}
        </span>
      ),
    },
    {
      title: "In sync",
      numeric: true,
      minor: true,
      sort: (p) => p.in_sync.length,
      cell: (p) => `${p.in_sync.length} of ${p.replicas.length}`,
    },
    figure("Start offset", (log) => log.start, count),
    ...(tiered ? [figure("Local start", (log) => log.remote?.local_start, count)] : []),
    figure("End offset", (log) => log.end, count),
    figure(tiered ? "Local size" : "Size", (log) => log.bytes, bytes),
    ...(tiered ? [figure("Remote size", (log) => log.remote?.bytes, bytes)] : []),
    {
      title: "Follower lag",
      numeric: true,
      minor: true,
      sort: (p) => slowest(p, logOf(p))?.records ?? null,
      cell: (p) => {
        const worst = slowest(p, logOf(p));
        return worst?.records ? `${count(worst.records)} on node ${worst.node}` : count(worst?.records);
      },
    },
  ];
}
