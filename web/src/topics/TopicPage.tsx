import { type ComponentChildren, Fragment } from "preact";
import { useRef } from "preact/hooks";
import { useResource } from "../app/api";
import { count } from "../app/format";
import { href } from "../app/router";
import { MirrorMark, mirrorObstacle } from "../mirrors/cells";
import { Badge, Bytes, Card, Notice, Page, Tabs } from "../ui";
import { type DeletedTopic, refreshMs, type Topic } from "./api";
import { DeletedTable } from "./DeletedTable";
import { noFigures, recordsText, retentionText, useFigures } from "./figures";
import { Health } from "./Health";
import { TopicActions } from "./TopicActions";

const tabs = { messages: "Messages", partitions: "Partitions", groups: "Groups", schemas: "Schemas", acls: "ACLs", settings: "Settings" };
const crumbs = [{ label: "Topics", href: href(["topics"]) }];

type Props = { topic: string; tab: keyof typeof tabs; actions?: (topic?: Topic) => ComponentChildren; children?: ComponentChildren };

/** The frame of a topic's pages. Its children render before the topic has loaded, and are removed if it does not exist. */
export function TopicPage({ topic, tab, actions, children }: Props) {
  const { data, error } = useResource<Topic>("topic", { topic }, refreshMs);
  // If the topic is recreated under the same name, the children are remounted, because they hold the old topic's records.
  const firstId = useRef<string | undefined>(undefined);
  firstId.current ??= data?.id;
  const successor = data && data.id !== firstId.current ? data.id : "";
  if (error?.status === 404) {
    return (
      <Page title={topic} crumbs={crumbs}>
        <Missing name={topic} reason={error.message} />
      </Page>
    );
  }
  const badge = data && (
    <>
      {!error && <Health topic={data} />}
      {data.internal && <Badge>Internal</Badge>}
      <MirrorMark of={data} />
    </>
  );
  const items = Object.entries(tabs).map(([name, label]) => ({
    label,
    href: href(name === "messages" ? ["topics", topic] : ["topics", topic, name]),
    current: name === tab,
  }));
  return (
    <Page
      title={topic}
      crumbs={crumbs}
      badge={badge}
      actions={
        <>
          {!data?.internal && <TopicActions topic={data} />}
          {actions?.(data)}
        </>
      }
    >
      <Summary topic={data} />
      <Tabs items={items} />
      {tab === "messages" && data?.mirror?.read_only && <Notice>{mirrorObstacle(data)}</Notice>}
      <Fragment key={successor}>{children}</Fragment>
    </Page>
  );
}

function Summary({ topic }: { topic?: Topic }) {
  const { of, gaps } = useFigures(topic !== undefined, topic?.name);
  const figures = topic ? of(topic) : noFigures;
  const items = [
    ["Partitions", count(topic?.partitions)],
    ["Replicas", count(topic?.replicas)],
    ["Records", recordsText(figures)],
    ...(topic?.tiered
      ? [
          ["Local size", <Bytes key="local" n={figures.bytes} />],
          ["Remote size", <Bytes key="remote" n={figures.remote} />],
          ["Waiting to be copied", <Bytes key="waiting" n={figures.waiting} />],
        ]
      : [["Size", <Bytes key="size" n={figures.bytes} />]]),
    ["Retention", retentionText(figures.retention)],
  ];
  return (
    <dl class="topic-summary" title={gaps([figures]) || undefined}>
      {items.map(([label, value]) => (
        <div key={String(label)}>
          <dt>{label}</dt>
          <dd>{value}</dd>
        </div>
      ))}
    </dl>
  );
}

function Missing({ name, reason }: { name: string; reason: string }) {
  const deleted = useResource<DeletedTopic[]>("topics/deleted", undefined, refreshMs).data?.filter((topic) => topic.name === name);
  if (!deleted?.length) return <Notice tone="warn">{reason}</Notice>;
  return (
    <Card title="This topic was deleted">
      <DeletedTable topics={deleted} />
    </Card>
  );
}
