import { useState } from "preact/hooks";
import { count } from "../app/format";
import { href } from "../app/router";
import { Problems, placeKey } from "../groups/cells";
import { Badge, Button, Dialog, Duration, Table } from "../ui";
import { AbortById, AbortHanging } from "./Abort";
import type { Hold, Holding } from "./api";
import { TransactionLink } from "./cells";

function Holder({ hold }: { hold: Hold }) {
  if (hold.transactional_id !== null) return <TransactionLink id={hold.transactional_id} />;
  return hold.hangs ? <Badge tone="bad">No coordinator found</Badge> : <span class="hint">Unknown</span>;
}

/** Hanging transactions come first, then the oldest. */
export function Holds({ holds, problems }: Holding) {
  const [ending, setEnding] = useState<Hold | null>(null);
  const close = () => setEnding(null);
  const rows = holds.toSorted((a, b) => Number(b.hangs) - Number(a.hangs) || (b.age_ms ?? 0) - (a.age_ms ?? 0));
  return (
    <>
      <p class="hint">
        Consumers with isolation.level=read_committed stop at the first record of an open transaction. That is normal for a few seconds. A
        transaction without a coordinator hangs until you end it.
      </p>
      <Problems of={problems} />
      <Table<Hold>
        id="holds"
        label="Open transactions"
        rows={rows}
        rowKey={(h) => `${placeKey(h)}/${h.start_offset}`}
        filter={(h) => [placeKey(h), h.transactional_id, h.producer_id].join(" ")}
        empty="No open transaction was found in the topics that you may describe."
        columns={[
          { title: "Partition", cell: (h) => <a href={href(["topics", h.topic])}>{placeKey(h)}</a>, sort: placeKey },
          { title: "Transaction", cell: (h) => <Holder hold={h} />, sort: (h) => h.transactional_id },
          { title: "Producer", numeric: true, minor: true, cell: (h) => h.producer_id ?? "–" },
          { title: "Open for", numeric: true, minor: true, cell: (h) => <Duration ms={h.age_ms} />, sort: (h) => h.age_ms },
          {
            title: "First offset",
            numeric: true,
            minor: true,
            cell: (h) => <a href={href(["topics", h.topic, "records", h.partition, h.start_offset])}>{h.start_offset}</a>,
          },
          { title: "Records held", numeric: true, minor: true, cell: (h) => count(h.waiting), sort: (h) => h.waiting },
          { title: "", cell: (h) => h.producer_id !== null && <Button onClick={() => setEnding(h)}>How to end it</Button> },
        ]}
      />
      {ending && (
        <Dialog title="How to end it" onClose={close}>
          {ending.transactional_id === null ? (
            <AbortHanging hold={ending} onAborted={close} />
          ) : (
            <AbortById id={ending.transactional_id} onAborted={close} />
          )}
        </Dialog>
      )}
    </>
  );
}
