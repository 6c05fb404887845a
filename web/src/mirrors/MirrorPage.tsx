import { useResource } from "../app/api";
import { count, plural } from "../app/format";
import { href } from "../app/router";
import { Badge, Card, Duration, Facts, Loaded, Notice, Page, Table, Text } from "../ui";
import { type Description, refreshMs } from "./api";
import { figureColumns, State } from "./cells";

const crumbs = [{ label: "Mirrors", href: href(["mirrors"]) }];
const tones = { halted: "bad", failing: "warn", notice: "neutral" } as const;
const owners = { source: "The source", nobody: "Nobody", here: "This cluster", "": "Not known" } as const;

export function MirrorPage({ name }: { name: string }) {
  const mirror = useResource<Description>("mirror", { name }, refreshMs);
  return (
    <Page title={name} crumbs={crumbs} badge={mirror.data && <State of={mirror.data} phases={mirror.data.phases} />}>
      <Loaded of={mirror}>{(loaded) => <Details of={loaded} />}</Loaded>
    </Page>
  );
}

function Details({ of }: { of: Description }) {
  const fenced = new Set(of.fenced);
  return (
    <>
      {of.written_at_source > 0 && (
        <Notice tone="bad">
          {`The source has taken ${plural(of.written_at_source, "offset")} since the promotion. They are not copied: move their producers here.`}
        </Notice>
      )}
      {of.errors.map((error) => (
        <Notice key={error} tone="warn">
          {error}
        </Notice>
      ))}
      {of.warnings.map(({ kind, text }) => (
        <Notice key={text} tone={kind === "fence" ? "bad" : "warn"}>
          <Text value={text} />
        </Notice>
      ))}
      <Card title="Summary">
        <Facts
          items={[
            ["Source", <Text key="source" value={of.source.join(", ")} />],
            ["Groups", count(of.groups)],
            ["Schemas", of.schemas === null ? "not followed" : `${plural(of.schemas, "version")}, read-only until the promotion`],
            ["Fenced at the source", plural(fenced.size, "topic")],
            ["Lag in records", count(of.lag_records)],
            ["Behind by", <Duration key="Behind by" ms={of.lag_ms} />],
            ["Checkpoint age", <Duration key="Checkpoint age" ms={of.checkpoint_age_ms} />],
          ]}
        />
      </Card>
      {of.problems.length > 0 && <Problems rows={of.problems} />}
      <Table<Description["topics"][number]>
        id="mirrored"
        label="Mirrored topics"
        rows={of.topics}
        rowKey={(t) => t.name}
        filter={(t) => t.name}
        empty="No topic of the source is mirrored."
        columns={[
          { title: "Topic", cell: (t) => <a href={href(["topics", t.name])}>{t.name}</a>, sort: (t) => t.name },
          { title: "State", cell: (t) => <State of={{ ...t, paused: of.paused }} phases={[t.phase]} />, sort: (t) => t.phase },
          { title: "Owner", cell: (t) => owners[t.owner], sort: (t) => t.owner },
          { title: "At the source", cell: (t) => fenced.has(t.name) && <Badge>Fenced</Badge>, sort: (t) => Number(fenced.has(t.name)) },
          ...figureColumns,
        ]}
      />
      {of.left_out.length > 0 && <LeftOut rows={of.left_out} />}
    </>
  );
}

function Problems({ rows }: { rows: Description["problems"] }) {
  return (
    <Card title="Partitions that need attention">
      <Table
        id="problems"
        label="Partitions that need attention"
        rows={rows}
        rowKey={(p) => `${p.kind}/${p.partition}`}
        empty="None."
        columns={[
          { title: "Partition", cell: (p) => p.partition },
          { title: "Kind", cell: (p) => <Badge tone={tones[p.kind]}>{p.kind}</Badge> },
          { title: "Cause", cell: (p) => <Text value={p.text} /> },
        ]}
      />
    </Card>
  );
}

function LeftOut({ rows }: { rows: Description["left_out"] }) {
  return (
    <Card title="Left out">
      <Table
        id="left-out"
        label="Left out"
        rows={rows}
        rowKey={(l) => `${l.kind}/${l.name}/${l.reason}`}
        empty="Nothing."
        columns={[
          { title: "Kind", cell: (l) => l.kind },
          { title: "Name", cell: (l) => <Text value={l.name} /> },
          { title: "Reason", cell: (l) => <Text value={l.reason} /> },
        ]}
      />
    </Card>
  );
}
