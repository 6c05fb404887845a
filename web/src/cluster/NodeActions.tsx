import { useState } from "preact/hooks";
import { post } from "../app/api";
import { Button, FormDialog, toast } from "../ui";
import type { Node } from "./api";
import { PlanDialog } from "./PlanDialog";

export function BalanceButton() {
  const [open, setOpen] = useState(false);
  return (
    <>
      <Button changes onClick={() => setOpen(true)}>
        Balance
      </Button>
      {open && <PlanDialog onClose={() => setOpen(false)} />}
    </>
  );
}

export function NodeActions({ node }: { node: Node }) {
  // The dialog keeps its direction, even if somebody else changes the cordon while it is open.
  const [open, setOpen] = useState<"cordon" | "uncordon" | "drain" | null>(null);
  const close = () => setOpen(null);
  const obstacle = node.state === "down" ? "The node is down. Start it first." : undefined;
  const drained = node.cordoned && node.replicas === 0 ? "The node is drained already." : undefined;
  return (
    <>
      <Button changes obstacle={obstacle} onClick={() => setOpen(node.cordoned ? "uncordon" : "cordon")}>
        {node.cordoned ? "Uncordon" : "Cordon"}
      </Button>
      <Button changes obstacle={drained} onClick={() => setOpen("drain")}>
        Drain
      </Button>
      {open === "drain" && <PlanDialog node={node.id} onClose={close} />}
      {open && open !== "drain" && <CordonDialog node={node.id} cordoned={open === "cordon"} onClose={close} />}
    </>
  );
}

function CordonDialog({ node, cordoned, onClose }: { node: number; cordoned: boolean; onClose: () => void }) {
  const verb = cordoned ? "Cordon" : "Uncordon";

  async function run() {
    await post("node/cordon", { node, cordoned });
    toast(cordoned ? `Node ${node} gets no new partitions.` : `Node ${node} gets new partitions again.`);
  }

  return (
    <FormDialog title={`${verb} node ${node}`} submit={`${verb} node`} onSubmit={run} onClose={onClose}>
      {cordoned ? (
        <p>
          The node keeps and serves its replicas, and gets no new ones until it is uncordoned. Meanwhile, a topic that needs more replicas
          than there are other nodes cannot be created.
        </p>
      ) : (
        <p>The node gets new partitions again. To move existing ones back to it, balance the cluster on the page Nodes.</p>
      )}
    </FormDialog>
  );
}
