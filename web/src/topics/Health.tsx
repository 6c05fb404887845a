import { count } from "../app/format";
import { href } from "../app/router";
import { Badge } from "../ui";
import type { Topic } from "./api";

/** The worst comes first. */
const troubles = [
  { field: "offline", state: "offline", tone: "bad", words: "offline" },
  { field: "under_min_isr", state: "under-min-isr", tone: "bad", words: "with too few in sync" },
  { field: "out_of_sync", state: "out-of-sync", tone: "warn", words: "out of sync" },
] as const;

/** Sorts the worst topics first. */
export function healthRank({ health }: Topic): number {
  const worst = troubles.findIndex(({ field }) => health?.[field]);
  return worst < 0 ? troubles.length : worst;
}

/** Shows the worst state of a topic's partitions, and links to the partitions in that state. */
export function Health({ topic }: { topic: Topic }) {
  if (!topic.health) {
    return (
      <a href={href([])}>
        <Badge tone="warn">Unknown: no active controller</Badge>
      </a>
    );
  }
  const trouble = troubles.at(healthRank(topic));
  if (!trouble) return <Badge tone="good">Healthy</Badge>;
  return (
    <a href={href(["partitions"], { topic: topic.name, state: trouble.state })}>
      <Badge tone={trouble.tone}>
        {count(topic.health[trouble.field])} {trouble.words}
      </Badge>
    </a>
  );
}
