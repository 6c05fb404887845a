import { count } from "../app/format";
import { href } from "../app/router";
import { WorstGroups } from "../groups/WorstGroups";
import { Card, Columns, Loaded, Page, Stat, Stats, Text } from "../ui";
import type { Overview } from "./api";
import { ChangeTable } from "./ChangeTable";
import { Elections } from "./Elections";
import { HealthSummary } from "./HealthSummary";
import { Moves } from "./Moves";
import { NodeTable } from "./NodeTable";
import { useOverview } from "./overview";
import { NeedsDescribe } from "./phrases";
import { StoreCard } from "./StoreCard";
import { states } from "./states";
import { TrafficCards } from "./TrafficCards";
import { useTraffic } from "./traffic";

export function OverviewPage() {
  const resource = useOverview();
  const traffic = useTraffic();
  const id = resource.data && (
    <span class="hint">
      Cluster <Text value={resource.data.cluster_id} />
    </span>
  );
  return (
    <Page title="Overview" actions={id}>
      <Loaded of={resource}>
        {(overview) => (
          <>
            <HealthSummary overview={overview} stale={!!resource.error} />
            <Figures overview={overview} />
            <Card title="Nodes">
              <NodeTable overview={overview} traffic={traffic} />
            </Card>
            <WorstGroups />
            {overview.limited ? (
              <NeedsDescribe what="the active controller, throughput, disks, reassignments and changes" />
            ) : (
              <>
                <TrafficCards traffic={traffic} />
                {overview.store && <StoreCard store={overview.store} />}
                <Columns>
                  <Moves overview={overview} />
                  <Elections overview={overview} />
                </Columns>
                <Card title="Latest changes" actions={<a href={href(["changes"])}>All changes</a>}>
                  <ChangeTable changes={overview.changes} brief />
                </Card>
              </>
            )}
          </>
        )}
      </Loaded>
    </Page>
  );
}

const including = (internal: number) => internal > 0 && `including ${count(internal)} internal`;

function Figures({ overview }: { overview: Overview }) {
  const { nodes, controller, limited, internal_topics, internal_partitions } = overview;
  const up = nodes.filter((node) => node.state === "up").length;
  return (
    <Stats>
      <Stat label="Nodes up" value={`${up} of ${nodes.length}`} href={href(["nodes"])} tone={up < nodes.length ? "warn" : "neutral"} />
      {controller !== null && <Stat label="Active controller" value={`Node ${controller}`} href={href(["nodes", controller])} />}
      {controller === null && !limited && <Stat label="Active controller" value="None" href={href(["nodes"])} tone="bad" />}
      <Stat label="Topics" value={count(overview.topics + internal_topics)} hint={including(internal_topics)} href={href(["topics"])} />
      <Stat label="Partitions" value={count(overview.partitions)} hint={including(internal_partitions)} href={href(["partitions"])} />
      {(["out-of-sync", "offline"] as const).map((state) => {
        const n = overview.states[state].count;
        return (
          <Stat
            key={state}
            label={states[state].label}
            value={count(n)}
            href={href(["partitions"], { state })}
            tone={n > 0 ? states[state].tone : "neutral"}
          />
        );
      })}
    </Stats>
  );
}
