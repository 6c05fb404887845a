import type { ComponentChild } from "preact";
import { useState } from "preact/hooks";
import { useResource } from "../../app/api";
import { plural } from "../../app/format";
import { TopicPage } from "../../topics/TopicPage";
import { Button, type Column, Loaded, Notice } from "../../ui";
import { type AclList, type ListedAcl, type Policy, refreshMs } from "../api";
import { AclTable, NotEnforced } from "./AclTable";
import { AddDialog } from "./ChangeDialog";
import { PolicyCard } from "./PolicyCard";

function reachOf({ type, pattern, name }: ListedAcl): string {
  if (type === "CLUSTER") return "Cluster";
  return pattern === "PREFIXED" ? "Prefix" : name === "*" ? "Wildcard" : "Exact name";
}

const reach: Column<ListedAcl> = {
  title: "Applies by",
  cell: (acl) => <span class="nowrap">{reachOf(acl)}</span>,
  sort: reachOf,
  minor: true,
};

const denies = (acl: ListedAcl) => acl.permission === "DENY";

export function TopicAclsTab({ topic }: { topic: string }) {
  return (
    <TopicPage topic={topic} tab="acls">
      <TopicAcls topic={topic} />
    </TopicPage>
  );
}

/** The ACLs that apply to a topic. Denials come first, because they outweigh the others. */
function TopicAcls({ topic }: { topic: string }) {
  const list = useResource<AclList>("acls", { topic }, refreshMs);
  const policy = useResource<Policy>(list.data?.enforced ? "acls/policy" : null, {}, refreshMs);
  const [dialog, open] = useState<ComponentChild>(null);
  if (list.error?.status === 403) {
    return (
      <Notice tone="warn">
        <strong>You may not see this topic's ACLs.</strong> That needs the permission DESCRIBE on the cluster.
      </Notice>
    );
  }
  const add = (
    <Button kind="primary" changes onClick={() => open(<AddDialog topic={topic} onClose={() => open(null)} />)}>
      Add ACLs
    </Button>
  );
  return (
    <>
      <Loaded of={list}>
        {({ enforced, acls }) => {
          if (!enforced) return <NotEnforced />;
          const denials = acls.filter(denies);
          return (
            <>
              {denials.length > 0 && (
                <Notice tone="warn">
                  {`${plural(denials.length, "ACL denies", "ACLs deny")} access to this topic. A denial outweighs all ACLs that allow.`}
                </Notice>
              )}
              <AclTable
                acls={[...denials, ...acls.filter((acl) => !denies(acl))]}
                last={reach}
                tools={add}
                empty="No ACL applies to this topic, so the default does."
              />
              <Loaded of={policy}>{(data) => <PolicyCard policy={data} enforced />}</Loaded>
            </>
          );
        }}
      </Loaded>
      {dialog}
    </>
  );
}
