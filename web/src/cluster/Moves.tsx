import { useRef, useState } from "preact/hooks";
import { post } from "../app/api";
import { bytes, count, plural } from "../app/format";
import { href } from "../app/router";
import { Button, Card, FormDialog, Meter, Notice, Text, toast } from "../ui";
import type { Move, Node, Overview } from "./api";
import { NodeLink, SinceWhen } from "./phrases";
import { nameOf, sentence } from "./states";
import { byteRate } from "./traffic";

/** Shows all reassignments, cordons and throttles, whoever has begun them. */
export function Moves({ overview }: { overview: Overview }) {
  const { throttle } = overview;
  const moving = overview.states.moving.count;
  const unlisted = moving - overview.moves.length;
  const [open, setOpen] = useState<"cancel" | "unthrottle" | null>(null);
  const close = () => setOpen(null);
  const actions = (moving > 0 || throttle) && (
    <>
      {throttle && (
        <Button changes onClick={() => setOpen("unthrottle")}>
          Remove throttle
        </Button>
      )}
      {moving > 0 && (
        <Button changes onClick={() => setOpen("cancel")}>
          Cancel moves
        </Button>
      )}
    </>
  );
  return (
    <Card title="Reassignments" actions={actions}>
      {throttle && moving === 0 && (
        <Notice tone="warn">
          Replication of {plural(throttle.topics, "topic")} is still throttled to {byteRate(throttle.bytes_per_second)}. Remove the
          throttle, or replicas that fall behind will be slow to catch up.
        </Notice>
      )}
      {overview.nodes
        .filter((node) => node.state === "down" && node.coming > 0)
        .map(({ id, coming }) => (
          <Notice key={id} tone="warn">
            Node {id} is down, which holds up {plural(coming, "move")} to it. Start the node, or cancel the moves and plan again.
          </Notice>
        ))}
      <ul class="cluster-list">
        {moving === 0 ? <li>No partition is being reassigned.</li> : <Total overview={overview} />}
        {overview.nodes.map((node) => node.cordoned && <Cordoned key={node.id} node={node} />)}
        {overview.moves.map((move) => (
          <Progress key={nameOf(move)} move={move} />
        ))}
        {unlisted > 0 && (
          <li>
            <a href={href(["partitions"], { state: "moving" })}>and {count(unlisted)} more</a>
          </li>
        )}
      </ul>
      {open === "cancel" && <CancelDialog throttled={throttle !== null} onClose={close} />}
      {open === "unthrottle" && <UnthrottleDialog onClose={close} />}
    </Card>
  );
}

function Total({ overview: { states, progress, throttle } }: { overview: Overview }) {
  // The cluster forgets a move that is done, so the bar is measured against the most that this page has seen.
  const most = useRef(0);
  most.current = Math.max(most.current, progress.bytes);
  return (
    <li>
      <a href={href(["partitions"], { state: "moving" })}>{sentence("moving", states.moving.count)}</a>
      {throttle && `, throttled to ${byteRate(throttle.bytes_per_second)}`}.
      {most.current > 0 && progress.unknown < states.moving.count && (
        <div class="cluster-gauge">
          <Meter value={most.current - progress.left_bytes} max={most.current} label="Copied of all moves" />
          {progress.unknown > 0 ? "At least" : "About"} {bytes(progress.left_bytes)} left to copy
        </div>
      )}
    </li>
  );
}

/** The command line moves a few partitions at a time, so only what is left on the node shows how far its drain is. */
function Cordoned({ node: { id, replicas, leaving, machine } }: { node: Node }) {
  const stored = machine ? ` (${bytes(machine.disks.reduce((sum, disk) => sum + disk.log_bytes, 0))})` : "";
  const left = `${plural(replicas, "replica")}${stored}`;
  return (
    <li>
      <NodeLink id={id} />{" "}
      {replicas === 0 ? (
        <>
          is drained: it is cordoned, and has no replicas. To remove it from the cluster, run <code>chronik node remove {id}</code>.
        </>
      ) : leaving > 0 ? (
        `is being drained. It still has ${left}, with ${count(leaving)} moving now.`
      ) : (
        `is cordoned, but not drained: it has ${left}.`
      )}
    </li>
  );
}

function CancelDialog({ throttled, onClose }: { throttled: boolean; onClose: () => void }) {
  async function cancel() {
    const { partitions } = await post<{ partitions: number }>("moves/cancel", {});
    if (throttled) await post("moves/unthrottle", {});
    toast(`Cancelled ${plural(partitions, "move")}.`);
  }

  return (
    <FormDialog title="Cancel all moves" submit="Cancel all moves" danger onSubmit={cancel} onClose={onClose}>
      <p>
        Partitions that are still moving keep the replicas that they had, perhaps in another order, and their unfinished copies are deleted.
        Those that have arrived stay, and a cordoned node stays cordoned.{throttled && " All replication throttles are removed."}
      </p>
      <p>If a command or the automatic balancer has begun the moves, stop it first. Otherwise it goes on with its next ones.</p>
    </FormDialog>
  );
}

function UnthrottleDialog({ onClose }: { onClose: () => void }) {
  async function remove() {
    await post("moves/unthrottle", {});
    toast("Replication is no longer throttled.");
  }

  return (
    <FormDialog title="Remove the throttle" submit="Remove all throttles" onSubmit={remove} onClose={onClose}>
      <p>This removes the replication throttles of all nodes and topics, whoever has set them. Running moves go on at full speed.</p>
    </FormDialog>
  );
}

function nodes(direction: string, ids: number[] = []): string {
  return ids.length > 0 ? ` ${direction} ${ids.length === 1 ? "node" : "nodes"} ${ids.join(", ")}` : "";
}

function Progress({ move }: { move: Move }) {
  const { topic, adding, removing, copied } = move;
  const coming = adding?.filter((id) => !removing?.includes(id));
  return (
    <li>
      <a href={href(["partitions"], { state: "moving", topic })}>
        <Text value={nameOf(move)} />
      </a>
      {nodes("from", removing) + nodes("to", coming)}{" "}
      <span class="hint">
        <SinceWhen since={move.states.find(({ state }) => state === "moving")?.since ?? null} />
      </span>
      {move.stalled ? (
        <div>The reassignment has stalled{nodes("on", move.stalled)}.</div>
      ) : copied === null ? (
        <div class="hint">The progress is unknown until the leader and the new replicas answer.</div>
      ) : (
        <div class="cluster-gauge">
          <Meter value={copied} max={1} label={`Copied of ${nameOf(move)}`} />
          {Math.floor(100 * copied)}% of {bytes(move.bytes)}
        </div>
      )}
    </li>
  );
}
