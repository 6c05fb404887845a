import { useState } from "preact/hooks";
import { post } from "../app/api";
import { href, navigate } from "../app/router";
import { Field, FormDialog } from "../ui";
import type { Changed, Group } from "./api";
import { hasMembers, report, StopMembers, topicsOf, Undoable } from "./changing";

export function DeleteDialog({ group, onClose }: { group: Group; onClose: () => void }) {
  const name = group.group;
  const [topic, setTopic] = useState("");
  const share = group.type === "share";
  // Members that consume only other topics do not block deleting a topic's offsets, except in a share group.
  const blocked = topic && !share ? group.members.some((member) => Object.hasOwn(member.assigned, topic)) : hasMembers(group);

  async function remove() {
    const changed = await post<Changed>("group/delete", { group: name, topic });
    if (!topic) navigate(href(["groups"]));
    report(topic ? `The offsets of ${topic} are deleted.` : `Group ${name} is deleted.`, name, changed);
  }

  return (
    <FormDialog
      title="Delete group or offsets"
      submit={topic ? "Delete offsets" : "Delete group"}
      danger
      disabled={blocked}
      onSubmit={remove}
      onClose={onClose}
    >
      <Field label="What to delete">
        <select value={topic} onChange={(e) => setTopic(e.currentTarget.value)}>
          <option value="">The group and all its offsets</option>
          {topicsOf(group).map((t) => (
            <option key={t} value={t}>
              Only its offsets of {t}
            </option>
          ))}
        </select>
      </Field>
      {blocked && <StopMembers group={group} />}
      <p>A consumer without offsets starts where {share && "share."}auto.offset.reset says. No record is deleted.</p>
      {group.partitions.length > 0 && <Undoable />}
    </FormDialog>
  );
}
