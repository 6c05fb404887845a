import { bytes, count } from "../app/format";
import { href } from "../app/router";
import { SettingsTable } from "../settings/SettingsTable";
import { Card, Facts, Loaded, Notice, Page, Stat, Stats, Tabs, Time } from "../ui";
import type { Journal, Node, Overview } from "./api";
import { Disks } from "./Disks";
import { Findings } from "./HealthSummary";
import { LoadCards } from "./LoadCards";
import { Moves } from "./Moves";
import { BalanceButton, NodeActions } from "./NodeActions";
import { NodeState, NodeTable, nodeCounts } from "./NodeTable";
import { useOverview } from "./overview";
import { NeedsDescribe } from "./phrases";
import { TrafficCards } from "./TrafficCards";
import { useTraffic } from "./traffic";

const roles = { leader: "Active controller", voter: "Voter", learner: "Non-voter" };

function journalUse(journal?: Journal): string {
  if (!journal) return "Not in use: each partition has its own fsyncs";
  const written = `${bytes(journal.bytes)} written`;
  return journal.overflows > 0 ? `${written}; appends that found no room: ${count(journal.overflows)}` : written;
}

export function NodesPage() {
  const resource = useOverview();
  const traffic = useTraffic();
  return (
    <Page title="Nodes" actions={<BalanceButton />}>
      <Loaded of={resource}>
        {(overview) => (
          <>
            <NodeTable overview={overview} traffic={traffic} />
            {!overview.limited && <Moves overview={overview} />}
          </>
        )}
      </Loaded>
    </Page>
  );
}

export function NodePage({ id, tab }: { id: string; tab?: string }) {
  const resource = useOverview();
  const node = resource.data?.nodes.find((n) => String(n.id) === id);
  const settings = tab === "settings";
  return (
    <Page
      title={`Node ${id}`}
      crumbs={[{ label: "Nodes", href: href(["nodes"]) }]}
      badge={node && !resource.error && <NodeState node={node} />}
      actions={node && !node.controller_only && <NodeActions key={id} node={node} />}
    >
      <Tabs
        items={[
          { label: "Status", href: href(["nodes", id]), current: !settings },
          { label: "Settings", href: href(["nodes", id, "settings"]), current: settings },
        ]}
      />
      <Loaded of={resource}>
        {(overview) => {
          if (!node) return <Notice tone="warn">The cluster has no such node.</Notice>;
          if (node.controller_only) return <ControllerStatus node={node} overview={overview} />;
          return settings ? <SettingsTable kind="node" name={id} /> : <NodeStatus key={id} node={node} overview={overview} />;
        }}
      </Loaded>
    </Page>
  );
}

function NodeFindings({ node, overview }: { node: Node; overview: Overview }) {
  const findings = overview.findings.filter((finding) => finding.node === node.id);
  if (findings.length === 0) return null;
  return (
    <Notice tone="warn">
      <Findings findings={findings} overview={overview} />
    </Notice>
  );
}

function ControllerStatus({ node, overview }: { node: Node; overview: Overview }) {
  return (
    <>
      <NodeFindings node={node} overview={overview} />
      <Notice>This node is a dedicated controller. It has no partitions and serves no clients, so it reports nothing here.</Notice>
    </>
  );
}

function NodeStatus({ node, overview }: { node: Node; overview: Overview }) {
  const { id, machine } = node;
  const traffic = useTraffic();
  return (
    <>
      <NodeFindings node={node} overview={overview} />
      <Stats>
        {nodeCounts(overview).map(({ label, field, as }) => (
          <Stat key={field} label={label} value={count(node[field])} href={href(["partitions"], { node: id, as })} />
        ))}
      </Stats>
      {!overview.limited && (node.cordoned || node.leaving + node.coming > 0 || overview.throttle) && <Moves overview={overview} />}
      {!overview.limited && <LoadCards node={node} />}
      <Card title="About">
        <Facts
          items={[
            ["Address", node.address || "Unknown"],
            node.rack !== "" && ["Rack", node.rack],
            node.cordoned && ["Cordoned", "It gets no new partitions until it is uncordoned."],
            ["Metadata quorum", node.role ? roles[node.role] : "Unknown"],
            ["Version", machine?.version ?? "Unknown"],
            ["Started", machine ? <Time key="started" ms={machine.started} /> : "Unknown"],
            machine && ["Journal", journalUse(machine.journal)],
          ]}
        />
      </Card>
      {machine && <TrafficCards traffic={traffic} node={id} />}
      {machine && <Disks disks={machine.disks} />}
      {overview.limited && <NeedsDescribe what="the version, latency, CPU, memory, traffic and disks" />}
    </>
  );
}
