import type { ComponentChildren } from "preact";
import { post, useResource } from "../app/api";
import { FormDialog, Loaded } from "../ui";
import type { Changed, Group, Preview, Wish } from "./api";
import { hasMembers, report, StopMembers } from "./changing";
import { Moves } from "./Moves";

type Props = {
  title: string;
  name: string;
  /** A deleted group has only a name. */
  group?: Group;
  wish: Wish | null;
  typing?: boolean;
  onClose: () => void;
  children?: ComponentChildren;
};

/** Shows what a reset or an undo would do, and then does exactly that. */
export function MoveDialog({ title, name, group, wish, typing, onClose, children }: Props) {
  const blocked = group !== undefined && hasMembers(group);
  // Members commit as they stop, so `blocked` is in the query to have the preview read again then.
  const preview = useResource<Preview>(wish && !typing ? "group/reset-preview" : null, { ...wish, group: name, blocked });
  const shown = preview.error ? undefined : preview.data;
  // A share group also forgets what it has acknowledged beyond its start.
  const changes = shown?.share || shown?.moves.some((move) => move.from !== move.to);

  async function apply() {
    const order = { ...wish, group: name, digest: shown?.digest, targets: shown?.moves.map((move) => move.to) };
    report(`The offsets of ${name} are ${wish?.undo ? "back" : "reset"}.`, name, await post<Changed>("group/reset", order));
  }

  return (
    <FormDialog title={title} submit="Move offsets" wide danger disabled={blocked || !changes} onSubmit={apply} onClose={onClose}>
      {children}
      {blocked && <StopMembers group={group} />}
      {wish ? (
        <Loaded of={preview}>{(loaded) => <Moves preview={loaded} />}</Loaded>
      ) : (
        <p class="hint">Fill in the fields to see what would happen.</p>
      )}
    </FormDialog>
  );
}
