import { useState } from "preact/hooks";
import { href, navigate } from "../app/router";
import { Button, Field, FormDialog, Page } from "../ui";
import { GroupTable } from "./GroupTable";

export function GroupsPage() {
  const [deleted, setDeleted] = useState<string | null>(null);
  return (
    <Page title="Groups" actions={<Button onClick={() => setDeleted("")}>Find a deleted group</Button>}>
      <GroupTable />
      {deleted !== null && (
        <FormDialog
          title="Find a deleted group"
          submit="Show kept offsets"
          onSubmit={() => navigate(href(["groups", deleted, "resets"]))}
          onClose={() => setDeleted(null)}
        >
          <Field label="Group" hint="The offsets of a deleted group are kept for seven days. Give its exact name.">
            <input required spellcheck={false} value={deleted} onInput={(e) => setDeleted(e.currentTarget.value)} />
          </Field>
        </FormDialog>
      )}
    </Page>
  );
}
