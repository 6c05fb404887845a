import { href, useQuery } from "../app/router";
import { Button, Page, Text } from "../ui";
import { PartitionTable } from "./PartitionTable";

export function PartitionsPage() {
  const [query, patch] = useQuery();
  const topic = query.get("topic") || undefined;
  const of = topic && (
    <span>
      of{" "}
      <a href={href(["topics", topic])}>
        <Text value={topic} />
      </a>
    </span>
  );
  return (
    <Page title="Partitions" badge={of} actions={topic && <Button onClick={() => patch({ topic: null })}>Show all topics</Button>}>
      <PartitionTable topic={topic} />
    </Page>
  );
}
