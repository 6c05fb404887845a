import { Text } from "../../ui";
import type { Acl } from "../api";

const verbs: Record<string, string> = {
  ALL: "do anything with",
  READ: "read from",
  WRITE: "write to",
  CLUSTER_ACTION: "act as a broker in",
  DESCRIBE_CONFIGS: "see the settings of",
  ALTER_CONFIGS: "change the settings of",
  IDEMPOTENT_WRITE: "write idempotently to",
  CREATE_TOKENS: "create delegation tokens for",
  DESCRIBE_TOKENS: "see the delegation tokens of",
  TWO_PHASE_COMMIT: "use two-phase commit with",
  "READ GROUP": "consume in",
  "WRITE TRANSACTIONAL_ID": "write with",
  "CREATE CLUSTER": "create any topic in",
  "DELETE CLUSTER": "delete any topic in",
  "ALTER CLUSTER": "manage the users, ACLs, nodes and replicas of",
};

function Name({ value }: { value: string }) {
  return (
    <strong>
      <Text value={value} />
    </strong>
  );
}

function Resource({ type, name, pattern }: Acl) {
  const noun = type.toLowerCase().replace("_", " ");
  if (type === "CLUSTER") return <>the cluster</>;
  if (pattern === "PREFIXED")
    return (
      <>
        any {noun} that begins with <Name value={name} />
      </>
    );
  return name === "*" ? (
    <>any {noun}</>
  ) : (
    <>
      {noun} <Name value={name} />
    </>
  );
}

function Subject({ principal, permission }: Acl) {
  const allows = permission === "ALLOW";
  if (principal === "User:*") return <>{allows ? "Everybody" : "Nobody"} may</>;
  return (
    <>
      {principal.startsWith("Group:") && "Members of "}
      <Name value={principal} /> {allows ? "may" : "may not"}
    </>
  );
}

export function Sentence({ acl }: { acl: Acl }) {
  const { operation, type, host } = acl;
  return (
    <>
      <Subject {...acl} /> {verbs[`${operation} ${type}`] ?? verbs[operation] ?? operation.toLowerCase()} <Resource {...acl} />
      {host !== "*" && (
        <>
          , from <Name value={host} />
        </>
      )}
      .
    </>
  );
}

export function Sentences({ acls }: { acls: Acl[] }) {
  if (acls.length === 0) return null;
  return (
    <ul>
      {acls.map((acl) => (
        <li key={JSON.stringify(acl)}>
          <Sentence acl={acl} />
        </li>
      ))}
    </ul>
  );
}
