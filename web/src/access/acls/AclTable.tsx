import type { ComponentChildren } from "preact";
import { useState } from "preact/hooks";
import { Badge, Button, type Column, Notice, Table } from "../../ui";
import type { Acl, ListedAcl } from "../api";
import { ChangeDialog } from "./ChangeDialog";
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
  },
  { title: "Operation", cell: (acl) => <code>{acl.operation}</code>, sort: (acl) => acl.operation, minor: true },
];

type Props = { acls: ListedAcl[]; last: Column<ListedAcl>; tools?: ComponentChildren; empty: string };

/** Lists ACLs, and lets each be removed. `last` is the column before the buttons. */
export function AclTable({ acls, last, tools, empty }: Props) {
  const [removing, setRemoving] = useState<Acl | null>(null);
  const remove = ({ warning: _, ...acl }: ListedAcl) => (
    <Button changes onClick={() => setRemoving(acl)}>
      Remove
    </Button>
  );
  return (
    <>
      <Table<ListedAcl>
        id="acls"
        label="ACLs"
        rows={acls}
        rowKey={(acl) => JSON.stringify(acl)}
        columns={[...columns, last, { title: "", cell: remove }]}
        filter={(acl) => [...Object.values(acl), acl.warning && "never matches"].join(" ")}
        tools={tools}
        empty={empty}
      />
      {removing && (
        <ChangeDialog change={{ ...removing, remove: true }} onClose={() => setRemoving(null)}>
          <p>
            <Sentence acl={removing} />
          </p>
        </ChangeDialog>
      )}
    </>
  );
}

export function NotEnforced() {
  return (
    <Notice>
      <p>
        <strong>ACLs are off. Every client may do everything.</strong>
      </p>
      <p>
        To turn them on, name your administrators in <code>super.users</code>, set{" "}
        <code>authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer</code>, and restart each node.
        docs/secure/start.md has the steps that keep clients running.
      </p>
    </Notice>
  );
}
