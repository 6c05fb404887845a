import type { ComponentChild } from "preact";
import { useState } from "preact/hooks";
import { useResource } from "../../app/api";
import { href, useQuery } from "../../app/router";
import { Badge, Button, type Column, Loaded, Notice, Page, Table } from "../../ui";
import { type AclList, type ListedAcl, type Policy, refreshMs, type UserGroup } from "../api";
import { AddDialog, ChangeDialog } from "./ChangeDialog";
import { CheckDialog } from "./CheckDialog";
import { PolicyCard } from "./PolicyCard";
import { resourceTypes } from "./RightFields";
import { Sentence } from "./Sentence";

function Described({ acl }: { acl: ListedAcl }) {
  return (
    <>
      <Sentence acl={acl} />
      {acl.warning && (
        <p class="hint">
          <Badge tone="warn">Never matches</Badge> {acl.warning}
        </p>
      )}
    </>
  );
}

const columns: Column<ListedAcl>[] = [
  { title: "ACL", cell: (acl) => <Described acl={acl} />, sort: (acl) => acl.principal },
  {
    title: "Permission",
    cell: (acl) => (acl.permission === "ALLOW" ? <Badge tone="good">Allow</Badge> : <Badge tone="bad">Deny</Badge>),
    sort: (acl) => acl.permission,
    minor: true,
  },
  { title: "Operation", cell: (acl) => <code>{acl.operation}</code>, sort: (acl) => acl.operation, minor: true },
  { title: "Resource", cell: (acl) => resourceTypes[acl.type], sort: (acl) => `${acl.type} ${acl.name}`, minor: true },
];

export function AclsPage() {
  const principal = useQuery()[0].get("principal") ?? "";
  const list = useResource<AclList>("acls", {}, refreshMs);
  const policy = useResource<Policy>("acls/policy", {}, refreshMs);
  const groups = useResource<UserGroup[] | null>("users/groups", {}, refreshMs).data ?? [];
  const own = new Set([principal, "User:*", ...groups.filter((g) => g.members.includes(principal)).map((g) => `Group:${g.name}`)]);
  const [dialog, open] = useState<ComponentChild>(null);
  const close = () => open(null);
  const remove = ({ warning: _, ...acl }: ListedAcl) =>
    open(
      <ChangeDialog change={{ ...acl, remove: true }} onClose={close}>
        <p>
          <Sentence acl={acl} />
        </p>
      </ChangeDialog>,
    );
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
              <Table<ListedAcl>
                id="acls"
                label="ACLs"
                rows={acls.filter((acl) => !principal || own.has(acl.principal))}
                rowKey={(acl) => JSON.stringify(acl)}
                columns={[
                  ...columns,
                  {
                    title: "",
                    cell: (acl) => (
                      <Button changes onClick={() => remove(acl)}>
                        Remove
                      </Button>
                    ),
                  },
                ]}
                filter={(acl) => [...Object.values(acl), acl.warning && "never matches"].join(" ")}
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

function NotEnforced() {
  return (
    <Notice>
      <p>
        <strong>ACLs are off. Every client may do everything.</strong>
      </p>
      <p>
        To turn them on, name your administrators in <code>super.users</code>, set{" "}
        <code>authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer</code>, and restart each node. ACLs need
        metadata.version 31. docs/secure/start.md has the steps that keep clients running.
      </p>
    </Notice>
  );
}
