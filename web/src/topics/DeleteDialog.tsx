import { useState } from "preact/hooks";
import { post, useResource } from "../app/api";
import { duration } from "../app/format";
import { href, navigate } from "../app/router";
import { Field, FormDialog, Loaded, Notice, toast } from "../ui";
import type { DeletionPreview, Target } from "./api";
import { refreshMs } from "./api";
import { undelete } from "./DeletedTable";

export function DeleteDialog({ topic: { name, id }, onClose }: { topic: Target; onClose: () => void }) {
  const [typed, setTyped] = useState("");
  const preview = useResource<DeletionPreview>("topic/delete-preview", { topic: name }, refreshMs);
  const ready = typed.trim() === name && !preview.error && preview.data?.disabled === false;

  async function remove() {
    const { kept } = await post<{ kept: boolean }>("topic/delete", { name, id });
    navigate(href(["topics"]));
    toast(`${name} was deleted.`, kept ? { label: "Undo", run: () => undelete({ name, id }) } : undefined);
  }

  return (
    <FormDialog title={`Delete ${name}`} submit="Delete topic" danger disabled={!ready} onSubmit={remove} onClose={onClose}>
      <p>
        This deletes the topic with its records, its settings and the offsets that groups have committed. Stop its clients first: they will
        fail, or create it again.
      </p>
      <Loaded of={preview}>{(data) => <WayBack {...data} />}</Loaded>
      {preview.data?.erasure && <p>{preview.data.erasure}</p>}
      <NameConfirmation value={typed} onChange={setTyped} />
    </FormDialog>
  );
}

export function NameConfirmation({ value, onChange }: { value: string; onChange: (value: string) => void }) {
  return (
    <Field label="Type the topic's name to confirm">
      <input autocomplete="off" autocapitalize="off" spellcheck={false} value={value} onInput={(e) => onChange(e.currentTarget.value)} />
    </Field>
  );
}

function WayBack({ disabled, grace_ms, reason }: DeletionPreview) {
  if (disabled) return <Notice tone="bad">Topics cannot be deleted, because delete.topic.enable is false.</Notice>;
  if (!grace_ms) {
    return (
      <Notice tone="warn">
        <strong>{grace_ms === 0 ? "It cannot be undeleted." : "It may be gone for good."}</strong> {reason}
      </Notice>
    );
  }
  return (
    <Notice>
      <strong>It can be undeleted for {duration(grace_ms)}</strong>, unless a disk needs the space sooner. That needs the permissions CREATE
      and DELETE on it.
    </Notice>
  );
}
