import type { ComponentChild } from "preact";
import { useState } from "preact/hooks";
import { useResource } from "../../app/api";
import { href, useQuery } from "../../app/router";
import { Button, type Column, Loaded, Notice, Page } from "../../ui";
import { type AclList, type ListedAcl, type Policy, refreshMs, type UserGroup } from "../api";
import { AclTable, NotEnforced } from "./AclTable";
import { AddDialog } from "./ChangeDialog";
import { CheckDialog } from "./CheckDialog";
import { PolicyCard } from "./PolicyCard";
import { resourceTypes } from "./RightFields";

const resource: Column<ListedAcl> = {
  title: "Resource",
  cell: (acl) => resourceTypes[acl.type],
  sort: (acl) => `${acl.type} ${acl.name}`,
  minor: true,
};

export function AclsPage() {
  const principal = useQuery()[0].get("principal") ?? "";
  const list = useResource<AclList>("acls", {}, refreshMs);
  const policy = useResource<Policy>("acls/policy", {}, refreshMs);
  const groups = useResource<UserGroup[] | null>("users/groups", {}, refreshMs).data ?? [];
  const own = new Set([principal, "User:*", ...groups.filter((g) => g.members.includes(principal)).map((g) => `Group:${g.name}`)]);
  const [dialog, open] = useState<ComponentChild>(null);
  const close = () => open(null);
  const actions = list.data?.enforced && (
    <>
      <Button onClick={() => open(<CheckDialog principal={principal} readsClaims={policy.data?.reads_claims} onClose={close} />)}>
        Check a permission
      </Button>
      <Button kind="primary" changes onClick={() => open(<AddDialog principal={principal} onClose={close} />)}>
        Add ACLs
      </Button>
    </>
  );
  return (
    <Page
      title={principal ? `ACLs of ${principal}` : "ACLs"}
      crumbs={principal ? [{ label: "ACLs", href: href(["acls"]) }] : []}
      actions={actions}
    >
      <Loaded of={list}>
        {({ enforced, acls }) => (
          <>
            {acls.some((acl) => acl.warning) && (
              <Notice tone="warn">Some ACLs can never match. Filter for "never matches" to see them.</Notice>
            )}
            {enforced ? (
              <AclTable
                acls={acls.filter((acl) => !principal || own.has(acl.principal))}
                last={resource}
                empty="There are no ACLs. The default applies."
              />
            ) : (
              <NotEnforced />
            )}
            <Loaded of={policy}>{(data) => <PolicyCard policy={data} enforced={enforced} />}</Loaded>
          </>
        )}
      </Loaded>
      {dialog}
    </Page>
  );
}
