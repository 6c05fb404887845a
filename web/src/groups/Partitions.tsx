import { useMemo } from "preact/hooks";
import { count } from "../app/format";
import { href } from "../app/router";
import { Badge, Card, type Column, Table, Text } from "../ui";
import type { Group, Member, PartitionLag } from "./api";
import { lagColumns, placeColumns, placeKey } from "./cells";
import { nameOf } from "./Members";

type Row = PartitionLag & { owners: Member[] };

/** The partitions that have an offset, an owner, or both. */
function rowsOf(group: Group): Row[] {
  const rows = new Map<string, Row>(group.partitions.map((p) => [placeKey(p), { ...p, owners: [] }]));
  for (const member of group.members) {
    for (const [topic, partitions] of Object.entries(member.assigned)) {
      for (const partition of partitions) {
        const key = placeKey({ topic, partition });
        const row = rows.get(key) ?? { topic, partition, offset: -1, end: null, lag_records: null, lag_seconds: null, owners: [] };
        row.owners.push(member);
        rows.set(key, row);
      }
    }
  }
  return [...rows.values()].sort((a, b) => (a.topic === b.topic ? a.partition - b.partition : a.topic < b.topic ? -1 : 1));
}

function Owners({ group, row: { owners } }: { group: string; row: Row }) {
  if (owners.length === 0) return <>–</>;
  const only = owners.length === 1 ? owners[0] : null;
  return (
    <a href={href(["groups", group, "members"], { "members.filter": only?.member })}>
      <Text value={only ? nameOf(only) : `${count(owners.length)} members`} />
    </a>
  );
}

function NextRecord({ row: { topic, partition, offset, lag_records, changelog } }: { row: Row }) {
  if (changelog) return <Badge>Changelog</Badge>;
  if (offset < 0 || !lag_records) return null;
  return (
    <a class="nowrap" href={href(["topics", topic, "records", partition, offset])}>
      Next record
    </a>
  );
}

const waitingColumn: Column<Row> = {
  title: "Waiting",
  numeric: true,
  cell: (row) => count(row.waiting_records ?? 0),
  sort: (row) => row.waiting_records ?? 0,
};

export function Partitions({ group }: { group: Group }) {
  const rows = useMemo(() => rowsOf(group), [group]);
  const share = group.type === "share";
  return (
    <Card title="Partitions">
      {!group.lag_problem && rows.length > group.partitions.length && (
        <p class="hint">The lag leaves out the partitions for which it is not known.</p>
      )}
      {group.changelog_note && <p class="hint">{group.changelog_note}</p>}
      <Table<Row>
        id="partitions"
        label="Partitions"
        rows={rows}
        rowKey={placeKey}
        filter={(row) => [placeKey(row), ...row.owners.map(nameOf)].join(" ")}
        empty={group.lag_problem ? "The offsets are not known." : "The group has no offsets of topics that you may describe."}
        columns={[
          ...placeColumns,
          {
            title: share ? "Start offset" : "Offset",
            numeric: true,
            minor: true,
            cell: (row) => (row.offset < 0 ? "–" : row.offset),
            sort: (row) => row.offset,
          },
          { title: "End", numeric: true, minor: true, cell: (row) => row.end ?? "–", sort: (row) => row.end },
          ...lagColumns,
          ...(group.waiting_records ? [waitingColumn] : []),
          {
            title: share ? "Consumers" : "Owner",
            minor: true,
            cell: (row) => <Owners group={group.group} row={row} />,
            sort: (row) => row.owners[0] && nameOf(row.owners[0]),
          },
          { title: "", cell: (row) => <NextRecord row={row} /> },
        ]}
      />
    </Card>
  );
}
