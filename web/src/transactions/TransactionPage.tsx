import { useResource } from "../app/api";
import { href } from "../app/router";
import { placeColumns, placeKey } from "../groups/cells";
import { Card, Duration, Loaded, Page, Stat, Stats, Table, Time } from "../ui";
import { AbortById } from "./Abort";
import { type Description, refreshMs } from "./api";
import { State } from "./cells";

const meanings = new Map([
  ["Empty", "The producer has not begun a transaction."],
  ["Ongoing", "The transaction is open. Consumers with read_committed wait for it in the partitions below."],
  ["PrepareCommit", "The transaction is committed, and its partitions are being told. If this lasts, check that each has a leader."],
  ["PrepareAbort", "The transaction is aborted, and its partitions are being told. If this lasts, check that each has a leader."],
  ["PrepareEpochFence", "The producer is being fenced, and its transaction will be aborted."],
  ["CompleteCommit", "The last transaction was committed."],
  ["CompleteAbort", "The last transaction was aborted."],
]);

export function TransactionPage({ id }: { id: string }) {
  const resource = useResource<Description>("transaction", { id }, refreshMs);
  return (
    <Page
      title={id}
      crumbs={[{ label: "Transactions", href: href(["transactions"]) }]}
      badge={resource.data && <State of={resource.data} />}
    >
      <Loaded of={resource}>
        {(t) => (
          <>
            <p>{meanings.get(t.state)}</p>
            <Stats>
              <Stat
                label="Open for"
                value={<Duration ms={t.age_ms} />}
                hint={
                  t.began !== null && (
                    <>
                      began <Time ms={t.began} />
                    </>
                  )
                }
              />
              <Stat label="Timeout" value={<Duration ms={t.timeout_ms} />} hint="transaction.timeout.ms" />
              <Stat label="Producer" value={t.producer_id} hint={`epoch ${t.producer_epoch}`} />
              <Stat label="Coordinator" value={`Node ${t.coordinator}`} href={href(["nodes", t.coordinator])} />
            </Stats>
            {t.age_ms !== null && (
              <Card title="Partitions">
                <Table
                  id="partitions"
                  label="Partitions"
                  rows={t.partitions}
                  rowKey={placeKey}
                  columns={placeColumns}
                  empty="The transaction has no partitions that you may describe."
                />
              </Card>
            )}
            {t.state === "Ongoing" && (
              <Card title="How to end it">
                <AbortById id={id} />
              </Card>
            )}
          </>
        )}
      </Loaded>
    </Page>
  );
}
