import type { ComponentChildren } from "preact";
import { useState } from "preact/hooks";
import { post, useResource } from "../app/api";
import { plural } from "../app/format";
import { useSession } from "../app/session";
import { commandLine } from "../records/shell";
import { Button, Command, FormDialog, Loaded, Notice, Time, toast } from "../ui";
import type { Description, Hold } from "./api";

function AbortCommand({ words }: { words: string[] }) {
  const { bootstrap, security_protocol } = useSession();
  // With --brokers the command would not use the profile, which has the login.
  const secured = security_protocol !== "PLAINTEXT";
  const where = secured ? [] : ["--brokers", bootstrap];
  if (words.some((word) => word.includes("\0"))) return null; // no argument can hold it
  return (
    <>
      <Command text={commandLine([["chronik", "txn", "abort"], where, words])} />
      {secured && <p class="hint">The command uses your current chronik profile. Check that it is the one for this cluster.</p>}
    </>
  );
}

/** A button that opens the dialog that asks. */
function AbortButton({ dialog }: { dialog: (close: () => void) => ComponentChildren }) {
  const [asking, setAsking] = useState(false);
  return (
    <div class="row">
      <Button changes kind="danger" onClick={() => setAsking(true)}>
        Abort now
      </Button>
      {asking && dialog(() => setAsking(false))}
    </div>
  );
}

type Aborting = { onAborted?: () => void };

function FenceDialog({ id, onAborted, onClose }: Aborting & { id: string; onClose: () => void }) {
  const described = useResource<Description>("transaction", { id });
  const open = described.data?.state === "Ongoing";

  async function abort() {
    await post("transaction/abort", { id, began: described.data?.began });
    toast(`The transaction of ${id} was aborted.`);
    onAborted?.();
  }

  return (
    <FormDialog
      title={`Abort the transaction of ${id}`}
      submit="Abort transaction"
      danger
      disabled={!open}
      onSubmit={abort}
      onClose={onClose}
    >
      <Loaded of={described}>
        {({ began, partitions }) =>
          open ? (
            <p>
              It began <Time ms={began} />, and has written to {plural(partitions.length, "partition")}. Consumers with read_committed will
              never see those records. Its producer is fenced, and has to start again. This cannot be undone.
            </p>
          ) : (
            <Notice>The transaction has ended.</Notice>
          )
        }
      </Loaded>
    </FormDialog>
  );
}

export function AbortById({ id, onAborted }: Aborting & { id: string }) {
  return (
    <>
      <p>
        The coordinator aborts this transaction at its timeout, unless the producer ends it first. The button and the command abort it now,
        in all partitions. The producer is fenced, and has to start again.
      </p>
      <AbortButton dialog={(close) => <FenceDialog id={id} onAborted={onAborted} onClose={close} />} />
      <AbortCommand words={id.startsWith("-") ? ["--", id] : [id]} />
    </>
  );
}

export function AbortHanging({ hold: { topic, partition, start_offset, producer_id }, onAborted }: Aborting & { hold: Hold }) {
  async function abort() {
    await post("transaction/abort-hanging", { topic, partition, start_offset });
    toast(`The transaction in ${topic}/${partition} was aborted.`);
    onAborted?.();
  }

  const dialog = (close: () => void) => (
    <FormDialog title={`Abort the transaction in ${topic}/${partition}`} submit="Abort transaction" danger onSubmit={abort} onClose={close}>
      <p>
        Consumers with read_committed will never see what producer {producer_id} has written from offset {start_offset} on. This cannot be
        undone.
      </p>
    </FormDialog>
  );
  return (
    <>
      <p>The button and the command abort the transaction. Consumers with read_committed then skip its records and continue.</p>
      <Notice tone="warn">
        A healthy transaction looks the same if ACLs hide its id from you. Abort it as a user who may describe all transactional ids: a
        healthy one is then refused.
      </Notice>
      <AbortButton dialog={dialog} />
      <AbortCommand words={["--topic", topic, "--partition", String(partition), "--start-offset", String(start_offset)]} />
    </>
  );
}
