import { href, navigate } from "../app/router";
import { Notice, Text, toast } from "../ui";
import type { Changed, Group } from "./api";
import { hostOf, nameOf } from "./Members";

export const hasMembers = (group: Group) => group.state !== "Empty";

export const topicsOf = (group: Group) => [...new Set(group.partitions.filter((p) => p.offset >= 0).map((p) => p.topic))];

/** Reports a change. Its Undo button opens a preview, because the group may have consumed more in the meantime. */
export function report(text: string, name: string, { undo }: Changed) {
  toast(text, undo ? { label: "Undo", run: () => navigate(href(["groups", name, "resets"], { undo })) } : undefined);
}

export function Undoable() {
  return <p class="hint">The old offsets are kept for seven days. You can restore them under Resets.</p>;
}

const namedMax = 3;

export function StopMembers({ group }: { group: Group }) {
  const named = group.members.slice(0, namedMax).map((member) => `${nameOf(member)} on ${hostOf(member)}`);
  const more = group.members.length - namedMax;
  return (
    <Notice tone="warn">
      <p>
        <strong>Stop the group's members first.</strong> They would overwrite this change. One that was killed counts until its session
        times out.
      </p>
      {named.length > 0 && (
        <p>
          Still active: <Text value={named.join(", ")} />
          {more > 0 && ` and ${more} more`}.
        </p>
      )}
    </Notice>
  );
}
