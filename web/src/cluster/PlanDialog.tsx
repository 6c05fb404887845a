import { useState } from "preact/hooks";
import { post, useResource } from "../app/api";
import { bytes, count, plural } from "../app/format";
import { type Column, Field, FormDialog, Loaded, Notice, Table, Text, toast } from "../ui";
import type { Plan, Planned } from "./api";
import { nameOf } from "./states";

function change([before, after]: Planned, format: (n: number) => string): string {
  return format(before) === format(after) ? format(before) : `${format(before)} → ${format(after)}`;
}

const nodeColumns: Column<Plan["nodes"][number]>[] = [
  { title: "Node", cell: ({ id, rack }) => <Text value={rack ? `Node ${id} (${rack})` : `Node ${id}`} /> },
  { title: "Replicas", numeric: true, cell: (node) => change(node.replicas, count) },
  { title: "Preferred leader of", numeric: true, minor: true, cell: (node) => change(node.leaders, count) },
  { title: "Stored", numeric: true, cell: (node) => change(node.bytes, bytes) },
];

/** Previews and starts the drain of a node. Without a node, it balances the cluster. */
export function PlanDialog({ node, onClose }: { node?: number; onClose: () => void }) {
  const resource = useResource<Plan>("moves/plan", { node });
  const [throttle, setThrottle] = useState("");
  const plan = resource.error ? undefined : resource.data;
  const draining = node !== undefined;

  async function start() {
    const body = { node, digest: plan?.digest, throttle: Math.round(Number(throttle) * 2 ** 20) };
    const { partitions } = await post<{ partitions: number }>("moves/start", body);
    toast(partitions > 0 ? `Started ${plural(partitions, "move")}.` : "No partition had to move.");
  }

  return (
    <FormDialog
      title={draining ? `Drain node ${node}` : "Balance the cluster"}
      submit={draining ? "Drain node" : "Start moves"}
      disabled={!plan || (plan.partitions === 0 && !plan.cordons)}
      onSubmit={start}
      onClose={onClose}
      wide
    >
      <Loaded of={{ ...resource, data: plan, loadedAt: undefined }}>{(data) => <Preview plan={data} node={node} />}</Loaded>
      {draining && resource.error?.status === 409 && (
        <p>
          A drain needs other nodes that can take the replicas. A restart needs no drain: the node hands its leaders over when it is
          stopped, and catches up when it is back.
        </p>
      )}
      {plan && plan.bytes > 0 && (
        <Field
          label="Throttle, in MiB/s for each node"
          hint="Optional. It has to be above what producers write to these partitions, and it stays until you remove it."
        >
          <input type="number" min="0.001" max="1000000" step="any" value={throttle} onInput={(e) => setThrottle(e.currentTarget.value)} />
        </Field>
      )}
    </FormDialog>
  );
}

function Preview({ plan, node }: { plan: Plan; node?: number }) {
  const { partitions, moves } = plan;
  const nothing = node === undefined ? "The cluster is as even as it can be made." : `Node ${node} has no replicas to move.`;
  return (
    <>
      <p>
        {plan.cordons && `Node ${node} is cordoned first, so that it gets no new partitions. `}
        {partitions === 0 ? (
          nothing
        ) : (
          <>
            <strong>
              {plural(partitions, "partition")} will change, and {bytes(plan.bytes)} will be copied.
            </strong>{" "}
            They stay available. The cluster does the work, so you can close this page.
          </>
        )}
      </p>
      {node === undefined && (
        <p>
          The plan evens out the numbers of replicas and leaders, and prefers small replicas. Stored bytes count only if a node is off the
          average by more than {count(100 * plan.tolerance)}% plus {bytes(plan.slack_bytes)}. Throughput does not count.
        </p>
      )}
      {plan.notes.map((note) => (
        <Notice key={note} tone="warn">{`${note[0].toUpperCase()}${note.slice(1)}.`}</Notice>
      ))}
      {plan.nodes.length > 0 && (
        <Table id="planned" label="Nodes before and after" rows={plan.nodes} rowKey={(n) => n.id} columns={nodeColumns} empty="" />
      )}
      {partitions > 0 && (
        <p>
          Some leaders change later than their replicas: by default, five minutes after the move (
          <code>leader.imbalance.check.interval.seconds</code>). To change them sooner, run <code>chronik cluster elect</code> when the
          moves are done.
        </p>
      )}
      {partitions > 0 && (
        <details>
          <summary>{moves.length < partitions ? `The first ${moves.length} moves` : "The moves"}</summary>
          <ul class="cluster-list">
            {moves.map((move) => (
              <li key={nameOf(move)}>
                <Text value={nameOf(move)} />: from {move.from.join(", ")} to {move.to.join(", ")}{" "}
                <span class="hint">
                  <Text value={`(${bytes(move.bytes)}; ${move.reason})`} />
                </span>
              </li>
            ))}
          </ul>
        </details>
      )}
    </>
  );
}
