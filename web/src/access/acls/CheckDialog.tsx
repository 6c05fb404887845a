import { Preview, RemarkList, usePreview } from "../../settings/Preview";
import { Columns, Dialog, Notice } from "../../ui";
import type { Decision } from "../api";
import { TextField, UserField, useForm } from "../fields";
import { clusterName, RightFields, resourceTypes } from "./RightFields";
import { Sentences } from "./Sentence";

export function CheckDialog({ principal, readsClaims, onClose }: { principal: string; readsClaims?: boolean; onClose: () => void }) {
  const [form, bind] = useForm({ principal, host: "", type: "TOPIC", operation: "READ", name: "", claimed: "" });
  const name = form.type === "CLUSTER" ? clusterName : form.name;
  const decision = usePreview<Decision>("acls/check", form.principal && name ? { q: JSON.stringify({ ...form, name }) } : null);
  return (
    <Dialog title="May this user do that?" onClose={onClose}>
      <Columns>
        <UserField label="User" hint="Without a login it is ANONYMOUS." {...bind("principal")} />
        <TextField label="From address" hint="Optional." {...bind("host")} />
      </Columns>
      {readsClaims && <TextField label="Groups in the OAuth token" hint="Optional. Separate them by commas." {...bind("claimed")} />}
      <RightFields type={bind("type")} operation={bind("operation")} />
      {form.type !== "CLUSTER" && <TextField label={resourceTypes[form.type]} {...bind("name")} />}
      <Preview of={decision} title="Answer" waiting="Name a user and a resource.">
        {({ allowed, reason, by, notes }) => (
          <>
            <Notice tone={allowed ? "good" : "warn"}>
              <strong>{allowed ? "Yes." : "No."}</strong> {reason}
            </Notice>
            <Sentences acls={by} />
            <RemarkList notes={notes} />
          </>
        )}
      </Preview>
    </Dialog>
  );
}
