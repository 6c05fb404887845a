import { href } from "../app/router";
import { Amount, type Column, Table, Text, Time } from "../ui";
import type { Change, Fact } from "./api";
import { NodeLink } from "./phrases";

/** Returns the page of the resource that a change's first fact names. */
function pageOf({ name, value }: Fact, what: string): string | undefined {
  if (["Topic deleted", "Group deleted", "Subject deleted", "Broker unregistered"].includes(what)) return undefined;
  const tab = what === "Setting altered" ? ["settings"] : [];
  switch (name) {
    case "topic":
      return href(["topics", value, ...tab]);
    case "partition":
      return href(["topics", value.replace(/-\d+$/, ""), "partitions"]);
    case "subject":
      return href(["schemas", "subjects", value]);
    case "group":
      return href(["groups", value]);
    case "broker":
    case "node":
      return href(value === "all" ? ["settings"] : ["nodes", value, ...tab]);
    case "user":
      return href(["users"]);
    case "acl":
      return href(["acls"]);
    case "entity":
      return href(["quotas"]);
    default:
      return undefined;
  }
}

const labels = new Map([
  ["old", "from"],
  ["new", "to"],
]);

/** Shows an old or new value in the unit of its setting, policy rule or quota. The node may have added " (default)". */
function Changed({ of = "", text }: { of?: string; text: string }) {
  const value = text.replace(/ \(default\)$/, "");
  return (
    <>
      <Amount name={of.replace(/\.(min|max|allowed)$/, "")} value={value} />
      {text.slice(value.length)}
    </>
  );
}

function Details({ facts }: { facts: Fact[] }) {
  const subject = facts.find(({ name }) => name === "setting" || name === "quota")?.value;
  return (
    <div class="cluster-details">
      {facts.map(
        ({ name, value }) =>
          value && (
            <span key={name}>
              <span class="hint">{labels.get(name) ?? name.replaceAll("_", " ")}</span>{" "}
              {labels.has(name) ? <Changed of={subject} text={value} /> : <Text value={value} />}{" "}
            </span>
          ),
      )}
    </div>
  );
}

function What({ change, brief }: { change: Change; brief: boolean }) {
  const [subject, ...details] = change.facts;
  const page = subject && pageOf(subject, change.what);
  const kind = subject && subject.name !== "entity" && !change.what.toLowerCase().startsWith(subject.name) && subject.name;
  const name = subject && <Text value={subject.value} />;
  return (
    <div class={`cluster-change ${brief ? "cluster-brief" : ""}`}>
      <strong>{change.what}</strong> <span class="hint">{kind}</span> {page ? <a href={page}>{name}</a> : name}{" "}
      <Details facts={details.filter((fact) => !brief || fact.name !== "id")} />
    </div>
  );
}

function Who({ change, brief }: { change: Change; brief: boolean }) {
  const { principal, client, address } = change;
  return (
    <div class={`cluster-change ${brief ? "cluster-brief" : ""}`}>
      {principal ? <Text value={principal} /> : "Anonymous"}{" "}
      <Details
        facts={[
          { name: "client", value: client },
          { name: "from", value: address },
        ]}
      />
    </div>
  );
}

function wordsOf(change: Change): string {
  return [change.what, change.principal || "Anonymous", change.client, change.address, ...change.facts.map((fact) => fact.value)].join(" ");
}

/** A table of administrative changes. `brief` leaves out the filter, and shortens long texts. */
export function ChangeTable({ changes, brief = false }: { changes: Change[]; brief?: boolean }) {
  const columns: Column<Change>[] = [
    {
      title: "When",
      cell: (change) => <Time ms={change.time} relative={brief} />,
    },
    { title: "What", cell: (change) => <What change={change} brief={brief} /> },
    { title: "Who", minor: brief, cell: (change) => <Who change={change} brief={brief} /> },
    { title: "Sent to", minor: true, cell: (change) => <NodeLink id={change.node} /> },
  ];
  return (
    <Table
      id="changes"
      stacked
      label="Changes"
      rows={changes}
      rowKey={(change) => changes.length - changes.indexOf(change)}
      columns={columns}
      filter={brief ? undefined : wordsOf}
      empty="The nodes that are running have no changes to show."
    />
  );
}
