import { useState } from "preact/hooks";
import { useResource } from "../app/api";
import { count } from "../app/format";
import { href, useQuery } from "../app/router";
import { MirrorMark } from "../mirrors/cells";
import { Badge, Button, Bytes, type Column, Loaded, Page, Table, Tabs, Text } from "../ui";
import { type DeletedTopic, refreshMs, type Topic } from "./api";
import { CreateDialog } from "./CreateDialog";
import { DeletedTable } from "./DeletedTable";
import { type Figures, recordsText, retentionMs, retentionText, useFigures } from "./figures";
import { Health, healthRank } from "./Health";
import { NoTopics } from "./NoTopics";

const tabOf = (topic: Topic, tab: string) => href(["topics", topic.name, tab]);

type Row = Topic & Figures;

const remoteSize: Column<Row> = {
  title: "Remote size",
  numeric: true,
  minor: true,
  sort: (t) => t.remote,
  cell: (t) => <Bytes n={t.remote} />,
};

const columns = (tiered: boolean): Column<Row>[] => [
  {
    title: "Topic",
    sort: (t) => t.name,
    cell: (t) => (
      <>
        <a href={href(["topics", t.name])}>
          <Text value={t.name} />
        </a>{" "}
        {t.internal && <Badge>Internal</Badge>}
        <MirrorMark of={t} />
      </>
    ),
  },
  { title: "Health", sort: healthRank, cell: (t) => <Health topic={t} /> },
  {
    title: "Partitions",
    numeric: true,
    minor: true,
    sort: (t) => t.partitions,
    cell: (t) => <a href={tabOf(t, "partitions")}>{count(t.partitions)}</a>,
  },
  { title: "Replicas", numeric: true, minor: true, sort: (t) => t.replicas, cell: (t) => t.replicas },
  { title: "Records", numeric: true, sort: (t) => t.records, cell: recordsText },
  { title: tiered ? "Local size" : "Size", numeric: true, minor: true, sort: (t) => t.bytes, cell: (t) => <Bytes n={t.bytes} /> },
  ...(tiered ? [remoteSize] : []),
  { title: "Retention", minor: true, sort: (t) => retentionMs(t.retention), cell: (t) => retentionText(t.retention) },
];

export function TopicList() {
  const [query] = useQuery();
  const [creating, setCreating] = useState(false);
  // A path such as /topics/deleted would be that of a topic.
  const showsDeleted = query.get("show") === "deleted";
  const deleted = useResource<DeletedTopic[]>(showsDeleted ? "topics/deleted" : null, undefined, refreshMs);
  const tabs = [
    { label: "Current", href: href(["topics"]), current: !showsDeleted },
    { label: "Recently deleted", href: href(["topics"], { show: "deleted" }), current: showsDeleted },
  ];
  return (
    <Page
      title="Topics"
      actions={
        <Button kind="primary" changes onClick={() => setCreating(true)}>
          Create topic
        </Button>
      }
    >
      <Tabs items={tabs} />
      {showsDeleted ? <Loaded of={deleted}>{(all) => <DeletedTable topics={all} />}</Loaded> : <CurrentTopics />}
      {creating && <CreateDialog onClose={() => setCreating(false)} />}
    </Page>
  );
}

function CurrentTopics() {
  const [query, patch] = useQuery();
  const topics = useResource<Topic[]>("topics", undefined, refreshMs);
  const figures = useFigures(topics.data !== undefined);
  const internal = query.has("internal");
  const rows = (topics.data ?? []).filter((t) => internal || !t.internal).map((t) => ({ ...t, ...figures.of(t) }));
  const tiered = rows.some((t) => t.tiered);
  const tools = topics.data?.some((t) => t.internal) && (
    <label>
      <input type="checkbox" checked={internal} onChange={() => patch({ internal: internal ? null : "true" })} />
      Show internal topics
    </label>
  );
  return (
    <Loaded of={topics}>
      {() => (
        <>
          <Table
            id="topics"
            label="Topics"
            rows={rows}
            rowKey={(t) => t.id}
            columns={columns(tiered)}
            filter={(t) => t.name}
            tools={tools}
            empty={<NoTopics />}
          />
          {rows.length > 0 && (
            <p class="hint">
              Records are counted by offsets, so compacted and transactional topics have fewer. Size is that of one replica.{" "}
              {tiered && "Records that are both on the disks and in the object store count in both sizes. "}
              {figures.gaps(rows)}
            </p>
          )}
        </>
      )}
    </Loaded>
  );
}
