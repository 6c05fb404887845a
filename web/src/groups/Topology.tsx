import { Card, type Column, Notice, Table, Text } from "../ui";
import type { Group, Member } from "./api";
import { Topics } from "./cells";
import { nameOf } from "./Members";

const topicsMax = 100;

function taskColumn(title: string, role: "active" | "standby" | "warmup"): Column<Member> {
  const tasksOf = (member: Member) =>
    Object.entries(member.thread?.[role] ?? {}).flatMap(([id, partitions]) => partitions.map((p) => `${id}_${p}`));
  return { title, cell: (member) => <Text value={tasksOf(member).join(", ") || "–"} />, sort: (member) => tasksOf(member).length };
}

/** What a Streams application has told its coordinator, and where its tasks run. */
export function Topology({ group }: { group: Group }) {
  if (group.type !== "streams") return <Notice>Only a Streams group has a topology.</Notice>;
  if (group.members_problem) return <Notice tone="warn">{group.members_problem}</Notice>;
  return (
    <>
      <Card title="Subtopologies">
        <Table
          id="topology"
          stacked
          label="Subtopologies"
          rows={group.topology}
          rowKey={(s) => s.id}
          empty="No member has sent a topology yet."
          columns={[
            { title: "ID", cell: (s) => <Text value={s.id} /> },
            { title: "Reads", cell: (s) => <Topics names={s.sources} max={topicsMax} /> },
            { title: "Repartitions to", cell: (s) => <Topics names={s.sinks} max={topicsMax} /> },
            { title: "Keeps state in", cell: (s) => <Topics names={s.changelogs} max={topicsMax} /> },
          ]}
        />
      </Card>
      <Card title="Tasks">
        <p class="hint">
          Task 0_2 is partition 2 of subtopology 0. An active task processes records. A standby keeps a copy of its state. A warm-up copies
          the state before the task moves.
        </p>
        <Table
          id="tasks"
          stacked
          label="Tasks"
          rows={group.members}
          rowKey={(m) => m.member}
          empty="The group has no members, so no task runs."
          columns={[
            { title: "Member", cell: (m) => <Text value={nameOf(m)} />, sort: nameOf },
            { title: "Process", minor: true, cell: (m) => <Text value={m.thread?.process ?? ""} />, sort: (m) => m.thread?.process },
            taskColumn("Active", "active"),
            taskColumn("Standby", "standby"),
            taskColumn("Warm-up", "warmup"),
          ]}
        />
      </Card>
    </>
  );
}
