import { useResource } from "../app/api";
import { href } from "../app/router";
import { Duration, Loaded, Page, Table, Text } from "../ui";
import { type Mirror, refreshMs } from "./api";
import { figureColumns, State } from "./cells";

export function MirrorsPage() {
  const mirrors = useResource<Mirror[]>("mirrors", undefined, refreshMs);
  return (
    <Page title="Mirrors">
      <Loaded of={mirrors}>
        {(rows) => (
          <Table<Mirror>
            id="mirrors"
            label="Mirrors"
            rows={rows}
            rowKey={(m) => m.name}
            empty="There are no mirrors. A mirror copies another cluster with the same offsets; begin with chronik mirror check."
            columns={[
              { title: "Mirror", cell: (m) => <a href={href(["mirrors", m.name])}>{m.name}</a>, sort: (m) => m.name },
              { title: "State", cell: (m) => <State of={m} phases={m.phases} /> },
              { title: "Source", minor: true, cell: (m) => <Text value={m.source.join(", ")} /> },
              ...figureColumns,
              { title: "Checkpoint age", numeric: true, minor: true, cell: (m) => <Duration ms={m.checkpoint_age_ms} /> },
            ]}
          />
        )}
      </Loaded>
    </Page>
  );
}
