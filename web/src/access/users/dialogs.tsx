import { post } from "../../app/api";
import { plural } from "../../app/format";
import { useSession } from "../../app/session";
import { Field, FormDialog, Notice, toast } from "../../ui";
import { Choice, TextField, useForm } from "../fields";
import type { Account } from "./accounts";

const mechanisms = { "SCRAM-SHA-512": "SCRAM-SHA-512", "SCRAM-SHA-256": "SCRAM-SHA-256", "SCRAM-SHA-512,SCRAM-SHA-256": "Both" };

const connectionsStay =
  "Open connections stay logged in until they close, or until connections.max.reauth.ms has passed. That setting is off by default.";

type PasswordProps = { account?: Account; accounts: Account[]; onClose: () => void };

/** Creates a SCRAM user, or gives one a new password. */
export function PasswordDialog({ account, accounts, onClose }: PasswordProps) {
  const create = !account?.mechanisms.length;
  const own = useSession().mechanism;
  const [form, bind] = useForm({
    name: account?.name ?? "",
    password: "",
    again: "",
    mechanism: own in mechanisms ? own : "SCRAM-SHA-512",
  });
  const { name, password } = form;

  async function submit() {
    if (password !== form.again) throw new Error("The two passwords differ.");
    await post("users/password", { name, password, create, mechanisms: create ? form.mechanism.split(",") : [] });
    toast(create ? "The user is created." : "The password is changed.");
  }

  const secret = (label: string, key: "password" | "again") => (
    <Field label={label}>
      <input
        type="password"
        autocomplete="new-password"
        value={form[key]}
        onInput={(event) => bind(key).onChange(event.currentTarget.value)}
      />
    </Field>
  );
  return (
    <FormDialog
      title={create ? "Create user" : `New password for ${name}`}
      submit={create ? "Create" : "Set password"}
      disabled={!name || !password}
      onSubmit={submit}
      onClose={onClose}
    >
      {create && <TextField label="Name" {...bind("name")} />}
      {secret("Password", "password")}
      {secret("Password again", "again")}
      {create ? (
        <>
          <Choice
            label="Mechanism"
            hint="The user can log in at once on listeners that have it in sasl.enabled.mechanisms."
            options={mechanisms}
            {...bind("mechanism")}
          />
          <Inheritance account={accounts.find((a) => a.name === name)} />
        </>
      ) : (
        <>
          <p>The old password stops working at once, for {account.mechanisms.join(" and ")}. ACLs, quotas and delegation tokens stay.</p>
          <p>{connectionsStay}</p>
          <OwnUser name={name}>Log in again with the new password afterwards.</OwnUser>
        </>
      )}
    </FormDialog>
  );
}

/** ACLs belong to a principal, whether or not it has a password. */
function Inheritance({ account }: { account?: Account }) {
  if (account?.superUser) return <Notice tone="warn">This name is a super user. Whoever has the password may do everything.</Notice>;
  if (account?.acls)
    return <Notice tone="warn">This name has {plural(account.acls, "ACL")} already. The user gets those permissions.</Notice>;
  if (account?.groups.length)
    return <Notice tone="warn">This name is in {plural(account.groups.length, "group")} already. The user gets those permissions.</Notice>;
  return <p class="hint">A new user may do what everybody may. ACLs grant further permissions.</p>;
}

function OwnUser({ name, children }: { name: string; children: string }) {
  const { principal, mechanism } = useSession();
  return principal === `User:${name}` && mechanism.startsWith("SCRAM") ? (
    <Notice tone="warn">This is your own user. {children}</Notice>
  ) : null;
}

export function DeleteDialog({ account: { name, superUser }, onClose }: { account: Account; onClose: () => void }) {
  async function submit() {
    await post("users/delete", { name });
    toast("The user is deleted.");
  }
  return (
    <FormDialog title={`Delete user ${name}`} submit="Delete" danger onSubmit={submit} onClose={onClose}>
      <p>The SCRAM password stops working at once. A certificate, a token or a PLAIN password of this name still works.</p>
      <p>
        Connections and console sessions that have logged in with this password end at once. {superUser && "The name stays a super user."}
      </p>
      <p>ACLs, quotas and groups stay. A new user of this name would get them.</p>
      <OwnUser name={name}>You cannot log in with it again.</OwnUser>
    </FormDialog>
  );
}
