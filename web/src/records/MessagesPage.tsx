import { useState } from "preact/hooks";
import { href, navigate, queryString, useQuery } from "../app/router";
import { usePasted } from "../formats";
import { mirrorObstacle } from "../mirrors/cells";
import type { Topic } from "../topics/api";
import { TopicPage } from "../topics/TopicPage";
import { Button, Dialog } from "../ui";
import { Browse } from "./Browse";
import { Commands } from "./Commands";
import { ProduceDialog } from "./ProduceDialog";
import { RecordView } from "./RecordView";
import { readView } from "./recipes";
import { Search } from "./Search";
import { Tail } from "./Tail";
import { ViewForm } from "./ViewForm";
import { hasConditions, type View, viewOf } from "./view";

export function MessagesPage({ topic }: { topic: string }) {
  const [query, patch] = useQuery();
  const [producing, setProducing] = useState(false);
  const [runs, setRuns] = useState(0);
  const view = viewOf(query);
  const List = view.from === "live" ? Tail : hasConditions(view) ? Search : Browse;
  // A search or a tail begins again with another schema, or other columns.
  const pasted = usePasted(topic);
  const columns = query.get("columns");
  const readWith = List === Browse ? "" : `${pasted} ${columns}`;
  // A record opens above the list, so that a search or a tail goes on behind it.
  const [, partition, offset] = query.get("record")?.match(/^(\d+)-(\d+)$/) ?? [];
  const title =
    List === Search
      ? "Run this search"
      : List === Browse && !view.from
        ? "Read the last 50 offsets of each partition"
        : "Read these records";

  function show(next: View) {
    navigate(href(["topics", topic], { ...viewOf(new URLSearchParams(next)), columns }));
    setRuns(runs + 1);
  }

  const produce = (described?: Topic) => (
    <Button changes obstacle={mirrorObstacle(described)} onClick={() => setProducing(true)}>
      Produce
    </Button>
  );
  return (
    <TopicPage topic={topic} tab="messages" actions={produce}>
      <ViewForm view={view} onShow={show}>
        <Commands recipes={[[title, readView(topic, view)]]} />
      </ViewForm>
      <List key={runs + queryString(view) + readWith} topic={topic} view={view} />
      {offset && (
        <Dialog wide title={`Partition ${partition}, offset ${offset}`} onClose={() => patch({ record: null })}>
          <RecordView topic={topic} partition={partition} offset={offset} />
        </Dialog>
      )}
      {producing && <ProduceDialog topic={topic} onClose={() => setProducing(false)} />}
    </TopicPage>
  );
}
