import { count } from "../app/format";
import { href } from "../app/router";
import { Badge, type Column, Table, Text } from "../ui";
import type { Node, Overview } from "./api";
import { DiskUse, usedShare } from "./Disks";
import { hasLostQuorum } from "./overview";
import { NodeLink } from "./phrases";
import { byteRate, type Measured } from "./traffic";

const nodeStates = {
  up: { tone: "good", label: "Up" },
  down: { tone: "bad", label: "Down" },
  unreachable: { tone: "warn", label: "No answer" },
} as const;

/** A node's numbers, each with the filter of the partitions page that lists what it counts. */
export function nodeCounts(overview: Overview) {
  const caveat = hasLostQuorum(overview) ? " (last known)" : "";
  return [
    { label: `Leaders${caveat}`, field: "leaders", as: "leader" },
    { label: "Replicas", field: "replicas", as: null },
    { label: `Out of sync${caveat}`, field: "out_of_sync", as: "out-of-sync" },
  ] as const;
}

export function NodeState({ node }: { node: Node }) {
  const { tone, label } = nodeStates[node.state];
  return (
    <span class="cluster-inline">
      <Badge tone={tone}>{label}</Badge> {node.role === "leader" && <Badge>Active controller</Badge>}
      {node.controller_only && <Badge>Controller only</Badge>}
      {node.cordoned && <Badge tone="warn">Cordoned</Badge>}
    </span>
  );
}

function FullestDisk({ node }: { node: Node }) {
  const disk = node.machine?.disks.toSorted((a, b) => usedShare(b) - usedShare(a))[0];
  return disk ? <DiskUse disk={disk} href={href(["nodes", node.id])} /> : <>–</>;
}

export function NodeTable({ overview, traffic }: { overview: Overview; traffic: Measured }) {
  const rate = (title: string, field: "bytes_in" | "bytes_out"): Column<Node> => ({
    title,
    numeric: true,
    minor: true,
    cell: ({ id }) => {
      const rates = traffic.latest.get(id);
      return rates ? <a href={href(["nodes", id])}>{byteRate(rates.total[field])}</a> : "–";
    },
  });
  const columns: Column<Node>[] = [
    { title: "Node", cell: (node) => <NodeLink id={node.id} /> },
    { title: "State", cell: (node) => <NodeState node={node} /> },
    { title: "Address", minor: true, cell: (node) => <Text value={node.rack ? `${node.address} (${node.rack})` : node.address} /> },
    ...nodeCounts(overview).map(({ label, field, as }) => ({
      title: label,
      numeric: true,
      minor: field === "replicas",
      cell: (node: Node) => <a href={href(["partitions"], { node: node.id, as })}>{count(node[field])}</a>,
    })),
  ];
  if (!overview.limited) {
    columns.push(rate("In", "bytes_in"), rate("Out", "bytes_out"), {
      title: "Disk",
      minor: true,
      cell: (node) => <FullestDisk node={node} />,
    });
  }
  return (
    <>
      {hasLostQuorum(overview) && <p>No leader is replaced while the quorum is lost. The counts show the last known state.</p>}
      <Table id="nodes" label="Nodes" rows={overview.nodes} rowKey={(node) => node.id} columns={columns} empty="No node has registered." />
    </>
  );
}
