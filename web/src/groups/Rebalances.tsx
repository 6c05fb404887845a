import { useResource } from "../app/api";
import { count } from "../app/format";
import { Badge, Duration, Loaded, Table, Text, Time } from "../ui";
import { type Group, type Past, type Rebalance, refreshMs } from "./api";
import { explain } from "./causes";
import { hostOf } from "./Members";

/** Advice is given once for each cause, at its newest rebalance. */
function rowsOf(rebalances: Rebalance[], type: string) {
  return rebalances.map((rebalance, index) => {
    const { advice, ...explained } = explain(rebalance.cause, type);
    const newest = rebalances.findIndex((other) => other.cause === rebalance.cause) === index;
    const who = [rebalance.instance || rebalance.client_id || rebalance.member, hostOf(rebalance)].filter(Boolean).join(" on ");
    return { ...rebalance, ...explained, index, who, advice: newest && advice };
  });
}

function Why({ row }: { row: ReturnType<typeof rowsOf>[number] }) {
  return (
    <div>
      <strong>{row.what}</strong> {row.fault && <Badge tone="warn">Unplanned</Badge>}
      <div>
        <Text value={[row.who, row.detail].filter(Boolean).join(": ")} />
      </div>
      {row.advice && <p class="hint">{row.advice}</p>}
    </div>
  );
}

export function Rebalances({ group }: { group: Group }) {
  const past = useResource<Past>("group/past", { group: group.group }, refreshMs);
  return (
    <>
      <p class="hint">The last 100 changes are kept. Standstill is the longest time that a partition had no consumer.</p>
      <Loaded of={past}>
        {({ rebalances }) => (
          <Table
            id="rebalances"
            label="Rebalances"
            rows={rowsOf(rebalances, group.type)}
            rowKey={(r) => r.index}
            filter={(r) => [r.what, r.who, r.detail].join(" ")}
            empty="No rebalance of this group is recorded."
            columns={[
              { title: "When", cell: (r) => <Time ms={r.time} relative />, sort: (r) => r.time },
              { title: "Why", cell: (r) => <Why row={r} /> },
              { title: "Members", numeric: true, minor: true, cell: (r) => count(r.members) },
              { title: "Epoch", numeric: true, minor: true, cell: (r) => r.epoch },
              {
                title: "Took",
                numeric: true,
                minor: true,
                cell: (r) => (r.settled ? <Duration ms={r.took_ms} /> : "In progress"),
                sort: (r) => r.took_ms,
              },
              {
                title: "Standstill",
                numeric: true,
                minor: true,
                cell: (r) => <Duration ms={r.standstill_ms} />,
                sort: (r) => r.standstill_ms,
              },
            ]}
          />
        )}
      </Loaded>
    </>
  );
}
