import type { ComponentChildren } from "preact";
import { post } from "../../app/api";
import { Preview, RemarkList, usePreview } from "../../settings/Preview";
import { Columns, FormDialog, toast } from "../../ui";
import type { AclChange, AclEffect } from "../api";
import { Choice, TextField, UserField, useForm } from "../fields";
import { clusterName, RightFields, resourceTypes } from "./RightFields";
import { Sentences } from "./Sentence";

/** Previews the effect of adding or removing ACLs, and applies the change on confirmation. */
export function ChangeDialog({ change, onClose, children }: { change: AclChange; onClose: () => void; children?: ComponentChildren }) {
  const preview = usePreview<AclEffect>("acls/preview", change.principal && change.name ? { q: JSON.stringify(change) } : null);
  async function submit() {
    await post("acls/alter", change);
    toast(change.remove ? "The ACL is removed." : `The ${change.role ? "ACLs are" : "ACL is"} added.`);
  }
  return (
    <FormDialog
      title={change.remove ? "Remove this ACL" : "Add ACLs"}
      submit={change.remove ? "Remove" : "Add"}
      danger={change.remove || !!preview?.data?.warnings.length}
      disabled={!preview?.data || !!preview.error}
      onSubmit={submit}
      onClose={onClose}
    >
      {children}
      <Preview of={preview} waiting="Name a user and a resource.">
        {(effect) => (
          <>
            {!change.remove && <Sentences acls={effect.acls} />}
            <RemarkList {...effect} />
          </>
        )}
      </Preview>
    </FormDialog>
  );
}

const purposes = { producer: "Producer", consumer: "Consumer", ALLOW: "Allow one operation", DENY: "Deny one operation" };

export function AddDialog({ principal = "", topic = "", onClose }: { principal?: string; topic?: string; onClose: () => void }) {
  const [form, bind] = useForm({
    principal,
    purpose: "producer",
    type: "TOPIC",
    operation: "READ",
    name: topic,
    pattern: "LITERAL",
    host: "",
    group: "",
    id: "",
  });
  const { purpose, group, id, ...acl } = form;
  const change: AclChange =
    purpose === "ALLOW" || purpose === "DENY"
      ? { ...acl, permission: purpose, ...(acl.type === "CLUSTER" && { name: clusterName, pattern: "LITERAL" }) }
      : { ...acl, permission: "ALLOW", type: "TOPIC", role: purpose, with: purpose === "consumer" ? group : id };
  return (
    <ChangeDialog change={change} onClose={onClose}>
      <Columns>
        <UserField label="User" hint="* is everybody, Group:NAME a group." {...bind("principal")} />
        <Choice label="Permissions" options={purposes} {...bind("purpose")} />
      </Columns>
      {!change.role && <RightFields type={bind("type")} operation={bind("operation")} withAll />}
      {change.type !== "CLUSTER" && (
        <Columns>
          <TextField label={resourceTypes[change.type]} hint="* matches all." {...bind("name")} />
          <Choice label="Match" options={{ LITERAL: "Exact name", PREFIXED: "Prefix" }} {...bind("pattern")} />
        </Columns>
      )}
      <Columns>
        {purpose === "producer" && <TextField label="Transactional id" hint="Only for transactions." {...bind("id")} />}
        {purpose === "consumer" && <TextField label="Group" hint="Needed to join and to commit." {...bind("group")} />}
        <TextField label="From address" hint="Or a network. Empty is anywhere." {...bind("host")} />
      </Columns>
    </ChangeDialog>
  );
}
