import { useState } from "preact/hooks";
import { post } from "../../app/api";
import { plural } from "../../app/format";
import { href } from "../../app/router";
import { Badge, Button, Card, type Column, FormDialog, Notice, Table, Text, toast } from "../../ui";
import { Sentences } from "../acls/Sentence";
import type { Acl, Policy, UserGroup } from "../api";
import { Choice, TextField, UserField, useForm } from "../fields";

/** A group that has a list or an ACL, or that is among the super users. */
type Team = UserGroup & { superUser: boolean; acls: Acl[] };

function teamsOf(groups: UserGroup[], superUsers: string[] = [], acls: Acl[] = []): Team[] {
  const teams = new Map<string, Team>();
  function named(principal: string): Team {
    const name = principal.slice("Group:".length);
    const team = teams.get(name) ?? { name, members: [], superUser: false, acls: [] };
    teams.set(name, team);
    return team;
  }
  for (const group of groups) named(`Group:${group.name}`).members = group.members;
  for (const principal of superUsers) if (principal.startsWith("Group:")) named(principal).superUser = true;
  for (const acl of acls) if (acl.principal.startsWith("Group:")) named(acl.principal).acls.push(acl);
  return [...teams.values()].sort((a, b) => a.name.localeCompare(b.name));
}

/** The groups that ACLs can name, with dialogs that change their members. */
export function Groups({ groups, policy, acls }: { groups: UserGroup[]; policy?: Policy; acls?: Acl[] }) {
  const teams = teamsOf(groups, policy?.super_users, acls);
  const [adding, add] = useState<string>();
  const [removing, remove] = useState<Team>();
  const columns: Column<Team>[] = [
    {
      title: "Group",
      cell: (team) => (
        <>
          <Text value={team.name} /> {team.superUser && <Badge>Super users</Badge>}
        </>
      ),
      sort: (team) => team.name,
    },
    {
      title: "Listed",
      cell: ({ name, members }) => <a href={href(["users"], { "users.filter": `Group:${name}` })}>{plural(members.length, "member")}</a>,
      sort: (team) => team.members.length,
      minor: true,
    },
    {
      title: "ACLs",
      cell: (team) => (
        <a class="nowrap" href={href(["acls"], { principal: `Group:${team.name}` })}>
          {plural(team.acls.length, "ACL")}
        </a>
      ),
      sort: (team) => team.acls.length,
    },
    {
      title: "",
      cell: (team) => (
        <div class="row">
          {team.members.length > 0 && (
            <Button changes onClick={() => remove(team)}>
              Remove member
            </Button>
          )}
          <Button changes onClick={() => add(team.name)}>
            Add member
          </Button>
        </div>
      ),
    },
  ];
  return (
    <Card
      title="Groups of users"
      actions={
        <Button changes onClick={() => add("")}>
          Create group
        </Button>
      }
    >
      <p class="muted">
        An ACL for Group:NAME applies to each member.{" "}
        {policy?.reads_claims && "Users whose OAuth token names a group are members too, and are not listed."}
      </p>
      <Table
        id="user-groups"
        label="Groups of users"
        rows={teams}
        rowKey={(team) => team.name}
        columns={columns}
        filter={(team) => [team.name, ...team.members].join(" ")}
        empty="There are no groups."
      />
      {adding !== undefined && <AddDialog name={adding} teams={teams} onClose={() => add(undefined)} />}
      {removing && <RemoveDialog team={removing} onClose={() => remove(undefined)} />}
    </Card>
  );
}

const aclsShownMax = 20;

/** What the members of a group get, which is what a change of the list gives or takes. */
function Rights({ team }: { team?: Team }) {
  if (team?.superUser) return <Notice tone="warn">This group is in super.users. Its members may do everything.</Notice>;
  if (!team?.acls.length) return <p class="hint">No ACL names this group yet.</p>;
  return (
    <>
      <p>The change applies at once, on open connections too. The group has {plural(team.acls.length, "ACL")}:</p>
      <Sentences acls={team.acls.slice(0, aclsShownMax)} />
      {team.acls.length > aclsShownMax && <p class="hint">The page of ACLs has the others.</p>}
    </>
  );
}

function AddDialog({ name, teams, onClose }: { name: string; teams: Team[]; onClose: () => void }) {
  const [form, bind] = useForm({ name, user: "" });
  async function submit() {
    await post("users/groups/alter", { name: form.name, add: [form.user] });
    toast("The member is added.");
  }
  return (
    <FormDialog
      title={name ? `Add a member to ${name}` : "Create group"}
      submit={name ? "Add" : "Create"}
      disabled={!form.name || !form.user}
      onSubmit={submit}
      onClose={onClose}
    >
      {!name && <TextField label="Name" {...bind("name")} />}
      <UserField label="Member" hint="A group exists for as long as it has one." {...bind("user")} />
      <Rights team={teams.find((team) => team.name === form.name)} />
    </FormDialog>
  );
}

function RemoveDialog({ team, onClose }: { team: Team; onClose: () => void }) {
  const [form, bind] = useForm({ member: team.members[0] });
  async function submit() {
    await post("users/groups/alter", { name: team.name, remove: [form.member] });
    toast("The member is removed.");
  }
  return (
    <FormDialog title={`Remove a member from ${team.name}`} submit="Remove" danger onSubmit={submit} onClose={onClose}>
      <Choice label="Member" options={Object.fromEntries(team.members.map((member) => [member, member]))} {...bind("member")} />
      <Rights team={team} />
    </FormDialog>
  );
}
