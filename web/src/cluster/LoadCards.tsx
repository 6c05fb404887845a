import { useEffect, useState } from "preact/hooks";
import { useResource } from "../app/api";
import { bytes, count, duration, plural } from "../app/format";
import { Card, type Column, Columns, Facts, Loaded, Meter, Table } from "../ui";
import { type Load, type LoadAnswer, type Node, refreshMs } from "./api";
import { briefly, quantile, since, total } from "./latency";

const windowMs = 60_000;

type Reading = Load & { time: number };

/** `first` is the oldest reading of the last minute, and is missing until there are two. */
type Span = { last: Reading; first?: Reading };

/** Shows a node's latency, CPU and memory. The node is asked only while the page is visible. */
export function LoadCards({ node }: { node: Node }) {
  const resource = useResource<LoadAnswer>(node.state === "down" ? null : "node/load", { node: node.id }, refreshMs);
  const [readings, setReadings] = useState<Reading[]>([]);
  const { data } = resource;
  useEffect(() => {
    if (!data?.load) return;
    const now = { ...data.load, time: data.time };
    setReadings((old) => [...old.filter((r) => r.started === now.started && r.time < now.time && r.time >= now.time - windowMs), now]);
  }, [data]);
  if (node.state === "down") return <NotReported why="the node is down" />;
  return (
    <Loaded of={resource}>
      {({ load, time }) => {
        if (!load) return <NotReported why="the node does not answer" />;
        const first = readings.find((r) => r.started === load.started && r.time < time && r.time >= time - windowMs);
        const span = { last: { ...load, time }, first };
        return (
          <Columns>
            <LatencyCard {...span} />
            <UsageCard {...span} />
          </Columns>
        );
      }}
    </Loaded>
  );
}

function NotReported({ why }: { why: string }) {
  return (
    <Card title="Latency, CPU and memory">
      <p class="hint">Not reported: {why}.</p>
    </Card>
  );
}

function Period({ last, first }: Span) {
  return <span class="hint">{first ? `Last ${duration(Math.round((last.time - first.time) / 1000) * 1000)}` : "Measuring…"}</span>;
}

const operations = [
  { field: "produce", label: "Produce" },
  { field: "fetch", label: "Fetch" },
  { field: "fsync", label: "Fsync" },
] as const;

type Operation = (typeof operations)[number];

function LatencyCard({ last, first }: Span) {
  const recent = ({ field }: Operation) => since(last[field], (first ?? last)[field]);
  const rate = (o: Operation) => (first ? `${count((1000 * total(recent(o))) / (last.time - first.time))}/s` : "–");
  const columns: Column<Operation>[] = [
    { title: "Operation", cell: (o) => o.label },
    { title: "Rate", numeric: true, minor: true, cell: rate },
    { title: "p50", numeric: true, cell: (o) => briefly(quantile(recent(o), 0.5)) },
    { title: "p99", numeric: true, cell: (o) => briefly(quantile(recent(o), 0.99)) },
    { title: "p99 since start", numeric: true, cell: (o) => briefly(quantile(last[o.field], 0.99)) },
  ];
  return (
    <Card title="Latency" actions={<Period last={last} first={first} />}>
      <Table id="latency" label="Latency" rows={operations} rowKey={(o) => o.field} columns={columns} empty="" />
      <p class="hint">
        Produce includes the wait for replicas. Fetch counts the requests that returned records, without their wait for new ones.
      </p>
    </Card>
  );
}

function Gauge({ used, limit, label, text }: { used: number; limit: number; label: string; text: string }) {
  return (
    <span class="cluster-gauge">
      {limit > 0 && <Meter value={used} max={limit} label={label} tone={used > 0.9 * limit ? "warn" : "neutral"} />}
      {text}
    </span>
  );
}

function UsageCard({ last, first }: Span) {
  const { cores, cpu_ms, memory_bytes: memory, memory_limit_bytes: limit } = last;
  // Until there are two readings, the average is over the node's whole life.
  const used = (cpu_ms - (first?.cpu_ms ?? 0)) / Math.max(1, last.time - (first?.time ?? last.started));
  const cpuText = `${count((100 * used) / cores)}% of ${plural(cores, "core")}${first ? "" : " since start"}`;
  const memoryText = limit > 0 ? `${bytes(memory)} of ${bytes(limit)}` : bytes(memory);
  const missing = "Not reported by this operating system";
  return (
    <Card title="CPU and memory" actions={<Period last={last} first={first} />}>
      <Facts
        items={[
          ["CPU", cpu_ms > 0 ? <Gauge key="cpu" used={used} limit={cores} label="CPU in use" text={cpuText} /> : missing],
          [
            "Memory (anonymous)",
            memory > 0 ? <Gauge key="memory" used={memory} limit={limit} label="Memory in use" text={memoryText} /> : missing,
          ],
        ]}
      />
      <p class="hint">
        The limits are those of the node's container, or else of its machine. Anonymous memory is what the process has allocated, without
        the page cache. The resident memory in Grafana and top also counts the program's code, and so is some tens of MiB more.
      </p>
    </Card>
  );
}
