import { useState } from "preact/hooks";
import { useResource } from "../../app/api";
import { plural } from "../../app/format";
import { href } from "../../app/router";
import { Badge, Button, type Column, Loaded, Page, Table, Text } from "../../ui";
import { type AclList, type Policy, type Quota, refreshMs, type User, type UserGroup } from "../api";
import { type Account, accountsOf } from "./accounts";
import { DeleteDialog, PasswordDialog } from "./dialogs";
import { Groups } from "./Groups";

export function UsersPage() {
  const users = useResource<User[]>("users", {}, refreshMs);
  const policy = useResource<Policy>("acls/policy", {}, refreshMs).data;
  const acls = useResource<AclList>("acls", {}, refreshMs).data;
  const quotas = useResource<Quota[]>("quotas", {}, refreshMs).data;
  const groups = useResource<UserGroup[] | null>("users/groups", {}, refreshMs).data ?? undefined;
  const accounts = accountsOf(users.data ?? [], policy?.super_users, acls?.acls, quotas, groups);
  const [editing, edit] = useState<{ account?: Account }>();
  const [deleting, setDeleting] = useState<Account>();

  const columns: Column<Account>[] = [
    {
      title: "User",
      cell: (a) => (
        <>
          <Text value={a.name} /> {a.superUser && <Badge>Super user</Badge>}
        </>
      ),
      sort: (a) => a.name,
    },
    { title: "Mechanisms", cell: (a) => a.mechanisms.join(", ") || <span class="muted">No SCRAM password</span>, minor: true },
    { title: "Groups", cell: (a) => (a.groups.length > 0 ? <Text value={a.groups.join(", ")} /> : "–"), minor: true },
    {
      title: "ACLs",
      cell: (a) =>
        acls?.enforced ? (
          <a class="nowrap" href={href(["acls"], { principal: `User:${a.name}` })}>
            {plural(a.acls, "ACL")}
          </a>
        ) : (
          "–"
        ),
      sort: (a) => a.acls,
    },
    {
      title: "Quotas",
      cell: (a) =>
        quotas ? (
          <a class="nowrap" href={href(["quotas"], { user: a.name, "quotas.filter": a.quotas > 0 ? a.name : null })}>
            {plural(a.quotas, "quota")}
          </a>
        ) : (
          "–"
        ),
      sort: (a) => a.quotas,
      minor: true,
    },
    {
      title: "",
      cell: (account) => (
        <div class="row">
          {account.mechanisms.length > 0 && (
            <Button changes onClick={() => setDeleting(account)}>
              Delete
            </Button>
          )}
          <Button changes onClick={() => edit({ account })}>
            New password
          </Button>
        </div>
      ),
    },
  ];
  return (
    <Page
      title="Users"
      actions={
        users.data && (
          <Button kind="primary" changes onClick={() => edit({})}>
            Create user
          </Button>
        )
      }
    >
      <p class="muted">
        The cluster keeps the passwords of SCRAM users. Users of certificates, OAuth or PLAIN are listed only if an ACL, a quota, a group or
        super.users names them.
      </p>
      <Loaded of={users}>
        {() => (
          <Table
            id="users"
            label="Users"
            rows={accounts}
            rowKey={(a) => a.name}
            columns={columns}
            filter={(a) => [a.name, ...a.groups.map((name) => `Group:${name}`)].join(" ")}
            empty="There are no users."
          />
        )}
      </Loaded>
      {groups && <Groups groups={groups} policy={policy} acls={acls?.acls} />}
      {users.data && policy?.caveat && <p class="hint">{policy.caveat}</p>}
      {editing && <PasswordDialog account={editing.account} accounts={accounts} onClose={() => edit(undefined)} />}
      {deleting && <DeleteDialog account={deleting} onClose={() => setDeleting(undefined)} />}
    </Page>
  );
}
