import type { ComponentChild } from "preact";
import { useState } from "preact/hooks";
import { useResource } from "../../app/api";
import { useQuery } from "../../app/router";
import { Button, type Column, Loaded, Page, Table, Text } from "../../ui";
import { type Quota, refreshMs } from "../api";
import { ApplyingCard } from "./ApplyingCard";
import { ChangeDialog, NewDialog } from "./ChangeDialog";
import { Entity, Limit, nouns } from "./words";

const whose = (quota: Quota) => quota.entity.map((part) => `${nouns[part.type]} ${part.default ? "default" : part.name}`).join(" ");

export function QuotasPage() {
  const user = useQuery()[0].get("user") ?? "";
  const quotas = useResource<Quota[]>("quotas", {}, refreshMs);
  const [dialog, open] = useState<ComponentChild>(null);
  const close = () => open(null);
  const columns: Column<Quota>[] = [
    {
      title: "Quota",
      cell: (quota) => (
        <>
          <Text value={quota.name} /> of <Entity parts={quota.entity} />
        </>
      ),
      sort: whose,
    },
    { title: "Limit", cell: (quota) => <Limit quota={quota} />, sort: (quota) => quota.value, numeric: true },
    {
      title: "",
      cell: (quota) => (
        <div class="row">
          <Button changes onClick={() => open(<ChangeDialog quota={quota} remove onClose={close} />)}>
            Remove
          </Button>
          <Button changes onClick={() => open(<ChangeDialog quota={quota} onClose={close} />)}>
            Edit
          </Button>
        </div>
      ),
    },
  ];
  return (
    <Page
      title="Quotas"
      actions={
        quotas.data && (
          <Button kind="primary" changes onClick={() => open(<NewDialog user={user} onClose={close} />)}>
            Set quota
          </Button>
        )
      }
    >
      <p class="muted">The most specific quota applies, and the user takes precedence over the client id. Quotas apply per node.</p>
      <Loaded of={quotas}>
        {(rows) => (
          <>
            <Table
              id="quotas"
              label="Quotas"
              rows={rows}
              rowKey={(quota) => JSON.stringify([quota.entity, quota.name])}
              columns={columns}
              filter={(quota) => `${whose(quota)} ${quota.name}`}
              empty="No quota is set, so no client is limited."
            />
            <ApplyingCard />
          </>
        )}
      </Loaded>
      {dialog}
    </Page>
  );
}
