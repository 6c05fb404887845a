import { useResource } from "../app/api";
import { count } from "../app/format";
import { href, useQuery } from "../app/router";
import { Problems } from "../groups/cells";
import { Duration, Loaded, Notice, Page, Table, Tabs, Time } from "../ui";
import { type Holding, type Listing, refreshMs } from "./api";
import { State, TransactionLink } from "./cells";
import { Holds } from "./Holds";

export function TransactionsPage() {
  const held = useQuery()[0].get("view") === "held";
  const listing = useResource<Listing>("transactions", {}, refreshMs);
  // This queries every partition, so it is refreshed less often.
  const holding = useResource<Holding>("transactions/holds", {}, 3 * refreshMs);
  const holds = holding.data?.holds ?? [];
  const heldAddress = href(["transactions"], { view: "held" });
  return (
    <Page title="Transactions">
      <Tabs
        items={[
          { label: "Transactional ids", href: href(["transactions"]), current: !held },
          { label: `Blocking consumers${holds.length > 0 ? ` (${count(holds.length)})` : ""}`, href: heldAddress, current: held },
        ]}
      />
      {!held && holds.some((hold) => hold.hangs) && (
        <Notice tone="warn">
          <p>
            A transaction seems to hang, and blocks consumers. <a href={heldAddress}>See how to end it.</a>
          </p>
        </Notice>
      )}
      {held ? (
        <Loaded of={holding}>{(loaded) => <Holds {...loaded} />}</Loaded>
      ) : (
        <Loaded of={listing}>{(loaded) => <Ids {...loaded} />}</Loaded>
      )}
    </Page>
  );
}

function Ids({ transactions, problems }: Listing) {
  return (
    <>
      <Problems of={problems} />
      <Table
        id="transactions"
        label="Transactions"
        rows={transactions}
        rowKey={(t) => `${t.coordinator}/${t.transactional_id}`}
        filter={(t) => `${t.transactional_id} ${t.state} ${t.producer_id}`}
        empty="There are no transactional ids that you may describe. One appears when a producer with transactional.id starts."
        columns={[
          { title: "Transactional id", cell: (t) => <TransactionLink id={t.transactional_id} />, sort: (t) => t.transactional_id },
          { title: "State", cell: (t) => <State of={t} />, sort: (t) => t.state },
          { title: "Began", minor: true, cell: (t) => <Time ms={t.began} />, sort: (t) => t.began },
          { title: "Open for", numeric: true, cell: (t) => <Duration ms={t.age_ms} />, sort: (t) => t.age_ms },
          { title: "Timeout", numeric: true, minor: true, cell: (t) => <Duration ms={t.timeout_ms} />, sort: (t) => t.timeout_ms },
          { title: "Producer", numeric: true, minor: true, cell: (t) => t.producer_id, sort: (t) => t.producer_id },
        ]}
      />
    </>
  );
}
