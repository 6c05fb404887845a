import { useState } from "preact/hooks";
import { useForm } from "../access/fields";
import { post } from "../app/api";
import { count, plural, understood } from "../app/format";
import { useSession } from "../app/session";
import { Preview, usePreview } from "../settings/Preview";
import { type Column, Field, FormDialog, Notice, Table, Text, Toolbar, toast } from "../ui";
import type { Target, TrimmedPartition, TrimPreview } from "./api";
import { NameConfirmation } from "./DeleteDialog";

const namedGroupsMax = 10;

const going = (p: TrimmedPartition) => p.to - p.from;

/** Returns a position as the command line takes it, or null while the form is not complete. */
function positionOf(form: Record<"what" | "time" | "offset", string>): string | null {
  if (form.what === "offset") return /^\d+$/.test(form.offset) ? form.offset : null;
  if (form.what === "all") return "end";
  const utc: string | null = new Date(form.time).toJSON();
  return utc && `@${utc}`;
}

/** Deletes up to the offsets of the preview on the screen, whatever has arrived since. */
export function TrimDialog({ topic: { name, id }, onClose }: { topic: Target; onClose: () => void }) {
  const [form, bind] = useForm({ what: "time", time: "", offset: "", partitions: "" });
  const before = positionOf(form);
  const preview = usePreview<TrimPreview>("topic/trim-preview", before ? { topic: name, id, before, partitions: form.partitions } : null);
  const plan = preview?.error ? undefined : preview?.data;
  // The name confirms one preview. It has to be typed again for another.
  const [confirmation, confirm] = useState({ plan, typed: "" });
  const typed = confirmation.plan === plan ? confirmation.typed : "";
  const possible = plan !== undefined && plan.offsets > 0 && !plan.denied;
  const input = (key: keyof typeof form) => ({
    value: form[key],
    onInput: (event: { currentTarget: { value: string } }) => bind(key).onChange(event.currentTarget.value),
  });

  async function remove() {
    const starts = Object.fromEntries(plan?.partitions.filter(going).map((p) => [p.partition, p.to]) ?? []);
    await post("topic/trim", { name, id, starts });
    toast(`The records are deleted from ${plural(Object.keys(starts).length, "partition")} of ${name}.`);
  }

  return (
    <FormDialog
      wide
      title={`Delete records of ${name}`}
      submit="Delete records"
      danger
      disabled={!possible || typed.trim() !== name}
      onSubmit={remove}
      onClose={onClose}
    >
      <p>
        This deletes records for good, from the start of each partition up to the point that you choose. The topic, its settings and the
        offsets of its groups stay.
      </p>
      <Toolbar>
        <Field label="Records to delete">
          <select {...input("what")}>
            <option value="time">Before a time</option>
            <option value="offset">Before an offset</option>
            <option value="all">All</option>
          </select>
        </Field>
        {form.what === "time" && (
          <Field label="Your local time">
            <input type="datetime-local" step={1} {...input("time")} />
          </Field>
        )}
        {form.what === "offset" && (
          <Field label="First offset to keep">
            <input type="number" min={0} {...input("offset")} />
          </Field>
        )}
        <Field label="Partitions">
          <input placeholder="All, or such as 0-3, 7" spellcheck={false} {...input("partitions")} />
        </Field>
      </Toolbar>
      {form.what === "time" && before && (
        <p class="hint">
          Each partition keeps its first record at or after {understood(new Date(form.time).getTime())}, and all later ones.
        </p>
      )}
      <Preview of={preview} waiting={`Enter ${form.what === "time" ? "a time" : "an offset"} to see what would be deleted.`}>
        {(data) => <Plan {...data} />}
      </Preview>
      {possible && <NameConfirmation value={typed} onChange={(text) => confirm({ plan, typed: text })} />}
      {plan && plan.offsets > 0 && (
        <Table id="trim" label="Partitions to trim" rows={plan.partitions} rowKey={(p) => p.partition} columns={columns} empty="" />
      )}
    </FormDialog>
  );
}

function Plan({ offsets, withheld, partitions, compacted, denied, erasure, ...readers }: TrimPreview) {
  const held = withheld > 0 && <Notice>{`Open transactions hold back ${plural(withheld, "offset")}. Those records stay.`}</Notice>;
  if (offsets === 0) {
    return (
      <>
        <p>There is nothing to delete.</p>
        {held}
      </>
    );
  }
  return (
    <>
      {denied && <Notice tone="bad">You need the permission DELETE on this topic. Ask an administrator for an ACL.</Notice>}
      <p>
        <strong>
          Up to {plural(offsets, "record")} in {plural(partitions.filter(going).length, "partition")} will be deleted. There is no undo.
        </strong>{" "}
        Records that arrive from now on stay. There are fewer to delete if transactions or compaction have left gaps between the offsets.
      </p>
      <Readers {...readers} />
      {compacted && <Notice tone="warn">The topic is compacted: keys without a later record lose their value.</Notice>}
      {held}
      {erasure && <Notice>{erasure}</Notice>}
    </>
  );
}

function Readers({ groups, groups_problem }: Pick<TrimPreview, "groups" | "groups_problem">) {
  const { anonymous } = useSession();
  const worst = groups.toSorted((a, b) => b.unread - a.unread).slice(0, namedGroupsMax);
  return (
    <>
      {groups.length > 0 && (
        <Notice tone="warn">
          <p>{plural(groups.length, "group has", "groups have")} not read them all:</p>
          <ul>
            {worst.map(({ group, unread }) => (
              <li key={group}>
                <strong>
                  <Text value={group} />
                </strong>{" "}
                loses up to {plural(unread, "unread record")}
              </li>
            ))}
            {groups.length > worst.length && <li>and {count(groups.length - worst.length)} more</li>}
          </ul>
        </Notice>
      )}
      {groups_problem && <Notice tone="warn">{`More groups may have unread records. ${groups_problem}`}</Notice>}
      {groups.length === 0 && !groups_problem && (
        <p class="muted">
          No consumer group still has to read these records.
          {!anonymous && " Only the groups on which you have the permission DESCRIBE were checked."}
        </p>
      )}
    </>
  );
}

function span({ from, to }: TrimmedPartition): string {
  return to === from ? "none" : to === from + 1 ? String(from) : `${from}–${to - 1}`;
}

function UnreadBy({ unread_by = [], more_groups }: TrimmedPartition) {
  if (unread_by.length === 0) return <>–</>;
  return (
    <>
      {unread_by.map((group, i) => [i > 0 && ", ", <Text key={group} value={group} />])}
      {more_groups && ` and ${count(more_groups)} more`}
    </>
  );
}

const columns: Column<TrimmedPartition>[] = [
  { title: "Partition", numeric: true, cell: (p) => p.partition, sort: (p) => p.partition },
  { title: "Offsets", numeric: true, minor: true, cell: span },
  { title: "To delete", numeric: true, cell: (p) => count(going(p)), sort: going },
  { title: "To keep", numeric: true, cell: (p) => count(p.end - p.to), sort: (p) => p.end - p.to },
  { title: "Not read by", cell: (p) => <UnreadBy {...p} /> },
];
